//! The request by which a visitor's node learns the names that a service allows as origins (W4).
//!
//! ```text
//! request    as for a connection, with the flag 2
//! response   status:u8   then, after status 0, for each name: length:u8  name in wire form
//! ```

use super::{OPEN, Refusal, limits::SERVICE_ORIGINS_MAX};
use crate::page::name::Name;

/// Why a stream is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    Connection = 0,
    /// A node of version 0.3 refuses this flag, which counts as an empty list.
    Origins = 2,
}

impl Purpose {
    /// Removes the purpose from the flags of a request.
    pub(crate) fn take(flags: &mut u8) -> Purpose {
        let is_origins = *flags & Purpose::Origins as u8 != 0;
        *flags &= !(Purpose::Origins as u8);
        if is_origins { Purpose::Origins } else { Purpose::Connection }
    }
}

/// The longest list of names.
pub(crate) const LIST_BYTES_MAX: u64 = SERVICE_ORIGINS_MAX as u64 * 256;

/// The whole response.
pub(crate) fn write(names: Result<Vec<Name>, Refusal>) -> Vec<u8> {
    let names = match names {
        Ok(names) => names,
        Err(refusal) => return vec![refusal as u8],
    };
    let mut bytes = vec![OPEN];
    for name in &names {
        bytes.push(name.wire().len() as u8);
        bytes.extend_from_slice(name.wire());
    }
    bytes
}

/// The names after the status, up to the first malformed name.
pub(crate) fn read(mut list: &[u8]) -> Vec<Name> {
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
        let bytes = write(Ok(names.clone()));
        assert_eq!(bytes, b"\0\x09\x02id\x04club\0\x09\x02id\x04club\0");
        assert_eq!(read(&bytes[1..]), names);
        assert_eq!(read(&bytes[1..bytes.len() - 1]), names[..1]);
        assert_eq!(write(Err(Refusal::NotAdmitted)), [2]);
    }
}
