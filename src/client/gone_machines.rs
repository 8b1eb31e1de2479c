//! Takes the place of a machine that is gone for good, in every page of the user (S2).
//!
//! The user says so once, about one page. Her other pages may arrive only later, so the file `retired` keeps her answer, and
//! each command looks for pages that still list the machine.
//!
//! `djdns host --node` limits the take-over to one page. A new machine takes over in its club and the subpages while it joins, and in a
//! later page at the next command, or while `djdns watch` runs. It first waits until a peer confirms that its copy is current. Without
//! such a peer, or if the key has a passphrase, `djdns status` shows the command instead.
//!
//! The take-over ends if the old machine connects again, or the user adds it again. That machine keeps the pages that it still signs for.

use std::time::Duration;

use djdns_api::{
    control::calls, seats::SeatProblem, text::machines as text, tree::PageStorageState,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{people::DisplayNames, sort::CompactSort},
};
use djdns_os::clock;
use djdns_page::name::Name;

use super::{
    Client, MemberMachine, MemberMachines, Result,
    keys::{ring::Keyring, standing::is_in_sync},
    pages::lookup,
    signing,
};

/// The most pages that are searched (choice: people are in a few pages, a server may host thousands).
const PAGES_MAX: usize = 256;
/// How far the clocks of two machines may differ (choice).
const CLOCK_TOLERANCE: Duration = Duration::from_secs(60);
/// How long a new machine waits for the subpages of its club (choice: small pages take a few seconds).
const SUBPAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause between two looks for these subpages (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A page that still lists a machine which is gone.
struct GoneMachineListing {
    list: MemberMachines,
    machine: MemberMachine,
    is_in_sync: bool,
}

impl GoneMachineListing {
    fn problem(self) -> Option<SeatProblem> {
        let GoneMachineListing { list, machine, .. } = self;
        machine
            .seals
            .then_some(SeatProblem::OnGoneMachine { page: list.page, machine: machine.name })
    }
}

/// Removes the gone machines from the user's pages. Without `may_ask`, no passphrase is requested.
///
/// Returns whether a page is left for later.
pub fn replace_gone_machines(client: &mut Client, may_ask: bool) -> Result<bool> {
    let mut is_any_left = false;
    for leftover in find_gone_listings(client)? {
        let is_replaced = replace_in_page(client, &leftover, may_ask).unwrap_or_else(|error| {
            tracing::debug!(%error, page = %leftover.list.page, "a lost machine is not replaced yet");
            false
        });
        is_any_left |= !is_replaced;
    }
    Ok(is_any_left)
}

/// [`replace_gone_machines`] on a new machine, to which the subpages of its club are still on their way.
pub(super) fn replace_in_subpages(client: &mut Client, club: &Name) -> Result<()> {
    let gives_up_at = clock::monotonic_now() + SUBPAGE_TIMEOUT;
    loop {
        let mut rows = client.fetch_page_hierarchy()?.pages.into_iter();
        let is_waiting = rows
            .any(|row| row.storage == PageStorageState::Missing && row.name.is_at_or_below(club));
        let is_any_left = replace_gone_machines(client, false)?;
        if !(is_waiting || is_any_left) || clock::monotonic_now() >= gives_up_at {
            break;
        }
        clock::pause(POLL_INTERVAL);
    }

    for problem in find_seat_problems(client) {
        client.warn(problem.message(&DisplayNames::unnamed()));
    }
    Ok(())
}

/// The pages that a gone machine still seals for the user.
pub(super) fn find_seat_problems(client: &mut Client) -> Vec<SeatProblem> {
    find_gone_listings(client)
        .unwrap_or_default()
        .into_iter()
        .filter_map(GoneMachineListing::problem)
        .collect()
}

/// Whether the user has said on this machine that a machine is gone for good.
pub fn is_gone(client: &Client, node: &PublicKey) -> bool {
    client.retired_keys().gone.iter().any(|gone| gone.node == *node)
}

/// The pages in which [`replace_gone_machines`] has removed a machine.
pub fn pages_with_replacement(client: &Client) -> Vec<Id> {
    client.retired_keys().gone.into_iter().flat_map(|gone| gone.replaced_in).collect()
}

fn replace_in_page(
    client: &mut Client,
    leftover: &GoneMachineListing,
    may_ask: bool,
) -> Result<bool> {
    let GoneMachineListing { list, machine, is_in_sync } = leftover;
    // A machine that lacks the newest seal would sign a rival of that seal.
    if !is_in_sync {
        return Ok(false);
    }
    let Some(stored) = Keyring::open(client)?.find_by_public_key(&list.member)? else {
        return Ok(false);
    };
    if stored.file.secret().is_none() && !may_ask {
        return Ok(false);
    }

    let key = signing::unlock_signer(client, Some(&stored.name))?;
    let page = list.page_id.to_string();
    let removal = client.remove_machine_with_key(&page, machine.node, true, &key)?;
    client.update_gone_machines(|all| {
        for gone in all.iter_mut().filter(|gone| gone.node == machine.node) {
            gone.replaced_in.push(list.page_id);
            gone.replaced_in.drain(..gone.replaced_in.len().saturating_sub(PAGES_MAX));
        }
    })?;
    client.show_note(text::describe_replaced_machine(&removal));

    if removal.remaining.this_machine().is_none() {
        client.add_this_machine_with_key(&page, None, &key)?;
    }
    Ok(true)
}

/// Also forgets each machine that turns out to run.
fn find_gone_listings(client: &mut Client) -> Result<Vec<GoneMachineListing>> {
    let gone = client.retired_keys().gone;
    if gone.is_empty() {
        return Ok(Vec::new());
    }

    let mut pages = lookup::list_current_pages(client)?;
    pages.retain(|page| !page.demonstration && page.damaged.is_none());
    pages.sort_compact_by_key(|page| !page.is_own());
    pages.truncate(PAGES_MAX);

    let connections = client.connections(&DisplayNames::unnamed())?.unwrap_or_default();
    let mut returned: Vec<PublicKey> = gone.iter().map(|gone| gone.node).collect();
    returned.retain(|node| connections.route(node).is_some());

    let mut leftovers = Vec::new();
    for own in Keyring::open(client)?.load_all()?.0 {
        let member = own.file.public();
        let authors = pages.iter().map(|page| (page.page_id.to_string(), member.raw())).collect();

        for (page, draft) in pages.iter().zip(client.call(calls::PrepareDrafts { authors })?) {
            let Ok(draft) = draft else { continue };
            let Some(presence) = draft.presence.as_ref().filter(|_| draft.takes_part) else {
                continue;
            };

            let list = MemberMachines::from_draft(&draft, member);
            for machine in &list.machines {
                let Some(gone) = gone.iter().find(|gone| gone.node == machine.node) else {
                    continue;
                };
                // The user has found the machine, and chosen it again.
                let chosen = machine.added.unwrap_or(Timestamp(presence.sequence / 1000));
                if machine.is_this || chosen > gone.since + CLOCK_TOLERANCE {
                    returned.push(machine.node);
                }
                let is_in_sync = page.alongside.as_ref().is_some_and(is_in_sync);
                leftovers.push(GoneMachineListing {
                    list: list.clone(),
                    machine: machine.clone(),
                    is_in_sync,
                });
            }
        }
    }

    // Two running machines must not seal for one member.
    if !returned.is_empty() {
        client.update_gone_machines(|all| all.retain(|gone| !returned.contains(&gone.node)))?;
        leftovers.retain(|leftover| !returned.contains(&leftover.machine.node));
    }
    Ok(leftovers)
}
