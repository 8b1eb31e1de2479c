//! The format number of a data directory, and the steps that bring an older directory up to date.
//!
//! The node runs the steps under the lock, before it reads any choice or secret, so readers know only the present form of a file.
//! The number is written last. A directory without a number gets every step: it is new, or older than format 10, or was restored from
//! such a backup, or has taken a file from `djdns repair`.
//!
//! `node::hooks` lists the steps, and `docs/internals/files.md` says what each changes.

use std::path::Path;

use anyhow::anyhow;
use zeroize::Zeroizing;

use super::{
    Store, StoreError, atomic_file,
    disk::Disk,
    files::{FORMAT, FileSpec},
};

/// The format that this version reads and writes.
pub const DATA_FORMAT: u32 = 11;

const MAGIC: atomic_file::Magic = *b"djdnsfo1";

/// One change of stored data.
#[derive(Clone, Copy)]
pub struct MigrationStep {
    /// The first format that has the change.
    pub format: u32,
    /// What the step changes, for the log.
    pub subject: &'static str,
    /// Makes the change. It must recognise the old form by the data, and leave the new form alone, because it runs again after a
    /// crash or a repair. After an error it runs again at the next start.
    pub run: fn(&Store) -> anyhow::Result<()>,
}

impl Store {
    /// Runs the steps that this directory lacks. A failure does not stop the node, which has to answer queries on a full disk too.
    pub fn migrate(&self, steps: &[MigrationStep]) {
        if let Err(error) = self.run_migration_steps(steps) {
            tracing::warn!(
                "the data directory is not updated yet, so the next start tries again: {error:#}"
            );
        }
    }

    fn run_migration_steps(&self, steps: &[MigrationStep]) -> anyhow::Result<()> {
        let found = read_format(&*self.disk, &self.dir).unwrap_or(0);
        if found == DATA_FORMAT {
            return Ok(());
        }

        for format in found + 1..=DATA_FORMAT {
            // The steps of one format are independent, so a lost file of one feature does not hold up another.
            let mut outcome = Ok(());
            for step in steps.iter().filter(|step| step.format == format) {
                let result = (step.run)(self).map_err(|error| error.context(step.subject));
                outcome = outcome.and(result);
            }
            outcome?;
        }

        if let Some(file) = self.save_pending().first() {
            anyhow::bail!("the file `{}` cannot be written", file.name);
        }
        Ok(write_format(&*self.disk, &self.dir, DATA_FORMAT)?)
    }

    /// The content of a file that a step may change. It is empty if the file is missing or was set aside.
    ///
    /// # Errors
    /// The file is unusable, but may return with its old form.
    pub fn load_for_migration(
        &self,
        file: &'static FileSpec,
    ) -> anyhow::Result<Zeroizing<Vec<u8>>> {
        self.load_secret(file).map_err(|lost| anyhow!(lost.title()))
    }

    /// Stores the new form of a file. If the disk is full or read-only, this process uses it from memory.
    pub fn save_migrated(&self, file: &'static FileSpec, content: &[u8]) {
        if self.save(file, content).is_err() {
            self.save_later(file, content);
        }
    }
}

/// Refuses a directory that a newer version has changed.
///
/// # Errors
/// [`StoreError::NewerFormat`].
pub(super) fn check_format(disk: &dyn Disk, dir: &Path) -> Result<(), StoreError> {
    match read_format(disk, dir) {
        Some(format) if format > DATA_FORMAT => {
            Err(StoreError::NewerFormat { dir: dir.to_owned(), format })
        }
        _ => Ok(()),
    }
}

/// `None` if the file is missing, damaged or unreadable.
fn read_format(disk: &dyn Disk, dir: &Path) -> Option<u32> {
    let content = atomic_file::read(disk, &dir.join(FORMAT.name), &MAGIC).ok()??;
    str::from_utf8(&content).ok()?.trim().parse().ok()
}

fn write_format(disk: &dyn Disk, dir: &Path, format: u32) -> Result<(), StoreError> {
    atomic_file::write(disk, dir, FORMAT.name, &MAGIC, format!("{format}\n").as_bytes())
}

/// For the tests of each step.
#[expect(clippy::unwrap_used, reason = "a panic is the report of a test")]
impl MigrationStep {
    /// Opens the directory `/data` as a node does, and runs this step twice, as after a crash.
    pub fn run_twice(&self, disk: &super::fake::FakeDisk) -> Store {
        let run = || {
            let disk = std::sync::Arc::new(disk.clone());
            let (store, _) = Store::open(disk, Path::new("/data"), "a test", &mut |_| {}).unwrap();
            store.check_files();
            (self.run)(&store).unwrap();
            store
        };
        drop(run());
        run()
    }

    /// The content of a file after this step.
    pub fn convert(&self, file: &'static FileSpec, old: &[u8]) -> Vec<u8> {
        let disk = super::fake::FakeDisk::new();
        self.run_twice(&disk).save(file, old).unwrap();
        self.run_twice(&disk).load(file)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        fake::{FakeDisk, Survival},
        files::TREES,
    };

    const DIR: &str = "/data";

    const CONVERT_TREES: MigrationStep = MigrationStep {
        format: DATA_FORMAT,
        subject: "trees",
        run: |store| {
            // The file grows, so a full disk has no space for it.
            if store.load(TREES) == b"old" {
                store.save_migrated(TREES, b"newer");
            }
            Ok(())
        },
    };
    const FAILING_STEP: MigrationStep =
        MigrationStep { format: DATA_FORMAT, subject: "fails", run: |_| anyhow::bail!("no") };

    fn open(disk: &FakeDisk) -> Result<Store, StoreError> {
        let (store, _) =
            Store::open(Arc::new(disk.clone()), Path::new(DIR), "a test", &mut |_| {})?;
        store.check_files();
        Ok(store)
    }

    fn old_directory() -> (FakeDisk, Store) {
        let disk = FakeDisk::new();
        let store = open(&disk).unwrap();
        store.save(TREES, b"old").unwrap();
        (disk, store)
    }

    fn state(store: &Store) -> (Option<u32>, String) {
        let format = read_format(&*store.disk, &store.dir);
        (format, String::from_utf8(store.load(TREES)).unwrap())
    }

    #[test]
    fn steps_run_once_and_survive_a_crash() {
        let (disk, store) = old_directory();
        store.run_migration_steps(&[CONVERT_TREES]).unwrap();
        store.run_migration_steps(&[FAILING_STEP]).unwrap();
        for survival in Survival::all() {
            let store = open(&disk.reboot(survival)).unwrap();
            assert_eq!(state(&store), (Some(DATA_FORMAT), "newer".to_owned()), "{survival:?}");
        }
    }

    #[test]
    fn only_later_steps_run() {
        let (disk, store) = old_directory();
        write_format(&disk, Path::new(DIR), DATA_FORMAT - 1).unwrap();
        let earlier = MigrationStep { format: DATA_FORMAT - 1, ..FAILING_STEP };
        store.run_migration_steps(&[earlier, CONVERT_TREES]).unwrap();
        assert_eq!(state(&store), (Some(DATA_FORMAT), "newer".to_owned()));
    }

    #[test]
    fn a_failed_step_withholds_only_the_number() {
        let (_, store) = old_directory();
        assert!(store.run_migration_steps(&[FAILING_STEP, CONVERT_TREES]).is_err());
        assert_eq!(state(&store), (None, "newer".to_owned()));
    }

    #[test]
    fn a_full_disk_gets_the_new_form_from_memory() {
        let (disk, store) = old_directory();
        disk.set_space(Some(0));
        assert!(store.run_migration_steps(&[CONVERT_TREES]).is_err());
        assert_eq!(state(&store), (None, "newer".to_owned()));
        drop(store);

        disk.set_space(None);
        let store = open(&disk).unwrap();
        assert_eq!(state(&store), (None, "old".to_owned()));
        store.run_migration_steps(&[CONVERT_TREES]).unwrap();
        assert_eq!(state(&store), (Some(DATA_FORMAT), "newer".to_owned()));
    }

    #[test]
    fn a_repaired_file_gets_every_step() {
        let (disk, store) = old_directory();
        let backup = disk.bytes(Path::new("/data/trees"));
        store.run_migration_steps(&[CONVERT_TREES]).unwrap();
        atomic_file::replace(&disk, Path::new("/data/trees.repaired"), &backup).unwrap();
        drop(store);

        let store = open(&disk).unwrap();
        assert_eq!(state(&store), (None, "old".to_owned()));
        store.run_migration_steps(&[CONVERT_TREES]).unwrap();
        assert_eq!(state(&store), (Some(DATA_FORMAT), "newer".to_owned()));
    }

    #[test]
    fn a_newer_format_is_refused() {
        let (disk, store) = old_directory();
        drop(store);
        write_format(&disk, Path::new(DIR), DATA_FORMAT + 1).unwrap();
        assert!(matches!(open(&disk), Err(StoreError::NewerFormat { .. })));
        let reader = Store::open_read_only(Arc::new(disk), Path::new(DIR));
        assert!(matches!(reader, Err(StoreError::NewerFormat { .. })));
    }
}
