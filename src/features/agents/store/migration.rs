//! Brings the file `agents` of versions up to 0.9 to format 10.
//!
//! That file has the agents, and since 0.3 their policies as a second value. An empty list of senders admitted anyone, and a program
//! without a policy could write everywhere. Neither was a choice of the owner, so the step closes both.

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

pub(crate) const CLOSE_STORED_AGENTS: MigrationStep =
    MigrationStep { format: 10, subject: "agents", run: close_stored_agents };

/// A policy of the formats 3 to 9.
#[derive(Default, Deserialize)]
struct OldPolicy {
    read: Vec<PathBuf>,
    write: Vec<PathBuf>,
    is_offline: bool,
    only_from: Vec<Sender>,
    key_dir: Option<PathBuf>,
}

fn close_stored_agents(store: &Store) -> anyhow::Result<()> {
    let stored = store.load_for_migration(AGENTS)?;
    if stored.is_empty() || Agents::default().restore_own(&stored).is_ok() {
        return Ok(());
    }

    let agents = convert_old_file(&stored).map_err(|why| anyhow!(why))?;
    store.save_migrated(AGENTS, &Zeroizing::new(agents.encode_own()));
    Ok(())
}

fn convert_old_file(bytes: &[u8]) -> Result<Agents, String> {
    let own: Vec<OwnAgent> = decode_row(bytes)?;
    let mut rest = bytes;
    rmp_serde::from_read::<_, IgnoredAny>(&mut rest).map_err(|error| error.to_string())?;
    let mut policies: BTreeMap<RawKey, OldPolicy> =
        if rest.is_empty() { BTreeMap::new() } else { decode_row(rest)? };

    let mut agents = Agents::default();
    for agent in own {
        let key = agent.public();
        if agent.program.is_some() {
            let policy = convert_policy(policies.remove(&key.raw()), agent.page.is_some());
            agents.set_policy(&key, policy);
        }
        agents.own.insert(key, Arc::new(agent));
    }
    Ok(agents)
}

fn convert_policy(old: Option<OldPolicy>, has_page: bool) -> Policy {
    let is_paused = old.is_none();
    let OldPolicy { read, write, is_offline, mut only_from, key_dir } = old.unwrap_or_default();
    let is_closing_unreported = only_from.is_empty();
    if only_from.is_empty() {
        only_from.push(Sender::default_for(has_page));
    }
    Policy { read, write, is_offline, only_from, key_dir, is_paused, is_closing_unreported }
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
        let stored = CLOSE_STORED_AGENTS.convert(AGENTS, old);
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
                is_offline: true,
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
