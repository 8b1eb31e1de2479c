//! The released functions of [`crate::daemon::handlers::petitions`], which return reports of strings.

use super::proposals::{answer, reports};
use crate::{
    api::{
        decisions::ProposalAnswer,
        petition::{PetitionOrigin, PetitionState},
        report::{HostWord, PetitionReport},
        request::{Answer, Failure},
    },
    daemon::{
        attached,
        handlers::petitions::{self, PetitionProgress},
    },
    governance::{
        Governance,
        petition::{Petition, Refusal, edit::Edit},
    },
    id::Id,
    key::RawKey,
    node::Node,
    page::entry::Rdata,
    time::Timestamp,
};

/// The state of a petition in an inbox or outbox.
pub struct PetitionStatus<'a> {
    pub source: String,
    pub state: &'static str,
    pub received: u64,
    pub operation: Option<Id>,
    pub refusal: Option<&'a Refusal>,
    pub expires: u64,
    pub hosts: Vec<HostWord>,
}

/// The report about a petition.
pub fn petition_report(
    page: &Governance,
    petition: &Petition,
    status: PetitionStatus<'_>,
    now: u64,
) -> PetitionReport {
    let PetitionStatus { source, state, received, operation, refusal, expires, hosts } = status;
    let progress = PetitionProgress {
        origin: PetitionOrigin::Sent,
        state: PetitionState::Unknown,
        received: Timestamp(received),
        operation,
        refusal,
        expires: Timestamp(expires),
        responses: Vec::new(),
    };
    let edit = Edit::split_from_message(petition.asking()).1;
    let found =
        petitions::report_with_progress(page, petition, edit.as_ref(), progress, Timestamp(now));
    // The page may show that the petition was taken up.
    let state = if found.state == PetitionState::Unknown { state } else { found.state.as_str() };
    PetitionReport { source, state: state.to_owned(), hosts, ..PetitionReport::from(&found) }
}

/// Accepts a petition made on this machine.
pub fn ask(node: &Node, petition: &Rdata, now: u64) -> Result<Answer, Failure> {
    petitions::submit_petition(node, petition, Timestamp(now)).map(answer)
}

/// Puts a petition into the outbox, for the hosts of its page.
pub fn keep(
    node: &Node,
    page: &Governance,
    petition: &Petition,
    now: u64,
) -> Result<Answer, Failure> {
    petitions::queue_in_outbox(node, page, petition, Timestamp(now)).map(answer)
}

/// Records a participant's refusal of a petition.
pub fn refuse(node: &Node, refusal: &Rdata, now: u64) -> Result<Answer, Failure> {
    petitions::decline_petition(node, refusal, Timestamp(now)).map(answer)
}

/// The petition whose id starts with `prefix`, on any page.
pub fn one(node: &Node, prefix: &str, now: u64) -> Result<Answer, Failure> {
    petitions::find_by_prefix(node, prefix, Timestamp(now)).map(answer)
}

/// The sent petitions to a page whose ids start with `prefix`, except petitions in the local inbox.
pub fn with_prefix(
    node: &Node,
    page: &Governance,
    prefix: &str,
    now: u64,
) -> Result<Vec<Answer>, Failure> {
    Ok(petitions::find_sent_by_prefix(node, page, prefix, Timestamp(now))?
        .into_iter()
        .map(answer)
        .collect())
}

/// The petitions to a page.
pub fn of(node: &Node, page: &Governance, all: bool, now: u64) -> Result<Answer, Failure> {
    Ok(answer(ProposalAnswer::Petitions(petitions::list_for_page(
        node,
        page,
        all,
        Timestamp(now),
    )?)))
}

/// The sent petitions to a page, except petitions in the local inbox.
pub fn sent(
    node: &Node,
    page: &Governance,
    all: bool,
    now: u64,
) -> Result<Vec<PetitionReport>, Failure> {
    Ok(reports(&petitions::list_sent(node, page, all, Timestamp(now))?))
}

/// The petitions made on this machine.
pub fn own(node: &Node, now: u64) -> Result<Answer, Failure> {
    Ok(answer(ProposalAnswer::Petitions(petitions::list_own(node, Timestamp(now))?)))
}

#[deprecated(note = "use `djdns::client`")]
pub fn awaiting(node: &Node, key: RawKey, now: u64) -> Result<Answer, Failure> {
    Ok(answer(ProposalAnswer::Inbox(attached::api_for_node(node).list_inbox(key, Timestamp(now))?)))
}
