//! Computes the entries that a page has under another name.
//!
//! The author of a renaming and each member who compares the two pages use this function, so its results must not change.

pub mod open;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{
    entry::{EntryRefusal, Rdata, RecordSet, RecordSets},
    name::{Name, Owner},
    rdata,
    record::RecordType,
};

/// The types whose data is text for programs, which may contain a name.
const TEXT_TYPES: [RecordType; 5] =
    [RecordType::TXT, RecordType::SPF, RecordType::URI, RecordType::CAA, RecordType::NAPTR];

/// The entries of a page under its new name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RenamedEntries {
    /// In the order of the given entries.
    pub entries: Vec<(Owner, RecordSets)>,
    /// What a person has to do, sorted.
    pub leftovers: Vec<(OldNameDependency, Owner)>,
}

/// The part of an entry that is bound to the old name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OldNameDependency {
    /// A link to a subpage or claimed name, whose genesis has its full name (P6). The link and the entries below it are dropped.
    Link,
    /// A delegation. It is kept, but its servers and its DS records know only the old name.
    Delegation,
    /// Text that contains the old name. It is kept as it is.
    Text,
}

/// An entry that is invalid under the new name, usually because a name gets too long.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the entry `{owner}` does not fit under the new name: {refusal}")]
pub struct RenameError {
    pub owner: Owner,
    pub refusal: EntryRefusal,
}

/// Moves entries from the page `from` to the page `to`, with the names at or below `from` in their data.
///
/// If both names are equal, the entries stay as they are, links included.
pub fn rename_entries(
    entries: Vec<(Owner, Vec<RecordSet>)>,
    from: &Name,
    to: &Name,
) -> Result<RenamedEntries, RenameError> {
    let is_renaming = from != to;
    let linked = entries.iter().filter(|(_, sets)| is_renaming && has_type(sets, RecordType::PAGE));
    let links: BTreeSet<Owner> = linked.map(|(owner, _)| owner.clone()).collect();
    let host = from.to_host();

    let mut renamed = RenamedEntries::default();
    for (owner, mut sets) in entries {
        // A link hides the entries below it. They must not appear when the link goes.
        if is_at_or_below_any(&owner, &links) {
            continue;
        }

        if is_renaming {
            if has_type(&sets, RecordType::NS) || has_type(&sets, RecordType::DS) {
                renamed.leftovers.push((OldNameDependency::Delegation, owner.clone()));
            }
            if sets.iter().any(|set| has_text_mentioning_host(set, &host)) {
                renamed.leftovers.push((OldNameDependency::Text, owner.clone()));
            }
            for set in &mut sets {
                rebase_names_in_set(set, from, to);
            }
        }

        match RecordSets::admit(sets, &owner, to) {
            Ok(sets) => renamed.entries.push((owner, sets)),
            Err(refusal) => return Err(RenameError { owner, refusal }),
        }
    }

    renamed.leftovers.extend(links.into_iter().map(|owner| (OldNameDependency::Link, owner)));
    renamed.leftovers.sort();
    Ok(renamed)
}

/// The name below `to` that corresponds to a name below `from`. `None` for any other name, or if the result is too long.
pub fn rebase_name(name: &Name, from: &Name, to: &Name) -> Option<Name> {
    name.relative_to(from).ok()?.at(to).ok()
}

fn rebase_names_in_set(set: &mut RecordSet, from: &Name, to: &Name) {
    // The labels in front keep their case. A name that gets too long is refused with its entry.
    let map = |wire: &[u8]| {
        let owner = Name::from_wire(wire).ok()?.relative_to(from).ok()?;
        Some([&wire[..owner.wire().len()], to.wire()].concat())
    };

    map_names_in_set(set, &map);
}

/// Replaces exactly the name `from` in the data of a record set.
pub fn replace_name_in_set(set: &mut RecordSet, from: &Name, to: &Name) {
    map_names_in_set(set, &|wire| {
        wire.eq_ignore_ascii_case(from.wire()).then(|| to.wire().to_vec())
    });
}

fn map_names_in_set(set: &mut RecordSet, map: &dyn Fn(&[u8]) -> Option<Vec<u8>>) {
    for data in &mut set.rdata {
        *data = Rdata(rdata::map_names(set.rtype, &data.0, map).into());
    }
    set.rdata.sort();
    set.rdata.dedup();
}

fn has_type(sets: &[RecordSet], rtype: RecordType) -> bool {
    sets.iter().any(|set| set.rtype == rtype)
}

fn is_at_or_below_any(owner: &Owner, tops: &BTreeSet<Owner>) -> bool {
    let mut upwards = std::iter::successors(Some(owner.clone()), Owner::parent);
    !tops.is_empty() && upwards.any(|above| tops.contains(&above))
}

/// Whether a set has text with a host name at or below `host`, as in a web or mail address.
fn has_text_mentioning_host(set: &RecordSet, host: &str) -> bool {
    let has_host = |data: &Rdata| {
        let text = String::from_utf8_lossy(&data.0).to_ascii_lowercase();
        text.match_indices(host).any(|(at, _)| {
            let after = &text[at + host.len()..];
            let after = after.strip_prefix('.').unwrap_or(after);
            text[..at].ends_with(['.', '/', '@', ':'])
                && !after.starts_with(|next: char| next.is_ascii_alphanumeric() || next == '-')
        })
    };

    TEXT_TYPES.contains(&set.rtype) && set.rdata.iter().any(has_host)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    /// Entries from rows of owner, type and data. Rows of one owner follow each other.
    fn entries(rows: &[(&str, RecordType, &str)]) -> Vec<(Owner, Vec<RecordSet>)> {
        let page = name("ff");
        let entry = |rows: &[(&str, RecordType, &str)]| {
            let owner = Owner::parse(rows[0].0, &page).unwrap();
            let records = rows.iter().map(|(_, rtype, text)| {
                (*rtype, 60, rdata::parse_text(*rtype, text, &page).unwrap())
            });
            let sets = RecordSets::gather(records, &owner, &page).unwrap();
            (owner, sets.into_vec())
        };

        rows.chunk_by(|row, other| row.0 == other.0).map(entry).collect()
    }

    fn plain(renamed: RenamedEntries) -> Vec<(Owner, Vec<RecordSet>)> {
        renamed.entries.into_iter().map(|(owner, sets)| (owner, sets.into_vec())).collect()
    }

    #[test]
    fn names_of_the_page_move_and_other_names_stay() {
        let check = |rtype, before: &str, after: &str| {
            let renamed =
                rename_entries(entries(&[("a", rtype, before)]), &name("ff"), &name("ff.ct"));
            assert_eq!(plain(renamed.unwrap()), entries(&[("a", rtype, after)]), "{before}");
        };

        check(RecordType::CNAME, "WWW.FF.", "WWW.ff.ct.");
        check(RecordType::CNAME, "ff.", "ff.ct.");
        check(RecordType::CNAME, "off.", "off.");
        check(RecordType::CNAME, "ff.example.", "ff.example.");
        check(RecordType::SRV, "1 2 3 chat.ff.", "1 2 3 chat.ff.ct.");
        check(RecordType::HTTPS, "1 web.ff. alpn=h2", "1 web.ff.ct. alpn=h2");
        check(RecordType::RP, "ann.ff. about.ff.", "ann.ff.ct. about.ff.ct.");
        check(RecordType::IPSECKEY, "1 3 2 gw.ff. AQID", "1 3 2 gw.ff.ct. AQID");
        check(RecordType::A, "192.0.2.1", "192.0.2.1");
    }

    #[test]
    fn records_that_become_equal_are_merged() {
        let before = [("@", RecordType::MX, "1 mail.ff."), ("@", RecordType::MX, "1 mail.ff.ct.")];
        let renamed = rename_entries(entries(&before), &name("ff"), &name("ff.ct")).unwrap();

        assert_eq!(plain(renamed), entries(&before[1..]));
    }

    #[test]
    fn what_is_bound_to_the_old_name_is_listed() {
        let link = "11".repeat(32);
        let rows = [
            ("lab", RecordType::NS, "ns.example."),
            ("note", RecordType::TXT, "\"see https://wiki.ff/start\""),
            ("other", RecordType::TXT, "\"off to a.ffm or a.ff.example\""),
            ("nas", RecordType::PAGE, link.as_str()),
            ("hidden.nas", RecordType::A, "192.0.2.1"),
        ];
        let owner = |text| Owner::parse(text, &name("ff")).unwrap();

        let renamed = rename_entries(entries(&rows), &name("ff"), &name("ff.ct")).unwrap();
        let leftovers = [
            (OldNameDependency::Link, owner("nas")),
            (OldNameDependency::Delegation, owner("lab")),
            (OldNameDependency::Text, owner("note")),
        ];
        assert_eq!(renamed.leftovers, leftovers);
        assert_eq!(plain(renamed), entries(&rows[..3]));

        let renewed = rename_entries(entries(&rows), &name("ff"), &name("ff")).unwrap();
        assert!(renewed.leftovers.is_empty());
        assert_eq!(plain(renewed), entries(&rows));
    }

    #[test]
    fn a_name_that_gets_too_long_is_refused() {
        let long = format!("{0}.{0}.{0}.{1}", "x".repeat(63), "y".repeat(56));

        for row in [(long.as_str(), RecordType::A, "192.0.2.1"), ("a", RecordType::CNAME, &long)] {
            assert!(rename_entries(entries(&[row]), &name("ff"), &name("ff.ct")).is_err());
        }
    }
}
