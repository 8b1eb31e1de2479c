//! Reports the changes of a page as they happen.
//!
//! A poll requests only the newest event of the history. The seal and the proposals are read when that event has
//! changed.

use std::{collections::BTreeMap, ops::ControlFlow, time::Duration};

use djdns_api::{control::calls, excerpt::HistoryQuery, report::history::RowKind};
use djdns_base::{id::Id, key::PublicKey, util::plural::format_count};
use djdns_os::clock;

use crate::{Client, Proposal, ProposalState, Result};

/// The pause between two polls of a daemon (choice: fast enough for a person who waits).
const DAEMON_POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause without a daemon, when each poll opens the data directory (choice: other commands seldom wait for the
/// lock).
const DIRECT_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A change that [`Client::watch_page`] reports. A batch counts as one proposal.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum PageChange {
    /// A proposal has arrived.
    #[non_exhaustive]
    Proposed {
        /// The id of the proposal.
        id: Id,
        /// Who proposed it. `None` if the proposal has ended and the node no longer knows its author.
        author: Option<PublicKey>,
        /// The change in one line.
        summary: String,
    },
    /// A proposal was decided, or its decision has changed: for example from approved to final.
    #[non_exhaustive]
    Decided {
        /// The id of the proposal.
        id: Id,
        /// The decision.
        decision: Decision,
        /// The change in one line.
        summary: String,
    },
    /// The page has a new seal. Of several seals between two polls, only the newest is reported.
    #[non_exhaustive]
    Sealed {
        /// The id of the seal.
        seal: Id,
        /// The height of the seal.
        height: u64,
    },
    /// A poll found no change. The callback can stop here, for example at a deadline.
    Idle,
}

/// How a proposal was decided. Until a seal ends the proposal, further ballots can change the decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Decision {
    /// It has enough votes, and waits for a seal.
    Approved,
    /// A seal made it final.
    Final,
    /// It can no longer get enough votes.
    Rejected,
    /// Another proposal took its place.
    Superseded,
    /// Its author withdrew it.
    Withdrawn,
    /// It was not decided in time.
    Expired,
    /// It cannot be applied to the page.
    Dropped,
    /// The changes of a batch were decided differently.
    Mixed,
}

impl Decision {
    /// `None` while the proposal is undecided.
    fn from_state(state: ProposalState) -> Option<Decision> {
        Some(match state {
            ProposalState::Unknown | ProposalState::Open | ProposalState::Waiting => return None,
            ProposalState::Ratified | ProposalState::Passed => Decision::Approved,
            ProposalState::Sealed => Decision::Final,
            ProposalState::Defeated => Decision::Rejected,
            ProposalState::Outvoted | ProposalState::Displaced | ProposalState::Superseded => {
                Decision::Superseded
            }
            ProposalState::Withdrawn => Decision::Withdrawn,
            ProposalState::Expired => Decision::Expired,
            ProposalState::Faulty | ProposalState::Dropped => Decision::Dropped,
        })
    }

    /// A batch is decided when all its operations are.
    fn from_batch_states(states: &[(ProposalState, usize)]) -> Option<Decision> {
        let all: Vec<Decision> =
            states.iter().map(|(state, _)| Decision::from_state(*state)).collect::<Option<_>>()?;
        all.into_iter()
            .reduce(|decision, other| if decision == other { decision } else { Decision::Mixed })
    }
}

impl Client {
    /// Calls `report` with each change of a page from now on, until it returns [`ControlFlow::Break`].
    pub fn watch_page(
        &mut self,
        page: &str,
        mut report: impl FnMut(PageChange) -> ControlFlow<()>,
    ) -> Result<()> {
        // The name may later resolve to another page.
        let page = self.page_summary(page)?.page_id.to_string();
        let mut newest = newest_event(self, &page)?;
        let mut known = WatchedPageState::read(self, &page)?;
        let mut changes = Vec::new();
        loop {
            let has_daemon = self.daemon_runs()?;
            self.release_data_dir();
            if changes.drain(..).try_for_each(&mut report).is_break() {
                return Ok(());
            }
            clock::pause(if has_daemon { DAEMON_POLL_INTERVAL } else { DIRECT_POLL_INTERVAL });
            // The daemon may have ended just now. This request only reads, so it can be repeated.
            let event = newest_event(self, &page).or_else(|_| newest_event(self, &page))?;
            if event.is_none() || event != newest {
                let now = WatchedPageState::read(self, &page)?;
                changes = now.changes_since(&known);
                (newest, known) = (event, now);
            }
            if changes.is_empty() {
                changes.push(PageChange::Idle);
            }
        }
    }
}

/// The kind and id of the newest event.
fn newest_event(client: &mut Client, page: &str) -> Result<Option<(RowKind, Id)>> {
    let of = HistoryQuery { count: 1, ..HistoryQuery::default() };
    let part = client.call(calls::ReadHistory { page: page.to_owned(), query: of })?;
    Ok(part.rows.first().map(|row| (row.kind, row.id)))
}

/// The newest seal and the proposals of a page at one time.
#[derive(Clone, Default)]
struct WatchedPageState {
    seal: Id,
    height: u64,
    proposals: BTreeMap<Id, ProposalStatus>,
}

#[derive(Clone)]
struct ProposalStatus {
    author: Option<PublicKey>,
    summary: String,
    decision: Option<Decision>,
}

impl WatchedPageState {
    fn read(client: &mut Client, page: &str) -> Result<WatchedPageState> {
        let info = client.page_info(page)?;
        let mut proposals = BTreeMap::new();
        let mut after = 0;
        loop {
            // With ended proposals, so that a proposal that is made and sealed between two polls is not missed.
            let list = client.list_proposals_from_offset(page, true, after)?;
            let is_last = list.more == 0 || list.proposals.is_empty();
            after += list.proposals.len();
            for batch in list.batches {
                let summary = format!("a batch of {}", format_count(batch.size(), "change"));
                let author = Some(batch.author);
                let decision = Decision::from_batch_states(&batch.states);
                proposals.insert(batch.id, ProposalStatus { author, summary, decision });
            }
            for Proposal { id, author, summary, state, .. } in list.proposals {
                let author = Some(author);
                let decision = Decision::from_state(state);
                proposals.insert(id, ProposalStatus { author, summary, decision });
            }
            if is_last {
                return Ok(WatchedPageState {
                    seal: info.seal,
                    height: info.summary.height,
                    proposals,
                });
            }
        }
    }

    fn changes_since(&self, before: &WatchedPageState) -> Vec<PageChange> {
        let mut changes = Vec::new();
        for (&id, now) in &self.proposals {
            let earlier = before.proposals.get(&id);
            if earlier.is_none() {
                let author = now.author;
                let summary = now.summary.clone();
                changes.push(PageChange::Proposed { id, author, summary });
            }
            if let Some(decision) = now.decision
                && earlier.is_none_or(|earlier| earlier.decision != now.decision)
            {
                changes.push(PageChange::Decided { id, decision, summary: now.summary.clone() });
            }
        }
        if self.seal != before.seal {
            changes.push(PageChange::Sealed { seal: self.seal, height: self.height });
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_proposal(state: ProposalState) -> WatchedPageState {
        let status = ProposalStatus {
            author: None,
            summary: "set www".to_owned(),
            decision: Decision::from_state(state),
        };
        WatchedPageState { proposals: [(Id::ZERO, status)].into(), ..WatchedPageState::default() }
    }

    #[test]
    fn each_step_of_a_proposal_is_reported_once() {
        let id = Id::ZERO;
        let summary = || "set www".to_owned();
        let proposed = PageChange::Proposed { id, author: None, summary: summary() };
        let decided = |decision| PageChange::Decided { id, decision, summary: summary() };
        let empty = WatchedPageState::default();
        let open = with_proposal(ProposalState::Open);
        let approved = with_proposal(ProposalState::Ratified);
        let seal = Id::from_bytes([1; 32]);
        let sealed = WatchedPageState { seal, height: 1, ..with_proposal(ProposalState::Sealed) };
        let all = [proposed, decided(Decision::Final), PageChange::Sealed { seal, height: 1 }];
        assert_eq!(open.changes_since(&empty), all[..1]);
        assert_eq!(approved.changes_since(&open), [decided(Decision::Approved)]);
        assert_eq!(sealed.changes_since(&approved), all[1..]);
        assert_eq!(sealed.changes_since(&empty), all, "made and sealed between two polls");
        assert_eq!(sealed.changes_since(&sealed), []);
        assert_eq!(empty.changes_since(&approved), [], "the node has forgotten the proposal");
    }

    #[test]
    fn a_batch_is_decided_with_its_last_operation() {
        let of = |states: &[ProposalState]| {
            let states: Vec<_> = states.iter().map(|state| (*state, 1)).collect();
            Decision::from_batch_states(&states)
        };
        assert_eq!(of(&[ProposalState::Ratified, ProposalState::Open]), None);
        assert_eq!(of(&[ProposalState::Ratified, ProposalState::Passed]), Some(Decision::Approved));
        assert_eq!(of(&[ProposalState::Sealed, ProposalState::Expired]), Some(Decision::Mixed));
    }
}
