//! Why content cannot be stored or read.

use std::{fmt, io};

use djdns_base::id::Id;
use djdns_content::limits::CONTENT_BYTES_MAX;

/// Why content cannot be stored or read.
#[derive(Debug, thiserror::Error)]
pub enum ContentError {
    NoRoom { wanted: u64, held: u64, max: u64 },
    DiskFull,
    Size,
    Absent(Id),
    Io { file: String, error: io::Error },
}

impl fmt::Display for ContentError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use ContentError::*;
        match self {
            NoRoom { wanted, held, max } => write!(
                f,
                "{wanted} bytes do not fit in the content store\n\
                 {held} of {max} bytes are in use, and no unpinned content is left to remove.\n\
                 Unpin a track with `djdns track pin --off`, or raise `max-size` in [content] in the configuration"
            ),
            DiskFull => write!(
                f,
                "the disk is full. Nothing was lost, and downloads resume when disk space is free"
            ),
            Size => write!(f, "the file is empty, or longer than {CONTENT_BYTES_MAX} bytes"),
            Absent(content) => write!(f, "the content {content} is not stored on this node"),
            Io { file, error } => write!(f, "{file}: {error}"),
        }
    }
}
