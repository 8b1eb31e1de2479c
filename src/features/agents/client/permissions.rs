//! Sets and reads what the tasks of an agent may do, and who may give them.

use std::{fs, path::PathBuf};

use crate::{
    client::{Client, ClientError, Result, signing},
    features::agents::{
        api::{AgentError, AgentNote, PolicyReport},
        calls,
        policy::{Policy, Sender},
    },
    key::PublicKey,
};

/// The word for the participants of an agent's page.
const PARTICIPANTS_KEYWORD: &str = "participants";

/// The permissions of an agent's tasks, and who may give tasks.
///
/// By default a task reads the system and its program's folder, writes its own folder and uses the network, and anyone may
/// give tasks. No setting gives it the keys and data of djdns.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct AgentPermissions {
    /// Further files and folders that tasks may read.
    pub allow_read: Vec<PathBuf>,
    /// Further files and folders that tasks may read and write.
    pub allow_write: Vec<PathBuf>,
    /// Whether tasks are denied the network.
    pub no_network: bool,
    /// Who may give tasks: `participants` of the agent's page, or keys or names of people, nodes and agents. Empty: anyone.
    pub only_from: Vec<String>,
}

impl Client {
    /// Returns the permissions of an agent with a program. An agent that an older version has made may write `/`.
    ///
    /// # Errors
    /// If there is no such agent, or it has no program.
    pub fn agent_permissions(&mut self, name: &str) -> Result<AgentPermissions> {
        Ok(policy_to_permissions(self.send_policy_request(name, None)?.policy))
    }

    /// Replaces the permissions of an agent with a program, and returns them. Running tasks keep their access to files.
    ///
    /// # Errors
    /// As [`Client::agent_permissions`], and if a path or a sender is unusable.
    pub fn restrict_agent(
        &mut self,
        name: &str,
        permissions: &AgentPermissions,
    ) -> Result<AgentPermissions> {
        let policy = self.permissions_to_policy(permissions)?;
        let report = self.send_policy_request(name, Some(policy))?;
        self.warn_about_policy_gaps(name, &report);
        Ok(policy_to_permissions(report.policy))
    }

    /// Takes a key off the senders from which an agent takes tasks.
    pub(crate) fn remove_allowed_sender(&mut self, name: &str, sender: &PublicKey) -> Result<()> {
        let mut policy = self.send_policy_request(name, None)?.policy;
        policy.only_from.retain(|other| *other != Sender::Key(sender.raw()));

        // An empty list would admit anyone.
        if policy.only_from.is_empty() {
            let own = self.agents()?.into_iter().find(|agent| agent.name == name);
            let own = own.ok_or(ClientError::UnexpectedResponse)?;
            policy.only_from.push(Sender::Key(own.key.raw()));
        }

        self.send_policy_request(name, Some(policy)).map(drop)
    }

    pub(super) fn send_policy_request(
        &mut self,
        name: &str,
        new: Option<Policy>,
    ) -> Result<PolicyReport> {
        self.call(calls::policy(name.to_lowercase(), new))
    }

    /// Warns the owner about what the policy does not prevent.
    pub(super) fn warn_about_policy_gaps(&self, name: &str, report: &PolicyReport) {
        for warning in &report.warnings {
            self.warn(warning);
        }
        if report.policy.only_from.is_empty() {
            self.show_hint(AgentNote::OpenToAnyone { name });
        }
    }

    /// The permissions with absolute paths, and with keys for names.
    pub(super) fn permissions_to_policy(
        &mut self,
        permissions: &AgentPermissions,
    ) -> Result<Policy> {
        let real = |path: &PathBuf| {
            let real = fs::canonicalize(path)
                .map_err(|error| ClientError::from_file_error("read", path, &error))?;
            match real.to_str() {
                Some(_) => Ok(real),
                None => Err(ClientError::invalid(format!("{} is not UTF-8", path.display()))),
            }
        };
        let key_dir = self.key_dir().ok().and_then(|dir| std::path::absolute(dir).ok());
        let mut only_from = Vec::new();
        for text in &permissions.only_from {
            let sender = self.resolve_allowed_sender(text)?;
            if !only_from.contains(&sender) {
                only_from.push(sender);
            }
        }
        Ok(Policy {
            read: permissions.allow_read.iter().map(real).collect::<Result<_>>()?,
            write: permissions.allow_write.iter().map(real).collect::<Result<_>>()?,
            is_offline: permissions.no_network,
            only_from,
            key_dir: key_dir.filter(|dir| dir.to_str().is_some()),
        })
    }

    fn resolve_allowed_sender(&mut self, text: &str) -> Result<Sender> {
        if text == PARTICIPANTS_KEYWORD {
            return Ok(Sender::Participants);
        }
        let unknown = match signing::resolve_key_with_demo_note(self, text) {
            Ok(key) => return Ok(Sender::Key(key.raw())),
            Err(error) => error,
        };
        let listed = self.find_agents(None)?.into_iter().map(|offer| (offer.name, offer.key));
        let own = self.agents()?.into_iter().map(|agent| (agent.name, agent.key));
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
        &mut self,
        senders: &[PublicKey],
    ) -> Result<Vec<Option<String>>> {
        if senders.is_empty() {
            return Ok(Vec::new());
        }

        let reports = self.call(calls::senders(senders.iter().map(PublicKey::raw).collect()))?;
        let has_people = reports.iter().any(|report| !report.people.is_empty());
        let known = has_people.then(|| signing::KeyNames::load_with_key_suffixes(self));
        let names = reports.into_iter().map(|report| {
            let people =
                report.people.iter().map(|key| PublicKey::from_prevalidated(*key).to_string());
            let named = people.filter_map(|key| Some(known.as_ref()?.name(&key)?.to_owned()));
            let people = named.collect::<Vec<_>>().join(" or ");
            report.local_name.or((!people.is_empty()).then_some(people))
        });
        Ok(names.collect())
    }
}

fn policy_to_permissions(policy: Policy) -> AgentPermissions {
    let word = |sender: &Sender| match sender {
        Sender::Participants => PARTICIPANTS_KEYWORD.to_owned(),
        Sender::Key(key) => PublicKey::from_prevalidated(*key).to_string(),
    };
    AgentPermissions {
        only_from: policy.only_from.iter().map(word).collect(),
        allow_read: policy.read,
        allow_write: policy.write,
        no_network: policy.is_offline,
    }
}
