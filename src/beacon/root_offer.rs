//! The word of a subpage's invitation that names the root page above it (T2).
//!
//! ```text
//! ROOT:<Base32 of 4 octets of SHA-256 of the rest, 32 of page id, and 8 of a known seal's height with 32 of its id, or nothing>
//! ```
//! An invitation works without it, and older versions ignore it.

use std::fmt;

use data_encoding::BASE32_NOPAD;
use djdns_base::{id::Id, util::pasted};

const PREFIX: &str = "ROOT:";
/// The Base32 letters of an offer with a known seal.
const LETTERS_MAX: usize = ((4 + 32 + 8 + 32) * 8_usize).div_ceil(5);

/// A root page whose links lead to the page of an invitation, as the inviting node says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RootOffer {
    pub page: Id,
    /// The height and the id of its known seal (T9).
    pub seal: Option<(u64, Id)>,
}

impl RootOffer {
    /// Finds the offer in a text with an invitation. `None` if the word is missing or damaged.
    pub fn find_in_text(text: &str) -> Option<RootOffer> {
        // The checksum tells where the word ends.
        pasted::candidates(text, PREFIX, LETTERS_MAX).find_map(|code| RootOffer::decode(&code))
    }

    fn decode(code: &str) -> Option<RootOffer> {
        let bytes = BASE32_NOPAD.decode(code.to_ascii_uppercase().as_bytes()).ok()?;
        let (sum, rest) = bytes.split_first_chunk()?;
        if *sum != compute_checksum(rest) {
            return None;
        }

        let (page, rest) = rest.split_first_chunk()?;
        let seal = match rest.split_first_chunk() {
            Some((height, id)) => {
                Some((u64::from_be_bytes(*height), Id::from_bytes(id.try_into().ok()?)))
            }
            None if rest.is_empty() => None,
            None => return None,
        };
        Some(RootOffer { page: Id::from_bytes(*page), seal })
    }
}

impl fmt::Display for RootOffer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut rest = self.page.as_bytes().to_vec();
        if let Some((height, id)) = &self.seal {
            rest.extend_from_slice(&height.to_be_bytes());
            rest.extend_from_slice(id.as_bytes());
        }
        let code = BASE32_NOPAD.encode(&[&compute_checksum(&rest)[..], &rest].concat());
        write!(f, "{PREFIX}{code}")
    }
}

fn compute_checksum(bytes: &[u8]) -> [u8; 4] {
    let hash = Id::hash(&[bytes]);
    std::array::from_fn(|n| hash.as_bytes()[n])
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;
    use crate::Invitation;

    fn offers() -> [RootOffer; 2] {
        let page = Id::hash(&[b"root"]);
        [None, Some((7, Id::hash(&[b"seal"])))].map(|seal| RootOffer { page, seal })
    }

    /// T2 accepts: the offer of a root in an invitation, also from a mail.
    #[test]
    fn an_offer_is_found_beside_its_invitation() {
        let name = Name::parse("ff.ct").unwrap();
        let invitation = Invitation { name, page: Id::ZERO, beacon: None };
        for offer in offers() {
            let line = format!("{invitation} {offer} WEB:club.example");
            assert_eq!(line.parse().as_ref(), Ok(&invitation));
            assert_eq!(RootOffer::find_in_text(&line), Some(offer));
            for text in crate::pasted_forms::list_forms(&offer.to_string()) {
                assert_eq!(RootOffer::find_in_text(&text), Some(offer), "{text}");
            }
        }
    }

    /// T2 refuses: an offer that is cut off, which would lose its known seal.
    #[test]
    fn a_damaged_offer_is_no_offer() {
        for word in offers().map(|offer| offer.to_string()) {
            for end in 0..word.len() {
                assert_eq!(RootOffer::find_in_text(&word[..end]), None, "{end}");
            }
        }
    }
}
