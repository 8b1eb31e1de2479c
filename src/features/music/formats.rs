//! The media types of tracks and covers, and how the names of their files end.

/// Types of sound and pictures, each with its usual suffix. No browser runs scripts in any of them.
const FORMATS: [(&str, &str); 18] = [
    ("audio/mpeg", "mp3"),
    ("audio/flac", "flac"),
    ("audio/ogg", "ogg"),
    ("audio/opus", "opus"),
    ("audio/wav", "wav"),
    ("audio/mp4", "m4a"),
    ("audio/aac", "aac"),
    ("audio/aiff", "aiff"),
    ("audio/webm", "webm"),
    ("audio/x-ape", "ape"),
    ("audio/x-wavpack", "wv"),
    ("audio/x-musepack", "mpc"),
    ("audio/x-speex", "spx"),
    ("image/jpeg", "jpg"),
    ("image/png", "png"),
    ("image/webp", "webp"),
    ("image/gif", "gif"),
    ("image/avif", "avif"),
];

/// The media type of a record, if it is one of sound or pictures that djdns knows.
pub(crate) fn known_media_type(media_type: &str) -> Option<&'static str> {
    FORMATS.iter().map(|(known, _)| *known).find(|known| *known == media_type)
}

/// How names of files with this media type usually end.
pub(crate) fn file_extension(media_type: &str) -> &'static str {
    FORMATS.iter().find(|(known, _)| *known == media_type).map_or("bin", |(_, suffix)| suffix)
}
