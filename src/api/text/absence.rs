//! Warns of long absences before they lock a page, and names the step that helps (G12, S2).

use std::{fmt::Display, time::Duration};

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::{format_count, format_percent, join_displayed, singular_or_plural},
    },
};
use djdns_page::name::Name;

use super::{
    display_domain, display_page_name,
    sentence::format_number,
    shell_word::{quote_page_name, shell_quote},
};
use crate::{
    absence::{LockRemedy, LockRisk, LockWarning, SilentVoter, SilentVoters},
    limits::LOAN_NAMES_MAX,
    problem::{
        Remedy,
        steps::{RemedyPlace, RemedyStep},
    },
};

/// The characters of a command that names members (choice: a line of a terminal).
const COMMAND_CHARS_MAX: usize = 80;
/// The members whom a renewal names (choice: about a line). It is a count, so that every form of a warning advises the same page.
pub(crate) const RENEWAL_NAMES_MAX: usize = 3;

const ONLY_ACTIVE: &str = "--only-active";
const WHO_IS_KEPT: &str = "Loans do not carry over, so that keeps only the members whose own machines were on in the last week\n\
    When the others return, djdns shows them how to join again";

/// The word that means a member in a command: her name, or the first letters of her key if that name is unclear.
pub fn member_command_argument(key: &PublicKey, people: &DisplayNames) -> String {
    let name = people.person(key);
    let is_unclear = name.starts_with('-') || name.ends_with(&format!(" ({})", key.stub()));

    if is_unclear { key.stub() } else { name }
}

fn fits_line(command: &str) -> bool {
    command.chars().count() <= COMMAND_CHARS_MAX
}

/// The command that proposes to remove these members.
pub fn removal_command(page: &Name, members: &[PublicKey], people: &DisplayNames) -> String {
    let words = members.iter().map(|key| shell_quote(member_command_argument(key, people)));
    format!("djdns people {} remove {}", quote_page_name(page), join_displayed(words, " "))
}

/// The command that proposes to remove these vanished members. It names them if they fit on a line.
pub fn absent_removal_command(page: &Name, members: &[PublicKey], people: &DisplayNames) -> String {
    let command = removal_command(page, members, people);
    if members.len() == 1 || fits_line(&command) {
        return command;
    }
    format!("djdns people {} prune", quote_page_name(page))
}

/// The command that renews a page without these absent members. It names them if they are few.
fn renewal_command(page: &Name, without: &[PublicKey], people: &DisplayNames) -> String {
    if without.len() > RENEWAL_NAMES_MAX {
        return active_renewal_command(page);
    }

    let options = without
        .iter()
        .map(|key| format!(" --without {}", shell_quote(member_command_argument(key, people))));
    format!("djdns page renew {}{}", quote_page_name(page), options.collect::<String>())
}

/// The command that renews a page with the members who can sign and vote.
pub(crate) fn active_renewal_command(page: impl Display) -> String {
    format!("djdns page renew {} {ONLY_ACTIVE}", quote_page_name(page))
}

/// Names the first of `count` members.
fn first_members(named: impl Iterator<Item = String>, count: usize) -> String {
    let mut list = join_displayed(named.take(LOAN_NAMES_MAX), ", ");
    if let more @ 1.. = count.saturating_sub(LOAN_NAMES_MAX) {
        list += &format!(" and {} more", format_number(more));
    }
    list
}

fn absent_list(absent: &[(PublicKey, Duration)], people: &DisplayNames) -> String {
    let named = absent.iter().map(|(key, time)| {
        format!("{} (not seen for {})", people.person(key), lasted(time.as_secs()))
    });
    first_members(named, absent.len())
}

/// Who is away, and what that means for the page.
fn describe_absences(
    page: &Name,
    risk: LockRisk,
    absent: &[(PublicKey, Duration)],
    people: &DisplayNames,
) -> String {
    let absent_list = absent_list(absent, people);
    let page = display_domain(page);

    match risk {
        LockRisk::StrandedSeats | LockRisk::Growing => format!(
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

/// The warning of the documented kind, which has its members only in its remedy.
///
/// The command has their `command_names`, or else their whole keys.
pub(crate) fn describe_members_away(
    page: &Name,
    away: &[(PublicKey, Duration)],
    is_locked: bool,
    remedy: Option<&Remedy>,
    people: &DisplayNames,
    command_names: Option<&DisplayNames>,
) -> Message {
    let risk = if is_locked { LockRisk::Locked } else { LockRisk::NextAbsence };
    let fact = Message::new(describe_absences(page, risk, away, people));

    match remedy {
        Some(remedy @ Remedy::RenewPage { without, .. }) => {
            let command = command_names
                .map_or_else(|| remedy.to_string(), |names| renewal_command(page, without, names));
            advise_renewal(fact, page, &command, without.len() > RENEWAL_NAMES_MAX)
        }
        Some(remedy) if let Some(RemedyStep::RemoveMembers { members, .. }) = remedy.action() => {
            let command = command_names.map_or_else(
                || remedy.to_string(),
                |names| absent_removal_command(page, &members, names),
            );
            fact.step(remove_absent(page, &members, &command))
        }
        _ => fact,
    }
}

fn remove_absent(page: &Name, members: &[PublicKey], command: &str) -> Step {
    step!("If a member is permanently gone, remove them now: "["{command}"])
        .action(RemedyStep::RemoveMembers { page: page.to_string(), members: members.to_vec() })
}

fn advise_renewal(
    message: Message,
    page: &Name,
    command: &str,
    keeps_only_active: bool,
) -> Message {
    let renew = step!(
        "If they are permanently gone, renew the page with the remaining members: "["{command}"]
    );
    message.step(renew.action(RemedyPlace::Renewal(page.to_string()))).cause(if keeps_only_active {
        WHO_IS_KEPT
    } else {
        ""
    })
}

impl LockWarning {
    pub fn message(&self, page: &Name, people: &DisplayNames) -> Message {
        let seats = if self.has_unlent_seats { UNLENT_SEATS_NOTE } else { "" };
        let message = Message::new(self.fact(page, people)).cause(seats);
        let word = quote_page_name(page);

        let message = match &self.step {
            LockRemedy::Contact => message.step(
                "Ask them to switch on a machine, or to lend their vote and seat. Keep this machine on, so that it hears them",
            ),
            LockRemedy::Remove(members) => {
                message.step(remove_absent(page, members, &absent_removal_command(page, members, people)))
            }
            LockRemedy::Renew(without) if self.lenders_needed > 0 || without.len() > RENEWAL_NAMES_MAX => {
                advise_renewal(message, page, &active_renewal_command(page), true)
            }
            LockRemedy::Renew(without) => {
                advise_renewal(message, page, &renewal_command(page, without, people), false)
            }
            LockRemedy::Vote => message
                .cause("Their removal is proposed")
                .step(step!(
                    "To see its votes: " ["djdns proposals {word}"]
                ).action(RemedyPlace::Proposals(page.to_string())))
                .joined(". "),
            LockRemedy::ReplaceMachines => message.step(step!(
                "A member whose machine is lost for good runs " ["djdns host {word} --old-node-lost"] " on another machine"
            )),
        };
        message.step((self.stranded_seats > 0).then(keep_stranded_seats))
    }

    /// The documented view of its step.
    pub fn remedy(&self, page: &Name) -> Option<Remedy> {
        match &self.step {
            LockRemedy::Remove(members) if let [key] = members[..] => {
                Some(Remedy::RemoveParticipant { page: page.clone(), key })
            }
            LockRemedy::Remove(members) => {
                let command = absent_removal_command(page, members, &DisplayNames::unnamed());
                Some(Remedy::other(remove_absent(page, members, &command)))
            }
            LockRemedy::Renew(without) => {
                Some(Remedy::RenewPage { selector: page.to_string(), without: without.clone() })
            }
            LockRemedy::Contact | LockRemedy::Vote | LockRemedy::ReplaceMachines => None,
        }
    }

    fn fact(&self, page: &Name, people: &DisplayNames) -> String {
        if self.risk != LockRisk::StrandedSeats {
            return describe_absences(page, self.risk, &self.absent, people);
        }
        format!(
            "no machine has signed for {} in {} for a month. Away: {}",
            format_count(self.stranded_seats, "lent seat"),
            display_domain(page),
            absent_list(&self.absent, people)
        )
    }
}

impl SilentVoters {
    pub fn message(&self, page: &Name, people: &DisplayNames) -> Message {
        let describe = |voter: &SilentVoter| {
            format!("{} ({})", people.person(&voter.key), format_percent(voter.share_bp))
        };
        let names = first_members(self.strongest.iter().map(describe), self.count);
        let fact = if self.is_locked {
            format!(
                "the members of {} can no longer be changed without the votes of {names}",
                display_domain(page)
            )
        } else {
            format!(
                "changes of the members of {} may fail without the votes of {names}",
                display_domain(page)
            )
        };

        let cause = format!(
            "A change that {} approved has expired, because it needed {}. They have cast no vote for {}",
            format_percent(self.approved_bp),
            format_percent(self.needed_bp),
            lasted(self.duration.as_secs())
        );
        let message = Message::new(fact)
            .cause(cause)
            .step("That may be their way to say no, so ask them first. A lender can vote herself, or lend to another member");
        let message = self.advise_removal(message, page, people);
        if !self.is_locked {
            return message;
        }

        let renew = step!(
            "If nothing else helps, move to a new page without them: "
            ["{}", active_renewal_command(page)]
        );
        message.step(renew.action(RemedyPlace::Renewal(page.to_string()))).cause(WHO_IS_KEPT)
    }

    /// Names as many members as fit on a line, because `prune` removes no one for not voting.
    fn advise_removal(&self, message: Message, page: &Name, people: &DisplayNames) -> Message {
        let mut removed: Vec<PublicKey> = self.strongest.iter().map(|voter| voter.key).collect();
        while removed.len() > 1 && !fits_line(&removal_command(page, &removed, people)) {
            removed.pop();
        }

        let whom = if removed.len() < self.count { "the first of them" } else { "them" };
        let condition = if self.is_locked { " once enough votes are back" } else { "" };
        let message = message.step(step!(
            "To remove {whom}{condition}: " ["{}", removal_command(page, &removed, people)]
        ));

        let lenders: usize =
            self.strongest.iter().take(removed.len()).map(|voter| voter.lenders).sum();
        if lenders == 0 {
            return message;
        }
        message.cause(format!(
            "That strands {}, who then {} to lend again, or be removed too",
            format_count(lenders, "lender"),
            singular_or_plural(lenders, "has", "have")
        ))
    }
}

pub fn keep_stranded_seats() -> Step {
    step!(
        "If that machine is broken, its owner keeps the lent seats by restoring its backup with "["restore --same-node"]
    )
}

pub const UNLENT_SEATS_NOTE: &str =
    "A member who has lent only the vote, and not the seat, is still needed to make changes final";

/// Warns a lender if `min_voters` needs every participant. A lent vote adds power but no voter (G1).
pub fn warn_if_all_must_vote(page: &Name, members: usize, min_voters: u32) -> Option<Message> {
    if (min_voters as usize) < members {
        return None;
    }

    Some(
        message!("every proposal on {} still needs your own vote", display_page_name(page))
            .cause(format!("A proposal needs {members} members who vote themselves"))
            .step("Add a member before you go away")
            .joined(". "),
    )
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn a_command_has_only_clear_names() {
        let keys = [1, 2, 3, 4].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let names = ["dan".to_owned(), format!("ben ({})", keys[1].stub()), "--all".to_owned()];
        let people = DisplayNames::new(keys.into_iter().zip(names));

        let command = removal_command(&Name::parse("club").unwrap(), &keys, &people);
        let [_, ben, option, unnamed] = keys.map(|key| key.stub());
        assert_eq!(command, format!("djdns people club remove dan {ben} {option} {unnamed}"));
    }

    fn many_keys() -> Vec<PublicKey> {
        (1..=50).map(|n| SecretKey::from_seed(&[n; 32]).public()).collect()
    }

    #[test]
    fn a_warning_about_many_members_stays_short() {
        let keys = many_keys();
        let message = |step, lenders_needed| {
            let warning = LockWarning {
                absent: keys.iter().map(|key| (*key, Duration::from_hours(40 * 24))).collect(),
                risk: LockRisk::Growing,
                step,
                has_unlent_seats: false,
                lenders_needed,
                stranded_seats: 0,
            };
            warning.message(&Name::parse("club").unwrap(), &DisplayNames::default())
        };

        let removal = message(LockRemedy::Remove(keys.clone()), 0);
        assert!(removal.fact.ends_with("(not seen for 40 days) and 42 more"), "{removal:?}");
        assert!(removal.remedy_text().ends_with("`djdns people club prune`"), "{removal:?}");

        let command = "`djdns page renew club --only-active`";
        let renewal = message(LockRemedy::Renew(keys[..4].to_vec()), 0);
        assert!(
            renewal.remedy_text().contains(command) && renewal.remedy_text().ends_with(WHO_IS_KEPT)
        );
        assert!(message(LockRemedy::Renew(keys[..2].to_vec()), 1).remedy_text().contains(command));
        assert!(
            message(LockRemedy::Renew(keys[..2].to_vec()), 0).remedy_text().contains("--without")
        );
    }

    #[test]
    fn silent_voters_are_removed_only_by_name() {
        let voter = |key: &PublicKey| SilentVoter { key: *key, share_bp: 80, lenders: 10 };
        let voters = SilentVoters {
            strongest: many_keys().iter().take(LOAN_NAMES_MAX).map(voter).collect(),
            count: 50,
            duration: Duration::from_hours(40 * 24),
            approved_bp: 6000,
            needed_bp: 7000,
            is_locked: true,
        };

        let message = voters.message(&Name::parse("club").unwrap(), &DisplayNames::default());
        let commands: Vec<&str> = message.steps().filter_map(Step::command).collect();
        let [removal, renewal] = commands[..] else { panic!("{message:?}") };
        assert!(removal.starts_with("djdns people club remove ") && fits_line(removal));
        assert_eq!(renewal, "djdns page renew club --only-active");

        let lenders = 10 * removal.split(' ').skip(4).count();
        assert!(
            message.remedy_text().contains(&format!("strands {lenders} lenders")),
            "{message:?}"
        );
    }
}
