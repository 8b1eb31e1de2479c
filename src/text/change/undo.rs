//! Names the command that undoes a change of a link, of participants or of rules.

use crate::{
    control::shell_word::typed,
    governance::operation::{Change, RosterChange},
    key::{PublicKey, RawKey},
    page::{Page, entry::RecordSets},
};

/// The command that undoes a change of participants, parameters or a subpage's owner.
///
/// `before` is the page before the change, and `entry` the entry that it relinked, if they are known.
pub fn command(
    page: &str,
    change: &Change,
    before: Option<&Page>,
    entry: Option<&RecordSets>,
) -> String {
    let word = |key: RawKey| PublicKey::admit(key).map_or(String::new(), |key| key.to_string());
    let power = |key: RawKey| {
        let key = PublicKey::admit(key).ok()?;
        before?.roster().power(&key)
    };
    let with_power = |key: RawKey| {
        let power = power(key).map_or_else(|| "POWER".to_owned(), |power| power.to_string());
        format!("{}={power}", word(key))
    };
    let agreement = format!("CODE is what `djdns page accept {page}` prints for that key");
    let change = match change {
        // `propose revert` undoes every other change of an entry.
        Change::SetEntry(set) => {
            return format!("`djdns propose {page} unlink {}`", typed(&set.owner));
        }
        Change::SetLink(link) => {
            let label = typed(&link.owner);
            let old = entry.and_then(RecordSets::page_link);
            let old = old.map_or_else(|| "PAGE-ID".to_owned(), |old| old.page.to_string());
            let verb = if link.page.is_empty() { "link" } else { "relink" };
            return format!("`djdns propose {page} {verb} {label} {old}`");
        }
        Change::SetRoster(set) => &set.change,
    };
    match change {
        RosterChange::Add(new) => {
            format!("`djdns propose {page} participant remove {}`", word(new.key))
        }
        RosterChange::Remove(key) => format!(
            "`djdns propose {page} participant add {} --acceptance CODE`. {agreement}",
            with_power(*key)
        ),
        RosterChange::SetPower(set) => {
            format!("`djdns propose {page} participant power {}`", with_power(set.key))
        }
        RosterChange::Replace(set) => format!(
            "`djdns propose {page} participant replace {} {} --acceptance CODE`. {agreement}",
            word(set.new),
            word(set.old)
        ),
        RosterChange::SetParameters(new) => {
            let old = before.map(|page| page.parameters().rows());
            let rows = old.into_iter().flatten().zip(new.rows());
            let changed = rows.filter(|(old, new)| old != new);
            let values: Vec<String> =
                changed.map(|((name, value), _)| format!("{name}={value}")).collect();
            let values = if values.is_empty() { "NAME=VALUE".to_owned() } else { values.join(" ") };
            format!("`djdns propose {page} params {values}`")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        governance::operation::{Power, SetLink, SetRoster},
        id::Id,
        key::SecretKey,
        page::{
            genesis::{Parameters, RawGenesis},
            name::{Name, Owner},
            roster_rows,
        },
    };

    #[test]
    fn other_changes_name_the_command_that_undoes_them() {
        let key = SecretKey::from_seed(&[1; 32]).public();
        let name = Name::parse("ct").unwrap();
        let genesis = |parameters| {
            RawGenesis::new(name.clone(), roster_rows([(key, 3)]), parameters, 0, Id::ZERO)
        };
        let (page, _) = Page::found(genesis(Parameters::default()), []).unwrap();
        let check = |change: Change, known: bool, expect: &str| {
            let said = command("ct.", &change, known.then_some(&page), None);
            assert_eq!(said, format!("`djdns propose ct. {expect}`"));
        };
        let roster = |change| Change::SetRoster(SetRoster { parent: Id::ZERO, change });
        let power = || RosterChange::SetPower(Power { key: key.raw(), power: 9 });
        check(roster(power()), true, &format!("participant power {key}=3"));
        check(roster(power()), false, &format!("participant power {key}=POWER"));
        let changed = Parameters { seal_interval: 5, ..Parameters::default() };
        let parameters = || RosterChange::SetParameters(changed.clone());
        check(roster(parameters()), true, "params seal_interval=60");
        check(roster(parameters()), false, "params NAME=VALUE");
        let owner = Owner::parse("ff", &name).unwrap();
        let cut = SetLink { owner, parent: Id::ZERO, page: Vec::new() };
        check(Change::SetLink(cut), true, "link ff PAGE-ID");
    }
}
