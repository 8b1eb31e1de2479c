//! Why content cannot be stored or read.

use std::io;

use djdns_base::{
    id::Id,
    util::message::{Message, display_message, message, step},
};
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

display_message!(ContentError);

impl ContentError {
    pub fn message(&self) -> Message {
        use ContentError::*;
        match self {
            NoRoom { wanted, held, max } => message!(
                "{wanted} bytes do not fit in the content store";
                "{held} of {max} bytes are in use, and no unpinned content is left to remove."
            )
            .step(step!(
                "Unpin a track with " ["djdns track pin --off"] ", or raise `max-size` in [content] in the configuration"
            )),
            DiskFull => message!("the disk is full")
                .cause("Nothing was lost, and downloads resume when disk space is free")
                .joined(". ")
                .with_code("disk-full"),
            Size => message!("the file is empty, or longer than {CONTENT_BYTES_MAX} bytes"),
            Absent(content) => message!("the content {content} is not stored on this node"),
            Io { file, error } => message!("{file}: {error}"),
        }
    }
}
