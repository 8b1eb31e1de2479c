//! Withdraws a request: its author signs a refusal of each part (G13).

use djdns_api::{control::calls, petition::PetitionOrigin};
use djdns_base::{key::SecretKey, util::message::message};
use djdns_governance::{
    petition::{Refusal, RefusalBody},
    reason::Reason,
};
use djdns_page::entry::Rdata;

use crate::{Client, ClientError, Petition, PetitionState, Result, keys::ring::Keyring, signing};

/// The words of a withdrawal, for readers that show it as a refusal.
const WITHDRAWAL_MESSAGE: &str = "withdrawn by the requester";

impl Client {
    /// Withdraws a request with the key that made it. `key` is only needed for a key that is not stored, as in the demonstration.
    pub fn withdraw_request(&mut self, id: &str, key: Option<&str>) -> Result<Petition> {
        let request = self.petition(id)?;
        if request.is_withdrawn() {
            return Ok(request);
        }
        self.check_request_withdrawal(&request, key)?;

        let author = request.author.to_string();
        let key = signing::unlock_signer(self, Some(key.unwrap_or(&author)))?;
        self.withdraw_request_with_key(&request, &key, &Reason::new(WITHDRAWAL_MESSAGE))
    }

    /// Fails unless this key, or by default one of the user's keys, can withdraw the request. No key is unlocked.
    pub fn check_request_withdrawal(
        &mut self,
        request: &Petition,
        key: Option<&str>,
    ) -> Result<()> {
        check_withdrawable(request)?;

        let is_author = match key {
            Some(_) => signing::signer_public_key(self, key)? == request.author,
            None => Keyring::open(self)?.find_by_public_key(&request.author)?.is_some(),
        };
        if is_author {
            return Ok(());
        }
        Err(ClientError::refused(
            message!("only its author can withdraw the request {}", request.id.short())
                .cause(format!("It was made by {}", request.author)),
        ))
    }

    /// Withdraws a request with an unlocked key. `reason` says whether a later change replaces it.
    pub(crate) fn withdraw_request_with_key(
        &mut self,
        request: &Petition,
        key: &SecretKey,
        reason: &Reason,
    ) -> Result<Petition> {
        let mut withdrawals = Vec::new();
        for part in &request.parts {
            let participant = request.author.raw();
            let body = RefusalBody {
                participant,
                petition: part.id,
                words: signing::write_reason(reason)?,
            };
            let signed =
                Refusal::sign(&request.page_id, &body, key).map_err(ClientError::refused)?;
            withdrawals.push(Rdata(signed.bytes().into()));
        }
        let request = self.call(calls::WithdrawRequest { withdrawals })?;

        if request.origin == PetitionOrigin::Sent && !self.daemon_runs()? {
            self.warn("the page's hosts learn of the withdrawal only when the daemon runs");
        }
        Ok(request)
    }
}

fn check_withdrawable(request: &Petition) -> Result<()> {
    if request.can_be_withdrawn() {
        return Ok(());
    }

    let refusal = message!("the request {} cannot be withdrawn: ", request.id.short());
    Err(ClientError::refused(match request.state {
        _ if request.refused_by.is_some() => refusal.and("a participant has refused it"),
        PetitionState::Expired => refusal.and("it has expired"),
        _ => refusal
            .and("the vote on it has ended")
            .step("To undo a granted change, send another request"),
    }))
}
