//! Dates in the time zone of this machine, which is where the user is.

use djdns_base::time::{self, Timestamp};
use jiff::{civil::Date, tz::TimeZone};

/// Such as "18 January 2027, 23:59".
pub fn format_local_time(time: Timestamp) -> String {
    format_in_local_zone(time, "%-d %B %Y, %H:%M")
}

/// Such as "2027-01-18 23:59:07", for the lines of a log.
pub fn format_local_timestamp(time: Timestamp) -> String {
    format_in_local_zone(time, "%Y-%m-%d %H:%M:%S")
}

fn format_in_local_zone(time: Timestamp, format: &str) -> String {
    let instant =
        i64::try_from(time.0).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    instant.map_or_else(
        || time.in_words(),
        |instant| instant.to_zoned_datetime(TimeZone::system()).strftime(format).to_string(),
    )
}

/// Reads the end of something, such as a loan or a pause. A day means its last second here. Other texts are read by [`time::when`].
///
/// # Errors
/// A message for the user.
pub fn parse_end(text: &str, now: u64) -> Result<u64, String> {
    parse_end_of_day(text, TimeZone::system()).map_or_else(|| time::when(text, now), Ok)
}

/// The last second of a day such as `2027-01-18`. `None` for any other text.
fn parse_end_of_day(text: &str, zone: TimeZone) -> Option<u64> {
    let next = Date::strptime("%F", text).and_then(Date::tomorrow).ok()?;
    u64::try_from(next.to_zoned_datetime(zone).ok()?.timestamp().as_second() - 1).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_ends_at_midnight_in_the_users_zone() {
        for (zone, day, end) in [
            ("JST-9", "2027-01-18", "2027-01-18T14:59:59Z"),
            ("PST8PDT,M3.2.0,M11.1.0", "2027-01-18", "2027-01-19T07:59:59Z"),
            ("PST8PDT,M3.2.0,M11.1.0", "2027-03-14", "2027-03-15T06:59:59Z"),
        ] {
            let zone = TimeZone::posix(zone).unwrap();
            assert_eq!(parse_end_of_day(day, zone).map(time::date).as_deref(), Some(end));
        }
        assert_eq!(parse_end("2h", 100), Ok(7300));
    }
}
