//! Finds music in folders, and sorts it into albums.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{
    tags::{self, Refusal, Tags},
    walk::{self, Candidate, Walk},
};
use crate::client::{Client, ClientError, Result};

/// A file with its tags.
pub struct TaggedFile {
    pub path: PathBuf,
    pub tags: Tags,
}

/// Finds the music at these paths, by album.
pub fn collect(client: &Client, paths: &[PathBuf]) -> Result<Vec<Vec<TaggedFile>>> {
    let mut albums = BTreeMap::<_, Vec<TaggedFile>>::new();
    for mut file in find(client, paths)? {
        let folder = album_folder(&file.path);
        if file.tags.album.is_empty() && !paths.contains(&file.path) {
            let name = folder.file_name().map(|name| name.to_string_lossy().into_owned());
            file.tags.album = tags::plain(&name.unwrap_or_default());
        }
        let album = (file.tags.album_artist.clone(), file.tags.album.clone(), folder);
        albums.entry(album).or_default().push(file);
    }
    let mut albums: Vec<Vec<TaggedFile>> = albums.into_values().collect();
    for files in &mut albums {
        files.sort_by_key(|file| (file.tags.disc, file.tags.side, file.tags.number));
    }
    Ok(albums)
}

/// Finds the music at these paths, and reads its tags. Every file comes once. Notes name the music that is left out.
pub fn find(client: &Client, paths: &[PathBuf]) -> Result<Vec<TaggedFile>> {
    let Walk { files, mut left_out, .. } = Walk::of(paths)?;
    let (mut progress, count) = (client.progress(), files.len() as u64);
    let (mut found, mut errors) = (Vec::new(), Vec::new());
    for (n, Candidate { path, is_named }) in files.into_iter().enumerate() {
        progress.tell("reading tags", n as u64, count);
        match tags::read(&path) {
            Ok(tags) => found.push(TaggedFile { path, tags }),
            Err(Refusal::Unsupported(why)) if !is_named => left_out.push((path, why)),
            Err(why) => errors.push(format!("{}: {why}", path.display())),
        }
    }
    drop(progress);
    left_out.sort();
    for (path, why) in &left_out {
        client.note(format!("warning: {} is left out: {why}", path.display()));
    }
    if !errors.is_empty() {
        return Err(ClientError::refused(format!(
            "nothing was added, because some files cannot be read. Repair or remove them:\n{}",
            errors.join("\n")
        )));
    }
    if found.is_empty() {
        return Err(ClientError::not_found(format!(
            "no supported music files were found\ndjdns reads {}",
            tags::FORMATS
        )));
    }
    for TaggedFile { path, .. } in found.iter().filter(|file| file.tags.is_damaged) {
        client.note(format!(
            "warning: the tags of {} are damaged, so its name is used as its title",
            path.display()
        ));
    }
    Ok(found)
}

/// Reads a file as [`find`] would in its folder, without notes. `None` if it would not be taken.
pub fn read_quietly(path: &Path) -> Option<TaggedFile> {
    let tags = walk::is_called_music(path).then(|| tags::read(path))?.ok()?;
    Some(TaggedFile { path: path.to_owned(), tags })
}

/// The path without links, by which a file is known again.
fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| path.to_owned())
}

/// The folder of an album. Its discs may lie in folders of their own.
pub fn album_folder(file: &Path) -> PathBuf {
    let folder = real(file).parent().map(Path::to_owned).unwrap_or_default();
    let name =
        folder.file_name().map(|name| name.to_string_lossy().to_lowercase()).unwrap_or_default();
    let disc = ["cd", "disc", "disk"].iter().find_map(|word| name.strip_prefix(word));
    let is_disc = disc.is_some_and(|rest| {
        let number = rest.trim_start_matches([' ', '-', '_', '.']);
        !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit())
    });
    match folder.parent() {
        Some(parent) if is_disc => parent.to_owned(),
        _ => folder,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discs_belong_to_one_album() {
        let dir = tempfile::tempdir().unwrap();
        for (folder, expect) in
            [("A/CD 1", "A"), ("A/disc-02", "A"), ("A/cdr", "A/cdr"), ("A", "A")]
        {
            let folder = dir.path().join(folder);
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("x.mp3"), "").unwrap();
            assert_eq!(album_folder(&folder.join("x.mp3")), real(&dir.path().join(expect)));
        }
    }
}
