//! The question after a data directory was copied: is the old machine gone (S5)?

use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

/// What a copied data directory waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CopiedHomeStage {
    /// No person has said whether the old machine is gone.
    Unanswered,
    /// The old machine stays in use. This node takes a new key at its next start.
    AwaitsRestart,
    /// This node has its new key, and is not listed as a member's machine yet.
    Unlisted,
}

/// The open step of a copied data directory, and what waits for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyQuestion {
    pub stage: CopiedHomeStage,
    /// The pages on which this node signs nothing meanwhile, because it could fork them.
    pub stopped_pages: Vec<Name>,
}

/// What the user says or has done about a copied data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CopiedHomeAnswer {
    /// The old machine never runs djdns again, so this node keeps its key.
    OldMachineGone,
    /// The old machine stays in use, so this node needs a key of its own.
    OldMachineStays,
    /// The user's clubs list this machine.
    Listed,
}
