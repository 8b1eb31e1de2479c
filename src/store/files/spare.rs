//! Replaces a small file on a full disk, so that its owner can still close a service or revoke a secret.
//!
//! A new file needs free space, and overwriting a file in place does not survive a crash. So the new bytes first go to `spare`, a file
//! whose space was taken in advance, and then over the old bytes. The next start completes an interrupted write from there.
//!
//! A file system that copies on write needs free space even for that. There `spare` is deleted to make some.

use std::{io, path::Path};

use djdns_base::id::Id;
use zeroize::Zeroizing;

use super::{FileFormat, FileSpec, SPARE};
use crate::{
    atomic_file,
    atomic_file::Magic,
    disk::{Access, Disk},
};

/// Begins the note of a write, which follows its length. The note has the file's name, a newline, and the file's bytes.
const NOTE_MAGIC: Magic = *b"djdnssp1";
const LENGTH_BYTES: usize = 4;

/// By how much `spare` is larger than the largest file that it is for (choice: a hundred further shares or secrets).
const MARGIN_BYTES: usize = 32 << 10;
/// The largest `spare` (choice: only the lists of music players grow larger).
const BYTES_MAX: usize = 1 << 20;

/// Takes the space for a write of `file_bytes`, unless `spare` has it.
pub(super) fn allocate(disk: &dyn Disk, dir: &Path, file_bytes: usize) -> io::Result<()> {
    let wanted = (file_bytes + MARGIN_BYTES).next_multiple_of(MARGIN_BYTES / 2).min(BYTES_MAX);
    let path = dir.join(SPARE.name);
    let access = if disk.exists(&path)? { Access::Write } else { Access::Create };
    let spare = disk.open(&path, access)?;
    let length = spare.length()?;
    if length >= wanted as u64 {
        return Ok(());
    }

    let written = spare.write_at(length, &make_filler(wanted)[length as usize..]);
    written.and_then(|()| spare.sync()).inspect_err(|_| drop(spare.truncate(length)))
}

/// Replaces all bytes of a file that has a checksum, durably and without free space. Returns whether that has worked.
pub(super) fn replace(disk: &dyn Disk, dir: &Path, file: &FileSpec, bytes: &[u8]) -> bool {
    let Err(error) = write_through_spare(disk, dir, file, bytes) else { return true };
    tracing::debug!("cannot overwrite `{}` in place: {error}", file.name);

    let is_replaced = disk.remove(&dir.join(SPARE.name)).is_ok()
        && atomic_file::replace(disk, &dir.join(file.name), bytes).is_ok();
    // The next check of the files tries again.
    let _ = allocate(disk, dir, bytes.len());
    is_replaced
}

/// Completes a [`replace`] that a crash has interrupted.
pub(crate) fn complete_write(disk: &dyn Disk, dir: &Path) -> io::Result<()> {
    let Some(note) = read_note(disk, &dir.join(SPARE.name))? else { return Ok(()) };
    let mut parts = note.splitn(2, |byte| *byte == b'\n');
    let file = parts.next().and_then(|name| FileSpec::for_path(str::from_utf8(name).ok()?));

    // An intact file has either the new bytes, or the old ones of a change that was never reported as done.
    if let Some((file, bytes)) = file.zip(parts.next())
        && let path = dir.join(file.name)
        && let FileFormat::Framed(magic) = &file.format
        && matches!(atomic_file::read(disk, &path, magic), Ok(None))
    {
        overwrite(disk, &path, bytes)?;
    }
    write_to_spare(disk, dir, &make_filler(LENGTH_BYTES + atomic_file::HEAD_BYTES + note.len()))
}

fn write_through_spare(
    disk: &dyn Disk,
    dir: &Path,
    file: &FileSpec,
    bytes: &[u8],
) -> io::Result<()> {
    let note = Zeroizing::new([file.name.as_bytes(), b"\n", bytes].concat());
    let framed = Zeroizing::new(atomic_file::add_header(&NOTE_MAGIC, &note));
    let record = Zeroizing::new([&(framed.len() as u32).to_le_bytes()[..], &framed].concat());

    write_to_spare(disk, dir, &record)?;
    overwrite(disk, &dir.join(file.name), bytes)?;
    // The note may have secrets, and must not mend later damage with outdated bytes.
    write_to_spare(disk, dir, &make_filler(record.len()))
}

fn write_to_spare(disk: &dyn Disk, dir: &Path, bytes: &[u8]) -> io::Result<()> {
    let spare = disk.open(&dir.join(SPARE.name), Access::Write)?;
    spare.write_at(0, bytes)?;
    spare.sync()
}

fn overwrite(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = disk.open(path, Access::Write)?;
    let length = file.length()?;
    let (head, tail) = bytes.split_at(bytes.len().min(length as usize));

    // Only growth can need space. It comes first, so that its failure leaves the old bytes whole.
    if !tail.is_empty() {
        file.write_at(length, tail).inspect_err(|_| drop(file.truncate(length)))?;
    }
    file.write_at(0, head)?;
    file.truncate(bytes.len() as u64)?;
    file.sync()
}

fn read_note(disk: &dyn Disk, path: &Path) -> io::Result<Option<Zeroizing<Vec<u8>>>> {
    if !disk.exists(path)? {
        return Ok(None);
    }
    let spare = disk.open(path, Access::Read)?;
    let mut length = [0; LENGTH_BYTES];
    spare.read_at(0, &mut length)?;
    let length = u32::from_le_bytes(length);
    if u64::from(length) > spare.length()? {
        return Ok(None);
    }

    let mut framed = Zeroizing::new(vec![0; length as usize]);
    spare.read_at(LENGTH_BYTES as u64, &mut framed)?;
    let note = atomic_file::verify_and_strip_header(&framed, &NOTE_MAGIC);
    Ok(note.map(|note| Zeroizing::new(note.to_vec())))
}

/// Bytes that no file system can compress.
fn make_filler(length: usize) -> Vec<u8> {
    (0_u32..).flat_map(|count| *Id::hash(&[&count.to_le_bytes()]).as_bytes()).take(length).collect()
}
