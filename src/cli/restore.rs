//! `djdns restore`: brings what `djdns backup` wrote to this machine.

use std::{
    io::{self, IsTerminal},
    path::PathBuf,
};

use crate::json::contract::prints;
use clap::Args;
use djdns_api::text::steps;
use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, RestoreOptions, Result, keys::code};
use schemars::JsonSchema;
use serde::Serialize;

use super::backup::BackupContentsReport;
use crate::{context::CommandContext, output};

/// Restore a backup on this machine.
///
/// The data directory has to be empty, or have only the demonstration that the first start of djdns creates. Existing
/// pages, keys and settings are never replaced. The whole file is checked first. If it is damaged, nothing changes.
///
/// On a terminal it asks whether the old disk is destroyed or wiped. Then the node keeps its key, and the seats that are lent to it.
///
/// Otherwise the node gets a new key, because the old machine may still be running. The new node signs seals for a member
/// only after the member has chosen it. The command prints how to do that, and every other step
/// that is left. `djdns status` repeats the steps until they are done.
///
/// A backup cannot know what you closed after it. So each share, secret and agent stays closed, unless you confirm it when
/// asked, or later with `djdns repair --reopen`.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns restore ~/djdns.backup\n  gpg -d djdns.backup.gpg | djdns restore -"
)]
#[command(add = prints::<RestoreJson>())]
pub(crate) struct RestoreCommand {
    /// The file that `djdns backup` wrote; `-` is standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Keep the key of the old node, from a backup with keys. Only if the old machine never runs again: two nodes
    /// with one key can fork every page
    #[arg(long)]
    same_node: bool,
    /// Ask nothing, and open all shares and secrets of the backup. The node gets a new key, unless you give --same-node
    #[arg(long)]
    yes: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RestoreJson {
    #[serde(flatten)]
    contents: BackupContentsReport,
    data_dir: String,
    node: Option<String>,
    /// Participants who had chosen the old node.
    host: Vec<HostingChangeJson>,
}

/// A participant who has to choose the new node.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct HostingChangeJson {
    page: String,
    participant: String,
    #[serde(skip)]
    name: String,
    command: String,
    /// Whether the participant's key is on this machine.
    own: bool,
}

impl RestoreCommand {
    pub(crate) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        if !self.file.exists() && code::parse_recovery_code(&self.file.to_string_lossy()).is_ok() {
            return Err(ClientError::refused(
                message!("this is a recovery code, but a restore needs a backup file")
                    .step("Remove this command from your shell's history")
                    .step(steps::recover_key("Run ").and(", which asks for the code"))
                    .step(step!("Any member prints an invitation with "["djdns invite"]))
                    .joined(". "),
            ));
        }

        let options =
            RestoreOptions { same_node: self.same_node, reopen: self.yes, asks: !self.yes };
        let restored = if self.file.as_os_str() == "-" {
            if io::stdin().is_terminal() {
                return Err(ClientError::invalid(
                    message!("a backup cannot be read from a terminal")
                        .step("Give a file name")
                        .joined(". "),
                ));
            }
            context.restore_from(&self.file, &mut io::stdin().lock(), &options)?
        } else {
            context.restore(&self.file, &options)?
        };
        self.same_node |= restored.contents.node_key;
        let host = restored.hosting.into_iter().map(|row| HostingChangeJson {
            page: row.page.to_string(),
            participant: row.participant.to_string(),
            name: row.name,
            command: row.command,
            own: row.is_own,
        });
        let report = RestoreJson {
            contents: BackupContentsReport::new(&self.file, restored.contents),
            data_dir: restored.data_dir.display().to_string(),
            node: restored.node.map(|key| key.to_string()),
            host: host.collect(),
        };
        self.print_report(context, &report)
    }

    fn print_report(&self, context: &CommandContext, report: &RestoreJson) -> Result<()> {
        if context.json {
            return output::print_json(report);
        }
        let mut text = report.contents.to_table().render(context.style);
        let (own, others): (Vec<&HostingChangeJson>, Vec<&HostingChangeJson>) =
            report.host.iter().partition(|row| row.own);
        if !own.is_empty() {
            text += "\nThis machine signs for you once djdns runs here, and you have run:\n";
            text.extend(own.iter().map(|row| format!("  {}\n", row.command)));
        }
        if !others.is_empty() {
            text += "\n\
                 These participants had chosen the old node, and their keys are not on this machine.\n\
                 If a key is yours, add it with `djdns key import`. Each participant runs this where the key \
                 is:\n\
                 ";
            text.extend(others.iter().map(|row| format!("  {}: {}\n", row.name, row.command)));
        }
        if !report.host.is_empty() {
            text += "\n\
                 If the old machine is permanently lost, add --old-node-lost.\n\
                 Otherwise keep it running until the next change is final.\n\
                 ";
        }
        output::print(&text)?;
        if self.same_node {
            context.show_note(
                "this node has the key of the old node\n\
                 Never start the old node again: two nodes with one key can fork every page",
            );
        }
        Ok(())
    }
}
