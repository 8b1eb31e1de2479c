//! A member who returns on a new machine: with the recovery code, or with a request for a new key (G13, S2).

pub mod unfinished;

use std::time::Duration;

use djdns_api::{
    control::calls,
    error::action::ActionError,
    report::PageReport,
    text::{display_domain, shell_word::quote_page_name},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::petition::is_namesake;
use djdns_os::clock;

use super::{
    AddMachineOptions, Client, ClientError, HostOptions, Identity, JoinOptions, JoinRequest,
    MemberMachines, RemoveMachineOptions, Result, dht_entry,
    founding::newcomer::POLL_INTERVAL,
    gone_machines,
    keys::{
        code, copies,
        file::KeyFile,
        ring::Keyring,
        standing::{is_in_sync, is_indispensable},
    },
    pages::join::new_key_name,
};

/// How long a new machine waits for the newest statements of its member (choice: several attempts to reach a peer).
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);

impl Client {
    /// Stores the key of a [recovery code](Client::recovery_code), for a page that this machine trusts. The key has no
    /// passphrase. [`Client::restore_member`] is the next step.
    pub fn recover_key(&mut self, page: Id, recovery_code: &str) -> Result<Identity> {
        let secret = code::parse_recovery_code(recovery_code).map_err(ClientError::refused)?;
        let key = secret.public();
        let mut person = None;
        if self.page_summary(&page.to_string()).is_ok() {
            let info = self.wait_for_synced_page(page)?;
            let seat = info.find_member(&key);
            let seat = seat.ok_or_else(|| {
                ClientError::refused(
                    message!("this recovery code belongs to no member of {}", display_domain(&info.summary.name))
                        .cause("It may be for another club, or its key was replaced or removed")
                        .step("Without a code, join under your old name, and the other members vote on a new key"),
                )
            })?;
            person.clone_from(&seat.name);
        }
        let ring = Keyring::open(self)?;
        let name = new_key_name(self, person.as_deref())?;
        // A request to join under the member's name has created a key with that name, which has signed nothing else.
        if let Some(unused) = ring.find(&name)?
            && self
                .find_unsent_join_request(page)
                .is_some_and(|(author, _)| author == unused.file.public())
            && self.list_clubs_of_key(&unused.file.public())?.is_empty()
        {
            ring.archive_key(&unused)?;
        }
        self.forget_reminders(page);
        let identity = match ring.find_by_public_key(&key)? {
            Some(stored) => Identity::from_stored_key(stored),
            None => {
                let file = KeyFile::plain(&secret);
                self.save_key(&ring, &ring.find_available_name(&name), file, &mut || Ok(None))?
            }
        };
        copies::stop_reminding(self, key);
        dht_entry::permit_dht(self, Some(page), true);
        Ok(identity)
    }

    /// Makes this machine a machine of a member whose key is here. This needs no vote.
    pub fn restore_member(
        &mut self,
        page: Id,
        member: PublicKey,
        lost: &[PublicKey],
    ) -> Result<MemberMachines> {
        self.wait_for_synced_page(page)?;
        let page = page.to_string();
        let key = Some(member.to_string());
        for node in lost {
            let options = RemoveMachineOptions { key: key.clone(), is_lost: true };
            self.remove_machine(&page, *node, &options)?;
        }
        let list = self.member_machines(&page, member)?;
        let is_lent = !self
            .call(calls::seats::ListSeats { page: page.clone(), own: vec![member] })?
            .own
            .is_empty();
        if !is_lent && list.machines.iter().all(|machine| !machine.seals) {
            self.host(&page, &HostOptions { key, ..HostOptions::default() })?;
        } else if list.this_machine().is_none() {
            self.add_this_machine(&page, &AddMachineOptions { key, name: None })?;
        }

        if lost.is_empty() {
            gone_machines::replace_gone_machines(self, false)?;
        } else {
            gone_machines::replace_in_subpages(self, &list.page)?;
        }
        self.member_machines(&page, member)
    }

    pub fn member_machines(&mut self, page: &str, member: PublicKey) -> Result<MemberMachines> {
        let list = self.machines(Some(page), Some(&member.to_string()))?.pop();
        list.ok_or_else(|| ClientError::refused("your key is not a member of this club"))
    }

    /// The report of a page, once the page is in sync with a peer.
    ///
    /// A key that has signed elsewhere must first see those statements, or it would reuse their slots and sequences (P5, G11).
    pub fn wait_for_synced_page(&mut self, page: Id) -> Result<PageReport> {
        let gives_up_at = clock::monotonic_now() + SYNC_TIMEOUT;
        loop {
            let info = self.page_info(&page.to_string())?;
            if info.summary.alongside.as_ref().is_some_and(is_in_sync) {
                return Ok(info);
            }
            if clock::monotonic_now() >= gives_up_at {
                return Err(ClientError::refused(
                    message!(
                        "this machine may lack the newest changes of {}, so nothing was changed",
                        display_domain(&info.summary.name)
                    )
                    .step("Try again while the machine of another member is on"),
                ));
            }
            clock::pause(POLL_INTERVAL);
        }
    }

    /// The members of a page who have this name. Empty if the page has not arrived.
    pub fn namesakes(&mut self, page: Id, name: &str) -> Vec<PublicKey> {
        let roster = self.page_info(&page.to_string()).map_or_default(|page| page.roster);
        let named = roster
            .iter()
            .filter(|seat| seat.name.as_deref().is_some_and(|own| is_namesake(own, name)));
        named.map(|seat| seat.key).collect()
    }

    /// Asks the members to replace the lost key of a member with the key named `key`. Default: the user's only key, or a new key.
    pub fn request_new_key(
        &mut self,
        page: Id,
        lost: PublicKey,
        key: Option<&str>,
    ) -> Result<JoinRequest> {
        let info = self.page_info(&page.to_string())?;
        let club = quote_page_name(&info.summary.name);
        let seat = info.find_member(&lost);
        let seat =
            seat.ok_or_else(|| ClientError::not_found(format!("{club} has no such member")))?;
        if seat.delegates.is_empty() && is_indispensable(&info, &lost) {
            return Err(
                ActionError::LostKeyNeeded { page: info.summary.name.to_string(), lost }.into()
            );
        }
        let options = JoinOptions {
            name: seat.name.clone(),
            key: key.map(str::to_owned),
            ..JoinOptions::default()
        };
        self.send_join_request(&info.summary.name, page, true, &options, Some(lost))
    }

    /// The key and the name of a request to join that the daemon has not sent, because a member turned out to have that name.
    pub fn find_unsent_join_request(&mut self, page: Id) -> Option<(PublicKey, String)> {
        let (_, key, name) = copies::read_recovery_state(self)
            .early_requests
            .into_iter()
            .find(|row| row.0 == page)?;
        let is_wanted =
            self.read_join_reminders().iter().any(|row| (row.page, row.key) == (page, key));
        let is_sent =
            self.own_petitions().ok()?.iter().any(|own| (own.page_id, own.author) == (page, key));
        if is_sent || !is_wanted {
            copies::update_recovery_state(self, |state| {
                state.early_requests.retain(|row| row.0 != page);
            });
            return None;
        }
        self.namesakes(page, &name).iter().any(|member| *member != key).then_some((key, name))
    }

    /// Waits until a page has arrived. Returns whether the request to join it is [not sent](Client::find_unsent_join_request).
    pub fn wait_and_check_name_clash(&mut self, page: Id) -> Result<bool> {
        while self.page_summary(&page.to_string()).is_err() {
            self.require_daemon()?;
            clock::pause(POLL_INTERVAL);
        }
        Ok(self.find_unsent_join_request(page).is_some())
    }

    /// A key of the user that is a member of a club and has no known copy, unless the user was reminded of it.
    pub fn find_key_without_backup(&mut self) -> Option<PublicKey> {
        let state = copies::read_recovery_state(self);
        let (keys, _) = Keyring::open(self).and_then(|ring| ring.load_all()).ok()?;
        keys.iter().map(|own| own.file.public()).find(|key| {
            !state.reminded.contains(key)
                && state.replacements.iter().all(|row| row.old != *key)
                && self.list_clubs_of_key(key).is_ok_and(|clubs| !clubs.is_empty())
        })
    }
}
