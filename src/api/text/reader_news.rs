//! Describes the successors of a page for its readers, and for the voters of its parent (G17).

use djdns_base::{
    id::Id,
    util::{
        message::{Message, Step, step},
        plural::{format_count, join_displayed},
    },
};
use djdns_page::name::Name;

use super::{capitalize, display_domain, display_page_name, shell_word::quote_page_name};
use crate::{
    reader_news::{
        DifferenceCounts, MemberActivity, NotOfferedReason, ReplacedPage, SuccessorCandidate,
        SuccessorNews, SuccessorSupport,
    },
    sentence::DescriptionNote,
    shares::PowerShares,
};

/// What has happened, in one line.
pub fn headline(news: &SuccessorNews) -> String {
    let page = display_page_name(&news.name);
    let endorsers = news
        .shares
        .describe_as_members(news.successors.first().map_or(0, |strongest| strongest.power));

    match news.successors.len() {
        _ if news.is_successor_offered() => {
            format!("{page} has a successor, endorsed by {endorsers}")
        }
        0 | 1 => format!("{page} is split: a successor is endorsed by {endorsers}"),
        count => format!("{page} is split: its members endorse {count} different successors"),
    }
}

/// Why the strongest successor is offered or not, and how each successor differs. Each line is a sentence without its period.
pub(crate) fn describe_successors(news: &SuccessorNews) -> Vec<String> {
    let Some(strongest) = news.successors.first() else { return Vec::new() };
    let mut lines = explain_support(&news.hearing, news.shares, strongest.page, strongest.power);

    if news.successors.len() == 1 {
        lines.push(format!("The successor {}", describe_differences(&news.name, strongest)));
    } else {
        lines.extend(
            news.successors.iter().map(|candidate| describe_rival_successor(news, candidate)),
        );
    }
    lines
}

/// The problem in `status`.
pub(crate) fn message(news: &SuccessorNews) -> Message {
    Message::new(headline(news))
        .cause(describe_successors(news).join("\n"))
        .cause("This machine still uses the old page")
        .step(suggest_next_step(news))
        .joined(". ")
}

/// The text of a notice.
pub(crate) fn notice_text(news: &SuccessorNews) -> String {
    let sentences = [headline(news)]
        .into_iter()
        .chain(describe_successors(news))
        .chain([suggest_next_step(news).to_text()]);
    join_displayed(sentences, ". ")
}

/// Only a successor without surprises is suggested before the reader has seen the comparison.
fn suggest_next_step(news: &SuccessorNews) -> Step {
    let page = quote_page_name(&news.selector);
    let is_plain = |candidate: &&SuccessorCandidate| {
        let is_same =
            |(name, found): &(Name, DifferenceCounts)| *name == news.name && !found.has_changes();
        news.is_successor_offered() && candidate.compared.as_ref().is_some_and(is_same)
    };

    match news.successors.first().filter(is_plain) {
        Some(offered) => step!("To follow: " ["djdns page switch {page} {}", offered.page.short()]),
        None => compare_successors(news),
    }
}

pub(crate) fn compare_successors(news: &SuccessorNews) -> Step {
    step!("To compare and decide: " ["djdns page successors {}", quote_page_name(&news.selector)])
}

/// Why a successor whose endorsers hold this power is offered to a reader, or is not. Each line is a sentence without its period.
pub(crate) fn explain_support(
    hearing: &MemberActivity,
    shares: PowerShares,
    successor: Id,
    power: u64,
) -> Vec<String> {
    let support = hearing.classify_support(successor, power);
    let heard = capitalize(&shares.describe_as_members(hearing.heard_power));
    let reason = match support {
        SuccessorSupport::Quorum => "The endorsers have enough votes for any change of the old page".to_owned(),
        SuccessorSupport::Remaining => format!(
            "The old page has lacked a quorum for a week. {heard} are still heard, and the endorsers are most of them"
        ),
        SuccessorSupport::Split(NotOfferedReason::NoMajority) => {
            format!("{heard} are still heard, and the endorsers are no majority of them")
        }
        SuccessorSupport::Split(NotOfferedReason::RecentQuorum) => {
            "The other members may still return: this machine has not seen the old page lack a quorum for a week".to_owned()
        }
        SuccessorSupport::Split(NotOfferedReason::Searching) => {
            "This machine has not searched long enough for the other members. Keep djdns running for ten minutes".to_owned()
        }
        SuccessorSupport::Few => "The endorsers have too few votes to change a name of the old page".to_owned(),
    };

    let mut lines = vec![reason];
    let borrowed = hearing.borrowed_power(successor);
    if borrowed > 0 && matches!(support, SuccessorSupport::Remaining | SuccessorSupport::Split(_)) {
        lines.push(format!(
            "The seats of {} are lent to the endorsers, and count for them",
            shares.describe_as_members(borrowed)
        ));
    }
    if !hearing.has_contact && support != SuccessorSupport::Quorum {
        lines.push(
            "This machine has no contact with the old page now, so that may be out of date"
                .to_owned(),
        );
    }
    lines
}

fn describe_rival_successor(news: &SuccessorNews, candidate: &SuccessorCandidate) -> String {
    format!(
        "The successor {} is endorsed by {}, and {}",
        candidate.page.short(),
        news.shares.describe_as_members(candidate.power),
        describe_differences(&news.name, candidate)
    )
}

/// The predicate of a sentence about a successor.
fn describe_differences(old: &Name, candidate: &SuccessorCandidate) -> String {
    let Some((name, found)) = &candidate.compared else {
        return "is not compared with the old page yet".to_owned();
    };
    let renamed =
        if name == old { String::new() } else { format!("is named {} and ", display_domain(name)) };
    let unknown =
        if found.records.is_none() { " (a light copy cannot compare records)" } else { "" };

    let comparison = match (found.has_changes(), found.records) {
        (true, _) => format!("differs from the old page: {}", format_difference_counts(found)),
        (false, Some(_)) => "has the same records and rules, and no new member".to_owned(),
        (false, None) => "has the same rules, and no new member".to_owned(),
    };
    format!("{renamed}{comparison}{unknown}")
}

fn format_difference_counts(found: &DifferenceCounts) -> String {
    let kinds = [
        (found.records.unwrap_or(0), "changed name"),
        (found.added, "added member"),
        (found.changed_power, "changed voting weight"),
        (found.parameters, "changed rule"),
    ];
    let present = kinds.into_iter().filter(|(count, _)| *count > 0);
    let founding = found
        .has_other_founding
        .then(|| "other voting weights or rules at its founding".to_owned());

    join_displayed(present.map(|(count, noun)| format_count(count, noun)).chain(founding), ", ")
}

/// Tells the voters of a parent page who endorses the page `new` in place of the linked page.
pub(crate) fn describe_link_endorsers(replaced: &ReplacedPage, new: Id) -> DescriptionNote {
    let old = replaced.page.short();
    let warning = |text: String| DescriptionNote { text: text.into(), is_warning: true };
    let Some(news) = &replaced.endorsements else {
        return warning(format!(
            "This machine has not found the linked page {old}, and cannot tell whether its members endorse the new page."
        ));
    };

    let rivals = news
        .successors
        .iter()
        .filter(|candidate| candidate.page != new)
        .map(|candidate| describe_rival_successor(news, candidate));
    let Some(candidate) = news.successors.iter().find(|candidate| candidate.page == new) else {
        let first = format!("No member of the linked page {old} is known to endorse the new page");
        return warning(join_displayed([first].into_iter().chain(rivals), ". ") + ".");
    };

    let endorsers = news.shares.describe_as_members(candidate.power);
    let mut lines =
        vec![format!("The new page is endorsed by {endorsers} of the linked page {old}")];
    lines.extend(explain_support(&news.hearing, news.shares, new, candidate.power));
    lines.push(format!("The new page {}", describe_differences(&news.name, candidate)));
    lines.extend(rivals);

    let is_same = candidate.compared.as_ref().is_some_and(|(_, found)| !found.has_changes());
    let is_warning = !is_same || !news.support_for(candidate).is_offered();
    DescriptionNote { text: (lines.join(". ") + ".").into(), is_warning }
}

#[cfg(test)]
mod tests {
    use djdns_page::genesis::Parameters;

    use super::*;

    /// A page of twelve whose members are all heard.
    fn news(successors: &[(u64, DifferenceCounts)]) -> SuccessorNews {
        let name = Name::parse("club").unwrap();
        let candidate = |&(power, found): &(u64, DifferenceCounts)| SuccessorCandidate {
            page: Id::ZERO,
            power,
            compared: Some((name.clone(), found)),
        };

        SuccessorNews {
            page: Id::ZERO,
            name: name.clone(),
            selector: name.to_string(),
            shares: PowerShares::of([1; 12]),
            hearing: MemberActivity::unknown(12, &Parameters::default()),
            successors: successors.iter().map(candidate).collect(),
        }
    }

    #[test]
    fn only_an_unchanged_offer_suggests_the_step() {
        let same = DifferenceCounts { records: Some(0), ..DifferenceCounts::default() };
        let added = DifferenceCounts { added: 1, ..same };
        let text = |successors: &[(u64, DifferenceCounts)]| notice_text(&news(successors));

        assert!(text(&[(9, same)]).ends_with("To follow: `djdns page switch club 00000000`"));
        assert!(
            text(&[(9, added)]).contains("differs from the old page: 1 added member. To compare")
        );
        assert!(text(&[(4, same)]).starts_with("club is split"));
        assert!(!text(&[(4, same), (4, same)]).contains("page switch"));
    }
}
