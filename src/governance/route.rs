//! Decides whose machine an incremental bundle should visit next, and at which height it has to begin (S10).
//!
//! The result is advice. Files may travel in any order, and a false list of visits only makes the way longer. Callers pass the time.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Governance, Proposal, agenda, rounds::progress::Awaited};
use crate::{
    key::{PublicKey, RawKey},
    limits::{FILE_VISIT_TIME, FILE_VISITS_MAX, ROUTE_STOPS_MAX},
    page::codec,
    time::Timestamp,
    util::sort::Order as _,
};

/// The last time that a node had a file, and its height then.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Visit {
    pub node: RawKey,
    pub height: u64,
    pub time: Timestamp,
}

/// What a node knows about the travels of a page's files.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Visits {
    /// One for each node, the newest first.
    rows: Vec<Visit>,
    /// None or one: this node's height after it last read a current file of another node, and the time.
    read: Vec<(u64, Timestamp)>,
}

/// What a member's machine has to do with the next file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Errand {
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
pub struct Stop {
    pub member: PublicKey,
    pub errand: Errand,
}

/// Where the next file should go.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    /// The best stop first, and then its substitutes. Empty if no machine needs a file.
    pub stops: Vec<Stop>,
    /// The height that all other machines have.
    pub since: u64,
    /// Whether a member of this machine has not voted on an open proposal.
    pub lacks_own_vote: bool,
}

impl Route {
    /// Adds the stops of another route as further substitutes.
    pub(crate) fn append(&mut self, other: Route) {
        for stop in other.stops {
            if self.stops.iter().all(|known| known.member != stop.member) {
                self.stops.push(stop);
            }
        }
        self.stops.truncate(ROUTE_STOPS_MAX);
    }
}

impl Visits {
    /// Reads the stored form. A damaged form counts as empty.
    pub(crate) fn decode(stored: &[u8]) -> Visits {
        codec::decode(stored, stored.len()).unwrap_or_default()
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    pub(crate) fn rows(&self) -> &[Visit] {
        &self.rows
    }

    /// Adds the visits that a file lists, and then the present visit of this node.
    pub(crate) fn add(&mut self, listed: &[Visit], page: &Governance, me: &PublicKey, now: Timestamp) {
        let height = page.page().height();
        let is_members = |node: PublicKey| {
            page.is_named(&node) || page.seating().listing(&node).next().is_some()
        };

        self.rows.extend(listed.iter().take(FILE_VISITS_MAX));
        self.rows
            .retain(|row| row.node != me.raw() && PublicKey::admit(row.node).is_ok_and(is_members));

        // A false row must not outrank the true rows for long.
        for row in &mut self.rows {
            row.height = row.height.min(height);
            row.time = row.time.min(now + FILE_VISIT_TIME);
        }

        let mut seen = BTreeSet::new();
        self.rows.order_by(|a, b| (b.time, b.height).cmp(&(a.time, a.height)));
        self.rows.retain(|row| seen.insert(row.node));

        // The order of the visits has to be right even if this machine's clock is slow.
        let time = self.rows.first().map_or(now, |newest| now.max(newest.time.next()));
        self.rows.insert(0, Visit { node: me.raw(), height, time });
        self.rows.truncate(FILE_VISITS_MAX);
    }

    /// Notes that this node has read a file with another node's view of the open height.
    pub(crate) fn note_read(&mut self, page: &Governance, now: Timestamp) {
        self.read = vec![(page.page().height(), now)];
    }

    /// Whether the visit of that file still lasts. A member votes between reading a file and writing the next file.
    pub(crate) fn is_lasting(&self, page: &Governance, now: Timestamp) -> bool {
        self.read.first().is_some_and(|(height, time)| {
            *height == page.page().height() && now.distance(*time) < FILE_VISIT_TIME
        })
    }

    /// Plans the next visit. Every machine is taken to have the height `since`. `seal` is what the next seal waits for, if there is
    /// anything to seal.
    pub(crate) fn route(
        &self,
        page: &Governance,
        me: &PublicKey,
        since: u64,
        seal: Option<&Awaited>,
    ) -> Route {
        let height = page.page().height();
        let electorate = page.electorate();
        let machines = self.machines(page);
        let is_own = |member: &PublicKey| {
            machines.get(me) == Some(member) || page.seating().listing(me).any(|participant| participant == *member)
        };

        let items = agenda::of(page);
        let offered: Vec<&Proposal> = items.iter().flat_map(agenda::AgendaItem::offered).collect();
        let lacks_vote =
            |member: &PublicKey| offered.iter().any(|proposal| !proposal.cast.contains_key(member));
        let awaits_vote = |member: &PublicKey| lacks_vote(member) && page.asks_to_vote(member);

        // Each candidate has a rank, and the time of its last visit. The stick returns last to where it has just been.
        let mut candidates: Vec<(u8, Timestamp, Stop)> = Vec::new();
        let mut common_height = height;
        for (node, member) in machines.iter().filter(|(node, _)| *node != me) {
            let node = node.raw();
            let visit = self.rows.iter().find(|row| row.node == node);
            let known_height = visit.map_or(since, |visit| visit.height.max(since));
            common_height = common_height.min(known_height);

            let errand = match seal {
                // A node that was replaced keeps its turn until the next seal.
                Some(Awaited::Proposal { node: turn, .. })
                    if *turn == Some(node) && electorate.power.contains_key(&node) =>
                {
                    Errand::Propose
                }
                Some(Awaited::Votes(nodes)) if nodes.contains(&node) => Errand::Sign,
                Some(_) if electorate.power.contains_key(&node) => Errand::PassOn,
                None if awaits_vote(member) && !is_own(member) => Errand::Vote,
                None if known_height < height => Errand::CatchUp,
                _ => continue,
            };
            let rank = if errand == Errand::PassOn { 2 } else { 1 };
            let time = visit.map_or(Timestamp::EPOCH, |visit| visit.time);
            candidates.push((rank, time, Stop { member: *member, errand }));
        }

        // Members without a machine come first if the seal cannot do without them, and at the founding, which they would miss.
        let named_power: u64 = electorate.power.values().sum();
        let needs_hosts = height == 0
            || named_power < electorate.quorum
            || matches!(seal, Some(Awaited::Proposal { node: None, .. }));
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
                Some(_) => (if needs_hosts { 0 } else { 3 }, Errand::Host),
                None if awaits_vote(member) => (1, Errand::Vote),
                // A newcomer has to name her machine if the next seal cannot do without her.
                None if named_power < electorate.quorum && page.speaker(member).is_none() => {
                    (2, Errand::Host)
                }
                None => continue,
            };
            candidates.push((rank, Timestamp::EPOCH, Stop { member: *member, errand }));
        }

        candidates.sort_by_cached_key(|(rank, time, stop)| {
            let power =
                if stop.errand == Errand::Vote { page.carried_power(&stop.member) } else { 0 };
            (*rank, *time, std::cmp::Reverse(power), stop.member)
        });
        let mut seen = BTreeSet::new();
        let stops = candidates.into_iter().map(|(_, _, stop)| stop);
        let stops = stops.filter(|stop| seen.insert(stop.member)).take(ROUTE_STOPS_MAX).collect();
        Route { stops, since: common_height, lacks_own_vote }
    }

    /// The nodes with a seat, and the members' further machines that have had a file, each with its member.
    fn machines(&self, page: &Governance) -> BTreeMap<PublicKey, PublicKey> {
        let mut machines = BTreeMap::new();
        for (node, seats) in page.seats_by_node() {
            let first_seat = || Some(page.speakers().find(|speaker| speaker.node == node)?.participant);
            if let Some(member) = seats.owner.or_else(first_seat) {
                machines.insert(node, member);
            }
        }

        for node in self.rows.iter().filter_map(|row| PublicKey::admit(row.node).ok()) {
            if let Some(member) = page.seating().listing(&node).next() {
                machines.entry(node).or_insert(member);
            }
        }
        machines
    }
}
