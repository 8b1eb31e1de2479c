//! A row of the file `removals`.

use std::fmt;

use djdns_base::{id::Id, key::PublicKey};

/// The last word of a row whose member keeps her grants.
const KEEP_WORD: &str = "keep";

/// A removal that the user has proposed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PendingRemoval {
    pub page: Id,
    pub proposal: Id,
    pub member: PublicKey,
    /// The user's key that signs the further proposals.
    pub signer: PublicKey,
    /// Whether the member keeps her grants. Such a row only preserves that choice for a retry.
    pub keeps_grants: bool,
}

impl PendingRemoval {
    pub(crate) fn parse(line: &str) -> Option<PendingRemoval> {
        let mut words = line.split_whitespace();

        Some(PendingRemoval {
            page: Id::from_hex(words.next()?)?,
            proposal: Id::from_hex(words.next()?)?,
            member: PublicKey::parse(words.next()?).ok()?,
            signer: PublicKey::parse(words.next()?).ok()?,
            keeps_grants: words.next() == Some(KEEP_WORD),
        })
    }
}

impl fmt::Display for PendingRemoval {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {} {}", self.page, self.proposal, self.member, self.signer)?;
        if self.keeps_grants { write!(f, " {KEEP_WORD}") } else { Ok(()) }
    }
}
