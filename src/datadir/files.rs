//! Tells the files of a data directory from other files, by the store's table.

use djdns_store::{
    atomic_file::strip_temp_suffix,
    files::{FileFormat, FileSpec, NODE_KEY, PLAYER_PASSWORD},
};

/// The files with a secret in plain text, which a search for leaked secrets reads.
pub const NODE_KEY_FILE: &str = NODE_KEY.name;
pub const PLAYER_PASSWORD_FILE: &str = PLAYER_PASSWORD.name;

/// Hexadecimal digits in a row that make a name an id (choice: the shortest id in a file's name).
const ID_DIGITS_MIN: usize = 16;

/// Whether a data directory may have a file at this path, which has `/` between its parts.
pub fn is_declared(path: &str) -> bool {
    FileSpec::for_path(path).is_some()
}

/// Whether a file with this beginning is one of the small files of a data directory, wherever it is.
pub fn has_known_header(head: &[u8]) -> bool {
    FileSpec::all()
        .any(|file| matches!(file.format, FileFormat::Framed(magic) if head.starts_with(&magic)))
}

/// Whether djdns makes a folder of this name at the top of a data directory.
pub fn is_own_folder(folder: &str) -> bool {
    let mut tops = FileSpec::all().filter_map(|file| file.name.split_once('/'));
    folder.starts_with("restore.") || tops.any(|(top, _)| top == folder)
}

/// Whether djdns has written the file at this path of a data directory.
///
/// The data directory may be a folder that has other things too, so a declared pattern alone is not enough.
pub fn is_own_file(path: &str) -> bool {
    let path = strip_temp_suffix(path).unwrap_or(path);
    let Some(declared) = FileSpec::for_path(path) else { return path == "mail.damaged" };
    let original =
        || path.split_once(".damaged-").map(|(name, _)| name).or(path.strip_suffix(".repaired"));
    match path.split_once('/') {
        _ if declared.name == path || path == "light/users" => true,
        Some(("index", name)) => {
            ["conf", "db"].contains(&name)
                || name.starts_with("snap.")
                || name.starts_with("blobs/")
        }
        Some(("restore.part" | "restore.whole" | "restore.old", rest)) => is_own_file(rest),
        Some(("content" | "light" | "pages" | "sites" | "tasks" | "votes", rest))
            if contains_hex_id(rest) =>
        {
            true
        }
        _ => original().is_some_and(is_own_file),
    }
}

fn contains_hex_id(text: &str) -> bool {
    text.split(|letter: char| !letter.is_ascii_hexdigit()).any(|run| run.len() >= ID_DIGITS_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_files_of_djdns_count_as_data() {
        let own = "node.key light/users peers.new index/db pages/ID/log sites/ab/ID sites/versions content/ab/ID.tree \
                   votes/ID-ID anchors.damaged-1 sites/versions.damaged-2 restore.old/pages/ID/log tasks/ID/out/a \
                   dns-key.pem.7-0.djdns-partial";
        let foreign = "notes.txt notes.new sites/blog/index.html content/film.mp4 index/a.html tasks/todo \
                       a.damaged-1 car.repaired restore.sh/a pages/ID/notes.txt pages/cv/log votes/2024.csv";
        for (paths, expected) in [(own, true), (foreign, false)] {
            for path in paths.split(' ') {
                assert_eq!(is_own_file(&path.replace("ID", &"ab".repeat(32))), expected, "{path}");
            }
        }
    }
}
