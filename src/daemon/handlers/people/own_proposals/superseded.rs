//! Selects the setbacks in which another operation has won, for the field `superseded` of `--json`.

use djdns_api::{inbox::SupersededProposal, people::ProposalSetback};
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::{Governance, history::Outcome, statement::Statement};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};

use super::{ProposalHistory, SetbackRow};
use crate::{
    handlers::{operations::describe_subject, people::reported::ReportedHeights},
    limits::SUPERSEDED_TOLD_MAX,
};

/// The operations of an author that were superseded in the last days, or are about to be. Each operation of a batch has its own row.
pub(in crate::handlers) fn list_superseded(
    node: &Node,
    page: &Governance,
    author: &PublicKey,
    now: Timestamp,
) -> Vec<SupersededProposal> {
    // The search for setbacks may read the whole log.
    let has_open = page.proposals().any(|open| open.statement().author() == *author);
    let has_lost = page.closed().any(|(_, ended)| {
        ended.author == Some(*author) && matches!(ended.outcome, Outcome::Superseded { .. })
    });
    if !has_open && !has_lost {
        return Vec::new();
    }

    let history = ProposalHistory::new(node, page, &ReportedHeights::read(node, &page.page().id()));
    let rows = history.list_rows(author).into_iter().filter(|row| {
        !row.is_settled
            && matches!(row.setback, ProposalSetback::Outranked | ProposalSetback::Superseded)
    });
    let losses = rows.filter_map(|row| history.describe_loss(row, author, now));
    losses.take(SUPERSEDED_TOLD_MAX).collect()
}

impl ProposalHistory<'_> {
    /// `None` if the key is only a co-author, or the seal is not among the seals of the last days.
    fn describe_loss(
        &self,
        row: SetbackRow,
        author: &PublicKey,
        now: Timestamp,
    ) -> Option<SupersededProposal> {
        let page = self.page;
        let sealed = match page.outcome(&row.id) {
            None => None,
            Some(outcome) => {
                let head = page.known_seals().find(|head| head.height == outcome.height())?;
                let time = Timestamp(head.time);
                (time + SUPERSEDED_TOLD >= now).then_some(Some((head.height, time)))?
            }
        };

        let lost = self.find_statement(&row.id).filter(|lost| lost.author() == *author)?;
        let by = row.cause?;
        let winner = self.find_statement(&by);
        let subject =
            |statement: &Statement| Some(describe_subject(page, statement.as_operation()?));
        Some(SupersededProposal {
            page: page.page().name().clone(),
            id: row.id,
            subject: subject(&lost)?,
            by,
            by_author: winner.as_ref().map(Statement::author),
            by_subject: winner.as_ref().and_then(subject),
            sealed,
        })
    }
}
