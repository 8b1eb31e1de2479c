//! The released reports of proposals, batches, petitions and the inbox.

use crate::{
    api::{
        inbox::{Inbox, PageInbox},
        petition::{Petition, PetitionOrigin},
        proposal::{Batch, Proposal},
        report::{
            BallotReport, BatchChange, BatchReport, HostWord, InboxPage, InboxReport,
            OperationReport, PetitionReport, ROSTER, Rival,
        },
    },
    text,
    text::{change::diff::lines_to_strings, people::DisplayNames},
};

pub(super) fn reports<'a, T, R: From<&'a T>>(all: &'a [T]) -> Vec<R> {
    all.iter().map(R::from).collect()
}

impl From<&Proposal> for OperationReport {
    fn from(proposal: &Proposal) -> OperationReport {
        let rivals = proposal.rivals.iter().map(|rival| Rival {
            id: rival.id.to_string(),
            author: rival.author.to_string(),
            change: rival.subject.to_string(),
        });
        let ballots = proposal.votes.iter().map(|vote| BallotReport {
            voter: vote.voter.to_string(),
            choice: text::proposal::choice_label(vote.choice).to_owned(),
            power: vote.power,
            lent: vote.lent,
            reason: vote.reason.clone(),
        });
        OperationReport {
            id: proposal.id.to_string(),
            track: proposal.track,
            author: proposal.author.to_string(),
            owner: proposal.subject.owner().map_or_else(|| ROSTER.to_owned(), ToString::to_string),
            change: proposal.subject.to_string(),
            diff: lines_to_strings(proposal.lines.clone()),
            excludes: rivals.collect(),
            approve: proposal.approving,
            reject: proposal.rejecting,
            abstain: proposal.abstaining,
            total: proposal.total,
            needed: proposal.required,
            voters: proposal.approvers,
            voters_needed: proposal.approvers_needed,
            votes_needed: proposal.votes_needed,
            state: proposal.state.as_str().to_owned(),
            reason: proposal.cause.to_string(),
            height: proposal.end_height(),
            expires: proposal.expires_at.map(|at| at.0),
            seconds_left: proposal.expires_in.map(|left| left.as_secs()),
            awaited: proposal.awaited.iter().map(ToString::to_string).collect(),
            awaited_more: proposal.awaited_more,
            awaited_away: proposal.awaited_away.clone(),
            seal_due: proposal.seal_due.map(|at| at.0),
            unsealed: proposal.delay.as_ref().map(ToString::to_string),
            warning: proposal.warning_text(&DisplayNames::unnamed()).unwrap_or_default(),
            ballots: ballots.collect(),
        }
    }
}

impl From<&Batch> for BatchReport {
    fn from(batch: &Batch) -> BatchReport {
        let first = batch.first.iter().map(|operation| BatchChange {
            id: operation.id.to_string(),
            change: operation.subject.to_string(),
            diff: lines_to_strings(operation.lines.clone()),
        });
        BatchReport {
            id: batch.id.to_string(),
            author: batch.author.to_string(),
            operations: batch.size(),
            states: batch.states.iter().map(|(state, n)| (state.as_str().to_owned(), *n)).collect(),
            approve_least: batch.approving[0],
            approve_most: batch.approving[1],
            reject_least: batch.rejecting[0],
            reject_most: batch.rejecting[1],
            needed: batch
                .first
                .iter()
                .map(|operation| operation.required)
                .max()
                .unwrap_or_default(),
            votes_needed: batch.votes_needed,
            expires: batch.expires_at.map(|at| at.0),
            seconds_left: batch.expires_in.map(|left| left.as_secs()),
            first: first.collect(),
        }
    }
}

impl From<&Petition> for PetitionReport {
    fn from(petition: &Petition) -> PetitionReport {
        let hosts = petition.responses.iter().map(|response| HostWord {
            host: response.host.to_string(),
            said: response.state.as_str().to_owned(),
            at: response.at.0,
            words: response.reason.clone(),
        });
        PetitionReport {
            id: petition.id.to_string(),
            page: petition.page.to_string(),
            page_id: petition.page_id.to_string(),
            author: petition.author.to_string(),
            owner: petition.owner.to_string(),
            change: petition.purpose.to_string(),
            diff: lines_to_strings(petition.lines.clone()),
            words: petition.message.clone(),
            joins_as: petition.joins_as.clone(),
            created: petition.created.0,
            received: petition.received.0,
            source: match petition.origin {
                PetitionOrigin::Local => "local".to_owned(),
                PetitionOrigin::Sent => "sent".to_owned(),
                PetitionOrigin::Peer(address) => address.to_string(),
            },
            state: petition.state_label().to_owned(),
            operation: petition.proposal.map(|id| id.to_string()),
            operation_state: petition.proposal_state.map(|state| state.as_str().to_owned()),
            final_from: petition.final_from.map(|at| at.0),
            refused_by: petition.refused_by.map(|key| key.to_string()),
            reason: petition.reason.clone(),
            expires: petition.expires_at.0,
            seconds_left: petition.expires_in.as_secs(),
            hosts: hosts.collect(),
        }
    }
}

impl From<&Inbox> for InboxReport {
    fn from(inbox: &Inbox) -> InboxReport {
        let page = |page: &PageInbox| InboxPage {
            page: page.name.to_string(),
            page_id: page.page_id.to_string(),
            selector: Some(page.page.clone()),
            batches: reports(&page.batches),
            operations: reports(&page.proposals),
            more_operations: page.more,
            petitions: reports(&page.petitions),
            superseded: page.superseded_rows(),
        };
        let unsealed = inbox.obstacles.iter().map(|obstacle| {
            text::quorum::describe_obstacle(obstacle, &DisplayNames::unnamed()).to_string()
        });
        InboxReport {
            key: inbox.key.to_string(),
            pages: inbox.pages.iter().map(page).collect(),
            unsealed: unsealed.collect(),
            unhosted: inbox.unhosted.clone(),
            removed: inbox.removed.clone(),
            offered: inbox.offered.clone(),
        }
    }
}
