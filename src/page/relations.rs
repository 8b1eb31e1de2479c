//! How the records of different names depend on each other.

use serde::{Deserialize, Serialize};

use super::{
    delta::find_record_set,
    entry::RecordSet,
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

/// A record at `source` that points to another name of its page.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NameReference {
    pub source: Owner,
    pub rtype: RecordType,
    pub target: Owner,
}

/// The references in the records of one name.
pub fn find_references(page: &Name, source: &Owner, sets: &[RecordSet]) -> Vec<NameReference> {
    let mut found = Vec::new();
    for set in sets {
        for target in find_targets_in_page(page, std::slice::from_ref(set)) {
            let reference = NameReference { source: source.clone(), rtype: set.rtype, target };
            if !found.contains(&reference) {
                found.push(reference);
            }
        }
    }
    found
}

/// Whether a change removes a name, or the last of its records that give an address.
pub fn loses_addresses(before: &[RecordSet], after: &[RecordSet]) -> bool {
    let gives_address = |set: &RecordSet| {
        use RecordType as Type;
        [Type::A, Type::AAAA, Type::CNAME, Type::SITE, Type::SERVICE].contains(&set.rtype)
    };

    // A subpage or a delegation may have the addresses from now on.
    let is_handed_over = |set: &RecordSet| [RecordType::PAGE, RecordType::NS].contains(&set.rtype);
    if after.iter().any(|set| gives_address(set) || is_handed_over(set)) {
        return false;
    }
    before.iter().any(gives_address) || !before.is_empty() && after.is_empty()
}

/// The type among the records `sets` of the name `at` that hides a record at `owner`. `at` is `owner` or a name above it.
pub fn find_occluding_type(
    at: &Owner,
    sets: &[RecordSet],
    owner: &Owner,
    rtype: RecordType,
) -> Option<RecordType> {
    let is_below = at != owner;
    let has = |rtype| find_record_set(sets, rtype).is_some();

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
pub fn find_targets_in_page(page: &Name, sets: &[RecordSet]) -> Vec<Owner> {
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
