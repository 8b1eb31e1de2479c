//! Tests of several nodes that decide the next seal of a page together (S2 to S5).

use std::collections::HashMap;

use super::{
    sealing::{pass, presence, sealed},
    *,
};
use crate::{
    height::{Clocks, OpenHeight},
    rounds::{Vote, messages::SignedVote},
    seal::{SealRecord, Step},
};

/// The own node of a participant.
pub(super) fn own(who: u8) -> SecretKey {
    SecretKey::from_seed(&[200 + who; 32])
}

/// A page of equal participants, each of whom names their own node.
pub(super) fn friends(participants: u8) -> Governance {
    let mut page = page(participants);
    for who in 0..participants {
        name(&mut page, who, &own(who), false);
    }
    page
}

fn name(page: &mut Governance, who: u8, node: &SecretKey, is_lost: bool) {
    let named = presence(page, who, |presence| {
        presence.node = vec![node.public().raw()];
        presence.set_old_node_lost(is_lost);
    });
    page.admit(&named).unwrap();
}

/// Nodes with the same statements, which talk until each has decided.
struct Table {
    nodes: Vec<SecretKey>,
    heights: Vec<OpenHeight>,
    decided: Vec<Option<SealRecord>>,
    ticks: u64,
}

impl Table {
    fn new(page: &Governance, nodes: &[SecretKey]) -> Table {
        let heights = nodes.iter().map(|node| OpenHeight::new(page, &node.public())).collect();
        let nodes: Vec<SecretKey> =
            nodes.iter().map(|node| SecretKey::from_seed(&node.seed())).collect();
        Table { heights, decided: vec![None; nodes.len()], nodes, ticks: 0 }
    }

    fn talk(&mut self, page: &Governance, seconds: u64) {
        self.talk_apart(&[page], seconds);
    }

    /// The same, while the nodes see the page in turns in these ways.
    fn talk_apart(&mut self, pages: &[&Governance], seconds: u64) {
        let said: HashMap<Id, Statement> = pages.iter().flat_map(|page| page.said()).collect();
        let find = |id: &Id| said.get(id).cloned();
        let end = self.ticks + seconds * 1000;
        while self.ticks < end {
            self.ticks += 100;
            for n in 0..self.nodes.len() {
                if self.decided[n].is_some() {
                    continue;
                }
                let node = &self.nodes[n];
                let page = pages[n % pages.len()];
                if page.electorate().power.contains_key(&node.public().raw()) {
                    self.heights[n].start(self.ticks);
                }
                let clocks = Clocks { unix: 1000 + self.ticks / 1000, ticks: self.ticks };
                let stepped = self.heights[n].step(page, node, clocks, &find, &mut |_| true);
                self.decided[n] = stepped.decided.map(|(record, _)| record);
                // The journal holds all that a restart needs.
                let journal = self.heights[n].journal();
                let again = OpenHeight::restore(page, &node.public(), &journal).unwrap();
                assert_eq!(again.unwrap().journal(), journal);
                for to in (0..self.nodes.len()).filter(|to| *to != n) {
                    let peer = self.nodes[to].public();
                    let messages = self.heights[n].messages_for(&peer, &[], usize::MAX);
                    self.heights[to].receive(&node.public(), &messages, true).unwrap();
                }
            }
        }
    }
}

/// The seals that these nodes decide within some time.
fn decide(page: &Governance, nodes: &[SecretKey], seconds: u64) -> Vec<SealRecord> {
    let mut table = Table::new(page, nodes);
    table.talk(page, seconds);
    table.decided.into_iter().flatten().collect()
}

/// S4 accepts: a seal without the name on whose value the nodes do not agree.
#[test]
fn a_name_in_dispute_does_not_hold_up_others() {
    let mut page = friends(4);
    let agreed = set(&page, 0, 0, "wood", origin(&page, "wood"), a(7));
    pass(&mut page, &agreed, &[0, 1]);
    let disputed = |author: u8| {
        let mut view = page.clone();
        let change = set(&page, author, 1, "brick", brick(&page), a(author));
        pass(&mut view, &change, &[author, author + 1]);
        view
    };
    let views = [disputed(0), disputed(2)];
    let nodes: Vec<SecretKey> = (0..4).map(own).collect();
    let mut table = Table::new(&page, &nodes);
    table.talk_apart(&[&views[0], &views[1]], 60);
    let said: HashMap<Id, Statement> = views.iter().flat_map(Governance::said).collect();
    for record in table.decided {
        let (next, _) = page.admit_seal(&record.unwrap(), &|id| said.get(id).cloned()).unwrap();
        assert_eq!(next.ratified(&owner("wood")), (a(7), false));
        assert_eq!(next.ratified(&owner("brick")), (a(1), false));
    }
}

/// S3 accepts: the vote of a node that gets its seat while the others wait for a quorum.
#[test]
fn a_friend_who_hosts_late_is_counted() {
    let mut page = page(4);
    (0..2).for_each(|who| name(&mut page, who, &own(who), false));
    let op = set(&page, 0, 0, "brick", brick(&page), a(9));
    pass(&mut page, &op, &[0, 1]);
    let nodes: Vec<SecretKey> = (0..3).map(own).collect();
    let mut table = Table::new(&page, &nodes);
    table.talk(&page, 20);
    assert!(table.decided.iter().all(Option::is_none));
    name(&mut page, 2, &own(2), false);
    table.heights.iter_mut().for_each(|height| height.page_changed(&page));
    table.talk(&page, 30);
    assert!(table.decided.iter().all(Option::is_some));
}

/// S2 accepts: a seal signed by nodes with 70 % of the power, checked by nodes that only follow.
/// S8 refuses: a seal by fewer.
#[test]
fn friends_seal_with_their_own_nodes() {
    let mut page = friends(5);
    let op = set(&page, 0, 0, "brick", brick(&page), a(9));
    pass(&mut page, &op, &[0, 1]);
    let check = |who: &[u8], expect: bool| {
        let nodes: Vec<SecretKey> = who.iter().map(|who| own(*who)).collect();
        let records = decide(&page, &nodes, 30);
        assert_eq!(records.len(), if expect { who.len() } else { 0 }, "{who:?}");
        let said = page.said();
        for record in records {
            assert!(record.certificate.commits.len() >= 4);
            let (next, _) = page.admit_seal(&record, &|id| said.get(id).cloned()).unwrap();
            assert_eq!(next.ratified(&owner("brick")), (a(9), false));
        }
    };
    check(&[0, 1, 2, 3, 4], true);
    check(&[1, 2, 3, 4], true);
    check(&[0, 1, 2, 4], true);
    check(&[0, 1, 2], false);
}

/// S2 accepts: the old node, until the page is sealed with the new one; then the new one.
/// S2 refuses: both at one height.
#[test]
fn a_seat_that_moves_votes_through_one_node() {
    let mut page = page(5);
    (0..5).for_each(|who| name(&mut page, who, &sealing::node(), false));
    let (mut page, _) = sealed(&page, 100);
    let old = sealing::node();
    let new = own(1);
    (0..5).for_each(|who| name(&mut page, who, &new, false));
    let power = |page: &Governance, node: &SecretKey| {
        page.electorate().power.get(&node.public().raw()).copied().unwrap_or_default()
    };
    assert_eq!([power(&page, &old), power(&page, &new)], [5, 0]);
    assert_eq!(decide(&page, std::slice::from_ref(&new), 30), []);
    let record = decide(&page, std::slice::from_ref(&old), 1).pop().unwrap();
    let said = page.said();
    let (moved, _) = page.admit_seal(&record, &|id| said.get(id).cloned()).unwrap();
    assert_eq!([power(&moved, &old), power(&moved, &new)], [0, 5]);
    // The old node is lost: four participants say so, and the new one votes at once.
    (0..4).for_each(|who| name(&mut page, who, &new, true));
    assert_eq!([power(&page, &old), power(&page, &new)], [1, 4]);
    let record = decide(&page, std::slice::from_ref(&new), 1).pop().unwrap();
    let said = page.said();
    assert!(page.admit_seal(&record, &|id| said.get(id).cloned()).is_ok());
}

/// Seals the presences of a page of friends.
fn sealed_friends(participants: u8) -> Governance {
    let page = friends(participants);
    let nodes: Vec<SecretKey> = (0..participants).map(own).collect();
    let record = decide(&page, &nodes, 30).pop().unwrap();

    let said = page.said();
    page.admit_seal(&record, &|id| said.get(id).cloned()).unwrap().0
}

/// S3 accepts: the new nodes of lost seats as proposers, although no sealed node is left.
#[test]
fn new_nodes_take_the_turns_of_lost_nodes() {
    let mut page = sealed_friends(3);
    (0..3).for_each(|who| name(&mut page, who, &own(10 + who), true));

    let nodes: Vec<SecretKey> = (10..13).map(own).collect();
    assert_eq!(decide(&page, &nodes, 120).len(), 3);
}

/// S2 accepts: a node that has voted twice, while the other nodes need it.
/// S2 refuses: further votes of such a node if it could fork the page.
#[test]
fn only_a_node_that_could_fork_stops_voting() {
    for (seats, may_fork) in [(1, false), (2, true)] {
        let mut page = friends(4);
        (0..seats).for_each(|who| name(&mut page, who, &own(0), false));
        let mut height = OpenHeight::new(&page, &own(0).public());

        let mut messages = height.messages_for(&own(3).public(), &[], usize::MAX);
        for seal in [None, Some(Id::hash(&[b"seal"]))] {
            let vote = Vote { round: 0, step: Step::Prevote, seal };
            messages.votes.push(SignedVote::sign(&messages.place, &vote, &own(0)));
        }
        height.receive(&own(3).public(), &messages, true).unwrap();

        assert!(height.is_doubled());
        assert_eq!(height.may_fork(), may_fork);
    }
}
