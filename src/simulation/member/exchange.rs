//! Passes messages and files to and from a node, under the eyes of its watch.

use djdns_base::{id::Id, time::Moment};
use djdns_governance::{increment::IncrementalBundle, rounds::messages::RoundMessages};
use djdns_node::{Node, visit};
use djdns_page::codec;
use djdns_sync::{Input, Output, Replica, answer, message::Request};

use super::{SimulatedNode, watch::MessageChannel};
use crate::byzantine::LyingReplica;

impl SimulatedNode {
    /// Passes input to the sync engine.
    pub(crate) fn handle_input(&mut self, ticks: u64, mut input: Input) -> Vec<Output> {
        let Some(node) = self.node.clone() else { return Vec::new() };
        let response = self.take_rounds_response(&mut input);
        let arrival = response.as_ref().map(|(messages, source)| (messages, *source));
        self.check_before_messages(&node, arrival);

        let lying = LyingReplica { node: &*node, deception: &self.deception, to: None };
        let replica: &dyn Replica = if self.is_honest { &*node } else { &lying };
        let outputs = self.machine.handle(Moment { unix: node.now(), ticks }, input, replica);

        self.check_after_messages(&node, arrival);
        for output in &outputs {
            self.check_output(&node, output);
        }
        outputs
    }

    /// Answers a request of another node.
    pub(crate) fn answer_request(&self, from: &SimulatedNode, request: &[u8]) -> Option<Vec<u8>> {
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

        let arrival = Some((&messages, MessageChannel::Request));
        self.check_before_messages(node, arrival);
        let response = respond(&Request::Rounds(messages.clone()).encode())?;
        self.check_after_messages(node, arrival);

        if let Some(sent) = decode_response(&response).filter(|_| self.is_honest) {
            let mut watch = self.watch.borrow_mut();
            watch.check_sent_messages(node, &self.disk, &sent);
            watch.check_response(node, &messages, &sent);
        }
        Some(response)
    }

    /// Reads an incremental bundle. Returns whether the node has accepted it.
    pub(crate) fn import_bundle(&self, file: &[u8]) -> bool {
        let (Some(node), Ok(increment)) = (&self.node, IncrementalBundle::decode(file)) else {
            return false;
        };
        self.check_before_messages(node, Some((&increment.messages, MessageChannel::File)));

        let is_read = visit::import_increment(node, file).is_ok();

        // A refused file has shown the node nothing.
        let nothing = RoundMessages::new(increment.messages.place);
        let taken = if is_read { &increment.messages } else { &nothing };
        self.check_after_messages(node, Some((taken, MessageChannel::File)));
        is_read
    }

    /// Writes an incremental bundle with everything after the first seal.
    pub(crate) fn export_bundle(&self, page: Id) -> Option<Vec<u8>> {
        let node = self.node.as_ref()?;
        self.check_before_messages(node, None);

        // The node may still sign by a file that it has read before its start.
        self.watch.borrow_mut().on_peer_response();
        let exported = visit::export_increment(node, page, 1);
        self.check_after_messages(node, None);

        let (file, _) = exported.ok()?;
        let messages = IncrementalBundle::decode(&file).ok()?.messages;
        self.watch.borrow_mut().check_sent_messages(node, &self.disk, &messages);
        Some(file)
    }

    /// The messages in a response about the rounds. The late ones are removed from the input.
    fn take_rounds_response(
        &mut self,
        input: &mut Input,
    ) -> Option<(RoundMessages, MessageChannel)> {
        if let Input::Left { peer } = input {
            self.asked_for_rounds.retain(|_, asked| asked != peer);
        }
        let Input::Answered { ask, answer } = input else { return None };
        let peer = self.asked_for_rounds.remove(ask)?;

        let bytes = answer.as_mut().ok()?;
        let mut messages = decode_response(bytes)?;
        self.late.remove_from(&mut messages);
        *bytes = codec::encode(&vec![&messages]);
        Some((messages, MessageChannel::Response(peer)))
    }

    fn check_output(&mut self, node: &Node, output: &Output) {
        match output {
            Output::SendRequest { ask, peer, request, .. } if self.is_honest => {
                if let Ok(Request::Rounds(messages)) = Request::decode(request) {
                    self.asked_for_rounds.insert(*ask, *peer);
                    self.watch.borrow_mut().check_sent_messages(node, &self.disk, &messages);
                }
            }
            Output::Close { peer, .. } => self.asked_for_rounds.retain(|_, asked| asked != peer),
            _ => {}
        }
    }

    /// Timers and local statements also make the node step. What it did then is judged without the messages that arrive now.
    fn check_before_messages(
        &self,
        node: &Node,
        arrival: Option<(&RoundMessages, MessageChannel)>,
    ) {
        self.check_after_messages(node, None);
        if let Some((messages, source)) = arrival.filter(|_| self.is_honest) {
            self.watch.borrow_mut().on_messages_arrived(messages, source);
        }
    }

    fn check_after_messages(&self, node: &Node, taken: Option<(&RoundMessages, MessageChannel)>) {
        if self.is_honest {
            self.watch.borrow_mut().check_new_steps(node, taken);
        }
    }
}

fn decode_response(bytes: &[u8]) -> Option<RoundMessages> {
    codec::decode::<Vec<RoundMessages>>(bytes, bytes.len()).ok()?.pop()
}
