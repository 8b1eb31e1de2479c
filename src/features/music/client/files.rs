//! Finds music in folders, and reads its tags.

use std::path::{Path, PathBuf};

use djdns_base::util::{
    message::{message, step},
    sort::CompactSort,
};
use djdns_client::{Client, ClientError, Result};

use super::{
    tags::{self, AudioFileError, FileTags},
    walk::{self, CandidateFile, MusicFileScan},
};

/// A file with its tags.
pub(crate) struct TaggedFile {
    pub path: PathBuf,
    pub tags: FileTags,
}

/// Finds the music at these paths, and reads its tags. Every file comes once. Music that cannot be read is an omission.
pub(crate) fn find_music_files(client: &Client, paths: &[PathBuf]) -> Result<Vec<TaggedFile>> {
    let MusicFileScan { files, mut left_out, passed_over, .. } = MusicFileScan::from_paths(paths)?;
    let mut progress = client.start_progress();
    let count = files.len() as u64;
    let mut found = Vec::new();
    let mut errors = Vec::new();
    for (n, CandidateFile { path, is_named }) in files.into_iter().enumerate() {
        progress.update("reading tags", n as u64, count);
        match tags::read_tags(&path) {
            Ok(tags) => found.push(TaggedFile { path, tags }),
            Err(AudioFileError::Unsupported(why)) if !is_named => left_out.push((path, why)),
            Err(why) => {
                let known = walk::unsupported_extension_error(&path)
                    .filter(|_| matches!(why, AudioFileError::NotMusic));
                errors.push(format!("{}: {}", path.display(), known.unwrap_or(why)));
            }
        }
    }
    drop(progress);
    for (path, why) in &passed_over {
        client.warn(
            message!("{} is left out: {why}", path.display())
                .step("To add it, give its path")
                .joined(". "),
        );
    }
    left_out.sort_compact();
    for (n, (path, why)) in left_out.iter().enumerate() {
        let is_last = n + 1 == left_out.len();
        let remedy = is_last.then(|| step!("Convert or move what is left out, and run this again"));
        client.report_omission(message!("{} is left out: {why}", path.display()).step(remedy));
    }
    if !errors.is_empty() {
        return Err(ClientError::refused(
            message!("nothing was added, because some files cannot be read")
                .step("Repair or remove them:")
                .joined(". ")
                .cause(errors.join("\n")),
        ));
    }
    if found.is_empty() {
        return Err(ClientError::not_found(
            message!("no supported music files were found")
                .cause(format!("djdns reads {}", tags::SUPPORTED_FORMATS_TEXT)),
        ));
    }
    for TaggedFile { path, .. } in found.iter().filter(|file| file.tags.is_damaged) {
        client.warn(format!(
            "the tags of {} are damaged, so its name is used as its title",
            path.display()
        ));
    }
    Ok(found)
}

/// Reads a file as [`find_music_files`] would in its folder, without notes. `None` if it would not be taken.
pub(crate) fn read_quietly(path: &Path) -> Option<TaggedFile> {
    let tags = walk::has_music_file_name(path).then(|| tags::read_tags(path))?.ok()?;
    Some(TaggedFile { path: path.to_owned(), tags })
}
