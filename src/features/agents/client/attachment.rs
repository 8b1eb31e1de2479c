//! Stores the input of a task on the node, and reads results from it.

use djdns_api::control::calls::content::{AppendToFile, BeginFile, FinishFile, ReadContent};
use djdns_base::util::message::{Step, message, step};
use djdns_client::{
    Client, ClientError, Result,
    input::{InputLimit, InputSource},
};
use djdns_content::limits::CONTENT_PIECE_BYTES;
use djdns_os::random;
use djdns_page::entry::Rdata;
use zeroize::Zeroizing;

use crate::{
    Attachment,
    attachment::{Chunks, PLAIN_BYTES_MAX, SealedContent},
    limits::{ATTACHMENT_INLINE_BYTES_MAX, JOB_OUTPUT},
};

/// The source of a task's input.
pub(super) enum TaskInputSource<'a> {
    Bytes(&'a [u8]),
    Stream(InputSource),
}

impl TaskInputSource<'_> {
    /// See [`InputSource::read_next`].
    fn read_into(&mut self, part: &mut Vec<u8>, count: u64) -> Result<u64> {
        match self {
            TaskInputSource::Stream(input) => input.read_next(part, count),
            TaskInputSource::Bytes(bytes) => {
                let (next, rest) = bytes.split_at(count.min(bytes.len() as u64) as usize);
                part.extend_from_slice(next);
                *bytes = rest;
                Ok(next.len() as u64)
            }
        }
    }

    /// See [`InputSource::check_size`].
    fn check_size(&self, bytes_read: u64, limit: InputLimit<'_>) -> Result<()> {
        match self {
            TaskInputSource::Stream(input) => input.check_size(bytes_read, limit),
            TaskInputSource::Bytes(rest) if bytes_read + rest.len() as u64 <= limit.bytes => Ok(()),
            TaskInputSource::Bytes(_) => Err(ClientError::refused(
                message!("the input is too large")
                    .cause(format!("The limit for {} is {} bytes.", limit.of, limit.bytes))
                    .step((limit.remedy)()),
            )),
        }
    }
}

/// Reads the input of a task. A large input is encrypted and stored on the node, where the other agent fetches it.
///
/// # Errors
/// If the input cannot be read or stored, or exceeds the agent's limit.
pub(super) fn attach_input(
    client: &mut Client,
    mut input: TaskInputSource<'_>,
    capability: &str,
    to: Option<&str>,
) -> Result<Attachment> {
    let mut part = Vec::new();
    let mut total = input.read_into(&mut part, ATTACHMENT_INLINE_BYTES_MAX as u64 + 1)?;
    if part.len() <= ATTACHMENT_INLINE_BYTES_MAX {
        return Ok(Attachment::Inline(Rdata(part.into())));
    }
    let bytes = fetch_input_limit(client, capability, to)?;
    let remedy: fn() -> Step = match bytes {
        PLAIN_BYTES_MAX => || step!("Split the input into several tasks"),
        _ => {
            || step!("Split the input, or use an agent that was created with a larger " {"--max-size"})
        }
    };
    let limit = InputLimit { bytes, of: "the input of this task", remedy };
    input.check_size(total, limit)?;
    // A pipe that is too long for an agent with the default limit is refused before anything is stored.
    total += input.read_into(&mut part, bytes.min(JOB_OUTPUT))?;
    input.check_size(total, limit)?;
    let key: Zeroizing<[u8; 32]> = Zeroizing::new(random::bytes());
    let mut chunks = Chunks::seal(&key);
    client.call_daemon(BeginFile)?;
    while !part.is_empty() {
        for piece in part.chunks(CONTENT_PIECE_BYTES) {
            let sealed = chunks.push(piece).map_err(ClientError::refused)?;
            client.call(AppendToFile { bytes: Rdata(sealed.into()) })?;
        }
        part.clear();
        total += input.read_into(&mut part, CONTENT_PIECE_BYTES as u64)?;
        input.check_size(total, limit)?;
    }
    let last = chunks.finish().map_err(ClientError::refused)?;
    client.call(AppendToFile { bytes: Rdata(last.into()) })?;
    let stored = client.call(FinishFile)?;
    let key = Rdata((*key).into());
    let content = stored.content;
    let size = stored.size;
    let root = stored.root;
    Ok(Attachment::Content(SealedContent { content, size, root, key }))
}

/// Asks the daemon for the largest input that an agent for this task accepts.
fn fetch_input_limit(client: &mut Client, capability: &str, to: Option<&str>) -> Result<u64> {
    client.call(crate::calls::ReadInputLimit {
        to: to.map(str::to_owned),
        capability: capability.to_owned(),
    })
}

/// Passes the decrypted bytes of an attachment to `write`, part by part.
///
/// # Errors
/// If the attachment is damaged or cannot be read; or the error of `write`.
pub(super) fn read_decrypted(
    client: &mut Client,
    attached: &Attachment,
    write: &mut dyn FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    match attached {
        Attachment::Inline(bytes) => write(&bytes.0),
        Attachment::Content(sealed) => {
            let key = <[u8; 32]>::try_from(&*sealed.key.0).map_err(ClientError::refused)?;
            let mut chunks = Chunks::open(&Zeroizing::new(key));
            let mut at = 0;
            while at < sealed.size {
                let bytes = client.call(ReadContent { content: sealed.content, at })?;
                if bytes.0.is_empty() {
                    return Err(ClientError::refused(
                        "the result is damaged on disk. Submit the task again",
                    ));
                }
                at += bytes.0.len() as u64;
                write(&chunks.push(&bytes.0).map_err(ClientError::refused)?)?;
            }
            write(&chunks.finish().map_err(ClientError::refused)?)
        }
    }
}
