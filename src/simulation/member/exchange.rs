//! Passes messages and files to and from a node, under the eyes of its watch.

use super::{Member, watch::Source};
use crate::{
    governance::{increment::IncrementalBundle, rounds::messages::RoundMessages},
    id::Id,
    node::{Node, visit},
    page::codec,
    simulation::byzantine::LyingReplica,
    sync::{Input, Moment, Output, Replica, answer, message::Request},
};

impl Member {
    /// Passes input to the sync engine.
    pub(crate) fn handle(&mut self, ticks: u64, mut input: Input) -> Vec<Output> {
        let Some(node) = self.node.clone() else { return Vec::new() };
        let response = self.take_rounds_response(&mut input);
        let arrival = response.as_ref().map(|(messages, source)| (messages, *source));
        self.watch_before(&node, arrival);

        let lying = LyingReplica { node: &*node, deception: &self.deception, to: None };
        let replica: &dyn Replica = if self.is_honest { &*node } else { &lying };
        let outputs = self.machine.handle(Moment { unix: node.now(), ticks }, input, replica);

        self.watch_after(&node, arrival);
        for output in &outputs {
            self.watch_output(&node, output);
        }
        outputs
    }

    /// Answers a request of another node.
    pub(crate) fn answer(&self, from: &Member, request: &[u8]) -> Option<Vec<u8>> {
        let node = self.node.as_ref()?;
        let lying = LyingReplica { node: &**node, deception: &self.deception, to: Some(&from.key) };
        let replica: &dyn Replica = if self.is_honest { &**node } else { &lying };
        let respond = |request: &[u8]| {
            answer(&from.key, from.address, request, replica, &self.machine.handed())
        };

        let Ok(Request::Rounds(mut messages)) = Request::decode(request) else {
            return respond(request);
        };
        self.late.remove_from(&mut messages);

        let arrival = Some((&messages, Source::Request));
        self.watch_before(node, arrival);
        let response = respond(&Request::Rounds(messages.clone()).encode())?;
        self.watch_after(node, arrival);

        if let Some(sent) = decode_response(&response).filter(|_| self.is_honest) {
            let mut watch = self.watch.borrow_mut();
            watch.check_sent(node, &self.disk, &sent);
            watch.check_response(node, &messages, &sent);
        }
        Some(response)
    }

    /// Reads an incremental bundle. Returns whether the node has accepted it.
    pub(crate) fn import(&self, file: &[u8]) -> bool {
        let (Some(node), Ok(increment)) = (&self.node, IncrementalBundle::decode(file)) else { return false };
        self.watch_before(node, Some((&increment.messages, Source::File)));

        let is_read = visit::import_increment(node, file).is_ok();

        // A refused file has shown the node nothing.
        let nothing = RoundMessages::new(increment.messages.place);
        let taken = if is_read { &increment.messages } else { &nothing };
        self.watch_after(node, Some((taken, Source::File)));
        is_read
    }

    /// Writes an incremental bundle with everything after the first seal.
    pub(crate) fn export(&self, page: Id) -> Option<Vec<u8>> {
        let node = self.node.as_ref()?;
        self.watch_before(node, None);

        // The node may still sign by a file that it has read before its start.
        self.watch.borrow_mut().note_meeting();
        let exported = visit::export_increment(node, page, 1);
        self.watch_after(node, None);

        let (file, _) = exported.ok()?;
        let messages = IncrementalBundle::decode(&file).ok()?.messages;
        self.watch.borrow_mut().check_sent(node, &self.disk, &messages);
        Some(file)
    }

    /// The messages in a response about the rounds. The late ones are removed from the input.
    fn take_rounds_response(&mut self, input: &mut Input) -> Option<(RoundMessages, Source)> {
        if let Input::Left { peer } = input {
            self.asked_for_rounds.retain(|_, asked| asked != peer);
        }
        let Input::Answered { ask, answer } = input else { return None };
        let peer = self.asked_for_rounds.remove(ask)?;

        let bytes = answer.as_mut().ok()?;
        let mut messages = decode_response(bytes)?;
        self.late.remove_from(&mut messages);
        *bytes = codec::encode(&vec![&messages]);
        Some((messages, Source::Response(peer)))
    }

    fn watch_output(&mut self, node: &Node, output: &Output) {
        match output {
            Output::Ask { ask, peer, request, .. } if self.is_honest => {
                if let Ok(Request::Rounds(messages)) = Request::decode(request) {
                    self.asked_for_rounds.insert(*ask, *peer);
                    self.watch.borrow_mut().check_sent(node, &self.disk, &messages);
                }
            }
            Output::Close { peer, .. } => self.asked_for_rounds.retain(|_, asked| asked != peer),
            _ => {}
        }
    }

    /// Timers and local statements also make the node step. What it did then is judged without the messages that arrive now.
    fn watch_before(&self, node: &Node, arrival: Option<(&RoundMessages, Source)>) {
        self.watch_after(node, None);
        if let Some((messages, source)) = arrival.filter(|_| self.is_honest) {
            self.watch.borrow_mut().note_arrival(messages, source);
        }
    }

    fn watch_after(&self, node: &Node, taken: Option<(&RoundMessages, Source)>) {
        if self.is_honest {
            self.watch.borrow_mut().look(node, taken);
        }
    }
}

fn decode_response(bytes: &[u8]) -> Option<RoundMessages> {
    codec::decode::<Vec<RoundMessages>>(bytes, bytes.len()).ok()?.pop()
}
