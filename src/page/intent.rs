//! What the author of a failed proposal meant, and what that means for the present names.
//!
//! An operation has only its result, so the intent is derived from the records before and after it. A, B and C are addresses:
//!
//! | the name had | she proposed | since then | her intent leads to |
//! |---|---|---|---|
//! | nothing | to set A | it got C | A |
//! | nothing | to add A | it got C | A and C |
//! | A | B in its place | it got C | B |
//! | A | to add B | it got C | B and C |
//! | A and B | to delete B | C was added | A and C |
//! | A | to delete the name | it got C | C |
//! | A | a new name for it | it got C | C at the new name |
//! | A | B in its place | it was renamed | B at the name that it has now |

use serde::{Deserialize, Serialize};

use crate::{
    delta::{EntryDelta, find_record_set},
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
    renaming::open::Rename,
};

/// One operation of a failed proposal.
#[derive(Clone, Debug)]
pub struct FailedChange {
    pub owner: Owner,
    pub delta: EntryDelta,
    pub progress: Progress,
    /// The records of her earlier proposal, if it has won against this correction.
    pub own_winner: Option<Vec<RecordSet>>,
    /// The renames since then of this name, or of a name that it points to. The oldest comes first.
    pub later_renames: Vec<Rename>,
}

/// Whether an operation has to be repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Wanted,
    /// Its name needs no change by itself. As half of a rename it is still repeated.
    Settled,
    /// It has taken effect, or its author has given it up.
    Done,
}

/// The changes of names that are left to do, in terms of the present names.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NameIntent {
    /// Each old and new name. The old name moves as it is now.
    pub renames: Vec<(Owner, Owner)>,
    /// The changes of records, which follow the renames. See [`repeat_edit`].
    pub edits: Vec<(Owner, EntryDelta)>,
    /// The names that have been renamed since, each with its present name.
    pub followed: Vec<(Owner, Owner)>,
}

impl NameIntent {
    /// `renames` are the renames among these changes.
    pub fn derive(page: &Name, changes: &[FailedChange], renames: &[Rename]) -> NameIntent {
        let find = |owner: &Owner| changes.iter().find(|change| change.owner == *owner);
        let mut intent = NameIntent::default();

        let mut repeated = Vec::new();
        for rename in renames {
            let Some((old, new)) = find(&rename.from).zip(find(&rename.to)) else { continue };
            let is_wanted = [old.progress, new.progress].contains(&Progress::Wanted);
            if old.progress == Progress::Done || !is_wanted {
                continue;
            }

            // Another proposal may have made the same rename.
            let from = follow_renames(&old.owner, &old.later_renames);
            if from != rename.to {
                intent.note_followed(&old.owner, &from);
                intent.renames.push((from, rename.to.clone()));
            }
            repeated.push(rename);
        }

        for change in changes {
            let own: Vec<&Rename> =
                repeated.iter().copied().filter(|it| it.names.contains(&change.owner)).collect();
            if own.iter().any(|rename| rename.new_name_of(&change.owner).is_some()) {
                continue;
            }

            // What the renames do is no edit. Only her further changes of these names are.
            let mut delta = change.delta.clone();
            let old = own.iter().find_map(|rename| find(rename.old_name_of(&change.owner)?));
            match old {
                Some(old) => delta.before.clone_from(&old.delta.before),
                None if change.progress != Progress::Wanted => continue,
                None => {}
            }
            for rename in &own {
                rename.move_targets(page, &mut delta.before);
            }

            // A correction was meant to replace the records of her earlier proposal.
            if let Some(winner) = change.own_winner.as_ref().filter(|_| own.is_empty()) {
                let mut after = winner.clone();
                delta.apply(&mut after);
                delta = EntryDelta { before: winner.clone(), after };
            }
            intent.add_edit(page, change, delta);
        }
        intent
    }

    fn add_edit(&mut self, page: &Name, change: &FailedChange, mut delta: EntryDelta) {
        for rename in &change.later_renames {
            rename.move_targets(page, &mut delta.before);
            rename.move_targets(page, &mut delta.after);
        }
        if delta.before != delta.after {
            let owner = follow_renames(&change.owner, &change.later_renames);
            self.note_followed(&change.owner, &owner);
            self.edits.push((owner, delta));
        }
    }

    fn note_followed(&mut self, old: &Owner, present: &Owner) {
        if old != present {
            self.followed.push((old.clone(), present.clone()));
        }
    }
}

/// The name that `owner` has after these renames.
pub fn follow_renames(owner: &Owner, renames: &[Rename]) -> Owner {
    renames.iter().fold(owner, |name, rename| rename.new_name_of(name).unwrap_or(name)).clone()
}

/// Makes an edit again. A replacement replaces again, and an addition or a deletion keeps the other records.
///
/// `set` and `add` make the same operation for the first records of a type, so `added` has the types that were added (G5).
pub fn repeat_edit(edit: &EntryDelta, added: &[RecordType], present: &mut Vec<RecordSet>) {
    edit.merge(present, added);

    // An alias excludes all other records, so either it goes or they do.
    if present.len() > 1 && find_record_set(present, RecordType::CNAME).is_some() {
        let wants_alias = edit.types().contains(&RecordType::CNAME)
            && find_record_set(&edit.after, RecordType::CNAME).is_some();
        present.retain(|set| (set.rtype == RecordType::CNAME) == wants_alias);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        entry::RecordSets,
        rdata,
        renaming::open::{ChangeGroup, EntryChange},
    };

    fn page() -> Name {
        Name::parse("club").unwrap()
    }

    fn owner(name: &str) -> Owner {
        Owner::parse(name, &page()).unwrap()
    }

    /// A number is an address, and any other word the target of an alias.
    fn sets(text: &str) -> Vec<RecordSet> {
        let records = text.split_whitespace().map(|word| match word.parse::<u8>() {
            Ok(last) => (RecordType::A, 60, vec![192, 0, 2, last]),
            Err(_) => (
                RecordType::CNAME,
                60,
                rdata::parse_text(RecordType::CNAME, word, &page()).unwrap(),
            ),
        });
        RecordSets::gather(records, &owner("www"), &page()).unwrap().into_vec()
    }

    /// Each row has a name, and its records before and after.
    fn changes(rows: &[[&str; 3]]) -> Vec<FailedChange> {
        let change = |[name, before, after]: &[&str; 3]| FailedChange {
            owner: owner(name),
            delta: EntryDelta { before: sets(before), after: sets(after) },
            progress: Progress::Wanted,
            own_winner: None,
            later_renames: Vec::new(),
        };
        rows.iter().map(change).collect()
    }

    fn renames(changes: &[FailedChange]) -> Vec<Rename> {
        let changes = changes.iter().map(|change| EntryChange {
            owner: change.owner.clone(),
            before: change.delta.before.clone(),
            after: &change.delta.after,
        });
        let page = page();
        let group = ChangeGroup { page: &page, changes: changes.collect(), is_import: false };
        group.list_renames(&|_| Vec::new())
    }

    fn check(changes: &[FailedChange], moves: &[[&str; 2]], edits: &[[&str; 3]]) {
        let intent = NameIntent::derive(&page(), changes, &renames(changes));
        let moves = Vec::from_iter(moves.iter().map(|[old, new]| (owner(old), owner(new))));
        assert_eq!(intent.renames, moves);

        let found = intent.edits.into_iter().map(|(name, edit)| (name, edit.before, edit.after));
        let wanted = edits.iter().map(|[name, old, new]| (owner(name), sets(old), sets(new)));
        assert_eq!(Vec::from_iter(found), Vec::from_iter(wanted));
    }

    const RENAME: [[&str; 3]; 3] = [["nas", "1", ""], ["box", "", "1"], ["films", "nas", "box"]];

    #[test]
    fn a_rename_brings_no_records_along() {
        check(&changes(&RENAME), &[["nas", "box"]], &[]);
    }

    #[test]
    fn her_changes_beside_a_rename_stay() {
        let failed = changes(&[["nas", "1", ""], ["box", "", "1 2"], ["www", "3", "4"]]);
        check(&failed, &[["nas", "box"]], &[["box", "1", "1 2"], ["www", "3", "4"]]);
    }

    #[test]
    fn a_rename_without_its_old_name_only_adds() {
        let mut failed = changes(&RENAME[..2]);
        failed[0].progress = Progress::Done;
        check(&failed, &[], &[["box", "", "1"]]);
    }

    #[test]
    fn edits_and_renames_follow_a_later_rename() {
        let follow = |rows: &[[&str; 3]]| {
            let mut failed = changes(rows);
            failed[0].later_renames = renames(&changes(&RENAME));
            failed
        };
        check(&follow(&[["nas", "1", "2"]]), &[], &[["box", "1", "2"]]);
        check(&follow(&[["films", "nas", ""]]), &[], &[["films", "box", ""]]);
        check(&follow(&[["nas", "1", ""], ["store", "", "1"]]), &[["box", "store"]], &[]);
        check(&follow(&[["nas", "1", ""], ["box", "", "2"]]), &[], &[["box", "1", "2"]]);
    }

    #[test]
    fn a_correction_replaces_her_own_winner() {
        let mut failed = changes(&[["www", "1", ""]]);
        failed[0].own_winner = Some(sets("2"));
        check(&failed, &[], &[["www", "2", ""]]);
    }

    #[test]
    fn an_edit_is_repeated_on_the_present_records() {
        let check = |before, after, present, expected| {
            let mut present = sets(present);
            repeat_edit(&EntryDelta::new(&sets(before), &sets(after)), &[], &mut present);
            assert_eq!(present, sets(expected), "{before} to {after}");
        };
        check("", "1", "2", "1");
        check("1", "2", "3", "2");
        check("1 2", "1 3", "2", "1 3");
        check("1", "1 2", "3", "2 3");
        check("1 2", "1", "1 2 3", "1 3");
        check("1", "", "1 3", "3");
        check("", "nas", "1", "nas");
        check("", "1", "nas", "1");
    }
}
