//! Request 32, which asks a host how far many petitions are (G13).
//!
//! It continues the tags of [`super::message::Request`]. The response is the host's claim, and only says which petitions are worth a
//! request 12.

use djdns_base::{id::Id, limits::REQUEST_BYTES_MAX};
use djdns_page::{codec, codec::tagged, entry::Rdata};
use serde::{Deserialize, Serialize};

/// The most petitions in one request (choice: half of a request's bytes).
pub const IDS_MAX: usize = 1024;
pub const RESPONSE_BYTES_MAX: usize = IDS_MAX + 64;

/// How far a petition is at a host. Of the stages of its proposal, a greater stage overrules a lesser.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PetitionStage {
    Unknown,
    Waiting,
    Expired,
    Refused,
    Proposed,
    /// Its proposal was defeated, or has ended without a seal.
    Rejected,
    Accepted,
    Final,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StagesRequest {
    pub page: Id,
    pub petitions: Vec<Id>,
}

tagged! {
    pub(crate) enum RawRequest {
        32 => Stages(StagesRequest),
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StagesResponse {
    /// Changes whenever the host decides a petition to the page.
    pub mark: Id,
    /// One for each requested petition.
    pub stages: Vec<PetitionStage>,
}

impl PetitionStage {
    /// In the order of their octets.
    const ALL: [PetitionStage; 8] = {
        use PetitionStage::*;
        [Unknown, Waiting, Expired, Refused, Proposed, Rejected, Accepted, Final]
    };

    /// Whether a participant has proposed the petition.
    pub fn is_proposed(self) -> bool {
        self >= PetitionStage::Proposed
    }
}

impl StagesRequest {
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&RawRequest::Stages(self.clone()))
    }

    /// Reads a request. `None` if it is malformed or names too many petitions.
    pub fn decode(bytes: &[u8]) -> Option<StagesRequest> {
        let RawRequest::Stages(request) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        (request.petitions.len() <= IDS_MAX).then_some(request)
    }

    /// Reads the response to this request. `None` if it is malformed. A stage of a later version is unknown.
    pub fn decode_response(&self, bytes: &[u8]) -> Option<StagesResponse> {
        let (mark, octets): (Id, Rdata) = codec::decode(bytes, RESPONSE_BYTES_MAX).ok()?;
        let stage = |octet: &u8| {
            PetitionStage::ALL
                .get(usize::from(*octet))
                .map_or(PetitionStage::Unknown, |stage| *stage)
        };
        let stages: Vec<PetitionStage> = octets.0.iter().map(stage).collect();
        (stages.len() == self.petitions.len()).then_some(StagesResponse { mark, stages })
    }
}

impl StagesResponse {
    pub fn encode(&self) -> Vec<u8> {
        codec::encode(&(self.mark, Rdata(self.stages.iter().map(|stage| *stage as u8).collect())))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::wire::request_kind::RequestKind;

    use super::*;

    /// G13 refuses: a request for too many petitions, and a response with another number of stages.
    #[test]
    fn stages_come_back_for_each_petition() {
        let request = |count| StagesRequest { page: Id::ZERO, petitions: vec![Id::ZERO; count] };
        let most = request(IDS_MAX);
        assert!(RequestKind::PetitionStages.matches(&most.encode()));
        assert_eq!(StagesRequest::decode(&most.encode()), Some(most.clone()));
        assert_eq!(StagesRequest::decode(&request(IDS_MAX + 1).encode()), None);
        let stages = PetitionStage::ALL.into_iter().cycle().take(IDS_MAX).collect();
        let response = StagesResponse { mark: Id::hash(&[b"mark"]), stages };
        assert_eq!(request(1).decode_response(&response.encode()), None);
        assert_eq!(most.decode_response(&response.encode()), Some(response));
    }
}
