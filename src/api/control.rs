//! The control socket, over which commands talk to a running daemon.
//!
//! It is a UNIX socket in the data directory, open to the same user and group only, or a named pipe on Windows. Messages are
//! MessagePack with a length prefix. A client sends one request at a time and reads replies until the final one. The first
//! request of a connection is the [`greeting`]. All others are [`call`]s, which a [`server::Session`] executes.

pub mod call;
pub mod calls;
pub mod client;
pub mod fake_daemon;
pub mod greeting;
pub mod server;

use std::{
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use djdns_page::codec;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_bytes::ByteBuf;

use self::greeting::Greeting;
use crate::{failure::Failure, limits::CONTROL_MESSAGE_BYTES_MAX};

/// A message of the client.
#[derive(Debug, Serialize, Deserialize)]
pub enum Request {
    #[serde(rename = "Status")]
    Greeting,
    /// A call by its name, with its encoded arguments.
    Call { name: String, arguments: ByteBuf },
}

/// The result of a request.
#[derive(Debug, Serialize, Deserialize)]
enum Response {
    #[serde(rename = "Status")]
    Greeting(Greeting),
    /// The encoded reply of a call.
    Call(ByteBuf),
}

/// A message of the daemon. Its form is the same in all versions, because it carries the greeting.
///
/// Any number of progress and keep-alive replies precede the final one.
#[derive(Debug, Serialize, Deserialize)]
enum Reply {
    /// `done` of `total` steps of the work that `label` names.
    Progress {
        label: String,
        done: u64,
        total: u64,
    },
    /// The daemon is still working.
    Alive,
    Done(Result<Response, Failure>),
}

/// The path of the control socket in a data directory.
pub fn socket_path(data_dir: &Path) -> PathBuf {
    data_dir.join("control.sock")
}

/// Writes one message.
///
/// # Errors
/// If the socket fails, or the message is larger than [`CONTROL_MESSAGE_BYTES_MAX`].
pub fn write_message<T: Serialize>(out: &mut impl Write, message: &T) -> io::Result<()> {
    let bytes = rmp_serde::to_vec_named(message).map_err(io::Error::other)?;
    if bytes.len() > CONTROL_MESSAGE_BYTES_MAX {
        let max = CONTROL_MESSAGE_BYTES_MAX;
        let message = format!(
            "it has {} bytes, and the limit between a command and the daemon is {max}",
            bytes.len()
        );
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }
    out.write_all(&(bytes.len() as u32).to_be_bytes())?;
    out.write_all(&bytes)?;
    out.flush()
}

/// Reads one message. Returns `None` if the other side closed the connection between messages.
///
/// # Errors
/// If the socket fails, or the received bytes are not a message.
pub fn read_message<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<Option<T>> {
    let mut len = [0; 4];
    match from.read_exact(&mut len) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    let len = u32::from_be_bytes(len) as usize;
    if len > CONTROL_MESSAGE_BYTES_MAX {
        return Err(io::Error::other(format!(
            "a message between a command and the daemon is too large: {len} bytes"
        )));
    }
    let mut bytes = Vec::new();
    from.take(len as u64).read_to_end(&mut bytes)?;
    if bytes.len() < len {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    let message = codec::reader::from_named_slice(&bytes);
    message.map(Some).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    /// P5 refuses: a length prefix above the limit, before the message is read.
    #[test]
    fn message_size_is_limited() {
        let check = |announced: usize, expect: bool| {
            let head = (announced as u32).to_be_bytes();
            let error = read_message::<Request>(&mut &head[..]).unwrap_err();
            assert_eq!(error.kind() == io::ErrorKind::UnexpectedEof, expect, "{announced}");
        };
        check(CONTROL_MESSAGE_BYTES_MAX - 1, true);
        check(CONTROL_MESSAGE_BYTES_MAX, true);
        check(CONTROL_MESSAGE_BYTES_MAX + 1, false);
    }

    #[test]
    fn message_round_trip_and_end_of_stream() {
        let mut bytes = Vec::new();
        write_message(&mut bytes, &Request::Greeting).unwrap();
        let mut from = &bytes[..];
        let read = read_message::<Request>(&mut from).unwrap();
        assert_matches!(read, Some(Request::Greeting));
        assert!(read_message::<Request>(&mut from).unwrap().is_none());
        assert!(read_message::<Request>(&mut &bytes[..bytes.len() - 1]).is_err());
    }
}
