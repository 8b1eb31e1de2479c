//! Sets and reads what the tasks of an agent may do, and who may give them.

use std::{fs, path::PathBuf};

use djdns_base::key::PublicKey;
use djdns_client::{Client, ClientError, Result, demo_names, signing};

use crate::{
    api::AgentError,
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
/// By default a task reads the system and its program's file, writes its own folder, and has no network. No setting gives it the keys
/// and data of djdns.
#[derive(Clone, Debug, Default, Eq)]
#[non_exhaustive]
pub struct AgentPermissions {
    /// Further files and folders that tasks may read.
    pub allow_read: Vec<PathBuf>,
    /// Further files and folders that tasks may read and write.
    pub allow_write: Vec<PathBuf>,
    /// Whether tasks may reach other machines. That opens no port of this machine, except for DNS.
    pub network: bool,
    /// The ports of this machine to which tasks may connect, such as that of a local model.
    pub allow_ports: Vec<u16>,
    /// The opposite of `network`. In a value that was read from an agent, it is enough to change one of the two.
    pub no_network: bool,
    /// Who may give tasks: `participants` of the agent's page, `this-machine`, `anyone`, or keys or names of people, nodes and
    /// agents. The default is `participants`, and `this-machine` for an agent without a page.
    pub only_from: Vec<String>,
    /// Whether the agent had the network, if the value was read from an agent. An empty field is then meant too.
    stored_network: Option<bool>,
}

impl PartialEq for AgentPermissions {
    fn eq(&self, other: &AgentPermissions) -> bool {
        self.allow_read == other.allow_read
            && self.allow_write == other.allow_write
            && self.has_network() == other.has_network()
            && self.allow_ports == other.allow_ports
            && self.only_from == other.only_from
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
            network: policy.has_network,
            allow_ports: policy.ports,
            no_network: !policy.has_network,
            stored_network: Some(policy.has_network),
        }
    }

    /// If the two fields disagree, the one that the caller has changed counts.
    fn has_network(&self) -> bool {
        if self.stored_network == Some(false) {
            self.network || !self.no_network
        } else {
            self.network && !self.no_network
        }
    }

    /// The settings that this value names.
    pub(crate) fn to_change(&self) -> PermissionChange {
        let is_complete = self.stored_network.is_some();
        let names_network = is_complete || self.network || self.no_network;
        let AgentPermissions { allow_read, allow_write, allow_ports, only_from, .. } = self.clone();
        PermissionChange {
            allow_read: (is_complete || !allow_read.is_empty()).then_some(allow_read),
            allow_write: (is_complete || !allow_write.is_empty()).then_some(allow_write),
            network: names_network.then(|| self.has_network()),
            allow_ports: (is_complete || !allow_ports.is_empty()).then_some(allow_ports),
            only_from: (is_complete || !only_from.is_empty()).then_some(only_from),
        }
    }
}

/// The fields of [`AgentPermissions`] that are to change.
#[derive(Default, PartialEq)]
pub(crate) struct PermissionChange {
    pub allow_read: Option<Vec<PathBuf>>,
    pub allow_write: Option<Vec<PathBuf>>,
    pub network: Option<bool>,
    pub allow_ports: Option<Vec<u16>>,
    pub only_from: Option<Vec<String>>,
}

/// Returns the permissions of an agent with a program.
pub fn agent_permissions(client: &mut Client, name: &str) -> Result<AgentPermissions> {
    Ok(AgentPermissions::from_policy(send_policy_request(client, name, None)?))
}

/// Changes the permissions of an agent with a program, and returns all of them. Running tasks keep their access.
pub fn restrict_agent(
    client: &mut Client,
    name: &str,
    permissions: &AgentPermissions,
) -> Result<AgentPermissions> {
    let policy = change_agent_permissions(client, name, permissions.to_change())?;
    Ok(AgentPermissions::from_policy(policy))
}

pub(crate) fn change_agent_permissions(
    client: &mut Client,
    name: &str,
    change: PermissionChange,
) -> Result<Policy> {
    let change = resolve_permission_change(client, change)?;
    send_policy_request(client, name, Some(change))
}

/// Takes a key off the senders from which an agent takes tasks.
pub(crate) fn remove_allowed_sender(
    client: &mut Client,
    name: &str,
    sender: &PublicKey,
) -> Result<()> {
    let mut senders = send_policy_request(client, name, None)?.only_from;
    senders.retain(|other| *other != Sender::Key(sender.raw()));

    // An empty list would bring back the default, which admits all members.
    if senders.is_empty() {
        senders.push(Sender::ThisMachine);
    }

    let change = PolicyChange { only_from: Some(senders), ..PolicyChange::default() };
    send_policy_request(client, name, Some(change)).map(drop)
}

/// Keeps `status` from naming the agents again that an update has closed or restricted.
pub(crate) fn mark_agent_closings_reported(client: &mut Client) -> Result<()> {
    client.call(calls::MarkClosingsReported)
}

pub(crate) fn send_policy_request(
    client: &mut Client,
    name: &str,
    change: Option<PolicyChange>,
) -> Result<Policy> {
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
        has_network: change.network,
        ports: change.allow_ports,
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
        assert_eq!((change.network, change.allow_write), (None, None));
        assert_eq!(change.only_from.unwrap(), ["anyone"]);

        let policy = Policy { only_from: vec![Sender::Anyone], ..Policy::default() };
        let read = AgentPermissions::from_policy(policy);
        assert_eq!(read, built);
        let change = read.to_change();
        assert_eq!((change.network, change.allow_write), (Some(false), Some(Vec::new())));
    }

    #[test]
    fn either_field_changes_the_network() {
        for has_network in [false, true] {
            let read = AgentPermissions::from_policy(Policy { has_network, ..Policy::default() });
            assert_eq!(read.to_change().network, Some(has_network));
            for changed in [
                AgentPermissions { network: !has_network, ..read.clone() },
                AgentPermissions { no_network: has_network, ..read.clone() },
                AgentPermissions { network: !has_network, no_network: has_network, ..read.clone() },
                AgentPermissions {
                    network: !has_network,
                    no_network: has_network,
                    ..Default::default()
                },
            ] {
                assert_eq!(changed.to_change().network, Some(!has_network), "{changed:?}");
            }
        }

        let both = AgentPermissions { network: true, no_network: true, ..Default::default() };
        assert_eq!(both.to_change().network, Some(false));
    }
}
