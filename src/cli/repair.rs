//! `djdns repair`: lists the lost files of the data directory and the lost identity keys, and gets them back.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
};

use clap::Args;
use serde::Serialize;

use super::{context::CommandContext, output};
use crate::{
    client::{ClientError, Result, repair::RepairReport},
    store::files::NODE_KEY,
};

/// Get back a damaged or missing file of the data directory or of the key directory.
///
/// Without options, the command checks the files and lists what is lost. Damaged files are never deleted: they are
/// renamed to NAME.damaged-N. Pages need no command, since peers repair them.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns repair\n  djdns repair --from ~/djdns.backup")]
#[group(multiple = false)]
pub(crate) struct RepairCommand {
    /// Take the lost files from this backup; `-` is standard input. Secrets and shares that you have removed since the
    /// backup work again
    #[arg(long, value_name = "BACKUP")]
    from: Option<PathBuf>,
    /// Continue without this lost file
    #[arg(long, value_name = "NAME")]
    reset: Option<String>,
    /// Stop listing the steps after a restore
    #[arg(long)]
    dismiss: bool,
}

/// The JSON output.
#[derive(Serialize)]
struct RepairJson {
    /// The files that were taken from the backup.
    taken: Vec<String>,
    /// The files that are still lost or missing.
    lost: Vec<String>,
    notices: Vec<String>,
}

impl RepairCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let taken = self.from.map(|backup| repair_from_backup(context, &backup)).transpose()?;
        let RepairReport { files: staged, keys } = taken.unwrap_or_default();
        let reset = self.reset.as_ref().map(|name| format!("`{name}` was reset\n"));
        let files = match self.reset {
            Some(name) => context.reset_lost_file(name)?,
            None if self.dismiss => context.dismiss_restore_steps()?,
            None => context.find_lost_files()?,
        };
        let report = RepairJson {
            taken: staged.iter().map(|name| (*name).to_owned()).chain(keys).collect(),
            lost: files.wanted.into_iter().map(|(name, _)| name).collect(),
            notices: [files.troubles, files.steps].concat(),
        };
        if context.json {
            return output::print_json(&report);
        }
        let taken = report.taken.iter().map(|name| format!("`{name}` was taken from the backup\n"));
        let mut text: String = reset.into_iter().chain(taken).collect();
        if !staged.is_empty() && context.daemon_runs()? {
            text += "Restart djdns to use it\n";
        }
        if report.lost.is_empty() {
            text += "no file is lost\n";
        }
        output::print(&text)?;
        if staged.contains(&NODE_KEY.name) {
            context.show_note(
                "warning: this node has the key of the backup's node. Never run two nodes with one key: they can fork every page",
            );
        }
        report.notices.iter().for_each(|notice| context.show_note(notice));
        Ok(())
    }
}

fn repair_from_backup(context: &mut CommandContext, backup: &Path) -> Result<RepairReport> {
    if backup.as_os_str() == "-" {
        return context.repair_from_backup(backup, io::stdin().lock());
    }
    let file =
        File::open(backup).map_err(|error| ClientError::from_file_error("read", backup, &error))?;
    context.repair_from_backup(backup, file)
}
