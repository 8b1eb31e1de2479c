//! Lists the successors of a page, and switches to one of them (G16).

use djdns_api::{
    control::calls,
    error::successor::SuccessorError,
    successors::{Succession, SuccessorDetailLevel},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_page::name::Name;

use crate::{
    Client, HostOptions, JoinOptions, Result, TrustedPage, dht_entry,
    keys::ring::Keyring,
    pages::anchor::{NewAnchor, check_name},
    participant,
    presence::update_sealing_node,
    signing,
};

/// Options for [`Client::switch_to_successor`].
#[derive(Clone, Debug, Default)]
pub struct SwitchOptions {
    /// The signing key. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// If the successor's name comes from a third page or from the public DNS, replace that without asking.
    pub replace: bool,
    /// A reader follows the successor although the page is split (G17).
    pub accept_split: bool,
}

/// The result of a switch.
#[derive(Clone, Debug)]
pub struct SwitchOutcome {
    /// The name of the successor.
    pub name: Name,
    /// The user's key, if it is a participant of both pages. Otherwise this machine only follows the successor.
    pub member: Option<PublicKey>,
    /// The name of the old page, if it was a light copy. That copy is deleted.
    pub light_copy: Option<Name>,
}

impl Client {
    /// The successors of a page. For a page without successors that has replaced a page here, the old page is meant.
    pub fn fetch_succession(
        &mut self,
        page: &str,
        detail: SuccessorDetailLevel,
    ) -> Result<Succession> {
        let keys = self.readable_keys();
        self.call(calls::successors::ReadSuccession { page: page.to_owned(), keys, detail })
    }

    /// The user's pages that have successors.
    pub fn list_successions(&mut self, detail: SuccessorDetailLevel) -> Result<Vec<Succession>> {
        let keys = self.readable_keys();
        self.call(calls::successors::ListSuccessions { keys, detail })
    }

    /// The page that the user has left for a page. [`Client::fetch_succession`] does not find it once the new page has successors too.
    pub fn find_predecessor_succession(&mut self, new: Id) -> Result<Option<Succession>> {
        let all = self.list_successions(SuccessorDetailLevel::Summary)?.into_iter();
        let left = all.filter(|old| old.switched_to == Some(new));

        // A rival that the user had switched to first has no endorsements of the page.
        Ok(left.max_by_key(|old| old.chosen_successor().map(|chosen| chosen.endorsers.count)))
    }

    /// Without readable keys the user is a member of no page.
    pub fn readable_keys(&self) -> Vec<PublicKey> {
        let (keys, _) = Keyring::open(self).and_then(|ring| ring.load_all()).unwrap_or_default();
        keys.iter().map(|key| key.file.public()).collect()
    }

    /// Fetches a successor without trusting it.
    ///
    /// # Errors
    /// If it has not arrived after some seconds.
    pub fn fetch_successor(&mut self, old: Id, successor: Id) -> Result<()> {
        if self.call(calls::successors::FetchSuccessor { page: old, successor })? {
            return Ok(());
        }

        let has_daemon = self.daemon_runs()?;
        dht_entry::permit_dht(self, Some(successor), false);
        Err(SuccessorError::NotArrived { successor, has_daemon }.into())
    }

    /// Fetches an endorsed successor, and trusts it in place of the old page. A member of both pages also hosts and endorses it.
    ///
    /// The caller has shown the comparison to the user. Calling it again is harmless, and completes an interrupted switch.
    ///
    /// # Errors
    /// If the page is not endorsed or has not arrived, the key cannot be unlocked, or a third page would be replaced without consent.
    pub fn switch_to_successor(
        &mut self,
        old: Id,
        new: Id,
        options: &SwitchOptions,
    ) -> Result<SwitchOutcome> {
        let unknown = || SuccessorError::NotEndorsed { page: old, successor: new.short() };
        let before = self.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
        before.successor(new).ok_or_else(unknown)?;
        // A refused successor of a light copy is not fetched.
        super::reader::check_successor_support(&before, new, options.accept_split)?;
        self.fetch_successor(old, new)?;

        let succession = self.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
        let stored = succession
            .successor(new)
            .and_then(|successor| successor.stored.clone())
            .ok_or_else(unknown)?;
        let name = stored.name;
        check_name(&name)?;
        super::reader::check_successor_support(&succession, new, options.accept_split)?;
        if name != succession.name {
            super::renaming::check_new_name(&succession.name, &name)?;
            self.confirm_name_takeover(&name, options.replace)?;
        }
        if stored.displaces.is_some() {
            let anchor = NewAnchor { name: &name, page: new, replaces: options.replace };
            if let Some(comparison) =
                anchor.compare_with_current(self)?.filter(|comparison| comparison.needs_consent)
            {
                anchor.get_consent(self, &comparison)?;
            }
        }

        let members: Vec<PublicKey> =
            stored.own_keys.into_iter().filter(|key| succession.own_keys.contains(key)).collect();
        let key = self.unlock_switch_key(new, &members, options.key.as_deref())?;
        self.finish_switch(old, new, &name, key.as_ref())?;
        if succession.is_light {
            // Without its peers a light copy answers nothing, and has no history to read.
            self.forget_page_unchecked(&old.to_string(), true)?;
        }

        let light_copy = succession.is_light.then_some(succession.name);
        Ok(SwitchOutcome { name, member: key.map(|key| key.public()), light_copy })
    }

    /// Follows a successor that has left the user out, and asks its members to admit her under her earlier name.
    pub fn rejoin_successor(&mut self, old: Id, new: Id, options: &SwitchOptions) -> Result<Name> {
        let key =
            participant::unlock_participant_key(self, &old.to_string(), options.key.as_deref())?
                .public();
        let info = self.page_info(&old.to_string())?;
        let name = info.find_member(&key).and_then(|seat| seat.name.clone());

        let succession = self.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)?;
        let accept_split = options.accept_split
            || succession.successor(new).is_some_and(|successor| succession.can_rejoin(successor));
        let options = SwitchOptions { key: None, replace: options.replace, accept_split };
        let switched = self.switch_to_successor(old, new, &options)?;
        if switched.member.is_none() {
            let options =
                JoinOptions { key: Some(key.to_string()), name, ..JoinOptions::default() };
            self.send_join_request(&switched.name, new, true, &options, None)?;
        }
        Ok(switched.name)
    }

    /// Completes the switch of a member who has accepted an invitation to an endorsed successor in place of the old page.
    pub(super) fn finish_invited_switch(&mut self, trusted: &TrustedPage, key: Option<&str>) {
        let Some(old) = trusted.replaced else { return };
        // The replaced page may be missing, or a light copy.
        let Ok(succession) = self.fetch_succession(&old.to_string(), SuccessorDetailLevel::Summary)
        else {
            return;
        };

        let stored =
            succession.successor(trusted.page).and_then(|successor| successor.stored.as_ref());
        let is_member = stored.is_some_and(|stored| {
            stored.own_keys.iter().any(|key| succession.own_keys.contains(key))
        });
        if succession.page == old && is_member {
            let options = SwitchOptions { key: key.map(str::to_owned), ..SwitchOptions::default() };
            // The page is trusted already, and a script that joins has never needed a passphrase.
            if let Err(error) = self.switch_to_successor(old, trusted.page, &options) {
                self.warn(SuccessorError::NotSigned { page: old, cause: error.message() });
            }
        }
    }

    /// Unlocks the key that signs for both pages. `members` are the user's keys that can.
    pub(super) fn unlock_switch_key(
        &mut self,
        page: Id,
        members: &[PublicKey],
        name: Option<&str>,
    ) -> Result<Option<SecretKey>> {
        let key = match (name, members) {
            (None, []) => return Ok(None),
            (None, [only]) => participant::unlock_participant_key(
                self,
                &page.to_string(),
                Some(&only.to_string()),
            )?,
            _ => participant::unlock_participant_key(self, &page.to_string(), name)?,
        };

        if !members.contains(&key.public()) {
            return Err(SuccessorError::NotMemberOfBoth { key: key.public() }.into());
        }
        Ok(Some(key))
    }

    /// The steps that the author of a renewal and every other user share, once they have agreed.
    pub(super) fn finish_switch(
        &mut self,
        old: Id,
        new: Id,
        name: &Name,
        key: Option<&SecretKey>,
    ) -> Result<()> {
        self.call(calls::successors::SwitchToSuccessor { page: old, successor: Some(new) })?;
        self.warn_of_name_takeover(name);
        dht_entry::permit_dht(self, Some(new), key.is_some());
        self.carry_over_and_report(old, new);

        if let Some(key) = key {
            self.endorse_successor(old, Some(new), key)?;
            self.host_successor(new, key)?;
        }
        Ok(())
    }

    /// Signs an endorsement on the old page, or its withdrawal.
    fn endorse_successor(&mut self, old: Id, successor: Option<Id>, key: &SecretKey) -> Result<()> {
        let page = old.to_string();
        let draft = signing::fetch_participant_draft(self, &page, &key.public(), Vec::new(), 0)?;
        if draft.presence.and_then(|presence| presence.successor()) == successor {
            return Ok(());
        }

        let mut is_written = false;
        update_sealing_node(self, &page, key, &mut |_, presence| {
            presence.set_successor(successor);
            is_written = presence.successor() == successor;
            Ok(())
        })?;

        if !is_written {
            self.warn(SuccessorError::NoPlace { page: old });
        }
        Ok(())
    }

    /// Makes this machine seal the successor for a member. If another machine of the member seals already, it continues to.
    fn host_successor(&mut self, new: Id, key: &SecretKey) -> Result<()> {
        let page = new.to_string();
        let draft = signing::fetch_participant_draft(self, &page, &key.public(), Vec::new(), 0)?;

        match draft.presence.as_ref().and_then(|presence| presence.node.first()) {
            Some(node) if draft.node == Some(*node) => Ok(()),
            Some(_) => self.add_this_machine_with_key(&page, None, key).map(drop),
            None if self.reuse_sealing_machine(new, key)? => Ok(()),
            None => self.host_with_key(&page, &HostOptions::default(), key).map(drop),
        }
    }

    /// Returns from a successor to the old page, and withdraws the user's endorsement.
    ///
    /// # Errors
    /// If the user has neither switched nor endorsed, or the key cannot be unlocked.
    pub fn switch_back_to_old_page(
        &mut self,
        succession: &Succession,
        key: Option<&str>,
    ) -> Result<()> {
        let old = succession.page;
        let has_endorsed =
            succession.successors.first.iter().any(|successor| successor.is_endorsed_by_user);
        if succession.switched_to.is_none() && !has_endorsed {
            return Err(SuccessorError::NotSwitched { name: succession.name.clone() }.into());
        }

        if has_endorsed && let Some(key) = self.unlock_switch_key(old, &succession.own_keys, key)? {
            self.endorse_successor(old, None, &key)?;
        }
        self.call(calls::successors::SwitchToSuccessor { page: old, successor: None })?;
        if let Some(new) = succession.switched_to {
            self.carry_over_and_report(new, old);
        }
        Ok(())
    }
}
