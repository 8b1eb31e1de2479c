//! Requests about the ways on which pages leave a machine: the network, and the file of a tree.

use serde::{Deserialize, Serialize};

use crate::{api::problem::PeerProblem, id::Id, page::entry::Rdata};

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TransferRequest {
    CutOff,
    /// The configured addresses of this node, as entries of a presence.
    HostAddresses,
    /// Whether the new statements of a page wait on this machine, although it has other machines.
    IsUnsent(Id),
    /// What the file of a tree needs beside the bundle of a stored page.
    Branch(Id),
    AddAttestations(Id, Vec<Rdata>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum TransferAnswer {
    CutOff(Option<PeerProblem>),
    IsUnsent(bool),
    /// `None` without a daemon, or if peers are off.
    HostAddresses(Option<Vec<String>>),
    /// The linked pages, each with whether it is stored whole, and the page's attestations.
    Branch(Vec<(Id, bool)>, Vec<Rdata>),
    Added,
}
