//! Times of signatures, `YYYYMMDDHHmmSS` in UTC (RFC 4034 section 3.2).

use std::fmt;

use super::{fault::Fault, words::parse_u32};
use crate::time;

/// `YYYYMMDDHHmmSS` in UTC or plain seconds (RFC 4034 section 3.2).
pub(super) fn parse(text: &str) -> Result<u32, Fault> {
    let wrong = || Fault::NotATime(text.to_owned());
    let digits = text.bytes().all(|byte| byte.is_ascii_digit());
    if text.len() != 14 || !digits {
        return parse_u32(text, u32::MAX).map_err(|_| wrong());
    }
    // 14 digits fit, and so does every part of them.
    let part = |from: usize, to: usize| text[from..to].parse::<u64>().unwrap_or(u64::MAX);
    let date = [part(0, 4), part(4, 6), part(6, 8)];
    let time_of_day = [part(8, 10), part(10, 12), part(12, 14)];

    let seconds = time::from_calendar(date, time_of_day).ok_or_else(wrong)?;
    u32::try_from(seconds).map_err(|_| wrong())
}

/// Seconds since 1970 as `YYYYMMDDHHmmSS`.
pub(super) struct SignatureTime(pub u32);

impl fmt::Display for SignatureTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = time::date(self.0.into()).replace(['-', 'T', ':', 'Z'], "");
        f.write_str(&digits)
    }
}
