//! The responses to `djdns name`, and what the status says about names and addresses (U1).

use djdns_api::{
    control::calls,
    draft::PageSelector,
    error::claim::ClaimError,
    failure::Failure,
    names::{AddressSource, AnsweringPage, ClaimReport, ClaimState, FollowedName},
    problem::{NameProblem, Problem, ProblemKind, Remedy},
    text::shell_word::quote_page_name,
};
use djdns_base::{
    id::Id,
    util::{message::message, sort::CompactSort},
};
use djdns_dns::{Answer, Rcode, Source, View, query_name::QueryName};
use djdns_governance::{Governance, State};
use djdns_node::{
    Node, addresses,
    addresses::OutdatedName,
    follower,
    name_keys::{NameKey, sealing_node},
    sentence,
    side_effects::served::find_wildcard,
};
use djdns_page::{
    change::RecordUpdate,
    entry::{RecordSet, RecordSets},
    limits::OPEN_OPERATIONS_DEFAULT,
    name::{Name, Owner},
    record::RecordType,
    relations::merge_moved_sets,
};
use djdns_store::files;

use super::{Api, links, registry::Handlers};
use djdns_daemon::follower::collect_address_evidence;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ClaimName { name, parent }| {
        if let Some(parent) = &parent {
            cx.api.fetch_linked_pages(parent)?;
        }
        claim_name(cx.node, &name, parent.as_ref())
    });
    handlers.add(|cx, calls::ListClaims| {
        let mut all: Vec<_> =
            cx.node.name_keys()?.iter().map(|key| report_claim(cx.node, key)).collect();
        all.sort_compact_by_cached_key(|claim| claim.name.to_string());
        Ok(all)
    });
    handlers.add(|cx, calls::FindClaim { name }| {
        Ok(cx.node.name_key_covering(&name)?.map(|key| report_claim(cx.node, &key)))
    });
    handlers.add(|cx, calls::ReleaseName { name }| release_name(cx.node, &name));
    handlers.add(|cx, calls::FollowName { name, source }| {
        set_address_following(cx.api, &name, source.as_ref())
    });
    handlers.add(|cx, calls::FindAnsweringPages { names }| {
        let view = cx.node.view().load_full();
        Ok(names.iter().map(|name| find_page_answering(&view, name)).collect())
    });
}

/// The page that answers for a name, unless a local name wins.
fn find_page_answering(view: &View, name: &Name) -> Option<AnsweringPage> {
    let page = view.walk(name).last()?.meta().name.clone();
    let answer = Answer::look_up(view, &QueryName::from(name), RecordType::CNAME);
    let has_name = answer.rcode != Rcode::NXDOMAIN;

    // The root page leaves the endings that it lacks to local names.
    let is_of_page = answer.source == Source::Page && (has_name || !page.is_root());
    is_of_page.then_some(AnsweringPage { page, has_name })
}

pub fn claim_name(
    node: &Node,
    name: &Name,
    parent: Option<&PageSelector>,
) -> Result<ClaimReport, Failure> {
    let _one_at_a_time = node.lock_name_claims();
    if name.is_root() || name.labels().any(|label| label == b"*") {
        return Err(Failure::refused(format!(
            "{name} cannot be claimed: a page needs a name without `*`, such as `home.ourclub`"
        )));
    }
    if name.labels().next_back() == Some(&b"localhost"[..]) {
        return Err(Failure::refused(format!(
            "{name} cannot be claimed: every machine answers it itself (RFC 6761)"
        )));
    }
    let earlier = node.name_key_covering(name)?;
    if let Some(above) = earlier.as_ref().filter(|key| key.name() != name && parent.is_some()) {
        return Err(Failure::refused(format!(
            "{name} needs no claim: it is below {}, which this machine has claimed",
            above.name()
        )));
    }
    let earlier = earlier.filter(|key| key.name() == name);
    let own = earlier.as_ref().map_or(Id::ZERO, |key| key.page());
    let records = match parent {
        Some(parent) => records_to_move(node, &node.select(parent)?, name, &own)?,
        None if node.page_replaced_by(name, &own).is_some() => {
            return Err(ClaimError::HidesPage { name: name.clone() }.into());
        }
        None => Vec::new(),
    };
    let key = match earlier {
        Some(key) => key,
        None => node.found_name_page(name, records)?,
    };
    node.host_name_page(&key)?;
    node.follower.due.notify_one();
    if parent.is_none() {
        node.trust_in_place_of_demonstration(name, &key.page(), || node.join(name, &key.page()))?;
    }
    Ok(report_claim(node, &key))
}

/// The records that the parent page serves at and below a name. They move into the subpage, so that these names keep resolving.
fn records_to_move(
    node: &Node,
    parent: &Governance,
    name: &Name,
    own: &Id,
) -> Result<Vec<(Owner, RecordSets)>, Failure> {
    let owner =
        name.relative_to(parent.page().name()).ok().filter(|owner| owner.label_count() == 1);
    let page = quote_page_name(parent.page().name());
    let owner = owner
        .ok_or_else(|| Failure::refused(format!("{name} is not directly below the page {page}")))?;
    match parent.ratified(&owner).0.page_link() {
        Some(link) if link.page == *own => return Ok(Vec::new()),
        Some(link) => {
            let name = name.clone();
            let parent = parent.page().name().clone();
            return Err(ClaimError::Taken { name, parent, owner, subpage: link.page }.into());
        }
        None => {}
    }

    let mut entries = links::list_entries_below(node, parent, &owner);
    entries.extend(list_wildcard_entries(node, parent, &owner, name));

    let mut moved = Vec::new();
    for (owner, sets) in entries {
        match merge_moved_sets(&[], &sets, &owner, name) {
            Ok(sets) => moved.push((owner, sets)),
            Err(cause) => {
                return Err(
                    ClaimError::RecordsCannotMove { page: name.clone(), owner, cause }.into()
                );
            }
        }
    }
    Ok(moved)
}

/// The entries with which a subpage answers as the parent's wildcard has done for an unused name.
fn list_wildcard_entries(
    node: &Node,
    parent: &Governance,
    owner: &Owner,
    name: &Name,
) -> Vec<(Owner, Vec<RecordSet>)> {
    let view = node.view().load();
    let wildcard = view.page(&parent.page().id()).and_then(|page| find_wildcard(page, owner));
    let mut sets = wildcard.map_or_default(|wildcard| parent.ratified(&wildcard).0.into_vec());
    sets.retain(|set| !set.rtype.is_private());

    // An alias cannot stand at the apex. The claim goes on, and its card names the loss.
    let fits = |at: &Owner| !sets.is_empty() && merge_moved_sets(&[], &sets, at, name).is_ok();
    let places = [Owner::apex()].into_iter().chain(Owner::apex().wildcard());
    places.filter(fits).map(|at| (at, sets.clone())).collect()
}

/// Deletes a name key. A subpage is emptied first, because its link stays until the participants remove it.
pub fn release_name(node: &Node, name: &Name) -> Result<ClaimReport, Failure> {
    let _one_at_a_time = node.lock_name_claims();
    let key = node
        .name_key_covering(name)?
        .filter(|key| key.name() == name)
        .ok_or_else(|| not_claimed_error(name))?;
    let before = report_claim(node, &key);
    if before.state != ClaimState::Trusted && node.require_hosted_name_page(&key).is_ok() {
        key.followed_names()
            .keys()
            .try_for_each(|name| node.follow_name(&key.page(), name, None))?;
        // Waits for a pass that has read the followed names already.
        follower::wait_for_running_update(node);
        delete_page_entries(node, &key)?;
    }
    node.remove_name_key(&key.page())?;
    if before.state == ClaimState::NotGranted && node.has_log(&key.page()) {
        node.remove_page(&key.page()).map_err(sentence)?;
    }
    Ok(before)
}

/// Deletes all names of a page, except the links to its own subpages.
fn delete_page_entries(node: &Node, key: &NameKey) -> Result<(), Failure> {
    let contents = node.page(&key.page()).map_or_default(|page| page.contents());
    let owners = contents.iter().filter(|(_, sets)| sets.page_link().is_none());
    let names: Vec<Name> = owners.filter_map(|(owner, _)| owner.at(key.name()).ok()).collect();
    for part in names.chunks(OPEN_OPERATIONS_DEFAULT as usize) {
        let changes: Vec<_> = part.iter().cloned().map(RecordUpdate::DeleteName).collect();
        node.apply_own_changes(&key.page(), &changes).map_err(|refusal| {
            Failure::refused(message!("{} is not released, because its records cannot be deleted", key.name(); "{refusal}"))
        })?;
    }
    Ok(())
}

pub fn set_address_following(
    api: Api<'_>,
    name: &Name,
    source: Option<&AddressSource>,
) -> Result<ClaimReport, Failure> {
    let node = api.node;
    let key = node.name_key_covering(name)?.ok_or_else(|| not_claimed_error(name))?;
    match source {
        Some(_) => check_can_follow_address(
            &node.require_hosted_name_page(&key).map_err(Failure::refused)?,
            name,
        )?,
        None if key.followed_names().contains_key(name) => {}
        None => {
            return Err(ClaimError::NotFollowed { name: name.clone() }.into());
        }
    }
    node.follow_name(&key.page(), name, source)?;
    if api.daemon.is_some() {
        follower::update_followed_names(node, &|| collect_address_evidence(api.peers()));
        // The daemon's task sets the timers.
        node.follower.due.notify_one();
    }
    Ok(report_claim(node, &node.name_key(&key.page()).unwrap_or(key)))
}

/// Refuses a name whose address records would be invalid or never served.
fn check_can_follow_address(page: &Governance, name: &Name) -> Result<(), Failure> {
    let owner = name.relative_to(page.page().name()).map_err(Failure::refused)?;
    for above in std::iter::successors(Some(owner.clone()), Owner::parent) {
        let is_in_the_way = |rtype: &RecordType| match *rtype {
            RecordType::PAGE | RecordType::NS => !above.is_apex(),
            RecordType::CNAME => above == owner,
            RecordType::DNAME => above != owner,
            _ => false,
        };
        if let Some(rtype) = page.ratified(&above).0.iter().map(|set| set.rtype).find(is_in_the_way)
        {
            return Err(Failure::refused(format!(
                "{name} cannot have addresses, because of the {rtype} record at `{above}`"
            )));
        }
    }
    Ok(())
}

fn not_claimed_error(name: &Name) -> Failure {
    ClaimError::NotClaimed { name: name.clone() }.into()
}

pub fn report_claim(node: &Node, key: &NameKey) -> ClaimReport {
    let id = key.page();
    let name = key.name();
    let parent = name.parent().and_then(|parent| node.select(&parent.to_string()).ok());
    let links = |sets: &RecordSets| sets.page_link().is_some_and(|link| link.page == id);
    let is_linked = parent.as_ref().is_some_and(|parent| {
        name.relative_to(parent.page().name()).is_ok_and(|owner| links(&parent.ratified(&owner).0))
    });
    let proposal = parent.as_ref().and_then(|parent| {
        let mut all = parent.proposals().filter(|proposal| proposal.sets().is_some_and(links));
        let open = all.find(|proposal| {
            matches!(parent.state(proposal), State::Open) && !proposal.is_taken_back()
        });
        Some(open?.statement().id())
    });
    let state = match () {
        () if is_linked => ClaimState::Granted,
        () if node.anchors().get(name) == Some(&id) => ClaimState::Trusted,
        () if proposal.is_some() || has_open_link_petition(node, &id) => ClaimState::Waiting,
        () => ClaimState::NotGranted,
    };
    let page = node.page(&id);
    let followed = key.followed_names().iter().map(|(followed, source)| {
        let entry = page.as_ref().zip(followed.relative_to(name).ok());
        let sets = entry.map_or_default(|(page, owner)| page.ratified(&owner).0);
        FollowedName {
            name: followed.clone(),
            scope: source.scope(),
            addresses: addresses::addresses_in_records(&sets).collect(),
            trouble: follower::find_name_problem(node, followed).map(|problem| problem.to_string()),
        }
    });
    ClaimReport {
        name: name.clone(),
        page: id,
        key: key.public_key().raw(),
        state,
        parent: parent.as_ref().map(|parent| parent.page().id()),
        proposal,
        followed: followed.collect(),
        interfaces: key.followed_interfaces(),
        trouble: node.require_hosted_name_page(key).err().map(|problem| problem.to_string()),
    }
}

/// Whether an undecided petition of this machine requests a link to the page.
fn has_open_link_petition(node: &Node, page: &Id) -> bool {
    let own = super::petitions::list_own(node, node.timestamp());
    own.is_ok_and(|own| own.petitions.iter().any(|petition| petition.awaits_link_to(page)))
}

/// The claimed names that cannot be kept current, and the names that have a lost address.
pub fn find_problems(node: &Node) -> Vec<Problem> {
    let mut problems = Vec::new();
    match node.name_keys() {
        // The list of lost files has this problem.
        Err(_) if node.is_file_lost(files::NAME_KEYS) => {}
        Err(failure) => {
            problems.push(NameProblem::KeysUnreadable { cause: failure.to_string() }.into());
        }
        Ok(keys) => {
            for key in keys.iter().filter(|key| !node.loading.is_pending(&key.page())) {
                if let Err(why) = node.require_hosted_name_page(key) {
                    // The user chose to leave the name with the machine that this one was copied from.
                    let sealer = node.page(&key.page()).and_then(|page| sealing_node(&page, key));
                    if sealer.is_none() || sealer != node.original_node() {
                        problems.push(why.into());
                    }
                    continue;
                }
                problems.extend(key.followed_names().keys().filter_map(|name| {
                    let reason = follower::find_name_problem(node, name)?;
                    Some(Problem::new(ProblemKind::NameNotUpdated { name: name.clone(), reason }))
                }));
            }
        }
    }
    let outdated = addresses::outdated_names(node);
    problems.extend(outdated.iter().filter_map(|name| check_lost_address(node, name)));
    problems
}

fn check_lost_address(node: &Node, outdated: &OutdatedName) -> Option<Problem> {
    let OutdatedName { page, owner, address, lost_at, successor } = outdated;
    let kind = ProblemKind::AddressLost {
        name: owner.at(page.page().name()).ok()?,
        address: *address,
        ago: node.timestamp().since(*lost_at),
        can_be_claimed: owner.label_count() == 1 && !owner.is_wildcard(),
    };
    Some(Problem::new(kind).with_remedy(Remedy::SetAddress {
        page: page.page().name().clone(),
        owner: owner.to_string(),
        address: *successor,
        is_request: !page.is_members_machine(&node.key()),
    }))
}
