//! The result of recognising a file: its sound, or why it is not taken.

use std::io;

use lofty::file::FileType;

/// The sound in a file.
pub(crate) struct AudioInfo {
    pub media_type: &'static str,
    /// lofty's parser for the tags.
    pub parser: FileType,
    /// `None` if lofty reads it.
    pub seconds: Option<f64>,
    /// The tags as a small file of the parser's format, if the parser cannot read the real file.
    pub tags: Option<Vec<u8>>,
}

impl AudioInfo {
    pub(crate) fn new(media_type: &'static str, parser: FileType, seconds: f64) -> AudioInfo {
        AudioInfo { media_type, parser, seconds: Some(seconds), tags: None }
    }
}

/// Why a file is not taken.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AudioFileError {
    #[error("it is not music")]
    NotMusic,
    /// It may be whole, but djdns does not take its kind.
    #[error("{0}")]
    Unsupported(String),
    #[error("{0}")]
    Damaged(String),
    #[error(transparent)]
    Unreadable(#[from] io::Error),
}

impl AudioFileError {
    /// For a format that players play and djdns does not read.
    pub(crate) fn unsupported_format(name: &str) -> AudioFileError {
        AudioFileError::Unsupported(format!(
            "its format ({name}) is not supported. Convert it, for example to FLAC"
        ))
    }

    pub(crate) fn no_audio() -> AudioFileError {
        AudioFileError::Damaged("it has no audio, and may be truncated".to_owned())
    }
}
