//! The types of time, and functions that read and write times for people. Callers pass the current time.
//!
//! A point in time is a `Tick` or a `Timestamp`, and a span is a `Duration`. Documented fields and the signed statements of
//! `governance` keep plain numbers, whose unit their documentation names.

mod moment;
mod tick;
mod timestamp;

use jiff::{
    SignedDuration, Span, SpanRelativeTo,
    civil::{self, Date, DateTime},
};

pub use self::tick::Tick;
pub use self::{moment::Moment, tick::MonotonicClock, timestamp::Timestamp};
use crate::util::plural::format_count;

/// A time in UTC as in RFC 3339, without fractions of a second.
pub fn date(seconds: u64) -> String {
    to_calendar(seconds).strftime("%FT%TZ").to_string()
}

/// The start of a state, for people: `19:27 UTC, 3 minutes ago`, with the day if that was long ago.
pub fn since(seconds: u64, now: u64) -> String {
    let ago = now.saturating_sub(seconds);
    let date = date(seconds);
    let day = &date[..10];
    let time = &date[11..16];
    let day = if ago < DAY_SECONDS { String::new() } else { format!("{day} ") };
    format!("{day}{time} UTC, {} ago", lasted(ago))
}

/// A duration in its largest unit.
pub fn lasted(seconds: u64) -> String {
    let units = [(DAY_SECONDS, "day"), (3600, "hour"), (60, "minute")];
    let unit = units.into_iter().find(|(unit, _)| seconds >= *unit).unwrap_or((1, "second"));
    format_count(seconds / unit.0, unit.1)
}

/// Seconds of a day.
const DAY_SECONDS: u64 = 86_400;

/// The start of 1970, from which seconds are counted.
const EPOCH: DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

/// Reads a time: `2027-01-15`, which is its first second in UTC, a time of RFC 3339 such as `2027-01-15T08:30:00+01:00`, or a
/// span from `now` on: `14d`, `36h`, `1h30m`.
///
/// # Errors
/// A message for the user.
pub fn when(text: &str, now: u64) -> Result<u64, String> {
    let wrong = || {
        format!(
            "`{text}` is not a time: expected 2027-01-15, 2027-01-15T08:30:00Z, or a span like 14d, \
             36h or 1h30m"
        )
    };
    let read = span(text).map(|span| now.saturating_add(span));
    read.or_else(|| parse_timestamp(text)).ok_or_else(wrong)
}

/// As [`when`], for the past: a span is that long ago.
///
/// # Errors
/// A message for the user.
pub fn past(text: &str, now: u64) -> Result<u64, String> {
    span(text).map_or_else(|| when(text, now), |span| Ok(now.saturating_sub(span)))
}

/// Seconds of a span as `14d`, `1h30m`, `1.5h` or `2 weeks`. A day has 24 hours. Months and years have no fixed length, and are
/// refused.
pub fn span(text: &str) -> Option<u64> {
    // `08:30:00` is meant as a time of day, but jiff reads eight and a half hours.
    if text.contains(':') {
        return None;
    }
    let span: Span = text.parse().ok()?;
    let length = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    length.as_secs().try_into().ok().filter(|_| length.subsec_nanos() == 0)
}

/// A time without an offset is refused, because its zone is unknown. Fractions of a second are dropped.
fn parse_timestamp(text: &str) -> Option<u64> {
    match Date::strptime("%F", text) {
        Ok(day) => from_calendar(day.into()),
        Err(_) => text.parse::<jiff::Timestamp>().ok()?.as_second().try_into().ok(),
    }
}

/// The date and time in UTC of a number of seconds since 1970. Later times than the year 9999 count as its end.
pub fn to_calendar(seconds: u64) -> DateTime {
    EPOCH.saturating_add(SignedDuration::from_secs(seconds.try_into().unwrap_or(i64::MAX)))
}

/// The seconds since 1970 of a date and time in UTC. `None` if it is before 1970.
pub fn from_calendar(time: DateTime) -> Option<u64> {
    time.duration_since(EPOCH).as_secs().try_into().ok()
}

/// The time until something expires, rounded: a second after 14 days began, 14 are left.
pub fn left(seconds: u64) -> String {
    match seconds {
        0..3600 => format!("{} min", seconds.div_ceil(60)),
        3600..172_800 => format!("{} h", (seconds + 1800) / 3600),
        _ => format!("{} days", (seconds + 43_200) / 86_400),
    }
}

/// A duration in the unit of the monotonic clock. It saturates.
pub fn to_millis(duration: std::time::Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected values come from `date -u -d @…`.
    const TIMES: [(u64, &str); 5] = [
        (0, "1970-01-01T00:00:00Z"),
        (951_782_400, "2000-02-29T00:00:00Z"),
        (1_700_000_000, "2023-11-14T22:13:20Z"),
        (4_107_542_399, "2100-02-28T23:59:59Z"),
        (4_107_542_400, "2100-03-01T00:00:00Z"),
    ];

    #[test]
    fn times_are_dates_in_utc_and_are_read_back() {
        for (seconds, text) in TIMES {
            assert_eq!(date(seconds), text);
            assert_eq!(when(text, 7), Ok(seconds));
        }
    }

    #[test]
    fn a_time_may_have_an_offset_and_a_fraction() {
        for text in [
            "2023-11-14T23:13:20+01:00",
            "2023-11-14T16:43:20-05:30",
            "2023-11-14T22:13:20.999Z",
            "2023-11-14 22:13:20z",
        ] {
            assert_eq!(when(text, 7), Ok(1_700_000_000), "{text}");
        }
        for wrong in ["2023-11-14T22:13:20", "2023-11-14T22:13", "1970-01-01T00:00:00+01:00"] {
            assert!(when(wrong, 7).is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_calendar_ends_with_the_year_9999() {
        assert_eq!(date(u64::MAX), "9999-12-31T23:59:59Z");
        assert_eq!(when("9999-12-31", 7), Ok(253_402_214_400));
        assert_eq!(Timestamp(1_799_400_600).in_words(), "8 January 2027, 09:30 UTC");
    }

    #[test]
    fn people_read_how_long_ago_it_was() {
        let check = |ago: u64, expect: &str| {
            assert_eq!(since(1_700_000_000, 1_700_000_000 + ago), expect);
        };
        check(0, "22:13 UTC, 0 seconds ago");
        check(60, "22:13 UTC, 1 minute ago");
        check(DAY_SECONDS - 1, "22:13 UTC, 23 hours ago");
        check(DAY_SECONDS, "2023-11-14 22:13 UTC, 1 day ago");
        assert_eq!(since(5, 4), "00:00 UTC, 0 seconds ago");
    }

    #[test]
    fn a_time_is_a_day_or_a_span_and_nothing_else() {
        let check = |text: &str, expect: Option<u64>| {
            assert_eq!(when(text, 1000).ok(), expect, "{text}");
        };
        check("2027-01-15", Some(1_799_971_200));
        check("2d", Some(1000 + 172_800));
        check("36h", Some(1000 + 129_600));
        check("90m", Some(6400));
        assert_eq!(past("90m", 10_000), Ok(4600));
        assert_eq!(past("5d", 1000), Ok(0));
        assert_eq!(past("2027-01-15", 1000), when("2027-01-15", 1000));
        assert!(past("5x", 1000).is_err());
        for wrong in ["", "d", "2", "-1d", "2027-02-30", "2027-13-01", "2027-1", "15.1.2027"] {
            check(wrong, None);
        }
        check("2027-01-15T24:00:00Z", None);
        check("1969-12-31", None);
    }

    #[test]
    fn a_span_may_have_several_units() {
        for text in ["1h30m", "1h 30m", "1.5h", "1 hour, 30 minutes", "90 mins", "5400 sec"] {
            assert_eq!(span(text), Some(5400), "{text}");
        }
        assert_eq!(span("1w2d"), Some(9 * DAY_SECONDS));
        assert_eq!(span("999999999s"), Some(999_999_999));
        for wrong in ["1y", "1 month", "1M", "2d ago", "500ms", "08:30:00", "1h30", "99999999999d"]
        {
            assert_eq!(span(wrong), None, "{wrong}");
        }
    }

    #[test]
    fn the_time_left_is_in_days_hours_or_minutes() {
        let check = |left: u64, expect: &str| assert_eq!(super::left(left), expect);
        check(30 * 86_400, "30 days");
        check(2 * 86_400, "2 days");
        check(14 * 86_400 - 1, "14 days");
        check(13 * 86_400 + 43_199, "13 days");
        check(2 * 86_400 - 1, "48 h");
        check(2 * 86_400 - 1801, "47 h");
        check(3599, "60 min");
        check(1, "1 min");
        check(0, "0 min");
    }
}
