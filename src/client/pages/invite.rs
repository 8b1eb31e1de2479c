//! Makes the line with which people join a page.

use djdns_api::{
    control::calls, error::action::ActionError, report::PageSummary, text::display_domain,
};
use djdns_base::{
    id::Id,
    util::{message::message, people::DisplayNames},
};
use djdns_page::name::Name;

use crate::{Client, HostOptions, Result, dht_entry, participant};

/// An invitation to a page. It is not secret, and gives no vote.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Invitation {
    /// The page's name.
    pub name: Name,
    /// The page id.
    pub page: Id,
    /// The text for [`Client::join`] or `djdns join`.
    pub line: String,
    /// Whether the line has an address of this node. If not, the page is found only in the DHT or the local network.
    pub has_address: bool,
}

impl Client {
    /// Makes an invitation to a page, and announces the page in the DHT. The line leads to this node only if a daemon runs.
    pub fn invite(&mut self, page: &str) -> Result<Invitation> {
        let info = self.page_info(page)?;
        let page = &info.summary;
        if page.demonstration {
            return Err(
                ActionError::InvitationToDemonstration { page: page.name.to_string() }.into()
            );
        }
        if !info.has_host() {
            let Some(own) = participant::own_participant_keys(self, &page.page_id.to_string())?
                .into_iter()
                .next()
            else {
                return Err(
                    ActionError::InvitationWithoutHost { page: page.name.to_string() }.into()
                );
            };
            self.host(
                &page.page_id.to_string(),
                &HostOptions { key: Some(own.name.clone()), ..HostOptions::default() },
            )?;
            self.show_note(format!(
                "no node hosted {}, so this machine now hosts it for {} and receives requests to join",
                display_domain(&page.name), own.name
            ));
        }
        build_invitation(self, page)
    }

    /// The line of an invitation, and whether it has an address of this node. Announces nothing.
    pub fn invitation_line(&mut self, page: &str) -> Result<(String, bool)> {
        self.call(calls::CreateInvitation { page: page.to_owned() })
    }
}

/// The invitation to a page, whether or not a node hosts it.
///
/// # Errors
/// When the daemon cannot be asked.
pub fn build_invitation(client: &mut Client, page: &PageSummary) -> Result<Invitation> {
    let name = page.name.clone();
    let id = page.page_id;
    dht_entry::permit_dht(client, Some(id), true);
    let (line, has_address) = client.invitation_line(&page.page_id.to_string())?;
    if let Some(Some(problem)) = client.call_if_possible(calls::transfer::FindIsolation) {
        client.warn(
            message!("for now this invitation works only on this network")
                .then(problem.message(&DisplayNames::unnamed())),
        );
    }
    if !has_address {
        client.show_hint(
            "no address of this node is known, so your friends find the page only in the DHT or on this network",
        );
    }
    Ok(Invitation { name, page: id, line, has_address })
}
