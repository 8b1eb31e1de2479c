//! Lets the daemon finish the admission of a newcomer who types no further command (G6).
//!
//! A small club makes nothing final until the newcomer has named her machine. The daemon must not see her key, so it runs
//! `djdns join --finish`, which reads the key and signs.

use std::{
    process::{Command, Stdio},
    sync::{Arc, Weak},
    thread,
    time::Duration,
};

use djdns_base::util::backoff::Backoff;
use djdns_client::{Client, Result, founding::reminders::JoinReminder};
use djdns_node::Node;
use djdns_os::{clock, process};

use crate::{beginning, context::CommandContext};

/// The least time between two looks at the user's requests (choice: a busy page changes many times a second).
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The longest pause between two attempts (choice: the club may be waiting, and an attempt takes milliseconds).
const RETRY_DELAY_MAX: Duration = Duration::from_secs(60);
/// The longest wait for a change (choice: it only lets the thread notice the end of the node).
const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);

/// Starts the thread. It ends with the node.
pub(super) fn finish_in_background(context: &CommandContext, node: &Arc<Node>) -> Result<()> {
    let mut command = process::command_without_terminal(beginning::current_exe_path()?);
    command.args(["join", "--finish", "--data-dir"]).arg(node.data_dir());
    if let Some(file) = &context.options().config_file {
        command.arg("--config").arg(file);
    }
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());

    let (client, node) = (context.factory().create(), Arc::downgrade(node));
    let spawned = thread::Builder::new()
        .name("admissions".into())
        .spawn(move || run(&client, &node, command));
    spawned.map(drop).map_err(|error| anyhow::Error::from(error).into())
}

fn run(client: &Client, node: &Weak<Node>, mut command: Command) {
    let Some(changes) = node.upgrade().map(|node| node.change_counter.clone()) else { return };
    let mut delay = Duration::ZERO;
    let mut known = None;
    loop {
        known = Some(changes.wait_for_change(known, IDLE_TIMEOUT));
        clock::pause(LOOK_INTERVAL);

        let rows = client.read_join_reminders();
        let Some(is_due) = node.upgrade().map(|node| rows.iter().any(|row| is_due(&node, row)))
        else {
            return;
        };
        if !is_due {
            delay = Duration::ZERO;
            continue;
        }

        if let Err(error) = command.status() {
            tracing::warn!(%error, "an admission is not finished, because djdns cannot be started");
        }
        // The page may not be in sync yet, and then no further change has to come.
        known = None;
        delay = Backoff::new(LOOK_INTERVAL, RETRY_DELAY_MAX).next_delay(delay);
        clock::pause(delay);
    }
}

/// Whether a request that was made on this machine is granted, and its key has not chosen a node.
fn is_due(node: &Node, row: &JoinReminder) -> bool {
    let Some(page) =
        node.page(&row.page).filter(|_| row.is_unattended && row.node == Some(node.key().raw()))
    else {
        return false;
    };
    page.page().roster().power(&row.key).is_some() && page.presence(&row.key).is_none()
}
