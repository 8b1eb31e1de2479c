//! Tests that a log is not mistaken for another log. `tests/store.rs` tests the public interface.

use std::assert_matches;

use super::{fake::FakeDisk, *};

/// A store with one page, whose log has one record.
fn store_with(page: &Id, record: &[u8]) -> Store {
    let disk = Arc::new(FakeDisk::new());
    let (store, _) = Store::open(disk, Path::new("/data"), "a test", &mut |_| {}).unwrap();
    store.found(page, [1; 8], [Record::unnamed(1, record.to_vec())]).unwrap();
    store
}

#[test]
fn a_log_is_read_only_under_its_page_id() {
    let page = Id::hash(&[b"page"]);
    let store = store_with(&page, b"one");
    let fault = |id: &Id| {
        let scan = LogScanner::open(&*store.disk, &store.log_path(&page), id, 1024);
        scan.err().map(|fault| fault.what)
    };
    assert_eq!(fault(&page), None);
    assert_eq!(fault(&Id::ZERO), Some(FaultKind::OtherPage(page)));
}

#[test]
fn a_checkpoint_fits_no_other_log_of_equal_length() {
    let page = Id::hash(&[b"page"]);
    let own = store_with(&page, b"one");
    let other = store_with(&page, b"two");
    assert_eq!(own.bytes(&page), other.bytes(&page));

    let mark = own.read_after(&page, None, &mut |_| {}).unwrap();
    assert!(own.read_after(&page, Some(&mark), &mut |_| {}).is_ok());
    let read = other.read_after(&page, Some(&mark), &mut |_| {});
    assert_matches!(read, Err(StoreError::Damaged(fault)) if fault.what == FaultKind::Content);
}
