//! Finds the last vote of each voter, also of former members, and on proposals that have ended.
//!
//! A vote on a batch is a vote on each of its operations (G5b). A voter may instead vote on the operations of a batch, as she does
//! to cite requests. Her vote on the first of them then stands for the batch.

use std::collections::BTreeMap;

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::{petition::citation::RequestCitation, reason::Reason};

use super::{Records, convert_rows};
use crate::{
    keys::{Key, Section, last_id, last_number},
    record::Vote,
    rows::{Field, ProposalRow, VoteRow},
    table::{ReadError, Rows},
};

impl Records<'_> {
    /// A voter's last vote on an operation or a batch.
    pub fn vote(&self, id: &Id, voter: &PublicKey) -> Result<Option<Vote>, ReadError> {
        let row = self.load_row(id)?;
        self.find_vote(id, &row, &self.load_batch_operations(id, &row)?, voter)
    }

    /// The last vote of each voter on an operation or a batch, in the order of their keys.
    pub fn votes(&self, id: &Id) -> Result<Vec<Vote>, ReadError> {
        let row = self.load_row(id)?;
        let operations = self.load_batch_operations(id, &row)?;

        let mut by_voter: BTreeMap<PublicKey, Option<(Id, VoteRow)>> = BTreeMap::new();
        let targets = [*id].into_iter().chain(row.own_batches());
        for target in targets.chain(operations.first().copied()) {
            for found in self.forwards(Key::new(Section::Vote).id(&target).range()) {
                let (key, value) = found?;
                let voter = PublicKey::decode(last_id(&key)?.as_bytes())?;
                let vote = VoteRow::decode(&value)?;
                if operations.first() != Some(&target)
                    || self.stands_for_batch(&vote, &operations, &voter)?
                {
                    VoteRow::keep_last(by_voter.entry(voter).or_default(), (target, vote));
                }
            }
        }

        let mut votes = Vec::new();
        for (voter, last) in by_voter {
            votes.extend(last.map(|(target, vote)| vote.to_vote(target, voter)));
        }
        Ok(votes)
    }

    /// A voter's last vote on each operation or batch that her ballots name, by sequence.
    pub fn votes_by(&self, voter: &PublicKey) -> Rows<'_, Vote> {
        self.list_votes(Section::ByVoter, *voter)
    }

    /// [`Records::votes_by`] without the approvals. [`Records::vote`] also knows of a later approval through a batch.
    pub fn dissents_by(&self, voter: &PublicKey) -> Rows<'_, Vote> {
        self.list_votes(Section::Dissent, *voter)
    }

    fn list_votes(&self, section: Section, voter: PublicKey) -> Rows<'_, Vote> {
        let rows = self.backwards(Key::new(section).member(&voter).range());
        convert_rows(rows, move |(key, _)| {
            let target = last_id(&key)?;
            let sequence = last_number(&key[..key.len() - size_of::<Id>()])?;

            // A fold may have replaced the vote since the scan.
            let vote = self.load::<VoteRow>(&Key::vote(&target, &voter))?;
            let vote = vote.filter(|vote| vote.sequence == sequence);
            Ok(vote.map(|vote| vote.to_vote(target, voter)))
        })
    }

    /// `operations` is empty unless `id` is a batch.
    pub(super) fn find_vote(
        &self,
        id: &Id,
        row: &ProposalRow,
        operations: &[Id],
        voter: &PublicKey,
    ) -> Result<Option<Vote>, ReadError> {
        let mut last = row.find_last_vote(&|key| self.table.get(key), id, voter)?;
        if let Some(first) = operations.first()
            && let Some(vote) = self.load::<VoteRow>(&Key::vote(first, voter))?
            && self.stands_for_batch(&vote, operations, voter)?
        {
            VoteRow::keep_last(&mut last, (*first, vote));
        }
        Ok(last.map(|(target, vote)| vote.to_vote(target, *voter)))
    }

    /// Whether a vote on the first of a batch's operations is meant for all of them.
    fn stands_for_batch(
        &self,
        vote: &VoteRow,
        operations: &[Id],
        voter: &PublicKey,
    ) -> Result<bool, ReadError> {
        if Reason::read(&vote.reason).marks.citation.is_some() {
            return Ok(true);
        }
        for operation in operations {
            if self.table.get(&Key::vote(operation, voter).0)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The request that a voter has last cited in an approval of one of these targets.
    pub(super) fn find_citation(
        &self,
        targets: &[Id],
        voter: &PublicKey,
    ) -> Result<Option<RequestCitation>, ReadError> {
        let mut last: Option<(u64, String)> = None;
        for target in targets {
            if let Some(vote) = self.load::<VoteRow>(&Key::vote(target, voter))? {
                last = last.max(vote.citation);
            }
        }
        Ok(last.and_then(|(_, reason)| Reason::read(&reason).marks.citation))
    }

    /// Empty unless `id` is a batch in the log.
    pub(super) fn load_batch_operations(
        &self,
        id: &Id,
        row: &ProposalRow,
    ) -> Result<Vec<Id>, ReadError> {
        if !row.is_batch {
            return Ok(Vec::new());
        }
        Ok(self.load_statement(id)?.as_batch().map_or_default(|batch| batch.operations.clone()))
    }
}
