//! Finds changes of names that were undone by a later one before both became final.

use djdns_base::id::Id;
use djdns_governance::{Governance, Proposal, operation::Register};
use djdns_page::{entry::RecordSets, record::RecordType};

use super::entry_version::find_records_at_version;

/// The newest change of a name, if it undid this earlier one.
///
/// None of the records that the earlier one set are served then. The next seal applies both, one after the other (G9).
pub(crate) fn find_undoing_change(page: &Governance, proposal: &Proposal) -> Option<Id> {
    let register = proposal.register();
    let Register::Entry(owner) = &register else { return None };
    let newest =
        *page.chain(&register).last().filter(|last| **last != proposal.statement().id())?;
    let before = find_records_at_version(page, owner, proposal.operation().change.parent());
    let after = proposal.sets()?;
    let (served, _) = page.ratified(owner);
    is_undone(&before, after, &served).then_some(newest)
}

fn is_undone(before: &RecordSets, after: &RecordSets, served: &RecordSets) -> bool {
    let of =
        |sets: &RecordSets, rtype: RecordType| sets.iter().find(|set| set.rtype == rtype).cloned();
    let types = before.iter().chain(after.iter()).map(|set| set.rtype);
    let mut changed = types.filter(|rtype| of(before, *rtype) != of(after, *rtype)).peekable();
    changed.peek().is_some() && changed.all(|rtype| of(served, rtype) != of(after, rtype))
}

#[cfg(test)]
mod tests {
    use djdns_page::{
        name::{Name, Owner},
        rdata,
    };

    use super::*;

    /// Types and data of records.
    type Rows<'a> = &'a [(&'a str, &'a str)];

    #[test]
    fn only_the_changed_types_of_records_count() {
        let name = Name::parse("club").unwrap();
        let owner = Owner::parse("www", &name).unwrap();
        let sets = |rows: Rows| {
            let row = |(rtype, data): &(&str, &str)| {
                let rtype: RecordType = rtype.parse().unwrap();
                (rtype, 60, rdata::parse_text(rtype, data, &name).unwrap())
            };
            RecordSets::gather(rows.iter().map(row), &owner, &name).unwrap()
        };
        let [one, two] = [("A", "192.0.2.1"), ("A", "192.0.2.2")];
        let text = ("TXT", "club");
        let check = |before: Rows, after: Rows, served: Rows, expect: bool| {
            assert_eq!(is_undone(&sets(before), &sets(after), &sets(served)), expect);
        };
        check(&[one], &[two], &[one], true);
        check(&[one], &[two], &[two, text], false);
        check(&[one, text], &[two, text], &[two], false);
        check(&[], &[one], &[], true);
        check(&[one], &[], &[two], true);
    }
}
