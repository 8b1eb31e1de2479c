//! Notifies the node that the user has done something that concerns other machines, which permits the public DHT (D3).

use djdns_api::control::calls;
use djdns_base::id::Id;

use super::{Client, Result};
use crate::NoteKind;

/// Permits the DHT, and prints the notice if this is the first time. Returns whether the DHT is joined, or about to be.
///
/// `is_shared`: the page is announced there. A failure does not stop the command, which can do without the DHT.
pub fn permit_dht(client: &mut Client, page: Option<Id>, is_shared: bool) -> bool {
    match client.call(calls::EnterDht { page, is_shared }) {
        Ok((notice, is_joined)) => {
            notice
                .into_iter()
                .for_each(|notice| client.show_note_of_kind(NoteKind::PublicDht, notice));
            is_joined
        }
        Err(error) => {
            tracing::debug!("could not tell the daemon that it may use the DHT: {error}");
            false
        }
    }
}

/// Announces a page in the DHT for an invitation. Returns the notice for the user, if this is the first use of the DHT.
pub fn announce_page(client: &mut Client, page: Option<Id>) -> Result<Option<String>> {
    Ok(client.call(calls::EnterDht { page, is_shared: true })?.0)
}
