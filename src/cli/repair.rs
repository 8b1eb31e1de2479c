//! `djdns repair`: lists the lost files of the data directory and the lost identity keys, and gets them back.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{grants::StoredAccess, text::grants::describe_stored_access};
use djdns_client::{ClientError, Result, repair::RepairReport};
use djdns_datadir::files::NODE_KEY_FILE;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, output};

/// Get back a damaged or missing file of the data directory or of the key directory.
///
/// Without options, the command checks the files and lists what is lost. Damaged files are never deleted: they are
/// renamed to NAME.damaged-N. Pages need no command, since peers repair them.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns repair\n  djdns repair --from ~/djdns.backup\n  djdns repair --reopen share:films.ourclub"
)]
#[command(add = prints::<RepairJson>())]
pub(crate) struct RepairCommand {
    /// Take the lost files from this backup; `-` is standard input. Their shares and secrets stay closed until you confirm them
    #[arg(long, value_name = "BACKUP", group = "action")]
    from: Option<PathBuf>,
    /// Continue without this lost file
    #[arg(long, value_name = "NAME", group = "action")]
    reset: Option<String>,
    /// Open what came from a backup: share:NAME, secret:ID, agent:NAME, player-password or passes. Without any, ask about each
    #[arg(long, value_name = "WHAT", num_args = 0.., group = "action")]
    reopen: Option<Vec<String>>,
    /// Stop listing the steps after a restore
    #[arg(long, group = "action")]
    dismiss: bool,
    /// With --from or --reopen, open all shares and secrets of the backup without asking
    #[arg(long)]
    yes: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RepairJson {
    /// The files that were taken from the backup.
    taken: Vec<String>,
    /// The files that are still lost or missing.
    lost: Vec<String>,
    /// The shares and secrets from a backup that are still closed.
    closed: Vec<String>,
    notices: Vec<String>,
}

impl RepairCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let taken = self.from.map(|backup| repair_from_backup(context, &backup, self.yes));
        let RepairReport { files: staged, keys } = taken.transpose()?.unwrap_or_default();
        let opened = match &self.reopen {
            Some(selectors) => context.reopen(selectors, self.yes)?,
            // A daemon has the files only after its restart.
            None if staged.is_empty() || self.yes || context.daemon_runs()? => Vec::new(),
            None => context.offer_to_reopen(false)?,
        };
        let reset = self.reset.as_ref().map(|name| format!("`{name}` was reset\n"));
        let files = match self.reset {
            Some(name) => context.reset_lost_file(name)?,
            None if self.dismiss => context.dismiss_restore_steps()?,
            None => context.find_lost_files()?,
        };
        let report = RepairJson {
            taken: staged.iter().map(|name| (*name).to_owned()).chain(keys).collect(),
            lost: files.wanted.into_iter().map(|(name, _)| name).collect(),
            closed: files.unconfirmed.iter().map(StoredAccess::selector).collect(),
            notices: [files.troubles, files.steps].concat(),
        };
        if context.json {
            return output::print_json(&report);
        }
        let taken = report.taken.iter().map(|name| format!("`{name}` was taken from the backup\n"));
        let mut text: String = reset.into_iter().chain(taken).collect();
        text.extend(
            opened.iter().map(|access| format!("opened {}\n", describe_stored_access(access))),
        );
        if !staged.is_empty() && context.daemon_runs()? {
            text += "Restart djdns to use it\n";
        }
        if report.lost.is_empty() && opened.is_empty() {
            text += "no file is lost\n";
        }
        output::print(&text)?;
        if staged.contains(&NODE_KEY_FILE) {
            context.show_note(
                "warning: this node has the key of the backup's node. Never run two nodes with one key: they can fork every page",
            );
        }
        report.notices.iter().for_each(|notice| context.show_note(notice));
        Ok(())
    }
}

fn repair_from_backup(
    context: &mut CommandContext,
    backup: &Path,
    reopens: bool,
) -> Result<RepairReport> {
    if backup.as_os_str() == "-" {
        return context.repair_from_backup(backup, io::stdin().lock(), reopens);
    }
    let file =
        File::open(backup).map_err(|error| ClientError::from_file_error("read", backup, &error))?;
    context.repair_from_backup(backup, file, reopens)
}
