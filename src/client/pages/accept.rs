//! Signs a new participant's consent (G4).

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::operation;
use djdns_page::name::Name;

use crate::{Client, Result, demo_names, signing};

/// The consent of a key to become a participant of a page. It is not secret.
#[derive(Clone, Debug)]
pub struct Acceptance {
    /// The page id.
    pub page: Id,
    /// The page's name, unless the page was given by its whole id.
    pub name: Option<Name>,
    /// The key that agrees.
    pub key: PublicKey,
    /// The code with which a participant proposes the key.
    pub code: String,
}

impl Client {
    /// Agrees to become a participant. If `page` is a whole id, the page need not be on this machine.
    pub fn accept_page(&mut self, page: &str, key: Option<&str>) -> Result<Acceptance> {
        let key = demo_names::unlock_applicant(self, key, Some(page))?;
        let (page, name, takes_part) = match Id::from_hex(page) {
            Some(id) => {
                let takes_part = self.daemon_runs().unwrap_or(false)
                    && signing::fetch_draft_unchecked(self, page, &key.public(), Vec::new(), 0)
                        .is_ok_and(|draft| draft.takes_part);
                (id, None, takes_part)
            }
            None => {
                let draft =
                    signing::fetch_draft_unchecked(self, page, &key.public(), Vec::new(), 0)?;
                (draft.page, Some(draft.name), draft.takes_part)
            }
        };
        let code = operation::write_acceptance(&operation::accept(&page, &key));
        if !takes_part && !signing::is_demo_key(&key.public()) {
            self.remember_acceptance(page, key.public());
        }
        Ok(Acceptance { page, name, key: key.public(), code })
    }
}
