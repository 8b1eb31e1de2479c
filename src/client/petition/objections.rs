//! Turns a member's refusal of an applicant into her vote, once another member has proposed that applicant (G13).
//!
//! The refusal and the proposal may cross. The daemon has no identity key, so the watcher, the console or `djdns inbox` then signs,
//! with keys that have no passphrase. Otherwise the proposal waits in the member's inbox.

use djdns_api::control::calls;
use djdns_base::key::SecretKey;
use djdns_governance::ballot::Choice;

use crate::{Client, Petition, ProposalState, Result, keys::ring::Keyring};

/// Rejects each open admission whose request the user has refused. After a failure, the next call tries again.
pub fn reject_refused_applicants(client: &mut Client) {
    let (stored, _) = Keyring::open(client).and_then(|ring| ring.load_all()).unwrap_or_default();
    let keys: Vec<SecretKey> = stored.iter().filter_map(|key| key.file.secret()).collect();
    if keys.is_empty() {
        return;
    }

    let voters: Vec<_> = keys.iter().map(SecretKey::public).collect();
    let list = |client: &mut Client| {
        client
            .call_if_possible(calls::plan::ListRefusedAdmissions { voters: voters.clone() })
            .unwrap_or_default()
    };
    for refused in list(client) {
        let Some(key) = keys.iter().find(|key| key.public() == refused.voter) else { continue };
        // She may have voted on another machine.
        if !client.wait_for_sync(refused.page) || !list(client).contains(&refused) {
            continue;
        }
        let (page, ids) = (refused.page.to_string(), [refused.operation.to_string()]);
        if let Err(error) = client.vote_with_key(&page, &ids, Choice::Reject, &refused.reason, key)
        {
            tracing::debug!(%error, operation = %refused.operation, "cannot reject a refused applicant");
        }
    }
}

impl Client {
    /// Rejects the open proposal to admit the author of a request, and returns the request afterwards. `None` without such a proposal.
    pub(super) fn reject_admission(
        &mut self,
        request: &Petition,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Option<Petition>> {
        let is_open =
            request.joins_as.is_some() && request.proposal_state == Some(ProposalState::Open);
        let Some(proposal) = request.proposal.filter(|_| is_open) else { return Ok(None) };
        self.vote_with_key(
            &request.page_id.to_string(),
            &[proposal.to_string()],
            Choice::Reject,
            reason,
            key,
        )?;
        self.petition(&request.id.to_string()).map(Some)
    }
}
