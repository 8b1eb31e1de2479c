//! Opens the shares, secrets and agents that came from a backup, with the user's consent.

use djdns_api::{
    control::calls,
    grants::StoredAccess,
    text::grants::{describe_stored_access, describe_unconfirmed},
};
use djdns_base::util::message::{message, step};

use super::{Client, ClientError, Result, Risk};

impl Client {
    /// Asks about everything that is closed, and opens what the user wants. Returns what was opened.
    pub fn offer_to_reopen(&mut self, has_consent: bool) -> Result<Vec<StoredAccess>> {
        let mut confirmed = Vec::new();
        for access in self.call(calls::ListUnconfirmed)? {
            let noun = describe_stored_access(&access);
            let facts = format!("the backup has {noun}, which you may have closed since");
            if self.has_consent(&Risk::new(facts, format!("Open {noun} again?")), has_consent)? {
                confirmed.push(access);
            }
        }

        if !confirmed.is_empty() {
            self.call(calls::ReopenAccess { confirmed: confirmed.clone() })?;
        }
        Ok(confirmed)
    }

    /// Opens what the user has named by [`StoredAccess::selector`]. Without selectors, she has to consent to each. Returns what was opened.
    ///
    /// # Errors
    /// If a selector names nothing that is closed, or the user cannot be asked. Nothing is opened then.
    pub fn reopen(&mut self, selectors: &[String], has_consent: bool) -> Result<Vec<StoredAccess>> {
        let mut closed = self.call(calls::ListUnconfirmed)?;
        let known: Vec<String> = closed.iter().map(StoredAccess::selector).collect();
        let listed = if known.is_empty() { "nothing".to_owned() } else { known.join(", ") };

        if selectors.is_empty() {
            if !closed.is_empty() && !self.ui().can_confirm() {
                let facts = message!(
                    "this opens everything from the backup, also what you have closed since"
                )
                .step(step!("Name what you still want after " {"--reopen"} ": {listed}"));
                self.require_consent(&Risk::new(facts, "Open all of it?"), has_consent)?;
            }
            return self.offer_to_reopen(has_consent);
        }

        if let Some(unknown) = selectors.iter().find(|selector| !known.contains(selector)) {
            return Err(ClientError::not_found(
                message!("`{unknown}` is not closed after a restore"; "Still closed: {listed}"),
            ));
        }
        closed.retain(|access| selectors.contains(&access.selector()));
        self.call(calls::ReopenAccess { confirmed: closed.clone() })?;
        Ok(closed)
    }

    /// Tells the user which rows of a list are still closed, and returns them.
    pub fn note_unconfirmed(
        &mut self,
        is_listed: &dyn Fn(&StoredAccess) -> bool,
    ) -> Result<Vec<StoredAccess>> {
        let mut closed = self.call(calls::ListUnconfirmed)?;
        closed.retain(is_listed);
        if !closed.is_empty() {
            self.show_note(describe_unconfirmed(&closed));
        }
        Ok(closed)
    }
}
