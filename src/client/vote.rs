//! Casts ballots.

use std::collections::{BTreeSet, HashSet};

use djdns_api::{
    change::ChangeTense,
    control::calls,
    draft::Draft,
    error::{action::ActionError, owner::OwnerNote},
    text::{omissions, review::standing},
    vote::{
        BallotDraft, BatchReplacement, NameScope, NotVotableReason, TallyOverview, TallyReport,
        TallyRequest, VoteCaution,
    },
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{
    ballot::Choice,
    limits::BALLOT_ROWS_MAX,
    owners::direct::OwnerRecordChange,
    reason::{Purpose, Reason},
    statement::Statement,
};

use super::{
    Batch, Client, ClientError, NoteKind, Petition, Proposal, ProposalState, Result, Risk,
    SignOptions,
    grants::ends,
    parse, participant,
    sign_options::check_words,
    signing::{self, KeyNames},
};

/// The proposals and batches of a vote, with their new vote counts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Tally {
    /// The proposals that the vote named.
    pub proposals: Vec<Proposal>,
    /// The batches that the vote named.
    pub batches: Vec<Batch>,
}

impl Tally {
    /// The state of a proposal or batch that more approvals of the same voters cannot pass.
    #[doc(hidden)]
    pub fn find_loss(&self) -> Option<ProposalState> {
        let of_batches =
            self.batches.iter().flat_map(|batch| &batch.states).map(|(state, _)| *state);
        let mut states = self.proposals.iter().map(|proposal| proposal.state).chain(of_batches);
        states.find(|state| matches!(state, ProposalState::Outvoted | ProposalState::Defeated))
    }
}

/// The most proposals and batches that one response reports on (choice: far below the size of a message).
const TALLY_TARGETS_MAX: usize = 1000;

/// A voter's choice on a page.
#[derive(Clone, Copy)]
struct VoteSpec<'a> {
    page: &'a str,
    key: &'a SecretKey,
    choice: Choice,
    reason: &'a Reason,
    /// See [`VoteMode::yes`].
    yes: bool,
}

/// Restores a mark that a vote overwrites, by a further ballot (G5).
struct MarkRestoringBallot {
    operations: Vec<Id>,
    choice: Choice,
    reason: Reason,
}

/// How [`Client::vote_and_describe`] treats its user.
#[derive(Clone, Copy, Default)]
pub struct VoteMode {
    /// The people whose names are needed to show the tally. `None` if it is not shown.
    pub names: Option<NameScope>,
    /// Whether she has consented to approving a proposal that its author has taken back.
    pub yes: bool,
}

/// The result of [`Client::vote_and_describe`].
pub struct VoteOutcome {
    pub tally: Tally,
    /// The data that is needed to show the tally.
    pub overviews: Vec<TallyOverview>,
    /// False if no target could get the approval.
    pub is_cast: bool,
    /// The batches of which the approval covers only a part.
    pub partial: Vec<Id>,
}

impl Client {
    /// Votes on proposals and batches. Each of `ids` is an id, or its first six or more digits.
    pub fn vote(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        options: &SignOptions,
    ) -> Result<Tally> {
        Ok(self.vote_and_describe(page, ids, choice, options, VoteMode::default())?.tally)
    }

    /// [`Client::vote`] for a command or a form.
    pub fn vote_and_describe(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        options: &SignOptions,
        mode: VoteMode,
    ) -> Result<VoteOutcome> {
        let reason = Reason::new(options.reason.as_deref().unwrap_or_default());
        self.vote_with_reason(page, ids, choice, options.key.as_deref(), &reason, mode)
    }

    /// [`Client::vote_and_describe`] with a reason that may have marks.
    pub(crate) fn vote_with_reason(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        key: Option<&str>,
        reason: &Reason,
        VoteMode { names, yes }: VoteMode,
    ) -> Result<VoteOutcome> {
        check_words(&reason.words)?;
        let key = participant::unlock_participant_key(self, page, key)?;
        self.finish_admissions_with_key(&key);

        self.vote_by_id_prefixes(&VoteSpec { page, key: &key, choice, reason, yes }, ids, names)
    }

    /// [`Client::vote`] with an unlocked key.
    pub fn vote_with_key(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Tally> {
        check_words(reason)?;
        let reason = &Reason::new(reason);
        let vote = VoteSpec { page, key, choice, reason, yes: true };
        Ok(self.vote_by_id_prefixes(&vote, ids, None)?.tally)
    }

    /// Approves operations and batches whose ids are known.
    pub(super) fn approve_by_ids(
        &mut self,
        page: &str,
        targets: &[Id],
        reason: &Reason,
        key: &SecretKey,
    ) -> Result<()> {
        // A longer list comes from a program, which has listed all operations.
        let mut companions = Vec::new();
        if targets.len() <= BALLOT_ROWS_MAX {
            companions = self.call(calls::owners::FindOwnerRecordChanges {
                page: page.to_owned(),
                operations: targets.to_vec(),
            })?;
        }
        let draft = signing::fetch_draft_unchecked(self, page, &key.public(), Vec::new(), 0)?;
        signing::require_participant(self, page, &key.public(), &draft)?;

        let vote = VoteSpec { page, key, choice: Choice::Approve, reason, yes: true };
        let mut targets = targets.to_vec();
        targets.extend(self.include_owner_record_changes(companions, vote.choice));

        let report = TallyRequest { page: page.to_owned(), targets: Vec::new(), names: None };
        self.cast_ballot(&vote, &targets, &[], draft, &report).map(drop)
    }

    fn vote_by_id_prefixes(
        &mut self,
        vote: &VoteSpec<'_>,
        ids: &[impl AsRef<str>],
        names: Option<NameScope>,
    ) -> Result<VoteOutcome> {
        let ballot = self.prepare_ballot(vote, ids)?;
        signing::require_participant(self, vote.page, &vote.key.public(), &ballot.draft)?;
        let covered = self.resolve_vote_targets(vote, &ballot)?;
        let is_approval = vote.choice == Choice::Approve;
        let partial = if is_approval { find_partly_approved_batches(&ballot) } else { Vec::new() };

        let markings = find_marks_to_restore(vote, &ballot);

        let mut seen = HashSet::new();
        let mut targets = ballot.targets;
        targets.retain(|id| seen.insert(*id));

        let mut draft = Some(ballot.draft);
        let mut tally = Tally::default();
        let mut overviews = Vec::new();
        for part in targets.chunks(TALLY_TARGETS_MAX) {
            let request =
                TallyRequest { page: vote.page.to_owned(), targets: part.to_vec(), names };
            let report = match draft.take() {
                Some(draft) => self.cast_ballot(vote, &covered, &markings, draft, &request)?,
                None => self.call(calls::vote::ReadTally { request })?,
            };

            let list = report.list.with_text_fields();
            tally.proposals.extend(list.proposals);
            tally.batches.extend(list.batches);
            overviews.extend(report.overview);
        }
        Ok(VoteOutcome { tally, overviews, is_cast: !covered.is_empty(), partial })
    }

    fn prepare_ballot(
        &mut self,
        vote: &VoteSpec<'_>,
        ids: &[impl AsRef<str>],
    ) -> Result<BallotDraft> {
        if ids.is_empty() {
            return Err(ClientError::invalid("a vote needs the id of a proposal"));
        }

        let mut prefixes = Vec::new();
        for id in ids {
            prefixes.push(parse::parse_id_prefix(id.as_ref()).map_err(ClientError::invalid)?);
        }

        loop {
            let prepared = self.call(calls::vote::PrepareBallot {
                page: vote.page.to_owned(),
                voter: vote.key.public().raw(),
                prefixes: prefixes.clone(),
            })?;
            let request = match prepared {
                Ok(ballot) => return Ok(*ballot),
                Err(NotVotableReason::Petition(request)) => request,
                Err(NotVotableReason::Closed { id, state }) => {
                    let VoteSpec { page, choice, reason, .. } = *vote;
                    return Err(ClientError::refused(standing::closed(
                        id,
                        state,
                        page,
                        choice,
                        &reason.words,
                    )));
                }
            };

            // The id of an approved request stands for its proposals.
            let proposals: BTreeSet<Id> =
                request.parts.iter().filter_map(|part| part.proposal).collect();
            let is_named =
                |prefix: &String| request.parts.iter().any(|part| part.id.has_hex_prefix(prefix));
            let place = prefixes.iter().position(is_named).filter(|_| !proposals.is_empty());
            let place = place.ok_or_else(|| vote_on_petition_error(&request))?;

            let whole = self.resolve_request_id(&prefixes[place]);
            if prefixes.swap_remove(place) == whole {
                prefixes.extend(proposals.iter().map(Id::to_string));
            } else {
                prefixes.push(whole);
            }
        }
    }

    /// The operations and batches that get the vote. The user is told where they differ from her targets.
    fn resolve_vote_targets(
        &mut self,
        vote: &VoteSpec<'_>,
        ballot: &BallotDraft,
    ) -> Result<Vec<Id>> {
        let is_approval = vote.choice == Choice::Approve;
        if is_approval {
            self.confirm_withdrawn_targets(vote, &ballot.taken_back)?;
        }

        let mut targets = ballot.targets.clone();
        targets.extend(self.include_owner_record_changes(ballot.companions.clone(), vote.choice));

        for caution in &ballot.cautions {
            let message = standing::describe_vote_caution(*caution, vote.page);
            match caution {
                VoteCaution::Part { .. } => self.warn(message),
                _ if !is_approval => {}
                VoteCaution::Corrected { .. } | VoteCaution::Remainder { .. } => self.warn(message),
                _ => self.report_omission(message),
            }
        }
        if !is_approval {
            self.adjust_for_corrected_batches(vote, ballot, &mut targets);
            return Ok(targets);
        }

        // Approvals of a replaced change could ratify it in place of its correction.
        for (target, remainder) in &ballot.remainders {
            if remainder.is_empty()
                && ballot.cautions.iter().all(|caution| caution.target() != *target)
            {
                self.report_omission(omissions::describe_replaced_target(*target));
            }
            targets.retain(|other| other != target);
            targets.extend(remainder);
        }
        Ok(targets)
    }

    /// Adjusts the targets of a withdrawal or a rejection to the batches that were corrected since.
    fn adjust_for_corrected_batches(
        &self,
        vote: &VoteSpec<'_>,
        ballot: &BallotDraft,
        targets: &mut Vec<Id>,
    ) {
        let replacements =
            if vote.choice == Choice::Withdraw { &ballot.replacements[..] } else { &[] };

        // She may know only the earlier id, and must not stay a supporter of the change.
        for &BatchReplacement { batch, later, author } in replacements {
            self.show_note_of_kind(
                NoteKind::Result,
                standing::describe_replaced_batch_vote(batch, later),
            );
            targets.push(later);

            // Another ballot of the author would erase the mark by which voters know that the batch is replaced.
            if author == vote.key.public() {
                targets.retain(|target| *target != batch);
            }
        }

        // Her vote would reopen the earlier batch, and hit the operations that the correction shares with it.
        for (target, later) in &ballot.own_corrections {
            if replacements.iter().any(|replacement| replacement.batch == *target) {
                continue;
            }
            targets.retain(|other| other != target);
            self.warn(standing::warn_already_withdrawn(*target, *later, vote.page));
        }
    }

    /// Gets consent to an approval of proposals that their authors have taken back.
    fn confirm_withdrawn_targets(
        &mut self,
        vote: &VoteSpec<'_>,
        targets: &[(Id, PublicKey)],
    ) -> Result<()> {
        if targets.is_empty() {
            return Ok(());
        }

        let known = KeyNames::load(self);
        let reviews = self.fetch_reviews(vote.page, targets.iter().map(|(id, _)| *id))?;
        for (id, author) in targets {
            let author = known.display_name(author);
            let warning = standing::warn_of_withdrawn_proposal(
                *id,
                &author,
                reviews.get(*id),
                known.reader(),
            );
            // Another member may have made the proposal her own. This approval then reopens nothing.
            let is_open = reviews.get(*id).is_some_and(|review| review.tense == ChangeTense::Wants);
            if vote.yes || is_open {
                self.show_note_of_kind(NoteKind::Result, &warning);
                continue;
            }
            let question = format!("Approve {} anyway?", id.short());
            self.require_consent(&Risk::new(warning, question), false)?;
        }
        Ok(())
    }

    /// Signs and submits a ballot, followed by the `markings`. If another command of the voter was faster, it signs again with a new draft.
    fn cast_ballot(
        &mut self,
        vote: &VoteSpec<'_>,
        targets: &[Id],
        markings: &[MarkRestoringBallot],
        draft: Draft,
        report: &TallyRequest,
    ) -> Result<Box<TallyReport>> {
        let VoteSpec { page, key, choice, reason, .. } = *vote;

        let mut first_draft = Some(draft);
        let tally = signing::retry_on_conflict(|| {
            let mut draft = match first_draft.take() {
                Some(draft) => draft,
                None => signing::fetch_participant_draft(self, page, &key.public(), Vec::new(), 0)?,
            };

            let mut ballots = signing::sign_ballots(&draft, key, targets.to_vec(), choice, reason)?;
            for MarkRestoringBallot { operations, choice, reason } in markings {
                if let Some(last) = ballots.last().and_then(Statement::as_ballot) {
                    draft.sequence = last.sequence.saturating_add(1);
                    ballots.extend(signing::sign_ballots(
                        &draft,
                        key,
                        operations.clone(),
                        *choice,
                        reason,
                    )?);
                }
            }

            let result = self.call(calls::vote::CastBallots {
                ballots: signing::encode_statements(&ballots),
                report: report.clone(),
            })?;
            let cast = result.map_err(|error| signing::explain_refusal(self, &error))?;
            if cast.is_unsent {
                self.warn_of_unsent();
            }
            Ok(cast)
        })?;

        ends::hold_approvals(self, key, &tally.ends);
        Ok(tally)
    }

    /// The changes of owners' records that a vote covers too (G15). The user is told about each new owner.
    fn include_owner_record_changes(
        &self,
        companions: Vec<OwnerRecordChange>,
        choice: Choice,
    ) -> Vec<Id> {
        let mut covered = Vec::new();
        for companion in companions {
            if companion.can_pass_alone && choice == Choice::Approve {
                continue;
            }

            covered.push(companion.id);
            if companion.before != companion.after {
                self.show_note(self.format_owner_note(&OwnerNote::VoteCovers(companion)));
            }
        }
        covered
    }
}

/// The marks that have to outlast a vote.
fn find_marks_to_restore(vote: &VoteSpec<'_>, ballot: &BallotDraft) -> Vec<MarkRestoringBallot> {
    // An approval leaves the dropped operations out. Another vote on the whole batch overwrites their marks.
    if vote.choice != Choice::Approve {
        let operations = ballot.dropped.clone();
        return vec![MarkRestoringBallot {
            operations,
            choice: Choice::Withdraw,
            reason: Reason::for_purpose(Purpose::Replacement),
        }];
    }

    let mut markings = Vec::new();
    for (marks, operations) in &ballot.marks {
        let reason = Reason { words: vote.reason.words.clone(), marks: marks.clone() };
        markings.push(MarkRestoringBallot {
            operations: operations.clone(),
            choice: vote.choice,
            reason,
        });
    }
    markings
}

/// The batches of which an approval covers only the changes that are left, or that they share with their corrections.
fn find_partly_approved_batches(ballot: &BallotDraft) -> Vec<Id> {
    let has_rest =
        |target: Id| ballot.remainders.iter().any(|(id, rest)| *id == target && !rest.is_empty());
    let partial = ballot.cautions.iter().filter_map(|caution| match *caution {
        VoteCaution::Remainder { target, .. } => Some(target),
        VoteCaution::Corrected { target, .. } => has_rest(target).then_some(target),
        _ => None,
    });
    partial.collect()
}

/// The error of a vote on a petition.
fn vote_on_petition_error(petition: &Petition) -> ActionError {
    let is_withdrawn = petition.is_withdrawn();
    let Petition { id, state, proposal, proposal_state, .. } = *petition;
    let page = petition.page.to_string();
    ActionError::VoteOnPetition {
        page,
        petition: id,
        state,
        is_withdrawn,
        proposal,
        proposal_state,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{PetitionState, ProposalState};

    #[test]
    fn a_petition_leads_to_its_operation() {
        let check = |state, proposal_state, expect: &str| {
            let said =
                vote_on_petition_error(&Petition { proposal_state, ..Petition::example(1, state) })
                    .message()
                    .to_text();
            assert!(said.starts_with("`01010101` is a request, "), "{said}");
            assert!(said.ends_with(expect), "{said}");
        };
        let proposed = "proposed as operation abababab";
        check(
            PetitionState::TakenUp,
            Some(ProposalState::Open),
            &format!("{proposed}\nVote on the operation: `djdns vote ff.ct. abababab`"),
        );
        check(
            PetitionState::TakenUp,
            Some(ProposalState::Sealed),
            &format!("{proposed}, which is final"),
        );
        check(PetitionState::TakenUp, None, proposed);
        check(PetitionState::Waiting, None, "`djdns propose ff.ct. --from-request 01010101`");
        check(PetitionState::Refused, None, "not a proposal. Its state is: refused");
    }
}
