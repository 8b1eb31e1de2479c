//! The calls about the ways on which pages leave a machine.

use djdns_base::id::Id;
use djdns_page::{entry::Rdata, name::Name};

use crate::{control::call::declare_calls, increment::IncrementReport, problem::PeerProblem};

declare_calls! {
    /// Why no other node can reach this node, if that is so.
    FindIsolation -> Option<PeerProblem>;
    /// The configured addresses of this node, as entries of a presence. `None` without a daemon, or if peers are off.
    ListHostAddresses -> Option<Vec<String>>;
    /// Whether the new statements of a page wait on this machine, although it has other machines.
    IsUnsent { page: Id } -> bool;
    /// What the file of a tree needs beside a page's bundle: the linked pages, each with whether it is stored whole, and the
    /// page's attestations.
    ReadBranch { page: Id } -> (Vec<(Id, bool)>, Vec<Rdata>);
    /// The stored subpages of a page whose bundles or snapshots would not prove the known seals in their links (T9).
    ListUnprovedSubpages { parent: Id, as_snapshots: bool } -> Vec<Name>;
    /// Whether a link decides which history of a page is stored. The page may be missing.
    IsDecidedByLink { page: Id } -> bool;
    /// Makes a subpage that a tree's file has just brought follow its link.
    MarkImportedWithTree { page: Id } -> ();
    /// Adds the signed attestations that a tree's file has for a page.
    AddAttestations { page: Id, signed: Vec<Rdata> } -> ();
    /// An incremental bundle of a page, with what follows the height `since` (S10).
    ExportIncrement { page: String, since: u64 } -> (Rdata, IncrementReport);
    /// Imports an incremental bundle.
    ImportIncrement { file: Rdata } -> IncrementReport;
}
