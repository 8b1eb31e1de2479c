//! Small helpers that know nothing about pages or nodes.

pub(crate) mod backoff;
pub(crate) mod chunks;
pub(crate) mod collect;
pub(crate) mod crypto_provider;
pub(crate) mod folding;
pub(crate) mod memo;
pub(crate) mod mutex;
pub(crate) mod octets;
pub(crate) mod opaque;
pub(crate) mod pasted;
pub(crate) mod plural;
pub(crate) mod quota;
pub(crate) mod rate_limiter;
pub(crate) mod retries;
pub(crate) mod serde_text;
pub(crate) mod sort;
pub(crate) mod text_file;
pub(crate) mod turns;
pub(crate) mod version;
