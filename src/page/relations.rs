//! How the records of different names depend on each other.

use super::{
    delta::set_of,
    entry::RecordSet,
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

/// The type among the records `sets` of the name `at` that hides a record at `owner`. `at` is `owner` or a name above it.
pub(crate) fn hiding_type(
    at: &Owner,
    sets: &[RecordSet],
    owner: &Owner,
    rtype: RecordType,
) -> Option<RecordType> {
    let is_below = at != owner;
    let has = |rtype| set_of(sets, rtype).is_some();

    if has(RecordType::PAGE)
        && (is_below || !matches!(rtype, RecordType::PAGE | RecordType::BEACON))
    {
        return Some(RecordType::PAGE);
    }
    if has(RecordType::DNAME) && is_below {
        return Some(RecordType::DNAME);
    }

    // An address may be the glue of a nameserver that is added next.
    let is_glue = matches!(rtype, RecordType::A | RecordType::AAAA);
    let is_delegation = !is_below && matches!(rtype, RecordType::NS | RecordType::DS);
    (has(RecordType::NS) && !is_glue && !is_delegation).then_some(RecordType::NS)
}

/// The names in a page to which these records point.
pub(crate) fn targets_in(page: &Name, sets: &[RecordSet]) -> Vec<Owner> {
    let mut targets = Vec::new();
    for set in sets {
        for data in &set.rdata {
            if let Some(wire) = rdata::target(set.rtype, &data.0)
                && let Ok(name) = Name::from_wire(&wire.to_ascii_lowercase())
            {
                targets.extend(name.relative_to(page));
            }
        }
    }
    targets
}
