//! The file `mail`, with the messages and tasks of agents (A1 to A6).
//!
//! It is a log like that of a page. Its last record with an id counts, and it is rewritten when most of it is out
//! of date. Its records are opaque.

use std::path::PathBuf;

use djdns_base::{id::Id, util::mutex::lock};

use crate::{
    Record, Store,
    files::MAIL,
    frame::FileHead,
    log::{WriteAheadLog, temp_path},
    read_only, read_records,
    report::{StoreError, io_error_context},
    scan::{LogScanner, SEQUENTIAL_READ_BYTES},
    verified::VerifiedPrefix,
};

/// Bytes of the log that may be out of date before it is rewritten, besides as many as it had then (choice).
const COMPACTION_SLACK_BYTES: u64 = 4 << 20;

/// The open log of messages and tasks.
#[derive(Debug)]
pub struct MailLog {
    log: WriteAheadLog,
    /// Its length when it was rewritten.
    compact_bytes: u64,
}

/// The page id in the head of the log.
fn mail_log_id() -> Id {
    Id::hash(&[b"djdns/1/mail"])
}

impl Store {
    /// Whether there is a log of messages.
    ///
    /// # Errors
    /// A disk error.
    pub fn has_mail(&self) -> Result<bool, StoreError> {
        let path = self.mail_path();
        self.disk.exists(&path).map_err(io_error_context("look for", &path))
    }

    /// Opens the log of messages, reads its records, and removes a change that was interrupted. Creates it if there is none.
    ///
    /// # Errors
    /// [`StoreError::Damaged`], or a disk error.
    pub fn open_mail(
        &self,
        nonce: [u8; 8],
        visit: &mut dyn FnMut(Record),
    ) -> Result<MailLog, StoreError> {
        let path = self.mail_path();
        if !self.has_mail()? {
            return self.rewrite_mail(nonce, std::iter::empty());
        }
        let mut scan = LogScanner::open(&*self.disk, &path, &mail_log_id(), SEQUENTIAL_READ_BYTES)?;
        read_records(&mut scan, |_, record| visit(record))?;
        let (log, opened) = WriteAheadLog::open(
            &*self.disk,
            &path,
            &mail_log_id(),
            None,
            VerifiedPrefix::default(),
            &mut |_| {},
        )?;
        if opened.torn_bytes > 0 {
            read_only::ignore_read_only_error(log.truncate_to_end(&*self.disk))?;
        }
        Ok(MailLog { log, compact_bytes: 0 })
    }

    /// Reads the log of messages, and checks every byte. Returns the length without a change that is being written.
    pub(crate) fn verify_mail_log(&self) -> Result<u64, StoreError> {
        let mut scan = LogScanner::open(
            &*self.disk,
            &self.mail_path(),
            &mail_log_id(),
            SEQUENTIAL_READ_BYTES,
        )?;
        read_records(&mut scan, |_, _| {})?;
        Ok(scan.position().offset)
    }

    /// Appends records durably, as one change.
    ///
    /// # Errors
    /// [`StoreError`]. Nothing is changed then.
    pub fn append_mail(&self, mail: &mut MailLog, records: &[Record]) -> Result<(), StoreError> {
        mail.log.append(&*self.disk, records)
    }

    /// Replaces the log of messages, atomically and durably.
    ///
    /// # Errors
    /// [`StoreError`]. The old log remains.
    pub fn rewrite_mail(
        &self,
        nonce: [u8; 8],
        records: impl IntoIterator<Item = Record>,
    ) -> Result<MailLog, StoreError> {
        let _one_at_a_time = lock(&self.require_writer()?.structure);
        let path = self.mail_path();
        let new = temp_path(&self.dir);
        let head = FileHead { page: mail_log_id(), nonce };
        let written =
            WriteAheadLog::create(&*self.disk, &new, head, records).and_then(|(log, _)| {
                self.disk.rename(&new, &path).map_err(io_error_context("replace", &path))?;
                Ok(log)
            });
        if written.is_err() {
            // Frees the space on a full disk.
            let _ = self.disk.remove(&new);
        }
        let log = written?.with_path(path);
        self.disk.sync_dir(&self.dir).map_err(io_error_context("sync", &self.dir))?;
        let compact_bytes = log.end().offset;
        Ok(MailLog { log, compact_bytes })
    }

    fn mail_path(&self) -> PathBuf {
        self.dir.join(MAIL.name)
    }
}

impl MailLog {
    /// Whether it should be rewritten.
    pub fn is_mostly_old(&self) -> bool {
        self.log.end().offset > 2 * self.compact_bytes + COMPACTION_SLACK_BYTES
    }
}

#[cfg(test)]
mod tests {
    use std::{path::Path, sync::Arc};

    use super::*;
    use crate::{
        disk::Access,
        fake::{FakeDisk, Survival},
        files::AGENTS,
    };

    fn open(disk: &FakeDisk) -> Store {
        Store::open(Arc::new(disk.clone()), Path::new("/data"), "test", &mut |_| {}).unwrap().0
    }

    fn record(n: u8) -> Record {
        Record { kind: n, id: Id::hash(&[&[n]]), bytes: vec![n; 10] }
    }

    fn read(store: &Store) -> (MailLog, Vec<Record>) {
        let mut records = Vec::new();
        let log = store.open_mail([1; 8], &mut |record| records.push(record)).unwrap();
        (log, records)
    }

    #[test]
    fn acknowledged_mail_survives_a_crash() {
        let disk = FakeDisk::new();
        let store = open(&disk);
        assert!(!store.has_mail().unwrap());
        let (mut log, none) = read(&store);
        assert_eq!(none, []);
        store.append_mail(&mut log, &[record(1), record(2)]).unwrap();
        store.append_mail(&mut log, &[record(3)]).unwrap();
        drop(store);
        for survival in Survival::all() {
            let store = open(&disk.reboot(survival));
            assert_eq!(read(&store).1, [1, 2, 3].map(record), "{survival:?}");
        }
        let store = open(&disk);
        let mut log = store.rewrite_mail([2; 8], [record(3)]).unwrap();
        store.append_mail(&mut log, &[record(4)]).unwrap();
        assert_eq!(read(&store).1, [3, 4].map(record));
    }

    #[test]
    fn damaged_agents_are_not_replaced_silently() {
        let disk = FakeDisk::new();
        let store = open(&disk);
        assert_eq!(*store.load_secret(AGENTS).unwrap(), b"");
        store.save_restriction(AGENTS, b"keys").unwrap();
        assert_eq!(*store.load_secret(AGENTS).unwrap(), b"keys");
        let file = store.disk.open(Path::new("/data/agents"), Access::Write).unwrap();
        file.write_at(41, b"x").unwrap();
        assert!(store.load_secret(AGENTS).is_err());
    }
}
