//! The response to a rejected update, or to another rejected message with a credential.
//!
//! The same text goes to the client, as an extended error, and into the log.

use std::{
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
    mem::discriminant,
};

use djdns_dns::{
    Answer, Rcode,
    answer::{EDE_NOT_SUPPORTED, EDE_OTHER, EDE_PROHIBITED},
};

use crate::{UpdateRefusal, UpdateRejection};

impl UpdateRejection {
    /// The response code (RFC 2136 section 2.2, RFC 8945 section 5.2) with the reason.
    pub(crate) fn to_answer(&self) -> Answer<'static> {
        let rcode = match self {
            UpdateRejection::NotAllowed
            | UpdateRejection::Unsigned
            | UpdateRejection::TransferKey => Rcode::REFUSED,
            UpdateRejection::Malformed => Rcode::FORMERR,
            UpdateRejection::EdnsVersion => Rcode::BADVERS,
            UpdateRejection::Class
            | UpdateRejection::UnknownKey(_)
            | UpdateRejection::Algorithm(_)
            | UpdateRejection::WrongSecret(_)
            | UpdateRejection::Clock(_)
            | UpdateRejection::TruncatedMac
            | UpdateRejection::Replayed => Rcode::NOTAUTH,
            UpdateRejection::Update(refusal) => Rcode(refusal.rcode()),
        };
        let code = match rcode {
            Rcode::REFUSED => EDE_PROHIBITED,
            Rcode::BADVERS => EDE_NOT_SUPPORTED,
            _ => EDE_OTHER,
        };
        Answer::failed(rcode, code, self.to_string())
    }

    /// Whether a prerequisite failed, which clients expect now and then.
    pub(super) fn is_prerequisite_failure(&self) -> bool {
        use UpdateRefusal::{NameInUse, NameMissing, SetInUse, SetMissing};
        matches!(
            self,
            UpdateRejection::Update(NameMissing(_) | NameInUse(_) | SetMissing(..) | SetInUse(..))
        )
    }

    /// A number that is equal for rejections that differ only in their details.
    pub(super) fn kind_index(&self) -> usize {
        let refusal = match self {
            UpdateRejection::Update(refusal) => Some(discriminant(refusal)),
            _ => None,
        };
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        hasher.hash_one((discriminant(self), refusal)) as usize
    }
}
