//! Petitions: requests to a page by people who are not its participants (G13).
//!
//! The fields that serde skips repeat other fields for the library's users. [`crate::text::proposal`] fills them in.

pub mod mark;

use std::{net::IpAddr, time::Duration};

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::owners::AuthorRelation;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
};
use serde::{Deserialize, Serialize};

use super::{
    change::{DiffLine, OperationSubject},
    proposal::ProposalState,
};

/// A request for records, or to become a participant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Petition {
    /// The petition's id.
    pub id: Id,
    /// The page that it is addressed to.
    pub page_id: Id,
    /// The key that signed it.
    pub author: PublicKey,
    /// The request in one line.
    #[serde(skip)]
    pub summary: String,
    /// The requested records. A line starts with `-` (removed) or `+` (added).
    #[serde(skip)]
    pub diff: Vec<String>,
    /// The author's message to the participants.
    pub message: String,
    /// The name under which the author wants to become a participant. `None` in a request for records.
    pub joins_as: Option<String>,
    /// How far the petition is.
    pub state: PetitionState,
    /// The proposal that a participant made from it.
    pub proposal: Option<Id>,
    /// The state of that proposal, if this node knows it.
    pub proposal_state: Option<ProposalState>,
    /// The participant who refused it, or its author if she has withdrawn it. A proposal can take it up all the same.
    pub refused_by: Option<PublicKey>,
    /// The reason for the refusal, or empty.
    pub reason: String,
    /// The time until it expires without a decision.
    pub expires_in: Duration,
    #[doc(hidden)]
    pub page: Name,
    #[doc(hidden)]
    pub owner: Owner,
    #[doc(hidden)]
    pub purpose: PetitionPurpose,
    #[doc(hidden)]
    pub lines: Vec<DiffLine>,
    /// The subpage that it asks to link.
    #[doc(hidden)]
    pub link: Option<Id>,
    #[doc(hidden)]
    pub origin: PetitionOrigin,
    /// When it was made, by its author's clock. The other times are this node's.
    #[doc(hidden)]
    pub created: Timestamp,
    #[doc(hidden)]
    pub received: Timestamp,
    #[doc(hidden)]
    pub expires_at: Timestamp,
    /// When the seal is due that makes an accepted participant final.
    #[doc(hidden)]
    pub final_from: Option<Timestamp>,
    #[doc(hidden)]
    pub responses: Vec<HostResponse>,
    /// The petitions of the request that are here, the first too. `owner` and `purpose` are the first's, and `lines` has all.
    #[doc(hidden)]
    pub parts: Vec<RequestPart>,
    /// Whether it brings the page in line with a zone file.
    #[doc(hidden)]
    pub is_zone_file: bool,
    /// Whether its withdrawal is marked as making way for a later change. See [`Petition::is_replaced`].
    #[doc(hidden)]
    pub is_withdrawn_for_later: bool,
    /// Whether all parts are here and fit together.
    #[doc(hidden)]
    pub is_whole: bool,
    /// How its author stands to the names. Only in a host's lists, while a request for records waits.
    #[doc(hidden)]
    pub standing: Option<AuthorRelation>,
    /// Some of the other waiting requests for its names, the requests of other keys first.
    #[doc(hidden)]
    pub related: Vec<mark::RelatedRequest>,
    /// The links that it asks for. Only in lists, while it waits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[doc(hidden)]
    pub checked_links: Vec<super::links::CheckedLink>,
    /// What it would do to other answers. Only while it waits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[doc(hidden)]
    pub side_effects: Vec<super::side_effect::SideEffect>,
    /// Only in lists, while a request for a linked name waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[doc(hidden)]
    pub link_standing: Option<mark::LinkRequestStatus>,
    /// Who has sent it, if it is a zone file. Only in a host's lists, while it waits.
    #[doc(hidden)]
    pub zone_sender: Option<super::zone_sender::ZoneSenderStatus>,
    /// A defeated proposal that has one of its changes. Only in a host's lists, while it waits.
    #[doc(hidden)]
    pub rejected_in: Option<Id>,
}

/// One petition of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestPart {
    pub id: Id,
    pub owner: Owner,
    /// The proposal that has taken up this petition.
    pub proposal: Option<Id>,
    /// The state of the proposal that has taken up this petition, if this node knows it.
    pub proposal_state: Option<ProposalState>,
}

impl RequestPart {
    /// A part without a proposal.
    pub fn new(id: Id, owner: Owner) -> RequestPart {
        RequestPart { id, owner, proposal: None, proposal_state: None }
    }

    pub fn is_granted(&self) -> bool {
        self.proposal_state.is_some_and(ProposalState::is_accepted)
    }
}

/// What a person needs to know about a page to sign a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestDraft {
    pub page: Id,
    pub name: Name,
    /// Whether the author is a participant.
    pub takes_part: bool,
    /// The present records of each name in the call.
    pub entries: Vec<Vec<RecordSet>>,
    /// The newest date among the author's petitions on this node and her records as an owner, or 0.
    pub newest: Timestamp,
    pub is_demonstration: bool,
}

/// The petitions to one page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PetitionList {
    /// The page's name.
    pub page: String,
    /// The petitions.
    pub petitions: Vec<Petition>,
}

/// The state of a [`Petition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PetitionState {
    /// No node of the page has responded yet. The daemon keeps sending it.
    OnItsWay,
    /// The page's nodes did not accept it.
    NotTaken,
    /// It waits for a participant.
    Waiting,
    /// A participant has proposed it.
    TakenUp,
    /// A participant has refused it.
    Refused,
    /// No participant decided in time.
    Expired,
    /// A host does not know the petition.
    Unknown,
}

/// How far a request is. It combines the request's state with the state of its proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestProgress {
    Replaced,
    Withdrawn,
    Refused,
    NotDelivered,
    BeingVotedOn,
    /// The state of its proposal is unknown here.
    Proposed,
    Granted,
    NotAccepted,
    Other(PetitionState),
}

/// The purpose of a petition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PetitionPurpose {
    Records(OperationSubject),
    /// To become a participant under this name.
    Join(String),
    /// To take the place of a member's lost key.
    ReplaceKey,
}

/// How a petition came to this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PetitionOrigin {
    /// It was made here, and waits here.
    Local,
    /// It was made here, and only other nodes host its page.
    Sent,
    Peer(IpAddr),
}

/// The response of a page's host to a petition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HostResponse {
    pub host: PublicKey,
    /// `Unknown` if the host does not know the petition.
    pub state: PetitionState,
    /// When it responded, by this node's clock.
    pub at: Timestamp,
    /// Why it does not accept the petition, in its own words.
    pub reason: String,
}

impl PetitionState {
    /// The state in JSON and in tables.
    #[doc(hidden)]
    pub fn as_str(self) -> &'static str {
        match self {
            PetitionState::OnItsWay => "on its way",
            PetitionState::NotTaken => "not taken",
            PetitionState::Waiting => "waiting",
            PetitionState::TakenUp => "taken up",
            PetitionState::Refused => "refused",
            PetitionState::Expired => "expired",
            PetitionState::Unknown => "unknown",
        }
    }
}

/// A request, and its author's statement of each part.
pub type SignedRequest = (Petition, Vec<Rdata>);

impl Petition {
    #[doc(hidden)]
    pub fn progress(&self) -> RequestProgress {
        use ProposalState::{Open, Passed, Ratified, Sealed, Waiting};
        match (self.state, self.proposal_state) {
            _ if self.is_replaced() => RequestProgress::Replaced,
            (PetitionState::TakenUp, Some(Open | Waiting)) => RequestProgress::BeingVotedOn,
            (PetitionState::TakenUp, None) if self.joins_as.is_none() => RequestProgress::Proposed,
            (PetitionState::TakenUp, None | Some(Ratified | Passed | Sealed)) => {
                RequestProgress::Granted
            }
            (PetitionState::TakenUp, _) => RequestProgress::NotAccepted,
            (PetitionState::Refused, _) if self.is_withdrawn() => RequestProgress::Withdrawn,
            (PetitionState::Refused, _) => RequestProgress::Refused,
            (PetitionState::NotTaken, _) => RequestProgress::NotDelivered,
            (state, _) => RequestProgress::Other(state),
        }
    }

    #[doc(hidden)]
    pub fn replaces_key(&self) -> bool {
        self.purpose == PetitionPurpose::ReplaceKey
    }

    #[doc(hidden)]
    pub fn is_withdrawn(&self) -> bool {
        self.refused_by == Some(self.author)
    }

    /// Whether a later change of its author has taken its place before it was granted.
    #[doc(hidden)]
    pub fn is_replaced(&self) -> bool {
        self.is_withdrawn()
            && self.is_withdrawn_for_later
            && !self.parts.iter().any(RequestPart::is_granted)
            && !self.proposal_state.is_some_and(ProposalState::is_accepted)
    }

    /// Whether the proposal for one of its names has lost, or was taken back.
    #[doc(hidden)]
    pub fn has_failed(&self) -> bool {
        self.proposal_state.is_some_and(ProposalState::has_failed)
    }

    /// The state in JSON.
    #[doc(hidden)]
    pub fn state_label(&self) -> &'static str {
        match self.state {
            PetitionState::Refused if self.is_withdrawn() => "withdrawn",
            state => state.as_str(),
        }
    }

    /// Whether it has neither ended, nor been accepted or withdrawn.
    #[doc(hidden)]
    pub fn can_be_withdrawn(&self) -> bool {
        match (self.state, self.proposal_state) {
            _ if self.refused_by.is_some() => false,
            (PetitionState::TakenUp, None) => {
                self.proposal.is_some() && self.origin == PetitionOrigin::Sent
            }
            (PetitionState::TakenUp, Some(state)) => {
                let open = Some(ProposalState::Open);
                Some(state) == open || self.parts.iter().any(|part| part.proposal_state == open)
            }
            (state, _) => self.is_pending() || state == PetitionState::NotTaken,
        }
    }

    /// Whether no participant has decided yet.
    #[doc(hidden)]
    pub fn is_pending(&self) -> bool {
        matches!(self.state, PetitionState::OnItsWay | PetitionState::Waiting)
    }

    /// Whether it is pending, or its proposal has yet to take effect.
    #[doc(hidden)]
    pub fn is_undecided(&self) -> bool {
        self.is_pending()
            || matches!(self.proposal_state, Some(ProposalState::Open | ProposalState::Passed))
    }

    /// Whether it requests a link to this page, and is pending.
    #[doc(hidden)]
    pub fn awaits_link_to(&self, page: &Id) -> bool {
        self.is_pending() && self.link == Some(*page)
    }

    /// Whether its proposal has ended without a decision against it.
    #[doc(hidden)]
    pub fn has_lapsed(&self) -> bool {
        self.proposal_state.is_some_and(ProposalState::has_lapsed)
    }
}
