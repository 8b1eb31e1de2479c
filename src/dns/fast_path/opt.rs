//! The OPT record of common queries and of their answers (RFC 6891), with at most a cookie (RFC 7873).

use djdns_os::limits::UDP_ANSWER_BYTES_MAX;

use super::{AnswerWriter, EDE_STALE, EDE_STALE_NXDOMAIN, STALE_PAGE_TEXT};
use crate::{Rcode, cookie, cookie::Cookie, wire::EDE_OPTION};

/// Octets of an OPT without options.
pub(crate) const EMPTY_OPT_BYTES: usize = 11;
/// Octets of an extended error before its text.
const EDE_HEADER_BYTES: usize = 6;
/// Octets of an option before its data.
const OPTION_HEADER_BYTES: usize = 4;
const FLAG_DO: u8 = 0x80;

/// The COOKIE option of a response.
pub(crate) type CookieOption = [u8; OPTION_HEADER_BYTES + cookie::ANSWER];

/// The code and the text of an extended error.
pub(super) type ErrorOption = (u16, &'static str);

/// The OPT of a query, and the cookie for its response.
#[derive(Clone, Copy)]
pub(crate) struct QueryOpt {
    pub(super) payload: u16,
    pub dnssec_ok: bool,
    /// The client's cookie.
    pub cookie: Option<Cookie>,
    given: Option<CookieOption>,
}

impl QueryOpt {
    /// Reads the OPT of a common query: version 0 (RFC 6891 section 6.1.3), and the last record of the
    /// message.
    #[inline]
    pub(super) fn parse(record: &[u8]) -> Option<QueryOpt> {
        let (head, options) = record.split_first_chunk::<EMPTY_OPT_BYTES>()?;
        let [0, 0, 41, high, low, _, 0, flags, _, len_high, len_low] = *head else { return None };
        if usize::from(u16::from_be_bytes([len_high, len_low])) != options.len() {
            return None;
        }
        let cookie = match options {
            [] => None,
            _ => Some(read_cookie(options)?),
        };
        let payload = u16::from_be_bytes([high, low]);
        Some(QueryOpt { payload, dnssec_ok: flags & FLAG_DO != 0, cookie, given: None })
    }

    /// Sets the cookie for the response.
    pub(crate) fn set_response_cookie(&mut self, data: &[u8; cookie::ANSWER]) {
        let mut option = [0; size_of::<CookieOption>()];
        option[..OPTION_HEADER_BYTES].copy_from_slice(&COOKIE_OPTION_HEADER);
        option[OPTION_HEADER_BYTES..].copy_from_slice(data);
        self.given = Some(option);
    }

    /// The cookie for the response.
    pub(crate) fn response_cookie(&self) -> Option<&CookieOption> {
        self.given.as_ref()
    }

    /// Octets of the OPT in the response, with this extended error.
    #[inline]
    pub(super) fn answer_len(&self, error: Option<ErrorOption>) -> usize {
        EMPTY_OPT_BYTES + self.options_len(error)
    }

    #[inline]
    fn options_len(&self, error: Option<ErrorOption>) -> usize {
        self.given.map_or(0, |given| given.len())
            + error.map_or(0, |(_, text)| EDE_HEADER_BYTES + text.len())
    }
}

/// Reads the only option of an OPT.
fn read_cookie(option: &[u8]) -> Option<Cookie> {
    let (head, data) = option.split_first_chunk::<OPTION_HEADER_BYTES>()?;
    let len = u16::try_from(data.len()).ok()?;
    (*head == encode_option_header(cookie::OPTION, len)).then(|| Cookie::read(data))?
}

/// The first octets of a COOKIE option in a response.
const COOKIE_OPTION_HEADER: [u8; OPTION_HEADER_BYTES] =
    encode_option_header(cookie::OPTION, cookie::ANSWER as u16);

const fn encode_option_header(code: u16, len: u16) -> [u8; OPTION_HEADER_BYTES] {
    let [code_high, code_low] = code.to_be_bytes();
    let [len_high, len_low] = len.to_be_bytes();
    [code_high, code_low, len_high, len_low]
}

/// Whether the options of a response begin with a cookie.
pub(crate) fn begins_with_cookie(options: &[u8]) -> bool {
    options.len() >= size_of::<CookieOption>() && options.starts_with(&COOKIE_OPTION_HEADER)
}

/// The extended error for an answer that may be outdated (RFC 8914).
#[inline]
pub(super) fn stale_error(is_fresh: bool, rcode: Rcode) -> Option<ErrorOption> {
    match rcode {
        _ if is_fresh => None,
        Rcode::NXDOMAIN => Some((EDE_STALE_NXDOMAIN, STALE_PAGE_TEXT)),
        _ => Some((EDE_STALE, STALE_PAGE_TEXT)),
    }
}

impl<const CAPACITY: usize> AnswerWriter<'_, CAPACITY> {
    /// Appends the OPT: the cookie, then the extended error, in the order of [`super::super::response`].
    #[inline(always)]
    pub(super) fn write_opt(&mut self, opt: &QueryOpt, error: Option<ErrorOption>) -> Option<()> {
        let [high, low] = UDP_ANSWER_BYTES_MAX.to_be_bytes();
        self.push(&[0, 0, 41, high, low, 0, 0, u8::from(opt.dnssec_ok) << 7, 0])?;
        self.push(&(opt.options_len(error) as u16).to_be_bytes())?;
        if let Some(cookie) = &opt.given {
            self.push(cookie)?;
        }
        let Some((code, text)) = error else { return Some(()) };
        let words = text.as_bytes();
        self.push(&encode_option_header(EDE_OPTION, (2 + words.len()) as u16))?;
        self.push(&code.to_be_bytes())?;
        self.push(words)
    }
}
