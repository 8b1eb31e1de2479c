//! Writes the files and the music of a backup into an empty data directory, or one with only the demonstration.
//!
//! Nothing is in its place before [`Restore::finish`]. A restore that is dropped earlier removes what it has written.

use std::path::Path;

use djdns_base::id::Id;
use djdns_os::{clock, random};
use djdns_store::{
    Progress,
    backup::{Part, RestoreError, RestoreSession, RestoredFile, SavedFile},
    content::{ContentError, ContentStore, IncomingFile, StagedFileBatch},
};

use crate::{demo::has_only_pristine_demo, files::NODE_KEY_FILE, write::WriteError};

/// A file that belongs in a backup of a data directory.
pub struct DataFile(SavedFile);

impl DataFile {
    /// The file with this name in a backup. `None` if a data directory has no such file.
    pub fn named(name: &str) -> Option<DataFile> {
        SavedFile::named(name).map(DataFile)
    }

    /// Whether only the old node may have it: its key, or a vote that it gave.
    pub fn is_of_old_node(&self) -> bool {
        self.0.part == Part::Node
    }

    pub fn is_node_key(&self) -> bool {
        self.0.name == NODE_KEY_FILE
    }

    pub fn is_page_log(&self) -> bool {
        matches!(self.0.part, Part::Log(_))
    }
}

/// Why a data directory cannot take a backup.
#[derive(Debug)]
pub enum BeginError {
    /// The directory has this file or folder.
    NotEmpty(String),
    Write(WriteError),
    /// The place for music cannot be opened.
    Content(ContentError),
}

/// A restore that has begun. It holds the lock of the data directory.
pub struct Restore {
    content: ContentStore,
    /// Music files that are synced together.
    staged: StagedFileBatch,
    session: RestoreSession,
}

impl Restore {
    /// Locks a data directory, which is made if there is none. `feature_paths` lists the further files that features keep in one.
    ///
    /// # Errors
    /// If the directory has data of a user, is in use, or cannot be written.
    pub fn begin(
        dir: &Path,
        feature_paths: &dyn Fn(&Path) -> Vec<String>,
    ) -> Result<Restore, BeginError> {
        let session = RestoreSession::begin_over(dir, feature_paths, has_only_pristine_demo);
        let session = session.map_err(|error| match error {
            RestoreError::Taken { found, .. } => BeginError::NotEmpty(found),
            RestoreError::Store(error) => BeginError::Write(error.into()),
        })?;
        let content = ContentStore::open(&session.part(), u64::MAX, clock::now())
            .map_err(BeginError::Content)?;
        Ok(Restore { content, staged: StagedFileBatch::default(), session })
    }

    /// Creates a file, which must not exist yet.
    pub fn create_file(&self, file: &DataFile) -> Result<FileWriter, WriteError> {
        Ok(FileWriter(self.session.create(&file.0)?))
    }

    /// Creates a music file for [`Restore::add_music`].
    pub fn create_music(&self) -> Result<MusicWriter, WriteError> {
        Ok(MusicWriter(self.content.add(random::bytes())?))
    }

    /// Keeps a music file if it has the expected hash, and returns whether it has.
    pub fn add_music(&mut self, file: MusicWriter, expected: &Id) -> Result<bool, WriteError> {
        let found = self.content.stage(&mut self.staged, file.0, clock::now())?.content;
        if found != *expected {
            self.sync_music()?;
            self.content.forget(&found)?;
        }
        Ok(found == *expected)
    }

    /// Syncs the music that was added. It has to precede [`Restore::finish`].
    pub fn sync_music(&mut self) -> Result<(), WriteError> {
        Ok(self.content.commit(&mut self.staged, clock::now())?)
    }

    /// Indexes all pages, and moves all files to their places, durably.
    ///
    /// `old_machine` is the set-up of the backup's machine, as JSON. `on_progress` gets the checked and the total bytes of the logs.
    ///
    /// # Errors
    /// A disk error. Another restore can then start again.
    pub fn finish(
        self,
        old_machine: &[u8],
        on_progress: &mut dyn FnMut(u64, u64),
    ) -> Result<(), WriteError> {
        // They refer to the folder that is renamed next.
        drop((self.content, self.staged));
        self.session.record_old_machine(old_machine)?;
        Ok(self.session.finish(&mut |at: Progress| on_progress(at.done_bytes, at.total_bytes))?)
    }
}

/// A file that is being restored.
pub struct FileWriter(RestoredFile);

impl FileWriter {
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), WriteError> {
        Ok(self.0.write(bytes)?)
    }
}

/// A music file that is being restored.
pub struct MusicWriter(IncomingFile);

impl MusicWriter {
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), WriteError> {
        Ok(self.0.write(bytes)?)
    }
}
