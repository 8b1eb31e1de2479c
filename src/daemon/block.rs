//! The daemon's part of blocking: it keeps the blocklists current, and pauses all blocks for a time.
//!
//! `schedule` decides when. `lists` and `pause` act, and give their results to the node, whose view decides about each name.

pub mod compile;
mod download;
mod files;
mod lists;
mod pause;
pub mod report;
mod schedule;

use std::sync::{Arc, Mutex};

use djdns_api::{
    block::Blocking,
    problem::{InternalProblem, Problem, block::BlockProblem},
};
use djdns_base::util::mutex::lock;
use djdns_config::Config;
use djdns_dns::Forward;
use djdns_node::Node;
use djdns_os::runtime::Spawner;

use self::{download::Downloader, lists::ListUpdater, pause::PauseSwitch};

pub struct Blocker {
    pub lists: Arc<ListUpdater>,
    pub pause: Arc<PauseSwitch>,
    /// The settings in force.
    settings: Mutex<Blocking>,
}

impl Blocker {
    /// Gives the node the stored lists and the stored pause, and starts the timers. Must be called within the DNS runtime, before the
    /// first answer.
    pub fn start(
        node: &Arc<Node>,
        forward: &Forward,
        config: &Config,
        runtime: &Spawner,
    ) -> Blocker {
        let lists = Arc::new(ListUpdater::new(Downloader {
            node: node.clone(),
            forward: forward.clone(),
            dns_runtime: Spawner::current(),
            runtime: runtime.clone(),
        }));
        lists.configure(&config.block.lists, config.peers.streams().proxy);
        let pause = Arc::new(PauseSwitch::load(node));

        runtime.spawn(lists.clone().run_timer());
        runtime.spawn(pause.clone().run_timer());
        Blocker { lists, pause, settings: Mutex::new(report::describe_settings(config)) }
    }

    /// Applies a reloaded configuration.
    pub(crate) fn configure(&self, config: &Config) {
        *lock(&self.settings) = report::describe_settings(config);

        let configure = || self.lists.configure(&config.block.lists, config.peers.streams().proxy);
        if config.block.lists.is_empty() {
            configure();
        } else {
            lists::run_at_low_priority(&configure);
        }
    }

    /// The timers stand still during a sleep, and do not follow the wall clock.
    pub(crate) fn on_clock_jumped(&self) {
        self.lists.changed.notify_one();
        self.pause.changed.notify_one();
    }

    pub fn report(&self) -> Blocking {
        let mut report = lock(&self.settings).clone();
        report.lists = self.lists.report();
        report.paused_until = self.pause.until();
        report.daemon = true;
        report
    }

    pub(crate) fn problems(&self) -> Vec<Problem> {
        let pause = self.pause.until().map(|until| BlockProblem::Paused { until });
        let problems = pause.into_iter().chain(self.lists.problems());
        problems.map(|problem| InternalProblem::Block(problem).into()).collect()
    }
}
