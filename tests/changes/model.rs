//! What each member meant. The model knows no operations, versions, slots or seals, and uses nothing of the library.

use std::collections::BTreeSet;

use super::club::Record;

/// What a member wants for one type at one name.
#[derive(Clone, Debug, PartialEq)]
pub enum Wish {
    /// Exactly these values. Without values, it is a deletion.
    Set(BTreeSet<String>),
    Add(String),
}

#[derive(Debug)]
struct Change {
    author: usize,
    step: usize,
    name: String,
    rtype: String,
    wish: Wish,
    /// Whether its author has withdrawn or replaced it.
    is_dropped: bool,
    /// Whether another member may have approved it before that.
    is_exposed: bool,
    /// Whether its author was told that it failed.
    is_told: bool,
}

pub struct Model {
    initial: BTreeSet<Record>,
    changes: Vec<Change>,
    pub step: usize,
}

pub fn values(records: &BTreeSet<Record>, name: &str, rtype: &str) -> BTreeSet<String> {
    records
        .iter()
        .filter(|[n, t, _]| n == name && t == rtype)
        .map(|[.., value]| value.clone())
        .collect()
}

impl Change {
    fn is_at(&self, name: &str, rtype: &str) -> bool {
        self.name == name && self.rtype == rtype
    }

    fn may_count(&self) -> bool {
        !self.is_dropped || self.is_exposed
    }

    fn brings(&self, value: &str) -> bool {
        match &self.wish {
            Wish::Set(values) => values.contains(value),
            Wish::Add(added) => added == value,
        }
    }

    fn removes(&self, value: &str) -> bool {
        matches!(self.wish, Wish::Set(_)) && !self.brings(value)
    }
}

impl Model {
    pub fn new(initial: BTreeSet<Record>) -> Model {
        Model { initial, changes: Vec::new(), step: 0 }
    }

    /// `seen` are the records on the author's machine. If they are as she wishes, she only takes her earlier changes back.
    pub fn wish(
        &mut self,
        author: usize,
        name: &str,
        rtype: &str,
        wish: Wish,
        seen: &BTreeSet<Record>,
    ) {
        if let Wish::Set(wanted) = &wish {
            for earlier in &mut self.changes {
                earlier.is_dropped |= earlier.author == author && earlier.is_at(name, rtype);
            }
            if *wanted == values(seen, name, rtype) {
                return;
            }
        }

        let name = name.to_owned();
        let rtype = rtype.to_owned();
        self.changes.push(Change {
            author,
            step: self.step,
            name,
            rtype,
            wish,
            is_dropped: false,
            is_exposed: false,
            is_told: false,
        });
    }

    pub fn withdraw(&mut self, author: usize, name: &str) {
        for change in &mut self.changes {
            change.is_dropped |= change.author == author && change.name == name;
        }
    }

    /// The present changes may get votes.
    pub fn expose(&mut self) {
        for change in &mut self.changes {
            change.is_exposed |= !change.is_dropped;
        }
    }

    /// The author has read that her proposal of this step has failed for a name. It includes her earlier changes of that name.
    pub fn tell(&mut self, author: usize, step: usize, name: &str) {
        for change in &mut self.changes {
            change.is_told |= change.author == author && change.step <= step && change.name == name;
        }
    }

    /// What is wrong with the records that are served after everyone has approved everything.
    pub fn faults(&self, served: &BTreeSet<Record>) -> Vec<String> {
        let mut records: BTreeSet<Record> = self.initial.union(served).cloned().collect();
        for change in &self.changes {
            let wanted = match &change.wish {
                Wish::Set(values) => Vec::from_iter(values),
                Wish::Add(value) => vec![value],
            };
            records.extend(
                wanted
                    .into_iter()
                    .map(|value| [&change.name, &change.rtype, value].map(String::clone)),
            );
        }

        let mut faults = Vec::new();
        for record @ [name, rtype, value] in &records {
            let is_served = served.contains(record);

            // From the newest change back, until a change explains the result.
            let mut is_explained = false;
            for change in
                self.changes.iter().rev().filter(|it| it.is_at(name, rtype) && it.may_count())
            {
                if !change.brings(value) && !change.removes(value) {
                    continue;
                }
                if change.brings(value) == is_served {
                    is_explained = true;
                    break;
                }
                if !change.is_dropped && !change.is_told {
                    faults.push(format!("lost in silence: {change:?}"));
                }
            }

            if !is_explained && is_served != self.initial.contains(record) {
                faults.push(format!("no member wanted to change {record:?}"));
            }
        }
        faults
    }
}
