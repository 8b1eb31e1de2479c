//! Proposes the AGENT record by which a page lists an agent (A1).

use djdns_page::{entry::Rdata, rdata::AgentEntry, record::RecordType};

use super::Agent;
use crate::{
    client::{
        Client, ClientError, Proposal, ProposeOptions, Result,
        propose::{entry, plan::EditPlan},
    },
    features::agents::api::AgentNote,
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
        let plan = EditPlan::for_page(self, page, options)?;
        self.propose_agent_record(&plan, name, agent)
    }

    /// [`Client::list_agent`] with a plan, whose key is unlocked.
    pub(crate) fn propose_agent_record(
        &mut self,
        plan: &EditPlan,
        name: &str,
        agent: &Agent,
    ) -> Result<Option<Proposal>> {
        let page = &plan.page.selector;
        let identity = agent.key;
        let beacon = self.beacon_for_record()?;
        let capabilities = agent.capabilities.clone();
        let data = AgentEntry { agent: identity, beacon: beacon.clone(), capabilities }.to_rdata();
        let data = Rdata(data.ok_or(ClientError::UnexpectedResponse)?.into());
        if plan.needs_request() {
            let strings = [vec![identity.to_string(), beacon], agent.capabilities.clone()].concat();
            self.show_note(
                "you are not a participant of the page. Ask its participants to list the agent:",
            );
            self.suggest_command(&AgentNote::RequestListing { page, name, strings }.to_string());
            return Ok(None);
        }

        let owner = entry::parse_owner_with_hint(self, &plan.page.name, name)?;
        plan.change_name(self, &owner, &|sets| {
            entry::set_record(sets, RecordType::AGENT, None, data.clone())
        })
        .map(Some)
    }
}
