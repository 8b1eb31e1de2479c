//! Reads the pages of a node once for a report, and selects the pages that concern its user.

use djdns_api::{peers::PeerSummary, problem::Problem, quorum::QuorumObstacle};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{Governance, State};
use djdns_node::{Node, retention::choice::PageChooser};
use djdns_page::name::Name;
use djdns_peers::PeersService;

use super::{
    Api,
    quorum::{NodeAttendance, SeatAvailability},
};

/// The state of a node that several functions need, and that is read only once.
pub(crate) struct NodeSurvey<'a> {
    pub api: Api<'a>,
    pub node: &'a Node,
    pub pages: Vec<Governance>,
    /// Without replaced pages, successors that the user has not chosen, and subpages that are kept for their owners.
    pub served: Vec<Governance>,
    /// The served pages whose votes and seals concern this machine's user.
    pub own: Vec<Governance>,
    pub attendance: NodeAttendance<'a>,
    pub peers: Option<PeerSummary>,
    pub peer_problems: Vec<Problem>,
}

impl<'a> NodeSurvey<'a> {
    pub(crate) fn collect(api: Api<'a>) -> NodeSurvey<'a> {
        let node = api.node;
        let pages = api.node.pages();
        let mut served = pages.clone();
        served.retain(|page| {
            node.page_role(page.page()).is_current() && !node.is_stored_only_as_subpage(page)
        });
        let own = served.iter().filter(|page| concerns_user(node, page)).cloned().collect();
        let (peers, peer_problems) = api.peers().map(PeersService::summary).unzip();
        let attendance = NodeAttendance::collect(api);
        let peer_problems = peer_problems.unwrap_or_default();
        NodeSurvey { api, node, pages, served, own, attendance, peers, peer_problems }
    }

    /// The trusted pages that are not served, with the names that they are trusted for.
    pub(crate) fn missing_anchors(&self) -> impl Iterator<Item = (Name, Id)> {
        self.node.anchors().into_iter().filter(|(_, id)| {
            self.pages.iter().all(|page| page.page().id() != *id)
                && !self.node.loading.is_pending(id)
                && !self.node.has_light_copy(id)
        })
    }

    /// Whether no page is trusted, and that is a fault. A machine that only hosts pages, or has left its club, needs no anchor.
    pub(crate) fn lacks_anchors(&self) -> bool {
        let node = self.node;
        node.anchors().is_empty()
            && (!node.has_real_use_begun() || node.is_file_lost(djdns_store::files::ANCHORS))
    }

    /// The pages in which the user may vote. Demonstration pages are left out.
    pub(crate) fn votable_pages(&self) -> impl Iterator<Item = &Governance> {
        self.own.iter().filter(|page| !page.page().is_demonstration())
    }
}

/// Whether the votes, petitions and seals of a page concern this machine's user.
pub(crate) fn concerns_user(node: &Node, page: &Governance) -> bool {
    node.who_chose_page(&page.page().id()) == PageChooser::User || node.is_hosted(page)
}

/// The pages in which some of these keys are asked to vote, each with these keys.
pub(crate) fn select_clubs(
    node: &Node,
    pages: Vec<Governance>,
    keys: &[PublicKey],
) -> Vec<(Governance, Vec<PublicKey>)> {
    let with_keys = |page: Governance| {
        let takes_part = |key: &&PublicKey| page.page().roster().power(key).is_some();
        let own: Vec<PublicKey> = keys.iter().filter(takes_part).copied().collect();
        let is_meant = !own.is_empty() && node.page_role(page.page()).is_user_asked_to_vote();
        is_meant.then_some((page, own))
    };
    pages.into_iter().filter_map(with_keys).collect()
}

/// The pages that are searched for an id: the named page, or else the user's pages.
pub(crate) fn list_searched_pages(node: &Node, named: Option<&Governance>) -> Vec<Governance> {
    // A stranger could make a proposal with the same first digits in a page that this machine only relays.
    let is_meant = |page: &Governance| {
        node.who_chose_page(&page.page().id()).is_chosen() || node.is_hosted(page)
    };
    match named {
        Some(page) => vec![page.clone()],
        None => node.pages().into_iter().filter(is_meant).collect(),
    }
}

/// What keeps a page from being sealed, if anything does.
pub(crate) fn find_seal_obstacle(
    page: &Governance,
    attendance: &NodeAttendance,
) -> Option<QuorumObstacle> {
    let waits = !page.page().is_demonstration() && waits_for_a_seal(page);
    let seats = SeatAvailability::new(page, attendance);
    // A seat that moves to this node waits for a seal too.
    let is_wanted =
        seats.own > 0 || waits || !page.page().is_demonstration() && page.is_named(&attendance.own);
    (!seats.can_reach_quorum() && is_wanted).then(|| seats.list_unable_signers(page))
}

pub(crate) fn waits_for_a_seal(page: &Governance) -> bool {
    let is_held = page.holds_back_addition();
    let has_passed = |proposal: &djdns_governance::Proposal| {
        page.state(proposal) == State::Passed && !(is_held && proposal.roster_change().is_some())
    };
    page.soft_owners().next().is_some() || page.proposals().any(has_passed)
}

/// The labels of a name from the root down.
pub(crate) fn labels_from_root(name: &Name) -> Vec<Vec<u8>> {
    name.labels().rev().map(<[u8]>::to_vec).collect()
}

/// All pages, sorted by name from the root down.
pub(crate) fn in_order(node: &Node) -> Vec<Governance> {
    let mut pages = node.pages();
    pages.sort_compact_by_cached_key(|page| {
        (labels_from_root(page.page().name()), page.page().id())
    });
    pages
}
