//! Names the command that undoes a change of a link, of participants or of rules.

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
    },
};
use djdns_governance::operation::RosterChange;
use djdns_page::genesis::Parameters;

use crate::{
    change::OperationSubject,
    effect::{AppliedChanges, IrreversibleReason, PreviousValues},
    error::proposal::ProposalError,
    text::shell_word::shell_quote,
};

impl AppliedChanges {
    /// The operation or the batch in one line, without names.
    pub fn summary(&self) -> String {
        match self.batch {
            Some(count) => format!("a batch of {count} operations"),
            None => self.subject.as_ref().map_or_default(OperationSubject::to_string),
        }
    }

    /// For each operation that a change of names cannot undo, a sentence with the command that undoes it.
    pub fn obstacles(&self, people: &DisplayNames) -> Vec<Message> {
        let sentence = |(id, why): &(Id, IrreversibleReason)| match why {
            IrreversibleReason::NotNames(subject, previous) => message!(
                "{} ({}) cannot be undone by a name change",
                id.short(),
                subject.named(people)
            )
            .step(step!("Run ").and(build_undo_step(&shell_quote(&self.page), subject, previous))),
            IrreversibleReason::RecordsNotStored(owner) => {
                let page = self.page.clone();
                let owner = owner.to_string();
                ProposalError::RecordsNotStored { page, owner, operation: *id }.message()
            }
        };
        self.others.iter().map(sentence).collect()
    }
}

/// The command that undoes a change of participants, parameters or a subpage's owner.
fn build_undo_step(page: &str, subject: &OperationSubject, previous: &PreviousValues) -> Step {
    let word = |key: RawKey| PublicKey::admit(key).map_or(String::new(), |key| key.to_string());
    let with_power = |key: RawKey| {
        let power = previous.power.map_or_else(|| "POWER".to_owned(), |power| power.to_string());
        format!("{}={power}", word(key))
    };
    let agreement = step!("CODE is what " ["djdns page accept {page}"] " prints for that key");
    let change = match subject {
        // `propose revert` undoes every other change of an entry.
        OperationSubject::Entry { owner, .. } => {
            return step!(["djdns propose {page} unlink {}", shell_quote(owner)]);
        }
        OperationSubject::Link { owner, page: new } => {
            let old = previous.link.map_or_else(|| "PAGE-ID".to_owned(), |old| old.to_string());
            let verb = if new.is_none() { "link" } else { "relink" };
            return step!(["djdns propose {page} {verb} {} {old}", shell_quote(owner)]);
        }
        OperationSubject::Roster(change) => &**change,
    };
    match change {
        RosterChange::Add(new) => step!(["djdns propose {page} participant remove {}", word(new.key)]),
        RosterChange::Remove(key) => {
            step!(
                ["djdns propose {page} participant add {} --acceptance CODE", with_power(*key)] ". "
            ).and(agreement)
        }
        RosterChange::SetPower(set) => {
            step!(["djdns propose {page} participant power {}", with_power(set.key)])
        }
        RosterChange::Replace(set) => {
            step!(
                ["djdns propose {page} participant replace {} {} --acceptance CODE", word(set.new), word(set.old)]
                ". "
            ).and(agreement)
        }
        RosterChange::SetParameters(new) => {
            let old = previous.parameters.as_ref().map(Parameters::rows);
            let rows = old.into_iter().flatten().zip(new.rows());
            let changed = rows.filter(|(old, new)| old != new);
            let values: Vec<String> =
                changed.map(|((name, value), _)| format!("{name}={value}")).collect();
            let values = if values.is_empty() { "NAME=VALUE".to_owned() } else { values.join(" ") };
            step!(["djdns propose {page} params {values}"])
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::operation::Power;
    use djdns_page::name::{Name, Owner};

    use super::*;

    #[test]
    fn other_changes_name_the_command_that_undoes_them() {
        let key = SecretKey::from_seed(&[1; 32]).public();
        let name = Name::parse("ct").unwrap();
        let check = |subject: OperationSubject, is_known: bool, expect: &str| {
            let known = PreviousValues {
                link: None,
                power: Some(3),
                parameters: Some(Parameters::default()),
            };
            let previous = if is_known { known } else { PreviousValues::default() };
            assert_eq!(
                build_undo_step("ct.", &subject, &previous).to_text(),
                format!("`djdns propose ct. {expect}`")
            );
        };
        let roster = |change| OperationSubject::Roster(Box::new(change));
        let power = || RosterChange::SetPower(Power { key: key.raw(), power: 9 });
        check(roster(power()), true, &format!("participant power {key}=3"));
        check(roster(power()), false, &format!("participant power {key}=POWER"));
        let changed = Parameters { seal_interval: 5, ..Parameters::default() };
        let parameters = || RosterChange::SetParameters(changed.clone());
        check(roster(parameters()), true, "params seal_interval=60");
        check(roster(parameters()), false, "params NAME=VALUE");
        let owner = Owner::parse("ff", &name).unwrap();
        check(OperationSubject::Link { owner, page: None }, true, "link ff PAGE-ID");
    }
}
