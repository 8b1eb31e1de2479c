//! Finds out whether enough nodes can sign to make changes of a page final, and what helps if not (S2, S8).

use std::{cell::RefCell, collections::BTreeMap, time::Duration};

use djdns_api::{
    limits::ABSENCE_LONG_AFTER,
    quorum::{ParticipantSample, QuorumObstacle, QuorumShortfall, QuorumWarning, SealProgress},
    shares::PowerShares,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance, limits::NODE_LOST_AFTER, operation::RosterChange, presence::Presence,
    rounds::waiting::OnlineNodes, seal::quorum, statement::Statement,
};
use djdns_node::{Node, liveness::NodeLiveness};
use djdns_page::genesis::Roster;
use djdns_peers::PeersService;
use djdns_sync::last_heard::LastSeenTable;
use imbl::OrdSet;

use super::{Api, seal_progress::SealStatus};

/// How long after its last connection a node still counts as there (choice: a restart, or a laptop that is carried to
/// another room).
pub(crate) const RECENTLY_SEEN_WINDOW: Duration = Duration::from_secs(60);

/// How long after its last connection a node has hung up (choice: a report reads the clock twice).
const HANG_UP_DELAY: Duration = Duration::from_secs(1);

/// This node's view of the other nodes that vote on seals.
#[derive(Clone)]
pub struct NodeAttendance<'n> {
    pub(crate) own: PublicKey,
    now: Timestamp,
    /// When each other node was last connected. `None` without a daemon or without peers: then nothing is known.
    met: Option<BTreeMap<PublicKey, Timestamp>>,
    /// Pages whose other nodes are still looked for.
    new_pages: OrdSet<Id>,
    /// This node, if other nodes' signatures can arrive because a peer is connected.
    connected: Option<&'n Node>,
    /// The recent signatures of the nodes of each page. Read when a node of the page is not connected.
    liveness: RefCell<BTreeMap<Id, NodeLiveness>>,
    /// This node, if it has a daemon that looks for peers.
    node: Option<&'n Node>,
    /// When the nodes of each page were last online. None while this node has not listened for them.
    heard: RefCell<BTreeMap<Id, Option<LastSeenTable>>>,
    /// The same at any time, and the node that has stored it.
    stored: RefCell<BTreeMap<Id, Option<LastSeenTable>>>,
    local: Option<&'n Node>,
}

/// The node that votes for a seat.
enum SeatNode {
    /// The node is online at times, or nothing else is known.
    Named,
    /// The node has not been seen for this many seconds, which is a week or more.
    Lost(Duration),
    /// The participant has named none that can vote.
    Unnamed,
}

impl NodeAttendance<'_> {
    /// Collects the current state of a node's peers.
    pub fn collect(api: Api<'_>) -> NodeAttendance<'_> {
        let node = api.node;
        let peers = api.peers();
        let met = peers.map(PeersService::all_met);
        let own = node.key();
        let now = node.timestamp();
        let new_pages = node.recently_added_pages();
        let connected = peers.filter(|peers| peers.stats().connected > 0).map(|_| node);
        let liveness = RefCell::default();
        let heard = RefCell::default();
        let node = peers.map(|_| node);
        NodeAttendance {
            own,
            now,
            met,
            new_pages,
            connected,
            liveness,
            node,
            heard,
            stored: RefCell::default(),
            local: Some(api.node),
        }
    }

    /// Whether a node of a page is present: it was connected recently, or its signatures arrive through other peers.
    /// `None` if nothing is known of other nodes.
    pub fn is_there(&self, page: &Governance, node: &PublicKey) -> Option<bool> {
        if *node == self.own {
            return Some(true);
        }
        let met = self.met.as_ref()?.get(node).copied();
        if met.is_some_and(|met| self.now.since(met) < RECENTLY_SEEN_WINDOW) {
            return Some(true);
        }
        let indirect = self.with_liveness(page, |liveness| {
            let signed = liveness.last_signed(node)?;
            // Otherwise the node signed while it was connected, and has left since.
            let is_indirect = met.is_none_or(|met| signed >= met + RECENTLY_SEEN_WINDOW);
            Some(
                self.now.since(signed) < RECENTLY_SEEN_WINDOW
                    || is_indirect && liveness.is_signing_on_time(node),
            )
        });
        Some(indirect == Some(true))
    }

    fn with_liveness<T>(
        &self,
        page: &Governance,
        read: impl FnOnce(&NodeLiveness) -> Option<T>,
    ) -> Option<T> {
        let node = self.connected?;
        let mut pages = self.liveness.borrow_mut();
        read(pages.entry(page.page().id()).or_insert_with(|| node.liveness(page)))
    }

    /// Whether this is the local node.
    pub fn is_own(&self, node: &PublicKey) -> bool {
        *node == self.own
    }

    /// When another node was last connected or signed for a page, if that is known.
    pub fn last_met(&self, page: &Governance, node: &PublicKey) -> Option<Timestamp> {
        let met = self.met.as_ref().filter(|_| *node != self.own)?.get(node).copied();
        let heard = self.with_last_seen(page, |heard| heard.last_seen(node));
        met.max(heard).max(self.with_liveness(page, |liveness| liveness.last_signed(node)))
    }

    /// When a person was last heard, over all her machines and statements. A machine that has borrowed her seat is not hers.
    pub(crate) fn member_last_seen(
        &self,
        page: &Governance,
        person: &PublicKey,
    ) -> Option<Timestamp> {
        let row = page.seat_table().row(person)?;

        let mut heard = row.signed_at.max(page.last_voted(person));
        for machine in &row.machines {
            if self.is_own(machine) {
                return Some(self.now);
            }
            let attested = self.with_stored_last_seen(page, |stored| stored.last_seen(machine));
            heard = heard.max(attested.max(self.last_met(page, machine)).unwrap_or_default());
        }
        Some(heard.min(self.now)).filter(|time| *time != Timestamp::EPOCH)
    }

    /// The silence after which a member counts as gone, so that her removal or a renewal is advised. `None` if no silence does.
    ///
    /// This node may have been away itself. So it has to have listened for a week of that silence, unless its peers confirm the
    /// silence: together they hold most of the power, and each has passed on what it has heard.
    pub(crate) fn gone_threshold(&self, page: &Governance) -> Option<Duration> {
        let roster = page.page().roster();
        let own = self.sum_power_where(page, roster, |node| self.is_own(node));
        let present =
            self.sum_power_where(page, roster, |node| self.is_there(page, node) == Some(true));
        if present > own && present > roster.total() / 2 {
            return Some(ABSENCE_LONG_AFTER);
        }

        let week_start = self.node?.listened_week_start(&page.page().id())?;
        Some(self.now.since(week_start).max(ABSENCE_LONG_AFTER))
    }

    /// Reads the stored attestations, also before this node has listened.
    fn with_stored_last_seen<T>(
        &self,
        page: &Governance,
        read: impl FnOnce(&LastSeenTable) -> Option<T>,
    ) -> Option<T> {
        let id = page.page().id();
        let mut pages = self.stored.borrow_mut();
        read(pages.entry(id).or_insert_with(|| self.local?.last_seen_times(&id)).as_ref()?)
    }

    fn with_last_seen<T>(
        &self,
        page: &Governance,
        read: impl FnOnce(&LastSeenTable) -> Option<T>,
    ) -> Option<T> {
        let id = page.page().id();
        let mut pages = self.heard.borrow_mut();
        let listened =
            || self.node.filter(|node| node.has_listened_long_enough(&id))?.last_seen_times(&id);
        read(pages.entry(id).or_insert_with(listened).as_ref()?)
    }

    /// For how long another node has not been seen, not even through peers, if that is a week or more.
    pub(crate) fn lost_for(&self, page: &Governance, node: &PublicKey) -> Option<Duration> {
        let named_at = || page.seat_table().named_at.get(node).copied().unwrap_or_default();
        let since = |heard: &LastSeenTable| heard.listening_since().max(named_at());
        let heard = self.with_last_seen(page, |heard| {
            Some(heard.last_seen(node).unwrap_or_else(|| since(heard)))
        })?;

        let silence = self.now.since(heard.max(self.last_met(page, node).unwrap_or_default()));
        (*node != self.own && silence >= NODE_LOST_AFTER).then_some(silence)
    }

    /// The nodes of a page's seats that are [lost](NodeAttendance::lost_for).
    pub(crate) fn lost_nodes(&self, page: &Governance) -> BTreeMap<PublicKey, Duration> {
        let nodes = page.seat_table().speaking.keys();
        nodes.filter_map(|node| Some((*node, self.lost_for(page, node)?))).collect()
    }

    /// Since when this node has kept track of the nodes of a page. `None` until it has listened for them.
    pub(crate) fn listening_since(&self, page: &Governance) -> Option<Timestamp> {
        self.with_last_seen(page, |heard| Some(heard.listening_since()))
    }

    /// The view that results if no peer has news. `None` once this node has listened, or if it does not listen.
    pub(crate) fn assume_no_peer_news(&self, page: &Governance) -> Option<Self> {
        let node = self.node.filter(|_| self.listening_since(page).is_none())?;
        let id = page.page().id();

        let presumed = self.clone();
        presumed.heard.borrow_mut().insert(id, node.last_seen_times(&id));
        Some(presumed)
    }

    fn seat_node(&self, page: &Governance, participant: &PublicKey) -> SeatNode {
        match signing_node(page, participant, &self.own) {
            None => SeatNode::Unnamed,
            Some(node) => self.lost_for(page, &node).map_or(SeatNode::Named, SeatNode::Lost),
        }
    }

    /// The power of the participants whose nodes pass a test.
    fn sum_power_where(
        &self,
        page: &Governance,
        roster: &Roster,
        counts: impl Fn(&PublicKey) -> bool,
    ) -> u64 {
        let nodes = page.voting_power_by_node(roster).into_iter();
        let signing = nodes.filter(|(node, _)| may_sign(page, node, &self.own) && counts(node));
        signing.map(|(_, power)| power).sum()
    }

    /// The power of the participants whose nodes can sign, now or when they are next online.
    fn power_able_to_sign(&self, page: &Governance, roster: &Roster) -> u64 {
        let lost = self.lost_nodes(page);
        self.sum_power_where(page, roster, |node| !lost.contains_key(node))
    }

    fn quorum_shortfall(&self, page: &Governance, roster: &Roster, quorum: u64) -> QuorumShortfall {
        let shares = PowerShares::of(roster.iter().map(|(_, power)| power));
        let named = self.sum_power_where(page, roster, |_| true);
        let able = self.power_able_to_sign(page, roster);
        QuorumShortfall { shares, quorum, named, able }
    }

    /// Whether a machine of a participant is in use, although the node that votes for her is lost.
    fn is_present_elsewhere(&self, page: &Governance, participant: &PublicKey) -> bool {
        self.member_last_seen(page, participant)
            .is_some_and(|time| self.now.since(time) < NODE_LOST_AFTER)
    }

    /// The participants of this roster whose nodes cannot sign.
    fn list_unable_signers(
        &self,
        page: &Governance,
        roster: &Roster,
        quorum: u64,
    ) -> QuorumObstacle {
        let [mut moved, mut lost, mut stranded, mut unnamed] = <[ParticipantSample; 4]>::default();
        let mut newcomers = 0;
        let mut can_remove_lost = false;
        for (key, power) in roster.iter() {
            let chosen = page.presence(key).and_then(Statement::as_presence);
            match self.seat_node(page, key) {
                SeatNode::Named => {}
                SeatNode::Lost(_) if chosen.and_then(Presence::node) == Some(self.own) => {
                    moved.add(key.raw(), None);
                }
                SeatNode::Lost(_) if self.is_present_elsewhere(page, key) => {
                    stranded.add(key.raw(), None);
                }
                SeatNode::Lost(silence) => {
                    lost.add(key.raw(), Some(silence.as_secs()));
                    can_remove_lost |= silence >= ABSENCE_LONG_AFTER
                        && roster.total() - u64::from(power) >= quorum;
                }
                SeatNode::Unnamed => {
                    unnamed.add(key.raw(), None);
                    let is_sealed = std::ptr::eq(roster, page.page().roster());
                    newcomers +=
                        usize::from(!is_sealed && page.page().roster().power(key).is_none());
                }
            }
        }
        QuorumObstacle {
            page: page.page().name().clone(),
            is_demonstration: page.page().is_demonstration(),
            shortfall: self.quorum_shortfall(page, roster, quorum),
            moved,
            lost,
            stranded,
            unnamed,
            newcomers,
            can_remove_lost,
        }
    }
}

/// The node that votes for a seat.
fn signing_node(page: &Governance, participant: &PublicKey, own: &PublicKey) -> Option<PublicKey> {
    Some(page.speaker(participant)?.node).filter(|node| may_sign(page, node, own))
}

/// A demonstration is never synced, so no other node votes on it (P6).
fn may_sign(page: &Governance, node: &PublicKey, own: &PublicKey) -> bool {
    !page.page().is_demonstration() || node == own
}

/// The nodes that vote on the next seal of a page.
pub(crate) struct SeatAvailability<'a> {
    attendance: &'a NodeAttendance<'a>,
    /// The power of the seats for which this node votes.
    pub own: u64,
    /// The power of the seats whose nodes are present or, when that is unknown, that have one.
    pub held: u64,
    /// The power that a seal needs.
    pub quorum: u64,
    /// `None` if enough nodes can sign.
    pub shortfall: Option<QuorumShortfall>,
    /// The power of the seats whose nodes can sign, now or when they are next online.
    able: u64,
    /// The nodes that are online. None if no peer of the page has been seen.
    online: Option<OnlineNodes>,
    /// Whether a quorum is online, or nothing is known of other nodes.
    pub has_quorum_online: bool,
}

impl SeatAvailability<'_> {
    /// Adds up the seats of a page.
    pub(crate) fn new<'a>(
        page: &Governance,
        attendance: &'a NodeAttendance<'a>,
    ) -> SeatAvailability<'a> {
        let roster = page.page().roster();
        let total = roster.total();
        let quorum = quorum(page.page().parameters().track2_bp, total);
        let online = attendance.node.and_then(|node| node.online_sealers(&page.page().id()));
        let is_online = |node: &PublicKey| {
            attendance.is_own(node)
                || attendance.met.is_none()
                || online.as_ref().is_some_and(|online| online.nodes.contains(&node.raw()))
        };
        // The nodes of a new page are still being looked for.
        let is_new = attendance.new_pages.contains(&page.page().id());
        let is_there = |node: &PublicKey| is_new || attendance.is_there(page, node) != Some(false);
        let mut own = 0;
        let mut held = 0;
        let mut able = 0;
        let mut has_quorum_online = false;
        // Most pages that are only followed have many participants and no node.
        if page.seating().power() > 0 {
            own = attendance.sum_power_where(page, roster, |node| attendance.is_own(node));
            held = attendance.sum_power_where(page, roster, is_there);
            able = attendance.power_able_to_sign(page, roster);
            has_quorum_online = attendance.sum_power_where(page, roster, is_online) >= quorum;
        }
        let shortfall = (able < quorum).then(|| attendance.quorum_shortfall(page, roster, quorum));
        SeatAvailability {
            attendance,
            own,
            held,
            quorum,
            shortfall,
            able,
            online,
            has_quorum_online,
        }
    }

    /// Whether changes become final, if need be by passing the seal from node to node.
    pub(crate) fn can_reach_quorum(&self) -> bool {
        self.able >= self.quorum
    }

    /// The progress of the next seal. None if it is expected within seconds, or nothing is known of other nodes.
    pub(crate) fn seal_progress(&self, page: &Governance) -> Option<SealProgress> {
        let node = self.attendance.node.filter(|_| self.own < self.quorum)?;
        if self.has_quorum_online && !node.liveness(page).is_seal_overdue() {
            return None;
        }
        let progress = node.seal_progress(&page.page().id())?;
        let own = self.attendance.own.raw();
        let online = self.online.as_ref();
        Some(
            SealStatus { progress, own, online, has_quorum_online: self.has_quorum_online }
                .report(page),
        )
    }

    /// Whether a node is on right now. The sealing rules take a node for online until minutes after it has hung up.
    pub(crate) fn is_on(&self, page: &Governance, node: &PublicKey) -> bool {
        let attendance = self.attendance;
        let is_online = self.online.as_ref().is_some_and(|it| it.nodes.contains(&node.raw()));
        let met = attendance.met.as_ref().and_then(|met| met.get(node));
        let has_hung_up = met.is_some_and(|met| {
            attendance.now.since(*met) > HANG_UP_DELAY
                && attendance.last_met(page, node) <= Some(*met)
        });
        attendance.is_own(node) || is_online && !has_hung_up
    }

    /// Whether too few nodes for a seal are [on](SeatAvailability::is_on). False if nothing is known of other nodes.
    pub(crate) fn are_too_few_on(&self, page: &Governance) -> bool {
        let is_on = |node: &PublicKey| self.is_on(page, node);
        self.attendance.met.is_some()
            && self.attendance.sum_power_where(page, page.page().roster(), is_on) < self.quorum
    }

    /// The participants whose nodes cannot sign the next seal.
    pub(crate) fn list_unable_signers(&self, page: &Governance) -> QuorumObstacle {
        self.attendance.list_unable_signers(page, page.page().roster(), self.quorum)
    }

    /// A warning if every node has to sign after a change of participants.
    fn warn_if_all_must_sign(
        &self,
        page: &Governance,
        roster: &Roster,
        quorum: u64,
    ) -> Option<QuorumWarning> {
        let now = page.page().roster();
        if needs_every_signature(page, now, self.quorum)
            || !needs_every_signature(page, roster, quorum)
        {
            return None;
        }
        Some(QuorumWarning::AllNeeded {
            page: page.page().name().clone(),
            participants: roster.len(),
        })
    }

    /// A warning if too few nodes can sign the seals after a change of participants.
    pub(crate) fn quorum_warning(
        &self,
        page: &Governance,
        change: &RosterChange,
    ) -> Option<QuorumWarning> {
        let (roster, parameters) = page.roster_after(change).ok()?;
        let quorum = quorum(parameters.track2_bp, roster.total());
        let able = self.attendance.power_able_to_sign(page, &roster);
        if able >= quorum {
            return self.warn_if_all_must_sign(page, &roster, quorum);
        }
        // A change that makes nothing worse, such as the removal of a lost participant, is not warned of.
        let is_worse = quorum.saturating_sub(able) > self.quorum.saturating_sub(self.able);
        let adds = matches!(change, RosterChange::Add(_));
        if !is_worse && !adds {
            return None;
        }
        Some(QuorumWarning::Obstacle(Box::new(
            self.attendance.list_unable_signers(page, &roster, quorum),
        )))
    }
}

/// Whether a seal needs every participant's signature, with no single node holding a quorum.
fn needs_every_signature(page: &Governance, roster: &Roster, quorum: u64) -> bool {
    let Some(least) = roster.iter().map(|(_, power)| power).min() else { return false };
    roster.len() > 1
        && roster.total() - u64::from(least) < quorum
        && page.voting_power_by_node(roster).values().all(|power| *power < quorum)
}

/// A node that may have voted for a participant on the next seal, although the newest seal does not name it (S2).
///
/// Another node that votes there too can fork the page.
pub(crate) fn find_unsealed_signing_node(
    node: &Node,
    page: &Governance,
    participant: &PublicKey,
) -> Option<PublicKey> {
    let sealed = page.sealed_presence(participant);
    let named = |statement: &Statement| statement.as_presence().and_then(Presence::node);
    if let Some(speaker) = page.speaker(participant) {
        let is_sealed = sealed.and_then(named) == Some(speaker.node);
        return (!is_sealed).then_some(speaker.node);
    }
    let newest = page.presence(participant)?;
    if sealed.is_some_and(|sealed| sealed.id() == newest.id()) {
        return None;
    }
    // The participant has withdrawn her choice of a node, so only an earlier presence since the newest seal names it.
    let records = node.records(&page.page().id()).ok()?;
    let presences = records.presences_of(participant).map_while(Result::ok);
    let mut unsealed = presences.take_while(|it| it.arrival.height == page.page().height());
    unsealed.find_map(|presence| named(&presence.statement))
}

#[cfg(test)]
pub(crate) mod tests {
    use djdns_base::{id::Id, key::SecretKey};
    use djdns_governance::{operation::Power, statement::Body};
    use djdns_page::{
        Page,
        genesis::{Parameters, RawGenesis},
        name::Name,
        roster_rows,
    };

    use super::*;

    pub(crate) const NOW: u64 = 1_800_000_000;
    const DAY: u64 = 86_400;

    pub(crate) fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    /// A page of so many participants. Participant n names node 100 + n, unless n is in `unnamed`.
    pub(crate) fn page(participants: u8, unnamed: &[u8]) -> Governance {
        let roster = roster_rows((0..participants).map(|n| (key(n).public(), 1)));
        let name = Name::parse("club").unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), 1, Id::ZERO);
        let mut page = Governance::new(Page::found(raw, []).unwrap().0);
        for n in (0..participants).filter(|n| !unnamed.contains(n)) {
            let node = vec![key(100 + n).public().raw()];
            let presence = Presence { node, ..Presence::new(key(n).public().raw(), 1) };
            let presence = Body::Presence(presence);
            page.admit(&Statement::sign(&page.page().id(), presence, &key(n)).unwrap()).unwrap();
        }
        page
    }

    /// Node 100 reports. It has listened for 30 days, and met other nodes so many seconds ago.
    fn attendance(page: &Governance, met: Option<&[(u8, u64)]>) -> NodeAttendance<'static> {
        let seen = |(n, ago): &(u8, u64)| (key(100 + n).public(), Timestamp(NOW - ago));
        let heard = BTreeMap::from([(
            page.page().id(),
            met.map(|_| LastSeenTable::new(Timestamp(NOW - 30 * DAY))),
        )]);
        let met = met.map(|met| met.iter().map(seen).collect());
        let own = key(100).public();
        let new_pages = OrdSet::new();
        let connected = None;
        let node = None;
        let liveness = RefCell::default();
        let heard = RefCell::new(heard);
        NodeAttendance {
            own,
            now: Timestamp(NOW),
            met,
            new_pages,
            connected,
            liveness,
            node,
            heard,
            stored: RefCell::default(),
            local: None,
        }
    }

    /// S8 accepts: advice about a node that was not seen for a week.
    /// S8 refuses: such advice about a laptop that is merely closed.
    #[test]
    fn a_sentence_says_whose_nodes_are_missing() {
        let check = |page: &Governance, met: Option<&[(u8, u64)]>, held, expect: Option<&str>| {
            let attendance = attendance(page, met);
            let seats = SeatAvailability::new(page, &attendance);
            assert_eq!((seats.own, seats.held), (1, held));
            let said = (!seats.can_reach_quorum()).then(|| {
                djdns_api::text::quorum::describe_obstacle(
                    &seats.list_unable_signers(page),
                    &djdns_base::util::people::DisplayNames::unnamed(),
                )
                .to_text()
            });
            let names = |said: String| {
                (0..5).fold(said, |said, n| {
                    said.replace(&key(n).public().to_string(), &n.to_string())
                })
            };
            assert_eq!(said.map(names).as_deref(), expect);
        };
        let five = page(5, &[]);
        check(&five, None, 5, None);
        check(&five, Some(&[(1, 0), (2, 3600), (3, 7 * DAY - 1)]), 2, None);
        let three = "3 (not seen for 7 days)";
        let four = "4 (not seen for 30 days)";
        // They are listed in the order of their keys.
        let is_third_first = key(3).public().raw() < key(4).public().raw();
        let away = if is_third_first { [three, four] } else { [four, three] }.join(", ");
        let lost = "if a node is permanently lost, have its participant run `djdns host club. --old-node-lost` on \
         another machine";
        let begin = "changes of club do not become final, though names can still be changed, until";
        let expect = format!(
            "{begin} the nodes of 4 of 5 participants can sign (now 3): start the nodes of {away}; {lost}, or vote \
             them out with `djdns propose club. participant remove KEY` once enough other nodes can sign"
        );
        check(&five, Some(&[(1, 0), (2, 9), (3, 7 * DAY)]), 3, Some(&expect));
        // Two of two are needed: the other one cannot vote participant 1 out.
        let expect = format!(
            "{begin} the nodes of 2 of 2 participants can sign (now 1): start the node of 1 (not seen for 9 days); \
             {lost}"
        );
        check(&page(2, &[]), Some(&[(1, 9 * DAY)]), 1, Some(&expect));
        let expect = format!(
            "{begin} 2 of 2 participants have named a node (so far 1): have 1 run `djdns host club.` on their \
             machine"
        );
        check(&page(2, &[1]), Some(&[]), 1, Some(&expect));
        check(&page(2, &[1]), None, 1, Some(&expect));
    }

    #[test]
    fn a_new_page_has_no_missing_nodes_yet() {
        let page = page(5, &[]);
        let new_pages = OrdSet::unit(page.page().id());
        let found = |met| {
            SeatAvailability::new(
                &page,
                &NodeAttendance { new_pages: new_pages.clone(), ..attendance(&page, met) },
            )
            .held
        };
        assert_eq!(found(Some(&[(1, 0), (2, 86_400)])), 5);
        assert_eq!(
            SeatAvailability::new(&page, &attendance(&page, Some(&[(1, 0), (2, 86_400)]))).held,
            2
        );
    }

    #[test]
    fn a_seat_that_moved_here_waits_for_its_old_node() {
        let page = page(1, &[]);
        let old = key(100);
        let (_, proposal) = page.seal_alone(&old, NOW).unwrap();
        let said = page.said();
        let (mut page, _) = page.sealed(&proposal, &|id| said.get(id).cloned());
        let here = key(50).public();
        let presence =
            Presence { node: vec![here.raw()], ..Presence::new(key(0).public().raw(), 2) };
        let presence = Body::Presence(presence);
        page.admit(&Statement::sign(&page.page().id(), presence, &key(0)).unwrap()).unwrap();
        let attendance = NodeAttendance { own: here, ..attendance(&page, Some(&[])) };
        let obstacle = SeatAvailability::new(&page, &attendance).list_unable_signers(&page);
        let said = djdns_api::text::quorum::describe_obstacle(
            &obstacle,
            &djdns_base::util::people::DisplayNames::unnamed(),
        )
        .to_text();
        assert!(
            said.contains("--old-node-lost` here") && !said.contains("another machine"),
            "{said}"
        );
    }

    #[test]
    fn a_change_that_needs_missing_nodes_is_warned_of() {
        let power =
            |n: u8, power| RosterChange::SetPower(Power { key: key(n).public().raw(), power });
        let remove = |n: u8| RosterChange::Remove(key(n).public().raw());
        let check = |page: &Governance, met: &[(u8, u64)], change, expect: Option<&str>| {
            let attendance = attendance(page, Some(met));
            let said = SeatAvailability::new(page, &attendance).quorum_warning(page, &change);
            let said = said.map(|warning| {
                djdns_api::text::quorum::describe_quorum_warning(
                    &warning,
                    &djdns_base::util::people::DisplayNames::unnamed(),
                )
                .to_text()
            });
            assert_eq!(said.is_some(), expect.is_some(), "{said:?}");
            assert!(said.is_none_or(|said| said.contains(expect.unwrap_or_default())));
        };
        let five = page(5, &[]);
        let four = [(1, 0), (2, 0), (3, 0)];
        check(
            &five,
            &four,
            power(4, 3),
            Some("with 5 of 7 power can sign (now 4): start the node of"),
        );
        check(&five, &four, power(1, 2), None);
        check(&five, &four, remove(3), None);
        // Three of three are needed, where three of four were.
        check(&page(4, &[]), &four, remove(3), Some("the nodes of all 3 participants have signed"));
        check(&page(3, &[]), &four, remove(2), None);
        // Less is missing after the removal of a lost participant than before.
        check(&five, &four[..1], remove(4), None);
        check(&five, &four[..1], power(4, 3), Some("do not become final until"));
    }
}
