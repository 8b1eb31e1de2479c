//! Checks a node's small files, and reports the files that are lost or not stored yet.

use djdns_api::{
    error::daemon::DaemonError,
    failure::Failure,
    files::OldMachineSetup,
    problem::{Problem, ProblemKind, StorageProblem},
};
use djdns_base::{id::Id, util::message::message};
use djdns_store::{
    files,
    files::{FileSpec, LostFile},
    page_files::PageFile,
};

use super::{Node, sentence};

impl Node {
    /// Checks every file, and repairs damage from memory. A daemon does this for `status` and `backup`, and once an hour.
    pub fn check_files(&self) {
        for notice in self.store.check_files() {
            tracing::warn!("{notice}");
            self.add_problem(StorageProblem::File(notice));
        }
    }

    /// Whether it is known which pages the user chose. Otherwise nothing may be deleted for being unwanted.
    pub fn are_page_choices_known(&self) -> bool {
        let choices = [
            files::ANCHORS,
            files::FOLLOW_POLICIES,
            files::COPIES,
            files::ANNOUNCED,
            files::HISTORY,
            files::TREES,
        ];
        !choices.iter().any(|file| self.store.is_file_lost(file))
    }

    /// The set-up of the machine of a restored backup, until all of it works here or the user dismisses it.
    pub fn restored_machine_setup(&self) -> Option<OldMachineSetup> {
        OldMachineSetup::load(&self.store)
    }

    /// Forgets the [`Node::restored_machine_setup`].
    ///
    /// # Errors
    /// [`Failure`] when its file cannot be written.
    pub fn dismiss_restored_machine_setup(&self) -> Result<(), Failure> {
        self.store.save(files::OLD_MACHINE, &[]).map_err(sentence)
    }

    /// Whether the data directory has this file.
    pub fn has_file(&self, file: &FileSpec) -> bool {
        self.store.has_file(file)
    }

    /// Whether this file was stored once, and is missing or damaged now.
    pub fn is_file_lost(&self, file: &FileSpec) -> bool {
        self.store.is_file_lost(file)
    }

    /// All files that are [lost](Node::is_file_lost).
    pub fn lost_files(&self) -> Vec<LostFile> {
        self.store.lost_files()
    }

    /// Whether the data directory has a log of this page, also a damaged one.
    pub fn has_log(&self, page: &Id) -> bool {
        self.store.has(page)
    }

    /// The content of a small file beside a page's log.
    pub fn read_page_file(&self, page: &Id, file: PageFile) -> Option<Vec<u8>> {
        self.store.read_page_file(page, file)
    }

    /// Replaces the content of such a file.
    ///
    /// # Errors
    /// [`Failure`] when the file cannot be written.
    pub fn save_page_file(&self, page: &Id, file: PageFile, content: &[u8]) -> Result<(), Failure> {
        self.store.set_page_file(page, file, Some(content)).map_err(sentence)
    }

    /// The problem if nothing can be written to the data directory.
    pub fn find_disk_problem(&self) -> Option<Problem> {
        if self.store.is_read_only() {
            return Some(Problem::new(ProblemKind::ReadOnly));
        }
        let is_full = self.store.is_full() || self.store.has_no_free_space();
        is_full.then(|| Problem::new(ProblemKind::DiskFull))
    }

    /// Repeats a failed [`Node::save_restrictive_change`], after its change has freed space.
    pub fn retry_saving(&self, saved: Result<(), Failure>) -> Result<(), Failure> {
        if saved.is_err() && self.store.save_pending().is_empty() { Ok(()) } else { saved }
    }

    /// Stores a change that closes access or frees space, also on a full disk. The caller applies the change even if this fails.
    ///
    /// # Errors
    /// The change is not stored yet. It is written when the disk allows.
    pub fn save_restrictive_change(
        &self,
        file: &'static FileSpec,
        content: &[u8],
    ) -> Result<(), Failure> {
        self.store.save_restriction(file, content).map_err(|error| {
            self.store.save_later(file, content);
            Failure::refused(message!(
                    "the change is in effect while djdns runs, but it is not stored yet: ";
                    "A running daemon stores it as soon as it can. A restart before that undoes the change"
                ).because(sentence(error).message))
        })
    }

    /// Continues without a lost file.
    ///
    /// # Errors
    /// If no such file is lost, or the disk fails.
    pub fn reset_lost_file(&self, name: &str) -> Result<(), Failure> {
        let lost = self.store.lost_files().into_iter().find(|lost| lost.file.name == name);
        let lost = lost.ok_or_else(|| DaemonError::FileNotLost { name: name.to_owned() })?;
        self.store.reset_lost_file(lost.file).map_err(sentence)?;
        if lost.file == files::ANCHORS {
            let _state = self.lock_state();
            self.view.store(self.view.load().with_lost_anchors(false).into());
        }
        Ok(())
    }

    /// The files that are lost, and the changes that are not stored yet.
    pub fn file_problems(&self) -> Vec<Problem> {
        let store = &self.store;
        let lost = store.lost_files().into_iter().map(|lost| {
            let file = lost.file.name.to_owned();
            let is_repair_waiting = store.is_repair_waiting(lost.file);
            Problem::new(ProblemKind::FileLost { file, loss: lost.loss, is_repair_waiting })
        });
        let unsaved = store.save_pending().into_iter().map(|file| file.name.to_owned());
        let unsaved = unsaved.map(|file| Problem::new(ProblemKind::FileNotSaved { file }));
        lost.chain(unsaved).collect()
    }
}
