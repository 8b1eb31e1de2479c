//! Notices that the data directory is a copy, and keeps the question whether the old machine is gone (S5).
//!
//! The question changes nothing about votes and seals. Only the answer that the old machine stays gives this node a new key.

use std::{path::Path, time::UNIX_EPOCH};

use data_encoding::HEXLOWER;
use djdns_api::{
    copied_home::{CopiedHomeAnswer, CopiedHomeStage},
    failure::Failure,
};
use djdns_base::key::PublicKey;
use djdns_os::file_system;
use djdns_store::{backup::survey::stage_repair, files};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{Node, sentence};

/// The number of a file and the time of its creation in seconds, or 0 where the system has none. A copy has others. A new owner
/// or new permissions change neither.
type FileIdentity = (u64, u64);

/// The content of the file `origin`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct DirectoryOrigin {
    /// The public node key at the last start.
    node: String,
    key_file: FileIdentity,
    stage: Option<CopiedHomeStage>,
    /// The node that this directory was copied from, if it stays in use.
    original: Option<String>,
}

impl DirectoryOrigin {
    /// The state at a start. `is_key_touched`: the file of the node key has changed in any way, but not by a restore.
    fn at_start(
        stored: Option<DirectoryOrigin>,
        node: String,
        key_file: FileIdentity,
        is_key_touched: bool,
    ) -> DirectoryOrigin {
        let Some(stored) = stored else {
            let stage = is_key_touched.then_some(CopiedHomeStage::Unanswered);
            return DirectoryOrigin { node, key_file, stage, original: None };
        };

        let is_same_node = stored.node == node;
        let is_copy = is_same_node && is_key_touched && stored.key_file != key_file;
        let stage = match stored.stage {
            _ if is_copy => Some(CopiedHomeStage::Unanswered),
            stage if is_same_node => stage,
            Some(CopiedHomeStage::AwaitsRestart) => Some(CopiedHomeStage::Unlisted),
            _ => None,
        };
        DirectoryOrigin { node, key_file, stage, original: stored.original }
    }
}

fn read_file_identity(path: &Path) -> Option<FileIdentity> {
    let file = path.metadata().ok()?;
    let created = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Some((file_system::file_number(&file), created.map_or(0, |since| since.as_secs())))
}

impl Node {
    /// Compares the file of the node key, which is at this path, with the last start.
    pub(super) fn detect_copied_directory(&self, key_file: &Path, is_key_touched: bool) {
        let (Some(key), Some(key_file)) = (self.nameable_key(), read_file_identity(key_file))
        else {
            return;
        };
        let stored = self.load_origin();
        // The file of a lost or repaired key is new, though the directory is no copy.
        let is_key_touched = is_key_touched
            && !self.store.is_file_lost(files::NODE_KEY)
            && !self.store.was_repaired(files::NODE_KEY);
        let origin =
            DirectoryOrigin::at_start(stored.clone(), key.to_string(), key_file, is_key_touched);

        if stored.as_ref() != Some(&origin)
            && let Err(error) = self.save_origin(&origin)
        {
            tracing::debug!("cannot save whether the data directory is a copy: {error}");
        }
    }

    /// What this directory waits for, if it is a copy.
    pub fn copy_stage(&self) -> Option<CopiedHomeStage> {
        self.load_origin()?.stage
    }

    /// The node that this directory was copied from, if the user has said that it stays in use.
    pub fn original_node(&self) -> Option<PublicKey> {
        PublicKey::parse(&self.load_origin()?.original?).ok()
    }

    /// Takes the user's answer, and returns the next stage.
    ///
    /// # Errors
    /// If there is no such question, or the disk fails.
    pub fn apply_copy_answer(
        &self,
        answer: CopiedHomeAnswer,
    ) -> Result<Option<CopiedHomeStage>, Failure> {
        use CopiedHomeStage::*;

        let origin = self.load_origin().and_then(|origin| Some((origin.stage?, origin)));
        let Some((stage, mut origin)) = origin else {
            return Err(Failure::refused(
                "there is no open question about an old machine, so nothing was changed",
            ));
        };

        origin.stage = match (answer, stage) {
            (CopiedHomeAnswer::OldMachineGone, Unanswered)
            | (CopiedHomeAnswer::Listed, Unlisted) => None,
            (CopiedHomeAnswer::OldMachineGone, _) => {
                return Err(Failure::refused(
                    "you have already answered that the old machine stays in use\n\
                     Finish that first. If the old machine is gone since, remove it from your machines as lost",
                ));
            }
            (CopiedHomeAnswer::OldMachineStays, Unanswered | AwaitsRestart) => {
                origin.original = Some(origin.node.clone());
                Some(AwaitsRestart)
            }
            (_, stage) => Some(stage),
        };
        self.save_origin(&origin)?;

        // The answer is stored first, so that a new key is never taken without it.
        if origin.stage == Some(AwaitsRestart) {
            let seed = Zeroizing::new(self.random());
            let digits = Zeroizing::new(HEXLOWER.encode(&*seed) + "\n");
            stage_repair(&self.data_dir, files::NODE_KEY, digits.as_bytes()).map_err(sentence)?;
        }
        Ok(origin.stage)
    }

    fn load_origin(&self) -> Option<DirectoryOrigin> {
        serde_json::from_slice(&self.store.load(files::ORIGIN)).ok()
    }

    fn save_origin(&self, origin: &DirectoryOrigin) -> Result<(), Failure> {
        let json = serde_json::to_vec(origin).map_err(Failure::refused)?;
        self.store.save(files::ORIGIN, &json).map_err(sentence)
    }
}

#[cfg(test)]
mod tests {
    use super::{CopiedHomeStage::*, *};

    fn start(
        stored: &DirectoryOrigin,
        node: &str,
        file: u64,
        is_key_touched: bool,
    ) -> DirectoryOrigin {
        DirectoryOrigin::at_start(Some(stored.clone()), node.to_owned(), (file, 0), is_key_touched)
    }

    fn first(is_key_touched: bool) -> DirectoryOrigin {
        DirectoryOrigin::at_start(None, "old".to_owned(), (1, 0), is_key_touched)
    }

    #[test]
    fn only_a_copy_of_the_same_key_is_asked_about() {
        let known = first(false);
        assert_eq!(known.stage, None);

        assert_eq!(start(&known, "old", 2, true).stage, Some(Unanswered));
        assert_eq!(start(&known, "old", 1, true).stage, None, "a new owner");
        assert_eq!(start(&known, "old", 2, false).stage, None, "FAT numbers files at each mount");
        assert_eq!(start(&known, "new", 2, true).stage, None, "a new key");
        assert_eq!(first(true).stage, Some(Unanswered), "a copy from an older version");
    }

    #[test]
    fn the_question_lasts_as_long_as_the_key() {
        let copy = start(&first(false), "old", 2, true);
        assert_eq!(start(&copy, "old", 2, false), copy);
        assert_eq!(start(&copy, "new", 3, true).stage, None);

        let answered = DirectoryOrigin { stage: Some(AwaitsRestart), ..copy };
        assert_eq!(start(&answered, "old", 2, false).stage, Some(AwaitsRestart));
        assert_eq!(start(&answered, "new", 3, true).stage, Some(Unlisted));
    }
}
