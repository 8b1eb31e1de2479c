//! The calls for parts of a page's timeline.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::name::Owner;

use crate::{
    change::{ChangeDetails, UndoneWork},
    control::call::declare_calls,
    timeline::{
        EventCards, LastChange, ProposalCard, ProposalPlace, ProposedEntry, SeenHeight,
        UnseenChanges,
    },
};

declare_calls! {
    /// The final change to which a name of a page owes its records, or its absence. `None` if it is as the page was founded.
    FindLastChange { page: Id, owner: Owner } -> Option<Box<LastChange<ChangeDetails>>>;
    /// The proposal whose id begins with these digits, in one page or by default in the user's pages.
    LocateProposal { page: Option<String>, digits: String } -> ProposalPlace;
    /// The batch of an operation, in any state.
    FindBatchOf { page: Id, operation: Id } -> Option<Id>;
    /// One proposal with its votes, in any state.
    ReadProposalCard { page: Id, id: Id } -> Box<ProposalCard>;
    /// The proposals that these events of a page's history are about. The events come newest first.
    /// With `name`, they show only the changes of that name and of the names below it.
    ReadEventCards { page: String, events: Vec<Id>, name: Option<Owner> } -> EventCards;
    /// The final changes that these keys have not seen, up to about `count` for each page.
    ListUnseenChanges { keys: Vec<PublicKey>, seen: Vec<SeenHeight>, count: usize } -> Vec<UnseenChanges<ChangeDetails>>;
    /// The work of other people, and of her other machines, that a file or a folder of this author would undo.
    FindUndoneWork { page: Id, author: Option<PublicKey>, entries: Vec<ProposedEntry> } -> Vec<UndoneWork>;
}
