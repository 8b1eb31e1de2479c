//! Handles the requests about the successors of pages (G16).
//!
//! If another member's renewal with the same name, records, members and parameters has reached this machine, the user joins that page. Of
//! two equal renewals that were founded without knowledge of each other, all machines offer the same one.
//!
//! `status` advises `--only-active` if the new page would need absent lenders, or if more than three members are gone. The option keeps
//! the user, and the members who sign with a machine of their own, were heard in the last week, and have not stopped voting. It is
//! refused on a page that needs no renewal, and while this machine may have missed the other members because it was off.

use std::{cmp::Reverse, collections::BTreeSet};

use djdns_api::{
    control::calls::successors as calls,
    error::page::PageError,
    failure::Failure,
    shares::PowerShares,
    successors::{
        StoredSuccessor, Succession, Successor, SuccessorComparison, SuccessorDetailLevel,
        TruncatedList,
    },
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    Governance, limits::NODE_LOST_AFTER, machines::MachineList, seal::quorum, statement::Statement,
    successors::EndorsedPage,
};
use djdns_node::{Node, successors::SUCCESSORS_MAX};
use djdns_page::{Page, codec, genesis::RawGenesis};

use super::{
    Api, light_successors, quorum::NodeAttendance, reader_news, registry::Handlers, silent_voters,
    stops,
};

/// The items of each list on a card, and in a full comparison (choice: a screen, and a file that a person can search).
const CARD_ITEMS_MAX: usize = 12;
const ALL_ITEMS_MAX: usize = 1000;
/// The most pages in a list (choice: far more than a person is in).
const PAGES_MAX: usize = 32;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadSuccession { page: selector, keys, detail }| {
        let page = cx.node.select(&selector);
        if page.is_err()
            && let Some(copy) = cx.node.select_light_copy(&selector)
        {
            return Ok(light_successors::fetch_succession(cx.api, &copy));
        }
        Ok(report_succession(cx.api, &resolve_predecessor(cx.node, page?), &keys, detail))
    });
    handlers.add(|cx, calls::ListSuccessions { keys, detail }| {
        Ok(list_successions(cx.api, &keys, detail))
    });
    handlers.add(|cx, calls::ListNonCurrentPages| Ok(list_non_current_pages(cx.node)));
    handlers.add(|cx, calls::ListSuccessorNews { keys }| {
        Ok(reader_news::list_successor_news(cx.api, &keys))
    });
    handlers.add(|cx, calls::FindEqualSuccessor { page, renewal }| {
        let page = require_stored_page(cx.node, page)?;
        Ok(find_equal_successor(cx.node, &page, &require_stored_page(cx.node, renewal)?))
    });

    register_renewal_checks(handlers);
    register_choices(handlers);
}

/// The calls by which a client decides whether a page may be renewed, and with whom.
fn register_renewal_checks(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListAbleMembers { page }| {
        let old = require_stored_page(cx.node, page)?;
        let active = recently_active_members(cx.api, &old).into_iter();
        Ok(active.filter(|key| signs_with_own_node(&old, key)).collect())
    });
    handlers.add(|cx, calls::ListLastHeard { page, members }| {
        let page = require_stored_page(cx.node, page)?;
        let attendance = NodeAttendance::collect(cx.api);
        Ok(members.iter().map(|member| attendance.member_last_seen(&page, member)).collect())
    });
    handlers.add(|cx, calls::IsSealOverdue { page }| {
        Ok(stops::is_seal_overdue(cx.node, &require_stored_page(cx.node, page)?))
    });
    handlers.add(|cx, calls::IsLockedBySilence { page }| {
        let turnout = silent_voters::turnout(cx.node, &require_stored_page(cx.node, page)?);
        Ok(turnout.is_some_and(|turnout| turnout.is_locked))
    });
    handlers.add(|cx, calls::ListInactiveMembers { page }| {
        Ok(inactive_members(cx.api, &require_stored_page(cx.node, page)?))
    });
}

/// The calls by which a user takes or declines a successor.
fn register_choices(handlers: &mut Handlers) {
    handlers.add(|cx, calls::FetchSuccessor { page, successor }| {
        if cx.node.light_copy(&page).is_some() {
            return light_successors::fetch_successor(cx.api, page, successor);
        }
        let old = require_stored_page(cx.node, page)?;
        let fetch =
            || cx.api.peers().is_some_and(|peers| peers.fetch_successor(old.page(), successor));
        Ok(cx.node.page(&successor).is_some() || fetch())
    });
    handlers.add(|cx, calls::SwitchToSuccessor { page, successor }| {
        let Some(successor) = successor else {
            return cx.node.switch_back_to_old_page(require_stored_page(cx.node, page)?.page());
        };
        if let Some(copy) = cx.node.light_copy(&page) {
            return light_successors::switch_to_successor(cx.node, &copy, successor);
        }
        let old = require_stored_page(cx.node, page)?;
        cx.node.switch_to_successor(old.page(), require_stored_page(cx.node, successor)?.page())
    });
    handlers.add(|cx, calls::DeclineSuccessor { page, successor }| {
        let endorsed = match cx.node.light_copy(&page) {
            Some(_) => cx
                .node
                .endorsement_report(&page)
                .map_or_default(|report| report.endorsed_successors(&page)),
            None => require_stored_page(cx.node, page)?.endorsed_successors(),
        };
        let endorsed = endorsed.iter().find(|endorsed| endorsed.page == successor);
        cx.node.decline_successor(page, successor, endorsed.map_or(0, |endorsed| endorsed.power))
    });
    handlers.add(|cx, calls::ListMissedChanges { page }| {
        let changes = cx.node.missed_changes(&require_stored_page(cx.node, page)?, ALL_ITEMS_MAX);
        Ok(changes.unwrap_or_else(|| TruncatedList::new([], 0)))
    });
    handlers.add(|cx, calls::DismissMissedChanges { page }| {
        cx.node.dismiss_missed_changes(&require_stored_page(cx.node, page)?)
    });
}

/// Identifies the name, records, roster and parameters with which a page was founded.
fn genesis_fingerprint(page: &Page) -> Id {
    let genesis = RawGenesis { created: 0, salt: Id::ZERO, ..page.genesis().raw().clone() };
    Id::hash(&[&codec::encode(&genesis)])
}

/// The strongest successor that was founded like a new renewal, and has not changed since.
fn find_equal_successor(node: &Node, old: &Governance, renewal: &Governance) -> Option<Id> {
    for endorsed in old.endorsed_successors().iter().take(SUCCESSORS_MAX) {
        let Some(other) = node.page(&endorsed.page) else { continue };
        if genesis_fingerprint(other.page()) != genesis_fingerprint(renewal.page()) {
            continue;
        }

        let comparison = SuccessorComparison::new(renewal, &other, 0);
        if !comparison.has_changes() && comparison.left_out.count == 0 {
            return Some(endorsed.page);
        }
    }
    None
}

fn list_non_current_pages(node: &Node) -> Vec<Id> {
    let mut pages = node.pages();
    pages.retain(|page| !node.page_role(page.page()).is_current());
    pages.iter().map(|page| page.page().id()).collect()
}

fn require_stored_page(node: &Node, page: Id) -> Result<Governance, Failure> {
    node.page(&page).ok_or_else(|| PageError::Unknown { selector: page.to_string() }.into())
}

/// The page itself if it has successors or was left. Otherwise the page that it has replaced here, or whose name it has taken.
fn resolve_predecessor(node: &Node, page: Governance) -> Governance {
    if !page.endorsed_successors().is_empty() || node.chosen_successor(page.page()).is_some() {
        return page;
    }

    let id = page.page().id();
    let namesake = || {
        let mut pages = node.pages_with_successors().into_iter();
        pages.find(|old| node.page_role(old.page()).successor() == Some(id))
    };
    node.predecessor(&id).or_else(namesake).unwrap_or(page)
}

/// The pages that the user chose and that have successors.
pub(crate) fn list_successions(
    api: Api<'_>,
    keys: &[PublicKey],
    detail: SuccessorDetailLevel,
) -> Vec<Succession> {
    let pages = api.node.pages_with_successors();
    pages.iter().take(PAGES_MAX).map(|page| report_succession(api, page, keys, detail)).collect()
}

/// The successors of a page, as the user with these keys sees them.
pub(crate) fn report_succession(
    api: Api<'_>,
    old: &Governance,
    keys: &[PublicKey],
    detail: SuccessorDetailLevel,
) -> Succession {
    let node = api.node;
    let page = old.page();
    let roster = page.roster();
    let own_keys = members_among(old, keys);
    let switched_to = node.chosen_successor(page);

    let mut endorsed = old.endorsed_successors();
    if let Some(id) = switched_to.filter(|id| endorsed.iter().all(|endorsed| endorsed.page != *id))
    {
        endorsed.push(EndorsedPage { page: id, endorsers: Vec::new(), power: 0 });
    }

    let reader = SuccessorDescriber {
        node,
        old,
        keys,
        detail,
        heard: recently_active_members(api, old),
        attendance: NodeAttendance::collect(api),
    };
    let hearing = node.member_activity(old);
    let shown = endorsed.iter().enumerate().filter(|(rank, new)| {
        *rank < SUCCESSORS_MAX
            || switched_to == Some(new.page)
            || hearing.has_majority(new.page, new.power)
    });
    let first = shown.map(|(_, endorsed)| reader.describe_successor(endorsed)).collect();

    // Only a member of the successor can propose there.
    let chosen = switched_to.and_then(|id| node.page(&id));
    let can_propose = chosen.is_some_and(|new| !members_among(&new, &own_keys).is_empty());
    let missed = if can_propose { node.missed_changes(old, 0) } else { None };
    let removed = if can_propose { node.missed_removals(old) } else { Vec::new() };

    Succession {
        page: page.id(),
        name: page.name().clone(),
        selector: node.name_selector(page),
        shares: PowerShares::of(roster.iter().map(|(_, power)| power)),
        total_power: roster.total(),
        track1_power: quorum(page.parameters().track1_bp, roster.total()),
        track2_power: quorum(page.parameters().track2_bp, roster.total()),
        hearing,
        is_light: false,
        successors: TruncatedList { first, count: endorsed.len() },
        switched_to,
        own_keys,
        missed_changes: missed.map_or(0, |changes| changes.count),
        missed_removals: TruncatedList::new(removed, CARD_ITEMS_MAX),
    }
}

fn members_among(page: &Governance, keys: &[PublicKey]) -> Vec<PublicKey> {
    keys.iter().copied().filter(|key| page.page().roster().power(key).is_some()).collect()
}

/// The participants who endorse a page, or whose seats name a node that was not silent for a week.
fn recently_active_members(api: Api<'_>, old: &Governance) -> BTreeSet<PublicKey> {
    let attendance = NodeAttendance::collect(api);
    let speakers: BTreeSet<PublicKey> = old.speakers().map(|speaker| speaker.node).collect();
    let heard_nodes: BTreeSet<&PublicKey> =
        speakers.iter().filter(|node| attendance.lost_for(old, node).is_none()).collect();

    let is_heard = |key: &&PublicKey| {
        old.successor_endorsed_by(key).is_some()
            || old.speaker(key).is_some_and(|speaker| heard_nodes.contains(&speaker.node))
    };
    old.page().roster().iter().map(|(key, _)| key).filter(is_heard).copied().collect()
}

/// The members who would not sign for a successor, or would not vote there. `None` while this node may have missed them.
fn inactive_members(api: Api<'_>, old: &Governance) -> Option<Vec<PublicKey>> {
    let attendance = NodeAttendance::collect(api);
    attendance.listening_since(old)?;
    attendance.gone_threshold(old)?;

    let now = api.node.timestamp();
    let heard = recently_active_members(api, old);
    let silent = silent_voters::turnout(api.node, old).map(|turnout| turnout.silent);
    let silent = silent.unwrap_or_default();

    // A member who has lost her sealing machine signs for the successor on the machine that she uses now.
    let is_heard = |key: &PublicKey| {
        heard.contains(key)
            || attendance
                .member_last_seen(old, key)
                .is_some_and(|time| now.since(time) < NODE_LOST_AFTER)
    };
    let is_active = |key: &PublicKey| {
        let will_vote = !silent.contains(key) || old.successor_endorsed_by(key).is_some();
        will_vote && signs_with_own_node(old, key) && is_heard(key)
    };

    let members = old.page().roster().iter().map(|(key, _)| *key);
    Some(members.filter(|key| !is_active(key)).collect())
}

/// False for a lender whose seat is on another person's node, because a loan is signed for one page.
fn signs_with_own_node(old: &Governance, member: &PublicKey) -> bool {
    let seals_herself = || {
        let presence = old.presence(member).and_then(Statement::as_presence);
        presence.is_some_and(|presence| {
            presence
                .node
                .iter()
                .any(|node| MachineList::from_presence(presence).get(node).is_some())
        })
    };
    let is_lender = old.is_away(member) || old.is_seat_lent(member);

    old.successor_endorsed_by(member).is_some() || !is_lender || seals_herself()
}

/// Describes the successors of one page.
struct SuccessorDescriber<'a> {
    node: &'a Node,
    old: &'a Governance,
    keys: &'a [PublicKey],
    detail: SuccessorDetailLevel,
    heard: BTreeSet<PublicKey>,
    attendance: NodeAttendance<'a>,
}

impl SuccessorDescriber<'_> {
    fn list_limit(&self) -> usize {
        if self.detail == SuccessorDetailLevel::All { ALL_ITEMS_MAX } else { CARD_ITEMS_MAX }
    }

    fn describe_successor(&self, endorsed: &EndorsedPage) -> Successor {
        let new = self.node.page(&endorsed.page).filter(|new| !new.page().is_demonstration());

        Successor {
            page: endorsed.page,
            endorsers: TruncatedList::new(endorsed.endorsers.iter().copied(), self.list_limit()),
            power: endorsed.power,
            is_endorsed_by_user: self
                .keys
                .iter()
                .any(|key| endorsed.endorsers.binary_search(key).is_ok()),
            is_declined: self.node.is_successor_declined(
                self.old.page(),
                &endorsed.page,
                endorsed.power,
            ),
            stored: new.map(|new| self.describe_stored_successor(&new)),
        }
    }

    fn describe_stored_successor(&self, new: &Governance) -> StoredSuccessor {
        let page = new.page();
        let roster = page.roster();
        let power_of = |counts: &dyn Fn(&PublicKey) -> bool| -> u64 {
            roster.iter().filter(|(key, _)| counts(key)).map(|(_, power)| u64::from(power)).sum()
        };
        let is_hosted = |key: &PublicKey| new.speaker(key).is_some();

        let (comparison, last_seen) = (self.detail != SuccessorDetailLevel::Summary)
            .then(|| self.compare_with_old_page(new))
            .unzip();

        StoredSuccessor {
            name: page.name().clone(),
            height: page.height(),
            members: roster.len(),
            shares: PowerShares::of(roster.iter().map(|(_, power)| power)),
            quorum: quorum(page.parameters().track2_bp, roster.total()),
            hosted_power: power_of(&is_hosted),
            able_power: power_of(&|key| is_hosted(key) || self.is_likely_to_sign(key)),
            own_keys: members_among(new, self.keys),
            displaces: self.displaced_page(new),
            comparison,
            last_seen: last_seen.unwrap_or_default(),
            founding: Some(genesis_fingerprint(page)),
        }
    }

    /// The comparison, and when each listed member who is left out was last seen.
    ///
    /// The members who were seen last come first, so that a long list of absent members cannot hide an active member.
    fn compare_with_old_page(
        &self,
        new: &Governance,
    ) -> (SuccessorComparison, Vec<Option<Timestamp>>) {
        let members = self.old.page().roster().iter();
        let mut left_out: Vec<_> = members
            .filter(|(key, _)| new.page().roster().power(key).is_none())
            .map(|(key, power)| (self.attendance.member_last_seen(self.old, key), (*key, power)))
            .collect();
        left_out.sort_compact_by_key(|(seen, _)| Reverse(*seen));

        let mut comparison = SuccessorComparison::new(self.old, new, self.list_limit());
        comparison.left_out =
            TruncatedList::new(left_out.iter().map(|(_, member)| *member), self.list_limit());
        let last_seen = left_out.iter().take(self.list_limit()).map(|(seen, _)| *seen).collect();

        (comparison, last_seen)
    }

    /// Whether a member is likely to sign for the successor.
    fn is_likely_to_sign(&self, member: &PublicKey) -> bool {
        self.heard.contains(member) && signs_with_own_node(self.old, member)
    }

    /// The third page that the name of a successor comes from.
    fn displaced_page(&self, new: &Governance) -> Option<Id> {
        let name = new.page().name();
        let (current, _) = self.node.name_source(name)?;
        let expected = [
            Some(self.old.page().id()),
            Some(new.page().id()),
            self.node.chosen_successor(self.old.page()),
        ];

        let is_kept = expected.contains(&Some(current)) || djdns_demo::is_demo_page(&current);
        (!is_kept).then_some(current)
    }
}
