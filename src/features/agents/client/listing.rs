//! Proposes the AGENT record by which a page lists an agent (A1).

use super::Agent;
use crate::{
    client::{
        Client, ClientError, Proposal, ProposeOptions, Result, participant, propose::entry, signing,
    },
    features::agents::api::AgentNote,
    key::SecretKey,
    page::{entry::Rdata, rdata::AgentEntry, record::RecordType},
};

impl Client {
    /// Proposes that a page lists an agent at a name. Returns `None` if the user is no participant of the page, and suggests
    /// the command that requests the record instead.
    ///
    /// # Errors
    /// As [`Client::propose`].
    pub fn list_agent(
        &mut self,
        page: &str,
        name: &str,
        agent: &Agent,
        options: &ProposeOptions,
    ) -> Result<Option<Proposal>> {
        let key = participant::signer(self, page, options.key.as_deref())?;
        self.list_agent_with(page, name, agent, options, &key)
    }

    /// [`Client::list_agent`] with an unlocked key, which replaces `options.key`.
    pub(crate) fn list_agent_with(
        &mut self,
        page: &str,
        name: &str,
        agent: &Agent,
        options: &ProposeOptions,
        key: &SecretKey,
    ) -> Result<Option<Proposal>> {
        let (identity, beacon) = (agent.key, self.beacon_for_record()?);
        let capabilities = agent.capabilities.clone();
        let data = AgentEntry { agent: identity, beacon: beacon.clone(), capabilities }.to_rdata();
        let data = Rdata(data.ok_or(ClientError::UnexpectedResponse)?.into());
        if !signing::drafted(self, page, &key.public(), Vec::new(), 0)?.takes_part {
            let strings = [vec![identity.to_string(), beacon], agent.capabilities.clone()].concat();
            self.note(
                "you are not a participant of the page. Ask its participants to list the agent:",
            );
            self.suggest(&AgentNote::RequestListing { page, name, strings }.to_string());
            return Ok(None);
        }
        let edit =
            |sets: &mut entry::Sets, _: &_| entry::set(sets, RecordType::AGENT, None, data.clone());
        self.edit_with(page, name, options, key, &edit).map(Some)
    }
}
