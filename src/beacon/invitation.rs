//! Invitations to a page: one line with its name, its id, and where a node with it is.
//!
//! ```text
//! DJDNS:<name>/<Base32 of 4 octets of SHA-256 of the rest, 32 of page id, and a beacon or nothing>
//! ```
//! Capitals take less space in a QR code; readers take small letters as well.

use std::{fmt, str::FromStr};

use data_encoding::BASE32_NOPAD;
use djdns_base::{
    id::Id,
    util::{
        message::{Message, display_message, message, step},
        pasted,
    },
};
use djdns_page::name::{Name, NameRefusal};

use super::{Beacon, BeaconRefusal};
use crate::limits::INVITATION_BYTES_MAX;

/// An invitation to a page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Invitation {
    pub name: Name,
    pub page: Id,
    /// A node that has the page.
    pub beacon: Option<Beacon>,
}

/// Why a text is not an invitation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvitationRefusal {
    Foreign,
    Damaged,
    Name(#[from] NameRefusal),
    Beacon(BeaconRefusal),
}

impl From<BeaconRefusal> for InvitationRefusal {
    fn from(cause: BeaconRefusal) -> InvitationRefusal {
        InvitationRefusal::Beacon(cause)
    }
}

/// The beginning of every invitation.
pub(crate) const INVITATION_PREFIX: &str = "DJDNS:";

impl Invitation {
    fn encode_payload(&self) -> Vec<u8> {
        let beacon = self.beacon.as_ref().map_or_default(Beacon::bytes);
        [self.page.as_bytes(), beacon].concat()
    }
}

/// The octets by which a damaged line is noticed.
fn compute_checksum(name: &Name, rest: &[u8]) -> [u8; 4] {
    let hash = Id::hash(&[name.wire(), rest]);
    std::array::from_fn(|n| hash.as_bytes()[n])
}

impl fmt::Display for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rest = self.encode_payload();
        let code = BASE32_NOPAD.encode(&[&compute_checksum(&self.name, &rest)[..], &rest].concat());
        let name = self.name.to_string();
        let name = if name.len() > 1 { name.trim_end_matches('.') } else { &name };
        write!(f, "{INVITATION_PREFIX}{}/{code}", name.to_ascii_uppercase())
    }
}

impl FromStr for Invitation {
    type Err = InvitationRefusal;

    /// Finds the invitation among quotation marks, a command, or other words.
    fn from_str(text: &str) -> Result<Invitation, InvitationRefusal> {
        let mut refusal = InvitationRefusal::Foreign;
        // The checksum tells where the invitation ends.
        for line in pasted::candidates(text, INVITATION_PREFIX, INVITATION_BYTES_MAX) {
            match parse_invitation(&line) {
                Ok(invitation) => return Ok(invitation),
                Err(other) => refusal = other,
            }
        }
        Err(refusal)
    }
}

/// Reads what follows [`INVITATION_PREFIX`].
fn parse_invitation(line: &str) -> Result<Invitation, InvitationRefusal> {
    use InvitationRefusal::Damaged;
    let (name, code) =
        line.rsplit_once('/').filter(|_| line.len() <= INVITATION_BYTES_MAX).ok_or(Damaged)?;
    let name = Name::parse(&name.to_ascii_lowercase())?;
    let code: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    let bytes = BASE32_NOPAD.decode(code.to_ascii_uppercase().as_bytes()).map_err(|_| Damaged)?;
    let (sum, rest) = bytes.split_first_chunk::<4>().ok_or(Damaged)?;
    let (page, beacon) = rest.split_first_chunk::<32>().ok_or(Damaged)?;
    if *sum != compute_checksum(&name, rest) {
        return Err(Damaged);
    }
    let beacon = (!beacon.is_empty()).then(|| Beacon::admit(beacon)).transpose()?;
    Ok(Invitation { name, page: Id::from_bytes(*page), beacon })
}

display_message!(InvitationRefusal);

impl InvitationRefusal {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use InvitationRefusal::*;
        match self {
            Foreign => {
                message!("not an invitation: an invitation begins with `{INVITATION_PREFIX}`")
                    .step(step!("Any member prints one with "["djdns invite"]))
                    .joined(". ")
            }
            Damaged => message!("the invitation is cut off or damaged")
                .step("copy the whole line again")
                .joined(": "),
            Name(cause) => message!("the invitation has an invalid page name: {cause}"),
            Beacon(cause) => message!("{cause}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn an_invitation_is_read_back_from_mail_and_paper() {
        let at = ["192.0.2.7:31415".parse().unwrap()];
        let beacon = Beacon::sign(&SecretKey::from_seed(&[1; 32]), &at, 1000).ok();
        for (name, beacon) in [("ourclub", beacon), ("ff.ct", None), (".", None)] {
            let name = Name::parse(name).unwrap();
            let invitation = Invitation { name, page: Id::hash(&[b"page"]), beacon };
            let line = invitation.to_string();
            assert_eq!(line, line.to_ascii_uppercase());
            assert_eq!(line.parse(), Ok(invitation.clone()));
            let folded = format!(" {}\n  {} ", line[..30].to_ascii_lowercase(), &line[30..]);
            assert_eq!(folded.parse(), Ok(invitation));
        }
    }

    #[test]
    fn an_invitation_is_found_in_what_is_around_it() {
        let at = ["192.0.2.7:31415".parse().unwrap()];
        let beacon = Beacon::sign(&SecretKey::from_seed(&[1; 32]), &at, 1000).ok();
        let name = Name::parse("ourclub").unwrap();
        let invitation = Invitation { name, page: Id::hash(&[b"page"]), beacon };
        let line = invitation.to_string();
        let (begin, end) = line.split_at(40);
        for text in [
            format!("\"{line}\""),
            format!("`{line}`."),
            format!("“{line}”"),
            format!("> {begin}\n> {end}"),
            format!("djdns join {line}"),
            line.replace(':', "%3A").replace('/', "%2f"),
            format!("https://chat.example/?text=join%20{}%0A{end}", begin.replace('/', "%2F")),
            format!("for djdns: djdns join {line} and/or ask me"),
            format!("{begin}\u{200b}{end}\u{ad}"),
        ] {
            assert_eq!(text.parse().as_ref(), Ok(&invitation), "{text}");
        }
        for text in crate::pasted_forms::list_forms(&line) {
            assert_eq!(text.parse().as_ref(), Ok(&invitation), "{text}");
        }
    }

    #[test]
    fn damaged_invitations_are_refused() {
        let name = Name::parse("ourclub").unwrap();
        let line = Invitation { name, page: Id::ZERO, beacon: None }.to_string();
        let check = |text: &str, expect: InvitationRefusal| {
            assert_eq!(text.parse::<Invitation>(), Err(expect), "{text}");
        };
        check("", InvitationRefusal::Foreign);
        check("DMCT:0.5428:31415:a3f2c8b9", InvitationRefusal::Foreign);
        (INVITATION_PREFIX.len()..line.len() - 1).for_each(|end| {
            assert!(line[..end].parse::<Invitation>().is_err(), "{end}");
        });
        check(&line.replace("OURCLUB", "OURCLUP"), InvitationRefusal::Damaged);
        check(&format!("{line}{}", "A".repeat(5000)), InvitationRefusal::Damaged);
    }
}
