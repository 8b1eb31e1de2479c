//! The media types of a site's files. They depend only on the extension, so that every node sends the same type.
//!
//! Text is served as UTF-8. A file gets a type that makes the browser download it if its extension is unknown, or if a browser would
//! install it, such as a certificate or an extension.

use http::HeaderValue;

/// The media type of the file at this path, without a charset.
pub(crate) fn essence_for_path(path: &str) -> &'static str {
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);
    match &*extension.to_ascii_lowercase() {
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
        // These are only saved, but `_headers` may not choose their types.
        "epub" => "application/epub+zip",
        "tar" => "application/x-tar",
        other => mime_guess::from_ext(other)
            .first_raw()
            .filter(|media_type| is_safe_content_type(media_type))
            .unwrap_or("application/octet-stream"),
    }
}

/// The `Content-Type` of the file at this path.
pub fn for_path(path: &str) -> HeaderValue {
    match essence_for_path(path) {
        // An XML file names its own encoding, which a charset would override.
        "text/xml" => HeaderValue::from_static("application/xml"),
        text if text.starts_with("text/") => {
            format!("{text}; charset=utf-8").try_into().expect("a media type is plain ASCII")
        }
        other => HeaderValue::from_static(other),
    }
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
            ("a.b/index.HTML", "text/html; charset=utf-8"),
            ("README.md", "text/plain; charset=utf-8"),
            ("app.mjs", "text/javascript; charset=utf-8"),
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
            assert_eq!(for_path(path), expect, "{path}");
        }
    }
}
