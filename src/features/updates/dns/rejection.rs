//! Why an update, or another message with a credential, is rejected.
//!
//! The same text goes to the client, as an extended error, and into the log.

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    mem::discriminant,
};

use crate::{
    dns::{
        Answer, Rcode,
        answer::{EDE_NOT_SUPPORTED, EDE_OTHER, EDE_PROHIBITED},
    },
    features::updates::UpdateRefusal,
};

/// The reason for a rejection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Rejection {
    #[error("the client's address is not in the server's `allow` setting")]
    NotAllowed,
    #[error("an update needs a TSIG signature. `djdns name secret` creates a key")]
    Unsigned,
    #[error("the message or its TSIG record is malformed")]
    Malformed,
    #[error("only EDNS version 0 is supported")]
    EdnsVersion,
    #[error("only class IN is served")]
    Class,
    #[error("the TSIG key {0} is unknown or was revoked (BADKEY)")]
    UnknownKey(String),
    #[error("the TSIG algorithm {0} is not supported (BADKEY). Use hmac-sha256")]
    Algorithm(String),
    #[error("the signature does not match the secret of the key {0} (BADSIG)")]
    WrongSecret(String),
    #[error(
        "the signature's time is {} s {} the server's clock (BADTIME). Correct the clock that is wrong",
        .0.unsigned_abs(),
        if *.0 < 0 { "behind" } else { "ahead of" }
    )]
    Clock(i64),
    #[error("the MAC is truncated (BADTRUNC). Send the full MAC")]
    TruncatedMac,
    #[error(
        "the update is a replay, or is older than another update with this key (BADTIME). Sign it again"
    )]
    Replayed,
    #[error("the transfer key cannot sign updates. `djdns name secret` creates a key that can")]
    TransferKey,
    #[error(transparent)]
    Update(#[from] UpdateRefusal),
}

impl Rejection {
    /// The response code (RFC 2136 section 2.2, RFC 8945 section 5.2) with the reason.
    pub(crate) fn answer(&self) -> Answer<'static> {
        let rcode = match self {
            Rejection::NotAllowed | Rejection::Unsigned | Rejection::TransferKey => Rcode::REFUSED,
            Rejection::Malformed => Rcode::FORMERR,
            Rejection::EdnsVersion => Rcode::BADVERS,
            Rejection::Class
            | Rejection::UnknownKey(_)
            | Rejection::Algorithm(_)
            | Rejection::WrongSecret(_)
            | Rejection::Clock(_)
            | Rejection::TruncatedMac
            | Rejection::Replayed => Rcode::NOTAUTH,
            Rejection::Update(refusal) => Rcode(refusal.rcode()),
        };
        let code = match rcode {
            Rcode::REFUSED => EDE_PROHIBITED,
            Rcode::BADVERS => EDE_NOT_SUPPORTED,
            _ => EDE_OTHER,
        };
        Answer::failed(rcode, code, self.to_string())
    }

    /// Whether a prerequisite failed, which clients expect now and then.
    pub(super) fn is_prerequisite(&self) -> bool {
        use UpdateRefusal::{NameInUse, NameMissing, SetInUse, SetMissing};
        matches!(
            self,
            Rejection::Update(NameMissing(_) | NameInUse(_) | SetMissing(..) | SetInUse(..))
        )
    }

    /// A number that is equal for rejections that differ only in their details.
    pub(super) fn kind(&self) -> usize {
        let refusal = match self {
            Rejection::Update(refusal) => Some(discriminant(refusal)),
            _ => None,
        };
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        hasher.hash_one((discriminant(self), refusal)) as usize
    }
}
