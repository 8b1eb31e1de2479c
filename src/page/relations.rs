//! How the records of different names depend on each other.

use serde::{Deserialize, Serialize};

use super::{
    delta::find_record_set,
    entry::{EntryRefusal, RecordSet, RecordSets},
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

/// Whether records say where their name leads.
fn gives_address(set: &RecordSet) -> bool {
    use RecordType as Type;
    [Type::A, Type::AAAA, Type::CNAME, Type::SITE, Type::SERVICE].contains(&set.rtype)
}

/// Whether a change removes a name, or the last of its records that give an address.
pub fn loses_addresses(before: &[RecordSet], after: &[RecordSet]) -> bool {
    // A subpage or a delegation may have the addresses from now on.
    let is_handed_over = |set: &RecordSet| [RecordType::PAGE, RecordType::NS].contains(&set.rtype);
    if after.iter().any(|set| gives_address(set) || is_handed_over(set)) {
        return false;
    }
    before.iter().any(gives_address) || !before.is_empty() && after.is_empty()
}

/// The types of `before` for which `after` has nothing. An alias and an address take each other's place.
pub fn find_lost_types(before: &[RecordSet], after: &[RecordSet]) -> Vec<RecordType> {
    let is_replaced = |old: &RecordSet| {
        after.iter().any(|new| {
            let has_alias = [old.rtype, new.rtype].contains(&RecordType::CNAME);
            old.rtype == new.rtype || has_alias && gives_address(old) && gives_address(new)
        })
    };
    before.iter().filter(|old| !is_replaced(old)).map(|old| old.rtype).collect()
}

/// Adds the offered sets that can stand beside a name's own records, and do not lead it to a second place.
pub fn add_compatible_sets(sets: &mut Vec<RecordSet>, offered: &[RecordSet]) {
    use RecordType as Type;
    let excludes = |own: Type, new: Type| {
        let are_both_among = |types: [Type; 2]| types.contains(&own) && types.contains(&new);
        let stands_alone = |rtype: Type| [Type::CNAME, Type::NS, Type::PAGE].contains(&rtype);
        own == new
            || stands_alone(own)
            || stands_alone(new)
            || are_both_among([Type::A, Type::AAAA])
            || are_both_among([Type::SITE, Type::SERVICE])
    };

    let fits = |new: &&RecordSet| sets.iter().all(|own| !excludes(own.rtype, new.rtype));
    let added: Vec<RecordSet> = offered.iter().filter(fits).cloned().collect();
    sets.extend(added);
    sets.sort_by_key(|set| set.rtype);
}

/// Why records cannot move into a subpage.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MoveRefusal {
    #[error("its {0} record works only in the page that has it now")]
    BoundToPage(RecordType),
    #[error(transparent)]
    Entry(#[from] EntryRefusal),
}

/// The entry at `owner` of the subpage `page`, with the records that the page above has for that name. The subpage's `own` records win.
///
/// # Errors
/// [`MoveRefusal`], if the name would stop working.
pub fn merge_moved_sets(
    own: &[RecordSet],
    moved: &[RecordSet],
    owner: &Owner,
    page: &Name,
) -> Result<RecordSets, MoveRefusal> {
    let has_alias = find_record_set(moved, RecordType::CNAME).is_some();
    if owner.is_apex() && has_alias && !own.iter().any(gives_address) {
        return Err(EntryRefusal::AtApex(RecordType::CNAME).into());
    }

    let mut sets = own.to_vec();
    add_compatible_sets(&mut sets, moved);

    // A share is for the members of one page.
    let has_service = |sets: &[RecordSet]| find_record_set(sets, RecordType::SERVICE).is_some();
    if has_service(&sets) && !has_service(own) {
        return Err(MoveRefusal::BoundToPage(RecordType::SERVICE));
    }
    Ok(RecordSets::admit(sets, owner, page)?)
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
