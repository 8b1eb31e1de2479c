//! The data of an AGENT record: a program that acts for people, and what it can do (A1).

use djdns_base::key::PublicKey;

use super::web::read_strings;

/// The data of an AGENT record.
///
/// Wire form: character-strings (RFC 1035 section 3.3): the identity as `did:key`, a beacon of the agent's node, and one or
/// more capabilities. The agent's card (`djdns::features::agents::Card`) says what is current.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AgentEntry {
    pub agent: PublicKey,
    pub beacon: String,
    pub capabilities: Vec<String>,
}

impl AgentEntry {
    /// The capability of an agent that only receives messages.
    pub const MESSAGE: &str = "message";

    pub fn is_mailbox(&self) -> bool {
        self.capabilities == [AgentEntry::MESSAGE]
    }

    /// Reads the data of an AGENT record. `None` if it is malformed.
    pub fn from_rdata(rdata: &[u8]) -> Option<AgentEntry> {
        let mut texts = read_strings(rdata)?.into_iter().map(str::to_owned);
        let agent = PublicKey::parse(&texts.next()?).ok()?;
        let beacon = texts.next()?;
        let capabilities = texts.collect::<Vec<String>>();
        (!capabilities.is_empty()).then_some(AgentEntry { agent, beacon, capabilities })
    }

    /// The record's data. `None` if a text is longer than the 255 octets that a string has.
    pub fn to_rdata(&self) -> Option<Vec<u8>> {
        let agent = self.agent.to_string();
        let mut rdata = Vec::new();
        for text in [&agent, &self.beacon].into_iter().chain(&self.capabilities) {
            rdata.push(u8::try_from(text.len()).ok()?);
            rdata.extend(text.as_bytes());
        }
        Some(rdata)
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::{rdata, record::RecordType};

    #[test]
    fn entries_are_valid_records() {
        let entry = AgentEntry {
            agent: SecretKey::from_seed(&[1; 32]).public(),
            beacon: "dj1:abc".to_owned(),
            capabilities: vec!["cad.model".to_owned(), "texts".to_owned()],
        };
        let data = entry.to_rdata().unwrap();
        rdata::check(RecordType::AGENT, &data).unwrap();
        assert_eq!(AgentEntry::from_rdata(&data), Some(entry.clone()));
        assert_eq!(AgentEntry::from_rdata(&data[..data.len() - 1]), None);
        let none = AgentEntry { capabilities: Vec::new(), ..entry.clone() };
        assert_eq!(AgentEntry::from_rdata(&none.to_rdata().unwrap()), None);
        assert_eq!(AgentEntry { beacon: "b".repeat(256), ..entry }.to_rdata(), None);
    }
}
