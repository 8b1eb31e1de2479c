//! Checks and reports what the tasks of agents may do (A7), and who their senders are (A8).

use std::path::Path;

use djdns_api::{
    failure::Failure,
    problem::{InternalProblem, Problem, ProblemKind},
};
use djdns_base::{
    key::{PublicKey, RawKey},
    util::message::{message, step},
};
use djdns_config::secret_paths::known_secret_paths;
use djdns_node::Node;
use djdns_os::permissions;
use djdns_sandbox::ConfinementSupport;

use crate::{
    api::SenderReport,
    limits::{POLICY_PATHS_MAX, POLICY_PORTS_MAX, POLICY_SENDERS_MAX},
    node::{has_agents, with_agents},
    policy::{Policy, PolicyChange, Sender, find_node_owners},
};

/// People who are reported for one node (choice: a household).
const PEOPLE_MAX: usize = 8;

/// Checks the settings that an owner names. The others are left alone, so that a path that has gone does not keep an agent open.
pub(crate) fn check_change(
    node: &Node,
    change: &PolicyChange,
    has_page: bool,
) -> Result<(), Failure> {
    let read = change.read.as_deref().unwrap_or_default();
    let write = change.write.as_deref().unwrap_or_default();
    let only_from = change.only_from.as_deref().unwrap_or_default();
    if read.len() + write.len() > POLICY_PATHS_MAX {
        return Err(Failure::refused(
            message!("an agent can be allowed at most {POLICY_PATHS_MAX} paths")
                .step("Allow a folder that has several of them")
                .joined(". "),
        ));
    }
    let ports = change.ports.as_deref().unwrap_or_default();
    if ports.len() > POLICY_PORTS_MAX || ports.contains(&0) {
        return Err(Failure::refused(format!(
            "--allow-port takes at most {POLICY_PORTS_MAX} ports, each from 1 to 65535"
        )));
    }
    if only_from.len() > POLICY_SENDERS_MAX {
        return Err(Failure::refused(
            message!("--only-from takes at most {POLICY_SENDERS_MAX} keys")
                .step("For a whole page, use `participants`")
                .joined(". "),
        ));
    }
    if only_from.len() > 1 && only_from.contains(&Sender::Anyone) {
        return Err(Failure::refused("`--only-from anyone` cannot be combined with other senders"));
    }
    if !has_page && only_from.contains(&Sender::Participants) {
        return Err(Failure::refused(
            message!("`--only-from participants` needs a page, and the agent has none").step(
                step!("Create the agent with " {"--page"} ", or name the senders by their keys"),
            ),
        ));
    }
    let mut secrets = known_secret_paths(node.data_dir());
    secrets.extend(change.key_dir.clone());
    let secrets: Vec<_> = secrets.iter().flat_map(|path| path.canonicalize()).collect();
    for path in read.iter().chain(write) {
        let shown = path.display();
        let Some(real) = path.canonicalize().ok().filter(|_| path.is_absolute()) else {
            return Err(Failure::refused(
                message!("the daemon cannot access {shown}")
                    .step("Check that the daemon's user may open it")
                    .cause("The systemd service sees neither /home nor /tmp")
                    .joined(". "),
            ));
        };
        if let Some(secret) = secrets.iter().find(|secret| real.starts_with(secret)) {
            return Err(Failure::refused(
                message!("tasks cannot be allowed {shown}")
                    .cause(format!("{} has keys or data of djdns", secret.display()))
                    .step("Move the files that the program needs to another folder")
                    .joined(". "),
            ));
        }
    }
    write.iter().try_for_each(|path| check_writable(path))
}

fn check_writable(path: &Path) -> Result<(), Failure> {
    let shown = path.display();
    if djdns_sandbox::controls_processes(path) {
        return Err(Failure::refused(format!(
            "tasks cannot be allowed to write {shown}, because they could stop the daemon there"
        )));
    }
    // The root stands for everything that the daemon may write.
    if path.parent().is_some() && !permissions::is_writable(path) {
        return Err(Failure::refused(
            message!("the daemon cannot write {shown}")
                .step("Check that the daemon's user may write it")
                .step(step!(
                    "The package's service also needs the line ReadWritePaths={shown}: see "
                    ["sudo systemctl edit djdns"]
                ))
                .joined(". "),
        ));
    }
    Ok(())
}

/// Fails if this machine cannot confine the tasks of an agent with this policy.
pub(crate) fn check_confinement(policy: &Policy) -> Result<(), Failure> {
    let gap = ConfinementSupport::get().find_gap(policy.has_sockets());
    gap.map_or(Ok(()), |gap| Err(Failure::refused(gap.message())))
}

/// The agents whose tasks do not run, and those that a migration has closed or restricted.
pub(crate) fn collect_problems(node: &Node) -> Vec<Problem> {
    if !has_agents(node) {
        return Vec::new();
    }

    // A file that cannot be read is a problem of its own.
    let workers: Vec<(String, Policy)> = with_agents(node, |agents| {
        agents.workers().map(|(agent, policy)| (agent.name.clone(), policy)).collect()
    })
    .unwrap_or_default();
    let names = |is_meant: fn(&Policy) -> bool| {
        let meant = workers.iter().filter(|(_, policy)| is_meant(policy));
        let names: Vec<String> = meant.map(|(name, _)| name.clone()).collect();
        (!names.is_empty()).then_some(names)
    };

    let gap = workers
        .iter()
        .find_map(|(_, policy)| ConfinementSupport::get().find_gap(policy.has_sockets()));
    let mut problems =
        Vec::from_iter(gap.map(|gap| Problem::new(ProblemKind::AgentsUnconfined(gap))));
    if let Some(names) = names(|policy| policy.is_paused) {
        problems.push(InternalProblem::AgentsPaused { names }.into());
    }
    if let Some(names) = names(|policy| policy.is_closing_unreported) {
        problems.push(InternalProblem::AgentsClosed { names }.into());
    }
    if let Some(names) = names(|policy| policy.is_restriction_unreported) {
        problems.push(InternalProblem::AgentsRestricted { names }.into());
    }
    problems
}

/// The known facts about the senders of messages and tasks.
pub(crate) fn report_senders(
    node: &Node,
    senders: &[RawKey],
) -> Result<Vec<SenderReport>, Failure> {
    let pages = node.current_pages();
    with_agents(node, |agents| {
        let report = |sender: &RawKey| {
            let key = PublicKey::from_prevalidated(*sender);
            let people = agents.sender_home_node(&key).map(|home| find_node_owners(&home, &pages));
            SenderReport {
                local_name: agents.own_agent(&key).map(|own| own.name.clone()),
                people: people.iter().flatten().take(PEOPLE_MAX).map(PublicKey::raw).collect(),
            }
        };
        senders.iter().map(report).collect()
    })
}
