//! Finds the file for the path of a URL, as the common static hosts do (W2).
//!
//! A path here is decoded and has no leading slash, like the paths of an index.

use std::{borrow::Cow, mem};

use djdns_api::features::sites::SITE_PATH_BYTES_MAX;
use percent_encoding::{percent_decode_str, percent_encode_byte};
use unicode_normalization::{UnicodeNormalization, is_nfc};

use crate::compression::ContentCoding;

/// The names of a folder's start page, in the order of preference. Old editors and Windows servers use the later names.
/// The console's `upload.js` has them too.
const START_PAGES: [&str; 10] = [
    "index.html",
    "index.htm",
    "index.xhtml",
    "Index.html",
    "Index.htm",
    "INDEX.HTML",
    "INDEX.HTM",
    "default.html",
    "default.htm",
    "Default.htm",
];

/// The name of the page that answers for the missing files of its folder.
const NOT_FOUND_PAGE: &str = "404.html";

/// Looks up the file that has exactly this path.
pub(crate) type FindFileFn<'a, T> = &'a dyn Fn(&str) -> Option<T>;

/// The result of [`look_up_file`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum PathLookup<'a, T> {
    /// A file, with its path.
    File(Cow<'a, str>, T),
    /// A page whose path has a final slash more or less. Its relative links need that path.
    Moved(String),
}

/// Finds a file, a page without its `.html`, or the start page of a folder.
pub(crate) fn look_up_file<'a, T>(
    path: &'a str,
    find: FindFileFn<'_, T>,
) -> Option<PathLookup<'a, T>> {
    let file = |path: String| find(&path).map(|file| PathLookup::File(Cow::Owned(path), file));
    let start_page =
        |folder: &str| START_PAGES.iter().find_map(|name| file([folder, name].concat()));
    if path.is_empty() {
        return start_page("");
    }
    if let Some(page) = path.strip_suffix('/') {
        let moved = || find(&format!("{page}.html")).map(|_| PathLookup::Moved(page.to_owned()));
        return start_page(path).or_else(moved);
    }
    if let Some(file) = find(path) {
        return Some(PathLookup::File(Cow::Borrowed(path), file));
    }
    let folder = format!("{path}/");
    file(format!("{path}.html")).or_else(|| start_page(&folder).map(|_| PathLookup::Moved(folder)))
}

/// The `404.html` of the nearest folder around a path that has one, with its path.
pub(crate) fn find_not_found_page<T>(path: &str, find: FindFileFn<'_, T>) -> Option<(String, T)> {
    // No site has a longer folder, and a visitor's path may have thousands of slashes.
    let path = &path[..path.floor_char_boundary(SITE_PATH_BYTES_MAX)];
    let folders = path.rmatch_indices('/').map(|(slash, _)| &path[..=slash]);
    folders.chain([""]).find_map(|folder| {
        let page = [folder, NOT_FOUND_PAGE].concat();
        find(&page).map(|file| (page, file))
    })
}

/// The extension of a path, or nothing.
pub(crate) fn extension(path: &str) -> &str {
    path.rsplit_once('.').map(|(_, end)| end).filter(|end| !end.contains('/')).unwrap_or_default()
}

/// The path and the content coding of the file that a precompressed file stands for: `app.js` for `app.js.gz`.
pub(crate) fn split_precompressed_path(path: &str) -> Option<(&str, ContentCoding)> {
    let (plain, end) = path.rsplit_once('.')?;
    let coding = ContentCoding::ALL.into_iter().find(|coding| coding.extension() == end)?;
    may_be_precompressed(plain).then_some((plain, coding))
}

/// False for the paths that remain of archives such as `notes.gz` and `source.tar.gz`.
pub fn may_be_precompressed(path: &str) -> bool {
    !matches!(extension(path), "" | "tar")
}

/// A path in Unicode's composed form. macOS stores `ü` as two characters, and most editors write one.
pub(crate) fn normalize_nfc(path: &str) -> Cow<'_, str> {
    if path.is_ascii() || is_nfc(path) { Cow::Borrowed(path) } else { path.nfc().collect() }
}

/// The path of a request without its first slash, repeated slashes and percent escapes. `None` if no browser sends such a path.
pub fn decode_request_path(encoded: &str) -> Option<String> {
    let path = merge_slashes(percent_decode(encoded.strip_prefix('/')?)?);
    (!path.split('/').any(|segment| matches!(segment, "." | ".."))).then_some(path)
}

/// Removes each slash that begins a path or follows another slash. Common servers ignore such slashes, so old sites have them.
pub(crate) fn merge_slashes(mut path: String) -> String {
    let mut previous = '/';
    path.retain(|c| mem::replace(&mut previous, c) != '/' || c != '/');
    path
}

/// Replaces percent escapes. `None` if an escape is invalid, or stands for a slash or a zero byte.
pub(crate) fn percent_decode(encoded: &str) -> Option<String> {
    for escape in encoded.split('%').skip(1) {
        let digits = escape.get(..2)?;
        let is_hex = digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        if !is_hex || matches!(digits, "00" | "2f" | "2F") {
            return None;
        }
    }

    Some(percent_decode_str(encoded).decode_utf8().ok()?.into_owned())
}

/// Appends text to a URL. Escapes all but letters, digits, the ordinary characters of a path, and the characters of `kept`.
pub(crate) fn percent_encode_into(text: &str, kept: &str, url: &mut String) {
    for byte in text.bytes() {
        let is_kept = b"/-._~!$'()*+,:;=@".contains(&byte) || kept.as_bytes().contains(&byte);
        if byte.is_ascii_alphanumeric() || is_kept {
            url.push(char::from(byte));
        } else {
            url.push_str(percent_encode_byte(byte));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_decoded_once_and_stay_inside() {
        assert_eq!(decode_request_path("/a%20b/%C3%BC+%252e.txt").unwrap(), "a b/ü+%2e.txt");
        assert_eq!(decode_request_path("/").unwrap(), "");
        assert_eq!(decode_request_path("///a//b//").unwrap(), "a/b/");
        for bad in ["/../a", "/a/%2e%2E/b", "/./a", "/a%2Fb", "/%00", "/%ff", "/%4", "/%+1", "*"] {
            assert_eq!(decode_request_path(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_page_is_found_without_its_file_name() {
        let files = ["INDEX.HTM", "both.html", "both/index.html", "guide.html", "old/default.htm"];
        let found = |path| look_up_file(path, &|path| files.contains(&path).then_some(()));
        let file = |path: &'static str| Some(PathLookup::File(path.into(), ()));
        assert_eq!(found(""), file("INDEX.HTM"));
        assert_eq!(found("guide"), file("guide.html"));
        assert_eq!([found("both"), found("both/")], [file("both.html"), file("both/index.html")]);
        assert_eq!(found("guide/"), Some(PathLookup::Moved("guide".into())));
        assert_eq!(found("old"), Some(PathLookup::Moved("old/".into())));
        assert_eq!([found("Guide"), found("/guide"), found("guide.html/")], [None, None, None]);
    }

    #[test]
    fn the_nearest_folder_has_the_page_for_404() {
        let files = ["404.html", "de/404.html", "de/blog/404.html"];
        let found = |path| find_not_found_page(path, &|path| files.contains(&path).then_some(()));
        for (path, page) in [
            ("de/", "de/404.html"),
            ("de/a/b/c", "de/404.html"),
            ("de/blog/a", "de/blog/404.html"),
            ("den/a", "404.html"),
            ("", "404.html"),
        ] {
            assert_eq!(found(path), Some((page.to_owned(), ())), "{path}");
        }
    }

    #[test]
    fn an_archive_is_no_precompressed_file() {
        assert_eq!(
            split_precompressed_path("a/app.js.br"),
            Some(("a/app.js", ContentCoding::Brotli))
        );
        assert_eq!(
            ["a.tar.gz", "v1.0/notes.gz", "app.js"].map(split_precompressed_path),
            [None; 3]
        );
    }
}
