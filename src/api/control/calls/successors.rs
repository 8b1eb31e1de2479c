//! The calls about the successors of pages (G16).

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};

use crate::{
    control::call::declare_calls,
    reader_news::SuccessorNews,
    successors::{RecordDifference, Succession, SuccessorDetailLevel, TruncatedList},
};

declare_calls! {
    /// The successors of one page. For a page without successors that this machine has switched to, the old page is meant.
    ReadSuccession { page: String, keys: Vec<PublicKey>, detail: SuccessorDetailLevel } -> Succession;
    /// The pages that the user chose and that have successors.
    ListSuccessions { keys: Vec<PublicKey>, detail: SuccessorDetailLevel } -> Vec<Succession>;
    /// The pages that everyday lists leave out: replaced pages, and successors that the user has not chosen.
    ListNonCurrentPages -> Vec<Id>;
    /// The trusted pages with a successor that a reader is told of. Pages in which one of the keys takes part are left out.
    ListSuccessorNews { keys: Vec<PublicKey> } -> Vec<SuccessorNews>;
    /// The members who are likely to sign for a successor of the page.
    ListAbleMembers { page: Id } -> Vec<PublicKey>;
    /// Fetches a successor without trusting it, and waits some seconds for it. Replies whether it is stored now.
    FetchSuccessor { page: Id, successor: Id } -> bool;
    /// Trusts a stored successor for its name, and records that it replaces the page. `None` returns to the page.
    SwitchToSuccessor { page: Id, successor: Option<Id> } -> ();
    /// Stops offering a successor.
    DeclineSuccessor { page: Id, successor: Id } -> ();
    /// The changes of a page that are offered again on the successor that this machine has switched to.
    ListMissedChanges { page: Id } -> TruncatedList<RecordDifference>;
    /// Stops offering these changes, until the page changes again.
    DismissMissedChanges { page: Id } -> ();
    /// When these members were last heard.
    ListLastHeard { page: Id, members: Vec<PublicKey> } -> Vec<Option<Timestamp>>;
    /// Whether the next seal of a page is so late that the page may be renewed.
    IsSealOverdue { page: Id } -> bool;
    /// Whether the members can no longer be changed, because some have stopped voting.
    IsLockedBySilence { page: Id } -> bool;
    /// The members on whom a successor cannot rely, because they cannot sign or have stopped voting. `None` until the daemon has
    /// listened for the page's nodes.
    ListInactiveMembers { page: Id } -> Option<Vec<PublicKey>>;
    /// The endorsed successor that equals a stored renewal.
    FindEqualSuccessor { page: Id, renewal: Id } -> Option<Id>;
}
