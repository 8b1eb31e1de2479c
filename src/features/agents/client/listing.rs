//! Proposes the AGENT record by which a page lists an agent (A1).

use djdns_base::util::message::message;
use djdns_client::{
    Client, ClientError, Proposal, ProposeOptions, Result,
    propose::{entry, plan::EditPlan},
};
use djdns_page::{entry::Rdata, rdata::AgentEntry, record::RecordType};

use super::Agent;
use crate::api::AgentNote;

/// Proposes that a page lists an agent at a name. Returns `None` if the user is no participant of the page, and suggests
/// the command that requests the record instead.
pub fn list_agent(
    client: &mut Client,
    page: &str,
    name: &str,
    agent: &Agent,
    options: &ProposeOptions,
) -> Result<Option<Proposal>> {
    let plan = EditPlan::for_page(client, page, options)?;
    propose_agent_record(client, &plan, name, agent)
}

/// [`list_agent`] with a plan, whose key is unlocked.
pub(crate) fn propose_agent_record(
    client: &mut Client,
    plan: &EditPlan,
    name: &str,
    agent: &Agent,
) -> Result<Option<Proposal>> {
    let page = &plan.page.selector;
    let identity = agent.key;
    let beacon = client.beacon_for_record()?;
    let capabilities = agent.capabilities.clone();
    let data = AgentEntry { agent: identity, beacon: beacon.clone(), capabilities }.to_rdata();
    let data = Rdata(data.ok_or(ClientError::UnexpectedResponse)?.into());
    if plan.needs_request() {
        let strings = [vec![identity.to_string(), beacon], agent.capabilities.clone()].concat();
        client.show_note(
            message!("you are not a participant of the page")
                .step("Ask its participants to list the agent:")
                .joined(". "),
        );
        client.suggest_command(&AgentNote::RequestListing { page, name, strings }.to_string());
        return Ok(None);
    }

    let owner = entry::parse_owner_with_hint(client, &plan.page.name, name)?;
    plan.change_name(client, &owner, &|sets| {
        entry::set_record(sets, RecordType::AGENT, None, data.clone())
    })
    .map(Some)
}
