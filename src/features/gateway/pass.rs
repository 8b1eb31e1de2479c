//! Passes, with which a member's phone uses a public gateway (W7).
//!
//! A pass is a key, a date, and the key's signature over the date and the gateway's domain. The gateway stores only the date of
//! each member's newest pass, which is no secret.

use std::{collections::BTreeMap, fmt};

use data_encoding::BASE32_NOPAD;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey, Signature},
    time::Timestamp,
};
use djdns_config::gateway::public::start_page_url;
use djdns_page::name::Name;
use hmac::{Hmac, KeyInit, Mac};
use serde::{Deserialize, Serialize};
use sha2::Sha256;
use zeroize::Zeroizing;

use super::{
    limits::passes::{PASS_CLOCK_SKEW_MAX, PASS_LIFETIME, PASS_MEMBERS_MAX, PASSES_TRIED_MAX},
    public::PASS_COOKIE,
};

pub mod fuzz;

/// What a public gateway serves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GatewayScope {
    pub(crate) domain: Name,
    pub pages: Vec<Id>,
}

/// A pass that is not verified yet. It is a secret, so it has no `Debug`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Pass {
    key: RawKey,
    issued: Timestamp,
    signature: Signature,
}

/// A member with a valid pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PassBearer {
    pub key: PublicKey,
    pub issued: Timestamp,
    /// The served pages in which the key takes part. Never empty.
    pub pages: Vec<Id>,
}

/// Why a visitor is no bearer. Of several passes, the refusal that is listed last is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PassRefusal {
    Absent,
    /// It is damaged, forged, or for another domain.
    Invalid,
    Ahead,
    Expired,
    NotAMember,
    /// The member has used a newer pass.
    Replaced,
    /// The request has more than [`PASSES_TRIED_MAX`] passes. A site has set such cookies.
    TooManyPasses,
    /// [`PASS_MEMBERS_MAX`] other members have a pass.
    TooManyMembers,
    /// The list of passes is lost or comes from a backup, so a replaced pass cannot be recognised.
    Unavailable,
}

/// The bytes of a key and a date.
const ROW_BYTES: usize = 32 + 8;
const PASS_BYTES: usize = ROW_BYTES + 64;

fn encode_key_and_date(key: &RawKey, issued: Timestamp) -> Vec<u8> {
    [&key.0[..], &issued.0.to_be_bytes()].concat()
}

fn decode_key_and_date(row: &[u8]) -> Option<(RawKey, Timestamp)> {
    let (key, issued) = row.split_first_chunk()?;
    Some((RawKey(*key), Timestamp(u64::from_be_bytes(issued.try_into().ok()?))))
}

fn signed_body(key: &RawKey, issued: Timestamp, domain: &Name) -> Vec<u8> {
    [&encode_key_and_date(key, issued), domain.wire()].concat()
}

/// The first second at which a pass of this date is refused.
pub(crate) fn expiry_time(issued: Timestamp) -> Timestamp {
    issued + PASS_LIFETIME
}

impl Pass {
    pub(crate) fn sign(key: &SecretKey, domain: &Name, issued: Timestamp) -> Pass {
        let public = key.public().raw();
        Pass {
            key: public,
            issued,
            signature: key.sign_gateway_pass(&signed_body(&public, issued, domain)),
        }
    }

    /// Reads the text of a pass in any case.
    pub(crate) fn parse(text: &[u8]) -> Option<Pass> {
        if text.len() != BASE32_NOPAD.encode_len(PASS_BYTES) {
            return None;
        }
        let bytes = BASE32_NOPAD.decode(&text.to_ascii_uppercase()).ok()?;
        let (row, signature) = bytes.split_last_chunk()?;
        let (key, issued) = decode_key_and_date(row)?;
        Some(Pass { key, issued, signature: Signature(*signature) })
    }

    /// The link that gives the pass to a browser. Browsers send a fragment to no server, and in no `Referer`.
    pub(crate) fn format_link(&self, domain: &Name) -> String {
        format!("{}#{self}", start_page_url(domain))
    }

    /// The header line with which an app sends the pass.
    pub(crate) fn format_cookie_header(&self) -> String {
        format!("Cookie: {PASS_COOKIE}={self}")
    }

    pub(crate) fn has_same_key(&self, other: &Pass) -> bool {
        self.key == other.key
    }

    fn verify(&self, domain: &Name) -> Result<PublicKey, PassRefusal> {
        let key = PublicKey::admit(self.key).map_err(|_| PassRefusal::Invalid)?;
        let body = signed_body(&self.key, self.issued, domain);
        key.verify_gateway_pass(&body, &self.signature).map_err(|_| PassRefusal::Invalid)?;
        Ok(key)
    }
}

impl fmt::Display for Pass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = [&encode_key_and_date(&self.key, self.issued)[..], &self.signature.0].concat();
        f.write_str(&BASE32_NOPAD.encode(&bytes))
    }
}

/// The read-only password of a pass for music players: 100 bits that only the gateway's node can compute.
pub(crate) fn derive_player_password(
    node: &SecretKey,
    domain: &Name,
    key: &RawKey,
    issued: Timestamp,
) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(&*Zeroizing::new(node.seed()));
    let mac = mac.expect("HMAC takes keys of any length").chain_update(b"djdns/1/pass-password/");
    let digest = mac.chain_update(signed_body(key, issued, domain)).finalize().into_bytes();
    BASE32_NOPAD.encode(&digest)[..20].to_ascii_lowercase()
}

/// The date of the newest pass that each member has used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UsedPassRegister(BTreeMap<RawKey, Timestamp>);

/// The served pages in which a key takes part.
pub(crate) type MemberPagesLookup<'a> = &'a dyn Fn(&PublicKey) -> Vec<Id>;

impl UsedPassRegister {
    pub(crate) fn decode(bytes: &[u8]) -> UsedPassRegister {
        UsedPassRegister(bytes.chunks(ROW_BYTES).filter_map(decode_key_and_date).collect())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        self.rows().flat_map(|(key, issued)| encode_key_and_date(&key, issued)).collect()
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = (RawKey, Timestamp)> {
        self.0.iter().map(|(key, issued)| (*key, *issued))
    }

    /// Decides on the passes of one request. A site can put its own cookies before the member's pass, so each pass is tried.
    pub(crate) fn admit_passes(
        &self,
        passes: &[Pass],
        domain: &Name,
        pages_of: MemberPagesLookup<'_>,
        now: Timestamp,
    ) -> Result<PassBearer, PassRefusal> {
        if passes.len() > PASSES_TRIED_MAX {
            return Err(PassRefusal::TooManyPasses);
        }
        let mut bearers = Vec::new();
        let mut refusal = PassRefusal::Absent;
        for pass in passes {
            match pass
                .verify(domain)
                .and_then(|key| self.check_verified_pass(key, pass.issued, pages_of, now))
            {
                Ok(bearer) => bearers.push(bearer),
                Err(reason) => refusal = refusal.max(reason),
            }
        }
        // Browsers send cookies with longer paths first, so at the domain itself the gateway's own cookie is last.
        let last = bearers.last().ok_or(refusal)?.key;
        bearers.retain(|bearer| bearer.key == last);
        bearers.into_iter().max_by_key(|bearer| bearer.issued).ok_or(refusal)
    }

    /// Decides on a pass whose signature is verified.
    pub(crate) fn check_verified_pass(
        &self,
        key: PublicKey,
        issued: Timestamp,
        pages_of: MemberPagesLookup<'_>,
        now: Timestamp,
    ) -> Result<PassBearer, PassRefusal> {
        if issued > now + PASS_CLOCK_SKEW_MAX {
            return Err(PassRefusal::Ahead);
        }
        if now >= expiry_time(issued) {
            return Err(PassRefusal::Expired);
        }
        let pages = pages_of(&key);
        if pages.is_empty() {
            return Err(PassRefusal::NotAMember);
        }
        if self.0.get(&key.raw()).is_some_and(|newest| *newest > issued) {
            return Err(PassRefusal::Replaced);
        }
        Ok(PassBearer { key, issued, pages })
    }

    /// Notes the use of a pass, which ends the member's older passes. Returns whether the register has changed.
    pub(crate) fn record_use(
        &mut self,
        bearer: &PassBearer,
        now: Timestamp,
    ) -> Result<bool, PassRefusal> {
        match self.0.get(&bearer.key.raw()) {
            Some(newest) if *newest >= bearer.issued => return Ok(false),
            // Rows go only at the limit, so that a clock that has jumped ahead revives no pass.
            None if self.0.len() >= PASS_MEMBERS_MAX => {
                self.0.retain(|_, issued| now < expiry_time(*issued));
                if self.0.len() >= PASS_MEMBERS_MAX {
                    return Err(PassRefusal::TooManyMembers);
                }
            }
            _ => {}
        }
        self.0.insert(bearer.key.raw(), bearer.issued);
        Ok(true)
    }
}

#[cfg(test)]
mod tests;
