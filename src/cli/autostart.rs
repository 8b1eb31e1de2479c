//! `djdns autostart`: sets up or removes the start at login.

use std::path::PathBuf;

use crate::json::contract::prints;
use clap::Args;
use djdns_base::util::message::{message, step};
use djdns_client::{Result, notices::settings::NoticeSettings, secrets::SecretKind};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    beginning, context::CommandContext, output, secret_output::SecretOutput,
    watch::NoticeTargetArgs,
};

/// Start djdns and its notices, now and at each login.
///
/// `djdns found` and `djdns join` offer the same. Run this command if you said no there, after a restore, or to get
/// notices on your phone. The options are remembered. To remove an option, give it the value `off`.
///
/// `djdns status` reports if the watcher that sends the notices has stopped, is outdated, or cannot send. This command then
/// restarts it.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns autostart\n  djdns autostart --url https://ntfy.sh/ann-k3v9q2x7m4\n  djdns autostart --url off"
)]
#[command(add = prints::<AutostartJson>())]
pub(crate) struct AutostartCommand {
    #[command(flatten)]
    targets: NoticeTargetArgs,
    /// No longer start djdns and its notices at login
    #[arg(long, conflicts_with_all = ["url", "token", "command", "club"])]
    off: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct AutostartJson {
    /// The files that start djdns at login.
    entries: Vec<PathBuf>,
    #[serde(flatten)]
    settings: NoticeSettings,
}

impl AutostartCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let before = context.notice_settings();
        let settings = self.targets.apply_to(before.clone())?;
        let shown = settings.without_secrets();
        if !self.off {
            // With a mistyped club, the watcher would send nothing.
            if let Some(club) = settings.club.as_ref().filter(|_| settings.club != before.club) {
                context.page_summary(club)?;
                context.disconnect();
            }
            context.save_notice_settings(&before, &settings)?;
            beginning::start_at_login(context)?;
            if let Some(url) = &shown.url {
                context.show_note(format!("notices also go to {url}"));
            }
            if let Some(command) = &settings.command {
                context.show_note(format!("each notice also runs `{command}`"));
            }
            if let Some(club) = &settings.club {
                context.show_note(format!("the notices are for all members of {club}"));
            }
        } else if context.remove_login_entries()?.is_empty() {
            context.show_note("djdns was not set up to start at login");
        } else {
            context.show_note(
                message!("djdns no longer starts at login, and its notices have ended")
                    .step(step!("To stop a daemon that still runs: "["djdns serve --stop"])),
            );
        }
        if context.json {
            let report = AutostartJson { entries: context.login_entries()?, settings: shown };
            if report.settings.url.is_some() {
                return SecretOutput::open(SecretKind::NoticeAddress).print_json(&report);
            }
            return output::print_json(&report);
        }
        Ok(())
    }
}
