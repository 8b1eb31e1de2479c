//! Warns of long absences before they lock a page, and names the step that helps (G12, S2).

use std::time::Duration;

use super::{
    advice::Advice,
    bare, page_title,
    people::People,
    sentence::number,
    shell_word::{typed, typed_page},
};
use crate::{
    api::{
        absence::{LockRisk, LockStep, LockWarning},
        report::PageReport,
    },
    key::PublicKey,
    limits::LOAN_NAMES_MAX,
    page::name::Name,
    time::lasted,
    util::plural::counted,
};

/// The word that means a member in a command: her name, or the first letters of her key if that name is unclear.
pub(crate) fn member_word(key: &PublicKey, people: &People) -> String {
    let name = people.person(key);
    let is_unclear = name.starts_with('-') || name.ends_with(&format!(" ({})", key.stub()));

    if is_unclear { key.stub() } else { name }
}

/// The command that proposes to remove these members.
pub(crate) fn removal_command(page: &Name, members: &[PublicKey], people: &People) -> String {
    let words: Vec<String> = members.iter().map(|key| typed(member_word(key, people))).collect();
    format!("djdns people {} remove {}", typed_page(page), words.join(" "))
}

/// The command that renews a page without these members.
pub(crate) fn renewal_command(page: &Name, without: &[PublicKey], people: &People) -> String {
    let options =
        without.iter().map(|key| format!(" --without {}", typed(member_word(key, people))));
    format!("djdns page renew {}{}", typed_page(page), options.collect::<String>())
}

/// Who is away, and what that means for the page.
pub(crate) fn fact(
    page: &Name,
    risk: LockRisk,
    absent: &[(PublicKey, Duration)],
    people: &People,
) -> String {
    let named = absent.iter().take(LOAN_NAMES_MAX).map(|(key, time)| {
        format!("{} (not seen for {})", people.person(key), lasted(time.as_secs()))
    });
    let mut absent_list = named.collect::<Vec<_>>().join(", ");
    if let more @ 1.. = absent.len().saturating_sub(LOAN_NAMES_MAX) {
        absent_list += &format!(" and {} more", number(more));
    }

    let page = bare(page);
    match risk {
        LockRisk::Growing => format!(
            "{page} can afford only a few more absences while these members are away: {absent_list}"
        ),
        LockRisk::NextAbsence => format!(
            "{page} cannot afford to lose another member while these members are away: {absent_list}"
        ),
        LockRisk::Locked => format!(
            "the members of {page} can no longer be changed without these absent members: {absent_list}"
        ),
    }
}

/// The remedy of a page that is locked, or is not yet. `command` is in backquotes.
pub(crate) fn remedy(is_locked: bool, command: &str) -> String {
    if is_locked {
        format!(
            "If they are permanently gone, renew the page with the remaining members: {command}"
        )
    } else {
        format!("If a member is permanently gone, remove them now: {command}")
    }
}

impl LockWarning {
    pub(crate) fn advice(&self, page: &Name, people: &People) -> Advice {
        self.advice_within(page, people, usize::MAX)
    }

    /// The advice for a notice, in which a command has to be short.
    pub(crate) fn brief_advice(&self, page: &Name, people: &People) -> Advice {
        self.advice_within(page, people, LOAN_NAMES_MAX)
    }

    fn advice_within(&self, page: &Name, people: &People, names_max: usize) -> Advice {
        let step = match &self.step {
            _ if self.is_early => "Ask them to switch on a machine, or to lend their vote and seat. Keep this machine on, so that it hears them".to_owned(),
            LockStep::Remove(members) | LockStep::Renew(members) if members.len() > names_max => {
                remedy(self.risk == LockRisk::Locked, "`djdns status` shows the command")
            }
            LockStep::Remove(members) => {
                remedy(false, &format!("`{}`", removal_command(page, members, people)))
            }
            LockStep::Renew(without) => {
                remedy(true, &format!("`{}`", renewal_command(page, without, people)))
            }
            LockStep::Vote => format!(
                "Their removal is proposed. To see its votes: `djdns proposals {}`",
                typed_page(page)
            ),
            LockStep::ReplaceMachines => format!(
                "A member whose machine is lost for good runs `djdns host {} --old-node-lost` on another machine",
                typed_page(page)
            ),
        };

        let seats = if self.has_unlent_seats { UNLENT_SEATS } else { "" };
        let lenders = match self.lenders_needed {
            0 => String::new(),
            count => format!(
                "Loans do not carry over, so the new page needs {} back with a machine. Otherwise leave out the lenders too",
                counted(count, "absent lender")
            ),
        };

        let advice = Advice::new(fact(page, self.risk, &self.absent, people), seats.to_owned());
        advice.then(&step).then(&lenders)
    }
}

pub(crate) const UNLENT_SEATS: &str =
    "A member who has lent only the vote, and not the seat, is still needed to make changes final";

/// Warns a lender if `min_voters` needs every participant. A lent vote adds power but no voter (G1).
pub(crate) fn all_must_vote(page: &PageReport) -> Option<String> {
    let members = page.summary.participants;
    let needs_all =
        |(name, value): &(String, u32)| name == "min_voters" && *value as usize >= members;
    if !page.parameters.iter().any(needs_all) {
        return None;
    }

    Some(format!(
        "every proposal on {} still needs your own vote\n\
         A proposal needs {members} members who vote themselves. Add a member before you go away",
        page_title(&page.summary.name)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    #[test]
    fn a_command_has_only_clear_names() {
        let keys = [1, 2, 3, 4].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let names = ["dan".to_owned(), format!("ben ({})", keys[1].stub()), "--all".to_owned()];
        let people = People::new(keys.iter().map(ToString::to_string).zip(names));

        let command = removal_command(&Name::parse("club").unwrap(), &keys, &people);
        let [_, ben, option, unnamed] = keys.map(|key| key.stub());
        assert_eq!(command, format!("djdns people club remove dan {ben} {option} {unnamed}"));
    }

    #[test]
    fn a_notice_about_many_members_stays_short() {
        let keys: Vec<PublicKey> =
            (1..=50).map(|n| SecretKey::from_seed(&[n; 32]).public()).collect();
        let warning = LockWarning {
            absent: keys.iter().map(|key| (*key, Duration::from_hours(40 * 24))).collect(),
            risk: LockRisk::Growing,
            step: LockStep::Remove(keys),
            has_unlent_seats: false,
            lenders_needed: 0,
            is_early: false,
        };

        let advice = warning.brief_advice(&Name::parse("club").unwrap(), &People::default());
        assert!(advice.fact.ends_with("(not seen for 40 days) and 42 more"), "{advice}");
        assert!(advice.remedy.ends_with("`djdns status` shows the command"), "{advice}");
    }
}
