//! What the store's tests share: pages, records, and a store on a disk in memory.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use djdns_base::id::Id;
use djdns_store::{
    Cursor, Notice, Record, Store, StoreError,
    disk::RealDisk,
    fake::{FakeDisk, Operation},
};

/// The data directory on a disk in memory.
pub const DIR: &str = "/data";
pub const NONCE: [u8; 8] = *b"a nonce!";

/// The rules that a disk in memory follows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rules {
    Posix,
    Windows,
}

impl Rules {
    pub fn disk(self) -> FakeDisk {
        match self {
            Rules::Posix => FakeDisk::new(),
            Rules::Windows => FakeDisk::with_windows_rules(),
        }
    }
}

/// A point at which a disk crashes.
#[derive(Debug)]
pub struct Crash {
    pub rules: Rules,
    /// The number of the operation.
    pub at: usize,
    pub operation: Operation,
    /// The bytes of a write that reach the disk.
    pub bytes: usize,
}

impl Crash {
    /// Every crash during `run`, under both sets of rules. `run` returns whether all of its calls succeeded.
    ///
    /// A small write is torn at every byte. The rules do not differ in that, so under the rules of Windows it is torn only at
    /// three points.
    pub fn all(run: impl Fn(&FakeDisk) -> bool) -> Vec<Crash> {
        let mut crashes = Vec::new();
        for rules in [Rules::Posix, Rules::Windows] {
            let disk = rules.disk();
            assert!(run(&disk), "a call is refused under the rules of {rules:?}");
            for (at, operation) in disk.operations().into_iter().enumerate() {
                let points = match (&operation, rules) {
                    (&Operation::Write(length @ 1001..), Rules::Posix) => vec![4096, length],
                    (&Operation::Write(1001..), Rules::Windows) => vec![4096],
                    (&Operation::Write(length), Rules::Posix) => (0..=length).collect(),
                    (&Operation::Write(length), Rules::Windows) => vec![0, length / 2, length],
                    _ => vec![0],
                };
                let crash = |bytes| Crash { rules, at, operation: operation.clone(), bytes };
                crashes.extend(points.into_iter().map(crash));
            }
        }
        crashes
    }

    /// An empty disk that will crash at this point.
    pub fn disk(&self) -> FakeDisk {
        let disk = self.rules.disk();
        disk.crash_at(self.at, self.bytes);
        disk
    }
}

/// The page of this name.
pub fn page(name: &str) -> Id {
    Id::hash(&[b"page", name.as_bytes()])
}

/// A record that is found by the id of its text.
pub fn named(text: &str) -> Record {
    Record { kind: 2, id: id_of(text), bytes: text.as_bytes().to_vec() }
}

pub fn id_of(text: &str) -> Id {
    Id::hash(&[text.as_bytes()])
}

/// A record that is only read in its turn.
pub fn content(text: &str) -> Record {
    Record::unnamed(1, text.as_bytes().to_vec())
}

pub fn log_path(dir: &Path, page: &Id) -> PathBuf {
    dir.join("pages").join(page.to_string()).join("log")
}

pub fn try_open(disk: &FakeDisk) -> Result<(Store, Vec<Notice>), StoreError> {
    Store::open(Arc::new(disk.clone()), Path::new(DIR), "a test", &mut |_| {})
}

/// Opens the store on a disk in memory.
pub fn open(disk: &FakeDisk) -> (Store, Vec<Notice>) {
    try_open(disk).expect("the store opens")
}

/// Opens the store in a real directory.
pub fn open_real(dir: &Path) -> (Store, Vec<Notice>) {
    Store::open(Arc::new(RealDisk), dir, "a test", &mut |_| {}).expect("the store opens")
}

/// Everything that is stored for a page, in order.
pub fn try_read(store: &Store, page: &Id) -> Result<Vec<Record>, StoreError> {
    let mut records = Vec::new();
    store.read(page, Cursor::START, &mut |record| records.push(record))?;
    Ok(records)
}

pub fn read(store: &Store, page: &Id) -> Vec<Record> {
    try_read(store, page).expect("the page reads")
}
