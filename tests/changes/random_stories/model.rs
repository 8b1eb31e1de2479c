//! What each person meant. The model knows no operations, versions, slots or seals, and uses nothing of the library.

use std::collections::BTreeSet;

use crate::changes::club::Record;

pub const TYPES: [&str; 3] = ["A", "AAAA", "TXT"];

/// What a person wants for one type at one name.
#[derive(Clone, Debug, PartialEq)]
pub enum FollowPolicy {
    /// Exactly these values. Without values, it is a deletion.
    Set(BTreeSet<String>),
    Add(String),
    Remove(String),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Origin {
    Command,
    Import,
    Rename,
}

#[derive(Clone, Debug)]
struct Change {
    author: usize,
    step: usize,
    name: String,
    rtype: String,
    wish: FollowPolicy,
    origin: Origin,
    /// The values that were served on its author's machine.
    seen: BTreeSet<String>,
    /// Whether its author has withdrawn or replaced it.
    is_dropped: bool,
    /// Whether another member may have approved it before that.
    is_exposed: bool,
    /// Whether its author was told that it failed.
    is_told: bool,
}

#[derive(Clone)]
pub struct Model {
    initial: BTreeSet<Record>,
    changes: Vec<Change>,
    /// The values that the author of a rename has deleted at the new name, before they were served there.
    given_up: BTreeSet<String>,
    /// The names whose records the model does not judge.
    unjudged: BTreeSet<String>,
    /// The old and the new name of each proposed rename.
    renames: Vec<[String; 2]>,
    pub step: usize,
    /// Whether a member has decided anything on a machine that was offline.
    pub have_votes_crossed: bool,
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

    /// It may take effect, but it does not have to.
    fn make_optional(&mut self) {
        self.is_dropped = true;
        self.is_exposed = true;
    }

    fn brings(&self, value: &str) -> bool {
        match &self.wish {
            FollowPolicy::Set(values) => values.contains(value),
            FollowPolicy::Add(added) => added == value,
            FollowPolicy::Remove(_) => false,
        }
    }

    fn removes(&self, value: &str) -> bool {
        match &self.wish {
            FollowPolicy::Set(values) => !values.contains(value),
            FollowPolicy::Add(_) => false,
            FollowPolicy::Remove(removed) => removed == value,
        }
    }
}

/// What people do.
impl Model {
    pub fn new(initial: BTreeSet<Record>) -> Model {
        Model {
            initial,
            changes: Vec::new(),
            given_up: BTreeSet::new(),
            unjudged: BTreeSet::new(),
            renames: Vec::new(),
            step: 0,
            have_votes_crossed: false,
        }
    }

    fn push(
        &mut self,
        author: usize,
        name: &str,
        rtype: &str,
        wish: FollowPolicy,
        seen: &BTreeSet<Record>,
    ) -> &mut Change {
        self.changes.push(Change {
            author,
            step: self.step,
            name: name.to_owned(),
            rtype: rtype.to_owned(),
            wish,
            origin: Origin::Command,
            seen: values(seen, name, rtype),
            is_dropped: false,
            is_exposed: false,
            is_told: false,
        });
        self.changes.last_mut().unwrap()
    }

    fn changes_of(&mut self, author: usize) -> impl Iterator<Item = &mut Change> {
        self.changes.iter_mut().filter(move |change| change.author == author)
    }

    /// Gives the changes of this step their origin.
    fn mark(&mut self, origin: Origin) {
        for change in self.changes.iter_mut().filter(|change| change.step == self.step) {
            change.origin = origin;
        }
    }

    /// `seen` are the records on the author's machine. If they are as she wishes, she only takes her earlier changes back.
    pub fn wish(
        &mut self,
        author: usize,
        name: &str,
        rtype: &str,
        wish: FollowPolicy,
        seen: &BTreeSet<Record>,
    ) {
        if let FollowPolicy::Set(wanted) = &wish {
            for earlier in self.changes_of(author) {
                earlier.is_dropped |= earlier.is_at(name, rtype);
            }
            if *wanted == values(seen, name, rtype) {
                return;
            }
        }
        self.push(author, name, rtype, wish, seen);
    }

    /// A member deletes the records of one type. That includes the records that her rename would bring.
    pub fn delete(&mut self, author: usize, name: &str, rtype: &str, seen: &BTreeSet<Record>) {
        for change in &self.changes {
            if let (Origin::Rename, FollowPolicy::Add(value)) = (change.origin, &change.wish)
                && change.author == author
                && change.is_at(name, rtype)
            {
                self.given_up.insert(value.clone());
            }
        }
        self.wish(author, name, rtype, FollowPolicy::Set([].into()), seen);
    }

    /// A member has only taken her change of a name back. If that was half of a rename, the other half goes too.
    pub fn take_rename_back(&mut self, author: usize, name: &str) {
        let renames = self.renames.iter().filter(|pair| pair.iter().any(|it| it == name));
        let names: Vec<String> = renames.flatten().cloned().collect();
        for change in self.changes_of(author) {
            if change.origin == Origin::Rename && names.contains(&change.name) {
                change.is_dropped = true;
            }
        }
    }

    /// A zone file replaces its author's earlier files, and her changes of the names at which it differs from `seen`.
    pub fn import(&mut self, author: usize, file: &BTreeSet<Record>, seen: &BTreeSet<Record>) {
        let mut names: BTreeSet<String> = file.union(seen).map(|[name, ..]| name.clone()).collect();
        names.extend(self.changes_of(author).map(|change| change.name.clone()));

        for name in &names {
            if TYPES.iter().any(|rtype| values(file, name, rtype) != values(seen, name, rtype)) {
                for rtype in TYPES {
                    self.wish(
                        author,
                        name,
                        rtype,
                        FollowPolicy::Set(values(file, name, rtype)),
                        seen,
                    );
                }
                continue;
            }

            let mut own: Vec<_> = self.changes_of(author).filter(|it| it.name == *name).collect();
            let imported = own.iter().filter(|change| change.origin == Origin::Import).count();
            if imported == own.len() {
                own.iter_mut().for_each(|change| change.is_dropped = true);
            } else if imported > 0 {
                // One proposal has the file's change and a correction, and either may decide whether it stays.
                own.iter_mut().for_each(|change| change.make_optional());
            }
        }
        self.mark(Origin::Import);
    }

    /// A job asks for the records in which its file differs from `seen`, in place of its earlier files.
    pub fn request_file(&mut self, job: usize, file: &BTreeSet<Record>, seen: &BTreeSet<Record>) {
        for earlier in self.changes_of(job) {
            earlier.is_dropped = true;
        }

        for record @ [name, rtype, value] in file.symmetric_difference(seen) {
            // Its approval may also replace records of this type that have come since.
            self.push(job, name, rtype, FollowPolicy::Set(values(file, name, rtype)), seen)
                .make_optional();

            let wish = if file.contains(record) { FollowPolicy::Add } else { FollowPolicy::Remove };
            self.push(job, name, rtype, wish(value.clone()), seen);
        }
    }

    /// A member proposes the job's request of this step. It then applies to `served`, the records of that moment.
    pub fn take_up(&mut self, step: usize, served: &BTreeSet<Record>) {
        self.changes.sort_by_key(|change| change.step == step);

        // A record that has lost its votes meanwhile needs no removal. If it passes again, that is a later decision.
        for change in self.changes.iter_mut().filter(|change| change.step == step) {
            if let FollowPolicy::Remove(value) = &change.wish
                && !values(served, &change.name, &change.rtype).contains(value)
            {
                change.make_optional();
            }
        }
    }

    /// `moved` are the records that the new name gets.
    pub fn rename(&mut self, author: usize, old: &str, moved: &[Record], seen: &BTreeSet<Record>) {
        for rtype in TYPES {
            self.wish(author, old, rtype, FollowPolicy::Set([].into()), seen);
        }
        for [name, rtype, value] in moved {
            self.push(author, name, rtype, FollowPolicy::Add(value.clone()), seen);
        }
        self.mark(Origin::Rename);
    }

    pub fn link(&mut self, old: &str, new: &str) {
        self.renames.push([old, new].map(String::from));
    }

    /// The names that a name may have had or may get by renames. A zone file that moves a value is a rename too.
    fn linked_names(&self, name: &str) -> BTreeSet<String> {
        let mut pairs = self.renames.clone();
        for removal in &self.changes {
            let moves = |it: &&Change| removal.seen.iter().any(|value| it.brings(value));
            let targets = self.changes.iter().filter(moves);
            pairs.extend(targets.map(|target| [removal.name.clone(), target.name.clone()]));
        }

        let mut names = BTreeSet::from([name.to_owned()]);
        while let Some(pair) = pairs.iter().find(|[a, b]| names.contains(a) != names.contains(b)) {
            names.extend(pair.clone());
        }
        names
    }

    /// Notes the renames in a retry, and takes the records that they move out of its differences.
    fn retry_renames(
        &mut self,
        author: usize,
        earlier: &[Change],
        [added, removed]: &mut [Vec<Record>; 2],
        seen: &BTreeSet<Record>,
    ) {
        let mut sources = BTreeSet::from_iter(removed.iter().map(|[name, ..]| name.clone()));
        sources.retain(|old| added.iter().all(|[name, ..]| name != old));
        for old in sources {
            let mut served = seen.iter().filter(|[name, ..]| *name == old);
            let linked = self.linked_names(&old);
            let is_target = |it: &&Change| {
                it.origin != Origin::Command && it.name != old && linked.contains(&it.name)
            };
            let targets = Vec::from_iter(earlier.iter().filter(is_target).map(|it| &it.name));
            if targets.is_empty() || !served.all(|record| removed.contains(record)) {
                continue;
            }

            // The name moves with her open changes, and takes the place of her changes at the new name.
            let is_moved = |[name, rtype, value]: &mut Record| {
                let is_own =
                    |it: &Change| it.author == author && it.is_at(&old, rtype) && it.brings(value);
                targets.contains(&&*name)
                    && (values(seen, &old, rtype).contains(value)
                        || self.changes.iter().any(is_own))
            };
            let moved: Vec<Record> = added.extract_if(.., is_moved).collect();
            for change in self.changes_of(author).filter(|it| targets.contains(&&it.name)) {
                change.is_told = true;
            }
            removed.retain(|[name, ..]| *name != old);
            self.rename(author, &old, &moved, seen);
        }
    }

    /// A retry may add only records that its author has added. It may remove only records that she has removed, unless she has
    /// replaced all records of their type. It follows the renames of others, and repeats her renames with the present records.
    pub fn retry(
        &mut self,
        author: usize,
        names: &[String],
        mut differences: [Vec<Record>; 2],
        seen: &BTreeSet<Record>,
    ) -> Result<(), String> {
        let mut own: Vec<Change> = self.changes_of(author).map(|it| it.clone()).collect();
        own.retain(|change| names.contains(&change.name));
        self.retry_renames(author, &own, &mut differences, seen);

        let mut earlier = Vec::new();
        for change in own {
            let linked = self.linked_names(&change.name);
            if linked.iter().any(|name| self.unjudged.contains(name)) {
                self.unjudged.extend(linked.iter().filter(|name| names.contains(name)).cloned());
            }
            earlier.extend(linked.into_iter().map(|name| Change { name, ..change.clone() }));
        }

        let [added, removed] = differences;
        let is_judged = |[name, ..]: &&Record| !self.unjudged.contains(name);
        let added: Vec<Record> = added.iter().filter(is_judged).cloned().collect();
        let removed: Vec<Record> = removed.iter().filter(is_judged).cloned().collect();

        // A site replaces its rival, and has no line of its own in the differences.
        for change in earlier.iter().filter(|change| change.rtype == "SITE") {
            self.push(author, &change.name, "SITE", change.wish.clone(), seen).make_optional();
        }

        for record @ [name, rtype, value] in &added {
            if !earlier.iter().any(|it| it.is_at(name, rtype) && it.brings(value)) {
                return Err(format!("the retry adds {record:?}, which its author never added"));
            }
            self.push(author, name, rtype, FollowPolicy::Add(value.clone()), seen);
        }

        for record @ [name, rtype, value] in &removed {
            let is_own = earlier.iter().any(|it| it.is_at(name, rtype) && it.brings(value));
            let cause = earlier.iter().rfind(|it| {
                it.is_at(name, rtype) && it.removes(value) && (is_own || it.seen.contains(value))
            });

            // An addition replaces too if it is the first record of its type, or follows her own deletion.
            let own = || earlier.iter().filter(|it| it.is_at(name, rtype));
            let has_set = own().any(|it| matches!(it.wish, FollowPolicy::Set(_)));
            let replaces = own().any(|it| match &it.wish {
                FollowPolicy::Set(values) => !values.is_empty(),
                FollowPolicy::Add(_) => it.seen.is_empty() || has_set,
                FollowPolicy::Remove(_) => false,
            });
            if cause.is_none() && !replaces {
                return Err(format!(
                    "the retry removes {record:?}, which its author never removed"
                ));
            }

            let origin = cause.map_or(Origin::Command, |cause| cause.origin);
            self.push(author, name, rtype, FollowPolicy::Remove(value.clone()), seen).origin =
                origin;
        }
        Ok(())
    }

    pub fn withdraw(&mut self, author: usize, name: &str) {
        for change in self.changes_of(author) {
            change.is_dropped |= change.name == name;
        }
    }

    /// An old vote may pass the proposal of this step, which includes its author's earlier changes of the name.
    pub fn reopen(&mut self, author: usize, step: usize, name: &str) {
        for change in self.changes_of(author) {
            change.is_exposed |= change.step <= step && change.name == name;
        }
    }

    pub fn stop_judging(&mut self, name: &str) {
        self.unjudged.insert(name.to_owned());
    }

    /// The present changes may get votes.
    pub fn expose(&mut self) {
        for change in &mut self.changes {
            change.is_exposed |= !change.is_dropped;
        }
    }

    /// The changes of a name may be final, although votes for them were taken back.
    pub fn allow(&mut self, name: &str) {
        for change in self.changes.iter_mut().filter(|change| change.name == name) {
            change.make_optional();
        }
    }

    /// All votes for the changes of a name were taken back, so they must not become final.
    pub fn forbid(&mut self, name: &str) {
        for change in self.changes.iter_mut().filter(|change| change.name == name) {
            change.is_dropped = true;
            change.is_exposed = false;
        }
    }

    /// The author has read that her proposal of this step has failed for a name. It includes her earlier changes of that name.
    pub fn tell(&mut self, author: usize, step: usize, name: &str) {
        for change in self.changes_of(author) {
            change.is_told |= change.step <= step && change.name == name;
        }
    }
}

/// What has to hold after everyone has approved everything.
impl Model {
    pub fn faults(&self, served: &BTreeSet<Record>) -> Vec<String> {
        let mut records: BTreeSet<Record> = self.initial.union(served).cloned().collect();
        for change in &self.changes {
            let wanted = match &change.wish {
                FollowPolicy::Set(values) => Vec::from_iter(values),
                FollowPolicy::Add(value) | FollowPolicy::Remove(value) => vec![value],
            };
            for value in wanted {
                records.insert([&change.name, &change.rtype, value].map(String::clone));
            }
        }

        let mut faults = Vec::new();
        for record in records.iter().filter(|[name, ..]| !self.unjudged.contains(name)) {
            faults.extend(self.faults_of(record, served.contains(record)));
        }
        for record in self.initial.iter().filter(|it| self.is_lost_in_rename(it, served)) {
            faults.push(format!("a rename has lost {record:?}, although no votes have crossed"));
        }
        faults
    }

    /// Goes from the newest change back, until a change explains whether a record is served.
    fn faults_of(&self, record: &Record, is_served: bool) -> Vec<String> {
        let [name, rtype, value] = record;

        let mut faults = Vec::new();
        for change in self.changes.iter().rev().filter(|it| it.is_at(name, rtype) && it.may_count())
        {
            if !change.brings(value) && !change.removes(value) {
                continue;
            }
            if change.brings(value) == is_served {
                return faults;
            }
            if !change.is_dropped && !change.is_told {
                faults.push(format!("lost in silence: {change:?}"));
            }
        }

        if is_served != self.initial.contains(record) {
            faults.push(format!("no one wanted to change {record:?}"));
        }
        faults
    }

    /// Whether no name has a founding record any more, although only renames have knowingly removed it.
    fn is_lost_in_rename(&self, [_, rtype, value]: &Record, served: &BTreeSet<Record>) -> bool {
        let is_served = served.iter().any(|[_, t, v]| t == rtype && v == value);
        let is_unjudged = self.changes.iter().any(|change| {
            self.unjudged.contains(&change.name)
                && (change.brings(value) || change.seen.contains(value))
        });
        if is_served || is_unjudged || self.have_votes_crossed || self.given_up.contains(value) {
            return false;
        }

        // An author also knows the records that she has moved to a name herself.
        let has_known = |change: &Change| {
            let is_own = |other: &Change| {
                other.author == change.author && other.name == change.name && other.brings(value)
            };
            change.seen.contains(value) || self.changes.iter().any(is_own)
        };
        let removes = |it: &&Change| it.rtype == *rtype && it.may_count() && it.removes(value);
        let mut removals =
            self.changes.iter().filter(removes).filter(|it| has_known(it)).peekable();
        removals.peek().is_some() && removals.all(|change| change.origin == Origin::Rename)
    }
}
