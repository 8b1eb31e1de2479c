//! Adds up the votes of members who have approved one request without seeing each other's proposals (G13).
//!
//! The daemon has no identity key. So the watcher, the console or `djdns inbox` signs, with keys that have no passphrase.
//! Otherwise the equal proposal stays in the member's inbox.

use djdns_api::{control::calls, error::request::RequestNote, plan::DuplicateProposal};
use djdns_base::key::SecretKey;
use djdns_governance::{
    ballot::Choice,
    reason::{Purpose, Reason},
};

use crate::{Client, Result, keys::ring::Keyring, signing};

/// Approves each proposal that equals the user's own grant of the same request. After a failure, the next call tries again.
pub fn approve_duplicate_proposals(client: &mut Client) {
    let (stored, _) = Keyring::open(client).and_then(|ring| ring.load_all()).unwrap_or_default();
    let keys: Vec<SecretKey> = stored.iter().filter_map(|key| key.file.secret()).collect();
    if keys.is_empty() {
        return;
    }

    let voters = keys.iter().map(SecretKey::public).collect();
    for grant in
        client.call_if_possible(calls::plan::ListEqualGrants { voters }).unwrap_or_default()
    {
        let Some(key) = keys.iter().find(|key| key.public() == grant.voter) else { continue };

        // She may have taken her approval back on another machine.
        if !client.wait_for_sync(grant.page) {
            continue;
        }
        if let Err(error) = approve_duplicate(client, key, &grant) {
            tracing::debug!(%error, request = %grant.request, "cannot approve an equal proposal");
        }
    }
}

fn approve_duplicate(
    client: &mut Client,
    key: &SecretKey,
    grant: &DuplicateProposal,
) -> Result<()> {
    let page = grant.page.to_string();
    let mut draft = signing::fetch_draft_unchecked(client, &page, &grant.voter, Vec::new(), 0)?;

    // The sync may have brought further votes.
    if !client.call(calls::plan::ListEqualGrants { voters: vec![grant.voter] })?.contains(grant) {
        return Ok(());
    }

    let equal = grant.operations.clone();
    let mut ballots =
        signing::sign_ballots(&draft, key, equal, Choice::Approve, &Reason::new(&grant.reason))?;
    if let Some(last) = ballots.last().and_then(|ballot| ballot.as_ballot()) {
        draft.sequence = last.sequence.saturating_add(1);
    }
    let own = grant.replaces.clone();
    ballots.extend(signing::sign_ballots(
        &draft,
        key,
        own,
        Choice::Withdraw,
        &Reason::for_purpose(Purpose::Replacement),
    )?);
    signing::submit_statements(client, &ballots)?;

    if let Some(proposal) = grant.operations.first() {
        client
            .show_note(RequestNote::ApprovalAdded { request: grant.request, proposal: *proposal });
    }
    Ok(())
}
