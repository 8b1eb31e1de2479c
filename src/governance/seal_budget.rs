//! Chooses the statements that fit into the next seal (S4).
//!
//! A seal has a limit on the bytes of its statements, and its proposal has a limit on their ids.

use std::collections::BTreeSet;

use djdns_base::util::sort::CompactSort;

use super::{seal::Contents, *};

/// The size up to which a seal lists all ballots on one operation, even when fewer are enough (choice: half a seal).
const SUPPORT_BYTES_MAX: usize = SEAL_STATEMENTS_BYTES_MAX / 2;
const SUPPORT_IDS_MAX: usize = SEAL_IDS_MAX / 2;

impl Governance {
    /// The statements that the next seal applies: presences, then the operations of every
    /// register's walk, with all ballots that count on them, as far as a seal has space.
    pub(super) fn select_seal_contents(&self, left: &OrdSet<Register>) -> Contents {
        let mut budget = SealBudget::default();
        let mut contents = Contents::default();
        for presence in self.presences.values() {
            if budget.try_add_all([presence]) {
                contents.presences.push(presence.id());
            }
        }
        for register in self.registers.keys().filter(|register| !left.contains(*register)) {
            for id in self.find_sealable_chain(register) {
                let Some(proposal) = self.operations.get(&id) else { break };
                let support = self.supporting_statements(proposal, SUPPORT_BYTES_MAX);
                let statements = support.iter().chain([&proposal.statement]);
                if !budget.try_add_all(statements) {
                    break;
                }
                contents.operations.push(id);
                for statement in &support {
                    match statement.kind() {
                        Kind::Batch => contents.batches.push(statement.id()),
                        _ => contents.ballots.push(statement.id()),
                    }
                }
            }
        }
        contents.normalize();
        contents
    }

    /// The ballots that count on an operation, and the batches through which they do. When the
    /// ballots take more than `bytes_max`, or half of a seal's ids, only the strongest approving ones that are enough.
    pub(super) fn supporting_statements(
        &self,
        proposal: &Proposal,
        bytes_max: usize,
    ) -> Vec<Statement> {
        let mut support: Vec<Statement> =
            proposal.cast.values().map(|cast| cast.ballot.clone()).collect();
        let bytes: usize = support.iter().map(|ballot| ballot.bytes().len()).sum();
        if bytes > bytes_max || support.len() > SUPPORT_IDS_MAX {
            support = self.minimal_supporting_statements(proposal);
        }
        let id = proposal.statement.id();
        let named = |batch: &&Statement| {
            let mut ballots = support.iter().filter_map(Statement::as_ballot);
            ballots.any(|ballot| ballot.choice(&batch.id()).is_some())
        };
        // A displaced operation would count again where its competitor is not listed.
        let author = proposal.statement.author();
        let batches: Vec<Statement> =
            self.batches_containing(&id, &author).filter(named).cloned().collect();
        support.extend(batches);
        support
    }

    fn minimal_supporting_statements(&self, proposal: &Proposal) -> Vec<Statement> {
        let tally = proposal.flow.tally();
        let track = proposal.operation().change.track();
        let needed = tally.needed(track, self.page.parameters());
        let voters = tally::voters_needed(self.page.parameters(), self.page.roster().len());
        let approving = proposal.cast.iter().filter(|(_, cast)| cast.choice == Choice::Approve);
        let mut ranked: Vec<(u64, &Cast)> = approving
            .filter_map(|(voter, cast)| {
                let absorbed = self.absorbed(proposal, voter)?;
                Some((absorbed.own + absorbed.lent, cast))
            })
            .collect();
        ranked.sort_compact_by_key(|(power, cast)| (Reverse(*power), cast.ballot.id()));
        let mut sum = 0;
        let mut chosen = Vec::new();
        for (power, cast) in ranked {
            if sum >= needed && chosen.len() >= voters {
                break;
            }
            sum += u128::from(power);
            chosen.push(cast.ballot.clone());
        }
        chosen
    }

    /// Whether even the fewest ballots that make an operation eligible do not fit into one seal.
    pub(crate) fn is_too_large_to_seal(&self, proposal: &Proposal) -> bool {
        // This is asked often, and nearly always has an easy answer.
        let ballots = proposal.cast.len();
        if ballots <= SUPPORT_BYTES_MAX / (BALLOT_BYTES_MAX + ENVELOPE_BYTES) {
            return false;
        }
        let bytes: usize = proposal.cast.values().map(|cast| cast.ballot.bytes().len()).sum();
        if ballots + (BATCH_SLOTS as usize) < SEAL_IDS_MAX && bytes <= SUPPORT_BYTES_MAX {
            return false;
        }

        let support = self.supporting_statements(proposal, SUPPORT_BYTES_MAX);
        !SealBudget::default().try_add_all(support.iter().chain([&proposal.statement]))
    }

    /// The number of presences and ballots that the next seal may list. A ballot counts once for each operation.
    pub(super) fn count_presences_and_ballots(&self) -> usize {
        let ballots: usize = self.operations.values().map(|proposal| proposal.cast.len()).sum();
        self.presences.len() + ballots
    }

    /// The operations that have passed, and that no seal has space for.
    pub fn oversized_operations(&self) -> impl Iterator<Item = &Proposal> {
        let passed = self.operations.values().filter(|proposal| self.has_enough_votes(proposal));
        passed.filter(|proposal| self.is_too_large_to_seal(proposal))
    }
}

/// The statements that a seal has so far, each counted once.
#[derive(Default)]
struct SealBudget {
    bytes: usize,
    taken: BTreeSet<Id>,
}

impl SealBudget {
    /// Takes all of these statements, or none.
    fn try_add_all<'s>(&mut self, statements: impl IntoIterator<Item = &'s Statement>) -> bool {
        let new = statements.into_iter().filter(|statement| !self.taken.contains(&statement.id()));
        let new: Vec<&Statement> = new.collect();

        let bytes = self.bytes + new.iter().map(|statement| statement.bytes().len()).sum::<usize>();
        if bytes > SEAL_STATEMENTS_BYTES_MAX || self.taken.len() + new.len() > SEAL_IDS_MAX {
            return false;
        }

        self.bytes = bytes;
        self.taken.extend(new.iter().map(|statement| statement.id()));
        true
    }
}
