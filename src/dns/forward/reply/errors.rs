//! The extended errors in an upstream's response (RFC 8914).
//!
//! An upstream's SERVFAIL that names a DNSSEC error is passed to the client. No other upstream is asked, and no expired answer is
//! served. Unbound names such errors only with the setting `ede: yes`.

use std::iter;

use super::KeptResponse;
use crate::{
    Rcode,
    answer::{
        EDE_NOT_AUTHORITATIVE, EDE_NOT_READY, EDE_NOT_SUPPORTED, EDE_PROHIBITED, ExtendedError,
    },
    limits::{EDE_TEXT_BYTES_MAX, UPSTREAM_ERRORS_MAX},
    wire::EDE_OPTION,
};

/// Codes that describe the upstream's service to djdns. Clients would take them for the state of djdns.
const UNFORWARDED_EDE_CODES: [u16; 4] =
    [EDE_NOT_READY, EDE_PROHIBITED, EDE_NOT_AUTHORITATIVE, EDE_NOT_SUPPORTED];

/// The codes and texts of the extended errors among the options of an OPT record.
pub(super) fn parse_extended_errors(mut options: &[u8]) -> impl Iterator<Item = (u16, &[u8])> {
    iter::from_fn(move || {
        loop {
            let (&[a, b, c, d], rest) = options.split_first_chunk()?;
            let (data, rest) = rest.split_at_checked(u16::from_be_bytes([c, d]).into())?;
            options = rest;
            if u16::from_be_bytes([a, b]) == EDE_OPTION
                && let Some((code, text)) = data.split_first_chunk()
            {
                return Some((u16::from_be_bytes(*code), text));
            }
        }
    })
}

/// Reduces an upstream's text to printable ASCII.
fn to_printable_ascii(text: &[u8]) -> String {
    let text = text.iter().filter(|byte| (b' '..=b'~').contains(*byte));
    text.take(EDE_TEXT_BYTES_MAX).map(|byte| char::from(*byte)).collect()
}

/// What an upstream has done to a name, if the code says that its policy has replaced the answer (RFC 8914 sections 4.16 to 4.18).
fn describe_blocking_policy(code: u16) -> Option<&'static str> {
    match code {
        15 => Some("blocked"),
        16 => Some("censored"),
        17 => Some("filtered"),
        _ => None,
    }
}

impl KeptResponse {
    /// The extended error of a validating upstream that has rejected the answer (RFC 8914 sections 4.7 to 4.13, and code 25).
    pub(in crate::forward) fn validation_error(&self) -> Option<ExtendedError> {
        if self.rcode != Rcode::SERVFAIL {
            return None;
        }
        let (code, text) = parse_extended_errors(&self.error_options)
            .find(|(code, _)| matches!(code, 6..=12 | 25))?;
        Some(ExtendedError { code, text: to_printable_ascii(text).into() })
    }

    /// The extended error of an upstream that blocks the name.
    pub(in crate::forward) fn blocking_error(&self) -> Option<ExtendedError> {
        let (code, text) = parse_extended_errors(&self.error_options)
            .find(|(code, _)| describe_blocking_policy(*code).is_some())?;
        Some(self.attribute_error_to_upstream(code, text))
    }

    /// The extended errors that clients get.
    pub(super) fn errors_for_clients(&self) -> Vec<ExtendedError> {
        if self.error_options.is_empty() {
            return Vec::new();
        }
        let errors = parse_extended_errors(&self.error_options)
            .filter(|(code, _)| !UNFORWARDED_EDE_CODES.contains(code));
        errors
            .take(UPSTREAM_ERRORS_MAX)
            .map(|(code, text)| self.attribute_error_to_upstream(code, text))
            .collect()
    }

    /// An error whose text names the upstream, as RFC 8914 section 3 asks of a forwarder.
    fn attribute_error_to_upstream(&self, code: u16, text: &[u8]) -> ExtendedError {
        let action = describe_blocking_policy(code).unwrap_or("reported");
        let upstream = self.from.as_deref().unwrap_or("the upstream resolver");
        let text = to_printable_ascii(text);
        let colon = if text.is_empty() { "" } else { ": " };

        let mut text = format!("{action} by {upstream}{colon}{text}");
        text.truncate(text.floor_char_boundary(EDE_TEXT_BYTES_MAX));
        ExtendedError { code, text: text.into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        forward::reply::{Response, SentQuestion, read},
        query_name::QueryName,
    };

    const QUESTION: &[u8] = b"\x03ads\x07example\0\0\x01\0\x01";

    fn option(code: u8, text: &[u8]) -> Vec<u8> {
        let [high, low] = (2 + text.len() as u16).to_be_bytes();
        [&[0, 15, high, low, 0, code][..], text].concat()
    }

    /// Reads a response without records, with these options.
    fn response(rcode: u8, options: &[u8]) -> KeptResponse {
        let header = [0, 7, 0x81, 0x80 | rcode, 0, 1, 0, 0, 0, 0, 0, 1];
        let [high, low] = (options.len() as u16).to_be_bytes();
        let opt = [0, 0, 41, 4, 208, 0, 0, 0, 0, high, low];
        let mut message = [&header[..], QUESTION, &opt[..], options].concat();

        let asked = SentQuestion { id: 7, question: QUESTION.to_vec() };
        let Ok(Response::Whole(kept)) = read(&mut message, &asked) else { panic!("no response") };
        KeptResponse { from: Some("192.0.2.1".into()), ..kept }
    }

    #[test]
    fn errors_are_passed_on_with_their_upstream() {
        let options = [option(20, b""), option(17, b"\x1b[1mads\0"), option(3, b"")].concat();
        let answer = response(3, &options).answer(&QueryName::ROOT, 0);

        let errors: Vec<_> = answer.errors.iter().map(|error| (error.code, &*error.text)).collect();
        assert_eq!(errors, [(17, "filtered by 192.0.2.1: [1mads"), (3, "reported by 192.0.2.1")]);
        assert!(answer.authority.is_empty());
    }

    #[test]
    fn many_long_or_broken_errors_are_limited() {
        let errors = response(0, &option(0, &[b'x'; 900]).repeat(9)).errors_for_clients();
        assert_eq!(errors.len(), UPSTREAM_ERRORS_MAX);
        assert_eq!(errors[0].text.len(), EDE_TEXT_BYTES_MAX);

        for broken in [&[0, 15, 0, 9, 0, 17][..], &[0, 15, 0, 1, 17], &[0, 12, 0, 2, 0, 17]] {
            assert!(response(0, broken).error_options.is_empty());
        }
    }

    #[test]
    fn only_servfail_is_a_verdict() {
        assert!(response(2, &option(6, b"")).validation_error().is_some());
        assert!(response(0, &option(6, b"")).validation_error().is_none());
        assert!(response(5, &option(15, b"")).blocking_error().is_some());
        assert!(response(5, &option(18, b"")).blocking_error().is_none());
    }
}
