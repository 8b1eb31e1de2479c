//! DNS over TLS (RFC 7858): many questions on one connection, answered in any order.
//!
//! [`Pipeline`] matches answers to questions by id and splits the stream into messages. [`run`] does the I/O.
//! Any stream that others cannot read or change would do in place of TLS.

use std::{
    collections::{HashMap, VecDeque},
    io,
};

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt},
    sync::{mpsc, oneshot},
    time::timeout,
};

use super::{Activity, Trouble};
use crate::{
    forward::{
        exchange::{Question, heard},
        reply::{KeptResponse, SentQuestion},
    },
    limits::{FORWARD_ATTEMPT, FORWARD_MISMATCHES_MAX, SECURE_GIVEN_UP_MAX, SECURE_WAITING_MAX},
};

/// A question, and the channel for its answer.
pub(crate) struct Job {
    pub question: Question,
    pub answered: oneshot::Sender<Result<KeptResponse, Trouble>>,
}

/// The unanswered questions of one connection.
pub struct Pipeline<W> {
    waiting: HashMap<u16, (SentQuestion, W)>,
    /// Start of an incomplete message.
    begun: Vec<u8>,
    /// Ids of abandoned questions, oldest first. Their answers may still arrive.
    given_up: VecDeque<u16>,
    /// Unexpected messages since the last valid answer.
    unasked: usize,
}

impl<W> Default for Pipeline<W> {
    fn default() -> Pipeline<W> {
        let (waiting, begun, given_up) = <_>::default();
        Pipeline { waiting, begun, given_up, unasked: 0 }
    }
}

impl<W> Pipeline<W> {
    /// Registers a question under an unused id. Returns the message with its length prefix (RFC 1035 section
    /// 4.2.2). `draw` must return unpredictable bits.
    ///
    /// # Errors
    /// Returns `who` if too many questions are waiting.
    pub fn ask(
        &mut self,
        question: &Question,
        who: W,
        draw: impl Fn() -> [u64; 5],
    ) -> Result<Vec<u8>, W> {
        if self.waiting.len() >= SECURE_WAITING_MAX {
            return Err(who);
        }
        let mut id = draw()[0] as u16;
        while self.waiting.contains_key(&id) || self.given_up.contains(&id) {
            id = id.wrapping_add(1);
        }
        let (message, asked) = question.padded(id);
        self.waiting.insert(id, (asked, who));
        Ok([&(message.len() as u16).to_be_bytes()[..], &message].concat())
    }

    /// Processes received bytes, and passes each answer, or what is wrong with it, to `give`.
    ///
    /// # Errors
    /// If the server sends too many unexpected messages.
    pub fn receive(
        &mut self,
        bytes: &[u8],
        give: &mut impl FnMut(W, Result<KeptResponse, Trouble>),
    ) -> Result<(), Trouble> {
        self.begun.extend_from_slice(bytes);
        while let Some(len) = self.begun.first_chunk::<2>() {
            let end = 2 + usize::from(u16::from_be_bytes(*len));
            if self.begun.len() < end {
                break;
            }
            let rest = self.begun.split_off(end);
            let mut message = std::mem::replace(&mut self.begun, rest);
            self.dispatch_response(&mut message[2..], give)?;
        }
        Ok(())
    }

    fn dispatch_response(
        &mut self,
        message: &mut [u8],
        give: &mut impl FnMut(W, Result<KeptResponse, Trouble>),
    ) -> Result<(), Trouble> {
        let id = message.first_chunk::<2>().map(|id| u16::from_be_bytes(*id));
        match id.and_then(|id| self.waiting.remove(&id)) {
            Some((asked, who)) => {
                let answer = heard(message, &asked).map_err(Trouble::Fault);
                if answer.is_ok() {
                    self.unasked = 0;
                }
                give(who, answer);
            }
            None if id.is_some_and(|id| self.was_abandoned(id)) => {}
            None => {
                self.unasked += 1;
                if self.unasked > FORWARD_MISMATCHES_MAX {
                    return Err(Trouble::Unasked);
                }
            }
        }
        Ok(())
    }

    fn was_abandoned(&mut self, id: u16) -> bool {
        let place = self.given_up.iter().position(|given_up_id| *given_up_id == id);
        place.is_some_and(|place| self.given_up.remove(place).is_some())
    }

    /// Drops abandoned questions, but remembers their ids for a while.
    pub fn forget(&mut self, mut gone: impl FnMut(&W) -> bool) {
        let given_up = self.waiting.extract_if(|_, (_, who)| gone(who));
        self.given_up.extend(given_up.map(|(id, _)| id));
        let over = self.given_up.len().saturating_sub(SECURE_GIVEN_UP_MAX);
        self.given_up.drain(..over);
    }

    /// Reports the end of the connection to all waiting questions. Without a reason it depends on whether a
    /// message was cut off.
    pub fn end(self, why: Option<Trouble>, mut give: impl FnMut(W, Trouble)) {
        let closed = if self.begun.is_empty() { Trouble::Closed } else { Trouble::Cut };
        let trouble = why.unwrap_or(closed);
        self.waiting.into_values().for_each(|(_, who)| give(who, trouble.clone()));
    }
}

type PendingDotQueries = Pipeline<oneshot::Sender<Result<KeptResponse, Trouble>>>;

/// Sends questions and distributes answers until the server closes the connection, it is idle, or `jobs` is
/// closed.
pub(crate) async fn run<S: AsyncRead + AsyncWrite>(
    stream: S,
    mut jobs: mpsc::Receiver<Job>,
    activity: &Activity,
) {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let mut waiting = PendingDotQueries::default();
    let mut chunk = vec![0; CHUNK_BYTES];
    let mut batch = Vec::new();
    let mut can_send = true;
    let why = loop {
        tokio::select! {
            read = reader.read(&mut chunk) => {
                let Ok(len @ 1..) = read else { break None };
                activity.record_response();
                let give = &mut |who: oneshot::Sender<_>, answer| drop(who.send(answer));
                if let Err(trouble) = waiting.receive(&chunk[..len], give) {
                    break Some(trouble);
                }
            }
            count = jobs.recv_many(&mut batch, SECURE_WAITING_MAX), if can_send => {
                let framed = frame_queries(&mut waiting, batch.drain(..), activity);
                let sent = timeout(FORWARD_ATTEMPT, send(&mut writer, &framed)).await;
                match sent {
                    // If the server has closed the connection, its last answers are still to be read.
                    Ok(sent) if count > 0 => can_send = sent.is_ok(),
                    _ => break None,
                }
            }
            () = activity.wait_until_idle() => break None,
        }
    };
    drop(jobs);
    waiting.end(why, |who, trouble| drop(who.send(Err(trouble))));
    // Sends close_notify (RFC 8446 section 6.1), if the connection still works.
    let _ = timeout(FORWARD_ATTEMPT, writer.shutdown()).await;
}

/// Bytes that are read at once (choice: the largest TLS record).
const CHUNK_BYTES: usize = 16 * 1024;

fn frame_queries(
    waiting: &mut PendingDotQueries,
    jobs: impl Iterator<Item = Job>,
    activity: &Activity,
) -> Vec<u8> {
    waiting.forget(oneshot::Sender::is_closed);
    let mut framed = Vec::new();
    for job in jobs.filter(|job| !job.answered.is_closed()) {
        // The connection admits no more queries than fit. One that was dropped here would be repeated on another connection.
        if let Ok(bytes) = waiting.ask(&job.question, job.answered, activity.random) {
            framed.extend(bytes);
        }
    }
    framed
}

async fn send(writer: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    writer.write_all(bytes).await?;
    writer.flush().await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Asks a question, and returns the answer that the server would send.
    fn ask(pipeline: &mut Pipeline<u16>, n: u16) -> Vec<u8> {
        let raw = Box::from(*b"\x03www\x07example\0\0\x01\0\x01");
        let question = Question { raw, dnssec_ok: false, checking_disabled: false };
        let mut answer = pipeline.ask(&question, n, || [7, 0, 0, 0, 0]).unwrap();
        answer[4] |= 0x80;
        answer
    }

    fn receive(pipeline: &mut Pipeline<u16>, bytes: &[u8]) -> Result<Vec<u16>, Trouble> {
        let mut answered = Vec::new();
        let give = &mut |who, answer: Result<KeptResponse, Trouble>| {
            assert!(answer.is_ok());
            answered.push(who);
        };
        pipeline.receive(bytes, give).map(|()| answered)
    }

    #[test]
    fn late_answers_are_ignored() {
        let mut pipeline = Pipeline::default();
        let late: Vec<Vec<u8>> = (0..50).map(|n| ask(&mut pipeline, n)).collect();
        pipeline.forget(|_| true);
        let good = ask(&mut pipeline, 50);
        for answer in &late {
            assert_eq!(receive(&mut pipeline, answer), Ok(vec![]));
        }
        assert_eq!(receive(&mut pipeline, &good), Ok(vec![50]));
        for n in 0..SECURE_GIVEN_UP_MAX + 100 {
            ask(&mut pipeline, n as u16);
            pipeline.forget(|_| true);
        }
        assert_eq!(pipeline.given_up.len(), SECURE_GIVEN_UP_MAX);
    }

    #[test]
    fn too_many_unexpected_answers_end_a_connection() {
        let mut pipeline = Pipeline::default();
        let unasked = [&[0, 30][..], &[0xaa; 30]].concat().repeat(FORWARD_MISMATCHES_MAX);
        for n in 0..3 {
            assert_eq!(receive(&mut pipeline, &unasked), Ok(vec![]));
            let good = ask(&mut pipeline, n);
            assert_eq!(receive(&mut pipeline, &good), Ok(vec![n]));
        }
        assert_eq!(receive(&mut pipeline, &unasked.repeat(2)), Err(Trouble::Unasked));
    }
}
