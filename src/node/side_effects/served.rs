//! Reads what the server answers for a name, and which entry of a page decides that.

use djdns_dns::{
    Answer, PageView, View, answer::Part, packed_name::PackedName, query_name::QueryName,
};
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::{Name, Owner},
    record::RecordType,
};

/// The types that hand names over, in the order in which a lookup follows them.
pub(super) const CUT_TYPES: [RecordType; 3] = [RecordType::PAGE, RecordType::NS, RecordType::DNAME];

/// A link, a delegation or a DNAME, behind which a page's own records do not answer.
#[derive(PartialEq, Eq)]
pub struct Cut {
    pub at: Owner,
    pub by: RecordType,
}

/// A name and the names above it, without the apex.
pub(super) fn name_and_ancestors(owner: &Owner) -> impl Iterator<Item = Owner> + use<> {
    std::iter::successors(Some(owner.clone()), Owner::parent).filter(|name| !name.is_apex())
}

/// Whether a name has records, or names below it.
pub(super) fn exists(page: &PageView, owner: &Owner) -> bool {
    owner.is_apex() || page.node(owner.wire()).is_some()
}

pub fn has_records(page: &PageView, owner: &Owner) -> bool {
    page.node(owner.wire()).is_some_and(|node| !node.is_empty())
}

pub(super) fn has_type(page: &PageView, owner: &Owner, rtype: RecordType) -> bool {
    page.node(owner.wire()).is_some_and(|node| node.get(rtype).is_some())
}

/// The highest cut that covers a name. A DNAME covers only the names below it.
pub fn find_cut(page: &PageView, owner: &Owner) -> Option<Cut> {
    let cuts = name_and_ancestors(owner).filter_map(|at| {
        let covers = |by: &RecordType| *by != RecordType::DNAME || at != *owner;
        let by = CUT_TYPES.into_iter().filter(covers).find(|by| has_type(page, &at, *by))?;
        Some(Cut { at, by })
    });
    cuts.last()
}

/// The name itself if it exists, or else its closest encloser (RFC 4592 section 3.3.1).
pub fn find_existing_name(page: &PageView, owner: &Owner) -> Owner {
    name_and_ancestors(owner).find(|name| exists(page, name)).unwrap_or_default()
}

/// The wildcard that answers for a name, unless a cut covers the name.
pub fn find_wildcard(page: &PageView, owner: &Owner) -> Option<Owner> {
    let encloser = find_existing_name(page, owner);
    encloser.wildcard().filter(|wildcard| encloser != *owner && exists(page, wildcard))
}

/// The closest wildcard that would answer for a name, if neither the name nor any name between them existed.
pub fn find_wildcard_above(page: &PageView, owner: &Owner) -> Option<Owner> {
    let above = std::iter::successors(owner.parent(), Owner::parent);
    above.filter_map(|name| name.wildcard()).find(|wildcard| exists(page, wildcard))
}

/// The records with which the server answers for a name. Aliases are not followed, and a delegated name has only its NS records.
///
/// `None` if the view lacks the page that answers.
pub(super) fn read_records(view: &View, name: &Name) -> Option<Vec<RecordSet>> {
    let query = QueryName::from(name);
    // This type ends the lookup at the first alias.
    let first = Answer::look_up(view, &query, RecordType::CNAME);
    if first.lacking.is_some() {
        return None;
    }
    if let Some(servers) = find_own_set(&first.authority, RecordType::NS) {
        return Some(vec![servers]);
    }

    let page = view.walk(name).pop()?;
    let owner = name.relative_to(&page.meta().name).ok()?;
    if find_cut(page, &owner).is_some() {
        return Some(Vec::new());
    }

    // ANY gives only one set, so each type of the answering entry is queried.
    let source = find_wildcard(page, &owner).unwrap_or(owner);
    let sets = page.node(source.wire()).into_iter().flat_map(PackedName::sets);
    let query_type = |rtype| find_own_set(&Answer::look_up(view, &query, rtype).answer, rtype);
    Some(sets.filter_map(|set| query_type(set.rtype)).collect())
}

/// The records of a type that a section of an answer has for the queried name.
fn find_own_set(section: &[Part<'_>], rtype: RecordType) -> Option<RecordSet> {
    let part = section.iter().find(|part| part.owner.is_none() && part.rtype == rtype)?;
    let rdata = part.iter().map(|record| Rdata(record.rdata.into())).collect();
    Some(RecordSet { rtype, ttl: part.iter().next()?.ttl, rdata })
}
