//! The messages of one exchange with one server, and its errors. `plain` sends them over UDP and TCP.

use std::io;

use djdns_os::{limits::UDP_ANSWER_BYTES_MAX, sockets};
use djdns_page::record::RecordType;

use super::{
    bailiwick::Bailiwick,
    reply::{self, Fault, KeptResponse, Response, SentQuestion},
    secure::Trouble,
};
use crate::{
    Rcode,
    limits::{SECURE_PADDING_BYTES, UDP_ANSWER_BYTES_PLAIN},
};

mod plain;
mod quirks;

pub(super) use plain::LetterCase;
pub(crate) use plain::Plain;

/// Why an upstream gave no answer.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ExchangeError {
    #[error("it did not respond in time")]
    Timeout,
    #[error("it cannot be reached: {0}")]
    Io(#[from] io::Error),
    #[error("its response is invalid: {0}")]
    Fault(#[from] Fault),
    #[error(transparent)]
    Secure(#[from] Trouble),
    /// The upstream refuses or fails.
    #[error("it responds with {0}")]
    Refusal(Rcode),
}

impl ExchangeError {
    /// Whether this machine caused the error, which then does not count against the upstream.
    pub(crate) fn is_own(&self) -> bool {
        match self {
            ExchangeError::Io(error) => is_own(error),
            ExchangeError::Secure(trouble) => matches!(trouble, Trouble::Machine(_)),
            _ => false,
        }
    }

    /// The error of a delegated server, as a clause whose subject is "it".
    pub(super) fn describe_for_delegated_server(&self) -> String {
        match self {
            ExchangeError::Fault(Fault::Referral) => {
                "its referral leads in a circle, or away from the name".to_owned()
            }
            ExchangeError::Fault(Fault::BesideTheQuestion) => {
                "it answers for other names".to_owned()
            }
            _ => self.to_string(),
        }
    }
}

/// Whether the system has run out of file descriptors, memory or ports for a connection.
pub(crate) fn is_own(error: &io::Error) -> bool {
    sockets::is_shortage(error)
}

/// A question for upstreams. Id and letter case are drawn for each exchange.
#[derive(Clone, Debug)]
pub struct Question {
    /// Lower-case wire form of the name, type and class.
    pub raw: Box<[u8]>,
    pub dnssec_ok: bool,
    pub checking_disabled: bool,
}

impl Question {
    /// Builds the message, and what its response has to match. `random` must be unpredictable.
    pub fn ask(&self, random: [u64; 5]) -> (Vec<u8>, SentQuestion) {
        let id = random[0] as u16;
        let mut question = self.raw.to_vec();
        let name = question.len() - 4;
        for (n, letter) in question[..name].iter_mut().enumerate() {
            // Length octets are at most 63, so they are no letters.
            if letter.is_ascii_lowercase() && random[1 + n / 64] >> (n % 64) & 1 == 1 {
                letter.make_ascii_uppercase();
            }
        }
        (self.build_message(id, &question, &[]), SentQuestion { id, question })
    }

    pub(super) fn qtype(&self) -> RecordType {
        let [high, low, _, _] = self.raw.last_chunk().copied().unwrap_or_default();
        RecordType(u16::from_be_bytes([high, low]))
    }

    /// Builds the message for an encrypted connection, padded to a common length (RFC 8467 section 4.1). It
    /// needs no random case.
    pub fn padded(&self, id: u16) -> (Vec<u8>, SentQuestion) {
        let question = self.raw.to_vec();
        let bare = HEADER_BYTES + question.len() + EMPTY_OPT_BYTES + PADDING_HEADER_BYTES;
        let padding = bare.next_multiple_of(SECURE_PADDING_BYTES) - bare;
        let [high, low] = (padding as u16).to_be_bytes();
        // Option 12 (RFC 7830 section 3).
        let option = [&[0, 12, high, low][..], &vec![0; padding]].concat();
        (self.build_message(id, &question, &option), SentQuestion { id, question })
    }

    fn build_message(&self, id: u16, question: &[u8], options: &[u8]) -> Vec<u8> {
        // RD. AD requests the validation status (RFC 6840 section 5.7).
        let flags = [0x01, 0x20 | u8::from(self.checking_disabled) << 4];
        let mut message =
            Vec::with_capacity(HEADER_BYTES + question.len() + EMPTY_OPT_BYTES + options.len());
        message.extend_from_slice(&id.to_be_bytes());
        message.extend_from_slice(&flags);
        message.extend_from_slice(&[0, 1, 0, 0, 0, 0, 0, 1]);
        message.extend_from_slice(question);

        // OPT with the datagram size and DO.
        message.extend_from_slice(&[0, 0, 41]);
        message.extend_from_slice(&UDP_ANSWER_BYTES_MAX.to_be_bytes());
        message.extend_from_slice(&[0, 0, u8::from(self.dnssec_ok) << 7, 0]);
        message.extend_from_slice(&(options.len() as u16).to_be_bytes());
        message.extend_from_slice(options);
        message
    }
}

/// A message of [`Question::ask`] without OPT, for servers without EDNS (RFC 6891 section 7).
fn strip_edns(message: &[u8]) -> Vec<u8> {
    let mut message = message[..message.len() - EMPTY_OPT_BYTES].to_vec();
    message[ARCOUNT_OFFSET] = 0;
    message
}

/// A message of [`Question::ask`] that offers only the size of a response without EDNS.
fn shrink_udp_payload_size(message: &[u8]) -> Vec<u8> {
    let mut message = message.to_vec();
    let size = message.len() - EMPTY_OPT_BYTES + OPT_UDP_SIZE_OFFSET;
    message[size..size + 2].copy_from_slice(&UDP_ANSWER_BYTES_PLAIN.to_be_bytes());
    message
}

/// Octets of the header of a message, of an OPT record without options, and of an empty option.
const HEADER_BYTES: usize = 12;
/// Offset of the octet with RD.
const FLAGS_OFFSET: usize = 2;
const FLAG_RD: u8 = 0x01;
/// Offset of the low octet of ARCOUNT.
const ARCOUNT_OFFSET: usize = 11;
const EMPTY_OPT_BYTES: usize = 11;
/// Offset of the datagram size in an OPT record.
const OPT_UDP_SIZE_OFFSET: usize = 3;
const PADDING_HEADER_BYTES: usize = 4;

/// Reads a response from a connection. The server may change the letter case of the question there, but has
/// no reason to truncate.
///
/// # Errors
/// [`Fault`].
pub(crate) fn heard(response: &mut [u8], asked: &SentQuestion) -> Result<KeptResponse, Fault> {
    parse_stream_response(response, asked, None)
}

fn parse_response(
    response: &mut [u8],
    asked: &SentQuestion,
    bailiwick: Option<&Bailiwick>,
) -> Result<Response, Fault> {
    match bailiwick {
        Some(bailiwick) => bailiwick.parse_response(response, asked),
        None => reply::read(response, asked),
    }
}

fn parse_stream_response(
    response: &mut [u8],
    asked: &SentQuestion,
    bailiwick: Option<&Bailiwick>,
) -> Result<KeptResponse, Fault> {
    if let Some(rcode) = rcode_without_question(response, asked) {
        return Ok(KeptResponse { rcode, ..KeptResponse::default() });
    }
    if let Some(question) = response.get_mut(HEADER_BYTES..HEADER_BYTES + asked.question.len())
        && question.eq_ignore_ascii_case(&asked.question)
    {
        question.copy_from_slice(&asked.question);
    }

    match parse_response(response, asked, bailiwick)? {
        Response::Whole(kept) => Ok(kept),
        Response::Truncated => Err(Fault::Malformed),
    }
}

/// The code of an error response without a question section. Servers send one if they refuse the client, or cannot parse the query.
fn rcode_without_question(response: &[u8], asked: &SentQuestion) -> Option<Rcode> {
    let header = response.first_chunk::<HEADER_BYTES>()?;
    let is_response = header[2] & 0x80 != 0 && header[..2] == asked.id.to_be_bytes();
    let has_no_question = header[4..6] == [0, 0];
    let rcode = Rcode(u16::from(header[3] & 0x0f));
    let is_refusal =
        [Rcode::FORMERR, Rcode::SERVFAIL, Rcode::NOTIMP, Rcode::REFUSED].contains(&rcode);

    (is_response && has_no_question && is_refusal).then_some(rcode)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn question_has_random_id_and_letter_case() {
        let raw = Box::from(*b"\x03www\x07example\0\0\x01\0\x01");
        let question = Question { raw, dnssec_ok: true, checking_disabled: true };
        let (message, asked) = question.ask([0xabcd, 0b1010, 0, 0, 0]);
        assert_eq!(asked.id, 0xabcd);
        assert_eq!(asked.question, b"\x03WwW\x07example\0\0\x01\0\x01");
        assert_eq!(&message[..4], [0xab, 0xcd, 0x01, 0x30]);
        assert_eq!(&message[12..29], asked.question);
        assert_eq!(&message[29..], [0, 0, 41, 4, 208, 0, 0, 0x80, 0, 0, 0]);
        let plain = Question { dnssec_ok: false, checking_disabled: false, ..question };
        let (message, _) = plain.ask([0; 5]);
        assert_eq!((message[3], message[36]), (0x20, 0));
    }

    #[cfg(unix)]
    #[test]
    fn local_shortages_do_not_count_against_upstreams() {
        use rustix::io::Errno;
        let check = |errno: Errno, expect: bool| {
            let error = io::Error::from_raw_os_error(errno.raw_os_error());
            assert_eq!(ExchangeError::Io(error).is_own(), expect, "{errno}");
        };
        check(Errno::MFILE, true);
        check(Errno::NFILE, true);
        check(Errno::NOBUFS, true);
        check(Errno::NOMEM, true);
        check(Errno::ADDRNOTAVAIL, true);
        check(Errno::CONNREFUSED, false);
        check(Errno::NETUNREACH, false);
        assert!(ExchangeError::Secure(Trouble::Machine(String::new())).is_own());
        assert!(!ExchangeError::Secure(Trouble::Silence).is_own());
    }

    #[test]
    fn query_without_edns_and_its_bare_refusal() {
        let raw = Box::from(*b"\x03www\x07example\0\0\x01\0\x01");
        let question = Question { raw, dnssec_ok: true, checking_disabled: false };
        let (message, asked) = question.ask([7; 5]);
        assert_eq!(shrink_udp_payload_size(&message)[29..], [0, 0, 41, 2, 0, 0, 0, 0x80, 0, 0, 0]);

        let message = strip_edns(&message);
        assert_eq!(message[4..12], [0, 1, 0, 0, 0, 0, 0, 0]);
        assert_eq!(message[12..], asked.question);
        let check = |header: [u8; 6], expect: Option<Rcode>| {
            let response = [&header[..], &[0; 6]].concat();
            assert_eq!(rcode_without_question(&response, &asked), expect);
        };
        check([0, 7, 0x81, 1, 0, 0], Some(Rcode::FORMERR));
        check([0, 7, 0x81, 4, 0, 0], Some(Rcode::NOTIMP));
        check([0, 7, 0x81, 2, 0, 0], Some(Rcode::SERVFAIL));
        check([0, 7, 0x81, 5, 0, 0], Some(Rcode::REFUSED));
        check([0, 7, 0x81, 3, 0, 0], None);
        check([0, 8, 0x81, 1, 0, 0], None);
        check([0, 7, 0x01, 1, 0, 0], None);
        check([0, 7, 0x81, 1, 0, 1], None);
    }

    #[test]
    fn padded_questions_have_equal_lengths() {
        let check = |name: &[u8], expect: usize| {
            let raw = [name, &[0, 0, 1, 0, 1]].concat().into();
            let question = Question { raw, dnssec_ok: false, checking_disabled: false };
            let (message, asked) = question.padded(7);
            assert_eq!((message.len(), asked.id), (expect, 7));
            let opt = &message[12 + question.raw.len()..];
            let option = usize::from(u16::from_be_bytes([opt[9], opt[10]]));
            assert_eq!((opt.len() - 11, opt[11..13].to_vec()), (option, vec![0, 12]));
            assert_eq!(option - 4, usize::from(u16::from_be_bytes([opt[13], opt[14]])));
        };
        check(b"\x01a", 128);
        check(b"\x03www\x07example", 128);
        check(&[&[50; 51][..], &[43; 44]].concat(), 128);
        check(&[&[50; 51][..], &[44; 45]].concat(), 128);
        check(&[&[50; 51][..], &[45; 46]].concat(), 256);
    }
}
