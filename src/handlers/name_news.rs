//! Finds what other pages have decided about the user's pages and names.
//!
//! The news is read from the deciding page, so nothing is stored for it, and a machine that was off learns it too.

mod links;
mod owned;

use std::time::Duration;

use djdns_api::{
    failure::Failure,
    news::{ClubNews, NameEvent, NewsItem, NewsKind},
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::Governance;
use djdns_node::{
    Node,
    limits::SUPERSEDED_TOLD,
    petitions::{hosts, requested},
};
use djdns_page::{
    entry::Entry,
    entry_key,
    name::{Name, Owner},
};
use djdns_sync::light_copy::LightCopy;

use super::{petitions, survey};

/// How long a lost link or name is news (choice: longer than a holiday).
const LOSS_NEWS_LIFETIME: Duration = Duration::from_hours(30 * 24);
/// The pages that are searched for each kind of news (choice: a person uses a few).
const PAGES_MAX: usize = 32;

/// A decision about one name.
struct NameDecision {
    name: Name,
    event: NameEvent,
    /// The operation that made it.
    version: Id,
    /// `None` if this machine does not have that part of the history.
    time: Option<Timestamp>,
}

impl NameDecision {
    fn is_news(&self, now: Timestamp) -> bool {
        let kept =
            if self.event == NameEvent::Linked { SUPERSEDED_TOLD } else { LOSS_NEWS_LIFETIME };
        self.time.is_none_or(|time| now < time + kept)
    }
}

/// The news for these keys. Without keys, the news for all members.
pub(crate) fn collect_news(node: &Node, keys: &[PublicKey]) -> Result<Vec<ClubNews>, Failure> {
    let now = node.timestamp();
    let mut requests = petitions::list_own(node, now)?.petitions;
    requests.retain(|request| keys.contains(&request.author) && request.joins_as.is_none());

    let (chosen, others): (Vec<_>, Vec<_>) = survey::in_order(node).into_iter().partition(|page| {
        survey::concerns_user(node, page)
            || requests.iter().any(|request| request.page_id == page.page().id())
    });

    let mut news = Vec::new();
    let mut reported = Vec::new();
    let mut report = |page: &Name, page_id: Id, decisions: Vec<NameDecision>| {
        let mut items = Vec::new();
        for NameDecision { name, event, version, .. } in
            decisions.into_iter().filter(|decision| decision.is_news(now))
        {
            // The owner of an unlinked name may be a member of its page too.
            if event != NameEvent::Removed || !reported.contains(&version) {
                reported.push(version);
                items.push(NewsItem { id: version, kind: NewsKind::Name { name, event } });
            }
        }
        if !items.is_empty() {
            news.push(ClubNews { page: page.clone(), page_id, items });
        }
    };

    let own = chosen.iter().map(Governance::page).filter(|page| {
        let is_member =
            keys.is_empty() || keys.iter().any(|key| page.roster().power(key).is_some());
        is_member && !page.is_demonstration()
    });
    for page in own.take(PAGES_MAX) {
        report(
            page.name(),
            page.id(),
            Vec::from_iter(links::find_latest_decision(node, page, keys, &requests)),
        );
    }
    if keys.is_empty() {
        return Ok(news);
    }

    let linked = others.iter().filter(|page| node.is_linked(page.page()));
    for page in chosen.iter().chain(linked).take(PAGES_MAX) {
        report(
            page.page().name(),
            page.page().id(),
            owned::find_lost_names(node, page, keys, &requests),
        );
    }
    for copy in hosts::light_copies_with_outbox(node).iter().take(PAGES_MAX) {
        report(&copy.name, copy.id(), owned::find_lost_names_in_light_copy(copy, &requests));
    }

    Ok(news)
}

/// When an operation took effect, or arrived here if that was later.
fn decision_time(node: &Node, page: &Governance, operation: &Id) -> Option<Timestamp> {
    let sealed = node.records(&page.page().id()).ok().and_then(|records| {
        let outcome = records.outcome(operation).ok()??;
        Some(records.seal(outcome.height()).ok()??.time.0)
    });
    let stored = requested::statement_stored_at(node, &page.page().id(), operation);

    sealed.max(stored).map(Timestamp)
}

/// The entry at a name in a light copy, also if it is deleted.
fn find_entry_in_light_copy(copy: &LightCopy, name: &Owner) -> Option<Entry> {
    let key = entry_key(name);
    copy.entry(&key, copy.buckets.leaves().get(&key)?)
}
