//! Signs the user's next presence, so that no two nodes vote for her on one seal (G6, S2).

use djdns_api::{
    draft::Draft,
    error::{action::ActionError, note::ActionNote},
    text::display_domain,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey, SecretKey},
    util::message::{message, step},
};
use djdns_governance::{
    machines::{MachineLane, MachineList},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_page::name::Name;

use crate::{Client, ClientError, Result, machine_list::add_this_machine, signing};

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

/// Puts a node into a presence, so that no two nodes vote for the participant on one seal (S2).
pub(crate) fn assign_sealing_node(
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

/// Why a participant cannot name another node before the next seal.
pub(super) fn already_voted_error(draft: &Draft, node: &RawKey) -> ClientError {
    let node = PublicKey::admit(*node).map_or_default(|key| key.to_string());
    ActionError::NodeMayHaveVoted { name: draft.name.clone(), node }.into()
}

/// [`update_presence`] for a change of the sealing node; the lending stays as it is.
///
/// Delegates who left the page are dropped, since a new presence must not lend to them (G6). A page
/// recovers by naming new nodes (S2), so this must not fail.
pub(crate) fn update_sealing_node(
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
pub(super) fn drop_departed_delegates(presence: &mut Presence, gone: &[RawKey]) {
    presence.away.retain(|(delegate, _)| !gone.contains(delegate));
    if presence.away.is_empty() {
        presence.until = 0;
    }
}

/// Signs and submits the newest presence after `change` has edited it.
pub(super) fn update_presence(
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

#[cfg(test)]
mod tests {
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
}
