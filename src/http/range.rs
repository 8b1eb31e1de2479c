//! Conditional requests and ranges (RFC 9110 sections 13 and 14), for music and for the files of sites.

use data_encoding::HEXLOWER;
use djdns_base::id::Id;
use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};

/// The response that the conditions and the range of a request select.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RangeOutcome {
    /// 200.
    Whole,
    /// 206, from the first byte to before the second.
    Part(u64, u64),
    /// 304.
    NotModified,
    /// 412: `If-Match` does not hold.
    Changed,
    /// 416: no requested byte exists.
    Outside,
}

impl RangeOutcome {
    /// The `Content-Range` header of the response, if it has one.
    pub fn content_range(self, size: u64) -> Option<(HeaderName, HeaderValue)> {
        let text = match self {
            RangeOutcome::Part(from, end) => format!("bytes {from}-{}/{size}", end - 1),
            RangeOutcome::Outside => format!("bytes */{size}"),
            _ => return None,
        };
        Some((header::CONTENT_RANGE, HeaderValue::try_from(text).ok()?))
    }
}

/// The strong entity tag of the bytes with a hash: the hash in quotes.
pub struct EntityTag([u8; 66]);

impl EntityTag {
    pub fn from_hash(hash: &Id) -> EntityTag {
        let mut tag = [b'"'; 66];
        HEXLOWER.encode_mut(hash.as_bytes(), &mut tag[1..65]);
        EntityTag(tag)
    }

    /// The `ETag` header.
    pub fn to_header(&self) -> Option<(HeaderName, HeaderValue)> {
        Some((header::ETAG, HeaderValue::from_bytes(&self.0).ok()?))
    }

    /// Whether a header lists this tag. `None` if the request does not have the header.
    fn is_listed_in_header(
        &self,
        headers: &HeaderMap,
        name: HeaderName,
        accepts_weak: bool,
    ) -> Option<bool> {
        let is_same = |listed: &[u8]| {
            listed == self.0 || accepts_weak && listed.strip_prefix(b"W/") == Some(&self.0[..])
        };
        let lists = headers.get_all(name).into_iter().map(|value| {
            let list = value.as_bytes().trim_ascii();
            list == b"*" || list.split(|byte| *byte == b',').map(<[u8]>::trim_ascii).any(is_same)
        });
        lists.reduce(|is_listed, other| is_listed || other)
    }
}

/// Evaluates a GET or HEAD request in the order of section 13.2.2. Files have no dates, so conditions on dates are ignored.
pub fn evaluate_conditions_and_range(
    headers: &HeaderMap,
    is_head: bool,
    tag: &EntityTag,
    size: u64,
) -> RangeOutcome {
    if tag.is_listed_in_header(headers, header::IF_MATCH, false) == Some(false) {
        return RangeOutcome::Changed;
    }
    if tag.is_listed_in_header(headers, header::IF_NONE_MATCH, true) == Some(true) {
        return RangeOutcome::NotModified;
    }
    let is_current = headers.get(header::IF_RANGE).is_none_or(|known| known.as_bytes() == tag.0);
    // Ranges are defined only for GET (section 14.2).
    let requested = headers.get(header::RANGE).filter(|_| is_current && !is_head && size > 0);
    requested
        .and_then(|value| parse_range_header(value.to_str().ok()?, size))
        .unwrap_or(RangeOutcome::Whole)
}

/// Reads a `Range` header. `None` if it is ignored, as section 14.2 allows: it is malformed, has another unit, or has more
/// than one satisfiable range.
fn parse_range_header(header: &str, size: u64) -> Option<RangeOutcome> {
    let (unit, list) = header.split_once('=')?;
    if !unit.trim().eq_ignore_ascii_case("bytes") {
        return None;
    }
    let mut selection = None;
    for text in list.split(',').map(str::trim).filter(|text| !text.is_empty()) {
        selection = match (selection, parse_range_spec(text, size)?) {
            (Some(RangeOutcome::Part(..)), RangeOutcome::Part(..)) => return None,
            (Some(part @ RangeOutcome::Part(..)), _) | (_, part) => Some(part),
        };
    }
    selection
}

/// Reads one range (section 14.1.1). `None` if it is malformed.
fn parse_range_spec(text: &str, size: u64) -> Option<RangeOutcome> {
    let number = |text: &str| {
        let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        // A number that is too long lies behind the end.
        is_number.then(|| text.parse::<u64>().unwrap_or(u64::MAX))
    };
    let (from, last) = match text.split_once('-')? {
        ("", count) => (size.saturating_sub(number(count)?), u64::MAX),
        (from, "") => (number(from)?, u64::MAX),
        (from, last) => (number(from)?, number(last)?),
    };
    (from <= last).then(|| match from < size {
        true => RangeOutcome::Part(from, last.saturating_add(1).min(size)),
        false => RangeOutcome::Outside,
    })
}

#[cfg(test)]
mod tests {
    use super::{RangeOutcome::*, *};

    /// Selects from 100 bytes. `TAG` in a header is their entity tag.
    fn selected(is_head: bool, headers: &[(&'static str, &str)]) -> RangeOutcome {
        let mut map = HeaderMap::new();
        for (name, value) in headers {
            let value = value.replace("TAG", &format!("\"{}\"", Id::ZERO));
            map.append(*name, value.parse().unwrap());
        }
        evaluate_conditions_and_range(&map, is_head, &EntityTag::from_hash(&Id::ZERO), 100)
    }

    #[test]
    fn ranges_are_read_as_the_standard_says() {
        let check = |header: &str, expect| {
            assert_eq!(selected(false, &[("range", header)]), expect, "{header}");
        };
        check("bytes=0-", Part(0, 100));
        check("bytes=0-0", Part(0, 1));
        check("Bytes = 90-200", Part(90, 100));
        check("bytes=-30", Part(70, 100));
        check("bytes=-300", Part(0, 100));
        check("bytes=999-, 0-5", Part(0, 6));
        check("bytes=,0-5,999-,", Part(0, 6));
        for outside in ["100-", "100-200", "-0", "99999999999999999999999-", "100-,200-300"] {
            check(&format!("bytes={outside}"), Outside);
        }
        for ignored in ["5-4", "500-400", "0-1,5-6", "0-1,x", "", "a-b", "-", "+1-2"] {
            check(&format!("bytes={ignored}"), Whole);
        }
        check("lines=0-1", Whole);
        check("bytes", Whole);
        assert_eq!(Part(2, 10).content_range(100).unwrap().1, "bytes 2-9/100");
        assert_eq!(Outside.content_range(100).unwrap().1, "bytes */100");
    }

    #[test]
    fn conditions_are_evaluated_in_order() {
        let check = |headers: &[(&'static str, &str)], expect| {
            assert_eq!(selected(false, headers), expect, "{headers:?}");
        };
        let range = ("range", "bytes=2-");
        check(&[], Whole);
        check(&[range, ("if-range", "TAG")], Part(2, 100));
        check(&[range, ("if-range", "W/TAG")], Whole);
        check(&[range, ("if-range", "Tue, 01 Jan 2030 00:00:00 GMT")], Whole);
        check(&[range, ("if-none-match", "\"b\", W/TAG")], NotModified);
        check(&[("if-none-match", "\"b\""), ("if-none-match", "TAG")], NotModified);
        check(&[("if-none-match", "\"b\""), ("if-match", "*")], Whole);
        check(&[("if-none-match", "\"a,*,b\"")], Whole);
        check(&[("if-none-match", "TAG"), ("if-match", "W/TAG")], Changed);
        check(&[("range", "bytes=500-"), ("if-match", "\"b\"")], Changed);
        assert_eq!(selected(true, &[range]), Whole);
        assert_eq!(selected(true, &[("if-none-match", "*")]), NotModified);
    }
}
