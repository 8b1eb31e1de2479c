//! Failures of the client's actions whose remedy is a command.
//!
//! A field `page` is the page as a command names it. A field `name` is its domain name.

use std::path::PathBuf;

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::message::{Message, Step},
};
use djdns_page::{
    entry::EntryRefusal,
    name::{Name, Owner},
    record::RecordType,
};

use super::client::ClientError;
use crate::{
    failure::Failure, petition::PetitionState, proposal::ProposalState, shares::PowerShares,
};

/// Why an action failed. Programs see it as a [`ClientError`] of the fitting kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ActionError {
    // The daemon and its data.
    NoData {
        dir: PathBuf,
        exists: bool,
    },
    /// The configured directory has had a node, as the file `marker` says, and lacks it now.
    DataDirGone {
        dir: PathBuf,
        marker: PathBuf,
    },
    DataDirUnusable {
        cause: String,
        remedy: Option<Step>,
    },
    /// The user is not in the group of the system service. `user` is `None` if the account has no name.
    ServiceDenied {
        user: Option<String>,
    },
    /// The command needs the files of the system service. `own_dir` is where the user's own node would be.
    ServiceFilesDenied {
        own_dir: Option<PathBuf>,
    },
    DaemonNotStarted {
        cause: Message,
    },
    DaemonNotEnded,
    NoDaemonForLog,
    NoDaemonForBeacon,
    NoDaemonForJoin,
    NoAddress {
        are_peers_off: bool,
    },
    NoNodeKey,
    IncompleteBackup {
        kept: PathBuf,
        written: PathBuf,
    },
    DamagedDataInBackup {
        written: PathBuf,
    },
    DamagedMusicInBackup {
        files: usize,
    },

    // Keys and people.
    NotAKey {
        text: String,
    },
    /// No local key has the name, and the demonstration's key with that name is public.
    DemoNameInRealPage {
        name: String,
    },
    UnknownKeyPrefix {
        prefix: String,
    },
    /// Only the owners of these keys use the name, and anyone can choose any name.
    UnconfirmedName {
        person: String,
        keys: Vec<String>,
    },
    PersonNameTaken {
        person: String,
        key: PublicKey,
    },
    PersonAsNode {
        key: PublicKey,
    },
    /// The node that a participant calls lost still signs.
    OldNodeSigns {
        name: Name,
    },
    /// A second node of the participant could fork the page.
    NodeMayHaveVoted {
        name: Name,
        node: String,
    },
    LostKeyNeeded {
        page: String,
        lost: PublicKey,
    },

    // Founding, joining and leaving.
    FriendsOutOfRange {
        friends: u32,
    },
    NoFriendAdmitted {
        page: String,
    },
    NotFounding {
        page: String,
    },
    NotFounder {
        page: String,
    },
    FoundingAlreadyEnding {
        page: String,
    },
    FoundingTakesNoFriends {
        page: String,
    },
    TooFewPlaces {
        page: String,
        applicants: usize,
        places: u32,
    },
    InvitationToDemonstration {
        page: String,
    },
    InvitationWithoutHost {
        page: String,
    },
    PageIdAsInvitation {
        page: Option<String>,
        id: String,
    },
    BeaconAsInvitation {
        code: String,
    },
    JoinRequestExpired {
        page: String,
    },
    AdmissionFailed {
        page: String,
    },
    OnlyParticipant {
        name: Name,
        page: String,
    },

    // Pages and claimed names.
    /// The command names no club. `pages` are already quoted for a shell.
    SeveralClubs {
        pages: Vec<String>,
    },
    UnknownPagePrefix {
        digits: String,
    },
    OtherPageInBundle {
        page: String,
        name: Name,
        id: Id,
    },
    LostKeyNotParticipant {
        page: String,
        key: PublicKey,
    },
    RenewalWithoutParticipants {
        page: String,
    },
    RenewalNotNeeded {
        page: String,
        lost: PublicKey,
    },
    NotClaimed {
        name: Name,
    },
    ClaimBelowDemonstration {
        name: Name,
    },
    ClaimWithoutParent {
        name: Name,
        cause: Message,
    },

    // Proposals and petitions.
    InvalidEntry {
        name: Name,
        owner: Owner,
        cause: EntryRefusal,
    },
    ZoneFileRelinks {
        owner: Owner,
    },
    /// The file has an alias at a name whose record of this type stays.
    ZoneFileDisplaces {
        owner: Owner,
        rtype: RecordType,
    },
    ZoneFileFillsLink {
        owner: Owner,
    },
    NotAnAcceptance {
        code: String,
    },
    RevertOverwrites {
        page: String,
        newest: Option<String>,
    },
    /// Parts of a request are missing, or do not fit together.
    IncompleteRequest {
        page: Id,
        request: Id,
    },
    PetitionOfOtherPage {
        petition: Id,
        its_page: Box<(Name, Id)>,
        name: Name,
        id: Id,
    },
    PetitionDecided {
        page: String,
        state: PetitionState,
        open_proposal: Option<Id>,
    },
    /// The id in a vote belongs to a petition. `proposal` has taken the petition up.
    VoteOnPetition {
        page: String,
        petition: Id,
        state: PetitionState,
        is_withdrawn: bool,
        proposal: Option<Id>,
        proposal_state: Option<ProposalState>,
    },
}

impl From<ActionError> for ClientError {
    fn from(error: ActionError) -> ClientError {
        use ActionError::*;
        match error {
            NotAKey { .. }
            | DemoNameInRealPage { .. }
            | PersonAsNode { .. }
            | SeveralClubs { .. }
            | FriendsOutOfRange { .. }
            | PageIdAsInvitation { .. }
            | BeaconAsInvitation { .. }
            | NotAnAcceptance { .. } => ClientError::invalid(error),
            NoData { .. }
            | DataDirGone { .. }
            | UnknownKeyPrefix { .. }
            | UnknownPagePrefix { .. }
            | NotClaimed { .. }
            | ClaimWithoutParent { .. }
            | VoteOnPetition { .. } => ClientError::not_found(error),
            NoDaemonForLog | ServiceDenied { .. } => Failure::unreachable(error).into(),
            _ => ClientError::refused(error),
        }
    }
}

/// The proposal that gives every participant this many slots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotIncreaseProposal {
    pub page: String,
    pub slots: u32,
    /// The share of the votes that it needs, in basis points.
    pub needed_bp: u32,
}

/// A participant's slots, of which none is free for the next proposal.
pub struct ExhaustedSlots {
    pub name: Name,
    pub slots: u32,
    /// The slots that are reserved for changes of participants and parameters.
    pub reserved: usize,
    /// The states of the proposals in the slots, each with its count.
    pub occupied: Vec<(ProposalState, usize)>,
    /// When the accepted proposals among them become final.
    pub sealing: Option<FinalityEstimate>,
    pub has_open: bool,
    pub more: SlotIncreaseProposal,
}

/// When accepted proposals become final.
pub enum FinalityEstimate {
    Alone { seconds: u32 },
    WhileOnline { seconds: u32, shares: PowerShares, quorum: u64 },
    AfterSignatures { shares: PowerShares, quorum: u64 },
}
