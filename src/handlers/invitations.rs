//! Makes and accepts invitations, and permits entering the public DHT (D3, D8).

use djdns_api::{control::calls, failure::Failure};
use djdns_base::{id::Id, limits::PRESENCE_BEACON_BYTES_MAX};
use djdns_beacon::{
    Invitation, hints::ConnectionHints, root_offer::RootOffer, web_address::WebAddress,
};
use djdns_node::{dht_memory::PublicDhtPermission, known_seals};

use super::{Api, registry::Handlers};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers
        .add(|cx, calls::EnterDht { page, is_shared }| permit_public_dht(cx.api, page, is_shared));
    handlers.add(|cx, calls::CreateInvitation { page }| create_invitation(cx.api, &page));
    handlers.add(|cx, calls::AcceptInvitation { line }| accept_invitation(cx.api, &line));
}

/// Notes that the user has done something that concerns other machines. Demonstration pages concern none.
///
/// With `is_shared`, the page is announced unless the user has said otherwise, so that other members' invitations lead here.
fn permit_public_dht(
    api: Api<'_>,
    page: Option<Id>,
    is_shared: bool,
) -> Result<(Option<String>, bool), Failure> {
    let node = api.node;
    let held = page.and_then(|page| node.page(&page));
    if held.is_some_and(|held| held.page().is_demonstration()) {
        return Ok((None, false));
    }
    if let Some(page) = page.filter(|_| is_shared) {
        node.announce_by_default(&page)?;
    }
    let Some(peers) = api.peers() else {
        node.update_dht_memory(|own| {
            own.permission = own.permission.max(PublicDhtPermission::Given);
        })?;
        return Ok((None, false));
    };
    let notice = peers.permit_public_dht()?.map(str::to_owned);
    if is_shared {
        peers.expect_callers();
    }
    Ok((notice, peers.is_in_dht()))
}

/// The line that invites to a page.
fn create_invitation(api: Api<'_>, page: &str) -> Result<(String, bool), Failure> {
    let held = api.select_or_fetch_page(page)?;
    let hints = api.peers().map_or_default(|peers| peers.invitation_hints(&held.page().id()));
    let beacon = api.sign_beacon(PRESENCE_BEACON_BYTES_MAX)?;
    let has_address = beacon.is_some();
    let invitation =
        Invitation { name: held.page().name().clone(), page: held.page().id(), beacon };
    let mut line =
        if hints.is_empty() { invitation.to_string() } else { format!("{invitation} {hints}") };
    if let Some(known) = known_seals::advertised_seal(api.node, &invitation.page) {
        line = format!("{line} {}", known.word());
    }
    if let Some(root) = api.node.find_root_above(&invitation.name, &invitation.page) {
        let known = known_seals::advertised_seal(api.node, &root);
        let offer = RootOffer { page: root, seal: known.map(|known| (known.height, known.id)) };
        line = format!("{line} {offer}");
    }
    if let Some(address) = api.peers().and_then(|peers| peers.web_address_for(&held)) {
        line = format!("{line} {}", address.to_invitation_word());
    }
    Ok((line, has_address))
}

/// Begins to meet the node that made an invitation.
fn accept_invitation(api: Api<'_>, line: &str) -> Result<bool, Failure> {
    let invitation: Invitation = line.parse().map_err(Failure::refused)?;
    // Participants need the whole page.
    if api.node.light_choice(&invitation.page) == Some(true) {
        api.node.set_light_choice(&invitation.page, None)?;
    }
    let Some(peers) = api.peers() else { return Ok(false) };

    let mut is_searching =
        peers.accept_invitation(&invitation, ConnectionHints::find_in_text(line));
    if let Some(address) = WebAddress::find_in_text(line) {
        peers.add_invited_address(address);
        is_searching = true;
    }
    Ok(is_searching)
}
