//! A participant's sealing node and lent votes (G6).

pub(super) mod merge;
mod naming;
mod old_node;
pub mod seats;

use djdns_api::{
    control::calls,
    draft::Draft,
    error::{
        action::ActionError,
        note::{ActionNote, HostingRemedy},
    },
    report::PageReport,
    shares::PowerShares,
    text,
    text::{display_domain, omissions, plain_text::sanitize, truncate_with_length},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey},
    time,
    util::{
        message::{message, step},
        sort::CompactSort,
    },
};
use djdns_governance::{
    limits::PERSON_NAME_CHARS_MAX,
    machines::{MachineLane, MachineList},
    presence::{Presence, is_name},
    statement::{Body, Statement},
};
use djdns_os::clock;
use djdns_page::name::Name;

use self::seats::{SeatControl, pick_seat_delegate, take_seat_back};
use super::{
    Client, ClientError, KeyRef, Result, dht_entry, gone_machines,
    keys::ring::Keyring,
    machine_list::{add_this_machine, own_node_key, remove_machine},
    participant,
    signing::{self, KeyNames},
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

/// Options of [`Client::delegate`].
#[derive(Clone, Debug, Default)]
pub struct DelegateOptions {
    /// The signing key. Default: the user's only key that is a participant.
    pub key: Option<String>,
    /// The delegation ends with the first seal after this time, in seconds since 1970 (UTC). Default: no end.
    pub until: Option<u64>,
    /// Also lends the seat, so that the user's machine may go off after the next seal. The node of the first delegate with the
    /// largest share then signs for the user. Default: the seat stays where it is.
    pub seat: bool,
    /// Lends the seat without asking, even if that node can then stall the page.
    pub allow_concentration: bool,
}

/// A participant's sealing node and delegates, after a change of either.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PresenceUpdate {
    /// The page's name.
    pub page: Name,
    /// The id of the signed statement.
    pub id: Id,
    /// The participant.
    pub participant: PublicKey,
    /// The node that seals for the participant.
    pub node: Option<PublicKey>,
    /// The delegates, with their shares in basis points (100 are 1 %).
    pub delegates: Vec<(PublicKey, u16)>,
    /// The end of the delegation, in seconds since 1970 (UTC).
    pub until: Option<u64>,
    /// The delegate to whom the seat is lent. `node` is then not the participant's machine.
    pub seat_lent_to: Option<PublicKey>,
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
    pub(super) fn set_sealing_node(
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
            let shares = power_shares(info);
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

    /// Lends a participant's vote to delegates. Each has a share in basis points (100 are 1 %); the rest abstains.
    pub fn delegate(
        &mut self,
        page: &str,
        to: &[(KeyRef, u16)],
        options: &DelegateOptions,
    ) -> Result<PresenceUpdate> {
        let to = self.resolve_delegates(to)?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        if !to.is_empty()
            && let Some(departure) = self.forecast_departure(page, key.public(), Some(&to))?
        {
            let known = KeyNames::load(self);
            self.warn(text::seats::describe_departure(&departure, known.people()));
        }
        self.delegate_with_key(page, &to, options, &key, SeatControl::Flag)
    }

    /// Looks up the keys of delegates, and keeps their order.
    pub fn resolve_delegates(&mut self, to: &[(KeyRef, u16)]) -> Result<Vec<(PublicKey, u16)>> {
        let mut delegates: Vec<(PublicKey, u16)> = Vec::new();
        for (key, share) in to {
            let delegate = key.resolve(self)?;
            if delegates.iter().any(|(other, _)| *other == delegate) {
                return Err(ClientError::invalid(
                    message!("`{}` is named twice", key.0).step("Give it one share").joined(". "),
                ));
            }
            delegates.push((delegate, *share));
        }
        Ok(delegates)
    }

    /// [`Client::delegate`] with an unlocked key, which replaces `options.key`.
    pub fn delegate_with_key(
        &mut self,
        page: &str,
        to: &[(PublicKey, u16)],
        options: &DelegateOptions,
        key: &SecretKey,
        seat_control: SeatControl,
    ) -> Result<PresenceUpdate> {
        if to.is_empty() {
            return self.take_back_vote(page, key);
        }

        let lender = key.public();
        let loan = pick_seat_delegate(to)
            .filter(|delegate| options.seat && *delegate != lender)
            .map(|delegate| {
                self.check_seat_loan(page, lender, delegate, options.allow_concentration)
            })
            .transpose()?;
        let mut away: Vec<(RawKey, u16)> =
            to.iter().map(|(delegate, share)| (delegate.raw(), *share)).collect();
        away.sort_compact();

        let mut page_id = Id::ZERO;
        let updated = update_presence(self, page, key, &mut |draft, presence| {
            page_id = draft.page;
            if let Some(until) = options.until {
                check_end_in_future(until, draft.seal_time, clock::now())
                    .map_err(ClientError::invalid)?;
            }
            presence.away.clone_from(&away);
            presence.until = options.until.unwrap_or_default();
            loan.as_ref().map_or(Ok(()), |loan| loan.apply(draft, presence))
        })?;

        self.save_planned_loan(page_id, lender, None)?;

        match (&loan, updated.seat_lent_to) {
            (Some(loan), _) => self.report_seat_loan(loan, updated.until.is_some()),
            (None, Some(delegate)) => {
                let delegate = KeyNames::load(self).display_name(&delegate);
                self.show_note(
                    seat_control.adapt(text::seats::explain_seat_loan_unchanged(&delegate)),
                );
            }
            (None, None) if updated.node.is_some() && !signing::is_demo_key(&lender) => {
                self.show_note(seat_control.adapt(text::seats::explain_seat_not_lent()));
            }
            (None, None) => {}
        }
        if updated.until.is_some() {
            let info = self.page_info(page)?;
            if info.hosted_power < info.quorum {
                let name = updated.page.clone();
                let shares = power_shares(&info);
                self.show_action_note(&ActionNote::DelegationOutlasts {
                    name,
                    shares,
                    quorum: info.quorum,
                });
            }
        }
        Ok(updated)
    }

    /// Ends the loan of the vote, and names this node for a lent seat.
    fn take_back_vote(&mut self, page: &str, key: &SecretKey) -> Result<PresenceUpdate> {
        let mut returned_in = None;
        let updated = update_presence(self, page, key, &mut |draft, presence| {
            let is_lent = presence.is_seat_lent();
            let returns = is_lent && take_seat_back(draft, presence)?;
            if presence.away.is_empty() && !returns {
                return Err(if is_lent {
                    ClientError::refused(text::seats::explain_delayed_return())
                } else {
                    ClientError::refused(format!(
                        "your vote on {} is not lent",
                        display_domain(&draft.name)
                    ))
                });
            }

            returned_in = returns.then_some(draft.page);
            presence.away.clear();
            presence.until = 0;
            Ok(())
        })?;

        if returned_in.is_some() {
            dht_entry::permit_dht(self, returned_in, false);
            self.show_note(text::seats::describe_seat_return(&updated.page));
        } else if updated.seat_lent_to.is_some() {
            self.warn(text::seats::explain_delayed_return());
        }
        Ok(updated)
    }
}

/// Carries a new name into the subpages in which the user has the old name. People are shown by one name for all pages.
fn rename_member_in_subpages(client: &mut Client, before: &Draft, key: &SecretKey) -> Result<()> {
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

/// Puts a node into a presence, so that no two nodes vote for the participant on one seal (S2).
pub(super) fn assign_sealing_node(
    draft: &Draft,
    presence: &mut Presence,
    node: RawKey,
    is_old_lost: bool,
) -> Result<()> {
    if presence.node != [node] {
        presence.set_addresses(&[]);
    }
    presence.node = vec![node];
    let is_replacement = draft.unsealed_node == Some(node) && draft.sealed_node.is_some();
    if is_replacement && !is_old_lost {
        // It votes in place of a lost node already, and has to continue until it is sealed.
        return Ok(());
    }
    presence.set_old_node_lost(false);
    if is_old_lost {
        let old = [draft.sealed_node, draft.unsealed_node];
        if old.into_iter().flatten().all(|old| old == node) {
            return Err(ClientError::refused(
                message!(
                    "no other node has signed for you on {}, so none is lost",
                    display_domain(&draft.name)
                )
                .step(step!("Leave out " {"--old-node-lost"}))
                .joined(". "),
            ));
        }
        presence.set_old_node_lost(true);
        return Ok(());
    }
    match draft.unsealed_node.filter(|old| *old != node) {
        Some(old) => Err(already_voted_error(draft, &old)),
        None => Ok(()),
    }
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

/// Why a participant cannot name another node before the next seal.
fn already_voted_error(draft: &Draft, node: &RawKey) -> ClientError {
    let node = PublicKey::admit(*node).map_or_default(|key| key.to_string());
    ActionError::NodeMayHaveVoted { name: draft.name.clone(), node }.into()
}

/// The power of the participants of a page, for messages.
fn power_shares(info: &PageReport) -> PowerShares {
    PowerShares::of(info.roster.iter().map(|seat| seat.power))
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

/// Checks that lending ends in the future.
///
/// That is after the page's newest seal, whose time counts (G10), and after now.
fn check_end_in_future(until: u64, seal_time: u64, now: u64) -> Result<(), String> {
    match until {
        _ if until > seal_time.max(now) => Ok(()),
        _ if until > now => Err(format!(
            "the delegation cannot end at {}: that time has already passed on this page\nIts newest final change is dated {}, ahead of this \
             machine's clock",
            time::date(until),
            time::date(seal_time)
        )),
        _ => Err(format!("{} has already passed", time::date(until))),
    }
}

/// [`update_presence`] for a change of the sealing node; the lending stays as it is.
///
/// Delegates who left the page are dropped, since a new presence must not lend to them (G6). A page
/// recovers by naming new nodes (S2), so this must not fail.
pub(super) fn update_sealing_node(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    change: &mut dyn FnMut(&Draft, &mut Presence) -> Result<()>,
) -> Result<PresenceUpdate> {
    let mut dropped = Vec::new();
    let updated = update_presence(client, page, key, &mut |draft, presence| {
        dropped.clone_from(&draft.delegates_gone);
        drop_departed_delegates(presence, &dropped);
        change(draft, presence)
    })?;
    for delegate in dropped.into_iter().filter_map(|key| PublicKey::admit(key).ok()) {
        client.show_action_note(&ActionNote::DelegateLeft { name: updated.page.clone(), delegate });
    }
    Ok(updated)
}

/// Removes delegates who left the page.
fn drop_departed_delegates(presence: &mut Presence, gone: &[RawKey]) {
    presence.away.retain(|(delegate, _)| !gone.contains(delegate));
    if presence.away.is_empty() {
        presence.until = 0;
    }
}

/// Signs and submits the newest presence after `change` has edited it.
fn update_presence(
    client: &mut Client,
    page: &str,
    key: &SecretKey,
    change: &mut dyn FnMut(&Draft, &mut Presence) -> Result<()>,
) -> Result<PresenceUpdate> {
    let mut made = None;
    signing::build_and_submit(client, &mut |client| {
        let draft = signing::fetch_participant_draft(client, page, &key.public(), Vec::new(), 0)?;
        let mut newest = draft.presence.clone().unwrap_or(Presence::new(key.public().raw(), 0));
        // A founder's first presence. A member who joins again starts afresh, without a machine that she may have lost.
        if newest == Presence::new(key.public().raw(), 0) {
            newest = client.inherited_presence(draft.page, key.public())?;
        }
        let merged = client.merged_presence(&draft, &newest)?;
        let (statement, presence) = sign_next_presence(&draft, merged, key, change)?;
        made = Some((draft, statement.id(), presence));
        Ok(vec![statement])
    })?;
    let (draft, id, presence) = made.ok_or(ClientError::UnexpectedResponse)?;
    // Demonstration keys have no key directory.
    if !signing::is_demo_key(&key.public()) {
        client.remember_presence(&draft, &presence);
    }
    let admit = |key: &RawKey| PublicKey::admit(*key).ok();
    Ok(PresenceUpdate {
        page: draft.name,
        id,
        participant: key.public(),
        node: presence.node.first().and_then(admit),
        delegates: presence
            .away
            .iter()
            .filter_map(|(key, share)| Some((admit(key)?, *share)))
            .collect(),
        until: (presence.until > 0).then_some(presence.until),
        seat_lent_to: presence.seat_lent_to().as_ref().and_then(admit),
    })
}

/// Signs the successor of a presence.
fn sign_next_presence(
    draft: &Draft,
    mut before: Presence,
    key: &SecretKey,
    change: &mut dyn FnMut(&Draft, &mut Presence) -> Result<()>,
) -> Result<(Statement, Presence)> {
    let list = MachineList::from_presence(&before);
    let seals_here = draft.node.is_some_and(|own| before.node == [own] && !list.is_removed(&own));
    list.write_to_presence(&mut before);
    if seals_here {
        add_this_machine(draft, &mut before);
    }
    // The replacement is sealed. If the entry stayed, this node would vote beside a node that another machine names (S2).
    if draft.unsealed_node.is_none() && before.node.first() == draft.sealed_node.as_ref() {
        before.set_old_node_lost(false);
    }
    let in_lane = |presence: &Presence, least: u64| {
        draft.node.map_or(least, |own| {
            MachineLane::for_machine(&draft.page, presence, &own).next_sequence(least)
        })
    };
    let mut presence =
        Presence { sequence: in_lane(&before, draft.presence_sequence), ..before.clone() };
    change(draft, &mut presence)?;
    // Removes a mark that belongs to an earlier node.
    presence.set_seat_lent_to(presence.seat_lent_to());
    // A machine that has just listed itself has another lane.
    presence.sequence = in_lane(&presence, presence.sequence);
    presence.stamp_changes(&before);
    presence.check().map_err(ClientError::invalid)?;
    let statement = Statement::sign(&draft.page, Body::Presence(presence.clone()), key);
    Ok((statement.map_err(ClientError::refused)?, presence))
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

#[cfg(test)]
mod tests {
    use djdns_api::report::Member;

    use super::*;

    #[test]
    fn delegates_who_left_are_dropped() {
        let key = |n: u8| SecretKey::from_seed(&[n; 32]).public().raw();
        let check = |away: &[u8], gone: &[u8], expect: (&[u8], u64)| {
            let mut presence = Presence { until: 9, ..Presence::new(key(1), 1) };
            presence.away = away.iter().map(|n| (key(*n), 1)).collect();
            drop_departed_delegates(
                &mut presence,
                &gone.iter().map(|n| key(*n)).collect::<Vec<_>>(),
            );
            let left: Vec<RawKey> = presence.away.iter().map(|(delegate, _)| *delegate).collect();
            assert_eq!(left, expect.0.iter().map(|n| key(*n)).collect::<Vec<_>>());
            assert_eq!(presence.until, expect.1);
        };
        check(&[2, 3], &[], (&[2, 3], 9));
        check(&[2, 3], &[2], (&[3], 9));
        check(&[2], &[2], (&[], 0));
    }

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

    /// S2: two nodes never vote for one participant on one seal, unless the first is lost.
    #[test]
    fn a_second_node_waits_for_the_next_seal() {
        let key = |n: u8| SecretKey::from_seed(&[n; 32]).public().raw();
        let check =
            |sealed: Option<u8>, unsealed: Option<u8>, node, is_lost, expect: Option<bool>| {
                let [sealed_node, unsealed_node] = [sealed, unsealed].map(|node| node.map(key));
                let draft = Draft { sealed_node, unsealed_node, ..signing::tests::draft(1) };
                let mut presence = Presence::new(key(1), 1);
                presence.set_old_node_lost(true);
                let named = assign_sealing_node(&draft, &mut presence, key(node), is_lost);
                assert_eq!(
                    named.is_ok(),
                    expect.is_some(),
                    "{sealed:?} {unsealed:?} {node}: {named:?}"
                );
                if let Some(is_marked) = expect {
                    assert_eq!(presence.node, [key(node)]);
                    assert_eq!(presence.replaces_lost_node(), is_marked);
                }
            };
        check(None, None, 2, false, Some(false));
        check(Some(2), None, 3, false, Some(false));
        check(Some(2), None, 3, true, Some(true));
        check(None, Some(2), 2, false, Some(false));
        check(None, Some(2), 3, false, None);
        check(None, Some(2), 3, true, Some(true));
        // Node 3 replaces node 2, which is lost, and the next seal has not said so yet.
        check(Some(2), Some(3), 3, false, Some(true));
        check(Some(2), Some(3), 2, false, None);
        check(Some(2), Some(3), 4, false, None);
    }

    #[test]
    fn lending_ends_after_the_newest_seal_and_after_now() {
        let check = |until: u64, expect: Option<&str>| {
            let said = check_end_in_future(until, 200, 100).err();
            assert!(said.is_some() == expect.is_some(), "{until}: {said:?}");
            assert!(said.is_none_or(|said| said.contains(expect.unwrap_or_default())));
        };
        check(201, None);
        check(200, Some("has already passed on this page"));
        check(101, Some("1970-01-01T00:03:20Z, ahead of this machine's clock"));
        check(100, Some("1970-01-01T00:01:40Z has already passed"));
        assert_eq!(check_end_in_future(101, 50, 100), Ok(()));
        assert!(!check_end_in_future(100, 50, 100).unwrap_err().contains("on this page"));
    }
}
