//! Signs the end of a member's names together with her removal (G5).
//!
//! The author proposes the ends first, so that no voter gets the removal without them. Each voter then signs their approval, which
//! her node holds until the removal is sealed.

use djdns_api::{
    control::calls::grants as calls,
    grants::{EndsDraft, WaitingEnds},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_governance::{
    ballot::Choice,
    operation::Track,
    reason::{Purpose, Reason},
    statement::Statement,
};

use crate::{Client, ClientError, Result, propose::proposer::Proposer, signing};

/// The reason that voters read if the user gives none.
pub(super) const DEFAULT_REASON: &str = "its holder is no longer a member";

/// Proposes the ends of these members' names, or takes them back if the members keep their grants.
///
/// Returns the proposer for the removals, whose vote shows that choice.
pub(crate) fn prepare_removals(
    client: &mut Client,
    mut proposer: Proposer,
    members: &[PublicKey],
    keeps_grants: bool,
) -> Result<Proposer> {
    let drafts = client.call(calls::DraftEnds {
        page: proposer.page.clone(),
        author: proposer.key.public(),
        members: members.to_vec(),
    })?;

    for ends in &drafts {
        if keeps_grants {
            withdraw_ends(client, &proposer.key, ends)?;
        } else if let Err(error) = propose_ends(client, &proposer, ends, members.len()) {
            // An urgent removal must not depend on free slots, or on a page below.
            client.warn(
                message!(
                    "the names of {} need a further vote after the removal: ",
                    ends.member.stub()
                )
                .because(error.message()),
            );
        }
    }

    if let Some(reason) = &mut proposer.approval {
        reason.marks.keeps_grants = keeps_grants;
    }
    Ok(proposer)
}

/// Leaves `reserved` slots for the removals.
fn propose_ends(
    client: &mut Client,
    proposer: &Proposer,
    ends: &EndsDraft,
    reserved: usize,
) -> Result<()> {
    if ends.missing.is_empty() {
        return Ok(());
    }

    let page = ends.page.to_string();
    let key = &proposer.key;
    let slots = ends.missing.len() + reserved;
    Proposer { page: page.clone(), ..proposer.clone() }.seal_first_if_needed(
        client,
        slots,
        Track::Two,
    )?;

    let mut sign = |client: &mut Client| {
        let draft =
            signing::fetch_participant_draft(client, &page, &key.public(), Vec::new(), slots)?;
        if draft.slots.len() < slots {
            return Err(ClientError::refused("you have too many open proposals"));
        }

        let mut statements = Vec::new();
        for (change, slot) in ends.missing.iter().zip(&draft.slots) {
            statements.push(signing::sign_operation(&draft, key, *slot, change.clone())?);
        }
        let ids = statements.iter().map(Statement::id).collect();
        let reason = Reason::for_purpose(Purpose::AwaitRemoval(ends.member.raw()));
        statements.extend(signing::sign_ballots(&draft, key, ids, Choice::Withdraw, &reason)?);
        Ok(statements)
    };
    signing::build_and_submit(client, &mut sign).map(drop)
}

/// Replaces the mark of waiting ends by a plain withdrawal. Nodes then delete the approvals that they hold.
fn withdraw_ends(client: &mut Client, key: &SecretKey, ends: &EndsDraft) -> Result<()> {
    if ends.waiting.is_empty() {
        return Ok(());
    }

    let page = ends.page.to_string();
    let mut sign = |client: &mut Client| {
        let draft = signing::fetch_participant_draft(client, &page, &key.public(), Vec::new(), 0)?;
        signing::sign_ballots(
            &draft,
            key,
            ends.waiting.clone(),
            Choice::Withdraw,
            &Reason::default(),
        )
    };
    signing::build_and_submit(client, &mut sign).map(drop)
}

/// [`hold_approvals`] for removals that a proposer has just approved. A proposal's own vote gets no tally, which would list the ends.
pub(crate) fn approve_own_ends(
    client: &mut Client,
    proposer: &Proposer,
    page: Id,
    removals: Vec<Id>,
) -> Result<()> {
    if proposer.approval.is_some() {
        let voter = proposer.key.public();
        let ends = client.call(calls::ListWaitingEnds { page, voter, removals })?;
        hold_approvals(client, &proposer.key, &ends);
    }
    Ok(())
}

/// Signs the approval of ends, and gives it to the node. The vote on the removal counts also if this fails.
pub(crate) fn hold_approvals(client: &mut Client, key: &SecretKey, ends: &[WaitingEnds]) {
    for ends in ends {
        let page = ends.page.to_string();
        let held = signing::retry_on_conflict(|| {
            let draft =
                signing::fetch_participant_draft(client, &page, &key.public(), Vec::new(), 0)?;
            let operations = ends.operations.clone();
            let ballots = signing::sign_ballots(
                &draft,
                key,
                operations,
                Choice::Approve,
                &Reason::new(DEFAULT_REASON),
            )?;
            let ballots = signing::encode_statements(&ballots);
            client.call(calls::HoldBallots { ends: ends.clone(), ballots })
        });

        if let Err(error) = held {
            client.report_omission(
                message!(
                    "your vote does not cover the end of the names of {}: ",
                    ends.member.stub()
                )
                .because(error.message())
                .step("Approve the removal again"),
            );
        }
    }
}
