//! Why a text is not taken as a blocklist.

use djdns_base::util::text_file::TextFault;

/// Why a text is not taken as a blocklist.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ListRefusal {
    #[error("it is a web page")]
    Html,
    #[error("it is compressed")]
    Compressed,
    #[error("it is not text")]
    Binary,
    #[error("{0}")]
    Encoding(TextFault),
    /// It has neither a block nor an exception.
    #[error("it has no name to block")]
    NoNames { unapplied_lines: u64 },
    #[error("it has more bytes than the limit of all lists leaves")]
    TooManyBytes,
    #[error("it has more names than the limit of all lists leaves")]
    TooManyNames,
}
