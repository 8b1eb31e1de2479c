//! Framing of QUIC streams: a head of fixed length, then the number of bytes that it announces (N1).
//!
//! A request stream carries one frame in each direction. The stream of notices begins with `NOTICE_STREAM_MARKER` and carries
//! frames until the connection ends. Numbers are big-endian. [`Intake`] parses bytes without doing any I/O.
//!
//! ```text
//! request   answer_bytes_max:u32  length:u32  bytes   end
//! answer    status:u8             length:u32  bytes   end
//! notices   0x01  ( length:u32  bytes )…
//! ```

use djdns_base::wire::ResponseProgress;

use crate::limits::{NETWORK_BUFFER_BYTES, NETWORK_NOTICE_BYTES_MAX, NETWORK_REQUEST_BYTES_MAX};

/// The byte that opens the stream of notices. With it a node accepts the connection.
pub(super) const NOTICE_STREAM_MARKER: u8 = 1;

/// A framing error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("the peer's message is too long: it announces {bytes} bytes. The limit is {bytes_max}")]
    Oversize { bytes: usize, bytes_max: usize },
    #[error("unknown status {0}")]
    Status(u8),
    #[error("the peer's message is cut off")]
    Short,
    #[error("extra bytes follow the end of the peer's message")]
    Trailing,
    #[error("an empty frame")]
    Empty,
}

/// The head of a frame.
pub trait Head: Copy + Sized {
    /// Its length.
    const BYTES: usize;

    /// Reads [`Head::BYTES`] bytes.
    ///
    /// # Errors
    /// If the head is not valid.
    fn read(bytes: &[u8]) -> Result<Self, Fault>;

    /// The length of the body that follows.
    fn body_bytes(&self) -> usize;
}

/// Head of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestHead {
    /// The maximum length of the answer.
    pub answer_bytes_max: u32,
    pub bytes: u32,
}

/// Head of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AnswerHead {
    pub status: Status,
    pub bytes: u32,
}

/// Head of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoticeHead(pub u32);

/// The result of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// The answer follows.
    Answer = 0,
    /// The node does not know this kind of request.
    NotUnderstood = 1,
    /// The node is overloaded. Retry later, or ask another one.
    Busy = 2,
    /// The answer is longer than [`RequestHead::answer_bytes_max`].
    TooLong = 3,
}

impl Head for RequestHead {
    const BYTES: usize = 8;

    fn read(bytes: &[u8]) -> Result<RequestHead, Fault> {
        let head = RequestHead { answer_bytes_max: read_u32(bytes), bytes: read_u32(&bytes[4..]) };
        check_length_limit(head.bytes, NETWORK_REQUEST_BYTES_MAX)?;
        if head.bytes == 0 { Err(Fault::Empty) } else { Ok(head) }
    }

    fn body_bytes(&self) -> usize {
        self.bytes as usize
    }
}

impl Head for AnswerHead {
    const BYTES: usize = 5;

    fn read(bytes: &[u8]) -> Result<AnswerHead, Fault> {
        let status = match bytes[0] {
            0 => Status::Answer,
            1 => Status::NotUnderstood,
            2 => Status::Busy,
            3 => Status::TooLong,
            other => return Err(Fault::Status(other)),
        };
        let head = AnswerHead { status, bytes: read_u32(&bytes[1..]) };
        // Only an answer has a body.
        if status != Status::Answer {
            check_length_limit(head.bytes, 0)?;
        }
        Ok(head)
    }

    fn body_bytes(&self) -> usize {
        self.bytes as usize
    }
}

impl Head for NoticeHead {
    const BYTES: usize = 4;

    fn read(bytes: &[u8]) -> Result<NoticeHead, Fault> {
        let head = NoticeHead(read_u32(bytes));
        check_length_limit(head.0, NETWORK_NOTICE_BYTES_MAX)?;
        if head.0 == 0 { Err(Fault::Empty) } else { Ok(head) }
    }

    fn body_bytes(&self) -> usize {
        self.0 as usize
    }
}

impl RequestHead {
    /// Encodes the head.
    pub fn write(&self) -> [u8; 8] {
        let mut bytes = [0; 8];
        bytes[..4].copy_from_slice(&self.answer_bytes_max.to_be_bytes());
        bytes[4..].copy_from_slice(&self.bytes.to_be_bytes());
        bytes
    }
}

impl AnswerHead {
    /// Encodes the head.
    pub fn write(&self) -> [u8; 5] {
        let [a, b, c, d] = self.bytes.to_be_bytes();
        [self.status as u8, a, b, c, d]
    }
}

impl NoticeHead {
    /// Encodes the head.
    pub fn write(&self) -> [u8; 4] {
        self.0.to_be_bytes()
    }
}

fn read_u32(bytes: &[u8]) -> u32 {
    let first: [u8; 4] = std::array::from_fn(|at| bytes.get(at).copied().unwrap_or_default());
    u32::from_be_bytes(first)
}

fn check_length_limit(bytes: u32, bytes_max: usize) -> Result<(), Fault> {
    let bytes = bytes as usize;
    if bytes > bytes_max { Err(Fault::Oversize { bytes, bytes_max }) } else { Ok(()) }
}

/// Parses frames from bytes that arrive in pieces. It holds one frame at most.
#[derive(Debug)]
pub struct Intake<H> {
    body_bytes_max: usize,
    head: Option<H>,
    bytes: Vec<u8>,
}

impl<H: Head> Intake<H> {
    /// Accepts bodies up to this length, or up to the limit of the head if that is lower.
    pub fn new(body_bytes_max: usize) -> Intake<H> {
        Intake { body_bytes_max, head: None, bytes: Vec::new() }
    }

    /// Consumes the bytes of the current frame from the front of `arrived`, and returns the frame once it is complete.
    /// Call it until `arrived` is empty.
    ///
    /// # Errors
    /// As soon as a head is not valid, or announces too much.
    pub fn take(&mut self, arrived: &mut &[u8]) -> Result<Option<(H, Vec<u8>)>, Fault> {
        let head = match self.head {
            Some(head) => head,
            None => match self.take_header(arrived)? {
                Some(head) => head,
                None => return Ok(None),
            },
        };
        self.fill_buffer(arrived, head.body_bytes());
        if self.bytes.len() < head.body_bytes() {
            return Ok(None);
        }
        self.head = None;
        Ok(Some((head, std::mem::take(&mut self.bytes))))
    }

    /// Checks that the stream ended between two frames.
    ///
    /// # Errors
    /// [`Fault::Short`].
    pub fn end(&self) -> Result<(), Fault> {
        let between = self.head.is_none() && self.bytes.is_empty();
        if between { Ok(()) } else { Err(Fault::Short) }
    }

    /// How much of the current frame's body has arrived. `None` before its head.
    pub(super) fn progress(&self) -> Option<ResponseProgress> {
        let announced_bytes = self.head?.body_bytes() as u64;
        Some(ResponseProgress { received_bytes: self.bytes.len() as u64, announced_bytes })
    }

    fn take_header(&mut self, arrived: &mut &[u8]) -> Result<Option<H>, Fault> {
        self.fill_buffer(arrived, H::BYTES);
        if self.bytes.len() < H::BYTES {
            return Ok(None);
        }
        let head = H::read(&self.bytes)?;
        let bytes = head.body_bytes();
        let bytes_max = self.body_bytes_max;
        if bytes > bytes_max {
            return Err(Fault::Oversize { bytes, bytes_max });
        }
        // Reserve memory for bytes that arrived, not for the announced length.
        self.bytes = Vec::with_capacity(bytes.min(NETWORK_BUFFER_BYTES));
        self.head = Some(head);
        Ok(Some(head))
    }

    fn fill_buffer(&mut self, arrived: &mut &[u8], until: usize) {
        let take = arrived.len().min(until.saturating_sub(self.bytes.len()));
        let (now, later) = arrived.split_at(take);
        if self.bytes.capacity() - self.bytes.len() < take {
            // Once a part has arrived, the rest gets its space in few steps, so that long bodies are not copied often.
            let wanted = until.min(self.bytes.len() * 64).saturating_sub(self.bytes.len());
            self.bytes.reserve(wanted.max(take));
        }
        self.bytes.extend_from_slice(now);
        *arrived = later;
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    /// Parses a stream that arrives in pieces of `at_once` bytes.
    fn read<H: Head>(
        stream: &[u8],
        at_once: usize,
        body_bytes_max: usize,
    ) -> Result<Vec<(H, Vec<u8>)>, Fault> {
        let mut intake = Intake::new(body_bytes_max);
        let mut frames = Vec::new();
        for mut piece in stream.chunks(at_once) {
            while !piece.is_empty() {
                frames.extend(intake.take(&mut piece)?);
            }
        }
        intake.end().map(|()| frames)
    }

    fn notices(lens: &[usize]) -> Vec<u8> {
        let frame = |len: &usize| [&NoticeHead(*len as u32).write()[..], &vec![7; *len]].concat();
        lens.iter().flat_map(frame).collect()
    }

    #[test]
    fn frames_are_parsed_from_pieces_of_any_size() {
        let stream = notices(&[1, 300, 2]);
        for at_once in [1, 2, 3, 4, 5, 299, 1000] {
            let frames = read::<NoticeHead>(&stream, at_once, NETWORK_NOTICE_BYTES_MAX).unwrap();
            let lens: Vec<usize> = frames.iter().map(|(_, bytes)| bytes.len()).collect();
            assert_eq!(lens, [1, 300, 2], "{at_once} at once");
        }
    }

    #[test]
    fn heads_round_trip() {
        let request = RequestHead { answer_bytes_max: 70_000, bytes: 3 };
        assert_eq!(RequestHead::read(&request.write()), Ok(request));
        let statuses = [Status::Answer, Status::NotUnderstood, Status::Busy, Status::TooLong];
        for (byte, status) in statuses.into_iter().enumerate() {
            let head = AnswerHead { status, bytes: 0 };
            assert_eq!(head.write()[0], byte as u8);
            assert_eq!(AnswerHead::read(&head.write()), Ok(head));
        }
        assert_eq!(AnswerHead::read(&[4, 0, 0, 0, 0]), Err(Fault::Status(4)));
    }

    /// N6 accepts: requests and notices of 64 KiB, answers as long as was asked for.
    /// N6 refuses: one byte more, when it is announced and before it is sent.
    #[test]
    fn the_length_of_frames_is_limited() {
        let check = |result: Result<usize, Fault>, bytes_max: usize, bytes: usize| match result {
            Ok(whole) => assert!(whole == bytes && bytes <= bytes_max, "{bytes}"),
            Err(fault) => assert_eq!(fault, Fault::Oversize { bytes, bytes_max }),
        };
        let max = NETWORK_NOTICE_BYTES_MAX;
        for bytes in [max - 1, max, max + 1] {
            let frames = read::<NoticeHead>(&notices(&[bytes]), 4096, usize::MAX);
            check(frames.map(|frames| frames[0].1.len()), max, bytes);
        }
        let max = NETWORK_REQUEST_BYTES_MAX;
        for bytes in [max - 1, max, max + 1] {
            let head = RequestHead { answer_bytes_max: 1, bytes: bytes as u32 };
            let stream = [&head.write()[..], &vec![7; bytes]].concat();
            let frames = read::<RequestHead>(&stream, 4096, usize::MAX);
            check(frames.map(|frames| frames[0].1.len()), max, bytes);
        }
        for bytes in [99, 100, 101] {
            let head = AnswerHead { status: Status::Answer, bytes };
            let stream = [&head.write()[..], &vec![7; bytes as usize]].concat();
            let frames = read::<AnswerHead>(&stream, 4096, 100);
            check(frames.map(|frames| frames[0].1.len()), 100, bytes as usize);
        }
        let mut announced = &RequestHead { answer_bytes_max: 0, bytes: u32::MAX }.write()[..];
        let fault = Intake::<RequestHead>::new(usize::MAX).take(&mut announced).unwrap_err();
        assert_matches!(fault, Fault::Oversize { .. });
    }

    #[test]
    fn malformed_frames_are_refused() {
        let stream = notices(&[5]);
        for len in 1..stream.len() {
            assert_eq!(read::<NoticeHead>(&stream[..len], 3, 10), Err(Fault::Short), "{len}");
        }
        assert_eq!(read::<NoticeHead>(&[0; 4], 4, 10), Err(Fault::Empty));
        assert_eq!(read::<RequestHead>(&[0; 8], 8, 10), Err(Fault::Empty));
        let busy_with_words = AnswerHead { status: Status::Busy, bytes: 1 };
        assert_eq!(
            AnswerHead::read(&busy_with_words.write()),
            Err(Fault::Oversize { bytes: 1, bytes_max: 0 })
        );
    }

    #[test]
    fn announced_lengths_reserve_no_memory() {
        let mut intake = Intake::<AnswerHead>::new(usize::MAX);
        let head = AnswerHead { status: Status::Answer, bytes: u32::MAX };
        assert_eq!(intake.take(&mut &head.write()[..]), Ok(None));
        assert!(intake.bytes.capacity() <= NETWORK_BUFFER_BYTES);
    }
}
