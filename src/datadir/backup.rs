//! Chooses and verifies the files of a data directory that go into a backup. It takes no lock, and changes nothing.

mod pages;

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    slice,
    sync::Arc,
};

use djdns_api::files::OldMachineSetup;
use djdns_base::{id::Id, key::PublicKey};
use djdns_store::{
    Store, StoreError,
    backup::{
        Part, SavedFile,
        survey::{BackupSurvey, FileVerdict},
    },
    content::{self, ContentError, PinnedContent},
    disk::RealDisk,
    files::{FileClass, FileFormat, FileSpec, LostFile, NODE_KEY},
};
use zeroize::Zeroizing;

/// Why a data directory cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("cannot read {}", path.display())]
    File { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Content(#[from] ContentError),
}

/// The nodes that a backup of this directory has to name as earlier nodes.
pub fn list_replaced_nodes(dir: &Path) -> Vec<String> {
    let store = Store::open_read_only(Arc::new(RealDisk), dir);
    store.map_or_default(|store| OldMachineSetup::replaced_nodes(&store))
}

/// The optional parts of a backup.
#[derive(Clone, Copy, Debug)]
pub struct Scope {
    /// The keys and secrets of the node.
    pub keys: bool,
    pub music: bool,
}

/// The files of a data directory that go into one backup.
pub struct BackupSource {
    dir: PathBuf,
    scope: Scope,
    survey: BackupSurvey,
    files: Vec<SavedFile>,
    music: Vec<PinnedContent>,
    /// The names of the secret files that are left out, and that a new node does not make by itself.
    pub left_out_files: Vec<String>,
    /// What these files hold, and the node key if it has signed and is left out.
    pub left_out_keys: Vec<String>,
}

impl BackupSource {
    /// Lists the files. `feature_paths` lists the further files that features keep in a data directory.
    ///
    /// # Errors
    /// If there is no data directory, or one of its folders cannot be read.
    pub fn open(
        dir: &Path,
        scope: Scope,
        feature_paths: &dyn Fn(&Path) -> Vec<String>,
    ) -> Result<BackupSource, ReadError> {
        let survey = BackupSurvey::open(dir)?;
        let files = survey
            .expected_files(feature_paths)
            .map_err(|(path, source)| ReadError::File { path, source })?;
        let is_kept =
            |file: &SavedFile| scope.keys || !matches!(file.part, Part::Secret | Part::Node);
        let (files, left_out): (Vec<SavedFile>, Vec<SavedFile>) =
            files.into_iter().partition(is_kept);

        // A new node makes the other secrets by itself.
        let is_missed = |file: &SavedFile| {
            let declared =
                FileSpec::for_path(&file.name).filter(|file| file.class == FileClass::Secret);
            declared.is_some_and(|file| matches!(file.format, FileFormat::Framed(_)))
                && dir.join(&file.path).exists()
        };
        let has_signed =
            left_out.iter().any(|file| file.part == Part::Node && file.name != NODE_KEY.name);
        let left_out_files: Vec<String> =
            left_out.into_iter().filter(is_missed).map(|file| file.name).collect();
        let missed = left_out_files.iter().filter_map(|name| FileSpec::for_path(name));
        let missed = missed.chain(has_signed.then_some(NODE_KEY));
        let left_out_keys = missed.map(|file| file.holds.to_owned()).collect();

        let music = if scope.music { content::pinned(dir)? } else { Vec::new() };
        let dir = dir.to_owned();
        Ok(BackupSource { dir, scope, survey, files, music, left_out_files, left_out_keys })
    }

    /// The present size of the files and the music together.
    pub fn total_bytes(&self) -> u64 {
        let size =
            |file: &SavedFile| fs::metadata(self.dir.join(&file.path)).map_or(0, |m| m.len());
        self.files.iter().map(size).chain(self.music.iter().map(|music| music.bytes)).sum()
    }

    /// Begins to read all files except the music.
    pub fn read_files(&self) -> FileReader<'_> {
        let node = crate::read_node_key(&self.dir);
        let damage = pages::describe_missing_pages(&self.survey.store, node);
        let findings = Findings { damage, ..Findings::default() };
        FileReader { source: self, node, remaining: self.files.iter(), findings }
    }

    /// Opens each music file, and returns it with the hash that it should have. Skips files that were removed meanwhile.
    pub fn open_music(&self) -> impl Iterator<Item = Result<(Id, OpenFile), ReadError>> {
        self.music.iter().filter_map(|music| {
            let opened = OpenFile::open(&music.path).transpose()?;
            Some(opened.map(|file| (music.content, OpenFile { size: music.bytes, ..file })))
        })
    }

    /// The number of music files that belong in the backup, and that the directory has lost.
    pub fn count_lost_music(&self) -> usize {
        if self.scope.music { content::count_lost_pinned(&self.dir) } else { 0 }
    }

    /// The parts of the data directory that the backup lacks.
    pub fn omitted_parts(&self) -> Vec<String> {
        let is_left_out = |file: &&FileSpec| {
            !self.scope.keys && file.class == FileClass::Secret && self.dir.join(file.name).exists()
        };
        let mut all: Vec<String> =
            FileSpec::all_checked().filter(is_left_out).map(|file| file.holds.to_owned()).collect();
        all.extend((!self.scope.music).then(|| "the music".to_owned()));
        all.extend(
            self.survey.unknown_files().iter().map(|name| format!("the unknown file {name:?}")),
        );
        all.push("caches, and what peers can supply".to_owned());
        all
    }
}

/// A file whose first `size` bytes go into the backup.
pub struct OpenFile {
    pub path: PathBuf,
    pub file: File,
    pub size: u64,
}

impl OpenFile {
    /// `None` if the file does not exist any more.
    fn open(path: &Path) -> Result<Option<OpenFile>, ReadError> {
        let opened = File::open(path).and_then(|file| {
            let size = file.metadata()?.len();
            Ok(OpenFile { path: path.to_owned(), file, size })
        });
        match opened {
            Ok(file) => Ok(Some(file)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(source) => Err(ReadError::File { path: path.to_owned(), source }),
        }
    }
}

/// What a backup saves of one file.
pub enum FileContents {
    Bytes(Zeroizing<Vec<u8>>),
    /// A log, which may be large, and may be growing.
    Log(OpenFile),
}

/// What a [`FileReader`] has found so far.
#[derive(Debug, Default)]
pub struct Findings {
    pub pages: usize,
    pub has_node_key: bool,
    /// What the further files hold, except caches.
    pub other_contents: Vec<&'static str>,
    /// A message for everything that is damaged or missing.
    pub damage: Vec<String>,
}

/// Verifies the files of a backup one by one, in the order in which they have to be saved (S5).
pub struct FileReader<'a> {
    source: &'a BackupSource,
    node: Option<PublicKey>,
    remaining: slice::Iter<'a, SavedFile>,
    pub findings: Findings,
}

impl<'a> FileReader<'a> {
    /// The name and the contents of the next file. Skips files that are damaged, or were removed meanwhile.
    ///
    /// # Errors
    /// If a file exists and cannot be read.
    pub fn next_file(&mut self) -> Result<Option<(&'a str, FileContents)>, ReadError> {
        while let Some(saved) = self.remaining.next() {
            if let Some(contents) = self.verify_file(saved)? {
                return Ok(Some((&saved.name, contents)));
            }
        }
        Ok(None)
    }

    fn verify_file(&mut self, saved: &SavedFile) -> Result<Option<FileContents>, ReadError> {
        let BackupSource { dir, survey, .. } = self.source;
        let path = dir.join(&saved.path);
        let verdict = survey
            .verify_file(saved)
            .map_err(|source| ReadError::File { path: path.clone(), source })?;
        let recorded = survey.recorded_loss(saved).map(LostFile::title);
        let contents = match verdict {
            FileVerdict::Nothing => {
                self.findings.damage.extend(recorded);
                return Ok(None);
            }
            FileVerdict::Damaged(damage) => {
                self.findings.damage.push(damage);
                return Ok(None);
            }
            FileVerdict::Log(page) => return self.verify_page(&page, &path),
            FileVerdict::Prefix(verified) => {
                let Some(log) = OpenFile::open(&path)? else { return Ok(None) };
                FileContents::Log(OpenFile { size: log.size.min(verified), ..log })
            }
            FileVerdict::DamagedVotes(bytes, damage) => {
                self.findings.damage.push(damage);
                FileContents::Bytes(bytes)
            }
            FileVerdict::Bytes(bytes) => FileContents::Bytes(bytes),
        };

        let Findings { has_node_key, other_contents, damage, .. } = &mut self.findings;
        damage.extend(recorded);
        *has_node_key |= saved.name == NODE_KEY.name;
        let is_listed =
            |file: &&FileSpec| file.class != FileClass::Cache && saved.part != Part::Node;
        let holds = FileSpec::for_path(&saved.name).filter(is_listed).map(|file| file.holds);
        let holds = holds.filter(|holds| !other_contents.contains(holds));
        other_contents.extend(holds);
        Ok(Some(contents))
    }

    fn verify_page(&mut self, page: &Id, path: &Path) -> Result<Option<FileContents>, ReadError> {
        let Some(mut log) = OpenFile::open(path)? else {
            // A page that was forgotten meanwhile has no folder either.
            if path.parent().is_some_and(Path::exists) {
                self.findings.damage.push(format!("the log of the page {page} is missing"));
            }
            return Ok(None);
        };
        let store = &self.source.survey.store;
        let (size, damage) =
            pages::verify_page_log(store, page, self.node, &mut log.file, log.size);
        self.findings.damage.extend(damage);
        self.findings.pages += 1;
        Ok(Some(FileContents::Log(OpenFile { size, ..log })))
    }
}
