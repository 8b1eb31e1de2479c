//! `djdns uninstall`: removes djdns from this machine.

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    text::{
        shell_word::shell_quote,
        uninstall::{DATA_WARNING, KEYS_WARNING, LEAVE_FIRST_ADVICE, NEEDS_ADMIN_MESSAGE},
    },
    uninstall::{DeletionScope, Installation, InstalledItem, InstalledItemKind, UninstallReport},
};
use djdns_client::{Result, Risk, options::SystemOptions};

use super::{context::CommandContext, output};

/// Remove djdns from this machine.
///
/// It lists what it would remove, and asks: the changes of `djdns system`, the start at login, the running daemon and the
/// program. Your keys, data and settings stay unless you ask to delete them. Files that djdns did not write always stay.
///
/// Leave each club first, with `djdns people leave`.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns uninstall --dry-run")]
#[command(add = prints::<UninstallReport>().or::<Installation>("with --dry-run"))]
pub(crate) struct UninstallCommand {
    /// Also delete the settings and the data: this machine's copies of clubs, sites and music
    #[arg(long)]
    delete_data: bool,
    /// Also delete your keys
    #[arg(long)]
    delete_keys: bool,
    /// Only list what would be removed
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
    /// Work on a directory that looks like a machine, and run no commands
    #[arg(long, value_name = "DIR", env = "DJDNS_SYSTEM_ROOT", hide = true)]
    root: Option<PathBuf>,
}

impl UninstallCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let deleting = DeletionScope { data: self.delete_data, keys: self.delete_keys };
        let system = SystemOptions { root: self.root, ..SystemOptions::default() };
        let installation = context.inspect_installation(&system)?;
        if !context.json {
            output::print(&render_removal_plan(&installation, deleting))?;
        } else if !self.yes {
            output::print_json(&installation)?;
        }
        if self.dry_run {
            return Ok(());
        }
        let risk = Risk::new("this removes djdns from this machine", "Remove djdns now?");
        context.require_consent(&risk, self.yes || installation.needs_root_first())?;
        let uninstalled = context.uninstall(deleting, &system)?;
        if context.json {
            return output::print_json(&uninstalled);
        }
        output::print(&format!("\n{}\n", uninstalled.to_lines().join("\n")))
    }
}

fn render_removal_plan(installation: &Installation, deleting: DeletionScope) -> String {
    let is_set_up = |item: &InstalledItem| {
        matches!(item.kind, InstalledItemKind::Nameserver | InstalledItemKind::HttpsRoot)
    };
    let (removed, kept): (Vec<&InstalledItem>, Vec<&InstalledItem>) = installation
        .items
        .iter()
        .partition(|item| item.will_be_removed(deleting) || is_set_up(item));
    let mut lines = Vec::new();
    lines.extend((!removed.is_empty()).then(|| "This removes:".to_owned()));
    lines.extend(removed.iter().map(|item| format!("  {}", item.to_line())));
    lines.extend((!kept.is_empty()).then(|| "This keeps:".to_owned()));
    for item in kept {
        let option =
            if item.kind == InstalledItemKind::Keys { "--delete-keys" } else { "--delete-data" };
        let remedy = item
            .remedy()
            .map_or_else(|| format!("To delete this too, add {option}"), |step| step.to_text());
        lines.push(format!("  {}\n    {remedy}", item.to_line()));
    }
    for (kind, warning) in
        [(InstalledItemKind::Data, DATA_WARNING), (InstalledItemKind::Keys, KEYS_WARNING)]
    {
        lines.extend(removed.iter().find(|item| item.kind == kind).map(|_| warning.to_owned()));
    }
    lines.extend((!installation.clubs.is_empty()).then(|| LEAVE_FIRST_ADVICE.to_owned()));
    let leave =
        |(club, _): &(String, String)| format!("  djdns people {} leave", shell_quote(club));
    lines.extend(installation.clubs.iter().map(leave));
    if installation.needs_root_first() {
        lines.push(format!("{NEEDS_ADMIN_MESSAGE}\n  {}", installation.root_command()));
    }
    output::sanitize(&lines.into_iter().map(|line| line + "\n").collect::<String>())
}
