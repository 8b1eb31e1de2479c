//! Parts of a page's timeline: the last change of a name, one proposal, the proposals of events, the changes that
//! a member has not seen, and the changes that a proposal would undo.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::people::ReplacedKey};
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
};
use serde::{Deserialize, Serialize};

use super::{
    change::ChangeDetails,
    proposal::ProposalState,
    review::{FinalChange, VoterGroup},
    sentence::ChangeReview,
};

/// An operation or a batch, with its page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposalPlace {
    pub page: Id,
    /// The page as commands name it.
    pub selector: String,
    pub id: Id,
}

/// An operation or a batch with its votes, open or ended.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposalCard {
    pub change: ChangeDetails,
    /// `None` for a batch whose changes are in several states.
    pub state: Option<ProposalState>,
    /// Whether it still takes votes.
    pub is_open: bool,
    pub final_since: Option<Timestamp>,
    /// Its author's correction, or else the rival that has become final.
    pub replaced_by: Option<Id>,
    pub not_voted: VoterGroup,
    pub replaced_keys: Vec<ReplacedKey>,
}

/// The proposals of some events, in sentences, whose size is bounded.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct EventCards {
    /// Each proposal once, after the newest of its events. The settings that a seal has made final are listed too.
    pub cards: Vec<(Id, ChangeReview)>,
    /// How the ended proposals among them have failed.
    pub failures: Vec<(Id, ProposalState)>,
    pub replaced_keys: Vec<ReplacedKey>,
}

/// The last final change of a name. `R` is a change as data or in sentences.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LastChange<R> {
    pub operation: Id,
    /// `None` if this machine's history lacks the change.
    pub row: Option<FinalChange<R>>,
}

/// The height up to which a member has seen the changes of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenHeight {
    pub page: Id,
    pub key: PublicKey,
    pub height: u64,
}

/// The final changes by other members that a member has not seen.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UnseenChanges<R> {
    pub name: Name,
    /// The page as commands name it.
    pub selector: String,
    /// The mark to store when she has seen these changes.
    pub mark: SeenHeight,
    /// Newest first.
    pub changes: Vec<FinalChange<R>>,
    /// Whether earlier changes that she has not seen are left out.
    pub has_more: bool,
}

/// The records that a file or a folder gives to a name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedEntry {
    pub owner: Owner,
    pub sets: Vec<RecordSet>,
    /// The paths and hashes of its site's files, sorted by path, if the node may not have that version.
    pub files: Option<Vec<(String, Id)>>,
    /// The versions of the site whose work the folder has.
    pub folder_versions: Vec<Id>,
}
