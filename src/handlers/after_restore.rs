//! Finds what worked on the machine of a restored backup, and does not work here yet.
//!
//! The command that moves a claimed name is safe only if the old machine never runs again.
//!
//! A backup from before a switch to a successor opens the services to the members who were left out. They close when this node gets the
//! old page from a member who knows of the switch.

use djdns_api::{
    files::{OldMachineSetup, is_system_nameserver},
    grants::{GrantFilter, GrantHolder, GrantProblem, GrantedRight, SEARCHED_PAGE_SIZE_MAX},
    problem::{InternalProblem, Problem, ProblemKind, RestoreStep},
    seats::SeatProblem,
};
use djdns_base::key::PublicKey;
use djdns_governance::{Governance, machines::MachineList};
use djdns_node::Node;
use djdns_peers::PeersService;
use djdns_store::files::FileSpec;

use super::{Api, grants, survey::NodeSurvey};
use djdns_daemon::handle::DaemonHandle;

/// The steps that are left. The old machine is forgotten when none is left.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let api = survey.api;
    let Some(old) = api.node.restored_machine_setup() else { return Vec::new() };
    let mut problems = old_node_problems(survey);
    problems.extend(list_local_restore_steps(api, &old));
    match problems.last_mut().map(|last| &mut last.kind) {
        Some(ProblemKind::AfterRestore { is_last, .. }) => *is_last = true,
        // The next call tries again.
        None if api.daemon.is_some() => _ = api.node.dismiss_restored_machine_setup(),
        _ => {}
    }
    problems
}

/// The pages whose participants still name the node of the backup, or the node that has replaced it.
pub(crate) fn old_node_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let Some(old) = survey.node.restored_machine_setup() else { return Vec::new() };
    survey.pages.iter().filter_map(|page| check_old_node_hosting(survey, &old, page)).collect()
}

fn step_to_problem(step: RestoreStep) -> Problem {
    Problem::new(ProblemKind::AfterRestore { step, is_last: false })
}

/// The secrets that the backup left out, and that were not made again.
pub(crate) fn missing_secrets(
    api: Api<'_>,
    old: &OldMachineSetup,
) -> impl Iterator<Item = &'static FileSpec> {
    let left_out = old.left_out.iter().filter_map(|name| FileSpec::for_path(name));
    left_out.filter(move |file| !api.node.has_file(file))
}

/// The steps that need no other participant.
pub(crate) fn list_local_restore_steps(api: Api<'_>, old: &OldMachineSetup) -> Vec<Problem> {
    let mut steps = Vec::new();
    if let Some(old) = replaced_node_key(api, old) {
        steps.extend(find_old_machine_listings(api, old));
        steps.extend(api.features().flat_map(|feature| feature.node_key_problems(api)));
    }
    for file in missing_secrets(api, old) {
        let file = file.name.to_owned();
        steps.push(step_to_problem(RestoreStep::SecretMissing { file }));
    }
    steps.extend(
        api.features()
            .flat_map(|feature| feature.restore_steps(api))
            .map(|(step, remedy)| step_to_problem(step).with_remedy(remedy)),
    );
    if old.had_daemon && api.daemon.is_none() {
        steps.push(step_to_problem(RestoreStep::NoDaemon));
    }
    if old.was_nameserver && !is_system_nameserver() {
        steps.push(step_to_problem(RestoreStep::NoNameserver));
    }
    if old.had_https && !api.daemon.is_some_and(DaemonHandle::serves_https) {
        steps.push(step_to_problem(RestoreStep::NoHttps));
    }
    steps
}

/// The shares and secrets from a backup that are still closed. No dismissal hides them.
pub(crate) fn find_unconfirmed_access(node: &Node) -> Option<Problem> {
    let closed = node.list_unconfirmed();
    if closed.is_empty() {
        return None;
    }

    let problem = InternalProblem::Grants(GrantProblem::Unconfirmed(closed));
    Some(Problem::from(problem))
}

/// The key of the backup's node, unless this node has it.
fn replaced_node_key(api: Api<'_>, old: &OldMachineSetup) -> Option<PublicKey> {
    PublicKey::parse(old.node.as_deref()?).ok().filter(|old| *old != api.node.key())
}

/// The pages in which the old machine has stopped sealing, but still opens the members' services.
fn find_old_machine_listings(api: Api<'_>, old: PublicKey) -> Vec<Problem> {
    let of = GrantFilter { nodes: vec![old], ..GrantFilter::default() };
    let mut problems: Vec<Problem> = Vec::new();

    for grant in grants::list_grants_of_small_pages(api, &of, SEARCHED_PAGE_SIZE_MAX).listed {
        if let GrantedRight::Machine { name: Some(machine), is_sealing: false } = grant.right
            && let Some(page) = grant.page.filter(|_| grant.holder == GrantHolder::Node(old))
        {
            let listed = GrantProblem::OldMachineListed { page: page.name, machine };
            problems.push(InternalProblem::Grants(listed).into());
        }
    }

    problems.dedup();
    problems
}

/// The step for a page whose participants still name the old node.
fn check_old_node_hosting(
    survey: &NodeSurvey<'_>,
    old: &OldMachineSetup,
    page: &Governance,
) -> Option<Problem> {
    let api = survey.api;
    let own = api.node.key();
    let old =
        old.node.iter().chain(&old.earlier_nodes).filter_map(|key| PublicKey::parse(key).ok());
    let old: Vec<PublicKey> = old.filter(|node| *node != own).collect();
    // A claimed name has a notice of its own.
    if old.is_empty()
        || page.page().is_demonstration()
        || !api.node.page_role(page.page()).is_current()
        || api.node.name_key(&page.page().id()).is_some()
    {
        return None;
    }
    let names_old_node = |key| last_own_node(page, key).is_some_and(|node| old.contains(&node));
    let count = page.page().roster().iter().filter(|(key, _)| names_old_node(key)).count();
    if count == 0 {
        return check_replacement_machine(survey, &old, page);
    }

    let page = page.page().name();
    let step = RestoreStep::OldNodeSigns { page: page.clone(), participants: count, new_node: own };
    Some(step_to_problem(step))
}

/// The problem of a page in which a later machine has replaced an old node. Its loss may be the reason for the restore.
fn check_replacement_machine(
    survey: &NodeSurvey<'_>,
    old: &[PublicKey],
    page: &Governance,
) -> Option<Problem> {
    if survey.node.is_hosted(page) {
        return None;
    }

    // A signature on the newest seal does not show that a machine still runs.
    let met = survey.api.peers().map_or_default(PeersService::all_met);

    let machine = page.page().roster().iter().find_map(|(participant, _)| {
        let list = MachineList::from_presence(page.presence(participant)?.as_presence()?);
        if !old.iter().any(|node| list.is_removed(&node.raw())) {
            return None;
        }

        let node = last_own_node(page, participant)?;
        let name = list.get(&node.raw())?.name.clone();
        (!met.contains_key(&node)).then_some(name)
    })?;

    let problem = SeatProblem::OnLaterMachine { page: page.page().name().clone(), machine };
    Some(InternalProblem::Seats(Box::new(problem)).into())
}

/// The node of her own that a participant has named last, unless her seat has moved to a delegate.
fn last_own_node(page: &Governance, participant: &PublicKey) -> Option<PublicKey> {
    let newest = page.presence(participant)?.as_presence()?;
    if !newest.is_seat_lent() {
        return newest.node();
    }

    // A loan takes effect when it is sealed, and that seal may need the vote of the old node (S2).
    let sealed = page.sealed_presence(participant)?.as_presence()?.own_node()?;
    let speaker = page.speaker(participant)?;
    (speaker.node == sealed).then_some(sealed)
}
