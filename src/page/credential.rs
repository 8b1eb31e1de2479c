//! Credentials: secrets that allow a client to update and transfer one name and the names below it (U2).

use std::fmt;

use data_encoding::BASE64;
use djdns_base::id::Id;
use zeroize::Zeroizing;

use super::{name::Name, record::RecordType};

/// A shared secret, and what its holder may change.
#[derive(Clone, PartialEq, Eq)]
pub struct Credential {
    /// The TSIG key name and the HTTP user name.
    pub id: Name,
    /// The TSIG secret. The HTTP password is its base64 form.
    pub secret: Zeroizing<Vec<u8>>,
    /// The page that has `name`.
    pub page: Id,
    /// The name of that page.
    pub zone: Name,
    /// This name and the names below it may be changed.
    pub name: Name,
    /// The types that may be changed, sorted. Empty: all types.
    pub types: Vec<RecordType>,
    /// Seconds since 1970 (UTC).
    pub created: u64,
}

impl Credential {
    /// The secret as clients take it.
    pub fn password(&self) -> Zeroizing<String> {
        Zeroizing::new(BASE64.encode(&self.secret))
    }

    /// Whether records of this type may be changed.
    pub fn allows_type(&self, rtype: RecordType) -> bool {
        self.types.is_empty() || self.types.contains(&rtype)
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({} for {})", self.id, self.name)
    }
}
