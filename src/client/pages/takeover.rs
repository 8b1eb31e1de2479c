//! Asks or warns before a page takes over a name of the public DNS, or a special name (T2).

use crate::{
    api::error::note::ActionNote,
    client::{Client, ClientError, QuestionKind, Result},
    control::calls,
    id::Id,
    page::{name::Name, outside_use::OutsideUse},
    text::root_names,
};

impl Client {
    /// Gets the user's consent for a name that another person chose, if trusting a page for it would take over public or
    /// special names. With `replace` the user has agreed already.
    ///
    /// # Errors
    /// [`ClientError::WouldReplacePublicNames`] without that consent.
    pub(crate) fn confirm_name_takeover(&mut self, name: &Name, replace: bool) -> Result<()> {
        let Some(usage) = OutsideUse::for_name(name).filter(|_| !replace) else { return Ok(()) };
        if self.has_anchor_at_or_above(name)? {
            return Ok(());
        }
        let facts = format!(
            "{name} {}\n\
             On this machine the page would replace all {} at and below {name}",
            usage.describe_use(),
            usage.describe_replaced_names()
        );
        let message = if !self.may_ask(QuestionKind::Consent) {
            format!(
                "{facts}\n\
                 Nothing was changed. If the page's participants may decide where these names lead, {}",
                self.ui().how_to_replace()
            )
        } else if self.confirm(&format!("{facts}\nLet the page replace these names?"))? {
            return Ok(());
        } else {
            "nothing was changed".to_owned()
        };
        Err(ClientError::WouldReplacePublicNames { message })
    }

    /// Asks whether a newly trusted root page may give its private reverse names. With `replace` the user has agreed already.
    pub(crate) fn offer_reverse_names(&mut self, root: Id, replace: bool) -> Result<()> {
        let offered = self.call(calls::tree::root_names(root, replace.then_some(true)))?.offered;
        if offered.is_empty() {
            return Ok(());
        }

        if self.may_ask(QuestionKind::Consent) {
            let agrees = self.confirm(&root_names::reverse_names_prompt(&offered))?;
            self.call(calls::tree::root_names(root, Some(agrees)))?;
        } else {
            self.warn_with_remedy(root_names::describe_offered_reverse_names(&offered));
        }
        Ok(())
    }

    /// Sets whether the trusted root page gives its private reverse names.
    pub(crate) fn set_reverse_names(&mut self, page: &str, agrees: bool) -> Result<()> {
        let anchors = self.call(calls::status())?.anchors;
        let root = anchors
            .iter()
            .find(|(name, id)| name.is_root() && (page == "." || id.has_hex_prefix(page)));
        let Some((_, root)) = root else {
            return Err(ClientError::refused(format!(
                "`{page}` is not the trusted root page\nOnly that page can give reverse names. Its name is `.`"
            )));
        };
        self.call(calls::tree::root_names(*root, Some(agrees))).map(drop)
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
        let status = self.call(calls::status())?;
        Ok(status
            .anchors
            .iter()
            .any(|(anchor, _)| !anchor.is_root() && name.is_at_or_below(anchor)))
    }
}
