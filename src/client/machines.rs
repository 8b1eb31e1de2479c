//! A member's machines: lists, adds and removes them (G6).

use djdns_api::{
    draft::Draft,
    machines::{LEGACY_MACHINE_NAME, default_name},
    text::{plain_text::sanitize, shell_word::quote_page_name, truncate_with_length},
};
use djdns_base::{
    key::{PublicKey, RawKey, SecretKey},
    util::{message::message, people::DisplayNames},
};
use djdns_governance::{
    limits::PERSON_NAME_CHARS_MAX,
    machines::{MACHINES_MAX, MachineList, is_same_name},
    presence::{Presence, is_name},
};

use super::{
    Client, ClientError, MemberMachines, RemovedMachine, Result, dht_entry,
    machine_list::{add_machine, add_this_machine, own_node_key, remove_machine},
    participant,
    presence::{assign_sealing_node, update_sealing_node},
    signing,
};

/// Options of [`Client::add_this_machine`].
#[derive(Clone, Debug, Default)]
pub struct AddMachineOptions {
    /// The signing key. Default: the user's only key that is a member.
    pub key: Option<String>,
    /// The machine's name, which all members can see. Default: its previous name, or the kind of its operating system.
    pub name: Option<String>,
}

/// Options of [`Client::remove_machine`].
#[derive(Clone, Debug, Default)]
pub struct RemoveMachineOptions {
    /// The signing key. Default: the user's only key that is a member.
    pub key: Option<String>,
    /// The machine is gone for good. If it seals, this machine takes over immediately, and not after the next seal.
    /// [`Client::merge_machines`] then does the same in the user's other pages.
    pub is_lost: bool,
}

impl Client {
    /// The user's machines in one club, or in all clubs of the user. There is one list for each key that is a member.
    pub fn machines(
        &mut self,
        page: Option<&str>,
        key: Option<&str>,
    ) -> Result<Vec<MemberMachines>> {
        let members = match key {
            Some(_) => vec![signing::signer_public_key(self, key)?],
            None => self.keys()?.into_iter().map(|identity| identity.key).collect(),
        };
        let mut lists = Vec::new();
        for member in members {
            let pages = match page {
                Some(page) => vec![page.to_owned()],
                None => self.list_clubs_of_key(&member)?.iter().map(ToString::to_string).collect(),
            };
            for page in pages {
                let draft = signing::fetch_draft_unchecked(self, &page, &member, Vec::new(), 0)?;
                lists.extend(draft.takes_part.then(|| MemberMachines::from_draft(&draft, member)));
            }
        }
        Ok(lists)
    }

    /// Lists this machine as one of the member's machines, or renames it. It then opens the club's services and gets requests
    /// to join. The sealing stays where it is, and no vote is needed.
    pub fn add_this_machine(
        &mut self,
        page: &str,
        options: &AddMachineOptions,
    ) -> Result<MemberMachines> {
        let name = options.name.as_deref().map(parse_machine_name).transpose()?;
        let name = name.as_deref();
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        self.add_this_machine_with_key(page, name, &key)
    }

    /// [`Client::add_this_machine`] with an unlocked key and a valid name.
    pub(crate) fn add_this_machine_with_key(
        &mut self,
        page: &str,
        name: Option<&str>,
        key: &SecretKey,
    ) -> Result<MemberMachines> {
        update_sealing_node(self, page, key, &mut |draft, presence| {
            let node = own_node_key(draft)?;
            // A presence that version 0.3 has signed lists no machine. Its sealing machine must stay the member's when the sealing moves.
            if let Some(old) = draft.presence.as_ref().filter(|old| !old.has_stamps())
                && let Some(first) = old.node.first()
            {
                add_machine(draft, presence, first, LEGACY_MACHINE_NAME, old.sequence);
            }
            let stamp = presence.sequence;
            if !add_machine(draft, presence, &node, default_name(), stamp) {
                return Err(ClientError::refused(
                    message!(
                        "you have {MACHINES_MAX} machines in {}, which is the limit",
                        quote_page_name(&draft.name)
                    )
                    .step("Remove a machine that you no longer use"),
                ));
            }
            name.map_or(Ok(()), |name| rename_machine(presence, &node, name))
        })?;
        let list = self.member_machines(page, key.public())?;
        dht_entry::permit_dht(self, Some(list.page_id), false);
        Ok(list)
    }

    /// Removes one of the member's machines. If that machine seals, this machine takes over.
    pub fn remove_machine(
        &mut self,
        page: &str,
        node: PublicKey,
        options: &RemoveMachineOptions,
    ) -> Result<RemovedMachine> {
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let removal = self.remove_machine_with_key(page, node, options.is_lost, &key)?;
        if options.is_lost && !signing::is_demo_key(&key.public()) {
            self.remember_gone_machine(node)?;
        }
        Ok(removal)
    }

    /// [`Client::remove_machine`] with an unlocked key.
    pub(crate) fn remove_machine_with_key(
        &mut self,
        page: &str,
        node: PublicKey,
        is_lost: bool,
        key: &SecretKey,
    ) -> Result<RemovedMachine> {
        let connections = self.connections(&DisplayNames::unnamed())?.unwrap_or_default();
        let mut removed = None;
        update_sealing_node(self, page, key, &mut |draft, presence| {
            let club = quote_page_name(&draft.name);
            let merged = Draft { presence: Some(presence.clone()), ..draft.clone() };
            let machines = [draft, &merged]
                .map(|draft| MemberMachines::from_draft(draft, key.public()).machines);
            let machine = machines.into_iter().flatten().find(|machine| machine.node == node);
            let mut machine = machine.ok_or_else(|| {
                ClientError::not_found(format!("that is not one of your machines in {club}"))
            })?;
            machine.seals = presence.node.contains(&node.raw());
            if machine.is_this && is_lost {
                return Err(ClientError::refused(format!(
                    "{} is this machine, so it is not lost",
                    machine.name
                )));
            }
            // Two running machines must not seal for one member (S2).
            if is_lost && machine.seals && connections.route(&node).is_some() {
                return Err(ClientError::refused(
                    message!(
                        "{} is still running, so this machine cannot take its place at once",
                        sanitize(&machine.name)
                    )
                    .step("Remove it without calling it lost. If it was stolen, also replace your key"),
                ));
            }
            if machine.is_this && machine.seals {
                return Err(ClientError::refused(
                    message!("this machine makes changes of {club} final for you, so it cannot remove itself")
                        .step("Remove it on another of your machines, which then takes over"),
                ));
            }
            // The sealing may be on its way to this machine, with a seal that the lost machine will never sign.
            let is_handing_over = draft.unsealed_node.or(draft.sealed_node) == Some(node.raw())
                && draft.node.is_some_and(|own| presence.node == [own]);
            let is_off = connections.route(&node).is_none();
            if machine.seals || is_lost && is_off && is_handing_over {
                add_this_machine(draft, presence);
                let own = own_node_key(draft)?;
                let has_signed =
                    [draft.sealed_node, draft.unsealed_node].contains(&Some(node.raw()));
                assign_sealing_node(draft, presence, own, is_lost && has_signed)?;
            }
            remove_machine(presence, &node.raw());
            removed = Some(machine);
            Ok(())
        })?;
        let machine = removed.ok_or(ClientError::UnexpectedResponse)?;
        if is_lost {
            self.remember_lost_machine(node)?;
        }
        self.warn_of_borrowed_seats(page, node, is_lost);
        Ok(RemovedMachine { machine, remaining: self.member_machines(page, key.public())? })
    }
}

fn rename_machine(presence: &mut Presence, node: &RawKey, name: &str) -> Result<()> {
    let mut list = MachineList::from_presence(presence);
    for machine in &mut list.machines {
        if machine.node == *node {
            (machine.name, machine.named) = (name.to_owned(), presence.sequence);
        } else if is_same_name(&machine.name, name) {
            return Err(ClientError::refused(
                message!("another of your machines is called {}", machine.name)
                    .step("Choose another name"),
            ));
        }
    }
    list.write_to_presence(presence);
    Ok(())
}

fn parse_machine_name(text: &str) -> Result<String> {
    Some(super::parse::normalize_typed_name(text)).filter(|name| is_name(name)).ok_or_else(|| {
        ClientError::invalid(
            message!(
                "`{}` cannot be a machine's name",
                truncate_with_length(sanitize(text), PERSON_NAME_CHARS_MAX)
            )
            .step(format!("Use up to {PERSON_NAME_CHARS_MAX} letters, digits, spaces and . _ - '")),
        )
    })
}
