//! Describes proposals and petitions in the protocol's terms, for tables, JSON and the library.
//!
//! [`super::review`] has the everyday sentences.

use std::fmt;

use djdns_base::{
    time::lasted,
    util::{
        people::{DisplayNames, DisplayWithNames, display_unnamed},
        plural::singular_or_plural,
    },
};
use djdns_governance::{State, ballot::Choice};

use super::{change::diff::lines_to_strings, quorum};
use crate::{
    fate::{Fate, FateDetails, VotesNeeded},
    inbox::Inbox,
    petition::{Petition, PetitionList, PetitionPurpose},
    proposal::{Batch, FinalityDelay, Proposal, ProposalList, ProposalState},
};

/// A choice, as it is typed and shown.
pub fn choice_label(choice: Choice) -> &'static str {
    match choice {
        Choice::Approve => "approve",
        Choice::Reject => "reject",
        Choice::Withdraw => "withdraw",
    }
}

/// The state of a proposal in messages. People read `final` for what the protocol calls sealed.
pub fn state_label(state: ProposalState) -> &'static str {
    if state == ProposalState::Sealed { "final" } else { state.as_str() }
}

/// "1999 open, 1 ratified".
pub fn format_state_counts(batch: &Batch) -> String {
    let counts = batch
        .states
        .iter()
        .map(|(proposal_state, count)| format!("{count} {}", state_label(*proposal_state)));
    counts.collect::<Vec<_>>().join(", ")
}

display_unnamed!(FateDetails);

impl DisplayWithNames for FateDetails {
    fn fmt_with_names(&self, f: &mut fmt::Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        let FateDetails { fate, needed, other, is_tie, shortfall } = self;
        match fate {
            Fate::Pending(State::Open) => write!(f, "{needed}"),
            Fate::Withdrawn => {
                write!(f, "its author withdrew it. It reopens as soon as a participant approves it")
            }
            Fate::Pending(State::Ratified) => {
                match other {
                    None => write!(f, "served, not final ")?,
                    Some(by) => {
                        write!(f, "{} is served in its place; neither is final ", by.short())?;
                    }
                }
                match shortfall {
                    None => write!(f, "yet"),
                    Some(shortfall) => {
                        write!(f, "until {}", quorum::describe_quorum_condition(shortfall))
                    }
                }
            }
            Fate::Pending(State::Passed) => match shortfall {
                None => write!(f, "accepted, takes effect when it is final"),
                Some(shortfall) => write!(
                    f,
                    "accepted, does not take effect until {}",
                    quorum::describe_quorum_condition(shortfall)
                ),
            },
            Fate::Pending(State::Outvoted(by)) => write!(
                f,
                "{} changes the same name and {}. Propose this change again to apply it on top of that change",
                by.short(),
                if *is_tie { "has as much power and the smaller id" } else { "has more power" }
            ),
            Fate::Pending(State::Defeated) => write!(f, "it can no longer get enough approval"),
            Fate::Pending(State::Waiting) => match other {
                Some(parent) => {
                    write!(f, "this proposal builds on {}, which is not in effect", parent.short())
                }
                None => write!(
                    f,
                    "this proposal builds on an earlier change that has not arrived here yet"
                ),
            },
            Fate::Pending(State::Displaced(by)) => {
                write!(f, "its author replaced it with {}", by.short())
            }
            Fate::Pending(State::Faulty(fault)) => fault.fmt_with_names(f, people),
            Fate::Ended(outcome) => write!(f, "{outcome}"),
            Fate::Unknown => write!(f, "this node does not know how it has ended"),
        }
    }
}

impl fmt::Display for VotesNeeded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            VotesNeeded::Any(n) => {
                write!(f, "{n} more {} needed", singular_or_plural(n, "vote is", "votes are"))
            }
            VotesNeeded::Strongest(n) => write!(f, "at least {}", VotesNeeded::Any(n)),
            VotesNeeded::Unknown => write!(f, "more votes are needed"),
            VotesNeeded::Lent => write!(
                f,
                "more votes are needed; how many depends on who votes, since some votes are lent"
            ),
            VotesNeeded::Rejected => write!(
                f,
                "too few votes remain; a participant who rejected it must approve it instead"
            ),
        }
    }
}

display_unnamed!(FinalityDelay);

impl DisplayWithNames for FinalityDelay {
    fn fmt_with_names(&self, f: &mut fmt::Formatter<'_>, people: &DisplayNames) -> fmt::Result {
        match self {
            FinalityDelay::Unhosted => {
                write!(f, "final once the new members have finished joining")
            }
            FinalityDelay::Obstacle(obstacle) => {
                f.write_str(&quorum::describe_obstacle(obstacle, people).to_text())
            }
            FinalityDelay::NotDue(seconds) => write!(f, "final in {}", lasted(*seconds)),
            FinalityDelay::Recalling => write!(
                f,
                "this node has just started, and is recovering its earlier votes from peers before it signs"
            ),
            FinalityDelay::Imminent => write!(f, "final within seconds"),
            FinalityDelay::Sealing(problem) => problem.fmt_with_names(f, people),
        }
    }
}

impl fmt::Display for PetitionPurpose {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PetitionPurpose::Records(subject) => write!(f, "{subject}"),
            PetitionPurpose::Join(name) if name.is_empty() => write!(f, "join"),
            PetitionPurpose::Join(name) => write!(f, "join as {name}"),
            PetitionPurpose::ReplaceKey => write!(f, "replace a lost key"),
        }
    }
}

impl Proposal {
    /// How the change would make seals harder.
    #[doc(hidden)]
    pub fn warning_text(&self, people: &DisplayNames) -> Option<String> {
        self.quorum_warning
            .as_ref()
            .map(|warning| quorum::describe_quorum_warning(warning, people).to_text())
    }

    /// Fills in the fields that are not sent.
    fn fill_text_fields(&mut self) {
        self.name = self.subject.owner().map(ToString::to_string);
        self.summary = self.subject.to_string();
        self.diff = lines_to_strings(self.lines.clone());
        self.reason = self.cause.to_string();
        self.conflicts = self.rivals.iter().map(|rival| rival.id).collect();
        self.warning = self.warning_text(&DisplayNames::unnamed());
    }
}

impl Petition {
    /// Fills in the fields that are not sent.
    fn fill_text_fields(&mut self) {
        (self.summary, self.diff) =
            (self.summarize_request(), lines_to_strings(self.lines.clone()));
    }

    /// The request in one line, as JSON has it.
    pub(crate) fn summarize_request(&self) -> String {
        self.append_other_parts(self.purpose.to_string())
    }

    /// Completes the words about the first name of the request.
    pub(super) fn append_other_parts(&self, first: String) -> String {
        let purpose = match self.parts.len().saturating_sub(1) {
            0 => first,
            more => format!(
                "{first}, and change {more} more {}",
                singular_or_plural(more, "name", "names")
            ),
        };
        if self.is_whole { purpose } else { purpose + " (incomplete)" }
    }

    #[doc(hidden)]
    pub fn with_text_fields(mut self) -> Petition {
        self.fill_text_fields();
        self
    }
}

impl ProposalList {
    #[doc(hidden)]
    pub fn with_text_fields(mut self) -> ProposalList {
        self.proposals.iter_mut().for_each(Proposal::fill_text_fields);
        self
    }
}

impl PetitionList {
    #[doc(hidden)]
    pub fn with_text_fields(mut self) -> PetitionList {
        self.petitions.iter_mut().for_each(Petition::fill_text_fields);
        self
    }
}

impl Inbox {
    #[doc(hidden)]
    pub fn with_text_fields(mut self) -> Inbox {
        for page in &mut self.pages {
            page.proposals.iter_mut().for_each(Proposal::fill_text_fields);
            page.petitions.iter_mut().for_each(Petition::fill_text_fields);
        }
        self
    }
}
