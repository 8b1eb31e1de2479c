//! The card that compares a successor with the old page, and the other sentences about successors.
//!
//! Every line is computed from the two pages. The successor's author contributes no words.

use std::collections::BTreeSet;

use djdns_base::{
    key::PublicKey,
    time::Timestamp,
    util::{
        message::{Message, message, step},
        people::DisplayNames,
        plural::{format_count, singular_or_plural},
    },
};
use djdns_governance::limits::NODE_LOST_AFTER;
use djdns_page::{name::Name, outside_use::OutsideUse};

use super::{
    change::diff::format_records, display_domain, display_domain_ascii,
    reader_news::explain_support, shell_word::quote_page_name, truncate_with_length,
};
use crate::{
    problem::renewal::{RenewalProblem, RenewalState},
    shares::PowerShares,
    successors::{
        GenesisDifferences, RecordDifference, StoredSuccessor, Succession, Successor,
        SuccessorComparison, SuccessorEvent, TruncatedList,
    },
};

/// The records of one name, and the characters of one record, in a short card (choice: a large entry must not hide the next).
const RECORDS_SHOWN: usize = 6;
const RECORD_CHARS_SHOWN: usize = 160;

/// A successor as a person reads it before she decides.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SuccessorCard {
    pub title: String,
    pub lines: Vec<CardLine>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CardLine {
    Fact(String),
    Warning(Message),
    /// A line of a comparison of records. `-` marks a record that only the first page has, and `+` the second page.
    Record(String),
}

/// How cards are written.
#[derive(Clone, Copy)]
pub struct CardWriter<'a> {
    pub people: &'a DisplayNames,
    pub now: Timestamp,
    /// Whether no record is cut or left out.
    pub is_complete: bool,
}

impl CardWriter<'_> {
    pub fn build_card(self, succession: &Succession, successor: &Successor) -> SuccessorCard {
        let title = format!(
            "New page {} in place of {}",
            successor.page.short(),
            display_domain(&succession.name)
        );
        let mut lines = vec![CardLine::Fact(self.describe_endorsers(succession, successor))];

        if succession.switched_to == Some(successor.page) {
            lines.push(CardLine::Fact("This machine has switched to it.".to_owned()));
        } else if successor.is_declined {
            lines.push(CardLine::Fact("You have declined it.".to_owned()));
        }

        lines.extend(describe_support(succession, successor));

        let Some(stored) = &successor.stored else {
            lines.push(CardLine::Warning(
                "The page has not arrived, so it cannot be compared yet.".into(),
            ));
            return SuccessorCard { title, lines };
        };

        if succession.is_member() && successor.leaves_user_out() {
            lines.push(CardLine::Warning(
                "It leaves you out: you would have no vote there. Its members can admit you later."
                    .into(),
            ));
        }
        lines.extend(describe_name_change(&succession.name, stored));
        if let Some(comparison) = &stored.comparison {
            lines.extend(self.describe_dropped_members(&comparison.left_out, &stored.last_seen));
            lines.extend(self.describe_members_and_rules(comparison));
            lines.extend(
                self.describe_record_differences(comparison)
                    .into_iter()
                    .filter(|_| !succession.is_light),
            );
        }
        lines.push(if succession.is_light {
            warn_of_light_copy(succession, stored)
        } else {
            describe_sealing_readiness(stored)
        });

        SuccessorCard { title, lines }
    }

    fn describe_endorsers(self, succession: &Succession, successor: &Successor) -> String {
        if successor.endorsers.count == 0 {
            return "No member endorses it.".to_owned();
        }

        let names = format_sample(&successor.endorsers, |key| self.people.brief_name(key));
        format!("Endorsed by {}: {names}.", succession.shares.describe_as_members(successor.power))
    }

    /// The lines about the members that a page leaves out. Its author reads them before the founding.
    pub fn describe_dropped_members(
        self,
        left_out: &TruncatedList<(PublicKey, u32)>,
        last_seen: &[Option<Timestamp>],
    ) -> Vec<CardLine> {
        if left_out.count == 0 {
            return vec![CardLine::Fact("It keeps all members.".to_owned())];
        }

        let describe = left_out.first.iter().zip(last_seen).map(|((key, _), seen)| {
            let seen = match seen {
                None => "never seen here".to_owned(),
                Some(at) if self.now.since(*at).as_secs() < 60 => "seen just now".to_owned(),
                Some(at) => format!("last seen {}", at.format_ago(self.now)),
            };
            format!("{} ({seen})", self.people.brief_name(key))
        });
        let names = join_with_more_count(describe.collect(), left_out.omitted_count());
        let mut lines = vec![CardLine::Fact(format!(
            "It leaves out {}: {names}.",
            format_count(left_out.count, "member")
        ))];

        if last_seen.iter().flatten().any(|at| self.now.since(*at) < NODE_LOST_AFTER) {
            lines.push(CardLine::Warning(
                "It leaves out members who were seen within the last week. If they are not gone, a switch splits the club."
                    .into(),
            ));
        }
        lines
    }

    fn describe_members_and_rules(self, comparison: &SuccessorComparison) -> Vec<CardLine> {
        let mut warnings = Vec::new();
        if comparison.added.count > 0 {
            let keys = format_sample(&comparison.added, |(key, power)| {
                let name = self.people.known(key).map_or_default(|name| format!("{name}, "));
                format!("{} ({name}power {power})", key.stub())
            });
            let count = format_count(comparison.added.count, "member");
            warnings.push(format!("It has {count} that the old page does not have: {keys}."));
        }
        if comparison.changed_power.count > 0 {
            let changes = format_sample(&comparison.changed_power, |(key, old, new)| {
                format!("{} from {old} to {new}", self.people.brief_name(key))
            });
            warnings.push(format!("It changes the weight of votes: {changes}."));
        }
        if !comparison.parameters.is_empty() {
            let changes = comparison
                .parameters
                .iter()
                .map(|(name, old, new)| format!("{name} from {old} to {new}"));
            warnings.push(format!(
                "It changes the rules: {}.",
                join_with_more_count(changes.collect(), 0)
            ));
        }
        warnings.extend(
            comparison
                .founding
                .as_ref()
                .map(|founding| self.describe_genesis_differences(founding)),
        );

        if warnings.is_empty() {
            return vec![CardLine::Fact(
                "It adds no member, and keeps the weights of the votes and the rules.".to_owned(),
            )];
        }
        warnings.into_iter().map(Message::new).map(CardLine::Warning).collect()
    }

    fn describe_genesis_differences(self, founding: &GenesisDifferences) -> String {
        let mut facts = Vec::new();
        facts.extend(
            founding.few_founders.map(|count| format!("only {}", format_count(count, "member"))),
        );
        if founding.powers.count > 0 {
            facts.push(format_sample(&founding.powers, |(key, power)| {
                format!("power {power} for {}", self.people.brief_name(key))
            }));
        }
        facts.extend(founding.parameters.iter().map(|(name, value)| format!("{name} {value}")));

        format!(
            "It was founded with {}. Its founders can sign another history of the page with that at any time.",
            facts.join(", ")
        )
    }

    fn describe_record_differences(self, comparison: &SuccessorComparison) -> Vec<CardLine> {
        let mut lines = Vec::new();
        if comparison.is_renaming_invalid {
            lines.push(CardLine::Warning(
                "The old page's records do not fit under the new name.".into(),
            ));
        }
        if comparison.dropped_links.count > 0 {
            let names = format_sample(&comparison.dropped_links, ToString::to_string);
            lines.push(CardLine::Fact(format!(
                "These subpages are bound to the old name, and stay behind: {names}."
            )));
        }

        let records = &comparison.records;
        if records.count == 0 {
            lines.push(CardLine::Fact(format!(
                "It has the same records, at {}.",
                format_count(comparison.same_names, "name")
            )));
            return lines;
        }

        lines.push(CardLine::Warning(message!(
            "Its records differ at {}.",
            format_count(records.count, "name")
        )));
        let causes = [
            (
                false,
                "No vote on the new page explains these. Its author has changed them, or the old page has since:",
            ),
            (true, "The members of the new page have changed these by vote:"),
        ];
        for (is_voted, cause) in causes {
            let differences: Vec<&RecordDifference> =
                records.first.iter().filter(|difference| difference.is_voted == is_voted).collect();
            lines.extend((!differences.is_empty()).then(|| CardLine::Fact(cause.to_owned())));
            lines.extend(
                differences
                    .into_iter()
                    .flat_map(|difference| self.format_record_difference(difference)),
            );
        }
        lines.extend(describe_omitted_names(records));
        lines
    }

    /// The changes of the old page that are offered again, as changes of the successor.
    pub fn build_missed_changes_card(
        self,
        name: &Name,
        changes: &TruncatedList<RecordDifference>,
    ) -> SuccessorCard {
        let title =
            format!("Changes that the old page of {} has accepted since", display_domain(name));
        let mut lines = vec![CardLine::Fact(format!(
            "The new page lacks the changes of {}. They need a vote there.",
            format_count(changes.count, "name")
        ))];

        let limit = if self.is_complete { usize::MAX } else { RECORDS_SHOWN };
        let shown =
            TruncatedList { count: changes.count, ..TruncatedList::new(&changes.first, limit) };
        for change in &shown.first {
            let reversed = RecordDifference {
                old: change.new.clone(),
                new: change.old.clone(),
                ..(*change).clone()
            };
            lines.extend(self.format_record_difference(&reversed));
        }
        lines.extend(describe_omitted_names(&shown));

        SuccessorCard { title, lines }
    }

    /// The members of the chosen successor whom the old page no longer has.
    pub fn build_missed_removals_card(self, succession: &Succession) -> SuccessorCard {
        let title = format!(
            "Members that the old page of {} no longer has",
            display_domain(&succession.name)
        );
        let names = format_sample(&succession.missed_removals, |key| self.people.brief_name(key));
        let fact = format!(
            "The old page has removed these members or replaced their keys, and they still vote on the new page: {names}."
        );

        SuccessorCard { title, lines: vec![CardLine::Fact(fact)] }
    }

    fn format_record_difference(self, difference: &RecordDifference) -> Vec<CardLine> {
        let mut lines = diff_records(difference);
        if !self.is_complete {
            let more = lines.len().saturating_sub(RECORDS_SHOWN);
            lines = lines
                .into_iter()
                .take(RECORDS_SHOWN)
                .map(|line| truncate_with_length(line, RECORD_CHARS_SHOWN))
                .collect();
            lines.extend((more > 0).then(|| format!("and {more} more at {}", difference.owner)));
        }
        lines.into_iter().map(CardLine::Record).collect()
    }
}

/// The records that only the old page has, with `-`, and then the records that only the successor has, with `+`.
pub fn diff_records(difference: &RecordDifference) -> Vec<String> {
    let [old, new] = [&difference.old, &difference.new].map(|sets| -> BTreeSet<String> {
        format_records(&difference.owner, sets).into_iter().map(|(_, text)| text).collect()
    });

    let removed = old.difference(&new).map(|text| format!("- {text}"));
    removed.chain(new.difference(&old).map(|text| format!("+ {text}"))).collect()
}

fn describe_omitted_names<T>(names: &TruncatedList<T>) -> Option<CardLine> {
    let more = names.omitted_count();
    (more > 0).then(|| {
        CardLine::Fact(format!("And {more} more {}.", singular_or_plural(more, "name", "names")))
    })
}

fn describe_name_change(old_name: &Name, stored: &StoredSuccessor) -> Vec<CardLine> {
    let mut lines = Vec::new();
    let name = display_domain_ascii(&stored.name);

    if stored.name != *old_name {
        lines.push(CardLine::Warning(message!(
            "It has another name: it decides all names at and below {name}, in place of {}.",
            display_domain_ascii(old_name)
        )));
    }
    if stored.name != *old_name && (stored.name.is_root() || old_name.is_root()) {
        lines.push(CardLine::Warning(
            "A page cannot be renamed from or to the root, so you cannot switch to it.".into(),
        ));
    }
    if let Some(usage) = OutsideUse::for_name(&stored.name).filter(|_| stored.name != *old_name) {
        lines.push(CardLine::Warning(message!(
            "The name {name} {}. A switch would replace all {} at and below it on this machine.",
            usage.describe_use(),
            usage.describe_replaced_names()
        )));
    }
    if let Some(page) = stored.displaces {
        lines.push(CardLine::Warning(message!(
            "On this machine {name} comes from a third page, {}, which a switch would replace.",
            page.short()
        )));
    }
    lines
}

/// Tells a reader why she can follow a successor in one step, or why the page is split (G17).
fn describe_support(succession: &Succession, successor: &Successor) -> Option<CardLine> {
    let is_reader = !succession.is_member() || successor.leaves_user_out();
    if !is_reader || succession.switched_to == Some(successor.page) {
        return None;
    }

    let reasons =
        explain_support(&succession.hearing, succession.shares, successor.page, successor.power)
            .join(". ");
    Some(if succession.needs_replace_option(successor) {
        CardLine::Warning(message!("The club is split. {reasons}."))
    } else {
        CardLine::Fact(format!("{reasons}."))
    })
}

fn warn_of_light_copy(succession: &Succession, stored: &StoredSuccessor) -> CardLine {
    let unknown = if stored.comparison.is_some() { "records" } else { "members and records" };
    let fetch = step!(["djdns page follow {} --whole", quote_page_name(&succession.selector)] " fetches the whole page.");
    let warning =
        message!("Its {unknown} are not compared, because this machine has only a light copy");
    CardLine::Warning(warning.step(fetch).joined(". "))
}

fn describe_sealing_readiness(stored: &StoredSuccessor) -> CardLine {
    if let Some(warning) = warn_if_too_few_signers(stored) {
        return CardLine::Warning(message!(
            "{}. {}.",
            super::capitalize(&warning.fact),
            warning.remedy_text()
        ));
    }
    CardLine::Fact(match stored.height {
        0 => {
            super::capitalize(&describe_awaited_switches(
                stored.shares,
                stored.hosted_power,
                stored.quorum,
            )) + "."
        }
        _ => "Its members have made changes final on it.".to_owned(),
    })
}

/// The warning if the members who can sign do not reach the quorum of a successor.
pub fn warn_if_too_few_signers(stored: &StoredSuccessor) -> Option<Message> {
    warn_if_quorum_unreachable(stored.shares, stored.able_power, stored.quorum)
}

/// [`warn_if_too_few_signers`] for a page that is not founded yet.
pub fn warn_if_quorum_unreachable(
    shares: PowerShares,
    able_power: u64,
    quorum: u64,
) -> Option<Message> {
    (able_power < quorum).then(|| {
        message!(
            "the new page may be locked too, because too few of its members can sign";
            "It needs {}, and only {} had a machine of their own online lately. Loans do not carry over, so each lender has to \
             switch on a machine once",
            shares.describe_as_members(quorum),
            shares.describe_as_members(able_power)
        )
    })
}

fn describe_awaited_switches(shares: PowerShares, hosted: u64, quorum: u64) -> String {
    format!(
        "changes become final once {} have switched. So far: {}",
        shares.describe_as_members(quorum),
        shares.describe_as_members(hosted)
    )
}

fn format_sample<T>(sample: &TruncatedList<T>, describe: impl Fn(&T) -> String) -> String {
    join_with_more_count(sample.first.iter().map(describe).collect(), sample.omitted_count())
}

fn join_with_more_count(mut items: Vec<String>, more: usize) -> String {
    items.extend((more > 0).then(|| format!("and {more} more")));
    items.join(", ")
}

/// The command that switches to a successor.
pub fn switch_command(succession: &Succession, successor: &Successor) -> String {
    let replace = if succession.needs_replace_option(successor) { " --replace" } else { "" };
    format!(
        "djdns page switch {} {}{replace}",
        quote_page_name(&succession.selector),
        successor.page.short()
    )
}

/// The text of a notice.
pub(crate) fn describe_event(event: SuccessorEvent) -> &'static str {
    match event {
        SuccessorEvent::Offered => {
            "Members want to renew the club with a new page. Compare it with the old page, and decide, in `djdns inbox`."
        }
        SuccessorEvent::LeftOut => {
            "Members want to renew the club with a new page that leaves you out. `djdns inbox` shows who endorses it."
        }
    }
}

impl RenewalProblem {
    pub fn message(&self) -> Message {
        let name = display_domain(&self.name);
        let page = quote_page_name(&self.selector);

        let compare = |lead: &str| step!("{lead}: "["djdns page successors {page}"]);

        match &self.state {
            RenewalState::Offered(1) => {
                message!("members have renewed {name}, and the new page waits for your approval")
                    .step(step!("Compare it with the old page, and switch: " ["djdns page switch {page}"]))
            }
            RenewalState::Offered(count) => {
                message!("members endorse {count} rival pages as the renewal of {name}").step(compare("Compare them"))
            }
            RenewalState::LeftOut => message!(
                "members endorse a new page for {name} that leaves you out";
                "This machine stays on the old page"
            )
            .step(compare("See who endorses the new page"))
            .joined(". ")
            .step(step!("Once most of the club has moved, " ["djdns status"] " shows how you ask to come back")),
            RenewalState::LeftBehind(successor) => {
                message!("members endorse a new page for {name} that leaves you out").step(step!(
                    "To see it, follow it and ask to come back: " ["djdns page switch {page} {} --rejoin", successor.short()]
                ))
            }
            RenewalState::Deserted => message!(
                "most members of {name} have moved to a new page, so changes of the old page do not become final";
                "You have declined the new page"
            )
            .step(compare("To look at it again"))
            .joined(". "),
            RenewalState::EqualRival(rival) => {
                message!("another member has renewed {name} in the same way, and all machines offer that page")
                    .step(step!("Switch to it: " ["djdns page switch {page} {}", rival.short()]))
            }
            RenewalState::StrongerRival => {
                message!("more members endorse another new page for {name} than the page that you switched to")
                    .step(compare("Compare them"))
            }
            RenewalState::NotEndorsed => {
                message!("the other members of {name} do not see that you have switched to its new page")
                    .step(step!("Sign your endorsement: " ["djdns page switch {page}"]))
            }
            RenewalState::TooFewSwitched { successor, shares, hosted, quorum } => message!(
                "the new page of {} waits for more members", display_domain(successor);
                "Its {}", describe_awaited_switches(*shares, *hosted, *quorum)
            )
            .step(step!("Each member approves it in " ["djdns inbox"] ", or under Votes in the console"))
            .step(step!("If they do not follow, take it back: " ["djdns page switch {page} --back"])),
            RenewalState::MissedChanges(count) => {
                message!("the old page of {name} has changed {}, and the new page has not", format_count(*count, "name"))
                    .step(compare("See the changes, and propose or dismiss them"))
            }
            RenewalState::MissedRemovals(count) => {
                message!("the new page of {name} has {} that the old page no longer has", format_count(*count, "member"))
                    .step(compare("See who, and propose the removal or dismiss it"))
            }
        }
    }
}
