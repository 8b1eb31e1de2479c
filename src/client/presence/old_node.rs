//! Keeps a member from calling a node lost that still signs for her (S2).

use djdns_api::{
    control::calls, error::action::ActionError, seats::NodeActivity, text::seats as text,
};
use djdns_base::key::PublicKey;

use crate::{Client, Result, Risk, signing};

/// Checks the nodes that `new_node`, or by default this node, would replace at once. `is_given`: the user has consented by the option.
pub(super) fn check_old_nodes_lost(
    client: &mut Client,
    page: &str,
    member: &PublicKey,
    new_node: Option<PublicKey>,
    is_given: bool,
) -> Result<()> {
    let draft = signing::fetch_draft_unchecked(client, page, member, Vec::new(), 0)?;
    let new_node = new_node.map(|node| node.raw()).or(draft.node);
    let old_nodes = [draft.sealed_node, draft.unsealed_node].into_iter().flatten();
    let old_nodes = old_nodes.filter(|node| Some(*node) != new_node);

    let mut is_any_running = false;
    for node in old_nodes.filter_map(|node| PublicKey::admit(node).ok()) {
        match client.call(calls::seats::AssessNode { page: page.to_owned(), node })? {
            NodeActivity::Absent => {}
            NodeActivity::Withholding => is_any_running = true,
            NodeActivity::Signing => {
                return Err(ActionError::OldNodeSigns { name: draft.name }.into());
            }
        }
    }
    if !is_any_running {
        return Ok(());
    }

    let risk = Risk::new(text::describe_withholding_node(&draft.name), "Sign in its place?");
    client.require_consent(&risk, is_given)
}
