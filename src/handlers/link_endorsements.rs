//! Shows the voters of a parent page who endorses the page of a new link in place of the linked page (G17).

use djdns_api::{
    links::{CheckedLink, LinkCheck},
    reader_news::{ReplacedPage, SuccessorCandidate, SuccessorNews},
};
use djdns_base::id::Id;
use djdns_dns::MissingPage;
use djdns_governance::Governance;
use djdns_node::successors::SUCCESSORS_MAX;

use super::{
    Api,
    successor_summary::{summarize_full_page, summarize_light_copy},
};

/// The links of one review whose endorsements are fetched (choice: each changed link is a proposal of its own).
const REVIEWED_LINKS_MAX: usize = 2;

/// Adds the endorsements to the links that would replace a link of the parent.
pub(crate) fn add_endorsements(api: Api<'_>, parent: &Governance, links: &mut [CheckedLink]) {
    let replacing = links.iter_mut().filter_map(|link| {
        let label = link.name.relative_to(parent.page().name()).ok()?;
        let old = parent.ratified(&label).0.page_link()?.page;
        let can_work = !matches!(link.check, LinkCheck::Failed(_));

        (can_work && old != link.page).then_some((old, link))
    });

    for (old, link) in replacing.take(REVIEWED_LINKS_MAX) {
        let endorsements = fetch_endorsements(api, old, link);
        link.replaces = Some(Box::new(ReplacedPage { page: old, endorsements }));
    }
}

/// Fetches the linked page. The new page is fetched only if that page endorses it, because any stranger can request a link.
fn fetch_endorsements(api: Api<'_>, old: Id, link: &CheckedLink) -> Option<SuccessorNews> {
    let node = api.node;
    let fetch = |page: Id| {
        if let Some(peers) = api.peers().filter(|_| !node.has_light_copy(&page)) {
            peers.fetch_page_for_review(&MissingPage { page, name: link.name.clone() });
        }
    };
    fetch(old);

    let Some(whole) = node.page(&old) else {
        let copy = node.light_copy(&old)?;
        api.peers()?.fetch_endorsements(old);
        return Some(summarize_light_copy(node, &copy, &*node.endorsement_report(&old)?));
    };

    if whole
        .endorsed_successors()
        .iter()
        .take(SUCCESSORS_MAX)
        .any(|endorsed| endorsed.page == link.page)
    {
        fetch(link.page);
        if let Some(peers) = api.peers() {
            peers.refresh_last_seen(old);
        }
    }

    let mut news = summarize_full_page(node, &whole);
    let is_listed = news.successors.iter().any(|candidate| candidate.page == link.page);
    let weaker = whole
        .endorsed_successors()
        .into_iter()
        .find(|endorsed| !is_listed && endorsed.page == link.page);
    news.successors.extend(weaker.map(|endorsed| SuccessorCandidate {
        page: endorsed.page,
        power: endorsed.power,
        compared: None,
    }));
    Some(news)
}
