//! Says what undoing a proposal does, or why that is impossible.

use djdns_base::util::{
    message::{Message, Step, message, step},
    plural::singular_or_plural,
};
use djdns_page::record::RecordType;

use super::{
    sentence::{format_number_with_noun, words},
    shell_word::quote_page_name,
};
use crate::{
    change::{ChangeContent, EntryEffect, OperationEffect, WithdrawalKind},
    sentence::{ChangeReview, RichText, SentencePart},
    undo::{UndoBlocker, UndoCandidate, UndoStep},
};

/// The message for a user without a proposal.
pub const NO_PROPOSAL_MESSAGE: &str = "You have no proposal to undo";

impl UndoCandidate {
    /// "Your latest proposal in ourclub is to …".
    pub fn subject(&self) -> RichText {
        self.subject_after("Your latest proposal".into())
    }

    /// "ann's proposal 1f2e3d4c in ourclub is to …".
    pub fn subject_by_id(&self) -> RichText {
        let noun = ChangeReview::of(self.proposal.clone()).noun_phrase();
        self.subject_after(words![noun, self.proposal.shown_id().short()])
    }

    fn subject_after(&self, noun: RichText) -> RichText {
        let is_open = matches!(self.step, UndoStep::Withdraw | UndoStep::VoteAgainst);
        let club = super::display_page_name(&self.proposal.page.name);
        let verb = if is_open { "is" } else { "was" };
        let place = if club.is_empty() {
            RichText::default()
        } else {
            words![" in ", SentencePart::Name(club)]
        };
        let aim = ChangeReview::of(self.proposal.clone()).description.aim();
        words![noun, place, " ", verb, " ", aim, "."]
    }

    /// The effect of undoing it, or why that is impossible.
    pub fn plan(&self) -> RichText {
        words![self.describe_step(), self.describe_effect_on_shares()]
    }

    /// A further sentence, if the proposal adds or removes the name of a service.
    fn describe_effect_on_shares(&self) -> &'static str {
        let ChangeContent::Operations(operations) = &self.proposal.content else { return "" };
        let mut adds = false;
        let mut removes = false;
        for effect in &operations.listed {
            let OperationEffect::Entry(EntryEffect { entry, .. }) = effect else { continue };
            let before = entry.known_before().get(RecordType::SERVICE);
            let after = entry.after.get(RecordType::SERVICE);
            adds |= after.is_some() && before.is_none();
            removes |= before.is_some() && after.is_none();
        }

        match (&self.step, adds, removes) {
            (UndoStep::Impossible(_), ..) => "",
            (_, true, false) => " If the service is yours, it is no longer shared from then on.",
            (_, false, true) => {
                " It shares nothing again: a service that has ended stays closed until its owner shares it."
            }
            _ => "",
        }
    }

    fn describe_step(&self) -> RichText {
        match &self.step {
            UndoStep::Withdraw => "It is still open. Undoing takes it back, and no one is asked to vote on it.".into(),
            UndoStep::VoteAgainst => "It is still open, and other members have voted yes, so it cannot be withdrawn. \
                                      Undoing changes your vote to no, and tells them that you take it back."
                .into(),
            UndoStep::Revert { kept } => {
                let plan = "It has passed. Undoing proposes to restore what was there before, which needs votes like any change.";
                let stays = singular_or_plural(*kept, "was changed again since, and keeps", "were changed again since, and keep");
                let kept = (*kept > 0).then(|| format!(" {} {stays} the later change.", format_number_with_noun(*kept, "name")));
                words![plan, kept.unwrap_or_default()]
            }
            UndoStep::Impossible(hindrance) => match hindrance {
                UndoBlocker::NeverPassed => "It did not pass, so there is nothing to undo.".into(),
                UndoBlocker::AlreadyUndone => "It has already been undone.".into(),
                UndoBlocker::ChangedSince(_) => "It cannot be undone, because a later proposal has changed the same names.".into(),
                UndoBlocker::HistoryMissing => "It cannot be undone here, because this machine lacks the club's earlier history.".into(),
                UndoBlocker::Admitted(key) => {
                    words!["It has passed. An admission is not undone: propose to remove ", SentencePart::for_person(*key), " instead."]
                }
                UndoBlocker::Removed(key) => {
                    words!["It has passed. To come back, ", SentencePart::for_person(*key), " has to join again with an invitation."]
                }
                UndoBlocker::NotNames => "It has passed. Only changes of names, sites and music are undone: propose the opposite change instead.".into(),
            },
        }
    }

    /// Why the user cannot take a proposal back that has not passed, with what she can do instead. `is_own`: she is its author.
    pub fn obstacle(&self, is_own: bool) -> Option<Message> {
        let is_open = matches!(self.step, UndoStep::Withdraw | UndoStep::VoteAgainst);
        if !is_open && self.step != UndoStep::Impossible(UndoBlocker::NeverPassed) {
            return None;
        }

        let id = self.proposal.shown_id().short();
        let club = quote_page_name(&self.proposal.page.name);
        match self.proposal.withdrawal {
            Some(WithdrawalKind::Replaced) => Some(
                message!("Its author has replaced it by a correction.")
                    .step(step!(["djdns proposals {club}"] " shows the open proposals")),
            ),
            Some(WithdrawalKind::TakenBack) if is_own => {
                Some(message!("You have already taken it back."))
            }
            Some(WithdrawalKind::TakenBack) if self.proposal.votes.is_some() => Some(
                message!("Its author has already taken it back.")
                    .step(step!("To vote against it: "["djdns vote {id} --reject"])),
            ),
            _ if is_open && !is_own => Some(
                message!("It is still open, and only its author can take it back.")
                    .step(step!("To vote against it: "["djdns vote {id} --reject"]))
                    .step(step!("To take back your vote: "["djdns vote {id} --withdraw"]))
                    .joined(". "),
            ),
            _ => None,
        }
    }

    /// The command that helps if undoing is impossible, in a sentence.
    pub fn remedy(&self) -> Option<Step> {
        let UndoStep::Impossible(hindrance) = &self.step else { return None };
        let club = quote_page_name(&self.proposal.page.name);
        let id = self.proposal.shown_id().short();
        Some(match hindrance {
            UndoBlocker::NeverPassed | UndoBlocker::AlreadyUndone => return None,
            UndoBlocker::ChangedSince(Some(later)) => {
                step!(
                    ("That proposal is {}, which ", later.short())
                    ["djdns proposals {}", later.short()]
                    " shows. "
                    ["djdns set"]
                    " makes a new change"
                )
            }
            UndoBlocker::ChangedSince(None) | UndoBlocker::HistoryMissing => {
                step!(["djdns page history {club}"] " shows the changes, and " ["djdns set"] " makes a new change")
            }
            UndoBlocker::Admitted(_) => step!(["djdns people {club} remove NAME"] " proposes that"),
            UndoBlocker::Removed(_) => step!(["djdns invite {club}"] " prints an invitation"),
            UndoBlocker::NotNames => {
                step!(["djdns propose {club} revert {id}"] " shows the command for that")
            }
        })
    }
}

impl UndoBlocker {
    /// Why the console's History cannot undo a change. `later` names the changes that came after it.
    pub fn explain_for_final_change(&self, later: Option<&str>) -> String {
        match self {
            UndoBlocker::NeverPassed => "This change did not take effect, so there is nothing to undo.".into(),
            UndoBlocker::AlreadyUndone => "This change has already been undone.".into(),
            UndoBlocker::ChangedSince(_) => format!(
                "This change cannot be undone, because the same records were changed again.\n\
                 Undo {} first, or make a new change under Names.",
                later.unwrap_or("the later change")
            ),
            UndoBlocker::HistoryMissing => {
                "This change cannot be undone here, because this machine lacks the earlier records.\n\
                 Undo it on another member's machine, or make a new change under Names."
                    .into()
            }
            UndoBlocker::Admitted(_) | UndoBlocker::Removed(_) | UndoBlocker::NotNames => {
                "Only changes of names, sites and music can be undone.\nPropose the opposite change instead.".into()
            }
        }
    }
}

impl UndoStep {
    /// The step as an order, for a button or a question. `None` if there is no step.
    pub fn action(&self) -> Option<&'static str> {
        match self {
            UndoStep::Withdraw => Some("Take it back"),
            UndoStep::VoteAgainst => Some("Vote no"),
            UndoStep::Revert { .. } => Some("Propose to undo it"),
            UndoStep::Impossible(_) => None,
        }
    }

    /// The step as a word, for JSON and forms.
    pub fn word(&self) -> &'static str {
        match self {
            UndoStep::Withdraw => "withdraw",
            UndoStep::VoteAgainst => "reject",
            UndoStep::Revert { .. } => "revert",
            UndoStep::Impossible(_) => "impossible",
        }
    }
}
