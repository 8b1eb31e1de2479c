//! The media types of a site's files. They depend only on the extension, so that every node sends the same type.
//!
//! A file gets a type that makes the browser download it if its extension is unknown, or if a browser would install it, such as a
//! certificate or an extension.

use crate::paths;

/// The media type of the file at this path, without a charset.
pub fn essence_for_path(path: &str) -> &'static str {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    match &*extension.to_ascii_lowercase() {
        // Browsers show plain text, and may download these under their own types.
        "md" | "asc" => "text/plain",
        // mime_guess has no, outdated or unregistered types for these.
        "mjs" | "cjs" => "text/javascript",
        "map" => "application/json",
        "vcf" => "text/vcard",
        "woff" => "font/woff",
        "otf" => "font/otf",
        "m4a" => "audio/mp4",
        "m4v" => "video/mp4",
        "m3u8" => "application/vnd.apple.mpegurl",
        // These are only saved, but `_headers` may not choose their types.
        "epub" => "application/epub+zip",
        "tar" => "application/x-tar",
        other => mime_guess::from_ext(other)
            .first_raw()
            .filter(|media_type| is_safe_content_type(media_type))
            // An XML file names its own encoding, which the charset of a text type would override.
            .map_or("application/octet-stream", |media_type| {
                if media_type == "text/xml" { "application/xml" } else { media_type }
            }),
    }
}

/// Whether a file that is served with this media type is a compressed picture, which browsers unpack only if a header says so.
pub fn is_svgz(path: &str, media_type: &str) -> bool {
    media_type.eq_ignore_ascii_case("image/svg+xml")
        && paths::extension(path).eq_ignore_ascii_case("svgz")
}

/// Leaves out the types that carry headers of their own, such as `multipart/x-mixed-replace`, or that a browser installs.
pub(super) fn is_safe_content_type(value: &str) -> bool {
    let is_token = |text: &str| {
        !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "+-._".contains(c))
    };
    let (essence, parameter) = value.split_once(';').unwrap_or((value, "charset=utf-8"));
    let Some((kind, subtype)) = essence.trim().split_once('/') else { return false };
    let is_ordinary = match kind {
        "text" | "image" | "audio" | "video" | "font" | "model" => true,
        "application" => {
            let plain = ["javascript", "json", "xml", "wasm", "pdf", "zip", "gzip", "octet-stream"];
            plain.contains(&subtype) || subtype.ends_with("+json") || subtype.ends_with("+xml")
        }
        _ => false,
    };
    let charset = parameter.trim().strip_prefix("charset=");
    is_ordinary && is_token(subtype) && charset.is_some_and(is_token)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_decides_the_type() {
        for (path, expect) in [
            ("a.b/index.HTML", "text/html"),
            ("README.md", "text/plain"),
            ("app.mjs", "text/javascript"),
            ("app.cjs", "text/javascript"),
            ("logo.svgz", "image/svg+xml"),
            ("feed.xml", "application/xml"),
            ("song.M4A", "audio/mp4"),
            ("photo.jxl", "image/jxl"),
            ("walk.gpx", "application/gpx+xml"),
            ("books.tar", "application/x-tar"),
            ("root.crt", "application/octet-stream"),
            ("add-on.xpi", "application/octet-stream"),
            ("page.mhtml", "application/octet-stream"),
            ("a.unknown", "application/octet-stream"),
            ("html", "application/octet-stream"),
        ] {
            assert_eq!(essence_for_path(path), expect, "{path}");
        }
    }
}
