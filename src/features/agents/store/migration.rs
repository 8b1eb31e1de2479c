//! Brings the file `agents` of earlier versions to the present format.
//!
//! Up to 0.9, that file has the agents, and since 0.3 their policies as a second value. An empty list of senders admitted anyone, and a
//! program without a policy could write everywhere. Up to 0.10, tasks had the network unless their owner denied it, and read the folder of
//! their program. None of these was a choice of the owner, so the step ends them.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc};

use anyhow::anyhow;
use djdns_base::key::RawKey;
use djdns_store::{Store, files::AGENTS, migrate::MigrationStep};
use serde::{Deserialize, de::IgnoredAny};
use zeroize::Zeroizing;

use crate::{
    Agents,
    own::OwnAgent,
    policy::{Policy, Sender},
    rows::decode_row,
};

/// The step runs with format 10 too, so that another feature's failure in that format does not leave the agents unreadable.
pub(crate) const STEPS: [MigrationStep; 2] = [
    MigrationStep { format: 10, subject: "agents", run: convert_stored_agents },
    MigrationStep { format: 11, subject: "agents", run: convert_stored_agents },
];

/// A policy of the formats 3 to 9.
#[derive(Default, Deserialize)]
struct PolicyOfFormat9 {
    read: Vec<PathBuf>,
    write: Vec<PathBuf>,
    _is_offline: bool,
    only_from: Vec<Sender>,
    key_dir: Option<PathBuf>,
}

#[derive(Deserialize)]
struct PolicyOfFormat10 {
    read: Vec<PathBuf>,
    write: Vec<PathBuf>,
    _is_offline: bool,
    only_from: Vec<Sender>,
    key_dir: Option<PathBuf>,
    is_paused: bool,
    is_closing_unreported: bool,
}

type FileOfFormat10 = (Vec<OwnAgent>, BTreeMap<RawKey, PolicyOfFormat10>);

fn convert_stored_agents(store: &Store) -> anyhow::Result<()> {
    let stored = store.load_for_migration(AGENTS)?;
    if stored.is_empty() || Agents::default().restore_own(&stored).is_ok() {
        return Ok(());
    }

    let old = decode_row::<FileOfFormat10>(&stored).or_else(|_| read_earlier_file(&stored));
    let (own, policies) = old.map_err(|why| anyhow!(why))?;
    let agents = Agents {
        own: own.into_iter().map(|agent| (agent.public(), Arc::new(agent))).collect(),
        policies: policies
            .into_iter()
            .map(|(key, old)| (key, Arc::new(restrict_policy(old))))
            .collect(),
        ..Agents::default()
    };
    store.save_migrated(AGENTS, &Zeroizing::new(agents.encode_own()));
    Ok(())
}

fn read_earlier_file(bytes: &[u8]) -> Result<FileOfFormat10, String> {
    let own: Vec<OwnAgent> = decode_row(bytes)?;
    let mut rest = bytes;
    rmp_serde::from_read::<_, IgnoredAny>(&mut rest).map_err(|error| error.to_string())?;
    let mut stored: BTreeMap<RawKey, PolicyOfFormat9> =
        if rest.is_empty() { BTreeMap::new() } else { decode_row(rest)? };

    let mut policies = BTreeMap::new();
    for agent in own.iter().filter(|agent| agent.program.is_some()) {
        let key = agent.public().raw();
        policies.insert(key, close_policy(stored.remove(&key), agent.page.is_some()));
    }
    Ok((own, policies))
}

fn close_policy(old: Option<PolicyOfFormat9>, has_page: bool) -> PolicyOfFormat10 {
    let is_paused = old.is_none();
    let PolicyOfFormat9 { read, write, mut only_from, key_dir, .. } = old.unwrap_or_default();
    let is_closing_unreported = only_from.is_empty();
    if only_from.is_empty() {
        only_from.push(Sender::default_for(has_page));
    }
    PolicyOfFormat10 {
        read,
        write,
        _is_offline: true,
        only_from,
        key_dir,
        is_paused,
        is_closing_unreported,
    }
}

/// `--network` only returned a policy to the default, and left no trace. So no stored policy shows that its owner has chosen the network.
fn restrict_policy(old: PolicyOfFormat10) -> Policy {
    Policy {
        read: old.read,
        write: old.write,
        has_network: false,
        ports: Vec::new(),
        only_from: old.only_from,
        key_dir: old.key_dir,
        is_paused: old.is_paused,
        is_closing_unreported: old.is_closing_unreported,
        // The owner of a paused agent is asked for all its permissions anyway.
        is_restriction_unreported: !old.is_paused,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_base::id::Id;

    use super::*;
    use crate::{own::Program, rows::encode_row};

    fn agent(seed: u8, has_page: bool) -> OwnAgent {
        let mut agent = OwnAgent::new(format!("a{seed}"), 0, [seed; 32], 0);
        agent.page = has_page.then_some(Id::ZERO);
        agent.program =
            Some(Program { path: "/bin/cat".into(), time: Duration::ZERO, memory: 1, output: 1 });
        agent
    }

    /// The agents after the step has run twice on this file.
    fn migrate(old: &[u8]) -> Agents {
        let stored = STEPS[1].convert(AGENTS, old);
        let mut agents = Agents::default();
        agents.restore_own(&stored).unwrap();
        agents
    }

    #[test]
    fn open_agents_close_and_choices_stay() {
        let own = [agent(1, true), agent(2, false), agent(3, true)];
        let chosen = vec![Sender::Key(own[0].public().raw())];
        let old = |only_from: &[Sender]| (["/srv"], ["/"], true, only_from.to_vec(), None::<&str>);
        let keys = own.iter().map(|agent| agent.public().raw());
        let policies: BTreeMap<_, _> = keys.zip([old(&[]), old(&[]), old(&chosen)]).collect();

        let agents = migrate(&[encode_row(&own.to_vec()), encode_row(&policies)].concat());
        let check = |agent: &OwnAgent, only_from: &[Sender], is_closing_unreported: bool| {
            let expect = Policy {
                read: vec!["/srv".into()],
                write: vec!["/".into()],
                is_restriction_unreported: true,
                only_from: only_from.to_vec(),
                is_closing_unreported,
                ..Policy::default()
            };
            assert_eq!(agents.policy(&agent.public()), expect);
        };
        check(&own[0], &[Sender::Participants], true);
        check(&own[1], &[Sender::ThisMachine], true);
        check(&own[2], &chosen, false);
    }

    #[test]
    fn the_network_ends_and_choices_stay() {
        let own = [agent(1, true), agent(2, false)];
        let old = |is_offline| {
            (["/srv"], ["/var"], is_offline, [Sender::Anyone], Some("/keys"), false, false)
        };
        let keys = own.iter().map(|agent| agent.public().raw());
        let policies: BTreeMap<_, _> = keys.zip([old(false), old(true)]).collect();

        let agents = migrate(&encode_row(&(own.to_vec(), policies)));
        let expect = Policy {
            read: vec!["/srv".into()],
            write: vec!["/var".into()],
            only_from: vec![Sender::Anyone],
            key_dir: Some("/keys".into()),
            is_restriction_unreported: true,
            ..Policy::default()
        };
        assert_eq!(own.map(|agent| agents.policy(&agent.public())), [expect.clone(), expect]);
    }

    #[test]
    fn a_network_that_was_chosen_since_stays() {
        let own = agent(1, true);
        let chosen = Policy { has_network: true, ports: vec![11434], ..Policy::default() };
        let mut agents = Agents::default();
        agents.set_policy(&own.public(), chosen.clone());
        agents.add(own.clone()).unwrap();
        assert_eq!(migrate(&agents.encode_own()).policy(&own.public()), chosen);
    }

    #[test]
    fn an_agent_without_a_policy_is_paused() {
        for count in 0..=3 {
            let own: Vec<OwnAgent> = (0..count).map(|seed| agent(seed, true)).collect();
            let agents = migrate(&encode_row(&own));
            assert_eq!(agents.own().count(), own.len());
            for agent in &own {
                let policy = agents.policy(&agent.public());
                assert!(policy.is_paused && policy.write.is_empty());
            }
        }
    }
}
