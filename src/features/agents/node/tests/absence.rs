//! Messages for a node that is off for a long time, while its page changes its hosts (A1, A6).

use super::*;
use crate::{
    Change,
    attachment::SealedContent,
    card::{Card, CardBody},
};

const DAY: u64 = 86_400;

impl World {
    /// Renews the keys and the card of a node's agent, whose page has these hosts.
    fn renew(&mut self, n: u8, hosts: &[u8]) {
        let places: Vec<NodeContact> = [n].iter().chain(hosts).map(|n| place(*n)).collect();
        let seed = self.random();
        let now = self.now;
        self.node(n).refresh(&|_| places.clone(), &mut || seed, now).unwrap();
    }

    /// Tells these nodes that the page of an agent has new hosts.
    fn rehost(&mut self, nodes: &[u8], agent: PublicKey, hosts: &[u8]) {
        for n in nodes {
            let hosts = hosts.iter().map(|n| place(*n)).collect();
            self.node(*n).set_page_hosts(&key(*n), [(agent, hosts)].into());
        }
    }

    fn only(&mut self, on: &[u8]) {
        let is_off = |node: &PublicKey| on.iter().all(|n| key(*n) != *node);
        self.off = self.nodes.keys().copied().filter(is_off).collect();
    }
}

/// Ann on node 1, and Ben on node 2, whose card is at node 3.
fn friends() -> (World, PublicKey, PublicKey) {
    let mut world = World::new([1, 2, 3, 4]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[3], None);
    world.run(2);
    (world, ann, ben)
}

/// A1 accepts: the card of a node that has been off for weeks or months.
#[test]
fn a_message_waits_14_days_after_any_absence() {
    for days_off in [0, 6, 8, 22, 300] {
        let (mut world, ann, ben) = friends();
        world.only(&[1, 3]);
        world.now += days_off * DAY;
        let to = world.to(&ben, &[3]);
        world.send(1, &ann, to, "hello");
        world.run(15);
        world.only(&[2, 3]);
        world.now += 14 * DAY - 100;
        world.renew(2, &[3]);
        world.run(5);
        assert_eq!(world.texts(2, &ben), ["hello"], "after {days_off} days");
    }
}

#[test]
fn a_card_of_an_earlier_version_is_used_too() {
    let (mut world, ann, ben) = friends();
    let own = world.node(2).own_agent(&ben).unwrap().clone();
    let body = own.card().unwrap().body().clone();
    let body = CardBody { issued: body.issued + 1, until: NOW + 7 * DAY, ..body };
    let card = Rdata(Card::sign(&body, &own.key()).unwrap().bytes().into());
    world.answer(&key(2), &key(3), &Request::Card(card));
    world.only(&[1, 3]);
    world.now += 10 * DAY;
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to, "hello");
    world.run(15);
    assert_eq!(world.node(3).held().0, 1);
}

#[test]
fn an_old_card_is_renewed_before_it_is_used() {
    let (mut world, ann, ben) = friends();
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to.clone(), "first");
    world.run(5);
    for _ in 0..4 {
        world.now += 7 * DAY;
        world.renew(2, &[3]);
    }
    world.only(&[1, 2]);
    world.send(1, &ann, to, "second");
    world.run(3);
    assert_eq!(world.texts(2, &ben), ["first", "second"]);
}

/// A6 accepts: a card and a waiting message from the former host, and a later message from a sender.
#[test]
fn messages_move_to_the_new_host() {
    let (mut world, ann, ben) = friends();
    world.only(&[1, 3]);
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to, "before");
    world.run(15);
    world.rehost(&[3, 4], ben, &[4]);
    world.only(&[3, 4]);
    world.run(5);
    assert_eq!(world.node(4).held().0, 1);
    world.only(&[2, 4]);
    world.renew(2, &[4]);
    world.run(5);
    assert_eq!(world.texts(2, &ben), ["before"]);
    assert_eq!(world.node(4).held().0, 0);
}

#[test]
fn a_sender_follows_the_page_to_its_new_host() {
    let (mut world, ann, ben) = friends();
    world.only(&[1, 3]);
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to, "hello");
    world.run(15);
    // The former host is gone for good.
    world.rehost(&[1, 4], ben, &[4]);
    world.only(&[1, 4]);
    world.run(5);
    world.only(&[2, 4]);
    world.renew(2, &[4]);
    world.run(5);
    assert_eq!(world.texts(2, &ben), ["hello"]);
}

/// A6 refuses: a card at a node that hosts no page with its agent. The receiver still fetches from the former host.
#[test]
fn a_stranger_takes_no_card_and_no_message() {
    let (mut world, ann, ben) = friends();
    world.strangers.insert(key(4));
    world.only(&[1, 3, 4]);
    world.rehost(&[1, 3], ben, &[4]);
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to, "hello");
    world.run(15);
    assert_eq!((world.node(4).held().0, world.node(4).card_of(&ben).cloned()), (0, None));
    world.only(&[2, 3, 4]);
    world.now += DAY;
    world.renew(2, &[4]);
    world.run(5);
    assert_eq!(world.texts(2, &ben), ["hello"]);
}

#[test]
fn a_reason_that_arrives_late_is_shown() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[3], None);
    world.agent(2, &[3], Some("double"));
    world.ask(1, &ann);
    world.run(5);
    world.only(&[2, 3]);
    world.work(2, TaskState::Failed).unwrap();
    world.run(15);
    world.only(&[1, 3]);
    world.now += DAY;
    world.run(5);
    let words = world.node(1).asked()[0].words.clone();
    assert_eq!(words, "no agent completed the task in time; agent-2 failed: because");
}

#[test]
fn a_long_result_stays_for_a_giver_on_this_node() {
    let mut world = World::new([1]);
    let ben = world.agent(1, &[], Some("double"));
    let id = world.ask(1, &ben);
    let now = world.now;
    world.run(1);
    let agents = world.node(1);
    let job = agents.next_job(&[], now).unwrap().id;
    let content = Id::hash(&[b"result"]);
    let key = Rdata([0; 32].into());
    let result =
        Some(Attachment::Content(SealedContent { content, size: 1 << 20, root: content, key }));
    let words = Default::default();
    let note = Default::default();
    agents.end_job(&job, Outcome { state: TaskState::Completed, words, note, result }, now);
    agents.note_result(&id, Ok(()), now);
    assert!(!agents.take_changes().contains(&Change::Forget(content)));
    agents.drop_asked(&id);
    assert!(agents.take_changes().contains(&Change::Forget(content)));
}
