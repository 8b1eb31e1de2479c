//! The steps of a person who has requested to join a page: waiting for the decision, and hosting the page (G14).

use std::time::Duration;

use djdns_api::{
    admissions::OpenAdmissions, error::action::ActionError, report::PageReport,
    text::display_domain,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::{ballot::Choice, presence::is_name};
use djdns_os::clock;

use crate::{
    Client, ClientError, ErrorKind, JoinRequest, PetitionState, PresenceUpdate, ProposalState,
    Result, keys::copies, participant, signing,
};

/// The pause between two checks of the page (choice).
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Checks of the page for each check of the petition, which sends a request to the hosts (choice: 10 s).
const POLLS_PER_PETITION: u32 = 20;

impl Client {
    /// Waits until the participants have admitted the user, and then hosts the page on this node, as [`Client::host`] does.
    pub fn wait_for_admission(
        &mut self,
        page: Id,
        request: &JoinRequest,
    ) -> Result<PresenceUpdate> {
        for poll in 0_u32.. {
            if self.is_admitted(page, request, poll)? {
                break;
            }
            clock::pause(POLL_INTERVAL);
        }
        self.host_after_admission(page, request)
    }

    /// One check of [`Client::wait_for_admission`]. `poll` counts the checks, which are [`POLL_INTERVAL`] apart.
    pub fn is_admitted(&mut self, page: Id, request: &JoinRequest, poll: u32) -> Result<bool> {
        self.require_daemon()?;
        match signing::fetch_draft_unchecked(self, &page.to_string(), &request.key, Vec::new(), 0) {
            Ok(draft) if draft.takes_part => return Ok(true),
            Ok(_) if poll.is_multiple_of(POLLS_PER_PETITION) => {
                self.check_join_still_possible(request.petition)?;
            }
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        Ok(false)
    }

    /// The last step of [`Client::wait_for_admission`].
    pub fn host_after_admission(
        &mut self,
        page: Id,
        request: &JoinRequest,
    ) -> Result<PresenceUpdate> {
        let key = participant::unlock_participant_key(
            self,
            &page.to_string(),
            Some(&request.key.to_string()),
        )?;
        self.finish_admission(page, &key, None)
    }

    /// Fails if a request to join can no longer succeed.
    fn check_join_still_possible(&mut self, id: Id) -> Result<()> {
        let petition = match self.petition(&id.to_string()) {
            // The page has just arrived, and the daemon has not queued the petition yet.
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            petition => petition?,
        };
        let page = petition.page.to_string();
        match petition.state {
            PetitionState::Refused => Err(ClientError::refused(format!(
                "your request to join {} was refused: {}",
                display_domain(&page),
                petition.reason
            ))),
            PetitionState::Expired => Err(ActionError::JoinRequestExpired { page }.into()),
            _ if petition.has_lapsed()
                || petition.proposal_state == Some(ProposalState::Defeated) =>
            {
                Err(ActionError::AdmissionFailed { page }.into())
            }
            _ => Ok(()),
        }
    }

    /// The name with which this key requested to join a page from this machine, or the name of the key that it replaces.
    pub(crate) fn requested_name(&mut self, page: &str, key: &PublicKey) -> Result<Option<String>> {
        let replacements = copies::read_recovery_state(self).replacements;
        if replacements.iter().any(|row| row.new == *key) {
            let page = signing::fetch_draft_unchecked(self, page, key, Vec::new(), 0)?.page;
            if let Some(row) =
                replacements.into_iter().find(|row| (row.page, row.new) == (page, *key))
            {
                return Ok(row.name);
            }
        }
        let mut own = self.own_petitions()?;
        own.retain(|petition| {
            petition.author == *key && petition.joins_as.as_deref().is_some_and(is_name)
        });
        if own.is_empty() {
            return Ok(None);
        }
        let page = signing::fetch_draft_unchecked(self, page, key, Vec::new(), 0)?.page;
        Ok(own
            .into_iter()
            .find(|petition| petition.page_id == page)
            .and_then(|petition| petition.joins_as))
    }

    /// After a friend has named a node, approves that the founder's power falls to 1, if the founder has proposed it. That
    /// change needs a second vote, and can only raise the friend's share.
    pub(crate) fn approve_founder_handover(
        &mut self,
        page: &PageReport,
        key: &SecretKey,
    ) -> Result<()> {
        if page.find_founder().is_none_or(|(founder, _)| founder == key.public()) {
            return Ok(());
        }
        let id = &page.summary.page_id.to_string();
        let OpenAdmissions { handover, handover_voters, .. } = self.open_admissions(id)?;
        // An earlier vote stays, even a rejection.
        if let Some(handover) = handover.filter(|_| !handover_voters.contains(&key.public().raw()))
        {
            self.vote_with_key(id, &[handover.to_string()], Choice::Approve, "", key)?;
            self.show_note(format!(
                "you approved the end of the founding of {}: every member gets one vote",
                display_domain(&page.summary.name)
            ));
        }
        if page.roster.iter().any(|seat| seat.node.is_none()) {
            self.show_founding_notice(id)?;
        }
        Ok(())
    }
}
