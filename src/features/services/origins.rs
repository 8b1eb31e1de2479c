//! The request by which a visitor's node learns the names that a service allows as origins (W4).
//!
//! ```text
//! request    as for a connection, with the flag 2
//! response   status:u8   then, after status 0, for each name: length:u8  name in wire form
//! ```

use djdns_page::name::Name;

use super::{STATUS_OPEN, StreamRefusal, limits::SERVICE_ORIGINS_MAX};

/// Why a stream is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StreamPurpose {
    Connection = 0,
    /// A refusal counts as an empty list.
    Origins = 2,
    /// See [`super::probe`].
    State = 8,
}

impl StreamPurpose {
    /// Removes the purpose from the flags of a request.
    pub(crate) fn take_from_flags(flags: &mut u8) -> StreamPurpose {
        let named = [StreamPurpose::Origins, StreamPurpose::State]
            .into_iter()
            .find(|purpose| *flags & *purpose as u8 != 0);
        let purpose = named.unwrap_or(StreamPurpose::Connection);
        *flags &= !(purpose as u8);
        purpose
    }
}

/// The longest list of names.
pub(crate) const LIST_BYTES_MAX: u64 = SERVICE_ORIGINS_MAX as u64 * 256;

/// The whole response.
pub(crate) fn encode_response(names: Result<Vec<Name>, StreamRefusal>) -> Vec<u8> {
    let names = match names {
        Ok(names) => names,
        Err(refusal) => return vec![refusal as u8],
    };
    let mut bytes = vec![STATUS_OPEN];
    for name in &names {
        bytes.push(name.wire().len() as u8);
        bytes.extend_from_slice(name.wire());
    }
    bytes
}

/// The names after the status, up to the first malformed name.
pub(crate) fn decode_names(mut list: &[u8]) -> Vec<Name> {
    let next = || {
        let (length, rest) = list.split_first()?;
        let (name, rest) = rest.split_at_checked(usize::from(*length))?;
        list = rest;
        Name::from_wire(name).ok()
    };
    std::iter::from_fn(next).take(SERVICE_ORIGINS_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// W4 accepts: a list of origins in the documented form.
    #[test]
    fn a_list_of_origins_has_the_documented_bytes() {
        let names = vec![Name::parse("id.club").unwrap(); 2];
        let bytes = encode_response(Ok(names.clone()));
        assert_eq!(bytes, b"\0\x09\x02id\x04club\0\x09\x02id\x04club\0");
        assert_eq!(decode_names(&bytes[1..]), names);
        assert_eq!(decode_names(&bytes[1..bytes.len() - 1]), names[..1]);
        assert_eq!(encode_response(Err(StreamRefusal::NotAdmitted)), [2]);
    }
}
