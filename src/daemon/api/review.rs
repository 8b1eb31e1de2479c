//! Presents operations, batches and petitions to voters, as sentences with their votes.
//!
//! A description is complete: each changed record is part of a clause, or is counted in a note.

mod batch;
mod music;
mod past;
mod power;
mod records;
mod roster;
mod votes;

use std::{
    cell::{OnceCell, RefCell},
    collections::{BTreeMap, HashSet},
};

use super::{Api, operations::at_version, petitions, sites};
use crate::{
    control::{
        request::Failure,
        review::{Needed, Review, ReviewAnswer, ReviewRequest},
        sentence::{Clause, Description, Tense, Word, count, words},
    },
    governance::{
        Governance, Proposal, State,
        ballot::{Ballot, Choice},
        history::Outcome,
        operation::Change,
        petition::{Petition, edit::Edit},
        statement::Statement,
    },
    id::Id,
    key::{PublicKey, RawKey},
    limits::{REVIEW_ENDED_MAX, REVIEW_PARTS_MAX, REVIEWS_MAX},
    node::{
        Node,
        log::versions::{Changed, Versions},
        petitions::{inbox, outbox, requested},
        sites::site_of,
    },
};
use power::Powers;

/// Responds to a request.
pub(super) fn handle(api: Api<'_>, request: ReviewRequest) -> Result<ReviewAnswer, Failure> {
    let keys = |keys: Vec<RawKey>| -> Result<Vec<PublicKey>, Failure> {
        keys.into_iter().map(|key| PublicKey::admit(key).map_err(Failure::refused)).collect()
    };
    Ok(match request {
        ReviewRequest::Describe { page, mut ids, viewers } => {
            ids.truncate(REVIEWS_MAX);
            let page = api.node.select(&page)?;
            ReviewAnswer::Reviews(Reviewer::new(api, &page).all(&ids, &keys(viewers)?)?)
        }
        ReviewRequest::Members { page, batch, from, count } => {
            let page = api.node.select(&page)?;
            let mut reviewer = Reviewer::new(api, &page);
            let statement = reviewer.statement(&batch);
            let ids = statement.as_ref().and_then(Statement::as_batch).map(|it| &it.operations);
            let ids = ids.ok_or_else(|| Failure::not_found("this page has no such batch"))?;
            let part: Vec<Id> =
                ids.iter().skip(from).take(count.min(REVIEWS_MAX)).copied().collect();
            ReviewAnswer::Members { reviews: reviewer.all(&part, &[])?, total: ids.len() }
        }
        ReviewRequest::Waiting { viewers } => {
            ReviewAnswer::Waiting(waiting(api.node, &keys(viewers)?)?)
        }
        ReviewRequest::Voted { viewers } => ReviewAnswer::Voted(past::voted(api, &keys(viewers)?)?),
        ReviewRequest::Timeline { page, below, count, is_recent } => {
            let page = api.node.select(&page)?;
            ReviewAnswer::Timeline(past::timeline(api, &page, below, count, is_recent)?)
        }
        ReviewRequest::Requested { page, petition } => {
            let page = api.node.select(&page.to_string())?;
            let row = inbox::with_prefix(api.node, &page.page().id(), &petition.to_string())?.pop();
            let row = row.ok_or_else(|| Failure::not_found("this node has no such petition"))?;
            let edit = requested::edit(api.node, &page, &row);
            ReviewAnswer::Requested(edit.ok_or_else(|| requested::unclear(&row).message))
        }
    })
}

/// The current pages in which one of these keys takes part, each with its participating keys.
fn pages_of(node: &Node, viewers: &[PublicKey]) -> Vec<(Governance, Vec<PublicKey>)> {
    let with_keys = |page: Governance| {
        let takes_part = |key: &&PublicKey| page.page().roster().power(key).is_some();
        let keys: Vec<PublicKey> = viewers.iter().filter(takes_part).copied().collect();
        let is_meant = !keys.is_empty() && node.name_sources().successor(page.page()).is_none();
        is_meant.then_some((page, keys))
    };
    node.pages().into_iter().filter_map(with_keys).collect()
}

/// The number of batches, other operations and petitions that wait for any of these keys.
fn waiting(node: &Node, viewers: &[PublicKey]) -> Result<usize, Failure> {
    let mut count = 0;
    for (page, keys) in pages_of(node, viewers) {
        let awaits = |one: &&Proposal| keys.iter().any(|key| petitions::awaits(&page, one, key));
        let open: HashSet<Id> =
            page.proposals().filter(awaits).map(|one| one.statement().id()).collect();
        let mut alone = open.clone();
        for batch in page.batches().filter_map(Statement::as_batch) {
            count += usize::from(batch.operations.iter().any(|id| open.contains(id)));
            for id in &batch.operations {
                alone.remove(id);
            }
        }
        count += alone.len() + petitions::petitions(node, &page, false, node.now())?.len();
    }
    Ok(count)
}

/// What an operation does.
enum Effect {
    Entry(Changed),
    /// A change on track 2.
    Other(Statement),
    /// The operation is not on this machine.
    Unknown,
}

/// Describes the statements of one page.
struct Reviewer<'a> {
    api: Api<'a>,
    page: &'a Governance,
    /// Counted at the first use, and only once: a page can have a million participants.
    powers: OnceCell<Powers>,
    /// The missing votes by track and ballots. Many proposals have the same ballots, and lent votes are slow to count.
    needed: RefCell<BTreeMap<votes::Ballots, Needed>>,
    /// The ended operations that [`Reviewer::load`] has read.
    versions: Option<Versions>,
}

impl<'a> Reviewer<'a> {
    fn new(api: Api<'a>, page: &'a Governance) -> Reviewer<'a> {
        Reviewer { api, page, powers: OnceCell::new(), needed: RefCell::default(), versions: None }
    }

    fn powers(&self) -> &Powers {
        self.powers.get_or_init(|| self.page.page().roster().iter().map(|(_, own)| own).collect())
    }

    fn all(&mut self, ids: &[Id], viewers: &[PublicKey]) -> Result<Vec<Review>, Failure> {
        let statements: Vec<Option<Statement>> = ids.iter().map(|id| self.statement(id)).collect();
        let ballots = statements.iter().flatten().filter_map(Statement::as_ballot);
        let targets: Vec<Statement> = ballots.filter_map(|ballot| self.target(ballot)).collect();
        let described = statements.iter().flatten().chain(&targets);
        let members = described.flat_map(|statement| self.members(statement));
        self.load(members.collect())?;
        let mut reviews = Vec::new();
        for (id, statement) in ids.iter().zip(statements) {
            reviews.extend(match statement {
                Some(statement) => {
                    self.of_ballot(&statement).or_else(|| self.of_statement(&statement, viewers))
                }
                None => self
                    .petition(id)?
                    .map(|(petition, edit)| self.of_petition(&petition, edit.as_ref())),
            });
        }
        Ok(reviews)
    }

    fn statement(&self, id: &Id) -> Option<Statement> {
        let open = self.page.proposal(id).map(Proposal::statement).or_else(|| self.page.batch(id));
        let stored = || self.api.node.history().stored_statement(&self.page.page().id(), id);
        open.cloned().or_else(stored)
    }

    fn petition(&self, id: &Id) -> Result<Option<(Petition, Option<Edit>)>, Failure> {
        let (node, page) = (self.api.node, self.page.page().id());
        match inbox::with_prefix(node, &page, &id.to_string())?.pop() {
            Some(row) => Ok(Some((row.petition.clone(), requested::edit(node, self.page, &row)))),
            None => Ok(outbox::row(node, &page, id)?
                .map(|row| (row.petition.clone(), Edit::read(row.petition.asking()).1))),
        }
    }

    /// The operations that the description of a statement covers.
    ///
    /// A vote on a batch does not affect its ended operations, so they are left out while other operations remain.
    fn members(&self, statement: &Statement) -> Vec<Id> {
        let Some(batch) = statement.as_batch() else {
            return statement.as_operation().map(|_| statement.id()).into_iter().collect();
        };
        let ids = batch.operations.iter().copied();
        match ids.clone().any(|id| self.page.proposal(&id).is_some()) {
            true => ids.filter(|id| self.page.outcome(id).is_none()).collect(),
            false if batch.operations.len() <= REVIEW_ENDED_MAX => ids.collect(),
            false => Vec::new(),
        }
    }

    /// Reads the ended operations among these from the log, with the records that they replaced.
    fn load(&mut self, mut ids: Vec<Id>) -> Result<(), Failure> {
        ids.retain(|id| self.page.proposal(id).is_none());
        if !ids.is_empty() {
            self.versions = Some(Versions::of(self.api.node, self.page.page(), &ids)?);
        }
        Ok(())
    }

    fn effect(&self, id: &Id) -> Effect {
        let Some(proposal) = self.page.proposal(id) else {
            let Some(versions) = &self.versions else { return Effect::Unknown };
            let statement = versions.statement(id);
            return match (statement, versions.operation(id).map(|operation| &operation.change)) {
                (_, Some(Change::SetEntry(_))) => {
                    versions.changed(id).map_or(Effect::Unknown, Effect::Entry)
                }
                (Some(statement), Some(_)) => Effect::Other(statement.clone()),
                _ => Effect::Unknown,
            };
        };
        let Change::SetEntry(set) = &proposal.operation().change else {
            return Effect::Other(proposal.statement().clone());
        };
        let is_known = set.parent == self.page.page().version(&set.owner)
            || self.page.proposal(&set.parent).is_some();
        Effect::Entry(Changed {
            owner: set.owner.clone(),
            before: is_known.then(|| at_version(self.page, &set.owner, set.parent)),
            after: proposal.sets().cloned().unwrap_or_default(),
        })
    }

    /// Operations that ended so long ago that their outcome is forgotten count as wanted.
    fn tense(&self, id: &Id) -> Tense {
        match (self.page.proposal(id).map(|open| self.page.state(open)), self.page.outcome(id)) {
            (Some(State::Ratified), _) | (None, Some(Outcome::Sealed(_))) => Tense::Done,
            (Some(_), _) => Tense::Wants,
            (None, _) => Tense::Wanted,
        }
    }

    fn of_statement(&self, statement: &Statement, viewers: &[PublicKey]) -> Option<Review> {
        let size = match statement.as_batch() {
            Some(batch) => batch.operations.len(),
            None => statement.as_operation().map(|_| 1)?,
        };
        let members = self.members(statement);
        let all = statement.as_batch().filter(|_| members.is_empty());
        let tenses =
            all.map_or(&members, |batch| &batch.operations).iter().map(|id| self.tense(id));
        let tense = tenses.reduce(|one, other| match (one, other) {
            _ if one == other => one,
            (Tense::Wants, _) | (_, Tense::Wants) => Tense::Wants,
            _ => Tense::Wanted,
        });
        let tense = tense.unwrap_or(Tense::Wanted);
        let mut review = match members.is_empty() {
            true => batch::counted(statement.id(), statement.author(), tense, size),
            false => self.of_operations(statement.id(), statement.author(), tense, &members),
        };
        let open: Vec<&Proposal> = members.iter().filter_map(|id| self.page.proposal(id)).collect();
        review.votes = votes::of(self, &open, viewers);
        Some(review)
    }

    /// The operation or batch that a ballot votes on, if the ballot has only one vote.
    fn target(&self, ballot: &Ballot) -> Option<Statement> {
        let (id, _) = ballot.rows.first().filter(|_| ballot.rows.len() == 1)?;
        self.statement(id)
    }

    /// "ann approved ben's proposal to …". `None` for other statements.
    fn of_ballot(&self, statement: &Statement) -> Option<Review> {
        let ballot = statement.as_ballot()?;
        let proposals = match self.target(ballot).and_then(|target| self.of_statement(&target, &[]))
        {
            Some(review) => {
                words![Word::Possessive(review.author), " proposal ", review.description.aim()]
            }
            None => words![count(ballot.rows.len(), "proposal")],
        };
        let is_all = |meant: Choice| ballot.rows.iter().all(|(_, choice)| *choice == meant);
        let mut description = Description::of(if is_all(Choice::Approve) {
            Clause::act("approve", proposals)
        } else if is_all(Choice::Reject) {
            Clause::act("vote", words!["against ", proposals])
        } else if is_all(Choice::Withdraw) {
            Clause::act("take", words!["back the vote on ", proposals])
        } else {
            Clause::act("vote", words!["on ", proposals])
        });
        if !ballot.reason.is_empty() {
            description.note(words!["Reason: ", records::quoted(&ballot.reason)]);
        }
        Some(Review::new(statement.id(), statement.author().to_string(), Tense::Done, description))
    }

    fn of_operations(&self, id: Id, author: PublicKey, tense: Tense, ids: &[Id]) -> Review {
        let effects: Vec<Effect> = ids.iter().map(|id| self.effect(id)).collect();
        let mut review = batch::describe(self, id, author, tense, &effects);
        // A batch can list any operation, but a vote on it counts only for its author's operations (G5b).
        let is_foreign = |id: &&Id| self.author_of(id).is_some_and(|other| other != author);
        let foreign = ids.iter().filter(is_foreign).count();
        if foreign > 0 {
            review.description.warn(words![
                format!(
                    "{} in this batch came from other participants, not from ",
                    count(foreign, "change")
                ),
                Word::Person(author.to_string()),
                ". A vote on the batch counts only for its author's changes."
            ]);
        }
        let open = ids.iter().zip(&effects).filter(|(id, _)| self.has_preview(id));
        let previews = open.filter_map(|(_, effect)| {
            let Effect::Entry(Changed { owner, before, after }) = effect else { return None };
            let site =
                site_of(after).filter(|new| before.as_ref().and_then(site_of) != Some(*new))?;
            Some((records::full_name(self.page, owner), sites::preview_url(self.api, site)?))
        });
        review.previews = previews.take(REVIEW_PARTS_MAX).collect();
        review
    }

    fn author_of(&self, id: &Id) -> Option<PublicKey> {
        let open = self.page.proposal(id).map(Proposal::statement);
        open.or_else(|| self.versions.as_ref()?.statement(id)).map(Statement::author)
    }

    /// Showing a preview makes the gateway serve the site, so rejected and withdrawn proposals have none.
    fn has_preview(&self, id: &Id) -> bool {
        self.page.proposal(id).is_some_and(|proposal| {
            matches!(self.page.state(proposal), State::Open | State::Outvoted(_))
                && !proposal.is_taken_back()
        })
    }

    /// A petition is not a proposal yet, so its songs cannot be played and its site has no preview.
    fn of_petition(&self, petition: &Petition, edit: Option<&Edit>) -> Review {
        let (id, author, page) = (petition.id(), petition.author(), self.page);
        if petition.joining().is_some() {
            let name = Word::Name(records::page_name(page));
            let mut description = Description::of(Clause::act("join", words![name]));
            roster::note_newcomer(self, &author, &mut description);
            return Review::new(id, author.to_string(), Tense::Wants, description);
        }
        let owner = petition.asking().owner.clone();
        let (before, after) =
            petitions::shown_change(page, petition, edit, page.ratified(&owner).0);
        let effect = Effect::Entry(Changed { owner, before: Some(before), after });
        Review { albums: Vec::new(), ..batch::describe(self, id, author, Tense::Wants, &[effect]) }
    }
}
