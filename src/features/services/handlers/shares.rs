//! Reports whether a share works: whether its name leads here, and its app listens (W4).

use djdns_api::features::services::{share::Share, visit::ServiceFault};
use djdns_governance::operation::Register;
use djdns_node::Node;
use djdns_page::{name::Name, record::RecordType};
use djdns_web::{WebDestination, WebLookupResult, WebName};

use crate::{api::ShareReport, node::shared_services, visit::Visit};

pub(crate) fn report_share(node: &Node, share: Share) -> ShareReport {
    let key = node.key().raw();
    let is_named = match look_up_name(node, &share.name) {
        WebLookupResult::Found(WebName {
            name,
            page,
            destination: WebDestination::Service(record),
        }) => name == share.name && page == share.page && record.node == key,
        _ => false,
    };
    let is_listening = shared_services(node).visits.is_listening(&share);
    ShareReport {
        page_name: node.page(&share.page).map(|page| page.page().name().clone()),
        node: key,
        is_named,
        is_listening,
        visit: None,
        share,
    }
}

/// Whether an open proposal removes the SERVICE record of a share.
pub(super) fn is_removal_proposed(node: &Node, share: &Share) -> bool {
    let Some(page) = node.page(&share.page) else { return false };
    let Ok(owner) = share.name.relative_to(page.page().name()) else { return false };

    page.proposals_on(&Register::Entry(owner)).any(|proposal| {
        !page.is_abandoned(proposal)
            && proposal.sets().is_some_and(|sets| sets.get(RecordType::SERVICE).is_none())
    })
}

pub(super) fn look_up_name(node: &Node, name: &Name) -> WebLookupResult {
    djdns_web::dns::look_up_web_name(&node.view().load(), name)
}

pub(super) fn last_fault(node: &Node, share: &Share) -> Option<ServiceFault> {
    shared_services(node).visits.for_share(share).as_ref().and_then(Visit::fault).cloned()
}
