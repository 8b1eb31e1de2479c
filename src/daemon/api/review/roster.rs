//! Describes changes of participants, rules and links, and what they do to the number of votes that changes need (G4).

use super::{
    Reviewer,
    power::Powers,
    records::{self, exactly},
};
use crate::{
    control::sentence::{Clause, Description, Text, Word, count, number, words},
    governance::{
        founding,
        operation::{Change, RosterChange, SetLink, SetRoster, Track},
        statement::Statement,
    },
    id::Id,
    key::{PublicKey, RawKey},
    limits::REVIEW_ROSTER_STEPS_MAX,
    page::{genesis::Parameters, origin_roster_version},
};

/// Describes an operation on track 2. `subject` is the person with whom the sentence begins.
pub(super) fn describe(
    reviewer: &Reviewer<'_>,
    subject: &PublicKey,
    statement: &Statement,
) -> Description {
    match statement.as_operation().map(|operation| &operation.change) {
        Some(Change::SetLink(link)) => of_link(reviewer, link),
        Some(Change::SetRoster(set)) => of_roster(reviewer, subject, statement, set),
        _ => Description::default(),
    }
}

fn of_link(reviewer: &Reviewer<'_>, link: &SetLink) -> Description {
    let name = records::name(reviewer.page, &link.owner);
    let Some(linked) = link.page.first() else {
        let rest = words![name.clone(), " back from its separate page"];
        let mut description = Description::of(Clause::act("take", rest));
        description.warn(words![name, " and all names below it then stop working."]);
        return description;
    };
    let mut description = Description::of(Clause::act("link", words![name, " to another page"]));
    records::warn_of_link(reviewer, &link.owner, linked, &mut description);
    description
}

fn key_text(key: RawKey) -> String {
    PublicKey::admit(key).map_or_else(|refusal| refusal.to_string(), |key| key.to_string())
}

fn of_roster(
    reviewer: &Reviewer<'_>,
    subject: &PublicKey,
    statement: &Statement,
    set: &SetRoster,
) -> Description {
    let page = reviewer.page;
    let name = Word::Name(records::page_name(page));
    let person = |key: RawKey| Word::Person(key_text(key));
    let proposal = page.proposal(&statement.id());
    let before = proposal.map(|_| Club::at(reviewer, set.parent));
    let mut description = match &set.change {
        RosterChange::Add(new) => {
            let power = match new.power {
                1 => String::new(),
                power => format!(", with a vote power of {}", number(power as usize)),
            };
            let rest = words![person(new.key), " to ", name, power];
            let mut description = Description::of(Clause::act("admit", rest));
            if proposal.is_some() {
                description.note(words![
                    "Anyone can choose any name. If in doubt, ask whether ",
                    Word::Possessive(key_text(new.key)),
                    format!(" key begins with {}", key_stub(new.key))
                ]);
            }
            description
        }
        RosterChange::Remove(key) if *key == subject.raw() => {
            Description::of(Clause::act("leave", name.into()))
        }
        RosterChange::Remove(key) => {
            Description::of(Clause::act("remove", words![person(*key), " from ", name]))
        }
        RosterChange::SetPower(_) if is_handover(reviewer, statement, set) => {
            let rest = words!["the founding of ", name, ", so that every participant has one vote"];
            Description::of(Clause::act("end", rest))
        }
        RosterChange::SetPower(new) => {
            let old = before.as_ref().and_then(|club| club.power(reviewer, new.key));
            let old = old.map_or_else(String::new, |old| format!(" from {}", number(old as usize)));
            let whose = Word::Possessive(key_text(new.key));
            let to = format!(" to {}", number(new.power as usize));
            Description::of(Clause::act("change", words![whose, " vote power", old, to]))
        }
        RosterChange::Replace(keys) => {
            let (old, new) = (Word::Possessive(key_text(keys.old)), key_stub(keys.new));
            let rest = words![old.clone(), format!(" key with the new key {new}")];
            let mut description = Description::of(Clause::act("replace", rest));
            if proposal.is_some() {
                description.warn(words![
                    "The holder of the new key takes over ",
                    old,
                    " vote. Check in person or by phone that the key is correct."
                ]);
            }
            description
        }
        RosterChange::SetParameters(new) => {
            let old = before.as_ref().map(|club| club.parameters.clone());
            rules(old.or_else(|| past_parameters(reviewer, set.parent)).as_ref(), new, name)
        }
    };
    if let Some(before) = before {
        let mut after = before.clone();
        after.apply(reviewer, &set.change);
        if before.earlier > 0 {
            description.note(format!(
                "This takes effect only after {} of participants.",
                count(before.earlier, "earlier change")
            ));
        }
        note_thresholds(reviewer, &before, &after, &set.change, &mut description);
    }
    description
}

fn key_stub(key: RawKey) -> String {
    PublicKey::admit(key).map_or_else(|refusal| refusal.to_string(), |key| key.stub())
}

/// Says what admitting the author of a request to join does to the thresholds.
pub(super) fn note_newcomer(
    reviewer: &Reviewer<'_>,
    key: &PublicKey,
    description: &mut Description,
) {
    if reviewer.page.page().roster().power(key).is_some() {
        return;
    }
    description.note(format!(
        "Anyone can send a request under any name. This person's key begins with {}",
        key.stub()
    ));
    if reviewer.page.founder().is_none() {
        let before = Club::at(reviewer, reviewer.page.version_for_newcomer());
        let mut after = before.clone();
        after.powers.add(1);
        compare(&before, &after, description);
    }
}

/// The participants and rules at a version of the roster.
#[derive(Clone)]
struct Club {
    powers: Powers,
    parameters: Parameters,
    /// The powers that differ from the sealed roster, oldest first. `None`: the key is removed.
    changed: Vec<(RawKey, Option<u32>)>,
    /// The number of open operations that lead to this version.
    earlier: usize,
}

impl Club {
    fn at(reviewer: &Reviewer<'_>, mut version: Id) -> Club {
        let page = reviewer.page;
        let mut changes = Vec::new();
        while let Some(Change::SetRoster(set)) =
            page.proposal(&version).map(|proposal| &proposal.operation().change)
            && changes.len() < REVIEW_ROSTER_STEPS_MAX
        {
            changes.push(&set.change);
            version = set.parent;
        }
        let (powers, parameters) = (reviewer.powers().clone(), page.page().parameters().clone());
        let mut club = Club { powers, parameters, changed: Vec::new(), earlier: changes.len() };
        changes.iter().rev().for_each(|change| club.apply(reviewer, change));
        club
    }

    fn power(&self, reviewer: &Reviewer<'_>, key: RawKey) -> Option<u32> {
        match self.changed.iter().rfind(|(changed, _)| *changed == key) {
            Some((_, power)) => *power,
            None => reviewer.page.page().roster().power(&PublicKey::admit(key).ok()?),
        }
    }

    fn set(&mut self, reviewer: &Reviewer<'_>, key: RawKey, power: Option<u32>) {
        if let Some(old) = self.power(reviewer, key) {
            self.powers.remove(old);
        }
        if let Some(power) = power {
            self.powers.add(power);
        }
        self.changed.push((key, power));
    }

    fn apply(&mut self, reviewer: &Reviewer<'_>, change: &RosterChange) {
        match change {
            RosterChange::Add(new) => self.set(reviewer, new.key, Some(new.power)),
            RosterChange::Remove(key) => self.set(reviewer, *key, None),
            RosterChange::SetPower(new) => self.set(reviewer, new.key, Some(new.power)),
            RosterChange::Replace(keys) => {
                let power = self.power(reviewer, keys.old);
                self.set(reviewer, keys.old, None);
                self.set(reviewer, keys.new, power);
            }
            RosterChange::SetParameters(new) => self.parameters = new.clone(),
        }
    }

    /// "2 of 5", or "2 to 4 of 5" with unequal power.
    fn threshold(&self, track: Track) -> Option<(usize, String)> {
        let (least, most) = self.powers.threshold(track, &self.parameters)?;
        let range = if least == most { String::new() } else { format!(" to {}", number(most)) };
        Some((least, format!("{}{range} of {}", number(least), number(self.powers.count()))))
    }
}

fn note_thresholds(
    reviewer: &Reviewer<'_>,
    before: &Club,
    after: &Club,
    change: &RosterChange,
    description: &mut Description,
) {
    let empowered = match change {
        RosterChange::Add(new) => Some((new.key, new.power)),
        RosterChange::SetPower(new) => Some((new.key, new.power)),
        _ => None,
    };
    if let (Some((founder, _)), RosterChange::Add(new)) = (reviewer.page.founder(), change)
        && new.power == 1
    {
        let founder = Word::Possessive(founder.to_string());
        return description.note(words![
            "Until the founding ends, only ",
            founder,
            " vote decides."
        ]);
    }
    if let Some((key, power)) = empowered.filter(|_| !after.powers.is_equal()) {
        let tenths = u128::from(power) * 1000 / after.powers.total().max(1);
        let share = format!(" vote then has {} % of all vote power.", tenths as f64 / 10.0);
        description.note(words![Word::Possessive(key_text(key)), share]);
    }
    compare(before, after, description);
}

fn compare(before: &Club, after: &Club, description: &mut Description) {
    for (track, what) in [(Track::One, "names"), (Track::Two, "participants or rules")] {
        let (Some(old), Some(new)) = (before.threshold(track), after.threshold(track)) else {
            continue;
        };
        if old != new {
            description
                .note(format!("A change of {what} then needs {} votes (now {}).", new.1, old.1));
        }
        if new.0 == 1 && old.0 > 1 {
            description.warn(format!("One participant can then change {what} alone."));
        }
    }
}

/// The changes that led to a version of the roster, newest first, and whether they reach back to the founding.
fn changes_before(reviewer: &Reviewer<'_>, mut version: Id) -> (Vec<RosterChange>, bool) {
    let mut changes = Vec::new();
    while changes.len() < REVIEW_ROSTER_STEPS_MAX
        && let Some(statement) = reviewer.statement(&version)
        && let Some(Change::SetRoster(set)) = statement.as_operation().map(|it| &it.change)
    {
        changes.push(set.change.clone());
        version = set.parent;
    }
    (changes, version == origin_roster_version(&reviewer.page.page().id()))
}

/// The rules at a sealed version of the roster. `None` if the log does not reach back so far.
fn past_parameters(reviewer: &Reviewer<'_>, version: Id) -> Option<Parameters> {
    let (changes, is_whole) = changes_before(reviewer, version);
    let set = changes.into_iter().find_map(|change| match change {
        RosterChange::SetParameters(parameters) => Some(parameters),
        _ => None,
    });
    set.or_else(|| is_whole.then(|| reviewer.page.page().genesis().raw().parameters.clone()))
}

/// Whether the founder gives up deciding alone by this operation, or did so (G14).
fn is_handover(reviewer: &Reviewer<'_>, statement: &Statement, set: &SetRoster) -> bool {
    if let Some(proposal) = reviewer.page.proposal(&statement.id()) {
        return reviewer.page.is_handover(proposal);
    }
    let RosterChange::SetPower(new) = &set.change else { return false };
    let founder = founding::founder(reviewer.page.page().genesis().roster().iter());
    let is_of_founder =
        |change: &RosterChange| matches!(change, RosterChange::SetPower(old) if old.key == new.key);
    new.power == 1
        && new.key == statement.author().raw()
        && founder.is_some_and(|(founder, _)| founder.raw() == new.key)
        && !changes_before(reviewer, set.parent).0.iter().any(is_of_founder)
}

/// A clause for each rule that changes. Without the previous rules, for every rule.
fn rules(old: Option<&Parameters>, new: &Parameters, page: Word) -> Description {
    let old = old.map(rule_texts);
    let mut description = Description::default();
    for (n, (rule, value)) in rule_texts(new).into_iter().enumerate() {
        description.clauses.extend(match old.as_ref().map(|old| &old[n].1) {
            Some(old) if *old == value => None,
            Some(old) => {
                Some(Clause::act("change", format!("{rule} from {old} to {value}").into()))
            }
            None => Some(Clause::act("set", format!("{rule} to {value}").into())),
        });
    }
    match description.clauses.len() {
        0 => description.clauses.push(Clause::act("confirm", words!["the rules of ", page])),
        1 => {}
        _ if *new == Parameters::default() => {
            description.summary =
                Some(Clause::act("switch", words![page, " to the default rules"]));
        }
        2 => {}
        _ => {
            description.summary =
                Some(Clause::act("change", Text::from("the rules of ").and(page)));
        }
    }
    description
}

fn rule_texts(parameters: &Parameters) -> [(&'static str, String); 6] {
    let Parameters {
        track1_bp,
        track2_bp,
        min_voters,
        seal_interval,
        soft_ttl_max,
        open_operations_max,
    } = parameters;
    let percent = |bp: &u16| format!("{} %", f64::from(*bp) / 100.0);
    [
        ("the share of votes for a change of names", percent(track1_bp)),
        ("the share of votes for a change of participants or rules", percent(track2_bp)),
        ("the minimum number of people who must agree", number(*min_voters as usize)),
        ("the time until changes become final", exactly(*seal_interval)),
        ("the cache time of changes that are not final", exactly(*soft_ttl_max)),
        ("the limit of open proposals for each participant", number(*open_operations_max as usize)),
    ]
}
