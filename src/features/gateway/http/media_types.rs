//! The media types of a site's files. They depend only on the extension, so that every node sends the same type.
//!
//! Text is served as UTF-8. A file with an unknown extension gets a type that makes the browser download it.

use http::HeaderValue;

/// The media type of the file at this path.
pub(super) fn for_path(path: &str) -> HeaderValue {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    let media_type = match &*extension.to_ascii_lowercase() {
        // Browsers show plain text, and may download these under their own types.
        "md" | "asc" => "text/plain",
        // mime_guess has outdated or unregistered types for these.
        "mjs" => "text/javascript",
        "map" => "application/json",
        "vcf" => "text/vcard",
        "woff" => "font/woff",
        "otf" => "font/otf",
        "m4a" => "audio/mp4",
        "m4v" => "video/mp4",
        "m3u8" => "application/vnd.apple.mpegurl",
        other => mime_guess::from_ext(other).first_raw().unwrap_or("application/octet-stream"),
    };

    match media_type {
        // An XML file names its own encoding, which a charset would override.
        "text/xml" => HeaderValue::from_static("application/xml"),
        text if text.starts_with("text/") => {
            format!("{text}; charset=utf-8").try_into().expect("a media type is plain ASCII")
        }
        other => HeaderValue::from_static(other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_extension_decides_the_type() {
        for (path, expect) in [
            ("a.b/index.HTML", "text/html; charset=utf-8"),
            ("README.md", "text/plain; charset=utf-8"),
            ("app.mjs", "text/javascript; charset=utf-8"),
            ("feed.xml", "application/xml"),
            ("song.M4A", "audio/mp4"),
            ("photo.jxl", "image/jxl"),
            ("walk.gpx", "application/gpx+xml"),
            ("a.unknown", "application/octet-stream"),
            ("html", "application/octet-stream"),
        ] {
            assert_eq!(for_path(path), expect, "{path}");
        }
    }
}
