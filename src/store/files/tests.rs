//! Tests of the table of files, and of what the ledger does while a process runs.

use std::assert_matches;
use std::{path::Path, sync::Arc};

use djdns_base::limits::NOTE_BYTES_MAX;

use super::*;
use crate::{
    Store, StoreError,
    fake::{FakeDisk, Survival},
    files::{AGENTS, SERVICES},
};

fn open(disk: &FakeDisk) -> Store {
    let opened = Store::open(Arc::new(disk.clone()), Path::new("/data"), "a test", &mut |_| {});
    let (store, _) = opened.unwrap();
    assert_eq!(store.check_files(), []);
    store
}

#[test]
fn paths_find_their_declarations() {
    let class = |path| FileSpec::for_path(path).map(|file| file.class);
    assert_eq!(class("pages/ab/log"), Some(FileClass::Data));
    assert_eq!(class("sites/versions"), Some(FileClass::Choice));
    assert_eq!(class("index/blobs/7"), Some(FileClass::Cache));
    assert_eq!(class("anchors.damaged-2"), Some(FileClass::Other));
    assert_eq!(class("pages/ab/other"), None);
}

#[test]
fn damage_is_mended_from_memory() {
    let disk = FakeDisk::new();
    let path = Path::new("/data/name-keys");
    let store = open(&disk);
    store.save(NAME_KEYS, b"keys").unwrap();
    let sound = disk.bytes(path);
    disk.set_bytes(path, b"garbage");
    assert_eq!(
        store.check_files(),
        [FileNotice::Rewritten("name-keys".to_owned(), FileLossKind::Damaged)]
    );
    assert_eq!((disk.bytes(path), store.lost_files()), (sound, Vec::new()));
    assert_eq!(disk.bytes(Path::new("/data/name-keys.damaged-1")), b"garbage");
}

#[test]
fn a_damaged_secret_is_never_overwritten() {
    let disk = FakeDisk::new();
    let path = Path::new("/data/agents");
    open(&disk).save(AGENTS, b"keys").unwrap();
    disk.set_bytes(path, b"garbage");
    let store = open(&disk);
    assert_eq!(store.load_secret(AGENTS).unwrap_err().loss, FileLossKind::Damaged);
    assert!(store.save(AGENTS, b"new").is_err());
    assert_eq!(disk.bytes(path), b"garbage");
    store.reset_lost_file(AGENTS).unwrap();
    store.save(AGENTS, b"new").unwrap();
    assert_eq!(disk.bytes(Path::new("/data/agents.damaged-1")), b"garbage");
}

#[test]
fn a_change_waits_in_memory_for_disk_space() {
    let disk = FakeDisk::new();
    let store = open(&disk);
    store.save(SERVICES, b"shared").unwrap();
    disk.set_space(Some(0));
    assert!(store.save(SERVICES, b"restricted").is_err());
    store.save_later(SERVICES, b"restricted");
    assert_eq!(
        (store.load(SERVICES), store.save_pending()),
        (b"restricted".to_vec(), vec![SERVICES])
    );
    disk.set_space(None);
    assert!(store.save_pending().is_empty());
    drop(store);
    assert_eq!(open(&disk).load(SERVICES), b"restricted");
}

/// A full disk with a list of services, and its store.
fn fill_disk() -> (FakeDisk, Store) {
    let disk = FakeDisk::new();
    let store = open(&disk);
    store.save(SERVICES, b"films wiki").unwrap();
    disk.set_space(Some(0));
    (disk, store)
}

#[test]
fn a_choice_is_replaced_on_a_full_disk() {
    let (disk, store) = fill_disk();
    store.save(SERVICES, b"wiki").unwrap();
    store.save(SERVICES, b"").unwrap();
    for survival in Survival::all() {
        assert_eq!(open(&disk.reboot(survival)).load(SERVICES), b"");
    }
}

#[test]
fn a_crash_on_a_full_disk_damages_no_choice() {
    for operation in 0.. {
        let (disk, store) = fill_disk();
        disk.crash_at(operation, 20);
        let is_saved = store.save(SERVICES, b"wiki").is_ok();
        for survival in Survival::all() {
            let found = open(&disk.reboot(survival)).load(SERVICES);
            assert!(found == b"wiki" || found == b"films wiki" && !is_saved, "{operation}");
        }
        if !disk.has_crashed() {
            break;
        }
    }
}

#[test]
fn only_a_restriction_may_grow_on_a_full_disk() {
    let (disk, store) = fill_disk();
    disk.set_space(Some(disk.used()));
    assert!(store.save(SERVICES, b"films and wiki").is_err());
    store.save_restriction(SERVICES, b"films and wiki").unwrap();
    drop(store);
    assert_eq!(open(&disk).load(SERVICES), b"films and wiki");
}

#[test]
fn a_file_has_a_limit_and_read_only_readers() {
    let disk = FakeDisk::new();
    let store = open(&disk);
    let most = NOTE_BYTES_MAX - atomic_file::HEAD_BYTES;
    store.save(PEERS, &vec![7; most]).unwrap();
    assert_matches!(store.save(PEERS, &vec![7; most + 1]), Err(StoreError::NoteTooLarge(_)));

    let reader = Store::open_read_only(Arc::new(disk), Path::new("/data")).unwrap();
    assert_eq!(reader.load(PEERS).len(), most);
    assert_matches!(reader.save(PEERS, b""), Err(StoreError::ReadOnly));
}
