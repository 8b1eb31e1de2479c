//! The response to a rejected update, or to another rejected message with a credential.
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
    features::updates::{Rejection, UpdateRefusal},
};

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
