//! Lists the files in folders that may be music, and names what it leaves out.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use djdns_base::util::sort::CompactSort;
use djdns_client::{ClientError, Result};

use super::tags::{self, AudioFileError};
use crate::limits::MUSIC_FOLDER_DEPTH_MAX;

/// How the names of files end that djdns reads.
const SUPPORTED_EXTENSIONS: &str = "aac afc aif aifc aiff ape bwf flac m4a m4b m4r mp+ mp1 mp2 mp3 mp4 mpc mpga mpp oga ogg opus rf64 spx wav wave wv";
/// How the names of other files end that players play.
const UNSUPPORTED_EXTENSIONS: &str = "3g2 3gp aa aax ac3 amr asf au caf dff dsf dts eac3 it m4p mid midi mka mlp mod ofr ofs ra \
                           s3m shn tak thd tta w64 weba webm wma xm";
/// How the names of files end that come with albums. They are not opened.
const NON_MUSIC_EXTENSIONS: &str = "accurip bmp cue db gif ini jpeg jpg log lrc m3u m3u8 md5 nfo pdf pls png sfv tif tiff txt webp xml";

/// A file that may be music.
pub(crate) struct CandidateFile {
    pub path: PathBuf,
    /// Whether the user named the file itself.
    pub is_named: bool,
}

/// The files at some paths. Every file comes once, also if links lead to it.
#[derive(Default)]
pub(crate) struct MusicFileScan {
    pub files: Vec<CandidateFile>,
    /// Files and folders that are left out, each with the reason.
    pub left_out: Vec<(PathBuf, String)>,
    /// The music that is probably not meant, such as a trash folder or an unfinished download, each with the reason.
    pub passed_over: Vec<(PathBuf, &'static str)>,
    seen: BTreeSet<PathBuf>,
}

impl MusicFileScan {
    pub(crate) fn from_paths(paths: &[PathBuf]) -> Result<MusicFileScan> {
        let mut walk = MusicFileScan::default();
        let mut folders = Vec::new();
        for path in paths {
            let meta = path
                .metadata()
                .map_err(|error| ClientError::from_file_error("read", path, &error))?;
            if !walk.mark_seen_if_new(path) {
                continue;
            }
            match meta.is_dir() {
                true => folders.push(path),
                false => walk.files.push(CandidateFile { path: path.clone(), is_named: true }),
            }
        }
        for folder in folders {
            walk.scan_folder(folder, 0)
                .map_err(|error| ClientError::from_file_error("read", folder, &error))?;
        }
        Ok(walk)
    }

    fn mark_seen_if_new(&mut self, path: &Path) -> bool {
        self.seen.insert(path.canonicalize().unwrap_or_else(|_| path.to_owned()))
    }

    fn scan_folder(&mut self, folder: &Path, depth: usize) -> io::Result<()> {
        let entries = folder.read_dir()?.map(|entry| Ok(entry?.path()));
        let mut paths = entries.collect::<io::Result<Vec<_>>>()?;
        paths.sort_compact();
        for path in paths {
            if let Some(why) = self.scan_entry(&path, depth) {
                self.left_out.push((path, why));
            }
        }
        Ok(())
    }

    /// Takes a file or searches a folder. Returns why not, if it is or has music.
    fn scan_entry(&mut self, path: &Path, depth: usize) -> Option<String> {
        let name = path.file_name()?.to_string_lossy();
        // macOS keeps the attributes of `Song.mp3` in `._Song.mp3`, which is not worth a remark.
        let has_attributes =
            name.starts_with("._") && !path.is_dir() && tags::check_is_music(path).is_err();
        if has_attributes || name == ".AppleDouble" {
            return None;
        }
        if is_hidden(&name) {
            let is_given = path.canonicalize().is_ok_and(|real| self.seen.contains(&real));
            if !is_given && has_music(path, depth) {
                self.passed_over.push((path.to_owned(), "it is hidden"));
            }
            return None;
        }
        if path.is_dir() {
            if depth >= MUSIC_FOLDER_DEPTH_MAX {
                return Some(format!(
                    "it is more than {depth} folders deep. To add it, give its path"
                ));
            }
            let searched =
                self.mark_seen_if_new(path).then(|| self.scan_folder(path, depth + 1))?;
            return searched.err().map(|error| format!("the folder cannot be read: {error}"));
        }
        // A link to nowhere is named when it is read.
        if has_extension_in(path, SUPPORTED_EXTENSIONS) {
            self.add_candidate(path);
            return None;
        }
        if has_extension_in(path, NON_MUSIC_EXTENSIONS) || !self.mark_seen_if_new(path) {
            return None;
        }
        match tags::check_is_music(path) {
            // Such as `Song.mp3.part` and `Song.flac.bak`.
            Ok(()) => {
                self.passed_over
                    .push((path.to_owned(), "its name does not end like a music file's"));
                None
            }
            Err(AudioFileError::Unsupported(why)) => Some(why),
            Err(_) => unsupported_extension_error(path).map(|why| why.to_string()),
        }
    }

    fn add_candidate(&mut self, path: &Path) {
        if self.mark_seen_if_new(path) {
            self.files.push(CandidateFile { path: path.to_owned(), is_named: false });
        }
    }
}

/// The refusal of a file whose name ends like a format that djdns does not read. Not every format has telling first bytes.
pub(crate) fn unsupported_extension_error(path: &Path) -> Option<AudioFileError> {
    let ending = path.extension().filter(|_| has_extension_in(path, UNSUPPORTED_EXTENSIONS))?;
    Some(AudioFileError::unsupported_format(&ending.to_string_lossy().to_uppercase()))
}

/// Whether a file is read when its folder is searched.
pub(crate) fn has_music_file_name(path: &Path) -> bool {
    has_extension_in(path, SUPPORTED_EXTENSIONS)
        && !is_hidden(&path.file_name().unwrap_or_default().to_string_lossy())
}

/// Whether a file manager hides this file or folder, so that its owner may not know of it.
fn is_hidden(name: &str) -> bool {
    // The trash and snapshots of Windows and of network drives have no dot.
    name.starts_with('.') || ["$RECYCLE.BIN", "#recycle", "#snapshot", "@Recycle"].contains(&name)
}

/// Whether a file is called like music, or a folder has such a file. Links to folders are not followed.
fn has_music(path: &Path, depth: usize) -> bool {
    if !fs::symlink_metadata(path).is_ok_and(|meta| meta.is_dir()) {
        return has_extension_in(path, SUPPORTED_EXTENSIONS)
            || has_extension_in(path, UNSUPPORTED_EXTENSIONS)
            || path.is_dir();
    }
    let mut entries = path.read_dir().into_iter().flatten().flatten();
    depth >= MUSIC_FOLDER_DEPTH_MAX || entries.any(|entry| has_music(&entry.path(), depth + 1))
}

fn has_extension_in(path: &Path, endings: &str) -> bool {
    let ending = path.extension().unwrap_or_default();
    endings.split(' ').any(|known| ending.eq_ignore_ascii_case(known))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::tags::samples::build_mp3;

    #[test]
    fn music_is_taken_or_named() {
        let dir = tempfile::tempdir().unwrap();
        let deep = "d/".repeat(MUSIC_FOLDER_DEPTH_MAX + 1);
        let song = build_mp3(&[9; 5]);
        let write = |name: &str, bytes: &[u8]| {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, bytes).unwrap();
        };
        let taken = ["A/01.MP3", "And More.../01.mp3"];
        let hidden = [".2024 diary/01.mp3", "A/.1.mp3", "A/._.mp3", "A/.voice memo.mp3"];
        taken.iter().chain(&hidden).for_each(|name| write(name, &song));
        for name in
            [".Trash-1000/files/old.mp3", ".given/01.mp3", "A/01.mp3.part", &format!("{deep}x.mp3")]
        {
            write(name, &song);
        }
        write("A/02.wma", b"\x30\x26\xb2\x75\x8e\x66\xcf\x11");
        write("A/03.mod", b"a tracker's module");
        for name in ["A/._01.mp3", "A/.DS_Store", "A/cover.jpg", "A/README", ".git/config"] {
            write(name, b"\0\x05\x16\x07");
        }
        djdns_os::file_system::create_link(dir.path(), &dir.path().join("A/circle")).unwrap();

        let walk =
            MusicFileScan::from_paths(&[dir.path().to_owned(), dir.path().join(".given")]).unwrap();
        let short =
            |path: &Path| path.strip_prefix(dir.path()).unwrap().to_str().unwrap().to_owned();
        let files: Vec<String> = walk.files.iter().map(|file| short(&file.path)).collect();
        assert_eq!(files, [&taken[..], &[".given/01.mp3"]].concat());
        let named: Vec<String> = walk.left_out.iter().map(|(path, _)| short(path)).collect();
        assert_eq!(named, ["A/02.wma", "A/03.mod", deep.trim_end_matches('/')]);
        assert!(walk.left_out[0].1.contains("WMA") && walk.left_out[1].1.contains("MOD"));
        let passed: Vec<String> = walk.passed_over.iter().map(|(path, _)| short(path)).collect();
        let expected = [&[".2024 diary", ".Trash-1000"][..], &hidden[1..], &["A/01.mp3.part"]];
        assert_eq!(passed, expected.concat());
    }
}
