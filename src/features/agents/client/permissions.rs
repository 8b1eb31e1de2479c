//! Sets and reads what the tasks of an agent may do, and who may give them.

use std::{fs, path::PathBuf};

use djdns_base::key::PublicKey;
use djdns_client::{Client, ClientError, Result, demo_names, signing};

use crate::{
    api::{AgentError, PolicyReport},
    calls,
    client::{find_agents, list_agents},
    policy::{Policy, PolicyChange, Sender},
};

/// The senders that have a word.
const SENDER_KEYWORDS: [(&str, Sender); 3] = [
    ("participants", Sender::Participants),
    ("this-machine", Sender::ThisMachine),
    ("anyone", Sender::Anyone),
];

/// The permissions of an agent's tasks, and who may give tasks.
///
/// By default a task reads the system and its program's folder, writes its own folder and uses the network. In or above a home
/// folder it reads only the program's file. No setting gives it the keys and data of djdns.
#[derive(Clone, Debug, Default, Eq)]
#[non_exhaustive]
pub struct AgentPermissions {
    /// Further files and folders that tasks may read.
    pub allow_read: Vec<PathBuf>,
    /// Further files and folders that tasks may read and write.
    pub allow_write: Vec<PathBuf>,
    /// Whether tasks are denied the network.
    pub no_network: bool,
    /// Who may give tasks: `participants` of the agent's page, `this-machine`, `anyone`, or keys or names of people, nodes and
    /// agents. The default is `participants`, and `this-machine` for an agent without a page.
    pub only_from: Vec<String>,
    /// Whether the value was read from an agent, so that an empty field is meant too.
    is_complete: bool,
}

impl PartialEq for AgentPermissions {
    fn eq(&self, other: &AgentPermissions) -> bool {
        (&self.allow_read, &self.allow_write, self.no_network, &self.only_from)
            == (&other.allow_read, &other.allow_write, other.no_network, &other.only_from)
    }
}

impl AgentPermissions {
    pub(crate) fn from_policy(policy: Policy) -> AgentPermissions {
        let word = |sender: &Sender| match sender {
            Sender::Key(key) => Some(PublicKey::from_prevalidated(*key).to_string()),
            _ => SENDER_KEYWORDS
                .iter()
                .find(|(_, known)| known == sender)
                .map(|(word, _)| (*word).to_owned()),
        };
        AgentPermissions {
            only_from: policy.only_from.iter().filter_map(word).collect(),
            allow_read: policy.read,
            allow_write: policy.write,
            no_network: policy.is_offline,
            is_complete: true,
        }
    }

    /// The settings that this value names.
    pub(crate) fn to_change(&self) -> PermissionChange {
        let AgentPermissions { allow_read, allow_write, no_network, only_from, is_complete } =
            self.clone();
        PermissionChange {
            allow_read: (is_complete || !allow_read.is_empty()).then_some(allow_read),
            allow_write: (is_complete || !allow_write.is_empty()).then_some(allow_write),
            no_network: (is_complete || no_network).then_some(no_network),
            only_from: (is_complete || !only_from.is_empty()).then_some(only_from),
        }
    }
}

/// The fields of [`AgentPermissions`] that are to change.
pub(crate) struct PermissionChange {
    pub allow_read: Option<Vec<PathBuf>>,
    pub allow_write: Option<Vec<PathBuf>>,
    pub no_network: Option<bool>,
    pub only_from: Option<Vec<String>>,
}

/// Returns the permissions of an agent with a program.
pub fn agent_permissions(client: &mut Client, name: &str) -> Result<AgentPermissions> {
    Ok(AgentPermissions::from_policy(send_policy_request(client, name, None)?.policy))
}

/// Changes the permissions of an agent with a program, and returns all of them. Running tasks keep their access to files.
pub fn restrict_agent(
    client: &mut Client,
    name: &str,
    permissions: &AgentPermissions,
) -> Result<AgentPermissions> {
    let report = change_agent_permissions(client, name, permissions.to_change())?;
    Ok(AgentPermissions::from_policy(report.policy))
}

pub(crate) fn change_agent_permissions(
    client: &mut Client,
    name: &str,
    change: PermissionChange,
) -> Result<PolicyReport> {
    let change = resolve_permission_change(client, change)?;
    send_policy_request(client, name, Some(change))
}

/// Takes a key off the senders from which an agent takes tasks.
pub(crate) fn remove_allowed_sender(
    client: &mut Client,
    name: &str,
    sender: &PublicKey,
) -> Result<()> {
    let mut senders = send_policy_request(client, name, None)?.policy.only_from;
    senders.retain(|other| *other != Sender::Key(sender.raw()));

    // An empty list would bring back the default, which admits all members.
    if senders.is_empty() {
        senders.push(Sender::ThisMachine);
    }

    let change = PolicyChange { only_from: Some(senders), ..PolicyChange::default() };
    send_policy_request(client, name, Some(change)).map(drop)
}

/// Keeps `status` from naming the agents again that an update has closed.
pub(crate) fn mark_agent_closings_reported(client: &mut Client) -> Result<()> {
    client.call(calls::MarkClosingsReported)
}

pub(crate) fn send_policy_request(
    client: &mut Client,
    name: &str,
    change: Option<PolicyChange>,
) -> Result<PolicyReport> {
    client.call(calls::ChangeAgentPolicy { name: name.to_lowercase(), change })
}

/// The change with absolute paths, and with keys for names.
pub(super) fn resolve_permission_change(
    client: &mut Client,
    change: PermissionChange,
) -> Result<PolicyChange> {
    let key_dir = client.key_dir().ok().and_then(|dir| std::path::absolute(dir).ok());
    let only_from = change.only_from.map(|texts| resolve_allowed_senders(client, &texts));
    Ok(PolicyChange {
        read: change.allow_read.as_deref().map(resolve_paths).transpose()?,
        write: change.allow_write.as_deref().map(resolve_paths).transpose()?,
        is_offline: change.no_network,
        only_from: only_from.transpose()?,
        key_dir: key_dir.filter(|dir| dir.to_str().is_some()),
    })
}

fn resolve_allowed_senders(client: &mut Client, texts: &[String]) -> Result<Vec<Sender>> {
    let mut senders = Vec::new();
    for text in texts {
        let sender = resolve_allowed_sender(client, text)?;
        if !senders.contains(&sender) {
            senders.push(sender);
        }
    }
    Ok(senders)
}

fn resolve_allowed_sender(client: &mut Client, text: &str) -> Result<Sender> {
    if let Some((_, sender)) = SENDER_KEYWORDS.iter().find(|(word, _)| *word == text) {
        return Ok(*sender);
    }
    let unknown = match demo_names::resolve_grantee(client, text, None) {
        Ok(key) => return Ok(Sender::Key(key.raw())),
        Err(error) => error,
    };
    let listed = find_agents(client, None)?.into_iter().map(|offer| (offer.name, offer.key));
    let own = list_agents(client)?.into_iter().map(|agent| (agent.name, agent.key));
    let wanted = text.trim_end_matches('.').to_lowercase();
    let mut keys = listed.chain(own).filter(|(name, _)| *name == wanted).map(|(_, key)| key);
    let key = keys.next().ok_or(unknown)?;
    // Any stored page may have the name of another page, or of an agent of this node.
    if keys.any(|other| other != key) {
        return Err(ClientError::invalid(AgentError::AmbiguousName { name: wanted.clone() }));
    }
    Ok(Sender::Key(key.raw()))
}

/// The names of senders that no page lists: their people, or else their names on this node.
pub(super) fn look_up_sender_names(
    client: &mut Client,
    senders: &[PublicKey],
) -> Result<Vec<Option<String>>> {
    if senders.is_empty() {
        return Ok(Vec::new());
    }

    let reports = client
        .call(calls::DescribeSenders { keys: senders.iter().map(PublicKey::raw).collect() })?;
    let has_people = reports.iter().any(|report| !report.people.is_empty());
    let known = has_people.then(|| signing::KeyNames::load_with_key_suffixes(client));
    let names = reports.into_iter().map(|report| {
        let people = report.people.iter().map(|key| PublicKey::from_prevalidated(*key));
        let named = people.filter_map(|key| Some(known.as_ref()?.name(&key)?.to_owned()));
        let people = named.collect::<Vec<_>>().join(" or ");
        report.local_name.or((!people.is_empty()).then_some(people))
    });
    Ok(names.collect())
}

fn resolve_paths(paths: &[PathBuf]) -> Result<Vec<PathBuf>> {
    let resolve = |path: &PathBuf| {
        let real = fs::canonicalize(path)
            .map_err(|error| ClientError::from_file_error("read", path, &error))?;
        match real.to_str() {
            Some(_) => Ok(real),
            None => Err(ClientError::invalid(format!("{} is not UTF-8", path.display()))),
        }
    };
    paths.iter().map(resolve).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_value_that_was_read_names_its_empty_fields() {
        let only_from = vec!["anyone".to_owned()];
        let built = AgentPermissions { only_from, ..AgentPermissions::default() };
        let change = built.to_change();
        assert_eq!((change.no_network, change.allow_write), (None, None));
        assert_eq!(change.only_from.unwrap(), ["anyone"]);

        let policy = Policy { only_from: vec![Sender::Anyone], ..Policy::default() };
        let read = AgentPermissions::from_policy(policy);
        assert_eq!(read, built);
        let change = read.to_change();
        assert_eq!((change.no_network, change.allow_write), (Some(false), Some(Vec::new())));
    }
}
