//! Tells a member about the successors of her pages, and offers the old page's later changes again (G16).

use djdns_api::{
    absence::LockRemedy,
    control::calls,
    error::successor::SuccessorError,
    news::{ClubNews, NewsItem, NewsKind},
    problem::{
        InternalProblem, OtherProblem, Problem, ProblemKind,
        renewal::{RenewalProblem, RenewalState},
    },
    successors::{
        RecordDifference, Succession, Successor, SuccessorDetailLevel, SuccessorEvent,
        TruncatedList,
    },
};
use djdns_base::id::Id;

use crate::{
    Client, ProposeOptions, Result, participant,
    propose::{
        batch::ProposedBatch,
        diff::EntryDiff,
        entry,
        plan::{EditPlan, NameEdit},
    },
};

impl Client {
    /// The pages on which a successor or a missed change waits for the user.
    pub fn waiting_successions(&mut self) -> Result<Vec<Succession>> {
        let mut waiting = Vec::new();
        for summary in self.list_successions(SuccessorDetailLevel::Summary)? {
            if summary.undecided_successors().next().is_some() {
                waiting.push(
                    self.fetch_succession(&summary.page.to_string(), SuccessorDetailLevel::Card)?,
                );
            } else if summary.missed_changes > 0 || summary.missed_removals.count > 0 {
                waiting.push(summary);
            }
        }
        Ok(waiting)
    }

    /// One item for each successor that waits for the user's decision.
    pub(crate) fn renewal_news(&mut self) -> Result<Vec<ClubNews>> {
        let item = |successor: &Successor| {
            let event = if successor.leaves_user_out() {
                SuccessorEvent::LeftOut
            } else {
                SuccessorEvent::Offered
            };
            NewsItem { id: successor.page, kind: NewsKind::Renewal(event) }
        };

        let clubs =
            self.list_successions(SuccessorDetailLevel::Summary)?.into_iter().map(|succession| {
                ClubNews {
                    items: succession.undecided_successors().map(item).collect(),
                    page: succession.name,
                    page_id: succession.page,
                }
            });
        Ok(clubs.filter(|club| !club.items.is_empty()).collect())
    }

    /// Adds a member's problems with successors, in place of the problems whose remedies they supersede.
    pub(crate) fn add_renewal_problems(&mut self, problems: &mut Vec<Problem>) -> Result<()> {
        let successions = self.list_successions(SuccessorDetailLevel::Summary)?;
        for renewal in successions.iter().flat_map(RenewalProblem::find_all) {
            problems.retain(|problem| !supersedes_problem(&renewal, &problem.kind));
            problems.push(InternalProblem::Renewal(renewal).into());
        }
        Ok(())
    }

    /// The changes of a replaced page that its successor lacks.
    pub fn missed_changes(&mut self, old: Id) -> Result<TruncatedList<RecordDifference>> {
        self.call(calls::successors::ListMissedChanges { page: old })
    }

    /// Proposes these changes on the successor. A change of a link needs a proposal of its own, and is left with a warning.
    ///
    /// # Errors
    /// If there is no such change. Otherwise as [`Client::propose`].
    pub fn propose_missed_changes(
        &mut self,
        succession: &Succession,
        key: Option<&str>,
    ) -> Result<ProposedBatch> {
        let nothing = || SuccessorError::NoMissedChanges { name: succession.name.clone() };
        let successor = succession
            .chosen_successor()
            .filter(|_| succession.missed_changes > 0)
            .ok_or_else(nothing)?;
        successor.stored.as_ref().ok_or_else(nothing)?;
        let page = successor.page.to_string();
        let key = participant::unlock_participant_key(self, &page, key)?;

        let mut edits = Vec::new();
        for RecordDifference { owner, old, new, .. } in self.missed_changes(succession.page)?.first
        {
            if entry::linked_page(&new).is_some_and(|link| Some(link) != entry::linked_page(&old)) {
                self.warn(SuccessorError::LinkChanged { successor: successor.page, owner });
            } else {
                edits.push(NameEdit::from_diff(EntryDiff { owner, before: new, after: old }));
            }
        }

        let options = ProposeOptions { list_changes: true, ..ProposeOptions::default() };
        EditPlan::with_key(self, &page, &key, &options)?.change_names(self, &edits)
    }

    /// Stops offering the present changes of a replaced page.
    pub fn dismiss_missed_changes(&mut self, old: Id) -> Result<()> {
        self.call(calls::successors::DismissMissedChanges { page: old })
    }

    /// Stops offering a successor on this machine. The other members are not told.
    pub fn decline_successor(&mut self, old: Id, successor: Id) -> Result<()> {
        self.call(calls::successors::DeclineSuccessor { page: old, successor })
    }
}

/// A second renewal would found a rival, and a member who has not switched cannot host the successor.
fn supersedes_problem(renewal: &RenewalProblem, other: &ProblemKind) -> bool {
    match (&renewal.state, other) {
        (RenewalState::Offered(_), ProblemKind::ParticipantsAway { page, is_stuck: true, .. }) => {
            *page == renewal.name
        }
        (RenewalState::Offered(_), ProblemKind::Other(OtherProblem(problem))) => match problem {
            InternalProblem::Absences { page, warning } => {
                *page == renewal.name && matches!(warning.step, LockRemedy::Renew(_))
            }
            InternalProblem::SilentVoters { page, voters } => {
                *page == renewal.name && voters.is_locked
            }
            _ => false,
        },
        (RenewalState::TooFewSwitched { successor, .. }, ProblemKind::SealBlocked(obstacle)) => {
            obstacle.page == *successor
        }
        _ => false,
    }
}
