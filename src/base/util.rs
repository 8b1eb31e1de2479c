//! Small helpers that know nothing about pages or nodes.

pub mod backoff;
pub mod chunks;
pub mod extensions;
pub mod folding;
pub mod memo;
pub mod message;
pub mod mutex;
pub mod octets;
pub mod opaque;
pub mod pasted;
pub mod people;
pub mod plural;
pub mod quota;
pub mod rate_limiter;
pub mod retries;
pub mod serde_text;
pub mod sort;
pub mod text_file;
pub mod turns;
pub mod version;
