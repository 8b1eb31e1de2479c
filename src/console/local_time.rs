//! Dates in the time zone of this machine, which is where the console's user is.

use djdns_base::time::Timestamp;
use jiff::{civil::Date, tz::TimeZone};

/// Such as "18 January 2027, 23:59".
pub(crate) fn format_local_time(time: Timestamp) -> String {
    let instant =
        i64::try_from(time.0).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    instant.map_or_else(
        || time.in_words(),
        |instant| {
            instant.to_zoned_datetime(TimeZone::system()).strftime("%-d %B %Y, %H:%M").to_string()
        },
    )
}

/// The last second of a day such as `2027-01-18`. `None` for any other text.
pub(crate) fn parse_end_of_day(text: &str) -> Option<u64> {
    let next = Date::strptime("%F", text).and_then(Date::tomorrow).ok()?;
    u64::try_from(next.to_zoned_datetime(TimeZone::system()).ok()?.timestamp().as_second() - 1).ok()
}
