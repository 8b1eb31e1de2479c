//! Times of signatures, `YYYYMMDDHHmmSS` in UTC (RFC 4034 section 3.2).

use std::fmt;

use djdns_base::time;
use jiff::civil::DateTime;

use super::{fault::Fault, words::parse_u32};

const FORMAT: &str = "%Y%m%d%H%M%S";

/// `YYYYMMDDHHmmSS` in UTC or plain seconds (RFC 4034 section 3.2).
pub(super) fn parse(text: &str) -> Result<u32, Fault> {
    let wrong = || Fault::NotATime(text.to_owned());
    let digits = text.bytes().all(|byte| byte.is_ascii_digit());
    if text.len() != 14 || !digits {
        return parse_u32(text, u32::MAX).map_err(|_| wrong());
    }
    // jiff would read a leap second as the second before it, but the field has none.
    let time = DateTime::strptime(FORMAT, text).ok().filter(|_| !text.ends_with("60"));
    let seconds = time.and_then(time::from_calendar).ok_or_else(wrong)?;
    u32::try_from(seconds).map_err(|_| wrong())
}

/// Seconds since 1970 as `YYYYMMDDHHmmSS`.
pub(super) struct SignatureTime(pub u32);

impl fmt::Display for SignatureTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", time::to_calendar(self.0.into()).strftime(FORMAT))
    }
}
