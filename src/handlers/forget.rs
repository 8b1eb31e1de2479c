//! The answer to `djdns page forget`: removes a page, and with `--untrust` its trust anchor.

use djdns_api::{
    draft::PageSelector, error::claim::ClaimError, failure::Failure, report::ForgetReport,
};
use djdns_base::id::Id;
use djdns_node::{known_seals, sentence};
use djdns_page::name::Name;
use djdns_store::StoreError;

use super::Api;

/// Removes a page. With `untrust` its trust anchor is removed too, and the page may be missing.
/// Without it, an anchor causes the page to be fetched again.
///
/// # Errors
/// [`Failure`] when there is no such page, or the disk fails.
pub fn forget_page(
    api: Api<'_>,
    selector: &PageSelector,
    untrust: bool,
) -> Result<ForgetReport, Failure> {
    let node = api.node;
    let stored = node.select_stored_page(selector);
    let is_sound = |id: &&Id| node.page(id).is_some();
    if let Some(key) = stored.as_ref().ok().filter(is_sound).and_then(|id| node.name_key(id)) {
        return Err(ClaimError::StillClaimed { name: key.name().clone() }.into());
    }
    let mut anchors = node.anchors().into_iter();
    let known_as = anchors.find(|(_, page)| stored.as_ref().is_ok_and(|id| id == page));
    if untrust && let Some(forgotten) = remove_anchors(api, selector, stored.as_ref().ok())? {
        return Ok(forgotten);
    }
    let id = stored?;
    let page = node.page(&id);
    let peers = api.peers();
    let light = node.light_copy(&id);
    let unfinished = page.is_none() && light.is_none() && !node.is_damaged(&id);
    if let Some(peers) = peers.filter(|_| page.is_none()) {
        peers.cancel_fetch(&id);
    }
    let linked = page.as_ref().is_some_and(|page| node.is_linked(page.page()))
        || light.as_ref().is_some_and(|copy| node.is_linked_by_light_copy(copy));
    known_seals::reset_to_last_user_seal(node, &id)?;
    let damaged = match node.remove_page(&id) {
        // The download was given up in the meantime.
        Err(StoreError::NoSuchPage(_)) if unfinished => None,
        Err(StoreError::NoSuchPage(_)) => {
            return Err(Failure::not_found(format!("there is no page {id} here")));
        }
        gone => gone.map_err(sentence)?,
    };
    let trusted = node.anchors().into_iter().find(|(_, anchor)| *anchor == id);
    let trusted = trusted.map(|(name, _)| name);
    // A page that stays trusted is fetched again as the user chose.
    if trusted.is_none() {
        node.set_light_choice(&id, None)?;
        known_seals::set_required_seal(node, &id, None)?;
    }
    if let Some(peers) = peers.filter(|_| unfinished || trusted.is_some()) {
        peers.fetch_anchors();
    }
    Ok(ForgetReport {
        demonstration: page.as_ref().is_some_and(|page| page.page().is_demonstration()),
        page_id: id,
        name: page
            .map(|page| page.page().name().clone())
            .or(light.map(|copy| copy.name))
            .or(damaged.and_then(|damage| damage.name))
            .or(known_as.filter(|_| unfinished).map(|(name, _)| name)),
        trusted,
        linked,
        unfinished,
    })
}

/// Removes the trust anchors of a page. Returns the report if nothing else is stored.
fn remove_anchors(
    api: Api<'_>,
    selector: &PageSelector,
    stored: Option<&Id>,
) -> Result<Option<ForgetReport>, Failure> {
    let node = api.node;
    let named = Name::parse(selector).ok();
    // A page that has not arrived is known only by its whole id.
    let id = stored.copied().or_else(|| Id::from_hex(selector));
    let is_meant = |name: &Name, page: &Id| named.as_ref() == Some(name) || id == Some(*page);
    let meant = node.anchors().into_iter().filter(|(name, page)| is_meant(name, page));
    let mut taken_back = None;
    for (name, page) in meant {
        node.set_anchor(&name, None)?;
        node.stop_announcing(&page)?;
        if stored.is_none() {
            node.set_light_choice(&page, None)?;
            known_seals::set_required_seal(node, &page, None)?;
        }
        if let Some(peers) = api.peers() {
            peers.cancel_fetch(&page);
        }
        taken_back = Some((name, page));
    }
    Ok(taken_back.filter(|_| stored.is_none()).map(|(name, page)| ForgetReport {
        demonstration: false,
        page_id: page,
        name: Some(name),
        trusted: None,
        linked: false,
        unfinished: false,
    }))
}
