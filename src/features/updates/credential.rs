//! Generates the id and the secret of a new credential (U2).

use data_encoding::BASE64;
use djdns_page::name::Name;
use zeroize::Zeroizing;

use super::limits::CREDENTIAL_SECRET_BYTES;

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
