//! Recognises a rename among the changes of a batch or a request. No statement says that it is one, so it is found by its shape.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    entry::RecordSet,
    limits::RENAME_PAIRS_MAX,
    name::{Name, Owner},
    record::RecordType,
    renaming,
};

/// A rename in a batch or a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rename {
    pub from: Owner,
    pub to: Owner,
    /// All names that it changes: these two, the names that move along, and the names that point to them.
    pub names: Vec<Owner>,
    /// The old and the new name of each name that moves.
    moved: Vec<(Owner, Owner)>,
}

/// The change of one name.
pub struct EntryChange<'a> {
    pub owner: Owner,
    pub before: Vec<RecordSet>,
    pub after: &'a [RecordSet],
}

/// The changes of a batch or a request.
pub struct ChangeGroup<'a> {
    pub page: &'a Name,
    pub changes: Vec<EntryChange<'a>>,
    /// A zone file removes and creates names that have nothing in common.
    pub is_import: bool,
}

/// The records that the author has proposed for a name so far.
pub(crate) type EarlierVersions<'a> = &'a dyn Fn(&Owner) -> Vec<Vec<RecordSet>>;

impl Rename {
    /// Whether a name is its old or its new name, or below one of them.
    pub fn moves(&self, owner: &Owner) -> bool {
        let mut path = std::iter::successors(Some(owner.clone()), Owner::parent);
        path.any(|above| above == self.from || above == self.to)
    }

    /// The name that takes the place of a name, if it moves.
    pub fn new_name_of(&self, owner: &Owner) -> Option<&Owner> {
        self.moved.iter().find(|(old, _)| old == owner).map(|(_, new)| new)
    }

    /// The name whose place a name takes.
    pub(crate) fn old_name_of(&self, owner: &Owner) -> Option<&Owner> {
        self.moved.iter().find(|(_, new)| new == owner).map(|(old, _)| old)
    }

    /// The rename that takes this one back.
    pub fn reverse(self) -> Rename {
        let moved = self.moved.into_iter().map(|(old, new)| (new, old)).collect();
        Rename { from: self.to, to: self.from, names: self.names, moved }
    }

    /// Lets records that point to a moved name point to its new name.
    pub(crate) fn move_targets(&self, page: &Name, sets: &mut [RecordSet]) {
        for (old, new) in &self.moved {
            if let (Ok(old), Ok(new)) = (old.at(page), new.at(page)) {
                sets.iter_mut().for_each(|set| renaming::replace_name_in_set(set, &old, &new));
            }
        }
    }

    /// Lets records that point to the new name point to the old name again.
    pub fn restore_targets(&self, page: &Name, sets: &mut [RecordSet]) {
        if let (Ok(old), Ok(new)) = (self.from.at(page), self.to.at(page)) {
            sets.iter_mut().for_each(|set| renaming::rebase_names_in_set(set, &new, &old));
        }
    }
}

impl EntryChange<'_> {
    fn is_removal(&self) -> bool {
        !self.before.is_empty() && self.after.is_empty()
    }

    fn is_creation(&self) -> bool {
        self.before.is_empty() && !self.after.is_empty()
    }

    fn is_at_or_below(&self, top: &Owner) -> bool {
        std::iter::successors(Some(self.owner.clone()), Owner::parent).any(|above| above == *top)
    }
}

impl<'a> ChangeGroup<'a> {
    /// The rename that has `owner` as its old or its new name.
    pub fn find_rename(&self, owner: &Owner, earlier: EarlierVersions<'_>) -> Option<Rename> {
        let removed = self.select_topmost(EntryChange::is_removal);
        let created = self.select_topmost(EntryChange::is_creation);

        // The author of a rename may change its records too.
        let is_sole_pair = removed.len() == 1 && created.len() == 1 && !self.is_import;
        let is_pair = |from: &EntryChange<'_>, to: &EntryChange<'_>| {
            is_sole_pair || self.has_moved_records(from, to, earlier)
        };

        let (from, to) = if let Some(from) = removed.iter().find(|part| part.owner == *owner) {
            (from, created.iter().find(|to| is_pair(from, to))?)
        } else {
            let to = created.iter().find(|part| part.owner == *owner)?;
            (removed.iter().find(|from| is_pair(from, to))?, to)
        };
        Some(self.build_rename(from, to))
    }

    /// All renames that leave no doubt about which name has become which.
    pub fn list_renames(&self, earlier: EarlierVersions<'_>) -> Vec<Rename> {
        let mut removed = self.select_topmost(EntryChange::is_removal);
        let created = self.select_topmost(EntryChange::is_creation);
        if removed.len() * created.len() > RENAME_PAIRS_MAX {
            return Vec::new();
        }
        let is_sole_pair = removed.len() == 1 && created.len() == 1 && !self.is_import;

        // Sites, music and links belong to their names.
        let is_bound = |set: &RecordSet| set.rtype.is_private() && set.rtype != RecordType::SERVICE;
        removed.retain(|from| !from.before.iter().any(is_bound));

        let mut pairs = Vec::new();
        for from in &removed {
            for to in &created {
                if is_sole_pair || self.has_moved_records(from, to, earlier) {
                    pairs.push((*from, *to));
                }
            }
        }

        let mut renames = Vec::new();
        for (from, to) in &pairs {
            let rivals =
                pairs.iter().filter(|(old, new)| old.owner == from.owner || new.owner == to.owner);
            if rivals.count() == 1 {
                renames.push(self.build_rename(from, to));
            }
        }
        renames
    }

    fn build_rename(&self, from: &EntryChange<'_>, to: &EntryChange<'_>) -> Rename {
        let belongs = |part: &&EntryChange<'_>| {
            part.is_removal() && part.is_at_or_below(&from.owner)
                || part.is_creation() && part.is_at_or_below(&to.owner)
                || self.points_at_or_below(part.after, &to.owner)
        };
        let names: Vec<Owner> =
            self.changes.iter().filter(belongs).map(|part| part.owner.clone()).collect();

        let whole = |owner: &Owner| owner.at(self.page).ok();
        let find_move = |part: &EntryChange<'_>| {
            let (old, new) = whole(&from.owner).zip(whole(&to.owner))?;
            let name = renaming::rebase_name(&whole(&part.owner)?, &old, &new)?;
            let name = name.relative_to(self.page).ok()?;
            (part.is_removal() && names.contains(&name)).then(|| (part.owner.clone(), name))
        };
        let moved = self.changes.iter().filter_map(find_move).collect();
        Rename { from: from.owner.clone(), to: to.owner.clone(), names, moved }
    }

    /// The selected changes whose names are below no other selected name.
    fn select_topmost(&self, is_selected: fn(&EntryChange<'a>) -> bool) -> Vec<&EntryChange<'a>> {
        let mut parts: Vec<_> = self.changes.iter().filter(|part| is_selected(part)).collect();
        let names: BTreeSet<&Owner> = parts.iter().copied().map(|part| &part.owner).collect();

        parts.retain(|part| {
            let mut above = std::iter::successors(part.owner.parent(), Owner::parent);
            !above.any(|name| names.contains(&name))
        });
        parts
    }

    /// Whether the author has given one name the records of another. She may have changed either name before or since.
    fn has_moved_records(
        &self,
        from: &EntryChange<'_>,
        to: &EntryChange<'_>,
        earlier: EarlierVersions<'_>,
    ) -> bool {
        let (Ok(old), Ok(new)) = (from.owner.at(self.page), to.owner.at(self.page)) else {
            return false;
        };
        let mut arrived = earlier(&to.owner);
        arrived.push(to.after.to_vec());

        earlier(&from.owner).into_iter().chain([from.before.clone()]).any(|mut sets| {
            let is_equal = arrived.contains(&sets);
            sets.iter_mut().for_each(|set| renaming::replace_name_in_set(set, &old, &new));
            is_equal || arrived.contains(&sets)
        })
    }

    /// Whether one of these records points to `top`, or to a name below it.
    fn points_at_or_below(&self, sets: &[RecordSet], top: &Owner) -> bool {
        let Ok(top) = top.at(self.page) else { return false };
        sets.iter().any(|set| {
            let mut moved = set.clone();
            renaming::rebase_names_in_set(&mut moved, &top, &Name::root());
            moved != *set
        })
    }
}
