//! Changes the name by which the other members see the user (G6).

use djdns_api::{
    draft::Draft,
    text::{display_domain, plain_text::sanitize, truncate_with_length},
};
use djdns_base::{
    key::{PublicKey, SecretKey},
    util::message::message,
};
use djdns_governance::{
    limits::PERSON_NAME_CHARS_MAX,
    petition::is_namesake,
    presence::{Presence, is_name},
};

use super::update::update_sealing_node;
use crate::{Client, ClientError, Result, participant, signing};

impl Client {
    /// The name by which her clubs know a member.
    pub fn chosen_name(&mut self, member: &PublicKey) -> Option<String> {
        signing::fetch_self_chosen_names(self)
            .into_iter()
            .find(|(key, _)| key == member)
            .map(|(_, name)| name)
    }

    /// Gives a member of `page` a new name in all her clubs, because people are shown by one name. Her seats stay where they are.
    pub fn rename_member(&mut self, page: &str, name: &str, key: Option<&str>) -> Result<()> {
        let name = parse_person_name(name).map_err(ClientError::invalid)?;
        let key = participant::unlock_participant_key(self, page, key)?;
        let clubs: Vec<String> =
            self.list_clubs_of_key(&key.public())?.iter().map(ToString::to_string).collect();

        for club in &clubs {
            let info = self.page_info(club)?;
            let mut others = info.roster.iter().filter(|member| member.key != key.public());
            if others
                .any(|member| member.name.as_deref().is_some_and(|taken| is_namesake(taken, &name)))
            {
                let club = display_domain(&info.summary.name);
                return Err(ClientError::refused(
                    message!("another member of {club} has this name")
                        .step("Choose another name")
                        .joined(". "),
                ));
            }
        }

        for club in &clubs {
            update_sealing_node(self, club, &key, &mut |_, presence| {
                presence.set_name(Some(&name));
                Ok(())
            })?;
        }
        Ok(())
    }
}

/// A name that a participant may choose.
///
/// # Errors
/// A sentence that says which names are allowed.
pub fn parse_person_name(text: &str) -> Result<String, String> {
    // Copied text often has spaces around it.
    let text = text.trim();
    if is_name(text) {
        return Ok(text.to_owned());
    }
    let shown = match text {
        "" => "an empty text".to_owned(),
        _ => format!("`{}`", truncate_with_length(sanitize(text), PERSON_NAME_CHARS_MAX)),
    };
    Err(format!(
        "{shown} cannot be a person's name\nUse up to {PERSON_NAME_CHARS_MAX} letters, digits, spaces and . _ - '"
    ))
}

/// Carries a new name into the subpages in which the user has the old name. People are shown by one name for all pages.
pub(super) fn rename_member_in_subpages(
    client: &mut Client,
    before: &Draft,
    key: &SecretKey,
) -> Result<()> {
    let Some(old) = before.presence.as_ref().and_then(Presence::name) else { return Ok(()) };
    let member = key.public();
    let after =
        signing::fetch_draft_unchecked(client, &before.page.to_string(), &member, Vec::new(), 0)?;
    let new = after.presence.as_ref().and_then(Presence::name);
    if new == Some(old) {
        return Ok(());
    }

    for page in client.list_clubs_of_key(&member)? {
        let page = page.to_string();
        let draft = signing::fetch_draft_unchecked(client, &page, &member, Vec::new(), 0)?;
        let is_below = draft.name != before.name && draft.name.is_at_or_below(&before.name);
        if is_below && draft.presence.as_ref().and_then(Presence::name) == Some(old) {
            update_sealing_node(client, &page, key, &mut |_, presence| {
                presence.set_name(Some(new.unwrap_or_default()));
                Ok(())
            })?;
        }
    }
    Ok(())
}
