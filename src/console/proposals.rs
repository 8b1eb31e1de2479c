//! Proposals, batches and requests as cards: a sentence, what to look at, the votes as people, and the form that decides.

mod card;
pub(crate) mod contents;
mod forms;
mod tally;
mod words;

pub(crate) use card::state_badge;
pub(crate) use contents::{body, details};
pub(crate) use forms::{Place, hidden, signature};
use maud::{Markup, html};
pub(crate) use words::{Voice, advice};

pub(crate) use crate::api::item::VotableItem;
pub(super) use crate::client::review::ReviewsById;

use super::{
    Console, Fields, OwnKey, View,
    hooks::ViewHooks,
    markup::{bare, counted, link, number},
    ui::{Icon, back_link, command, icon, page_header},
};
use crate::{
    api::{proposal::RivalProposal, report::PageSummary},
    client::{Batch, ClientError, Petition, Proposal, ProposalList, Result},
    hooks::Features,
    id::Id,
    key::RawKey,
};

/// The most proposals, and the most requests, that are shown for one page (choice: each fills half a screen).
pub(crate) const SHOWN: usize = crate::limits::SHORT_LIST_ROWS;
/// The changes of a batch in one view (choice: some screens).
const MEMBERS_SHOWN: usize = 100;

impl<'r> VotableItem<'r> {
    /// A short list of the proposals and batches, and the first [`SHOWN`] requests.
    pub(crate) fn first(
        batches: &'r [Batch],
        operations: &'r [Proposal],
        petitions: &'r [Petition],
    ) -> Vec<VotableItem<'r>> {
        let mut items = VotableItem::list_for_one_screen(batches, operations);
        items.extend(petitions.iter().take(SHOWN).map(VotableItem::Petition));
        items
    }
}

/// Keys as requests have them.
pub(crate) fn viewers(keys: &[OwnKey]) -> Vec<RawKey> {
    keys.iter().map(|own| own.public.raw()).collect()
}

/// A card for each item.
pub(crate) fn cards(console: &mut Console<'_>, place: Place<'_>, items: &[VotableItem<'_>]) -> Markup {
    let rivals = items.iter().flat_map(|item| item.rivals());
    let ids: Vec<Id> =
        items.iter().map(|item| item.vote_target_id()).chain(rivals.map(RivalProposal::listed_id)).collect();
    let reviews = console.load(|client| client.fetch_reviews_for_viewers(place.id, &ids, &viewers(place.seats)));
    reviewed_cards(console, place, items, &reviews)
}

/// [`cards`] with reviews that the caller has.
pub(crate) fn reviewed_cards(
    console: &mut Console<'_>,
    place: Place<'_>,
    items: &[VotableItem<'_>],
    reviews: &ReviewsById,
) -> Markup {
    let media = if reviews.has_albums() { Features::media_server(console) } else { None };
    let cards = card::Cards { console, place, reviews, media: media.as_deref() };
    html! { @for item in items { (cards.card(*item)) } }
}

/// The open proposals and requests of a page. Empty if there are none.
pub(crate) fn section(console: &mut Console<'_>, page: &PageSummary, seats: &[OwnKey]) -> Result<Markup> {
    let ProposalList { batches, proposals: operations, more, .. } =
        console.client.list_proposals_from_offset(&page.page_id, false, 0)?;
    let petitions = console.client.petitions(&page.page_id, false)?.petitions;
    let items = VotableItem::first(&batches, &operations, &petitions);
    let unlisted = batches.len() + operations.len() + more + petitions.len() - items.len();
    let place = Place { page: &page.name, id: &page.page_id, back: "", seats };
    Ok(html! {
        @if !items.is_empty() {
            section .stack #proposals {
                h2 { "Proposals" }
                (requests_link(&page.page_id, &petitions))
                (cards(console, place, &items))
                @if unlisted > 0 {
                    p .dim { (number(unlisted)) " more are not shown. " a href="inbox" { "Votes" } " shows the next proposals as you decide." }
                    (command(&["proposals", bare(&page.name)]))
                }
            }
        }
    })
}

/// Every change of a batch as a sentence.
pub(crate) fn batch_view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let page = query.get("page");
    let id = query.get("batch");
    let batch = Id::from_hex(id).ok_or_else(|| ClientError::not_found("there is no such batch"))?;
    let from: usize = query.get("from").parse().unwrap_or(0);
    let (reviews, total) = console.client.fetch_batch_reviews(page, batch, from, MEMBERS_SHOWN)?;
    let voice = Voice::of(console);
    let next = from.saturating_add(MEMBERS_SHOWN);
    let starting =
        |from: usize| link("inbox", &[("page", page), ("batch", id), ("from", &from.to_string())]);
    let missing = total.saturating_sub(from).min(MEMBERS_SHOWN).saturating_sub(reviews.len());
    let lead = html! { "One vote decides all " (number(total)) " changes." };
    let main = html! {
        (back_link("inbox", "Votes"))
        (page_header("Changes in this proposal", lead, html! {}))
        ul .card .rows data-still {
            @for review in &reviews {
                li .row { div .row-text .stack { p { (voice.sentence(review)) } (details(voice, review)) } }
            }
            @if missing > 0 { li .row { (number(missing)) " of these changes have not reached this machine." } }
            @if from >= total { li .row { "There are no more changes." } }
        }
        @if total > MEMBERS_SHOWN {
            nav .buttons aria-label="More changes" {
                @if from > 0 { a .button .secondary href=(starting(from.min(total).saturating_sub(MEMBERS_SHOWN))) { (icon(Icon::Back)) "Previous" } }
                @if next < total { a .button .secondary href=(starting(next)) { "Next" (icon(Icon::Forward)) } }
            }
        }
    };
    Ok(View::new("Changes in this proposal", main))
}

/// The link to the list of requests, if several for records wait.
pub(crate) fn requests_link(page: &str, requests: &[Petition]) -> Markup {
    let count = requests.iter().filter(|request| request.standing.is_some()).count();
    html! {
        @if count > 1 {
            p { a .button .secondary href=(link("inbox", &[("requests", page)])) { "Decide " (counted(count, "request")) " together" } }
        }
    }
}
