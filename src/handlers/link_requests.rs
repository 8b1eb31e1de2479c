//! Decides for which links a member's client requests a newer known seal by itself (T9).

use djdns_api::{
    failure::Failure,
    links::NewLink,
    petition::{Petition, PetitionState},
};
use djdns_base::id::Id;
use djdns_governance::{Governance, known_seal::KnownSeal};
use djdns_node::Node;
use djdns_store::page_files::PageFile;

use super::{link_checks::proposed_link, link_seals, petitions};

/// The links that are to be requested now, each with its parent.
pub(crate) fn list_due_links(node: &Node) -> Result<Vec<(Id, NewLink)>, Failure> {
    let mut pages = node.pages();
    pages.retain(|page| {
        !page.page().is_demonstration()
            && link_seals::find_link_weakness(node, page).is_some()
            && node.page_role(page.page()).is_current()
    });
    if pages.is_empty() {
        return Ok(Vec::new());
    }

    let requests = petitions::list_own(node, node.timestamp())?.petitions;
    Ok(pages.iter().filter_map(|page| find_due_link(node, page, &requests)).collect())
}

/// Remembers that a seal was requested or proposed, or that the user does not want that. A refused request is not kept for good.
pub(crate) fn record_requested_seal(
    node: &Node,
    page: &Id,
    known: KnownSeal,
) -> Result<(), Failure> {
    let text = known.to_string();
    node.save_page_file(page, PageFile::AskedSeal, text.as_bytes())
}

fn last_requested_seal(node: &Node, page: &Id) -> Option<KnownSeal> {
    let text = node.read_page_file(page, PageFile::AskedSeal)?;
    str::from_utf8(&text).ok()?.parse().ok()
}

/// `requests` are this machine's requests, newest first.
fn find_due_link(node: &Node, page: &Governance, requests: &[Petition]) -> Option<(Id, NewLink)> {
    let (parent, link) = link_seals::build_link_with_newer_seal(node, page)?;
    if is_proposed(node, &parent, &link.page) {
        return None;
    }

    let (_, present) = link_seals::find_parent_link(node, page)?;
    let seals = KnownSeals {
        linked: KnownSeal::in_link(&present.beacons),
        asked: last_requested_seal(node, &link.page),
        own: KnownSeal::in_link(&link.beacons)?,
    };
    let latest = requests
        .iter()
        .find(|request| request.page_id == parent && request.link == Some(link.page));
    seals.is_request_due(latest).then_some((parent, link))
}

/// Whether the parent's members are voting on the link, for whichever member.
fn is_proposed(node: &Node, parent: &Id, page: &Id) -> bool {
    let Some(parent) = node.page(parent) else { return false };
    let mut links = parent.proposals().filter_map(|proposal| proposed_link(&parent, proposal));
    links.any(|link| link.page == *page)
}

/// The known seals of a page whose link does not protect.
struct KnownSeals {
    linked: Option<KnownSeal>,
    asked: Option<KnownSeal>,
    own: KnownSeal,
}

impl KnownSeals {
    /// `latest` is this machine's last request for the link.
    fn is_request_due(&self, latest: Option<&Petition>) -> bool {
        let Some(asked) = self.asked else { return true };
        if asked == self.own {
            return latest.is_some_and(|request| {
                request.state == PetitionState::Expired || request.has_lapsed()
            });
        }

        // Another member's request may have overtaken the open request.
        let would_help = self.linked.is_none_or(|linked| linked.height < asked.height);
        !(would_help && latest.is_some_and(Petition::is_undecided))
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::petition::PetitionState::{Expired, Refused, Waiting};

    use super::*;

    fn is_due(linked: u64, asked: Option<u64>, own: u64, latest: Option<PetitionState>) -> bool {
        let seal = |height| KnownSeal { height, id: Id::ZERO };
        let seals =
            KnownSeals { linked: Some(seal(linked)), asked: asked.map(seal), own: seal(own) };
        seals.is_request_due(latest.map(|state| Petition::example(1, state)).as_ref())
    }

    #[test]
    fn only_an_expired_request_is_repeated() {
        assert!(is_due(1, None, 4, None));
        assert!(is_due(1, Some(4), 4, Some(Expired)));
        for latest in [Some(Waiting), Some(Refused), None] {
            assert!(!is_due(1, Some(4), 4, latest));
        }
    }

    #[test]
    fn a_newer_seal_waits_for_a_request_that_helps() {
        assert!(!is_due(1, Some(4), 6, Some(Waiting)));
        assert!(is_due(5, Some(4), 6, Some(Waiting)));
        assert!(is_due(1, Some(4), 6, Some(Refused)));
    }
}
