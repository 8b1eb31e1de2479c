//! Checks and reports what the tasks of agents may do (A7), and who their senders are (A8).

use std::path::Path;

use crate::{
    api::{
        problem::{Problem, ProblemKind},
        request::Failure,
    },
    features::agents::{
        api::SenderReport,
        daemon::secrets,
        limits::{POLICY_PATHS_MAX, POLICY_SENDERS_MAX},
        policy::{Policy, Sender, find_node_owners},
    },
    key::{PublicKey, RawKey},
    node::Node,
    os::{
        confinement::{self, ConfinementGap, ConfinementSupport},
        permissions,
    },
};

/// People who are reported for one node (choice: a household).
const PEOPLE_MAX: usize = 8;

/// Checks the policy of an agent, which is listed in a page or not.
pub(crate) fn check_policy(node: &Node, policy: &Policy, has_page: bool) -> Result<(), Failure> {
    if policy.read.len() + policy.write.len() > POLICY_PATHS_MAX {
        return Err(Failure::refused(format!(
            "an agent can be allowed at most {POLICY_PATHS_MAX} paths. Allow a folder that has several of them"
        )));
    }
    if policy.only_from.len() > POLICY_SENDERS_MAX {
        return Err(Failure::refused(format!(
            "--only-from takes at most {POLICY_SENDERS_MAX} keys. For a whole page, use `participants`"
        )));
    }
    if !has_page && policy.only_from.contains(&Sender::Participants) {
        return Err(Failure::refused(
            "`--only-from participants` needs a page, and the agent has none\n\
             Create the agent with --page, or name the senders by their keys",
        ));
    }
    let mut secrets = secrets::known_secret_paths(node.data_dir());
    secrets.extend(policy.key_dir.clone());
    let secrets: Vec<_> = secrets.iter().flat_map(|path| path.canonicalize()).collect();
    for path in policy.read.iter().chain(&policy.write) {
        let shown = path.display();
        let Some(real) = path.canonicalize().ok().filter(|_| path.is_absolute()) else {
            return Err(Failure::refused(format!(
                "the daemon cannot access {shown}\n\
                 Check that the daemon's user may open it. The systemd service sees neither /home nor /tmp"
            )));
        };
        if let Some(secret) = secrets.iter().find(|secret| real.starts_with(secret)) {
            return Err(Failure::refused(format!(
                "tasks cannot be allowed {shown}\n\
                 {} has keys or data of djdns. Move the files that the program needs to another folder",
                secret.display()
            )));
        }
    }
    policy.write.iter().try_for_each(|path| check_writable(path))
}

fn check_writable(path: &Path) -> Result<(), Failure> {
    let shown = path.display();
    if confinement::controls_processes(path) {
        return Err(Failure::refused(format!(
            "tasks cannot be allowed to write {shown}, because they could stop the daemon there"
        )));
    }
    // The root stands for everything that the daemon may write.
    if path.parent().is_some() && !permissions::is_writable(path) {
        return Err(Failure::refused(format!(
            "the daemon cannot write {shown}\n\
             Check that the daemon's user may write it. The package's service also needs the line \
             ReadWritePaths={shown}: see `sudo systemctl edit djdns`"
        )));
    }
    Ok(())
}

pub(crate) fn collect_problems(node: &Node) -> Vec<Problem> {
    find_confinement_gaps(node)
        .into_iter()
        .map(|gap| Problem::new(ProblemKind::AgentsUnconfined(gap)))
        .collect()
}

/// The means of confinement that this machine lacks, if it has an agent with a program.
pub(crate) fn find_confinement_gaps(node: &Node) -> Vec<ConfinementGap> {
    let has_program = || node.with_agents(|agents| agents.own().any(|own| own.program.is_some()));
    match node.has_agents() && has_program().unwrap_or(false) {
        true => ConfinementSupport::get().gaps(),
        false => Vec::new(),
    }
}

/// The known facts about the senders of messages and tasks.
pub(crate) fn report_senders(
    node: &Node,
    senders: &[RawKey],
) -> Result<Vec<SenderReport>, Failure> {
    let pages = node.current_pages();
    node.with_agents(|agents| {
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
