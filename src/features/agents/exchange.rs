//! Requests about cards and messages between nodes, and their answers (A3).
//!
//! They continue the tags of [`djdns_sync::message::Request`]. Nodes that do not know them say so, and are not asked again
//! on that connection.

use djdns_base::{id::Id, key::RawKey, limits::REQUEST_BYTES_MAX};
use djdns_governance::limits::ENVELOPE_BYTES;
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::limits::{CARD_BYTES_MAX, MESSAGES_ANSWER_BYTES_MAX};

tagged! {
    /// A request about cards or messages.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Request {
        /// Keep this card, and messages for its agent: a [`Verdict`].
        21 => Card(Rdata),
        /// The newest card of an agent, or none.
        22 => CardOf(RawKey),
        /// Take these messages: a [`Verdict`] for each.
        23 => Deliver(Vec<Rdata>),
        /// Messages for agents of the node that asks: [`Messages`].
        24 => Fetch(FetchOf),
    }
}

/// Agents whose messages are wanted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FetchOf {
    pub agents: Vec<RawKey>,
    /// Messages that have arrived, and need not be kept any longer.
    pub done: Vec<Id>,
    /// The last message of the previous answer, or zeroes. The following ones are wanted.
    pub after: Id,
}

/// Whether a node takes something.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Taken,
    /// It has no space now.
    Later,
    /// It does not take it at all.
    Refused(String),
}

/// The answer to [`Request::Fetch`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Messages {
    /// Agents whose card the node lacks, or that do not name the asking node as theirs.
    pub unknown: Vec<RawKey>,
    pub messages: Vec<Rdata>,
    /// Whether there are more.
    pub more: bool,
}

impl Request {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(self)
    }

    /// Reads a request. `None` if it is malformed.
    pub fn decode(bytes: &[u8]) -> Option<Request> {
        codec::decode(bytes, REQUEST_BYTES_MAX).ok()
    }

    /// The answer of a node that has nothing, and can store nothing now.
    pub(crate) fn decline(&self) -> Vec<u8> {
        match self {
            Request::Card(_) => codec::encode(&Verdict::Later),
            Request::CardOf(_) => codec::encode::<[Rdata; 0]>(&[]),
            Request::Deliver(messages) => codec::encode(&vec![Verdict::Later; messages.len()]),
            Request::Fetch(fetch) => {
                let unknown = fetch.agents.clone();
                let messages = Vec::new();
                codec::encode(&Messages { unknown, messages, more: false })
            }
        }
    }

    /// Whether the request leaves something with the node.
    pub fn brings(&self) -> bool {
        matches!(self, Request::Card(_) | Request::Deliver(_))
    }

    /// The maximum size of the answer.
    pub fn answer_bytes_max(&self) -> usize {
        match self {
            Request::Card(_) => 1024,
            Request::CardOf(_) => CARD_BYTES_MAX + ENVELOPE_BYTES + 16,
            Request::Deliver(messages) => messages.len() * 512 + 16,
            Request::Fetch(_) => MESSAGES_ANSWER_BYTES_MAX,
        }
    }
}

impl Serialize for Verdict {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Verdict::Taken => (0u8, ""),
            Verdict::Later => (1, ""),
            Verdict::Refused(why) => (2, why.as_str()),
        }
        .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Verdict {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Verdict, D::Error> {
        let (code, why) = <(u8, String)>::deserialize(deserializer)?;
        Ok(match code {
            0 => Verdict::Taken,
            1 => Verdict::Later,
            _ => Verdict::Refused(why),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_and_verdicts_are_read_as_written() {
        let key = RawKey([1; 32]);
        let fetch = FetchOf { agents: vec![key], done: vec![Id::ZERO], after: Id::ZERO };
        for request in [
            Request::Card(Rdata(Box::new([1]))),
            Request::CardOf(key),
            Request::Deliver(vec![Rdata(Box::new([2]))]),
            Request::Fetch(fetch),
        ] {
            let bytes = request.encode();
            assert!(djdns_base::wire::request_kind::RequestKind::Agents.matches(&bytes));
            assert_eq!(Request::decode(&bytes), Some(request));
        }
        assert_eq!(Request::decode(&[0x92, 21, 1]), None);
        for verdict in [Verdict::Taken, Verdict::Later, Verdict::Refused("no".to_owned())] {
            assert_eq!(codec::decode(&codec::encode(&verdict), 64), Ok(verdict));
        }
    }
}
