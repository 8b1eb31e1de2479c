//! Replaces the user's own key with a new key, in every club of the user (G4).

use super::{
    actions::Identity,
    copies::{self, PendingReplacement},
    people::People,
    ring::{Keyring, StoredKey},
};
use crate::{
    api::{
        change::{Content, Effect},
        report::{Kept, PageReport},
    },
    client::{
        Change, Choice, Client, ClientError, HostOptions, Result, pages::lookup,
        report_fields as field, signing,
    },
    control::calls,
    governance::{
        operation::{self, RosterChange},
        petition::is_namesake,
    },
    id::Id,
    key::{PublicKey, SecretKey},
    page::name::Name,
};

/// The result of [`Client::replace_key`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReplacedKey {
    /// The new key.
    pub new: Identity,
    /// One proposal for each club.
    pub proposals: Vec<KeyProposal>,
}

/// A proposal to replace the user's key in one club.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeyProposal {
    /// The club's name.
    pub page: Name,
    /// The proposal's id.
    pub id: Id,
    /// Whether the proposal cannot become final without another machine, which seals for the user.
    pub needs_other_machine: bool,
}

impl Client {
    /// Creates a new key, and proposes in each of the user's clubs that it replaces the key with this name, or the user's only
    /// key. The new key gets the passphrase of the old key. A second call repeats the proposals with the same new key.
    ///
    /// The old key votes until a proposal is final. [`Client::finish_key_replacements`] does the remaining steps.
    ///
    /// # Errors
    /// If the key cannot be chosen or unlocked, or is no member of any club on this machine. Otherwise as [`Client::propose`].
    pub fn replace_key(&mut self, name: Option<&str>) -> Result<ReplacedKey> {
        self.finish_key_replacements()?;
        let (ring, pending) = (Keyring::open(self)?, copies::read(self).replacements);
        let unfinished = pending.last().map(|row| ring.of(&row.old)).transpose()?.flatten();
        let old = match (name, unfinished) {
            (Some(name), _) => ring.get(name)?,
            (None, Some(old)) => old,
            (None, None) => ring.only("Give the name of the key to replace")?,
        };
        let old_key = old.file.public();
        let clubs = self.clubs_of(&old_key)?;
        if clubs.is_empty() {
            return Err(ClientError::refused(format!(
                "the key `{}` is not a member of any club on this machine, so nothing was replaced",
                old.name
            )));
        }
        let mut passphrase = None;
        if old.file.is_encrypted() {
            self.disconnect();
            passphrase = Some(self.ui().passphrase(&old.name)?);
        }
        let unlock = |stored: &StoredKey| {
            let phrase = passphrase.as_ref().map_or("", |phrase| phrase.as_str());
            let wrong = |_| ClientError::WrongPassphrase { path: stored.path.clone() };
            stored.file.unlock(phrase).map_err(wrong)
        };
        let old_secret = unlock(&old)?;
        let earlier = pending.iter().find(|row| row.old == old_key);
        let new = match earlier.map(|row| ring.of(&row.new)).transpose()?.flatten() {
            Some(new) => new,
            None => {
                let name = ring.free_name(&format!("{}-new", old.name));
                ring.get(&self.new_key(&name, passphrase.clone())?.name)?
            }
        };
        let new_secret = unlock(&new)?;
        let mut proposals = Vec::new();
        for page in clubs {
            proposals.push(self.propose_new_key(page, &old_secret, &new_secret)?);
        }
        Ok(ReplacedKey { new: Identity::of(new), proposals })
    }

    fn propose_new_key(&mut self, id: Id, old: &SecretKey, new: &SecretKey) -> Result<KeyProposal> {
        let (page, old_key) = (id.to_string(), old.public());
        let report = self.page_report(&page)?;
        let seat = report.roster.iter().find(|seat| seat.key == old_key.to_string());
        let name = seat.and_then(|seat| seat.name.clone());
        copies::change(self, |state| {
            state.replacements.retain(|row| (row.page, row.old) != (id, old_key));
            let new = new.public();
            state.replacements.push(PendingReplacement { page: id, old: old_key, new, name });
        });
        let change = Change::ReplaceParticipant {
            old: old_key.into(),
            new: new.public().into(),
            acceptance: operation::write_acceptance(&operation::accept(&id, new)),
        };
        let proposal = self.propose_without_vote(&page, &change, old)?.id;
        self.vote_with(&page, &[proposal.to_string()], Choice::Approve, "", old)?;
        let sealing = seat.and_then(|seat| seat.voting_node.clone());
        let is_elsewhere = sealing.is_some() && sealing != self.node_key();
        Ok(KeyProposal {
            page: field::name(&report.summary.name)?,
            id: proposal,
            needs_other_machine: is_elsewhere && is_indispensable(&report, &old_key),
        })
    }

    /// Completes the proposals of [`Client::replace_key`] that have become final, and returns the names of their clubs.
    ///
    /// This machine then seals for the new key. A key with a passphrase needs [`Client::host`] first. After the last club, the
    /// new key takes the name of the old key, whose file is set aside. Without an open replacement, this sends no request.
    ///
    /// # Errors
    /// If the node refuses, or a key file cannot be renamed.
    pub fn finish_key_replacements(&mut self) -> Result<Vec<Name>> {
        let mut finished = Vec::new();
        for row in copies::read(self).replacements {
            let (ring, page) = (Keyring::open(self)?, row.page.to_string());
            let draft = signing::drafted(self, &page, &row.new, Vec::new(), 0).ok();
            let Some(draft) = draft.filter(|draft| draft.takes_part) else { continue };
            let Some(new) = ring.of(&row.new)? else { continue };
            if draft.presence.as_ref().is_none_or(|own| own.node.is_empty()) {
                let Some(secret) = new.file.secret() else { continue };
                self.host_with(&page, &HostOptions::default(), &secret)?;
            }
            if let Some(old) = ring.of(&row.old)?
                && self.clubs_of(&row.old)?.is_empty()
            {
                ring.set_aside(&old)?;
                ring.rename(&new, &old.name)?;
            }
            copies::change(self, |state| state.replacements.retain(|other| *other != row));
            finished.push(draft.name);
        }
        Ok(finished)
    }

    /// Moves a name that the user gave to a friend's key to the key that has replaced it. Otherwise the friend would have a
    /// namesake for ever. `chosen` are the keys of all members, with the names that they give themselves.
    pub(crate) fn follow_replaced_keys(&mut self, chosen: &[(String, String)]) {
        let Ok(mut people) = People::open(self) else { return };
        for (old, name) in people.rows.clone() {
            let mut namesakes = chosen.iter().filter(|(_, own)| is_namesake(own, &name));
            let old_text = old.to_string();
            if chosen.iter().all(|(key, _)| *key != old_text)
                && let Some(new) = namesakes.find_map(|(key, _)| {
                    PublicKey::parse(key)
                        .ok()
                        .filter(|new| self.has_replaced(&old, new).unwrap_or(false))
                })
                && let Err(error) = people.forget(&name).and_then(|_| people.name(new, &name))
            {
                tracing::debug!("the name of {new} is not stored: {error}");
            }
        }
    }

    /// Whether a key has become a member of one of the user's pages by replacing `old`.
    fn has_replaced(&mut self, old: &PublicKey, new: &PublicKey) -> Result<bool> {
        let replaces = |effect: &Effect| {
            matches!(effect, Effect::Roster(roster)
                if matches!(&roster.change, RosterChange::Replace(keys) if keys.old == old.raw()))
        };
        for page in self.clubs_of(new)? {
            let page = page.to_string();
            let presence = signing::drafted(self, &page, new, Vec::new(), 0)?.presence;
            let joined_by = presence.map(|own| own.joined_by).unwrap_or_default();
            for change in self.call(calls::changes(&page, joined_by))? {
                if matches!(change.content, Content::Operations(all) if all.listed.iter().any(replaces))
                {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// The pages in which a key takes part, among the pages that the user chose to keep.
    pub(crate) fn clubs_of(&mut self, key: &PublicKey) -> Result<Vec<Id>> {
        let mut clubs = Vec::new();
        for page in lookup::all(self)? {
            if !page.demonstration
                && page.kept.is_some_and(Kept::is_users_choice)
                && signing::drafted(self, &page.page_id, key, Vec::new(), 0)?.takes_part
            {
                clubs.push(field::id(&page.page_id)?);
            }
        }
        Ok(clubs)
    }
}

/// Whether the other members together have too little power to change the members or to seal, as in a club of two or three (G12).
pub(crate) fn is_indispensable(page: &PageReport, member: &PublicKey) -> bool {
    let seat = page.roster.iter().find(|seat| seat.key == member.to_string());
    seat.is_some_and(|seat| page.total_power - u64::from(seat.power) < page.quorum)
}
