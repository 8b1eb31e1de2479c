//! Tests of the content store on a real file system.

use std::assert_matches;

use super::*;

/// A time before all files, so that none is old.
const NOW: u64 = 0;

fn sample(n: u8, size: usize) -> Vec<u8> {
    (0..size).map(|at| (at / 1000) as u8 ^ n).collect()
}

fn add(store: &ContentStore, bytes: &[u8], now: u64) -> Result<ContentHashes, ContentError> {
    let mut incoming = store.add([now as u8; 8])?;
    bytes.chunks(70_000).try_for_each(|part| incoming.write(part))?;
    store.finish(incoming, now)
}

fn files(dir: &Path) -> usize {
    let count = |folder: &PathBuf| list_dir(folder).unwrap().len();
    list_dir(&dir.join("content")).unwrap().iter().map(count).sum()
}

/// C2 accepts: a file that is stored once, found again after a restart, and proved piece by piece.
#[test]
fn a_content_is_stored_once() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let bytes = sample(1, 3 << 20 | 5);
    let first = add(&store, &bytes, 1).unwrap();
    assert_eq!(add(&store, &bytes, 2).unwrap(), first);
    assert_eq!((files(dir.path()), store.room().0), (2, bytes.len() as u64));
    drop(store);
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let root = first.tree.root();
    let held = store.get(&first.content).unwrap();
    assert_eq!((&*held.tree, held.pin), (&first.tree, Pin::Person));
    for (n, piece) in bytes.chunks(CONTENT_PIECE_BYTES).enumerate() {
        assert_eq!(store.read_verified_pieces(&root, n as u32, 1).unwrap().as_deref(), Some(piece));
    }
    assert_eq!(store.read_verified_pieces(&root, 4, 2).unwrap(), None);
    assert_eq!(
        store.read_verified_pieces(&root, 2, 4).unwrap().as_deref(),
        Some(&bytes[2 << 20..])
    );
    assert!(store.verify(&first.content, &mut |_| {}).unwrap());
    store.forget(&first.content).unwrap();
    assert_eq!((files(dir.path()), store.room().0), (0, 0));
    assert_matches!(store.forget(&first.content), Err(ContentError::Absent(_)));
}

#[test]
fn an_interrupted_replacement_is_removed() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 1 << 20, NOW).unwrap();
    let content = add(&store, &sample(1, 100), 1).unwrap().content;
    fs::write(store.path(&content).with_extension("tree.7-0.djdns-partial"), "half").unwrap();
    drop(store);

    let store = ContentStore::open(dir.path(), 1 << 20, NOW).unwrap();
    assert!(store.get(&content).is_some());
    assert_eq!(files(dir.path()), 2);
}

/// C2 refuses: bytes that have changed on the disk, an empty file, and more than there is space for.
#[test]
fn changed_bytes_and_a_full_store_are_found() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 250_000, NOW).unwrap();
    assert_matches!(add(&store, b"", 1), Err(ContentError::Size));
    let [one, two] = [1, 2].map(|n| add(&store, &sample(n, 100_000), n.into()).unwrap().content);
    assert_matches!(add(&store, &sample(3, 100_000), 3), Err(ContentError::NoRoom { .. }));
    store.pin(&one, Pin::None).unwrap();
    store.pin(&two, Pin::None).unwrap();
    // The first is used again, so the second goes.
    store.read(&one, 5).unwrap();
    let three = add(&store, &sample(3, 100_000), 6).unwrap().content;
    assert!(store.get(&two).is_none() && store.get(&one).is_some());
    let path = store.path(&three);
    let file = File::options().write(true).open(path).unwrap();
    file_system::write_all_at(&file, b"!", 77).unwrap();
    drop(file);
    assert!(!store.verify(&three, &mut |_| {}).unwrap());
    assert_eq!(store.proved_piece(&three, 0, 7).unwrap(), None);
    assert!(store.get(&three).is_none(), "it is fetched again");
    assert_eq!(
        list_dir(&dir.path().join("content")).unwrap().iter().filter(|f| is_temp_file(f)).count(),
        0
    );
}

/// C2 refuses: to send a damaged piece, also if the piece was right when it was last sent.
#[test]
fn a_damaged_copy_is_not_served_and_keeps_its_pin() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let bytes = sample(1, 100_000);
    let ContentHashes { content, tree } = add(&store, &bytes, 1).unwrap();
    store.pin(&content, Pin::Copy).unwrap();
    assert_eq!(store.read_verified_pieces(&tree.root(), 0, 1).unwrap(), Some(bytes.clone()));

    fs::write(store.path(&content), sample(2, 100_000)).unwrap();
    assert!(store.read_verified_pieces(&tree.root(), 0, 1).is_err());
    store.demote(&content).unwrap();

    let partial = store.fetch(&content, tree).unwrap();
    assert!(partial.put(0, &bytes).unwrap());
    assert!(store.finish_fetch(&partial, Pin::None, 2).unwrap());
    assert_eq!(store.get(&content).unwrap().pin, Pin::Copy);
}

#[test]
fn adding_the_original_mends_a_content() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let bytes = sample(1, 100_000);
    let content = add(&store, &bytes, 1).unwrap().content;

    for is_missing in [false, true] {
        match is_missing {
            true => fs::remove_file(store.path(&content)).unwrap(),
            false => fs::write(store.path(&content), sample(2, 100_000)).unwrap(),
        }
        assert!(!store.verify(&content, &mut |_| {}).unwrap());

        add(&store, &bytes, 2).unwrap();
        assert!(store.verify(&content, &mut |_| {}).unwrap());
        assert_eq!((files(dir.path()), store.lost_pinned_contents().len()), (2, 0));
    }
}

/// C2 refuses: a download that displaces something above its own priority.
#[test]
fn a_download_displaces_nothing_above_itself() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 100, NOW).unwrap();
    let displaced_by = |pin: Pin| store.make_room_for(100, pin).is_ok();
    let stored_as = |pin: Pin| {
        let content = add(&store, &sample(1, 100), 1).unwrap().content;
        store.pin(&content, pin).unwrap();
        content
    };

    let result = stored_as(Pin::Task);
    assert!(!displaced_by(Pin::Person));
    store.forget(&result).unwrap();

    let withdrawn = stored_as(Pin::Copy);
    store.set_released_copies(BTreeSet::from([withdrawn]));
    assert!(!displaced_by(Pin::None) && displaced_by(Pin::Copy));

    let spare = stored_as(Pin::Copy);
    assert!(!displaced_by(Pin::Person));
    store.set_refetchable(spare, true);
    assert!(!displaced_by(Pin::Copy) && displaced_by(Pin::Person));
}

/// C3 accepts: pieces in any order, which are still there after an interruption.
#[test]
fn a_fetch_continues_after_an_interruption() {
    let [from, to] = [0, 1].map(|_| tempfile::tempdir().unwrap());
    let bytes = sample(9, 5 << 20);
    let source = ContentStore::open(from.path(), 10 << 20, NOW).unwrap();
    let ContentHashes { content, tree } = add(&source, &bytes, 1).unwrap();
    let store = ContentStore::open(to.path(), 10 << 20, NOW).unwrap();
    let piece = |n: u32| source.read_verified_pieces(&tree.root(), n, 1).unwrap().unwrap();
    let partial = store.fetch(&content, tree.clone()).unwrap();
    assert!(partial.put(3, &piece(3)).unwrap() && partial.put(0, &piece(0)).unwrap());
    partial.save().unwrap();
    assert!(partial.put(1, &piece(1)).unwrap());
    drop(partial);
    let store = ContentStore::open(to.path(), 10 << 20, NOW).unwrap();
    assert_eq!(store.unfinished(&content).as_ref(), Some(&tree));
    let partial = store.fetch(&content, tree.clone()).unwrap();
    assert_eq!(partial.pieces().bits(), [0b1001]);
    assert_eq!(partial.piece(3), Some(piece(3)));
    assert_eq!(partial.piece(1), None);
    assert!(!partial.put(1, &piece(2)).unwrap());
    [4, 1, 2].into_iter().for_each(|n| assert!(partial.put(n, &piece(n)).unwrap()));
    assert!(store.finish_fetch(&partial, Pin::None, 3).unwrap());
    assert!(store.verify(&content, &mut |_| {}).unwrap());
    store.sync(&content).unwrap();
    // The driver saves from time to time, on a thread that may be late.
    partial.save().unwrap();
    assert_eq!(files(to.path()), 2);
}

#[test]
fn a_content_is_pinned_by_two_at_the_same_time() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let content = add(&store, &sample(1, 100), 1).unwrap().content;
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let pins = [Pin::None, Pin::Copy].into_iter().cycle();
                pins.take(20).for_each(|pin| store.pin(&content, pin).unwrap());
            });
        }
    });
}

#[test]
fn what_was_not_synced_is_checked_after_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let open = || ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    for is_lost in [false, true] {
        let bytes = sample(3, 300_000);
        let mut digester = Digester::default();
        digester.update(&bytes);
        let ContentHashes { content, tree } = digester.finish().unwrap();
        let store = open();
        let partial = store.fetch(&content, tree).unwrap();
        assert!(partial.put(0, &bytes).unwrap());
        assert!(store.finish_fetch(&partial, Pin::None, 1).unwrap());
        if is_lost {
            file_system::write_all_at(&partial.file, &[0; 4096], 8192).unwrap();
        }
        drop(partial);
        assert_eq!(open().get(&content).is_some(), !is_lost);
        assert_eq!(files(dir.path()), if is_lost { 0 } else { 2 });
        let _ = store.forget(&content);
    }
}

/// C3 refuses: pieces that fit together and are not the content that the record names.
#[test]
fn a_false_record_is_found_in_the_end() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 10 << 20, NOW).unwrap();
    let mut digester = Digester::default();
    digester.update(b"these bytes");
    let tree = digester.finish().unwrap().tree;
    let partial = store.fetch(&Id::hash(&[b"others"]), tree).unwrap();
    assert!(partial.put(0, b"these bytes").unwrap());
    assert!(!store.finish_fetch(&partial, Pin::None, 1).unwrap());
    drop(partial);
    assert_eq!((files(dir.path()), store.room().0), (0, 0));
}
