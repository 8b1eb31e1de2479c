//! What a data directory remembers of its last start, and how a start tells from that whether the directory is a copy.

use djdns_api::copied_home::CopiedHomeStage;
use djdns_base::id::Id;
use djdns_governance::lent_seats::SingleNodeRisk;
use serde::{Deserialize, Serialize};

/// The number of a file and the time of its creation in seconds, or 0 where the system has none. A copy has others. A new owner
/// or new permissions change neither.
type FileIdentity = (u64, u64);

/// The file of the node key, as a start finds it.
#[derive(Clone, Copy, Debug)]
pub(super) struct KeyFile {
    pub(super) identity: FileIdentity,
    /// It has changed in any way since the last start, but not by a restore or a repair.
    pub(super) is_touched: bool,
    /// It was created before the last start. Only Linux shows that, because elsewhere a copy can keep the time of its creation.
    pub(super) predates_last_start: bool,
}

impl KeyFile {
    /// Whether it is another file than at the last start. Versions before 0.5 have stored no identity.
    fn is_replaced(&self, before: Option<FileIdentity>) -> bool {
        // A container's volume may get new file numbers and a new owner at each start.
        let has_same_birth = before.is_none_or(|(_, created)| created == self.identity.1);
        let is_renumbered = self.predates_last_start && has_same_birth;
        self.is_touched && before != Some(self.identity) && !is_renumbered
    }
}

/// The content of the file `origin`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DirectoryOrigin {
    /// The public node key at the last start.
    pub(super) node: String,
    pub(super) key_file: FileIdentity,
    pub(super) stage: Option<CopiedHomeStage>,
    /// The node that this directory was copied from, if it stays in use.
    pub(super) original: Option<String>,
    /// Whether the open question stops this node. Version 0.10 has gone on signing, so a question that it has left open does not.
    #[serde(default)]
    pub(super) stops_signing: bool,
    /// The ids of the pages that the user has confirmed since the copy.
    #[serde(default)]
    pub(super) confirmed: Vec<String>,
}

impl DirectoryOrigin {
    /// The state at a start.
    pub(super) fn at_start(
        stored: Option<DirectoryOrigin>,
        node: String,
        file: KeyFile,
    ) -> DirectoryOrigin {
        let settled = DirectoryOrigin {
            node,
            key_file: file.identity,
            stage: None,
            original: stored.as_ref().and_then(|stored| stored.original.clone()),
            stops_signing: false,
            confirmed: Vec::new(),
        };

        match stored {
            Some(stored) if stored.node != settled.node => {
                let was_awaited = stored.stage == Some(CopiedHomeStage::AwaitsRestart);
                DirectoryOrigin {
                    stage: was_awaited.then_some(CopiedHomeStage::Unlisted),
                    ..settled
                }
            }
            stored if file.is_replaced(stored.as_ref().map(|stored| stored.key_file)) => {
                let stage = Some(CopiedHomeStage::Unanswered);
                DirectoryOrigin { stage, stops_signing: true, ..settled }
            }
            Some(stored) => DirectoryOrigin { key_file: file.identity, ..stored },
            None => settled,
        }
    }

    /// The stage of the question, if it keeps this node from signing a page on which its seats carry this risk.
    pub(super) fn stopping_stage(
        &self,
        page: &Id,
        risk: Option<SingleNodeRisk>,
    ) -> Option<CopiedHomeStage> {
        let is_stopped = self.stops_signing
            && risk >= Some(SingleNodeRisk::Fork)
            && !self.confirmed.contains(&page.to_string());
        self.stage.filter(|_| is_stopped)
    }
}
