//! The calls of a change of names.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{
    delta::EntryDelta,
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
    relations::NameReference,
    renaming::open::Rename,
};

use crate::{
    control::call::declare_calls,
    plan::{
        DuplicateProposal, EntryDraft, NextSealEffects, PageToChange, RecordLocation,
        RefusedAdmission, RetainedOperation,
    },
    side_effect::SideEffect,
};

declare_calls! {
    /// The page that a command names, and whether this key is its participant.
    LocatePage { page: String, key: Option<PublicKey> } -> PageToChange;
    /// The page that answers for a name.
    LocateName { name: Name } -> PageToChange;
    /// The entry of a name. Fails if another record would hide a record of this type there.
    LocateRecord { name: Name, rtype: RecordType } -> RecordLocation;
    /// The names of a page with open changes that their author approves.
    ListOpenNames { page: Id, author: PublicKey } -> Vec<Owner>;
    /// These entries of a page, with the open changes of this author. The `retried` operations count as failed.
    DraftEntries { page: Id, author: Option<PublicKey>, owners: Vec<Owner>, retried: Vec<Id> } -> Vec<EntryDraft>;
    /// See `Governance::replacement_ballot_rows`.
    ListRowsToReplace { page: Id, author: PublicKey, replaced: Vec<Id>, moved: Vec<Id> } -> Vec<Id>;
    /// The other operations that this author wants of the batches with these operations.
    ListRestOfBatches { page: Id, author: PublicKey, replaced: Vec<Id> } -> Vec<RetainedOperation>;
    /// The open rename of this author that has this old or new name.
    FindOpenRename { page: Id, author: PublicKey, owner: Owner } -> Option<Rename>;
    /// The open operations by which this author has granted requests that later requests have replaced.
    ListOutdatedGrants { page: Id, author: PublicKey } -> Vec<Id>;
    /// The proposals of other participants that equal the grants of these voters.
    ListEqualGrants { voters: Vec<PublicKey> } -> Vec<DuplicateProposal>;
    /// The open admissions of people whom these participants have refused, unless they have voted on them.
    ListRefusedAdmissions { voters: Vec<PublicKey> } -> Vec<RefusedAdmission>;
    /// What the next seal of a page would do for an author.
    AssessNextSeal { page: Id, author: PublicKey } -> NextSealEffects;
    /// The served records of a page that point to these names.
    ListReferences { page: Id, targets: Vec<Owner> } -> Vec<NameReference>;
    /// The same in a page of any size, each with whether its record belongs to another person than this author.
    ListReferencesToMove { page: Id, author: Option<PublicKey>, targets: Vec<Owner> } -> Vec<(NameReference, bool)>;
    /// What these entries and these open operations together would do to other answers of a page.
    FindSideEffects { page: Id, changes: Vec<(Owner, Vec<RecordSet>)>, operations: Vec<Id> } -> Vec<SideEffect>;
    /// The names among these for which a linked page or the public DNS answers.
    SelectHiddenNames { page: Id, origin: Name, owners: Vec<Owner> } -> Vec<Owner>;
    /// Changes entries with the page's name key (U2). Replies with the operations.
    WriteEntries { page: Id, changes: Vec<(Owner, EntryDelta)> } -> Vec<Id>;
}
