//! Requests about the ways on which pages leave a machine: the network, the file of a tree, and incremental bundles.

use serde::{Deserialize, Serialize};

use crate::{
    api::{increment::IncrementReport, problem::PeerProblem},
    id::Id,
    page::{entry::Rdata, name::Name},
};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PageTransferRequest {
    CutOff,
    /// The configured addresses of this node, as entries of a presence.
    HostAddresses,
    /// Whether the new statements of a page wait on this machine, although it has other machines.
    IsUnsent(Id),
    /// What the file of a tree needs beside the bundle of a stored page.
    Branch(Id),
    /// The stored subpages of a page whose bundles or snapshots would not prove the known seals in their links (T9).
    UnprovedSubpages {
        parent: Id,
        as_snapshots: bool,
    },
    /// Whether a link decides which history of a page is stored. The page may be missing.
    FollowsLink(Id),
    /// Makes a subpage that a tree's file has just brought follow its link.
    NoteInTree(Id),
    AddAttestations(Id, Vec<Rdata>),
    /// An incremental bundle of a page, with what follows this height (S10).
    ExportIncrement(String, u64),
    ImportIncrement(Rdata),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum PageTransferAnswer {
    CutOff(Option<PeerProblem>),
    IsUnsent(bool),
    /// `None` without a daemon, or if peers are off.
    HostAddresses(Option<Vec<String>>),
    /// The linked pages, each with whether it is stored whole, and the page's attestations.
    Branch(Vec<(Id, bool)>, Vec<Rdata>),
    UnprovedSubpages(Vec<Name>),
    FollowsLink(bool),
    Added,
    Exported(Rdata, Box<IncrementReport>),
    Imported(Box<IncrementReport>),
}
