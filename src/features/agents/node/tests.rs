//! Agents of several nodes, with nodes between them that are off, or that cheat (A1 to A6).

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::Timestamp,
};
use djdns_page::{codec, entry::Rdata};

use super::seal::encrypt_to_key;
use crate::{
    AgentRefusal, Agents, Attachment, Body, Capability, NodeContact, OwnAgent, Recipient,
    TaskState,
    asked::{Task, Withdrawal},
    exchange::{FetchOf, Messages, Request, Verdict},
    holding::Client,
    jobs::Outcome,
    limits::{
        JOB_MEMORY, JOB_OUTPUT, JOB_TIME, JOBS_PER_SENDER_MAX, MAIL_PLACES_MAX, MESSAGE_LIFE,
    },
    message::SealedMessage,
    own::Program,
    task::Report,
};

mod absence;

const NOW: u64 = 1_800_000_000;

/// The way in which a node mishandles the messages of other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cheat {
    /// It says that it keeps them, and forgets them.
    Drops,
    /// It changes an octet of each.
    Changes,
    /// It hands them out again and again.
    Repeats,
    /// It says that they have no right to be here.
    Refuses,
}

/// Nodes that exchange messages.
struct World {
    nodes: BTreeMap<PublicKey, Agents>,
    off: BTreeSet<PublicKey>,
    /// Nodes to which a call is still under way.
    calling: Vec<PublicKey>,
    cheats: BTreeMap<PublicKey, Cheat>,
    /// Messages that a cheat has seen.
    seen: BTreeMap<PublicKey, Vec<Rdata>>,
    offers: Vec<(String, Recipient)>,
    /// Nodes that host no page with the agents.
    strangers: BTreeSet<PublicKey>,
    now: u64,
    random: u64,
}

fn key(n: u8) -> PublicKey {
    SecretKey::from_seed(&[n; 32]).public()
}

fn place(n: u8) -> NodeContact {
    NodeContact { key: key(n), beacon: None }
}

impl World {
    fn new(nodes: impl IntoIterator<Item = u8>) -> World {
        let nodes = nodes.into_iter().map(|n| (key(n), Agents::default())).collect();
        let off = Default::default();
        let calling = Default::default();
        let cheats = Default::default();
        let seen = Default::default();
        let offers = Default::default();
        let strangers = Default::default();
        World { nodes, off, calling, cheats, seen, offers, strangers, now: NOW, random: 0 }
    }

    fn random(&mut self) -> [u8; 32] {
        self.random += 1;
        *Id::hash(&[&self.random.to_be_bytes()]).as_bytes()
    }

    fn node(&mut self, n: u8) -> &mut Agents {
        self.nodes.get_mut(&key(n)).unwrap()
    }

    /// Adds an agent of a node whose messages these others keep.
    fn agent(&mut self, n: u8, relays: &[u8], capability: Option<&str>) -> PublicKey {
        let seed = self.random();
        let mut agent = OwnAgent::new(format!("agent-{n}"), 0, seed, self.now);
        let named = |name: &str| Capability { name: name.to_owned(), words: String::new() };
        agent.capabilities = capability.map(named).into_iter().collect();
        agent.program = capability.map(|_| Program {
            path: "/bin/true".into(),
            time: JOB_TIME,
            memory: JOB_MEMORY,
            output: JOB_OUTPUT,
        });
        let public = agent.public();
        self.node(n).add(agent).unwrap();
        let places: Vec<NodeContact> = [n].iter().chain(relays).map(|n| place(*n)).collect();
        let mut number = self.random;
        let now = self.now;
        let mut random = || {
            number += 1;
            *Id::hash(&[b"mail", &number.to_be_bytes()]).as_bytes()
        };
        self.node(n).refresh(&|_| places.clone(), &mut random, now).unwrap();
        let to = Recipient { agent: public.raw(), name: format!("agent-{n}"), hints: places };
        self.offers.extend(capability.map(|name| (name.to_owned(), to)));
        public
    }

    fn to(&self, agent: &PublicKey, hints: &[u8]) -> Recipient {
        let hints = hints.iter().map(|n| place(*n)).collect();
        Recipient { agent: agent.raw(), name: "it".to_owned(), hints }
    }

    fn send(&mut self, n: u8, from: &PublicKey, to: Recipient, text: &str) -> Id {
        let id = Id::hash(&[&self.random()]);
        let now = self.now;
        self.node(n).send(from, to, Body::Text(text.to_owned()), None, id, now).unwrap();
        id
    }

    /// Lets all nodes that are on exchange what is due, for so many seconds.
    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds {
            self.now += 1;
            let on: Vec<PublicKey> =
                self.nodes.keys().filter(|node| !self.off.contains(node)).copied().collect();
            for node in on {
                self.step(&node);
            }
        }
    }

    fn step(&mut self, node: &PublicKey) {
        let now = self.now;
        let offers = self.offers.clone();
        let mut seed = self.random();
        let mut random = || {
            seed = *Id::hash(&[&seed]).as_bytes();
            seed
        };
        let agents = self.nodes.get_mut(node).unwrap();
        let offering = |_: &Agents, capability: &str| -> Vec<Recipient> {
            let offers = offers.iter().filter(|(name, _)| name == capability);
            offers.map(|(_, to)| to.clone()).collect()
        };
        agents.advance(&offering, &mut random, now);
        let mut sealing = |key: &[u8; 32], associated: &[u8], plain: &[u8]| {
            encrypt_to_key(key, associated, plain, random())
        };
        for errand in agents.due(node, &self.calling, &mut sealing, now) {
            let host = errand.host.key;
            let answer =
                (!self.off.contains(&host)).then(|| self.answer(node, &host, &errand.request));
            let agents = self.nodes.get_mut(node).unwrap();
            agents.answered(&errand, answer.as_deref(), now).unwrap();
        }
    }

    fn answer(&mut self, node: &PublicKey, host: &PublicKey, request: &Request) -> Vec<u8> {
        let client = Client { peer: *node, address: [192, 0, 2, node.as_bytes()[0]].into() };
        let cheat = self.cheats.get(host).copied();
        let now = self.now;
        match (cheat, request) {
            (Some(Cheat::Refuses), Request::Deliver(messages)) => {
                return codec::encode(&vec![Verdict::Refused("no".to_owned()); messages.len()]);
            }
            (Some(_), Request::Deliver(messages)) => {
                self.seen.entry(*host).or_default().extend(messages.iter().cloned());
                return codec::encode(&vec![Verdict::Taken; messages.len()]);
            }
            (Some(cheat), Request::Fetch(_)) => {
                let mut messages = self.seen.get(host).cloned().unwrap_or_default();
                match cheat {
                    Cheat::Drops | Cheat::Refuses => messages.clear(),
                    Cheat::Changes => messages.iter_mut().for_each(|message| {
                        let at = message.0.len() - 9;
                        message.0[at] ^= 1;
                    }),
                    Cheat::Repeats => {}
                }
                let unknown = Vec::new();
                let more = false;
                return codec::encode(&Messages { unknown, messages, more });
            }
            _ => {}
        }
        let agents = self.nodes.get_mut(host).unwrap();
        let request = Request::decode(&request.encode()).expect("it is one");
        agents.serve(&request, client, host, &|_| !self.strangers.contains(host), now)
    }

    fn texts(&mut self, n: u8, agent: &PublicKey) -> Vec<String> {
        self.node(n).inbox(agent, true).iter().map(|row| row.text.clone()).collect()
    }
}

/// A2 accepts: a message that the receiver's node opens. Nodes that keep it meanwhile cannot read it.
#[test]
fn a_message_waits_for_its_receiver() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[3], None);
    world.run(2);
    world.off.insert(key(2));
    let to = world.to(&ben, &[2, 3]);
    world.send(1, &ann, to, "a secret");
    world.run(30);
    assert_eq!(world.node(3).held().0, 1);
    let kept: Vec<u8> = world.node(3).rows().flat_map(|(_, _, row)| row).collect();
    assert!(!kept.windows(8).any(|part| part == b"a secret"));
    world.off.clear();
    world.off.insert(key(1));
    world.run(70);
    assert_eq!(world.texts(2, &ben), ["a secret"]);
    assert_eq!(world.node(3).held().0, 0, "it is removed when it has arrived");
    // The answer finds its way through the nodes that the message has named.
    let to = world.to(&ann, &[]);
    world.send(2, &ben, to, "an answer");
    world.run(40);
    world.off = [key(2)].into();
    world.node(1).hurry();
    world.run(5);
    assert_eq!(world.texts(1, &ann), ["an answer"]);
}

/// A3 accepts: a copy for the receiver's other nodes, although the sender reads her inbox while the receiver's node is called.
#[test]
fn reading_the_inbox_delays_no_copy() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[3], None);
    let to = world.to(&ben, &[2, 3]);
    world.send(1, &ann, to.clone(), "hello");
    world.run(10);

    world.off.insert(key(2));
    world.send(1, &ann, to, "are you there?");
    world.run(1);
    assert_eq!(world.node(3).held().0, 0, "only the receiver's node was called");

    world.calling.push(key(2));
    world.node(1).hurry();
    world.run(1);
    assert_eq!(world.node(3).held().0, 1);
}

/// A3 refuses: regular requests between two nodes because of an earlier message.
#[test]
fn correspondents_do_not_keep_polling() {
    for is_gone in [false, true] {
        let mut world = World::new([1, 2, 3]);
        let ann = world.agent(1, &[], None);
        let ben = world.agent(2, &[3], None);
        let to = world.to(&ben, &[2]);
        world.send(1, &ann, to, "hello");
        world.run(10);
        assert_eq!(world.texts(2, &ben), ["hello"]);
        if is_gone {
            world.off.insert(key(2));
        }

        let mut requests = 0;
        for _ in 0..24 * 60 {
            world.now += 59;
            let now = world.now + 1;
            let errands = world.node(1).clone().due(&key(1), &[], &mut |_, _, _| None, now);
            requests += errands.iter().filter(|errand| errand.host.key == key(2)).count();
            world.run(1);
        }
        assert!((1..=8).contains(&requests), "{requests} requests in a day");
    }
}

#[test]
fn an_idle_agent_knows_when_a_request_is_due() {
    let mut world = World::new([1, 2, 3]);
    world.agent(1, &[2, 3], None);
    world.off.insert(key(3));
    let mut due = 0;
    let mut looks = 0;
    let mut requests = 0;
    for _ in 0..600 {
        let now = world.now + 1;
        let errands = world.node(1).clone().due(&key(1), &[], &mut |_, _, _| None, now);
        assert!(errands.is_empty() || now >= due, "a request at {now} before {due}");
        requests += usize::from(!errands.is_empty());
        world.run(1);
        if now >= due {
            // The daemon also looks when requests have ended.
            let next = world.node(1).next_request_time(Timestamp(now));
            due = if errands.is_empty() { next.map_or(u64::MAX, |next| next.0) } else { now + 1 };
            looks += 1;
        }
    }
    assert!(requests >= 10 && looks <= 100, "{requests} requests in {looks} looks");
    assert!(!world.node(1).has_unfinished_tasks());
}

/// A1 accepts: a card and a message from before the clock was set back.
#[test]
fn agents_recover_from_a_clock_that_was_ahead() {
    let mut world = World::new([1, 2]);
    world.now = 2 * NOW;
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[], None);
    let to = world.to(&ben, &[2]);
    world.send(1, &ann, to.clone(), "first");
    world.run(5);
    world.off.insert(key(2));
    world.send(1, &ann, to, "second");
    world.run(5);
    (world.now, world.off) = (NOW, BTreeSet::new());
    for n in [1, 2] {
        world.node(n).refresh(&|_| vec![place(n)], &mut || [n; 32], NOW).unwrap();
    }
    world.run(5);
    let mut texts = world.texts(2, &ben);
    texts.sort();
    assert_eq!(texts, ["first", "second"]);
}

/// A3 accepts: messages that any honest node keeps, whatever the others do.
#[test]
fn a_cheating_node_loses_and_changes_nothing() {
    for cheat in [Cheat::Drops, Cheat::Changes, Cheat::Repeats, Cheat::Refuses] {
        let mut world = World::new([1, 2, 3, 4]);
        let ann = world.agent(1, &[], None);
        let ben = world.agent(2, &[3, 4], None);
        world.cheats.insert(key(3), cheat);
        world.run(2);
        world.off.insert(key(2));
        for n in 0..20 {
            let to = world.to(&ben, &[4]);
            world.send(1, &ann, to, &n.to_string());
        }
        world.run(30);
        world.off = [key(1)].into();
        world.run(150);
        let mut texts = world.texts(2, &ben);
        texts.sort_by_key(|text| text.parse::<u32>().unwrap());
        let expect: Vec<String> = (0..20).map(|n| n.to_string()).collect();
        assert_eq!(texts, expect, "{cheat:?}");
        world.off.clear();
        world.run(600);
        assert_eq!(world.texts(2, &ben).len(), 20, "{cheat:?}");
        assert!(world.node(1).undelivered(&ann).is_empty(), "{cheat:?}");
    }
}

/// A3 refuses: messages for agents that did not choose the node, and requests for those of others.
#[test]
fn only_the_node_of_an_agent_fetches_its_messages() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[3], None);
    world.run(2);
    world.off.insert(key(2));
    let to = world.to(&ben, &[3]);
    world.send(1, &ann, to, "hello");
    world.run(30);
    let fetch =
        |agents: Vec<_>| Request::Fetch(FetchOf { agents, done: Vec::new(), after: Id::ZERO });
    let stolen = world.answer(&key(1), &key(3), &fetch(vec![ben.raw()]));
    let stolen: Messages = codec::decode(&stolen, 1 << 20).unwrap();
    assert_eq!((stolen.unknown, stolen.messages.len()), (vec![ben.raw()], 0));
    let honest = world.answer(&key(2), &key(3), &fetch(vec![ben.raw()]));
    let honest: Messages = codec::decode(&honest, 1 << 20).unwrap();
    assert_eq!(honest.messages.len(), 1);
    let verdicts = world.answer(&key(1), &key(1), &Request::Deliver(honest.messages));
    let verdicts: Vec<Verdict> = codec::decode(&verdicts, 1 << 20).unwrap();
    assert_matches!(verdicts[..], [Verdict::Refused(_)]);
}

/// A2 refuses: a message whose receiver, time or content was changed on the way.
#[test]
fn a_changed_message_does_not_open() {
    let mut world = World::new([1, 2]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[], None);
    world.cheats.insert(key(2), Cheat::Drops);
    let to = world.to(&ben, &[2]);
    world.send(1, &ann, to, "hello");
    world.run(5);
    let sent = SealedMessage::decode(&world.seen[&key(2)][0].0, world.now).unwrap();
    world.cheats.clear();
    let now = world.now;
    let mut deliver = |message: &SealedMessage| {
        let request = Request::Deliver(vec![Rdata(codec::encode(message).into())]);
        let answer = world.answer(&key(1), &key(2), &request);
        codec::decode::<Vec<Verdict>>(&answer, 4096).unwrap().remove(0)
    };
    let mut changed = vec![
        SealedMessage { until: sent.until - 1, ..sent.clone() },
        SealedMessage { created: sent.created + 1, ..sent.clone() },
        SealedMessage { to: key(9).raw(), ..sent.clone() },
        SealedMessage { until: now, ..sent.clone() },
        SealedMessage { until: now + 2 * MESSAGE_LIFE.as_secs(), ..sent.clone() },
    ];
    for at in [0, 40, sent.sealed.0.len() - 1] {
        let mut message = sent.clone();
        message.sealed.0[at] ^= 1;
        changed.push(message);
    }
    for message in changed {
        assert_matches!(deliver(&message), Verdict::Refused(_), "{message:?}");
    }
    assert_eq!([deliver(&sent), deliver(&sent)], [Verdict::Taken, Verdict::Taken]);
    assert_eq!(world.texts(2, &ben), ["hello"], "the same message again is the same message");
}

/// A3 refuses: a flood, before it takes the places of others.
#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_flood_leaves_space_for_others() {
    let mut world = World::new([1, 2, 3, 4]);
    let [eve, ann] = [1, 3].map(|n| world.agent(n, &[], None));
    let ben = world.agent(2, &[4], None);
    world.run(2);
    world.off.insert(key(2));
    // Each takes 32 places.
    let text = "buy! ".repeat(3200);
    for _ in 0..600 {
        let to = world.to(&ben, &[4]);
        world.send(1, &eve, to, &text);
    }
    world.run(250);
    let flood = world.node(4).held().1;
    assert!((10_000..MAIL_PLACES_MAX / 4).contains(&flood), "{flood}");
    let to = world.to(&ben, &[4]);
    world.send(3, &ann, to, "hello");
    world.run(60);
    world.off = [key(1), key(3)].into();
    world.run(120);
    assert!(world.texts(2, &ben).contains(&"hello".to_owned()));
}

fn order(input: &str, only: Option<Recipient>, now: u64) -> Task {
    let input = Attachment::Inline(Rdata(input.as_bytes().into()));
    Task { capability: "double".to_owned(), input, deadline: now + 3600, only }
}

impl World {
    fn ask(&mut self, n: u8, from: &PublicKey) -> Id {
        let id = Id::hash(&[&self.random()]);
        let now = self.now;
        self.node(n).ask(from, order("ab", None, now), id, now).unwrap();
        id
    }

    /// Ends the next task of a node: with its input twice, or in this state.
    fn work(&mut self, n: u8, state: TaskState) -> Option<Id> {
        let now = self.now;
        let next = self.node(n).next_job(&[], now)?;
        let Attachment::Inline(input) = &next.job.order.input else { return None };
        let result = Attachment::Inline(Rdata([&*input.0, &input.0].concat().into()));
        let result = (state == TaskState::Completed).then_some(result);
        let words = "because".to_owned();
        let note = String::new();
        self.node(n).end_job(&next.id, Outcome { state, words, note, result }, now);
        Some(next.id)
    }

    fn task(&mut self, n: u8, id: &Id) -> (TaskState, usize, Option<Attachment>) {
        let all = self.node(n).asked();
        let asked = all.iter().find(|asked| asked.id == *id).unwrap();
        (asked.state, asked.attempts.len(), asked.result.clone())
    }
}

/// A4 accepts: a task, its states and its result. A5 accepts: another agent after one that fails.
#[test]
fn a_task_goes_on_until_an_agent_has_done_it() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    for n in [2, 3] {
        world.agent(n, &[], Some("double"));
    }
    world.run(2);
    let id = world.ask(1, &ann);
    world.run(3);
    assert_eq!(world.task(1, &id).0, TaskState::Submitted);
    let first = if world.work(2, TaskState::Failed).is_some() { 2 } else { 3 };
    if first == 3 {
        world.work(3, TaskState::Failed).unwrap();
    }
    world.run(5);
    world.work(5 - first, TaskState::Completed).unwrap();
    world.run(5);
    let result = Attachment::Inline(Rdata(Box::new(*b"abab")));
    assert_eq!(world.task(1, &id), (TaskState::Completed, 2, Some(result)));
    assert_eq!(world.work(first, TaskState::Completed), None);
}

/// A5 accepts: another agent while the first one is away. What the first one does later changes nothing.
#[test]
fn a_late_agent_loses_its_task() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    for n in [2, 3] {
        world.agent(n, &[1], Some("double"));
    }
    world.run(2);
    world.off = [key(2), key(3)].into();
    let id = world.ask(1, &ann);
    world.run(3);
    let first = world.node(1).asked()[0].attempts[0].to.name.clone();
    let (late, other) = if first == "agent-2" { (2, 3) } else { (3, 2) };
    world.off = [key(late)].into();
    world.run(60);
    world.work(other, TaskState::Completed).unwrap();
    world.run(20);
    assert_eq!(world.task(1, &id).0, TaskState::Completed);
    world.off.clear();
    world.run(120);
    assert_eq!(world.work(late, TaskState::Completed), None, "it was told in time");
    assert_eq!(world.task(1, &id).1, 2);
}

/// A5 refuses: an agent that may not have a task any longer gets no input that still waits, and its result does not count.
#[test]
fn a_withdrawn_task_goes_no_further() {
    for is_delivered in [false, true] {
        let mut world = World::new([1, 2]);
        let ann = world.agent(1, &[], None);
        world.agent(2, &[], Some("double"));
        world.off.extend((!is_delivered).then_some(key(2)));
        let id = world.ask(1, &ann);
        world.run(5);

        let now = Timestamp(world.now);
        world.node(1).withdraw_tasks(&|_, _, _| Some(Withdrawal::FormerMember), now);
        assert_eq!(world.work(2, TaskState::Completed).is_some(), is_delivered);
        world.off.clear();
        world.run(120);
        assert_eq!(world.node(2).jobs().len(), usize::from(is_delivered));
        assert_eq!(world.task(1, &id).0, TaskState::Failed);
    }
}

/// A5 accepts: another agent when the first one is removed, with the task or before it comes.
#[test]
fn a_removed_agent_gives_its_tasks_back() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    for n in [2, 3] {
        world.agent(n, &[], Some("double"));
    }
    world.run(2);
    let tasks = [world.ask(1, &ann), world.ask(1, &ann), world.ask(1, &ann)];
    world.run(3);
    let now = world.now;
    world.node(2).remove("agent-2", now).unwrap();
    world.run(5);
    let later = world.ask(1, &ann);
    world.run(5);
    while world.work(3, TaskState::Completed).is_some() {}
    world.run(5);
    for task in tasks.iter().chain([&later]) {
        assert_eq!(world.task(1, task).0, TaskState::Completed);
    }
    world.run(120);
    assert_eq!(world.node(2).encode_own(), Agents::default().encode_own(), "its key is deleted");
}

/// A4 accepts: more tasks for an agent of the same node than wait there. A2 refuses: a text to one that was removed.
#[test]
fn agents_of_one_node_wait_for_space() {
    let mut world = World::new([1]);
    let ben = world.agent(1, &[], Some("double"));
    let mut ann = OwnAgent::new("ann".to_owned(), 0, [9; 32], world.now);
    ann.refresh(vec![place(1)], &mut || [8; 32], world.now).unwrap();
    let from = ann.public();
    world.node(1).add(ann).unwrap();
    let tasks: Vec<Id> = (0..JOBS_PER_SENDER_MAX + 5).map(|_| world.ask(1, &from)).collect();
    world.run(3);
    assert_eq!(world.node(1).jobs().len(), JOBS_PER_SENDER_MAX);
    while world.work(1, TaskState::Completed).is_some() {
        world.run(1);
    }
    assert!(tasks.iter().all(|task| world.task(1, task).0 == TaskState::Completed));
    let to = world.to(&ben, &[]);
    let now = world.now;
    world.node(1).remove("agent-1", now).unwrap();
    let text = Body::Text("hello".to_owned());
    let refused = world.node(1).send(&from, to, text, None, Id::hash(&[b"late"]), now);
    assert_eq!(refused, Err(AgentRefusal::Refused("the agent was removed".to_owned())));
}

/// A4 refuses: a task that the agent does not offer, and reports of agents that did not get it.
#[test]
fn tasks_of_others_are_not_touched() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[], Some("double"));
    let eve = world.agent(3, &[], Some("other"));
    world.run(2);
    let id = world.ask(1, &ann);
    world.run(3);
    let task = world.node(1).asked()[0].attempts[0].task;
    let result = vec![Attachment::Inline(Rdata(Box::new(*b"false")))];
    let report = Report { task, state: TaskState::Completed, words: String::new(), result };
    let to = world.to(&ann, &[1]);
    let now = world.now;
    world.node(3).send(&eve, to, Body::Report(report), None, Id::hash(&[b"x"]), now).unwrap();
    world.run(5);
    assert!(!world.task(1, &id).0.is_final());
    let second = Id::hash(&[b"second"]);
    let now = world.now;
    let only = Some(world.to(&eve, &[3]));
    world.node(1).ask(&ann, order("ab", only, now), second, now).unwrap();
    world.run(5);
    assert_eq!(world.task(1, &second).0, TaskState::Failed, "no other agent may do it");
    world.work(2, TaskState::Completed).unwrap();
    world.run(5);
    assert_eq!(world.task(1, &id).0, TaskState::Completed);
    assert_eq!(world.node(2).jobs().len(), 1);
    let _ = ben;
}

#[test]
fn everything_is_restored_as_it_was() {
    let mut world = World::new([1, 2, 3]);
    let ann = world.agent(1, &[], None);
    let ben = world.agent(2, &[3], Some("double"));
    world.run(2);
    world.ask(1, &ann);
    let to = world.to(&ben, &[2]);
    world.send(1, &ann, to.clone(), "one");
    world.run(3);
    world.off.insert(key(2));
    world.send(1, &ann, to, "two");
    world.run(20);
    for n in [1, 2, 3] {
        let before = world.node(n).clone();
        let mut after = Agents::default();
        after.restore_own(&before.encode_own()).unwrap();
        before.rows().for_each(|(row, id, bytes)| after.restore(row, id, &bytes).unwrap());
        let rows = |agents: &Agents| agents.rows().collect::<Vec<_>>();
        assert_eq!(rows(&after), rows(&before));
        assert_eq!(after.encode_own(), before.encode_own());
        assert_eq!(after.held(), before.held());
    }
}
