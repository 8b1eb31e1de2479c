//! Finds music in folders, and sorts it into albums.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::tags::{self, Tags};
use crate::client::{Client, ClientError, Result};

/// Folders within each other that are searched (choice: artist, album, disc, and some more).
const DEPTH_MAX: usize = 8;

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
    let (mut files, mut seen) = (Vec::new(), BTreeSet::new());
    for path in paths {
        let meta = path.metadata().map_err(|error| ClientError::file("read", path, &error))?;
        match meta.is_dir() {
            true => search(path, 0, &mut seen, &mut files)?,
            false if seen.insert(real(path)) => files.push(path.clone()),
            false => {}
        }
    }
    let mut progress = client.progress();
    let (mut found, mut errors) = (Vec::new(), Vec::new());
    for (n, path) in files.iter().enumerate() {
        progress.tell("reading tags", n as u64, files.len() as u64);
        match tags::read(path) {
            Ok(Some(mut tags)) => {
                complete(&mut tags, path);
                found.push(TaggedFile { path: path.clone(), tags });
            }
            Ok(None) => errors.push(format!("{}: it is not music", path.display())),
            Err(why) => errors.push(format!("{}: {why}", path.display())),
        }
    }
    drop(progress);
    if !errors.is_empty() {
        return Err(ClientError::refused(format!(
            "nothing was added, because some files cannot be read. Repair or remove them:\n{}",
            errors.join("\n")
        )));
    }
    if found.is_empty() {
        return Err(ClientError::not_found(
            "no music files were found. Supported formats: MP3, FLAC, Ogg, Opus, WAV or M4A",
        ));
    }
    Ok(found)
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

fn search(
    folder: &Path,
    depth: usize,
    seen: &mut BTreeSet<PathBuf>,
    files: &mut Vec<PathBuf>,
) -> Result<()> {
    if !seen.insert(real(folder)) {
        return Ok(());
    }
    let failed = |error: std::io::Error| ClientError::file("read", folder, &error);
    let entries =
        folder.read_dir().map_err(failed)?.collect::<Result<Vec<_>, _>>().map_err(failed)?;
    let mut paths: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths.sort();
    for path in paths {
        let is_hidden =
            path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        if is_hidden {
            continue;
        }
        match path.metadata() {
            Ok(meta) if meta.is_dir() && depth < DEPTH_MAX => {
                search(&path, depth + 1, seen, files)?;
            }
            Ok(meta) if meta.is_dir() => {}
            // A link to nowhere is named when it is read.
            _ if is_called_music(&path) && seen.insert(real(&path)) => files.push(path),
            _ => {}
        }
    }
    Ok(())
}

/// Whether a file in a folder is music. Folders also hold pictures and texts.
fn is_called_music(path: &Path) -> bool {
    const ENDINGS: [&str; 10] =
        ["mp3", "flac", "ogg", "oga", "opus", "wav", "wave", "m4a", "m4b", "mp4"];
    let ending = path.extension().map(|ending| ending.to_string_lossy().to_lowercase());
    ending.is_some_and(|ending| ENDINGS.contains(&ending.as_str()))
}

/// Fills in missing tags from the file's name: `03 - Title.mp3`.
fn complete(tags: &mut Tags, path: &Path) {
    let stem = path.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
    let digits = stem.bytes().take_while(u8::is_ascii_digit).count();
    let rest = stem[digits..].trim_start_matches([' ', '-', '.', '_']);
    let is_numbered =
        (1..=3).contains(&digits) && !rest.is_empty() && rest.len() < stem.len() - digits;
    if is_numbered && tags.number == 0 {
        tags.number = stem[..digits].parse().unwrap_or(0);
    }
    if tags.title.is_empty() {
        tags.title = tags::plain(if is_numbered { rest } else { &stem });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_files_fill_gaps() {
        let check = |name: &str, title: &str, number: u32| {
            let mut tags = Tags::default();
            complete(&mut tags, Path::new(name));
            assert_eq!((tags.title.as_str(), tags.number), (title, number), "{name}");
        };
        check("03 - So What.flac", "So What", 3);
        check("12.Blue.mp3", "Blue", 12);
        check("99 Luftballons.mp3", "Luftballons", 99);
        check("1999.ogg", "1999", 0);
        check("7.wav", "7", 0);
        check("Untitled.wav", "Untitled", 0);
    }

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
