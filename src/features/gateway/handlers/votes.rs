//! Collects the votes that wait for a member, for the start page of the public gateway.

use djdns_api::{failure::Failure, news::NewsKind, sentence::ChangeReview};
use djdns_base::{id::Id, util::people::DisplayNames};
use djdns_handlers::{Api, keys, news, review};
use djdns_page::name::Name;

use crate::{limits::passes::START_PAGE_VOTES_MAX, pass::PassBearer};

/// What waits for one member.
pub(crate) struct PendingVotes {
    /// The names that the members of these pages give themselves.
    pub people: DisplayNames,
    /// Proposals and requests, each with its page.
    pub votes: Vec<(Name, ChangeReview)>,
    /// The number of votes that are not listed.
    pub more: usize,
}

/// The proposals and requests that wait in the served pages of a bearer.
pub(crate) fn collect_pending_votes(
    api: Api<'_>,
    bearer: &PassBearer,
) -> Result<PendingVotes, Failure> {
    let pages = bearer.pages.iter().filter_map(|id| api.node.page(id));
    let names = pages.flat_map(|page| keys::list_key_names_on_page(api.node, &page));
    let mut waiting =
        PendingVotes { people: DisplayNames::from_chosen_names(names), votes: Vec::new(), more: 0 };
    let mut clubs = news::collect_news(api, &[bearer.key])?;
    clubs.retain(|club| bearer.pages.contains(&club.page_id));
    for club in clubs {
        let items = club.items.iter().filter(|item| {
            matches!(item.kind, NewsKind::Vote | NewsKind::Join { .. } | NewsKind::Request)
        });
        let mut ids: Vec<Id> = items.map(|item| item.id).collect();
        let room = START_PAGE_VOTES_MAX.saturating_sub(waiting.votes.len());
        waiting.more += ids.len().saturating_sub(room);
        ids.truncate(room);
        let page = api.node.select(&club.page_id.to_string())?;
        let reviews = ChangeReview::all(review::describe_changes(api, &page, ids, &[])?);
        waiting.votes.extend(reviews.into_iter().map(|review| (club.page.clone(), review)));
    }
    Ok(waiting)
}
