//! Responds to requests about changes of people, and about a participant's own proposals.

pub(crate) mod intent;
mod more_votes;
pub(crate) mod own_proposals;
mod reported;

use djdns_api::{control::calls::people as calls, failure::Failure};
use djdns_base::key::PublicKey;

use super::{newcomers, registry::Handlers, review::admit_keys};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListSetbacks { authors }| {
        own_proposals::list_setbacks(cx.api, &admit_keys(authors)?)
    });
    handlers.add(|cx, calls::ChooseRosterParent { page, author, change, is_independent }| {
        let page = cx.node.select(&page.to_string())?;
        let author = PublicKey::admit(author).map_err(Failure::refused)?;
        Ok(page.choose_roster_parent(&author, &change, is_independent))
    });
    handlers.add(|cx, calls::DeriveIntent { page, id, author, settled }| {
        let page = cx.node.select(&page.to_string())?;
        intent::IntentReader::new(cx.node, &page)?.derive_intent(id, &author, &settled)
    });
    handlers.add(|cx, calls::FindNewcomerName { page, id }| {
        Ok(newcomers::find_proposed_name(cx.node, &page, &id))
    });
}
