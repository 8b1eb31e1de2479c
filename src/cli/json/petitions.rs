//! Petitions in `--json`.

use djdns_api::{
    petition::{Petition, PetitionOrigin},
    proposal::ProposalState,
};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::plural::to_strings};
use djdns_page::name::{Name, Owner};
use schemars::JsonSchema;
use serde::Serialize;

use super::side_effects::{SideEffectJson, list_side_effects};

/// A [`Petition`] with its outcome.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PetitionJson<'a> {
    id: Id,
    page: &'a Name,
    page_id: Id,
    author: PublicKey,
    owner: &'a Owner,
    change: String,
    diff: Vec<String>,
    words: &'a str,
    joins_as: Option<&'a str>,
    created: Timestamp,
    received: Timestamp,
    /// `local`, `sent`, or the address that it came from.
    source: String,
    state: &'static str,
    operation: Option<Id>,
    operation_state: Option<&'static str>,
    final_from: Option<Timestamp>,
    refused_by: Option<PublicKey>,
    reason: &'a str,
    expires: Timestamp,
    seconds_left: u64,
    hosts: Vec<HostResponseJson<'a>>,
    /// What the change does to the answers of other names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    side_effects: Vec<SideEffectJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct HostResponseJson<'a> {
    host: PublicKey,
    said: &'static str,
    at: Timestamp,
    words: &'a str,
}

impl<'a> From<&'a Petition> for PetitionJson<'a> {
    fn from(petition: &'a Petition) -> PetitionJson<'a> {
        let hosts = petition.responses.iter().map(|response| HostResponseJson {
            host: response.host,
            said: response.state.as_str(),
            at: response.at,
            words: &response.reason,
        });
        PetitionJson {
            id: petition.id,
            page: &petition.page,
            page_id: petition.page_id,
            author: petition.author,
            owner: &petition.owner,
            change: petition.purpose.to_string(),
            diff: to_strings(&petition.lines),
            words: &petition.message,
            joins_as: petition.joins_as.as_deref(),
            created: petition.created,
            received: petition.received,
            source: match petition.origin {
                PetitionOrigin::Local => "local".to_owned(),
                PetitionOrigin::Sent => "sent".to_owned(),
                PetitionOrigin::Peer(address) => address.to_string(),
            },
            state: petition.state_label(),
            operation: petition.proposal,
            operation_state: petition.proposal_state.map(ProposalState::as_str),
            final_from: petition.final_from,
            refused_by: petition.refused_by,
            reason: &petition.reason,
            expires: petition.expires_at,
            seconds_left: petition.expires_in.as_secs(),
            hosts: hosts.collect(),
            side_effects: list_side_effects(&petition.side_effects),
        }
    }
}
