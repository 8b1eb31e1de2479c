//! Rebuilds the tree of a content from its bytes, so that damage of the tree does not cost the content.

use std::{
    fs::{self, File},
    io::Read,
    path::{Path, PathBuf},
};

use djdns_base::id::Id;
use djdns_content::{
    limits::CONTENT_PIECE_BYTES,
    tree::{Digester, Tree},
};

use super::{ContentError, Pin, hash_file, read_tree, write_tree};

/// The content that a file is named after, if the file has no tree that fits its size.
pub(super) fn content_id_if_tree_missing(file: &Path) -> Option<Id> {
    let content = Id::from_hex(file.file_name()?.to_str()?)?;
    let size = fs::metadata(file).ok()?.len();
    let tree = read_tree(&file.with_extension("tree"));
    (!tree.is_ok_and(|(tree, ..)| tree.size() == size)).then_some(content)
}

/// Rebuilds the lost trees of the contents among these files, and returns the trees' files. The contents are pinned, since
/// it is unknown whether a person wanted them.
pub(super) fn rebuild_lost_trees(files: &[PathBuf]) -> Vec<PathBuf> {
    let rebuild = |file: &PathBuf| {
        rebuild_tree(file, &content_id_if_tree_missing(file)?, Pin::Person)
            .map(|_| file.with_extension("tree"))
    };
    files.iter().filter_map(rebuild).collect()
}

/// Writes the tree of a file again, if the file has the right bytes.
pub(super) fn rebuild_tree(file: &Path, content: &Id, pin: Pin) -> Option<Tree> {
    let mut opened = File::open(file).ok()?;
    let mut digester = Digester::default();
    let mut piece = vec![0; CONTENT_PIECE_BYTES];
    while let count @ 1.. = opened.read(&mut piece).ok()? {
        digester.update(&piece[..count]);
    }
    let tree = digester.finish().filter(|digested| digested.content == *content)?.tree;
    write_tree(file, &tree, pin).ok()?;
    tracing::warn!(content = %content.short(), "the lost list of a stored file's pieces was rebuilt");
    Some(tree)
}

/// Whether a whole content is still right after a crash, if it was not synced before. Else it is removed.
pub(super) fn verify_after_crash(whole: &Path, content: &Id) -> Result<bool, ContentError> {
    let have = whole.with_extension("have");
    if !have.exists() {
        return Ok(true);
    }
    let is_right = hash_file(whole, &mut |_| {})? == *content;
    let lost = [have, whole.to_owned(), whole.with_extension("tree")];
    lost.iter().take(if is_right { 1 } else { 3 }).for_each(|file| drop(fs::remove_file(file)));
    Ok(is_right)
}
