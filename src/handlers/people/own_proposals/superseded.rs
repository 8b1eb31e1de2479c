//! Selects the setbacks in which another operation has won, for the field `superseded` of `--json`.

use djdns_api::{failure::Failure, inbox::SupersededProposal, people::ProposalSetback};
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::{Governance, statement::Statement};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};

use super::{ProposalHistory, SetbackRow};
use crate::{
    limits::SUPERSEDED_TOLD_MAX, operations::describe_subject, people::reported::ReportedHeights,
};

/// The operations of an author that were superseded in the last days, or are about to be. Each operation of a batch has its own row.
pub(crate) fn list_superseded(
    node: &Node,
    page: &Governance,
    author: &PublicKey,
    now: Timestamp,
) -> Result<Vec<SupersededProposal>, Failure> {
    let reported = ReportedHeights::read(node, &page.page().id());
    let history = ProposalHistory::new(node, page, &reported)?;

    let mut losses = Vec::new();
    for row in history.list_rows(author)? {
        let is_loss =
            matches!(row.setback, ProposalSetback::Outranked | ProposalSetback::Superseded);
        if is_loss && !row.is_settled && losses.len() < SUPERSEDED_TOLD_MAX {
            losses.extend(history.describe_loss(row, author, now)?);
        }
    }
    Ok(losses)
}

impl ProposalHistory<'_> {
    /// `None` if the key is only a co-author, or the seal is not among the seals of the last days.
    fn describe_loss(
        &self,
        row: SetbackRow,
        author: &PublicKey,
        now: Timestamp,
    ) -> Result<Option<SupersededProposal>, Failure> {
        let page = self.page;
        let lost = self.records.proposal(&row.id)?.filter(|lost| lost.author() == *author);
        let (Some(lost), Some(by)) = (lost, row.cause) else { return Ok(None) };

        let mut sealed = None;
        if let Some(outcome) = lost.outcome {
            let seal = self.records.seal(outcome.height())?;
            let Some(seal) = seal.filter(|seal| seal.time + SUPERSEDED_TOLD >= now) else {
                return Ok(None);
            };
            sealed = Some((seal.height, seal.time));
        }

        let winner = self.find_statement(&by);
        let describe =
            |statement: &Statement| Some(describe_subject(page, statement.as_operation()?));
        Ok(describe(&lost.statement).map(|subject| SupersededProposal {
            page: page.page().name().clone(),
            id: row.id,
            subject,
            by,
            by_author: winner.as_ref().map(Statement::author),
            by_subject: winner.as_ref().and_then(describe),
            sealed,
        }))
    }
}
