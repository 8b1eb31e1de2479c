//! The steps of a renewal that gives the page another name.
//!
//! If a renaming changes the records of an owned name, the owner's next request is not approved by rule (G15). Members are still asked to
//! vote on the old page's proposals until the new page has its first seal.

use djdns_api::{control::calls, text, text::display_domain};
use djdns_base::id::Id;
use djdns_page::{
    entry::{Entry, Rdata},
    name::Name,
    renaming,
};

use crate::{
    Client, ClientError, Result, Risk,
    pages::{
        anchor::{NewAnchor, check_name},
        create, export,
    },
};

/// Refuses a name that a page cannot change to.
pub(super) fn check_new_name(old: &Name, new: &Name) -> Result<()> {
    if old == new {
        return Err(ClientError::invalid(format!(
            "the page is called {} already",
            display_domain(old)
        )));
    }
    // Every name in a record's data is below the root.
    if old.is_root() || new.is_root() {
        return Err(ClientError::invalid("a page cannot be renamed from or to the root"));
    }
    check_name(new)
}

impl Client {
    /// The first entries of a page's successor with the name `name`.
    ///
    /// If a renaming leaves anything behind, the user sees the list first, and has to agree.
    pub(super) fn successor_entries(
        &mut self,
        page: Id,
        name: &Name,
        accept_leftovers: bool,
    ) -> Result<Vec<Rdata>> {
        let contents = export::fetch_all_records(self, &page.to_string())?;
        let old = contents.name;
        let renamed =
            renaming::rename_entries(contents.entries, &old, name).map_err(ClientError::refused)?;

        if old != *name {
            if let Some(taken) = create::check_name_exists_outside(name) {
                self.show_action_note(&taken);
            }
            if !renamed.leftovers.is_empty() {
                let list =
                    text::carry_over::describe_renaming_leftovers(&old, name, &renamed.leftovers);
                self.confirm_renaming(&list, accept_leftovers)?;
            }
        }

        let entry = |(owner, sets)| Rdata(Entry::initial(owner, sets));
        Ok(renamed.entries.into_iter().map(entry).collect())
    }

    fn confirm_renaming(&self, list: &str, is_accepted: bool) -> Result<()> {
        if is_accepted {
            self.show_note(list);
        }
        self.require_consent(&Risk::new(list, "Rename the page?"), is_accepted)
    }

    /// Gets the user's consent if the new name of a page that was just founded comes from another page (T2).
    ///
    /// Without consent the founded page is removed again.
    pub(super) fn confirm_new_name(&mut self, name: &Name, page: Id, replace: bool) -> Result<()> {
        let anchor = NewAnchor { name, page, replaces: replace };
        let consent = anchor.compare_with_current(self).and_then(|comparison| {
            let comparison = comparison.filter(|comparison| comparison.needs_consent);
            comparison.map_or(Ok(()), |comparison| anchor.get_consent(self, &comparison))
        });

        if consent.is_err() {
            // The refusal is the more useful error.
            let _ = self.call(calls::ForgetPage { page: page.to_string(), untrust: false });
        }
        consent
    }
}
