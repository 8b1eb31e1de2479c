//! The body of the gateway's responses.

use std::error::Error;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, combinators::UnsyncBoxBody};

/// Why a body ended early. The connection is then closed.
pub type BodyError = Box<dyn Error + Send + Sync>;

/// A body that may be streamed.
pub type Body = UnsyncBoxBody<Bytes, BodyError>;

/// A body that is complete in memory.
pub fn from_bytes(bytes: impl Into<Bytes>) -> Body {
    Full::new(bytes.into()).map_err(|never| match never {}).boxed_unsync()
}
