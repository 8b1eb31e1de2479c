//! Tests that the file operations of every system pass.

use std::assert_matches;
use std::{fs::TryLockError, time::UNIX_EPOCH};

use super::*;

#[test]
fn no_way_of_renaming_replaces_a_file() {
    for rename in [rename_new, reserve_and_rename] {
        let dir = tempfile::tempdir().unwrap();
        let [one, two, to] = ["one", "two", "to"].map(|name| dir.path().join(name));
        assert_eq!(rename(&one, &to).unwrap_err().kind(), ErrorKind::NotFound);
        assert!(!to.exists(), "the empty file is removed");
        fs::write(&one, "one").unwrap();
        fs::write(&two, "two").unwrap();
        rename(&one, &to).unwrap();
        assert_eq!(rename(&two, &to).unwrap_err().kind(), ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&to).unwrap(), b"one");
    }
}

#[test]
fn only_a_busy_file_is_retried_and_not_forever() {
    let run = |failures: usize, kind: ErrorKind| {
        let mut errors = std::iter::repeat_n(kind, failures);
        let mut waited = Duration::ZERO;
        let operation = || errors.next().map_or(Ok(()), |kind| Err(kind.into()));
        let is_busy = |error: &io::Error| error.kind() == ErrorKind::PermissionDenied;
        let result = retry(operation, is_busy, |pause| waited += pause);
        (result.map_err(|error| error.kind()), waited)
    };
    assert_eq!(run(3, ErrorKind::PermissionDenied), (Ok(()), Duration::from_millis(7)));
    assert_eq!(run(3, ErrorKind::NotFound), (Err(ErrorKind::NotFound), Duration::ZERO));
    let (result, waited) = run(usize::MAX, ErrorKind::PermissionDenied);
    assert_eq!(result, Err(ErrorKind::ResourceBusy));
    assert!((BUSY_FILE_TIMEOUT..BUSY_FILE_TIMEOUT + BUSY_FILE_PAUSE_MAX).contains(&waited));
}

#[test]
fn a_locked_file_can_still_be_read() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("lock");
    fs::write(&path, "the holder").unwrap();
    let [first, second] = [(); 2].map(|()| File::open(&path).unwrap());
    try_lock(&first).unwrap();
    assert_matches!(try_lock(&second), Err(TryLockError::WouldBlock));
    // An older daemon that still runs has locked the file in this way.
    assert_matches!(second.try_lock(), Err(TryLockError::WouldBlock));
    assert_eq!(fs::read(&path).unwrap(), b"the holder");
}

#[test]
fn pieces_are_written_and_read_in_any_order() {
    let file = tempfile::tempfile().unwrap();
    allocate(&file, 8).unwrap();
    write_all_at(&file, b"end", 5).unwrap();
    write_all_at(&file, b"a", 1).unwrap();
    let mut buffer = [9; 10];
    assert_eq!(read_at(&file, &mut buffer, 0).unwrap(), 8);
    assert_eq!(buffer[..8], *b"\0a\0\0\0end");
    assert_eq!(read_at(&file, &mut buffer, 20).unwrap(), 0);
    assert_eq!(read_exact_at(&file, &mut buffer, 0).unwrap_err().kind(), ErrorKind::UnexpectedEof);
}

#[test]
fn closed_files_and_directories_are_synced() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("file");
    fs::write(&path, "bytes").unwrap();
    assert!(free_bytes(&path).unwrap() > 0 && free_bytes(dir.path()).unwrap() > 0);
    let file = open_to_sync(&path).unwrap();
    let before = stamp(&file).unwrap();
    let written = modified_at(&file.metadata().unwrap());
    file.set_modified(UNIX_EPOCH + Duration::from_secs(1_000_000_000)).unwrap();
    sync_data(&file).unwrap();
    sync_dir(dir.path()).unwrap();
    assert_eq!(sync_dir(&dir.path().join("none")).unwrap_err().kind(), ErrorKind::NotFound);
    assert_ne!(stamp(&file).unwrap(), before);
    assert_eq!(modified_at(&file.metadata().unwrap()), 1_000_000_000);
    assert!(changed_at(&path).unwrap().0 >= written);
}
