//! Moves what this machine has bound to a page to the page's successor, and names what is left.
//!
//! Every step can be repeated, and the successor is noted last. So a call that was interrupted is completed by the next call.

use djdns_api::{
    carry_over::{
        CarryOverLeftovers, CarryOverReport, PageBoundItem, PageReplacement,
        PredecessorAndSuccessor, PredecessorPresence, SealingMachine,
    },
    control::calls::carry_over as calls,
    failure::Failure,
    grants::GrantPage,
    problem::{InternalProblem, Problem},
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{Governance, machines::MachineList, presence::Presence};
use djdns_node::{Node, Progress, light::state::CopyChoice, petitions::inbox, select::stored_name};

use super::{Api, grants, light, registry::Handlers, survey::NodeSurvey};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::CarryOver { old, new }| {
        let old = cx.node.select_stored_page(&old)?;
        let new = cx.node.select_stored_page(&new)?;
        move_to_successor(cx.api, old, new, cx.progress)
    });
    handlers.add(|cx, calls::CarryOverIfRenewed { old, new }| {
        let is_meant = cx.node.is_renewal(&old, &new) && !djdns_demo::is_demo_page(&old);
        is_meant.then(|| move_to_successor(cx.api, old, new, cx.progress)).transpose()
    });
    handlers.add(|cx, calls::FindNeighbors { page }| {
        let successor = cx.node.active_migration_target(&page);
        Ok(PredecessorAndSuccessor {
            predecessor: cx.node.migrated_from(&page).map(|(old, _)| old.page().id()),
            successor: successor.and_then(|new| find_page_label(cx.node, new)),
        })
    });
    handlers.add(|cx, calls::FindEarlierPresence { page, member }| {
        Ok(find_predecessor_presence(cx.api, &page, &member))
    });
}

fn move_to_successor(
    api: Api<'_>,
    old: Id,
    new: Id,
    progress: Progress,
) -> Result<CarryOverReport, Failure> {
    let node = api.node;
    let pages = describe_replacement(node, old, new)
        .ok_or_else(|| Failure::refused("a page has not arrived yet, or is damaged"))?;
    if old == new {
        return Err(Failure::refused("the old page and the new page are the same"));
    }
    if djdns_demo::is_demo_page(&new) {
        return Err(Failure::refused("the new page is a demonstration, whose keys are public"));
    }
    if !node.is_page_in_use(&new) {
        return Err(Failure::refused(format!(
            "the name {} does not lead to the new page on this machine",
            pages.new.name
        )));
    }

    // The user may have changed to a rival of the new page first.
    let rival = node.final_migration_target(&old).filter(|page| *page != new);
    let rival = rival.and_then(|rival| describe_replacement(node, rival, new));
    let mut before = list_bindings(api, &pages);
    if let Some(from_rival) = &rival {
        before.extend(list_bindings(api, from_rival));
        carry_over_features(api, from_rival)?;
        node.record_predecessor(from_rival.old.id, new, false)?;
    }

    let of_features = carry_over_features(api, &pages);
    // A repetition must not undo what the user has set for the new page since.
    let is_first = !node.has_migrated(&old, &new);
    let has_settings = is_first && copy_settings(api, &pages, progress)?;
    if is_first {
        node.record_predecessor(old, new, true)?;
    }
    of_features?;

    let mut left = list_bindings(api, &pages);
    let mut moved = before;
    moved.retain(|binding| binding.is_movable() && !left.contains(binding));
    moved.extend(has_settings.then_some(PageBoundItem::FollowSettings));

    let waiting = node.page(&old).map(|page| inbox::waiting(node, &page, node.now()));
    if let Some(Ok(count @ 1..)) = waiting {
        left.push(PageBoundItem::Requests { count });
    }
    Ok(CarryOverReport { pages, moved, left })
}

/// Copies how the old page is followed. Returns whether the user had set anything.
fn copy_settings(
    api: Api<'_>,
    pages: &PageReplacement,
    progress: Progress,
) -> Result<bool, Failure> {
    let node = api.node;
    let PageReplacement { old, new } = pages;

    let mut has_copied = node.copy_follow_policy(&old.id, &new.id)?;
    has_copied |= node.copy_history_setting(&old.id, &new.id)?;
    has_copied |= node.copy_announce_setting(&old.id, &new.id)?;

    let trees = node.tree_limits();
    if let Some(limit) = trees.get(&old.name).filter(|_| !trees.contains_key(&new.name)) {
        node.set_tree_limit(&new.name, Some(*limit))?;
        has_copied = true;
    }

    let chosen = node.copy_choice(&old.id).filter(|choice| *choice != CopyChoice::ForRequests);
    if let (Some(is_light), None) = (chosen.map(CopyChoice::is_light), node.copy_choice(&new.id)) {
        // A page that is needed whole here stays whole.
        has_copied |= light::change_copy(api, &new.id.to_string(), is_light, progress).is_ok();
    }
    Ok(has_copied)
}

/// What belongs to the old page, and would not work for the new page.
fn list_bindings(api: Api<'_>, pages: &PageReplacement) -> Vec<PageBoundItem> {
    let PageReplacement { old, new } = pages;
    let mut found: Vec<PageBoundItem> =
        api.features().flat_map(|feature| feature.list_bindings(api, pages)).collect();

    let mut granted = grants::list_local_grants(api).listed;
    granted.retain(|grant| grant.page.as_ref() == Some(old));
    found.extend(granted.iter().filter_map(|grant| PageBoundItem::for_right(&grant.right)));

    if pages.is_renaming() {
        let keys = api.node.name_keys().unwrap_or_default();
        let claimed: Vec<_> = keys.iter().map(|key| key.name().clone()).collect();
        let below = claimed.iter().filter(|name| name.parent().as_ref() == Some(&old.name));
        let unclaimed = below
            .filter(|name| pages.map_to_new_name(name).is_none_or(|new| !claimed.contains(&new)));
        found.extend(unclaimed.map(|name| PageBoundItem::ClaimedName { name: name.clone() }));

        if let Some(rules) = api.daemon.and_then(|daemon| daemon.notifier()?.transfers.rules())
            && (rules.allows_page(&old.name) && !rules.allows_page(&new.name)
                || rules.is_public_domain(&old.name) && !rules.is_public_domain(&new.name))
        {
            found.push(PageBoundItem::TransferSetting);
        }
    }

    found.sort_compact();
    found.dedup();
    found
}

/// A problem for each replaced page that still has settings on which other people rely.
///
/// That happens if a parent's link has changed, if a successor was trusted before it arrived, or if the user has gone back.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let node = survey.node;

    let problem = |page: &Governance| {
        let old = page.page().id();
        let returned = || {
            node.migrated_from(&old).filter(|(earlier, _)| {
                earlier.page().name() == page.page().name() && node.is_linked(earlier.page())
            })
        };
        let new =
            node.page_role(page.page()).successor().or_else(|| Some(returned()?.0.page().id()))?;
        let pages = describe_replacement(node, old, new)?;

        let mut left = list_bindings(survey.api, &pages);
        left.retain(PageBoundItem::concerns_others);
        if left.is_empty() {
            return None;
        }

        let left = Box::new(CarryOverLeftovers { pages, left });
        Some(Problem::from(InternalProblem::NotCarriedOver(left)))
    };

    survey.pages.iter().filter_map(problem).collect()
}

/// A member's name and machines on the predecessor of a page. Loans are signed for one page, and do not move.
fn find_predecessor_presence(
    api: Api<'_>,
    page: &Id,
    member: &PublicKey,
) -> Option<PredecessorPresence> {
    let node = api.node;
    let (old, _) = node.migrated_from(page)?;
    let new = node.page(page)?;
    let earlier = grants::presence_of(&old, member)?;

    let list = MachineList::from_presence(earlier);
    let is_left_out = |sealer: &PublicKey| {
        node.former_members(&new).iter().any(|former| former.machines.contains(sealer))
    };
    let sealer = earlier.own_node().filter(|sealer| {
        let is_own = list.get(&sealer.raw()).is_some();
        *sealer != node.key() && (is_own || earlier.away.is_empty() && !is_left_out(sealer))
    });
    let sealer = sealer.map(|key| SealingMachine {
        key,
        is_connected: api.peers().is_some_and(|peers| peers.is_connected(&key)),
        has_page: api.peers().is_some_and(|peers| peers.syncs_with(page, key)),
    });

    let mut settings = Presence::new(member.raw(), 0);
    list.write_to_presence(&mut settings);
    if earlier.has_chosen_name() {
        settings.set_name(Some(earlier.name().unwrap_or_default()));
    }
    Some(PredecessorPresence { settings, sealer })
}

fn describe_replacement(node: &Node, old: Id, new: Id) -> Option<PageReplacement> {
    Some(PageReplacement { old: find_page_label(node, old)?, new: find_page_label(node, new)? })
}

fn find_page_label(node: &Node, id: Id) -> Option<GrantPage> {
    Some(GrantPage { name: stored_name(node, &id)?, id })
}

fn carry_over_features(api: Api<'_>, pages: &PageReplacement) -> Result<(), Failure> {
    // One damaged file must not keep the other features open to the members who were left out.
    let results: Vec<_> = api.features().map(|feature| feature.carry_over(api, pages)).collect();
    results.into_iter().collect()
}
