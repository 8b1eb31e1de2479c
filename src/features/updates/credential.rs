//! Credentials: secrets that allow a client to update one name and the names below it (U2).

use std::fmt;

use data_encoding::BASE64;
use zeroize::Zeroizing;

use super::limits::CREDENTIAL_SECRET_BYTES;
use crate::{
    id::Id,
    page::{name::Name, record::RecordType},
};

/// A shared secret, and what its holder may change.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Credential {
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
    pub(crate) fn password(&self) -> Zeroizing<String> {
        Zeroizing::new(BASE64.encode(&self.secret))
    }

    /// Whether records of this type may be changed.
    pub(crate) fn allows(&self, rtype: RecordType) -> bool {
        self.types.is_empty() || self.types.contains(&rtype)
    }
}

/// Characters of a name's first label that an id repeats.
const ID_LABEL_CHARS: usize = 16;

/// An id that is not taken and a secret for a credential of `name`.
///
/// The password has no `+` and no `/`, because routers put it into URLs without escaping.
pub(crate) fn generate(
    name: &Name,
    random: &[u8; 32],
    is_taken: &dyn Fn(&Name) -> bool,
) -> (Name, Zeroizing<Vec<u8>>) {
    let text = Zeroizing::new(BASE64.encode(&random[..CREDENTIAL_SECRET_BYTES]));
    let text = Zeroizing::new(text.replace(['+', '/'], "x"));
    let secret = Zeroizing::new(BASE64.decode(text.as_bytes()).expect("base64 has the letter x"));
    let label = name.labels().next().unwrap_or_default().iter().copied();
    let label = label.filter(u8::is_ascii_alphanumeric).take(ID_LABEL_CHARS).map(char::from);
    let label = Some(label.collect::<String>()).filter(|label| !label.is_empty());
    let label = label.as_deref().unwrap_or("key");
    let [.., a, b, c] = *random;
    let numbers =
        (u32::from_be_bytes([0, a, b, c])..).map(|number| format!("{label}-{number:06x}"));
    let id = numbers.filter_map(|id| Name::parse(&id).ok()).find(|id| !is_taken(id));
    (id.expect("few ids are taken"), secret)
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Credential({} for {})", self.id, self.name)
    }
}
