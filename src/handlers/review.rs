//! Collects what voters have to know about operations, batches and petitions, as [`ChangeDetails`]s with their votes.
//!
//! A proposal that has ended is read from the records, by `past`. That module makes one kind of row, `FinalChange`, for the console's History,
//! for the last change of a name and for the inbox. `client::timeline::seen` stores the height that the user has seen. `undoing` follows the
//! earlier versions of a name, to find the work that a proposal undoes.

mod batch;
mod lent;
mod members;
pub(crate) mod past;
mod power;
mod remarks;
pub(crate) mod requesters;
mod requests;
mod roster;
pub(crate) mod timeline;
mod undoing;
mod votes;

use std::{
    cell::{OnceCell, RefCell},
    collections::BTreeMap,
};

use djdns_api::{
    change::{
        AwaitedChange, ChangeContent, ChangeDetails, ChangeDiff, ChangeTense, CitedRequests,
        EntryChange, ThresholdChanges, VoterWarning, WithdrawalKind,
    },
    control::calls,
    failure::Failure,
    limits::{CONTROL_MESSAGE_BYTES_MAX, REVIEW_PARTS_MAX},
    links::{CheckedLink, KnownSealChange, LinkCheck, NewLink},
    proposal::ProposalState,
    sentence::{ChangeReview, ReviewPayload, TimelinePayload},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::{people::ReplacedKey, sort::CompactSort},
};
use djdns_governance::{
    BlockingOperation, Governance, Proposal, State, agenda,
    agenda::AgendaItem,
    ballot::{Ballot, Choice},
    operation,
    reason::Reason,
    statement::Statement,
};
use djdns_node::{
    log::versions::EntryVersionLog,
    petitions::{inbox, requested},
    side_effects::AnswerComparer,
};
use djdns_peers::genesis_lookup::LookupPurpose;
use power::PowerHistogram;
use serde::Serialize;

use super::{
    Api, absences, absences::Absences, batch::LISTED_OPERATIONS_MAX, entry_version, fates,
    link_checks, operations, petition_changes, petition_changes::StoredPetition, petitions,
    quorum::NodeAttendance, references::NameReferences, registry::Handlers, side_effects, survey,
};
use crate::limits::{REVIEW_ENDED_OPERATIONS_MAX, REVIEWS_MAX};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReviewChanges { page, ids, viewers }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        Ok(pack_reviews(describe_changes(cx.api, &page, ids, &admit_keys(viewers)?)?))
    });
    handlers.add(|cx, calls::ReviewBatch { page, batch, from, count }| {
        let page = cx.node.select(&page)?;
        let mut describer = ChangeDescriber::new(cx.api, &page);
        let statement = describer.find_statement(&batch);
        let ids = statement.as_ref().and_then(Statement::as_batch).map(|batch| &batch.operations);
        let ids = ids.ok_or_else(|| Failure::not_found("this page has no such batch"))?;

        let part: Vec<Id> = ids.iter().skip(from).take(count.min(REVIEWS_MAX)).copied().collect();
        Ok((pack_reviews(describer.describe_all(&part, &[])?), ids.len()))
    });
    handlers.add(|cx, calls::CountWaiting { viewers }| {
        count_waiting_items(cx.api, &admit_keys(viewers)?)
    });
    handlers.add(|cx, calls::ListVotedProposals { viewers }| {
        past::voted::list_voted_proposals(cx.api, &admit_keys(viewers)?)
    });
    handlers.add(|cx, calls::ReadTimeline { page, below, count }| {
        let page = cx.api.select_or_fetch_page(&page)?;
        let timeline = past::build_timeline(cx.api, &page, below, count)?;
        Ok(match fits_message(&timeline) {
            true => TimelinePayload::Data(timeline),
            false => TimelinePayload::Sentences(timeline.described()),
        })
    });
    handlers.add(|cx, calls::FindRequestedEdit { page, petition }| {
        let page = cx.node.select(&page.to_string())?;
        let row = inbox::find_by_prefix(cx.node, &page.page().id(), &petition.to_string())?.pop();
        let row = row.ok_or_else(|| Failure::not_found("this node has no such request"))?;

        let edit = requested::find_requested_edit(cx.node, &page, &row);
        Ok(edit.ok_or_else(|| requested::ambiguous_petition_error(&row).message))
    });

    timeline::register(handlers);
}

pub(crate) fn admit_keys(keys: Vec<RawKey>) -> Result<Vec<PublicKey>, Failure> {
    keys.into_iter().map(|key| PublicKey::admit(key).map_err(Failure::refused)).collect()
}

/// Sentences replace data that does not fit into a message, because they have a bounded size.
pub(crate) fn pack_reviews(changes: Vec<ChangeDetails>) -> ReviewPayload {
    match fits_message(&changes) {
        true => ReviewPayload::Data(changes),
        false => ReviewPayload::Sentences(ChangeReview::all(changes)),
    }
}

fn fits_message(data: &impl Serialize) -> bool {
    rmp_serde::to_vec_named(data).is_ok_and(|bytes| bytes.len() < CONTROL_MESSAGE_BYTES_MAX / 2)
}

/// Describes operations, batches, ballots and petitions. Unknown ids are left out.
pub fn describe_changes(
    api: Api<'_>,
    page: &Governance,
    mut ids: Vec<Id>,
    viewers: &[PublicKey],
) -> Result<Vec<ChangeDetails>, Failure> {
    ids.truncate(REVIEWS_MAX);
    ChangeDescriber::new(api, page).describe_with_details(&ids, viewers)
}

/// The number of batches, other operations and petitions that wait for any of these keys.
fn count_waiting_items(api: Api<'_>, viewers: &[PublicKey]) -> Result<usize, Failure> {
    let node = api.node;
    let mut count = 0;
    for (page, mut keys) in survey::select_clubs(node, node.pages(), viewers) {
        keys.retain(|key| absences::should_ask_to_vote(api, &page, key));
        if keys.is_empty() {
            continue;
        }

        let awaits = |item: &&AgendaItem<'_>| {
            keys.iter().any(|key| petitions::awaits_vote_of(node, item, key))
        };
        count += agenda::list_items(&page).iter().filter(awaits).count();
        count += petitions::list_decidable_petitions(node, &page, &keys, node.timestamp())?.len();
    }
    Ok(count)
}

/// An operation as this machine knows it.
enum KnownOperation {
    Entry(EntryChange),
    /// A change on track 2.
    Other(Statement),
    /// The operation is not on this machine.
    Unknown,
}

/// Reads the statements of one page.
struct ChangeDescriber<'a> {
    api: Api<'a>,
    page: &'a Governance,
    /// Counted at the first use, and only once: a page can have a million participants.
    powers: OnceCell<PowerHistogram>,
    /// The missing votes by track and ballots. Many proposals have the same ballots, and lent votes are slow to count.
    needed: RefCell<BTreeMap<votes::VoteStateKey, votes::VoteShortfall>>,
    absences: OnceCell<Absences>,
    /// The ended operations that [`ChangeDescriber::load_ended_operations`] has read.
    versions: Option<EntryVersionLog>,
    held: OnceCell<requests::InboxRequests>,
    references: OnceCell<NameReferences>,
    answers: AnswerComparer,
    replaced_keys: OnceCell<Vec<ReplacedKey>>,
    /// The same for every request to join.
    newcomer_thresholds: OnceCell<ThresholdChanges>,
}

impl<'a> ChangeDescriber<'a> {
    fn new(api: Api<'a>, page: &'a Governance) -> ChangeDescriber<'a> {
        ChangeDescriber {
            api,
            page,
            powers: OnceCell::new(),
            needed: RefCell::default(),
            absences: OnceCell::new(),
            versions: None,
            held: OnceCell::new(),
            references: OnceCell::new(),
            answers: side_effects::compare_with_served(api.node, page),
            replaced_keys: OnceCell::new(),
            newcomer_thresholds: OnceCell::new(),
        }
    }

    fn absences(&self) -> &Absences {
        self.absences.get_or_init(|| {
            Absences::find(self.page, &NodeAttendance::collect(self.api), self.api.node.timestamp())
        })
    }

    fn references(&self) -> &NameReferences {
        self.references.get_or_init(|| NameReferences::from_page(self.page))
    }

    fn powers(&self) -> &PowerHistogram {
        self.powers.get_or_init(|| self.page.page().roster().iter().map(|(_, own)| own).collect())
    }

    fn build_change(
        &self,
        id: Id,
        author: PublicKey,
        tense: ChangeTense,
        content: ChangeContent,
    ) -> ChangeDetails {
        ChangeDetails {
            id,
            author: author.raw(),
            page: operations::build_page_context(self.page),
            tense,
            content,
            previews: Default::default(),
            votes: None,
            diffs: Vec::new(),
            more_in_seal: 0,
            requests: CitedRequests::default(),
            links: Vec::new(),
            remarks: Vec::new(),
            dead_targets: Vec::new(),
            side_effects: Vec::new(),
            undoes: Vec::new(),
            withdrawal: None,
            waits_for: None,
        }
    }

    fn describe_all(
        &mut self,
        ids: &[Id],
        viewers: &[PublicKey],
    ) -> Result<Vec<ChangeDetails>, Failure> {
        let statements: Vec<Option<Statement>> =
            ids.iter().map(|id| self.find_statement(id)).collect();
        let ballots = statements.iter().flatten().filter_map(Statement::as_ballot);
        let cited: Vec<Id> = ballots.clone().flat_map(cited_operations).collect();
        let targets: Vec<Statement> =
            ballots.filter_map(|ballot| self.single_ballot_target(ballot)).collect();
        let described = statements.iter().flatten().chain(&targets);
        let members =
            described.flat_map(|statement| self.covered_operations(statement)).chain(cited);
        self.load_ended_operations(
            members.chain(statements.iter().flatten().flat_map(first_operations)).collect(),
        )?;
        let mut changes = Vec::new();
        for (id, statement) in ids.iter().zip(statements) {
            changes.extend(match statement {
                Some(statement) => self.describe_ballot(&statement).or_else(|| {
                    let diffs = match self.remaining_batch_operations(&statement) {
                        Some(remainder) => remainder,
                        None => first_operations(&statement),
                    };
                    let diffs = diffs.into_iter().take(LISTED_OPERATIONS_MAX);
                    let diffs = diffs.filter_map(|id| self.build_record_diff(id)).collect();
                    Some(ChangeDetails { diffs, ..self.describe_statement(&statement, viewers)? })
                }),
                None => self.describe_petition(id)?,
            });
        }
        Ok(changes)
    }

    /// [`ChangeDescriber::describe_all`] with the changed files of sites, after asking peers about linked pages.
    fn describe_with_details(
        &mut self,
        ids: &[Id],
        viewers: &[PublicKey],
    ) -> Result<Vec<ChangeDetails>, Failure> {
        let open = ids.iter().filter_map(|id| {
            self.page.proposal(id).map(Proposal::statement).or_else(|| self.page.batch(id))
        });
        let operations: Vec<Id> =
            open.flat_map(|statement| self.covered_operations(statement)).collect();
        link_checks::look_up_linked_pages(
            self.api,
            &self.new_links(&operations),
            LookupPurpose::Proposal,
        );

        let mut changes = self.describe_all(ids, viewers)?;
        for feature in self.api.features() {
            feature.add_change_details(self.api, self.page, &mut changes);
        }
        timeline::add_undone_work(self, &mut changes)?;
        Ok(changes)
    }

    fn new_links(&self, operations: &[Id]) -> Vec<NewLink> {
        let open = operations.iter().filter_map(|id| self.page.proposal(id));
        open.filter_map(|proposal| link_checks::proposed_link(self.page, proposal)).collect()
    }

    fn checked_links(&self, operations: &[Id]) -> Vec<CheckedLink> {
        let mut checked =
            link_checks::check_links(self.api, Some(self.page), self.new_links(operations));
        checked.sort_compact_by_cached_key(|link| match link.check {
            _ if link.seal.is_some_and(KnownSealChange::is_risky) => 0,
            LinkCheck::Failed(_) => 0,
            LinkCheck::Unchecked => 1,
            LinkCheck::Passed => 2,
        });

        checked.truncate(REVIEW_PARTS_MAX);
        super::link_endorsements::add_endorsements(self.api, self.page, &mut checked);
        checked
    }

    fn build_record_diff(&self, id: Id) -> Option<ChangeDiff> {
        if let Some(proposal) = self.page.proposal(&id) {
            return operations::build_record_diff(self.page, id, proposal.operation());
        }
        let entry = self.versions.as_ref()?.entry_change(&id)?;
        Some(ChangeDiff { id, entry, lists_unchanged: false, grant: None, site: None })
    }

    fn find_statement(&self, id: &Id) -> Option<Statement> {
        super::batch::find_statement(self.api.node, self.page, id)
    }

    /// The operations that the description of a statement covers.
    ///
    /// A vote on a batch does not affect its ended or replaced operations, so they are left out while other operations remain.
    fn covered_operations(&self, statement: &Statement) -> Vec<Id> {
        let Some(batch) = statement.as_batch() else {
            return statement.as_operation().map(|_| statement.id()).into_iter().collect();
        };
        if let Some(remainder) = self.remaining_batch_operations(statement) {
            return remainder;
        }

        let ids = batch.operations.iter().copied();
        match ids.clone().any(|id| self.page.proposal(&id).is_some()) {
            true => ids.filter(|id| self.page.outcome(id).is_none()).collect(),
            false if batch.operations.len() <= REVIEW_ENDED_OPERATIONS_MAX => ids.collect(),
            false => Vec::new(),
        }
    }

    /// The operations that describe a batch whose approval would not cover all of it.
    fn remaining_batch_operations(&self, statement: &Statement) -> Option<Vec<Id>> {
        let batch = statement.as_batch()?;
        let item = AgendaItem::find(self.page, &statement.id())?;
        if !item.is_stranded() && item.correcting_batch().is_none() {
            return item.approvable_operations();
        }

        // The open half of a rename would read as a removal.
        (batch.operations.len() <= REVIEW_ENDED_OPERATIONS_MAX).then(|| batch.operations.clone())
    }

    /// Reads the ended operations among these from the log, with the records that they replaced.
    fn load_ended_operations(&mut self, mut ids: Vec<Id>) -> Result<(), Failure> {
        ids.retain(|id| self.page.proposal(id).is_none());
        if !ids.is_empty() {
            self.versions =
                Some(EntryVersionLog::read_for_operations(self.api.node, self.page.page(), &ids)?);
        }
        Ok(())
    }

    fn find_operation(&self, id: &Id) -> KnownOperation {
        let Some(proposal) = self.page.proposal(id) else {
            let Some(versions) = &self.versions else { return KnownOperation::Unknown };
            let statement = versions.statement(id);
            return match (statement, versions.operation(id).map(|operation| &operation.change)) {
                (_, Some(operation::Change::SetEntry(_))) => {
                    versions.entry_change(id).map_or(KnownOperation::Unknown, KnownOperation::Entry)
                }
                (Some(statement), Some(_)) => KnownOperation::Other(statement.clone()),
                _ => KnownOperation::Unknown,
            };
        };
        let operation::Change::SetEntry(set) = &proposal.operation().change else {
            return KnownOperation::Other(proposal.statement().clone());
        };
        let is_known = set.parent == self.page.page().version(&set.owner)
            || self.page.proposal(&set.parent).is_some();
        KnownOperation::Entry(EntryChange {
            owner: set.owner.clone(),
            before: is_known
                .then(|| entry_version::find_records_at_version(self.page, &set.owner, set.parent)),
            after: proposal.sets().cloned().unwrap_or_default(),
        })
    }

    fn tense_for_operation(&self, id: &Id) -> ChangeTense {
        match fates::find_state(self.api.node, self.page, id) {
            Some(ProposalState::Ratified | ProposalState::Sealed) => ChangeTense::Done,
            _ if self.page.proposal(id).is_some() => ChangeTense::Wants,
            _ => ChangeTense::Wanted,
        }
    }

    fn tense_for_operations(&self, ids: &[Id]) -> ChangeTense {
        let tenses = ids.iter().map(|id| self.tense_for_operation(id));
        let tense = tenses.reduce(|first, other| match (first, other) {
            _ if first == other => first,
            (ChangeTense::Wants, _) | (_, ChangeTense::Wants) => ChangeTense::Wants,
            _ => ChangeTense::Wanted,
        });
        tense.unwrap_or(ChangeTense::Wanted)
    }

    fn describe_statement(
        &self,
        statement: &Statement,
        viewers: &[PublicKey],
    ) -> Option<ChangeDetails> {
        let size = match statement.as_batch() {
            Some(batch) => batch.operations.len(),
            None => statement.as_operation().map(|_| 1)?,
        };
        let members = self.covered_operations(statement);
        let all = statement.as_batch().filter(|_| members.is_empty());
        let tense = self.tense_for_operations(all.map_or(&members, |batch| &batch.operations));
        let id = statement.id();
        let author = statement.author();
        let mut change = if members.is_empty() {
            self.build_change(id, author, tense, ChangeContent::Counted(size))
        } else {
            self.describe_operations(id, author, tense, &members)
        };
        let open: Vec<&Proposal> = members.iter().filter_map(|id| self.page.proposal(id)).collect();
        change.links = self.checked_links(&members);
        if tense == ChangeTense::Wants {
            change.remarks.extend(remarks::remark_on_earlier_votes(self.page, &open));
            let entries = side_effects::list_open_changes(self.page, &members);
            change.side_effects = self.answers.find_side_effects(&entries);
            if open.iter().any(|proposal| self.page.is_key_contested(proposal)) {
                change.remarks.push(VoterWarning::ContestedKey);
            }
        }
        change.votes = votes::report_votes(self, &open, viewers);
        if open.iter().all(|proposal| self.page.is_withdrawn_by_author(proposal)) {
            let ballot = open.first().and_then(|proposal| proposal.author_vote());
            change.withdrawal =
                ballot.map(|cast| votes::classify_withdrawal(&cast.ballot.reason()));
        }

        let item = AgendaItem::find(self.page, &id);
        let is_corrected = item.as_ref().is_some_and(|item| item.correcting_batch().is_some());
        if is_corrected {
            change.tense = ChangeTense::Wanted;
            change.withdrawal = Some(WithdrawalKind::Replaced);
        }
        if let Some(votes) = &mut change.votes
            && item.is_some_and(|item| {
                is_corrected || item.is_stranded() || item.operations.is_empty()
            })
        {
            // More votes would not help, or are not wanted.
            votes.needed = None;
            votes.is_accepted = false;
        }
        change.requests = self.find_requests(&members, tense);
        change.waits_for = open.iter().find_map(|proposal| self.find_awaited(proposal, &members));
        Some(change)
    }

    /// The change that a waiting operation builds on, unless that is among `members`.
    fn find_awaited(&self, proposal: &Proposal, members: &[Id]) -> Option<AwaitedChange> {
        if self.page.state(proposal) != State::Waiting {
            return None;
        }
        match self.page.find_blocking_operation(proposal) {
            Some(BlockingOperation::OpenParent(id)) if members.contains(&id) => None,
            Some(BlockingOperation::OpenParent(id)) => {
                let parent = self.page.proposal(&id)?;
                let listed = agenda::batch_of(self.page, parent).unwrap_or(parent.statement());
                let members = self.covered_operations(listed);
                let tense = ChangeTense::Wants;
                let mut change =
                    self.describe_operations(listed.id(), listed.author(), tense, &members);
                change.requests = self.find_requests(&members, tense);
                Some(AwaitedChange::Open(Box::new(change)))
            }
            Some(_) => Some(AwaitedChange::Failed),
            None if self.page.outcome(&proposal.operation().change.parent()).is_some() => {
                Some(AwaitedChange::Failed)
            }
            None => Some(AwaitedChange::Missing),
        }
    }

    /// The operation or batch that a ballot votes on, if the ballot has only one vote.
    fn single_ballot_target(&self, ballot: &Ballot) -> Option<Statement> {
        let (id, _) = ballot.rows.first().filter(|_| ballot.rows.len() == 1)?;
        self.find_statement(id)
    }

    /// `None` for other statements.
    fn describe_ballot(&self, statement: &Statement) -> Option<ChangeDetails> {
        let ballot = statement.as_ballot()?;
        let target = self
            .single_ballot_target(ballot)
            .and_then(|target| self.describe_statement(&target, &[]));
        let is_all = |meant: &Choice| ballot.rows.iter().all(|(_, choice)| choice == meant);
        let content = ChangeContent::Ballot {
            votes: ballot.rows.len(),
            choice: [Choice::Approve, Choice::Reject, Choice::Withdraw].into_iter().find(is_all),
            target: target.map(Box::new),
            reason: statement.reason().shown(),
        };
        let requests =
            self.find_cited_requests(&cited_operations(ballot), &[statement], ChangeTense::Done);
        let change =
            self.build_change(statement.id(), statement.author(), ChangeTense::Done, content);
        // A vote names its voter, even if someone else has requested the change.
        Some(ChangeDetails { requests: CitedRequests { requesters: None, ..requests }, ..change })
    }

    fn describe_operations(
        &self,
        id: Id,
        author: PublicKey,
        tense: ChangeTense,
        ids: &[Id],
    ) -> ChangeDetails {
        let found: Vec<KnownOperation> = ids.iter().map(|id| self.find_operation(id)).collect();
        let mut ranked = batch::rank_operations(self, &author, &found);
        let is_foreign = |id: &&Id| self.author_of(id).is_some_and(|other| other != author);
        ranked.foreign = ids.iter().filter(is_foreign).count();
        let open = ids.iter().zip(&found).filter(|(id, _)| self.has_preview(id));
        let previews = open.filter_map(|(_, found)| {
            let KnownOperation::Entry(entry) = found else { return None };
            Some((
                entry.owner.clone(),
                self.api.features().find_map(|feature| feature.preview_url(self.api, entry))?,
            ))
        });
        let previews = previews.take(REVIEW_PARTS_MAX).collect();
        let undecided = if tense == ChangeTense::Wants { &found[..] } else { &[] };
        ChangeDetails {
            previews,
            remarks: remarks::find_likely_mistakes(self, undecided),
            dead_targets: remarks::find_dangling_references(self, undecided),
            ..self.build_change(id, author, tense, ChangeContent::Operations(Box::new(ranked)))
        }
    }

    fn author_of(&self, id: &Id) -> Option<PublicKey> {
        let open = self.page.proposal(id).map(Proposal::statement);
        open.or_else(|| self.versions.as_ref()?.statement(id)).map(Statement::author)
    }

    /// Showing a preview makes the gateway serve the site, so rejected and withdrawn proposals have none.
    fn has_preview(&self, id: &Id) -> bool {
        self.page.proposal(id).is_some_and(|proposal| {
            matches!(self.page.state(proposal), State::Open | State::Outvoted(_))
                && !self.page.is_abandoned(proposal)
        })
    }

    /// A petition is not a proposal yet, so its songs cannot be played and its site has no preview.
    fn describe_petition(&self, id: &Id) -> Result<Option<ChangeDetails>, Failure> {
        let page = self.page;
        let Some(first) = petition_changes::find_stored_petition(self.api.node, page, id)? else {
            return Ok(None);
        };
        let petition = first.petition.clone();
        let change =
            |content| self.build_change(*id, petition.author(), ChangeTense::Wants, content);
        if petition.joining().is_some() {
            return Ok(Some(change(match petition.lost_key() {
                Some(lost) => ChangeContent::Rejoin { lost: lost.raw() },
                None => ChangeContent::Join {
                    thresholds: roster::thresholds_with_newcomer(self, &petition.author()),
                    taken_name: inbox::conflicting_member_name(page, &petition),
                },
            })));
        }
        let mut parts = Vec::new();
        for part in petition_changes::find_sibling_petitions(self.api.node, page, &petition)? {
            parts.extend(petition_changes::find_stored_petition(self.api.node, page, &part)?);
        }
        parts.insert(0, first);
        let mut entries = Vec::new();
        let mut diffs = Vec::new();
        for StoredPetition { petition, edit, operation, has_ended } in &parts {
            let diff = petition_changes::build_record_diff(
                page,
                petition,
                edit.as_ref(),
                *operation,
                *has_ended,
            );
            entries.push(KnownOperation::Entry(diff.entry.clone()));
            diffs.push(diff);
        }
        let mut ranked = batch::rank_operations(self, &petition.author(), &entries);
        ranked.music.playable.clear();
        let remarks = remarks::find_likely_mistakes(self, &entries);
        let dead_targets = remarks::find_dangling_references(self, &entries);
        Ok(Some(ChangeDetails {
            diffs,
            remarks,
            dead_targets,
            ..change(ChangeContent::Operations(Box::new(ranked)))
        }))
    }
}

/// The operations of a ballot that cites a request. Empty for other ballots.
fn cited_operations(ballot: &Ballot) -> Vec<Id> {
    let rows = Reason::read(&ballot.reason).marks.citation.map_or(&[][..], |_| &ballot.rows);
    rows.iter().map(|(id, _)| *id).collect()
}

/// The operations whose records are shown with a statement: the operation itself, or the first operations of a batch.
fn first_operations(statement: &Statement) -> Vec<Id> {
    match statement.as_batch() {
        Some(batch) => batch.operations.iter().take(LISTED_OPERATIONS_MAX).copied().collect(),
        None => statement.as_operation().map(|_| statement.id()).into_iter().collect(),
    }
}
