//! Says where lent votes go, and why they are not cast (G7).

use djdns_base::{
    key::PublicKey,
    time::lasted,
    util::{
        message::{Message, Step, message, step},
        people::DisplayNames,
        plural::{format_percent, singular_or_plural},
    },
};
use djdns_governance::limits::{BASIS_POINTS, LENDING_HOPS_MAX};
use djdns_page::name::Name;

use super::{
    display_domain,
    plain_text::join_lines,
    sentence::{format_number_with_noun, words},
    shell_word::quote_page_name,
};
use crate::{
    absence::LockRisk,
    limits::LOAN_NAMES_MAX,
    problem::steps::{RemedyPlace, RemedyStep},
    review::{LentVote, VoterGroup},
    sentence::{RichText, SentencePart},
    text::sentence::ReaderContext,
    vote_flow::{
        DelegatedVotes, LoanFault, LoanSummary, OutgoingLoan, VoteDistribution, VoteFlowEvent,
    },
};

fn person_text(key: &PublicKey) -> RichText {
    SentencePart::Person(*key).into()
}

/// A share in basis points that is not zero, but may have been rounded down to zero.
pub fn format_share(basis_points: impl Into<u32>) -> String {
    match basis_points.into() {
        0 => "less than 0.01 %".to_owned(),
        share => format_percent(share),
    }
}

impl LoanSummary {
    /// What each of the reader's keys lends and carries.
    pub fn summaries(&self) -> Vec<RichText> {
        let loans = self.loans.iter().map(|loan| loan.summary(&self.page, self.is_asked));
        loans.chain(self.carried.iter().map(|carried| carried.summary(&self.page))).collect()
    }
}

impl OutgoingLoan {
    fn summary(&self, page: &Name, is_asked: bool) -> RichText {
        let mut text =
            words![SentencePart::Possessive(self.lender), " vote on ", display_domain(page)];
        let ends = self.ends.iter().map(|(voter, part)| match *part {
            BASIS_POINTS => person_text(voter),
            part => words![person_text(voter), format!(" ({})", format_share(part))],
        });
        if self.ends.is_empty() {
            return text.and(" is lent, but reaches no member who votes.");
        }

        text = words![text, " ends up with ", RichText::list(ends, self.more_ends, "and")];
        if !self.through.is_empty() {
            text = words![
                text,
                ", through ",
                RichText::list(self.through.iter().map(person_text), 0, "and")
            ];
        }
        text = text.and(".");

        if self.abstains > 0 {
            text = text.and(format!(" {} of it abstains.", format_percent(self.abstains)));
        }
        if let Some(until) = self.until {
            text = words![
                text,
                " The loan ends with the first final change after ",
                SentencePart::Time(until),
                "."
            ];
        }
        if !is_asked {
            text = text.and(" You are not asked to vote, but you still can.");
        }
        text
    }
}

impl DelegatedVotes {
    fn summary(&self, page: &Name) -> RichText {
        let named = self.loans.iter().take(LOAN_NAMES_MAX).map(|loan| person_text(&loan.lender));
        let lenders = RichText::list(named, self.lenders.saturating_sub(LOAN_NAMES_MAX), "and");
        let passes_on = if self.passes_on { " They are passed on with it." } else { "" };

        words![
            SentencePart::Possessive(self.delegate),
            format!(
                " vote on {} carries {} of all votes,",
                display_domain(page),
                format_share(self.share)
            ),
            " with the votes lent by ",
            lenders,
            ".",
            passes_on
        ]
    }
}

impl LoanFault {
    /// A clause without a full stop.
    pub fn to_clause(&self, people: &DisplayNames) -> String {
        match self {
            LoanFault::Circle { members, more } => {
                let members = RichText::list(members.iter().map(person_text), *more, "and");
                words![members, " lend their votes in a circle"].line(ReaderContext::new(people))
            }
            LoanFault::TooManyHops => format!("it is passed on more than {LENDING_HOPS_MAX} times"),
            LoanFault::Departed(key) => {
                format!("the delegate {} is no longer a member", people.person(key))
            }
            LoanFault::Unseen(key, time) => format!(
                "the delegate {} has not been seen for {}",
                people.person(key),
                lasted(time.as_secs())
            ),
            LoanFault::NotVoting(key, time) => format!(
                "the delegate {} has not voted on a proposal that has waited for {}",
                people.person(key),
                lasted(time.as_secs())
            ),
        }
    }

    /// The message for a lender whose vote has this fault.
    pub fn message(&self, page: &Name, people: &DisplayNames) -> Message {
        let take_back =
            step!("Take it back with " ["djdns delegate {} --back", quote_page_name(page)]);
        let move_seat = matches!(self, LoanFault::Unseen(..))
            .then(|| step!("If your seat is lent too, " ["djdns status"] " says how to move it"));

        message!(
            "your lent vote on {} may not be cast: {}",
            display_domain(page),
            self.to_clause(people)
        )
        .step(take_back.action(RemedyStep::TakeLoanBack { page: page.to_string() }))
        .step(
            Step::from("lend it to another member").action(RemedyPlace::Lending(page.to_string())),
        )
        .joined(", or ")
        .step(move_seat)
    }
}

impl VoteFlowEvent {
    /// The text of a notice.
    pub(crate) fn notice_text(&self, page: &Name, people: &DisplayNames) -> String {
        let message = match self {
            VoteFlowEvent::Lent { loan, carried } => {
                let part = match loan.share {
                    BASIS_POINTS => String::new(),
                    part => format!("{} of ", format_percent(part)),
                };
                return format!(
                    "{} has lent you {part}their vote. Your vote now carries {} of all votes.",
                    people.person(&loan.lender),
                    format_share(*carried)
                );
            }
            VoteFlowEvent::Fault(fault) => fault.message(page, people),
            VoteFlowEvent::Lock(warning) => warning.message(page, people),
            VoteFlowEvent::Silence(voters) => voters.message(page, people),
        };

        // A page's name keeps its case.
        let line = join_lines(&message.to_text());
        let begins_with_name = matches!(self, VoteFlowEvent::Lock(warning) if matches!(warning.risk, LockRisk::Growing | LockRisk::NextAbsence));
        if begins_with_name { line } else { super::capitalize(&line) }
    }
}

impl LentVote {
    /// "Your lent vote: 60 % agreed through ben, 40 % not cast."
    pub fn describe(&self) -> RichText {
        let cast = |(part, voters): &(u16, VoterGroup), verb: &str| {
            let part =
                if *part == BASIS_POINTS { String::new() } else { format_share(*part) + " " };
            words![part, verb, " through ", voters.format_names("and")]
        };

        let mut parts = Vec::new();
        if !self.agreed.1.is_empty() {
            parts.push(cast(&self.agreed, "agreed"));
        }
        if !self.against.1.is_empty() {
            parts.push(cast(&self.against, "against"));
        }
        match self.uncast {
            0 => {}
            BASIS_POINTS => parts.push("not cast".into()),
            part => parts.push(format!("{} not cast", format_percent(part)).into()),
        }

        let parts = RichText::list(parts, 0, "and");
        words![SentencePart::Possessive(self.lender), " lent vote: ", parts, "."]
    }
}

impl VoteDistribution {
    /// How many members lend, and what a change needs.
    pub fn summary(&self) -> String {
        format!(
            "{} of {} {}. A change of names needs {} of all votes, and a change of members {}.",
            self.lenders,
            format_number_with_noun(self.members, "member"),
            singular_or_plural(self.lenders, "lends the vote", "lend their votes"),
            format_percent(self.names_need),
            format_percent(self.members_need)
        )
    }
}
