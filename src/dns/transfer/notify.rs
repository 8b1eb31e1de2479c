//! Sends NOTIFY (RFC 1996) to secondaries, and repeats it until they answer: soon at first, and then now and then.
//!
//! The module does no I/O: received messages and the time (milliseconds on a monotonic clock) are arguments,
//! messages to send are returned. The caller chooses the secondaries and the key.

use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

use djdns_base::util::backoff::Backoff;
use djdns_page::{apex::Nameservers, name::Name, record::RecordType};
use hickory_proto::op::{MessageType, Metadata, OpCode};

use super::{
    records::build_soa,
    tsig::{self, Key, Signer},
};
use crate::{
    Rcode, convert,
    limits::{NOTIFY_FIRST_WAIT, NOTIFY_LATER_WAIT, NOTIFY_PENDING_MAX, NOTIFY_TRIES_MAX},
    response,
};

/// Notifications that are not sent or not answered yet.
#[derive(Default)]
pub struct Notifier {
    pending: BTreeMap<(SocketAddr, Name), PendingNotify>,
}

struct PendingNotify {
    id: u16,
    serial: u32,
    /// How often the message was sent.
    tries: u32,
    /// When it is sent next.
    due: u64,
    /// MAC of the last message.
    mac: Vec<u8>,
    /// The last try that got an answer without a valid signature, and the number of such tries.
    unsigned: (u32, u32),
}

impl PendingNotify {
    /// Whether the first minute is over.
    fn is_past_first_minute(&self) -> bool {
        self.tries > NOTIFY_TRIES_MAX
    }
}

/// The meaning of a received message.
#[derive(Debug, PartialEq, Eq)]
pub enum NotifyOutcome {
    /// It answers no pending notification.
    Nothing,
    /// An answer for this page without a valid signature. It may be forged.
    Unsigned(Name, UnsignedAnswer),
    /// A signed answer for this page.
    Answered(Name, Rcode),
}

/// An answer without a valid signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnsignedAnswer {
    pub rcode: Rcode,
    /// The TSIG error, or `None` if the answer has no TSIG record.
    pub error: Option<u16>,
    /// How many tries were answered like this.
    pub times: u32,
}

/// Messages with their destinations.
pub(crate) type Messages = Vec<(SocketAddr, Vec<u8>)>;

const HEADER_BYTES: usize = 12;
/// QR, opcode NOTIFY and AA, in the third octet of a message (RFC 1996 section 3.3).
const NOTIFY_FLAGS: u8 = 4 << 3;
const FLAG_QR: u8 = 0x80;

impl Notifier {
    /// Queues a notification of a new seal, due immediately. Returns false if the queue is full.
    pub fn begin(&mut self, secondary: SocketAddr, page: &Name, serial: u32, now: u64) -> bool {
        let key = (secondary, page.clone());
        if self.pending.len() >= NOTIFY_PENDING_MAX && !self.pending.contains_key(&key) {
            return false;
        }
        let pending =
            PendingNotify { id: 0, serial, tries: 0, due: now, mac: Vec::new(), unsigned: (0, 0) };
        self.pending.insert(key, pending);
        true
    }

    /// Whether an answer of this secondary is expected soon.
    pub(crate) fn waits_for(&self, secondary: SocketAddr) -> bool {
        let of_it = self.pending.range((secondary, Name::root())..);
        let mut of_it = of_it.take_while(|((address, _), _)| *address == secondary);
        of_it.any(|(_, pending)| !pending.is_past_first_minute())
    }

    /// Ends the notification of a page to this secondary.
    pub fn end(&mut self, secondary: SocketAddr, page: &Name) {
        self.pending.remove(&(secondary, page.clone()));
    }

    /// Cancels all notifications of a page.
    pub fn forget(&mut self, page: &Name) {
        self.pending.retain(|(_, notified_page), _| notified_page != page);
    }

    /// Cancels all notifications.
    pub fn clear(&mut self) {
        self.pending.clear();
    }

    /// When the next message is due, if any.
    pub fn next(&self) -> Option<u64> {
        self.pending.values().map(|pending| pending.due).min()
    }

    /// Returns the messages that are due, signed.
    pub fn due(&mut self, now: u64, seconds: u64, key: &Arc<Key>, id: fn() -> u16) -> Messages {
        let mut messages = Vec::new();
        let due = self.pending.iter_mut().filter(|(_, pending)| pending.due <= now);
        for ((secondary, page), pending) in due {
            pending.id = id();
            let mut message = build_notify(page, pending.serial, pending.id);
            let mut signer = Signer::of_request(key.clone());
            pending.mac = signer.sign(&mut message, seconds).to_vec();
            let wait = match pending.tries < NOTIFY_TRIES_MAX {
                true => Backoff::new(NOTIFY_FIRST_WAIT, NOTIFY_LATER_WAIT).nth_delay(pending.tries),
                false => NOTIFY_LATER_WAIT,
            };
            pending.due = now + wait.as_millis() as u64;
            pending.tries = pending.tries.saturating_add(1);
            messages.push((*secondary, message));
        }
        messages
    }

    /// Handles a message that was received from an address.
    pub fn heard(
        &mut self,
        from: SocketAddr,
        message: &[u8],
        seconds: u64,
        key: &Key,
    ) -> NotifyOutcome {
        let Some(header) = message.first_chunk::<HEADER_BYTES>() else {
            return NotifyOutcome::Nothing;
        };
        let id = u16::from_be_bytes([header[0], header[1]]);
        let is_answer = header[2] & (FLAG_QR | 0x78) == FLAG_QR | NOTIFY_FLAGS;
        let sent = self.pending.iter();
        let asked =
            sent.filter(|((secondary, _), pending)| *secondary == from && pending.tries > 0);
        let asked = asked.filter(|(_, pending)| pending.id == id).map(|(place, _)| place.clone());
        let Some(place) = asked.into_iter().next().filter(|_| is_answer) else {
            return NotifyOutcome::Nothing;
        };
        let Some(pending) = self.pending.get_mut(&place) else { return NotifyOutcome::Nothing };
        // A secondary without the key cannot sign its refusal, and anyone can forge an unsigned one. The
        // notification stays pending.
        let rcode = Rcode(u16::from(header[3] & 0x0f));
        let signed = tsig::take(message).ok().flatten();
        // BADTIME answers are signed (RFC 8945 section 5.2.3).
        let is_good = |signed: &tsig::TsigMessage| {
            signed.record.error == 0 && signed.check(key, &pending.mac, seconds).is_ok()
        };
        if !signed.as_ref().is_some_and(is_good) {
            let (last, times) = pending.unsigned;
            let times = times + u32::from(last < pending.tries);
            pending.unsigned = (pending.tries, times);
            let error = signed.map(|signed| signed.record.error);
            return NotifyOutcome::Unsigned(place.1, UnsignedAnswer { rcode, error, times });
        }
        self.pending.remove(&place);
        NotifyOutcome::Answered(place.1, rcode)
    }
}

/// Builds an unsigned NOTIFY with the new SOA as a hint (RFC 1996 section 3.7).
fn build_notify(page: &Name, serial: u32, id: u16) -> Vec<u8> {
    // A hint, of which the serial counts.
    let soa = build_soa(&Nameservers::default(), page, serial);
    let mut metadata = Metadata::new(id, MessageType::Query, OpCode::Notify);
    metadata.authoritative = true;
    let question = [page.wire(), &RecordType::SOA.0.to_be_bytes(), &[0, 1]].concat();
    let record = convert::to_hickory_record(page.wire(), soa.rtype, soa.ttl, &soa.rdata);
    // One record always fits.
    response::write_answer_only_message(&metadata, &question, record.as_slice(), None)
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::{super::tsig::Algorithm, *};

    fn key() -> Arc<Key> {
        let name = Name::parse("mirror").unwrap();
        Arc::new(Key::new(name, Algorithm::Sha256, &[7; 32]).unwrap())
    }

    fn answer(message: &[u8], key: Arc<Key>, rcode: u8) -> Vec<u8> {
        let asked = tsig::take(message).unwrap().unwrap();
        let mut answer = asked.message.clone();
        answer[2] |= FLAG_QR;
        answer[3] = rcode;
        asked.signer(key).sign(&mut answer, 100);
        answer
    }

    const SECONDARY: &str = "127.0.0.1:5301";

    /// The waits double: 1, 2, 4 … seconds.
    #[test]
    fn a_silent_secondary_is_notified_repeatedly() {
        let mut notifier = Notifier::default();
        let page = Name::parse("ct").unwrap();
        notifier.begin(SECONDARY.parse().unwrap(), &page, 7, 1000);
        let mut now = 1000;
        let mut waits = Vec::new();
        while waits.len() < 8 {
            assert!(notifier.waits_for(SECONDARY.parse().unwrap()) == (waits.len() < 7));
            assert_eq!(notifier.due(now, 100, &key(), || 9).len(), 1);
            let next = notifier.next().unwrap();
            assert!(notifier.due(next - 1, 100, &key(), || 9).is_empty());
            waits.push((next - now) / 1000);
            now = next;
        }
        assert_eq!(waits, [1, 2, 4, 8, 16, 32, 300, 300]);
    }

    #[test]
    fn only_a_signed_answer_ends_a_notification() {
        let mut notifier = Notifier::default();
        let page = Name::parse("ct").unwrap();
        let secondary = SECONDARY.parse().unwrap();
        notifier.begin(secondary, &page, 7, 0);
        let sent = notifier.due(0, 100, &key(), || 9);
        let message = &sent[0].1;
        let read = tsig::take(message).unwrap().unwrap();
        assert_eq!(read.check(&key(), &[], 100), Ok(()));
        let good = answer(message, key(), 0);
        let strange = Arc::new(Key::new(Name::root(), Algorithm::Sha256, &[8; 32]).unwrap());
        let other: SocketAddr = "127.0.0.1:9".parse().unwrap();
        let mut check = |from, bytes: &[u8], expect: NotifyOutcome| {
            assert_eq!(notifier.heard(from, bytes, 100, &key()), expect);
        };
        check(secondary, &[], NotifyOutcome::Nothing);
        check(secondary, message, NotifyOutcome::Nothing);
        check(other, &good, NotifyOutcome::Nothing);
        let unsigned = |error| {
            NotifyOutcome::Unsigned(
                page.clone(),
                UnsignedAnswer { rcode: Rcode::NOERROR, error, times: 1 },
            )
        };
        check(secondary, &answer(message, strange, 0), unsigned(Some(0)));
        check(secondary, &good[..good.len() - 60], unsigned(None));
        check(
            secondary,
            &answer(message, key(), 5),
            NotifyOutcome::Answered(page.clone(), Rcode::REFUSED),
        );
        check(secondary, &good, NotifyOutcome::Nothing);
        assert_eq!(notifier.next(), None);
    }

    #[test]
    fn newer_seal_replaces_pending_notification() {
        let mut notifier = Notifier::default();
        let page = Name::parse("ct").unwrap();
        let secondary = SECONDARY.parse().unwrap();
        notifier.begin(secondary, &page, 7, 0);
        notifier.due(0, 100, &key(), || 9);
        notifier.begin(secondary, &page, 8, 10);
        let sent = notifier.due(10, 100, &key(), || 10);
        assert_eq!(sent.len(), 1);
        let serial = sent[0].1.windows(4).any(|octets| octets == 8u32.to_be_bytes());
        assert!(serial);
    }

    #[test]
    fn pending_notifications_are_limited() {
        let mut notifier = Notifier::default();
        let page = Name::parse("ct").unwrap();
        for port in 0..=NOTIFY_PENDING_MAX as u32 {
            let address = SocketAddr::new([127, 0, (port >> 16) as u8, 1].into(), port as u16);
            notifier.begin(address, &page, 1, 0);
        }
        assert_eq!(notifier.pending.len(), NOTIFY_PENDING_MAX);
    }
}
