//! Finds the operations and batches that their authors have withdrawn or replaced (G5, P5).
//!
//! Nothing here changes which statements are valid, or which count. It decides what is offered to voters, and which slots a client takes.

use super::{
    ballot::Ballot,
    petition::citation::RequestCitation,
    reason::{Purpose, Reason},
    *,
};

/// A participant's newest vote on an operation.
#[derive(Clone, Copy)]
pub struct LastVote {
    pub sequence: u64,
    pub choice: Choice,
    pub is_coauthor: bool,
    /// Whether she voted for another person's request (G13).
    pub cites_request: bool,
}

impl LastVote {
    pub fn new(ballot: &Ballot, choice: Choice) -> LastVote {
        let marks = Reason::read(&ballot.reason).marks;
        let is_coauthor = choice == Choice::Approve && marks.is_coauthor;
        let cites_request = marks.citation.is_some();
        LastVote { sequence: ballot.sequence, choice, is_coauthor, cites_request }
    }
}

fn is_replacing_ballot(ballot: &Statement, choice: Option<Choice>) -> bool {
    choice == Some(Choice::Withdraw) && ballot.reason().has_purpose(Purpose::Replacement)
}

impl Proposal {
    /// The ballot of its author, also if it is a withdrawal.
    pub fn author_vote(&self) -> Option<&Cast> {
        self.cast.get(&self.statement.author())
    }

    pub fn last_vote(&self, voter: &PublicKey) -> Option<LastVote> {
        let cast = self.cast.get(voter)?;
        Some(LastVote::new(cast.ballot.as_ballot()?, cast.choice))
    }

    /// The reason of [`Proposal::author_vote`]. It is empty without that vote.
    pub fn author_reason(&self) -> Reason {
        self.author_vote().map_or_default(|cast| cast.ballot.reason())
    }

    /// The request that its author's approval cites (G13).
    pub fn author_citation(&self) -> Option<RequestCitation> {
        let cast = self.author_vote().filter(|cast| cast.choice == Choice::Approve)?;
        cast.ballot.reason().marks.citation
    }

    /// The requests that its approvals cite (G13).
    pub fn citations(&self) -> impl Iterator<Item = RequestCitation> {
        let approvals = self.cast.values().filter(|cast| cast.choice == Choice::Approve);
        approvals.filter_map(|cast| cast.ballot.reason().marks.citation)
    }

    /// Whether any participant rejects it.
    pub fn is_rejected(&self) -> bool {
        self.cast.values().any(|cast| cast.choice == Choice::Reject)
    }

    /// Whether any participant but its author rejects it.
    pub fn is_rejected_by_others(&self) -> bool {
        let author = self.statement.author();
        self.cast.iter().any(|(voter, cast)| *voter != author && cast.choice == Choice::Reject)
    }

    fn has_coauthor(&self, voter: &PublicKey) -> bool {
        self.last_vote(voter).is_some_and(|vote| vote.is_coauthor)
    }

    /// Whether a participant is its author or a co-author.
    pub fn is_proposed_by(&self, key: &PublicKey) -> bool {
        self.statement.author() == *key || self.has_coauthor(key)
    }

    /// Whether its author has withdrawn it for a later change, and no co-author is left. Other participants may still approve it.
    pub fn is_replaced(&self) -> bool {
        self.sets().is_some()
            && self
                .author_vote()
                .is_some_and(|cast| is_replacing_ballot(&cast.ballot, Some(cast.choice)))
            && !self.cast.keys().any(|voter| self.has_coauthor(voter))
    }
}

impl Governance {
    /// Whether an operation needs no more votes, and no slot, because its author no longer wants it.
    pub fn is_abandoned(&self, proposal: &Proposal) -> bool {
        // A thief may have withdrawn the owner's replacement of her key.
        (proposal.is_taken_back() || proposal.is_replaced() && !self.has_enough_votes(proposal))
            && !self.is_key_contested(proposal)
    }

    /// Whether the author of an operation has withdrawn her vote, or rejects it. Other participants may still approve it.
    pub fn is_withdrawn_by_author(&self, proposal: &Proposal) -> bool {
        proposal.author_vote().is_some_and(|cast| cast.choice != Choice::Approve)
            && !self.is_key_contested(proposal)
    }

    /// Whether an operation is open, and not abandoned.
    pub fn is_open_and_wanted(&self, id: &Id) -> bool {
        self.operations.get(id).is_some_and(|proposal| !self.is_abandoned(proposal))
    }

    /// Whether its author has replaced a batch. The operations that she still wants are in a later batch.
    pub fn is_batch_replaced(&self, batch: &Statement) -> bool {
        self.replacing_ballot(batch).is_some()
    }

    fn replacing_ballot(&self, batch: &Statement) -> Option<&Ballot> {
        let own = self.rows.get(&batch.id())?.get(&batch.author())?;
        let ballot = own.as_ballot()?;
        is_replacing_ballot(own, ballot.choice(&batch.id())).then_some(ballot)
    }

    /// The operations that its author has put in the place of a replaced batch, also by several corrections in a row.
    ///
    /// No statement names a replacement, and it may share no operation with the batch. So it is found by the names.
    pub fn replacing_operations(&self, batch: &Statement) -> Vec<&Proposal> {
        let Some(replacing) = self.replacing_ballot(batch) else { return Vec::new() };
        let author = batch.author();
        let is_later = |vote: LastVote| vote.sequence > replacing.sequence && !vote.cites_request;

        let mut found = Vec::new();
        for id in self.operations_for_target(&batch.id()) {
            let Some(register) = self.proposal(&id).map(Proposal::register) else { continue };

            for operation in self.proposals_on(&register) {
                if operation.statement.author() == author
                    && !operation.is_replaced()
                    && operation.last_vote(&author).is_some_and(is_later)
                {
                    found.push(operation);
                }
            }
        }
        found
    }

    /// The rows of the ballot by which an author replaces operations. She approves the operations in `moved` again in a new batch.
    ///
    /// A batch with no other wanted operation is replaced as a whole.
    pub fn replacement_ballot_rows(
        &self,
        author: &PublicKey,
        replaced: &[Id],
        moved: &[Id],
    ) -> Vec<Id> {
        let mut touched = OrdSet::<Id>::new();
        let mut batches = OrdSet::<Id>::new();
        for id in replaced.iter().chain(moved) {
            touched.insert(*id);
            for batch in self.batches_containing(id, author) {
                if !self.is_batch_replaced(batch) {
                    batches.insert(batch.id());
                }
            }
        }

        let mut rows = Vec::new();
        let mut covered = OrdSet::<Id>::new();
        for batch in batches {
            let operations = self.operations_for_target(&batch);
            if operations.iter().all(|id| touched.contains(id) || !self.is_open_and_wanted(id)) {
                rows.push(batch);
                covered.extend(operations);
            }
        }

        for id in replaced {
            if !covered.contains(id) && self.operations.contains_key(id) {
                rows.push(*id);
            }
        }
        rows
    }

    /// Whether an operation that is based on a seal of this time may take an occupied slot (P5).
    pub(super) fn can_reuse_slot(&self, contenders: &OrdSet<SlotPriority>, base_time: u64) -> bool {
        for (place, (Reverse(base), id)) in contenders.iter().enumerate() {
            // Two operations in one slot under one seal are evidence against their author (G11).
            if *base >= base_time
                || !self.operations.contains_key(id)
                || self.is_open_and_wanted(id)
            {
                return false;
            }
            // A third operation drops the second. Rows that name it would then wait for ever, and use up their voters' limit.
            if place > 0 && self.rows.contains_key(id) {
                return false;
            }
        }
        true
    }

    /// Whether the next seal frees a slot of this author.
    pub fn seal_frees_slots(&self, author: &PublicKey) -> bool {
        let newest = self.page.head().time;
        self.slots.iter().any(|((key, ..), contenders)| {
            key == author
                && self.can_reuse_slot(contenders, u64::MAX)
                && !self.can_reuse_slot(contenders, newest)
        })
    }
}
