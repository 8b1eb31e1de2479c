//! Decides whose machine an incremental bundle should visit next, and at which height it has to begin (S10).
//!
//! The result is advice. Files may travel in any order, and a false list of visits only makes the way longer. Callers pass the time.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_page::codec;
use serde::{Deserialize, Serialize};

use super::{Governance, Proposal, agenda, rounds::progress::AwaitedEvent};
use crate::limits::{FILE_VISIT_SIGNING_WINDOW, FILE_VISITS_MAX, ROUTE_STOPS_MAX};

/// The last time that a node had a file, and its height then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundleVisit {
    pub node: RawKey,
    pub height: u64,
    pub time: Timestamp,
}

/// What a node knows about the travels of a page's files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct BundleVisitLog {
    /// One for each node, the newest first.
    rows: Vec<BundleVisit>,
    /// None or one: this node's height after it last read a current file of another node, and the time.
    read: Vec<(u64, Timestamp)>,
}

/// What a member's machine has to do with the next file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum BundleTask {
    /// It is this machine's turn to propose the seal.
    Propose,
    /// The seal lacks its signature.
    Sign,
    /// The member has named no machine that signs seals.
    Host,
    /// The member has not voted on an open proposal.
    Vote,
    /// It lacks the newest seal.
    CatchUp,
    /// It has nothing to sign now, but its timers run only when it reads a file.
    PassOn,
}

/// A member whose machine should get the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteStop {
    pub member: PublicKey,
    pub errand: BundleTask,
}

/// Where the next file should go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BundleRoute {
    /// The best stop first, and then its substitutes. Empty if no machine needs a file.
    pub stops: Vec<RouteStop>,
    /// The height that all other machines have.
    pub since: u64,
    /// Whether a member of this machine has not voted on an open proposal.
    pub lacks_own_vote: bool,
}

impl BundleRoute {
    /// Adds the stops of another route as further substitutes.
    pub fn append(&mut self, other: BundleRoute) {
        for stop in other.stops {
            if self.stops.iter().all(|known| known.member != stop.member) {
                self.stops.push(stop);
            }
        }
        self.stops.truncate(ROUTE_STOPS_MAX);
    }
}

impl BundleVisitLog {
    /// Reads the stored form. A damaged form counts as empty.
    pub fn decode(stored: &[u8]) -> BundleVisitLog {
        codec::decode(stored, stored.len()).unwrap_or_default()
    }

    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    pub fn rows(&self) -> &[BundleVisit] {
        &self.rows
    }

    /// Adds the visits that a file lists, and then the present visit of this node.
    pub fn merge_and_record_visit(
        &mut self,
        listed: &[BundleVisit],
        page: &Governance,
        me: &PublicKey,
        now: Timestamp,
    ) {
        let height = page.page().height();
        let is_members = |node: PublicKey| {
            page.is_named(&node) || page.seating().participants_listing(&node).next().is_some()
        };

        self.rows.extend(listed.iter().take(FILE_VISITS_MAX));
        self.rows
            .retain(|row| row.node != me.raw() && PublicKey::admit(row.node).is_ok_and(is_members));

        // A false row must not outrank the true rows for long.
        for row in &mut self.rows {
            row.height = row.height.min(height);
            row.time = row.time.min(now + FILE_VISIT_SIGNING_WINDOW);
        }

        let mut seen = BTreeSet::new();
        self.rows.sort_compact_by_key(|a| std::cmp::Reverse((a.time, a.height)));
        self.rows.retain(|row| seen.insert(row.node));

        // The order of the visits has to be right even if this machine's clock is slow.
        let time = self.rows.first().map_or(now, |newest| now.max(newest.time.next()));
        self.rows.insert(0, BundleVisit { node: me.raw(), height, time });
        self.rows.truncate(FILE_VISITS_MAX);
    }

    /// Notes that this node has read a file with another node's view of the open height.
    pub fn record_file_read(&mut self, page: &Governance, now: Timestamp) {
        self.read = vec![(page.page().height(), now)];
    }

    /// Whether the visit of that file still lasts. A member votes between reading a file and writing the next file.
    pub fn is_visit_ongoing(&self, page: &Governance, now: Timestamp) -> bool {
        self.read.first().is_some_and(|(height, time)| {
            *height == page.page().height() && now.abs_diff(*time) < FILE_VISIT_SIGNING_WINDOW
        })
    }

    /// Plans the next visit. Every machine is taken to have the height `since`. `seal` is what the next seal waits for, if there is
    /// anything to seal.
    pub fn plan_route(
        &self,
        page: &Governance,
        me: &PublicKey,
        since: u64,
        seal: Option<&AwaitedEvent>,
    ) -> BundleRoute {
        let height = page.page().height();
        let electorate = page.electorate();
        let machines = self.machine_owners(page);
        let is_own = |member: &PublicKey| {
            machines.get(me) == Some(member)
                || page.seating().participants_listing(me).any(|participant| participant == *member)
        };

        let items = agenda::list_items(page);
        let offered: Vec<&Proposal> =
            items.iter().flat_map(agenda::AgendaItem::votable_operations).collect();
        let lacks_vote =
            |member: &PublicKey| offered.iter().any(|proposal| !proposal.cast.contains_key(member));
        let awaits_vote =
            |member: &PublicKey| lacks_vote(member) && page.should_ask_to_vote(member);

        // Each candidate has a rank, and the time of its last visit. The stick returns last to where it has just been.
        let mut candidates: Vec<(u8, Timestamp, RouteStop)> = Vec::new();
        let mut common_height = height;
        for (node, member) in machines.iter().filter(|(node, _)| *node != me) {
            let node = node.raw();
            let visit = self.rows.iter().find(|row| row.node == node);
            let known_height = visit.map_or(since, |visit| visit.height.max(since));
            common_height = common_height.min(known_height);

            let errand = match seal {
                // A node that was replaced keeps its turn until the next seal.
                Some(AwaitedEvent::Proposal { node: turn, .. })
                    if *turn == Some(node) && electorate.power.contains_key(&node) =>
                {
                    BundleTask::Propose
                }
                Some(AwaitedEvent::Votes(nodes)) if nodes.contains(&node) => BundleTask::Sign,
                Some(_) if electorate.power.contains_key(&node) => BundleTask::PassOn,
                None if awaits_vote(member) && !is_own(member) => BundleTask::Vote,
                None if known_height < height => BundleTask::CatchUp,
                _ => continue,
            };
            let rank = if errand == BundleTask::PassOn { 2 } else { 1 };
            let time = visit.map_or(Timestamp::EPOCH, |visit| visit.time);
            candidates.push((rank, time, RouteStop { member: *member, errand }));
        }

        // Members without a machine come first if the seal cannot do without them, and at the founding, which they would miss.
        let named_power: u64 = electorate.power.values().sum();
        let needs_hosts = height == 0
            || named_power < electorate.quorum
            || matches!(seal, Some(AwaitedEvent::Proposal { node: None, .. }));
        let mut with_machine: BTreeSet<&PublicKey> = BTreeSet::new();
        with_machine.extend(machines.values());

        let mut lacks_own_vote = false;
        for (member, _) in page.page().roster().iter() {
            if is_own(member) {
                lacks_own_vote |= lacks_vote(member);
                continue;
            }

            let (rank, errand) = match seal {
                _ if with_machine.contains(member) => continue,
                Some(_) if page.speaker(member).is_some() => continue,
                Some(_) => (if needs_hosts { 0 } else { 3 }, BundleTask::Host),
                None if awaits_vote(member) => (1, BundleTask::Vote),
                // A newcomer has to name her machine if the next seal cannot do without her.
                None if named_power < electorate.quorum && page.speaker(member).is_none() => {
                    (2, BundleTask::Host)
                }
                None => continue,
            };
            candidates.push((rank, Timestamp::EPOCH, RouteStop { member: *member, errand }));
        }

        candidates.sort_compact_by_cached_key(|(rank, time, stop)| {
            let power = if stop.errand == BundleTask::Vote {
                page.own_plus_borrowed_power(&stop.member)
            } else {
                0
            };
            (*rank, *time, std::cmp::Reverse(power), stop.member)
        });
        let mut seen = BTreeSet::new();
        let stops = candidates.into_iter().map(|(_, _, stop)| stop);
        let stops = stops.filter(|stop| seen.insert(stop.member)).take(ROUTE_STOPS_MAX).collect();
        BundleRoute { stops, since: common_height, lacks_own_vote }
    }

    /// The nodes with a seat, and the members' further machines that have had a file, each with its member.
    fn machine_owners(&self, page: &Governance) -> BTreeMap<PublicKey, PublicKey> {
        let mut machines = BTreeMap::new();
        for (node, seats) in page.seats_by_node() {
            let first_seat =
                || Some(page.speakers().find(|speaker| speaker.node == node)?.participant);
            if let Some(member) = seats.owner.or_else(first_seat) {
                machines.insert(node, member);
            }
        }

        for node in self.rows.iter().filter_map(|row| PublicKey::admit(row.node).ok()) {
            if let Some(member) = page.seating().participants_listing(&node).next() {
                machines.entry(node).or_insert(member);
            }
        }
        machines
    }
}
