//! Chooses the node that seals a page for the user (G6, S2).

use djdns_api::{
    control::calls,
    error::{
        action::ActionError,
        note::{ActionNote, HostingRemedy},
    },
    report::PageReport,
    shares::PowerShares,
    text::omissions,
};
use djdns_base::{
    key::{PublicKey, RawKey, SecretKey},
    util::message::message,
};
use djdns_governance::presence::is_name;

use super::{
    naming::{parse_person_name, rename_member_in_subpages},
    old_node,
    update::{PresenceUpdate, already_voted_error, assign_sealing_node, update_sealing_node},
};
use crate::{
    Client, ClientError, KeyRef, Result, dht_entry, gone_machines,
    keys::ring::Keyring,
    machine_list::{add_this_machine, own_node_key, remove_machine},
    participant, signing,
};

/// Options of [`Client::host`].
#[derive(Clone, Debug, Default)]
pub struct HostOptions {
    /// The signing key. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// The node that seals for the participant. Default: this node.
    pub node: Option<KeyRef>,
    /// The name that the other participants see; empty for no name. Default: the previous name, or the key's name.
    pub name: Option<String>,
    /// The previous node is permanently lost, so the new node signs immediately. This is refused while that node is seen to sign.
    pub old_node_lost: bool,
}

/// Why a node is named for a member.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum HostingCause {
    Choice,
    /// The daemon, the console and the watcher may all finish one admission. A later one must neither take back the loan that the first
    /// has made, nor forget that it has failed.
    Admission,
}

impl Client {
    /// Chooses the node that seals a page for a participant. Notes say what else is needed before changes become final.
    pub fn host(&mut self, page: &str, options: &HostOptions) -> Result<PresenceUpdate> {
        self.host_with_consent(page, options, false)
    }

    /// [`Client::host`]. `yes` agrees to replacing a previous node that runs, but has not signed an overdue seal.
    pub fn host_with_consent(
        &mut self,
        page: &str,
        options: &HostOptions,
        yes: bool,
    ) -> Result<PresenceUpdate> {
        let named = resolve_node_option(self, page, options)?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        if options.old_node_lost {
            old_node::check_old_nodes_lost(self, page, &key.public(), named, yes)?;
        }
        let options = HostOptions { node: named.map(KeyRef::from), ..options.clone() };
        if options.name.is_none() {
            return self.host_with_key(page, &options, &key);
        }

        let before = signing::fetch_draft_unchecked(self, page, &key.public(), Vec::new(), 0)?;
        let updated = self.host_with_key(page, &options, &key)?;
        if let Err(error) = rename_member_in_subpages(self, &before, &key) {
            self.report_omission(omissions::describe_unrenamed_subpages(&error));
        }
        Ok(updated)
    }

    /// [`Client::host`] with an unlocked key, which replaces `options.key`.
    pub(crate) fn host_with_key(
        &mut self,
        page: &str,
        options: &HostOptions,
        key: &SecretKey,
    ) -> Result<PresenceUpdate> {
        let named = resolve_node_option(self, page, options)?;
        let (updated, info) =
            self.set_sealing_node(page, options, named, key, HostingCause::Choice)?;
        self.show_hosting_advice(&info, updated.participant, named);
        Ok(updated)
    }

    /// [`Client::host_with_key`] without its advice. `named` is the node of `options`. Also returns the page afterwards.
    pub(crate) fn set_sealing_node(
        &mut self,
        page: &str,
        options: &HostOptions,
        named: Option<PublicKey>,
        key: &SecretKey,
        cause: HostingCause,
    ) -> Result<(PresenceUpdate, PageReport)> {
        let name = match options.name.as_deref() {
            Some("") => Some(String::new()),
            name => name.map(parse_person_name).transpose().map_err(ClientError::invalid)?,
        };
        let ring = Keyring::open(self)?;
        let requested_name =
            if name.is_none() { self.requested_name(page, &key.public())? } else { None };
        let default_name = requested_name.or_else(|| {
            let key_name = key_name(&ring, &key.public().raw()).filter(|_| name.is_none())?;
            Some(self.preferred_name_spelling(&key.public(), key_name))
        });
        let loan = self.prepare_first_loan(page, key.public(), named.is_some(), cause)?;
        let addresses = self.call(calls::transfer::ListHostAddresses)?;
        let mut lost = None;
        let mut admitted_to = None;
        let mut previous_node = None;
        let only_renames = name.is_some() && named.is_none() && !options.old_node_lost;
        let replaced_in = gone_machines::pages_with_replacement(self);
        let updated = update_sealing_node(self, page, key, &mut |draft, presence| {
            // This machine may have taken the lost node's place already, after the same command for another page.
            let is_replaced = replaced_in.contains(&draft.page)
                && draft.unsealed_node.or(draft.sealed_node) == draft.node;
            let is_old_lost = options.old_node_lost && !is_replaced;

            if presence.node.is_empty() && !presence.joined_by.is_empty() {
                admitted_to = Some(draft.page);
            }
            let node = named.map_or_else(|| own_node_key(draft), |node| Ok(node.raw()))?;
            let was_lent = presence.is_seat_lent();
            if was_lent && cause == HostingCause::Admission {
                return Ok(());
            }
            if was_lent && only_renames {
                presence.set_name(name.as_deref());
                return Ok(());
            }

            previous_node = presence.own_node();
            presence.set_seat_lent_to(None);
            lost =
                draft.unsealed_node.or(draft.sealed_node).filter(|old| is_old_lost && *old != node);
            if let Some(lost) = &lost {
                remove_machine(presence, lost);
            }
            if lost != draft.node {
                add_this_machine(draft, presence);
            }
            // A delegate's lost machine is not the user's.
            lost = lost.filter(|_| !was_lent);
            match name.as_deref() {
                Some(name) => presence.set_name(Some(name)),
                None if presence.has_chosen_name() => {}
                None => presence.set_name(default_name.as_deref()),
            }
            if let Some(loan) = &loan
                && loan.apply(draft, presence)?
            {
                return Ok(());
            }
            assign_sealing_node(draft, presence, node, is_old_lost)?;
            if let Some(addresses) = addresses.as_ref().filter(|_| draft.node == Some(node)) {
                presence.set_addresses(addresses);
            }
            Ok(())
        })?;
        if let Some(lost) = lost.and_then(|lost| PublicKey::admit(lost).ok())
            && !signing::is_demo_key(&key.public())
        {
            self.remember_lost_machine(lost)?;
            if named.is_none() {
                self.remember_gone_machine(lost)?;
            }
        }
        if let Some(loan) = &loan {
            self.finish_first_loan(loan, key.public())?;
        }
        if let Some(previous) = previous_node.filter(|node| Some(*node) != updated.node) {
            self.warn_of_borrowed_seats(page, previous, options.old_node_lost);
        }
        let info = self.page_info(page)?;
        dht_entry::permit_dht(self, Some(info.summary.page_id), false);
        if options.old_node_lost {
            self.warn("if the old node still runs, both may vote, and the page can fork");
        }
        if let Some(id) = admitted_to {
            self.forget_reminder(id, key.public());
            if let Err(error) = self.approve_fellow_newcomers(page, key) {
                self.warn(
                    message!("the admissions after yours lack your vote: ")
                        .because(error.message()),
                );
            }
        }
        self.approve_founder_handover(&info, key)?;
        Ok((updated, info))
    }

    /// Says what else is needed before changes become final. `named` is the node that the user gave by its key.
    fn show_hosting_advice(&mut self, info: &PageReport, own: PublicKey, named: Option<PublicKey>) {
        let Some(seat) = info.find_member(&own) else {
            return;
        };
        let voting = seat.sealing_node;
        let page = || info.summary.name.to_string();
        if let Some(node) = named.filter(|_| named == voting && seat.is_node_present == Some(false))
        {
            let node = self.identify_node(info, own, node);
            self.show_action_note(&ActionNote::NodeNotMet { page: page(), node });
        }
        if let Some(node) = named.filter(|_| !info.summary.demonstration)
            && self.node_key().is_some_and(|own| own != node)
        {
            self.show_action_note(&ActionNote::HostedElsewhere { page: page() });
        }
        if let Some((old, new)) = voting.zip(seat.node).filter(|(old, new)| old != new) {
            let old = self.identify_node(info, own, old);
            self.show_action_note(&ActionNote::Handover { page: page(), old, new });
        }
        if let Some(step) = find_hosting_remedy(info) {
            let shares = PowerShares::of(info.roster.iter().map(|seat| seat.power));
            let quorum = info.quorum;
            self.show_action_note(&ActionNote::Outlook { page: page(), shares, quorum, step });
        }
    }

    /// Withdraws the choice of [`Client::host`]. After the next seal, no node signs for the participant.
    pub fn unhost(&mut self, page: &str, key: Option<&str>) -> Result<PresenceUpdate> {
        let key = participant::unlock_participant_key(self, page, key)?;
        update_sealing_node(self, page, &key, &mut |draft, presence| {
            if presence.node.is_empty() {
                return Err(ClientError::refused(format!(
                    "you have chosen no node for {}",
                    draft.name
                )));
            }
            // The lost node would vote again where its replacement may have voted.
            if let (Some(_), Some(now)) = (draft.sealed_node, draft.unsealed_node) {
                return Err(already_voted_error(draft, &now));
            }
            presence.set_old_node_lost(false);
            presence.set_addresses(&[]);
            if let Some(node) = presence.node.pop().filter(|node| draft.node == Some(*node)) {
                remove_machine(presence, &node);
            }
            Ok(())
        })
    }
}

/// The node that the options name, after checking that it is not a person's key.
fn resolve_node_option(
    client: &mut Client,
    page: &str,
    options: &HostOptions,
) -> Result<Option<PublicKey>> {
    let Some(node) = &options.node else { return Ok(None) };
    let node = node.resolve(client)?;
    check_is_node_key(client, page, &node).map(|()| Some(node))
}

/// The name of a participant's key on this machine, if it can be a person's. The demonstration's keys have none.
fn key_name(ring: &Keyring, participant: &RawKey) -> Option<String> {
    let key = PublicKey::admit(*participant).ok()?;
    let stored = ring.find_by_public_key(&key).ok()??;
    Some(stored.name).filter(|name| is_name(name) && !signing::is_demo_key(&key))
}

/// Refuses the key of a person as a node: it would never sign.
fn check_is_node_key(client: &mut Client, page: &str, named: &PublicKey) -> Result<()> {
    let info = client.page_info(page)?;
    let is_person = info.find_member(named).is_some()
        || signing::fetch_self_chosen_names(client).iter().any(|(person, _)| person == named);
    if is_person && info.roster.iter().all(|seat| seat.sealing_node != Some(*named)) {
        return Err(ActionError::PersonAsNode { key: *named }.into());
    }
    Ok(())
}

/// The remedy by which changes of a page become final. `None` if all is well.
fn find_hosting_remedy(info: &PageReport) -> Option<HostingRemedy> {
    let with_node = info.roster.iter().filter(|seat| seat.node.is_some());
    let power: u64 = with_node.clone().map(|seat| u64::from(seat.power)).sum();
    let chosen = with_node.count();
    let is_short = info.hosted_power < info.quorum;
    if info.summary.demonstration {
        return is_short.then_some(HostingRemedy::HostAsOthers { chosen });
    }
    is_short.then_some(if power < info.quorum {
        HostingRemedy::OthersHost { chosen }
    } else {
        HostingRemedy::Wait
    })
}

#[cfg(test)]
mod tests {
    use djdns_api::report::Member;

    use super::*;

    #[test]
    fn the_next_step_follows_from_the_chosen_nodes() {
        let node = |n: u8| SecretKey::from_seed(&[n; 32]).public();
        let check = |seats: &[(Option<u8>, u32, Option<bool>)], hosted_power, expect| {
            let example = PageReport::example();
            let seat = |&(n, power, is_node_present): &(Option<u8>, u32, Option<bool>)| {
                let node = n.map(node);
                Member {
                    power,
                    sealing_node: node,
                    node,
                    is_node_present,
                    ..example.roster[0].clone()
                }
            };
            let roster: Vec<Member> = seats.iter().map(seat).collect();
            let total_power = seats.iter().map(|(_, power, _)| u64::from(*power)).sum();
            let quorum = djdns_governance::seal::quorum(7000, total_power);
            let info = PageReport { roster, total_power, quorum, hosted_power, ..example };
            assert_eq!(find_hosting_remedy(&info), expect, "{seats:?}");
        };
        let a = (Some(1), 1, Some(true));
        let b = (Some(2), 1, Some(true));
        let c = (None, 1, None);
        let off = (Some(3), 1, Some(false));
        let others = |chosen| Some(HostingRemedy::OthersHost { chosen });
        check(&[a], 1, None);
        check(&[a, b, a, c], 3, None);
        check(&[a, b, c, c], 2, others(2));
        check(&[a, c, c, c], 1, others(1));
        check(&[a, b, off, off], 2, Some(HostingRemedy::Wait));
        check(&[(Some(1), 2, None), (None, 5, None)], 2, others(1));
        // One node for all seats is never advised, because nothing could remind it after a restore (S5).
        check(&[a, c], 1, others(1));
        check(&[a, off], 1, Some(HostingRemedy::Wait));
        check(&[a, b, b], 3, None);
        check(&[a, a, a], 3, None);
        check(&[off, off], 0, Some(HostingRemedy::Wait));
    }
}
