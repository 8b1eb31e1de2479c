//! Finds the recent admissions and removals of the user's keys. They are read from the pages, so nothing is stored for them.

use djdns_api::news::{ClubNews, MembershipEvent, NewsItem, NewsKind};
use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::{Governance, operation::RosterChange};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};

use super::survey;

/// The pages that are searched (choice: a person is in a few clubs).
const PAGES_MAX: usize = 32;

pub(crate) fn collect_news(node: &Node, keys: &[PublicKey]) -> Vec<ClubNews> {
    let pages = survey::in_order(node).into_iter().filter(|page| {
        !page.page().is_demonstration()
            && survey::concerns_user(node, page)
            && node.page_role(page.page()).is_current()
    });

    let news = pages.take(PAGES_MAX).filter_map(|page| {
        let items = vec![find_newest_member_change(node, &page, keys)?];
        Some(ClubNews::new(&page, items))
    });
    news.collect()
}

/// The newest recent change of members that concerns one of the keys.
fn find_newest_member_change(
    node: &Node,
    page: &Governance,
    keys: &[PublicKey],
) -> Option<NewsItem> {
    let now = node.timestamp();
    let oldest_height = page.first_seal_since((now - SUPERSEDED_TOLD).0)?.height;
    let own = |raw: RawKey| keys.iter().find(|key| key.raw() == raw);

    let mut changes =
        node.roster_changes(page).take_while(|sealed| sealed.height >= Some(oldest_height));
    let (id, event) = changes.find_map(|sealed| {
        let event = match &sealed.change {
            RosterChange::Add(new) => {
                MembershipEvent::Admitted { has_machine: page.speaker(own(new.key)?).is_some() }
            }
            RosterChange::Remove(key) => own(*key).map(|_| MembershipEvent::Removed)?,
            RosterChange::Replace(keys) => match (own(keys.old), own(keys.new)) {
                (None, None) => return None,
                (Some(_), None) => MembershipEvent::KeyReplaced,
                (_, Some(new)) => {
                    MembershipEvent::KeyAccepted { has_machine: page.speaker(new).is_some() }
                }
            },
            _ => return None,
        };
        Some((sealed.id, event))
    })?;

    Some(NewsItem { id, kind: NewsKind::Membership(event) })
}
