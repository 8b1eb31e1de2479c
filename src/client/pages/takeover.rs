//! Gets consent before a page takes over a name of the public DNS, or a special name (T2).

use djdns_api::{
    control::calls,
    error::note::ActionNote,
    text::{display_domain, founding::warn_if_https_impossible, root_names},
};
use djdns_base::{
    id::Id,
    util::message::{Message, message},
};
use djdns_page::{
    name::Name,
    outside_use::{OutsideUse, is_reverse_zone},
};

use crate::{Client, ClientError, QuestionKind, Result, Risk};

impl Client {
    /// Gets the user's consent for a name that another person chose, if trusting a page for it would take over public or
    /// special names. With `replace` the user has agreed already.
    ///
    /// # Errors
    /// [`ClientError::WouldReplacePublicNames`] without that consent.
    pub fn confirm_name_takeover(&mut self, name: &Name, replace: bool) -> Result<()> {
        let Some(facts) = self.describe_takeover(name)? else { return Ok(()) };
        self.require_takeover_consent(facts, "--replace", replace)
    }

    /// [`Client::confirm_name_takeover`] for a name that the user has typed. A reverse zone is not picked by accident.
    pub fn confirm_typed_name(&mut self, name: &Name, replace: bool) -> Result<()> {
        self.confirm_name_takeover(name, replace || is_reverse_zone(name))
    }

    /// Gets the user's consent before she founds a page whose name hides other names, or rules out https for good.
    pub fn confirm_founded_name(&mut self, name: &Name, is_given: bool) -> Result<()> {
        let Some(no_https) = warn_if_https_impossible(name) else { return Ok(()) };
        if self.has_anchor_at_or_above(name)? {
            return Ok(());
        }
        match self.describe_takeover(name)? {
            Some(facts) => self.require_takeover_consent(facts.then(no_https), "--yes", is_given),
            None => self
                .require_consent(&Risk::new(no_https, "Found the page with this name?"), is_given),
        }
    }

    /// The names that a page would hide. `None` if there are none, or if they are hidden already.
    fn describe_takeover(&mut self, name: &Name) -> Result<Option<Message>> {
        let Some(usage) = OutsideUse::for_name(name) else { return Ok(None) };
        if self.has_anchor_at_or_above(name)? {
            return Ok(None);
        }
        Ok(Some(
            message!("{} {}", display_domain(name), usage.describe_use())
                .cause(format!(
                    "On this machine the page would replace all {} at and below {}",
                    usage.describe_replaced_names(),
                    display_domain(name)
                ))
                .cause("Its members would decide where these names lead"),
        ))
    }

    fn require_takeover_consent(
        &self,
        facts: Message,
        option: &'static str,
        is_given: bool,
    ) -> Result<()> {
        let risk = Risk::new(facts, "Let the page replace these names?").with_option(option);
        self.require_consent(&risk, is_given).map_err(|error| {
            error.map_no_consent(|message| ClientError::WouldReplacePublicNames { message })
        })
    }

    /// Asks whether a newly trusted root page may give its private reverse names. With `replace` the user has agreed already.
    pub(crate) fn offer_reverse_names(&mut self, root: Id, replace: bool) -> Result<()> {
        let offered = self
            .call(calls::tree::ListUnservedRootNames { root, agrees: replace.then_some(true) })?
            .offered;
        if offered.is_empty() {
            return Ok(());
        }

        if self.may_ask(QuestionKind::Dialogue) {
            let agrees = self.confirm(&root_names::reverse_names_prompt(&offered))?;
            self.call(calls::tree::ListUnservedRootNames { root, agrees: Some(agrees) })?;
        } else {
            self.warn(root_names::describe_offered_reverse_names(&offered));
        }
        Ok(())
    }

    /// Sets whether the trusted root page gives its private reverse names.
    pub fn set_reverse_names(&mut self, page: &str, agrees: bool) -> Result<()> {
        let anchors = self.call(calls::ReadStatus)?.anchors;
        let root = anchors
            .iter()
            .find(|(name, id)| name.is_root() && (page == "." || id.has_hex_prefix(page)));
        let Some((_, root)) = root else {
            return Err(ClientError::refused(
                message!("`{page}` is not the trusted root page")
                    .cause("Only that page can give reverse names. Its name is `.`"),
            ));
        };
        self.call(calls::tree::ListUnservedRootNames { root: *root, agrees: Some(agrees) })
            .map(drop)
    }

    /// Warns if the page that is now trusted for a name takes over public or special names.
    pub(crate) fn warn_of_name_takeover(&mut self, name: &Name) {
        let Some(usage) = OutsideUse::for_name(name) else { return };
        if name.parent().is_some_and(|above| self.has_anchor_at_or_above(&above).unwrap_or(false)) {
            return;
        }
        self.show_action_note(&ActionNote::NamesTakenOver { name: name.clone(), usage });
    }

    /// Whether a trusted page other than the root page has taken over the name already.
    fn has_anchor_at_or_above(&mut self, name: &Name) -> Result<bool> {
        if name.is_root() {
            return Ok(false);
        }
        let status = self.call(calls::ReadStatus)?;
        Ok(status
            .anchors
            .iter()
            .any(|(anchor, _)| !anchor.is_root() && name.is_at_or_below(anchor)))
    }
}
