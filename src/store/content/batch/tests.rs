//! Tests of batches, with a crash at every step.

use std::assert_matches;
use std::fs;

use djdns_content::tree::Digester;

use super::*;
use crate::{
    content::{is_temp_file, list_dir},
    fake::{FakeDisk, Operation, Survival},
};

fn stage(
    store: &ContentStore,
    batch: &mut StagedFileBatch,
    seed: u8,
    bytes: &[u8],
) -> Result<Id, ContentError> {
    let mut incoming = store.add([seed; 8])?;
    incoming.write(bytes)?;
    Ok(store.stage(batch, incoming, 0)?.content)
}

fn leftovers(store: &ContentStore) -> usize {
    list_dir(&store.dir).unwrap().iter().filter(|path| is_temp_file(path)).count()
}

/// A disk with two files that are written but not synced, and their hashes.
fn written(disk: FakeDisk) -> (FakeDisk, Vec<PendingMove>, Vec<Id>) {
    let mut moves = Vec::new();
    let mut hashes = Vec::new();
    disk.create_dir(Path::new("/content")).unwrap();
    for n in 1..=2u8 {
        let mut digester = Digester::default();
        digester.update(&[n; 100]);
        let ContentHashes { content, tree } = digester.finish().unwrap();
        let from = PathBuf::from(format!("/content/new-{n}"));
        disk.open(&from, Access::Create).unwrap().write_at(0, &[n; 100]).unwrap();
        let name = content.to_string();
        let to = Path::new("/content").join(&name[..2]).join(&name);
        moves.push(PendingMove { from, to, tree: encode_tree(&tree, Pin::Person) });
        hashes.push(content);
    }
    (disk, moves, hashes)
}

/// Copies a folder of the disk to a real folder, where the store can open it.
fn copy(disk: &FakeDisk, from: &Path, to: &Path) {
    for name in disk.list(from).unwrap() {
        let from = from.join(&name);
        let to = to.join(&name);
        if disk.list(&from).is_ok() {
            fs::create_dir(&to).unwrap();
            copy(disk, &from, &to);
        } else {
            fs::write(to, disk.bytes(&from)).unwrap();
        }
    }
}

/// C2 accepts: after a crash at any step a file is whole or absent, and every file that was reported as stored is whole.
#[test]
fn a_crash_loses_no_stored_file() {
    crash_at_every_step(FakeDisk::new);
}

#[test]
fn a_crash_on_windows_loses_no_stored_file() {
    crash_at_every_step(FakeDisk::with_windows_rules);
}

fn crash_at_every_step(new_disk: fn() -> FakeDisk) {
    for step in 0.. {
        let (disk, moves, hashes) = written(new_disk());
        disk.crash_at(step, 7);
        let is_stored = move_into_place(&disk, Path::new("/content"), &moves).is_ok();
        for survival in Survival::all() {
            let dir = tempfile::tempdir().unwrap();
            copy(&disk.reboot(survival), Path::new("/"), dir.path());
            let store = ContentStore::open(dir.path(), 1000, 0).unwrap();
            for content in &hashes {
                let found = store.get(content).map(|stored| stored.pin);
                let is_whole =
                    found == Some(Pin::Person) && store.verify(content, &mut |_| {}).unwrap();
                assert!(is_whole || found.is_none() && !is_stored, "step {step}, {survival:?}");
            }
            assert_eq!(leftovers(&store), 0, "step {step}, {survival:?}");
        }
        if is_stored {
            assert!(step > 10, "the crashes did not reach the batch");
            return;
        }
        assert!(disk.has_crashed(), "step {step} was refused");
    }
}

#[test]
fn a_full_disk_leaves_no_trees_behind() {
    let (disk, moves, _) = written(FakeDisk::new());
    disk.set_space(Some(disk.used() + moves[0].tree.len() + 1));
    let settled = move_into_place(&disk, Path::new("/content"), &moves);
    assert_matches!(settled, Err(ContentError::DiskFull));
    assert_eq!(disk.list(Path::new("/content")).unwrap(), ["new-1", "new-2"]);
    assert!(!disk.operations().iter().any(|done| matches!(done, Operation::Rename(..))));
}

#[test]
fn files_are_listed_only_after_their_commit() {
    let dir = tempfile::tempdir().unwrap();
    let store = ContentStore::open(dir.path(), 250, 0).unwrap();
    let mut batch = StagedFileBatch::default();
    stage(&store, &mut batch, 1, &[9; 100]).unwrap();
    drop(batch);
    assert_eq!((store.room().0, leftovers(&store)), (0, 0));

    let mut batch = StagedFileBatch::default();
    let one = stage(&store, &mut batch, 1, &[1; 100]).unwrap();
    assert_eq!(stage(&store, &mut batch, 2, &[1; 100]).unwrap(), one);
    let two = stage(&store, &mut batch, 3, &[2; 100]).unwrap();
    assert!(store.get(&one).is_none());
    let third = stage(&store, &mut batch, 4, &[3; 100]);
    assert_matches!(third, Err(ContentError::NoRoom { wanted: 100, held: 200, .. }));
    assert_eq!(leftovers(&store), 0);
    let store = ContentStore::open(dir.path(), 250, 0).unwrap();
    assert!([one, two].iter().all(|content| store.verify(content, &mut |_| {}).unwrap()));
}
