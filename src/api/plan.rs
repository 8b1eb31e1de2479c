//! The data from which a client plans a change of names.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::operation::SetEntry;
use djdns_page::{
    delta::EntryDelta,
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
};
use serde::{Deserialize, Serialize};

use super::draft::PageSelector;

/// The page and the entry in which a record of a name belongs.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RecordLocation {
    pub page: Id,
    /// The page as commands name it.
    pub selector: String,
    pub owner: Owner,
    /// The ratified records of the name.
    pub sets: Vec<RecordSet>,
    /// Whether this node has the name key of the page.
    pub is_claimed: bool,
}

/// Another participant's proposal for a request that a voter has proposed too, with the same changes (G13).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DuplicateProposal {
    pub page: Id,
    pub voter: PublicKey,
    pub request: Id,
    /// The other participant's operations.
    pub operations: Vec<Id>,
    /// The voter's own operations, if she has to withdraw them so that further votes go to one proposal.
    pub replaces: Vec<Id>,
    /// The reason that she gave for her own proposal.
    pub reason: String,
}

/// An operation of a batch that its author keeps while she corrects another operation of that batch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RetainedOperation {
    pub id: Id,
    /// Its change, if the votes on it must not count for the correction.
    pub renewal: Option<SetEntry>,
    /// Whether it comes from a zone file.
    pub is_imported: bool,
}

/// A page that is to be changed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PageToChange {
    pub id: Id,
    pub name: Name,
    /// The page as commands name it.
    pub selector: PageSelector,
    /// Whether a name key of this machine is its only participant.
    pub is_claimed: bool,
    /// Whether the key of the request is a participant.
    pub takes_part: bool,
    /// Whether other machines host the page, and no daemon runs that could send them a change.
    pub lacks_daemon: bool,
}

/// An entry as its author left it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EntryDraft {
    /// The ratified version.
    pub version: Id,
    pub ratified: Vec<RecordSet>,
    /// The ratified records with the changes in `included`. `None` if there are no such changes.
    pub pending: Option<Vec<RecordSet>>,
    /// The author's open operations that she approves, and that can still take effect.
    pub included: Vec<Id>,
    /// The included operation that has exactly the pending records, and builds on `version`.
    pub complete: Option<Id>,
    /// The author's approved operations that are defeated, or have lost to a rival.
    pub failed: Vec<(Id, EntryDelta)>,
    /// Whether one of the included or failed operations comes from a zone file.
    pub is_imported: bool,
    /// The types whose first records the included operations add, and do not set.
    pub added_types: Vec<RecordType>,
    /// The author's own words for the newest included operation.
    pub reason: String,
    /// The open operation by which the author has granted a request for the name, with its records.
    pub grant: Option<(Id, Vec<RecordSet>)>,
}

impl EntryDraft {
    /// An entry without open changes of the author.
    pub fn unchanged(version: Id, ratified: Vec<RecordSet>) -> EntryDraft {
        EntryDraft {
            version,
            ratified,
            pending: None,
            included: Vec::new(),
            complete: None,
            failed: Vec::new(),
            is_imported: false,
            added_types: Vec::new(),
            reason: String::new(),
            grant: None,
        }
    }

    /// The records from which the author's next change starts.
    pub fn records(&self) -> &[RecordSet] {
        self.pending.as_deref().unwrap_or(&self.ratified)
    }

    /// The records that a form shows. A name that the author has proposed to remove still has its served records there.
    pub fn shown_records(&self) -> &[RecordSet] {
        let open = self.pending.as_ref().or(self.grant.as_ref().map(|(_, sets)| sets));
        open.filter(|sets| !sets.is_empty()).unwrap_or(&self.ratified)
    }
}

/// What the next seal would do for an author, and how she gets it (S6).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NextSealEffects {
    /// Whether the newest seal is old, and the next seal would have today's date.
    pub renews_base: bool,
    pub frees_slots: bool,
    /// Whether her own vote ratifies a change of names, and this machine seals it.
    pub decides_alone: bool,
    /// Whether no seal would come by itself, and this machine may sign a presence to cause it.
    pub needs_presence: bool,
    /// Whether the seal can come within seconds.
    pub is_near: bool,
}

/// An open proposal to admit a person whose request a participant has refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedAdmission {
    pub page: Id,
    pub voter: PublicKey,
    pub operation: Id,
    /// The reason of her refusal.
    pub reason: String,
}
