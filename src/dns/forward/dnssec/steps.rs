//! Splits a response at its aliases into steps, each of which one zone has to verify.

use djdns_page::record::RecordType;

use super::{BogusError, ValidationFault, record_set::SignedRecordSet};
use crate::{
    Rcode,
    forward::reply::{KeptResponse, Record},
    limits::{DNSSEC_PROOFS_MAX, DNSSEC_SETS_MAX},
    query_name::QueryName,
};

/// A part of an answer.
pub(crate) enum AnswerStep<'r> {
    /// A CNAME, or records of the queried type.
    Records(SignedRecordSet<'r>),
    /// A DNAME and the CNAME that follows from it, unless the target is too long.
    Dname(SignedRecordSet<'r>, Option<Record>),
    /// The name lacks the type. `signer` is the label of the name at which the zone of the signatures begins.
    Denial { name: QueryName, qtype: RecordType, signer: Option<usize> },
}

impl AnswerStep<'_> {
    /// The name and type that the step is about, and the zone that its signatures name.
    pub(crate) fn name_type_and_signer(&self) -> (&QueryName, RecordType, Option<&[u8]>) {
        match self {
            AnswerStep::Records(set) | AnswerStep::Dname(set, _) => {
                (&set.owner, set.rtype, set.signer_name())
            }
            AnswerStep::Denial { name, qtype, signer } => {
                (name, *qtype, signer.map(|label| name.suffix(label)))
            }
        }
    }
}

/// The steps from the queried name to its records or their denial.
///
/// They end early at a loop, and at an alias for whose owner and target `is_followed` does not hold. `anchor_label` gives
/// the label of a name at which its trust anchor begins.
pub(crate) fn split_at_aliases<'r>(
    kept: &'r KeptResponse,
    asked: &QueryName,
    qtype: RecordType,
    anchor_label: impl Fn(&QueryName) -> usize,
    is_followed: impl Fn(&QueryName, &QueryName) -> bool,
) -> Result<Vec<AnswerStep<'r>>, BogusError> {
    let mut steps = Vec::new();
    let mut passed: Vec<QueryName> = Vec::new();
    let mut name = *asked;

    while passed.len() < DNSSEC_SETS_MAX {
        let top = anchor_label(&name);
        let Some(target) = push_steps(kept, &name, top, qtype, &mut steps) else {
            return Ok(steps);
        };
        passed.push(name);

        let is_loop = passed.iter().any(|passed| passed.wire() == target.wire());
        if is_loop || !is_followed(&name, &target) {
            return Ok(steps);
        }
        name = target;
    }
    Err(BogusError::new(asked.wire(), qtype, ValidationFault::TooLarge))
}

/// Adds the steps for one name. Returns the target if the name is an alias.
fn push_steps<'r>(
    kept: &'r KeptResponse,
    name: &QueryName,
    top: usize,
    qtype: RecordType,
    steps: &mut Vec<AnswerStep<'r>>,
) -> Option<QueryName> {
    if let Some((label, set)) = find_highest_dname(kept, name, top) {
        // The CNAME of a DNAME has no signature, so it is made again (RFC 6672 section 5.3.1).
        let target = name.graft(label, &set.records[0].rdata);
        let alias = target.map(|target| Record {
            owner: name.wire().into(),
            rtype: RecordType::CNAME,
            ttl: set.ttl(),
            rdata: target.wire().into(),
        });
        steps.push(AnswerStep::Dname(set, alias));
        return target.filter(|_| ![RecordType::CNAME, RecordType::ANY].contains(&qtype));
    }

    let is_data = |record: &Record| {
        *record.owner == *name.wire() && [record.rtype, RecordType::ANY].contains(&qtype)
    };
    let data = SignedRecordSet::find_all(&kept.answer, DNSSEC_SETS_MAX, is_data);
    if !data.is_empty() {
        steps.extend(data.into_iter().map(AnswerStep::Records));
        return None;
    }

    if let Some(set) = SignedRecordSet::find(&kept.answer, name.wire(), RecordType::CNAME) {
        let target = QueryName::read(&set.records[0].rdata);
        steps.push(AnswerStep::Records(set));
        return target;
    }

    // Without an SOA the server has not followed the alias, and its target is asked for separately.
    let has_soa = kept.authority.iter().any(|record| record.rtype == RecordType::SOA);
    if steps.is_empty() || has_soa || kept.rcode != Rcode::NOERROR {
        steps.push(AnswerStep::Denial {
            name: *name,
            qtype,
            signer: find_denying_zone(kept, name, qtype),
        });
    }
    None
}

/// The highest DNAME above a name, and the label at which its owner begins.
///
/// A DNAME above the trust anchor at the label `top` does not count, because it may need no signature.
fn find_highest_dname<'r>(
    kept: &'r KeptResponse,
    name: &QueryName,
    top: usize,
) -> Option<(usize, SignedRecordSet<'r>)> {
    let at = |label| {
        Some((label, SignedRecordSet::find(&kept.answer, name.suffix(label), RecordType::DNAME)?))
    };
    (1..=top).rev().find_map(at)
}

/// The label of a name at which the zone begins that has signed its denial.
fn find_denying_zone(kept: &KeptResponse, name: &QueryName, qtype: RecordType) -> Option<usize> {
    let label_of =
        |zone: &[u8]| name.cut_at(zone).filter(|label| *label > 0 || qtype != RecordType::DS);
    let is_soa =
        |record: &Record| record.rtype == RecordType::SOA && label_of(&record.owner).is_some();

    let mut sets = SignedRecordSet::find_all(&kept.authority, 1, is_soa);
    if sets.is_empty() {
        sets = SignedRecordSet::find_all(&kept.authority, DNSSEC_PROOFS_MAX, |_| true);
    }
    sets.iter().filter_map(SignedRecordSet::signer_name).find_map(label_of)
}

/// The name whose zone has the records of a name and type. A DS belongs to the zone above its owner.
pub(crate) fn name_in_owning_zone(name: &QueryName, rtype: RecordType) -> QueryName {
    if rtype != RecordType::DS || name.labels() == 0 {
        return *name;
    }
    QueryName::read(name.suffix(1)).unwrap_or(*name)
}
