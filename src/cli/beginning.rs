//! The questions that `djdns found` and `djdns join` ask a new user.

use std::{env, path::PathBuf};

use clap::Args;
use djdns_base::util::message::{message, step};
use djdns_client::{
    ClientError, QuestionKind, Result, keys::ring::Keyring, location::LocationSource,
    presence::parse_person_name,
};

use super::{context::CommandContext, terminal};

/// The options that `found` and `join` share.
#[derive(Args)]
pub(crate) struct OnboardingArgs {
    /// If no daemon runs, start it and its notices now and at each login, without asking
    #[arg(long)]
    start_daemon: bool,
    /// Wait for the other people, even without a terminal
    #[arg(long)]
    pub wait: bool,
    /// Do not wait for the other people
    #[arg(long, conflicts_with = "wait")]
    no_wait: bool,
}

impl OnboardingArgs {
    /// Whether the command waits because a user is at the terminal.
    pub(crate) fn waits_for_user(&self, context: &CommandContext) -> bool {
        !self.no_wait && context.may_ask(QuestionKind::Dialogue)
    }

    /// Offers to start the daemon and its notices. Returns whether a daemon runs afterwards.
    ///
    /// # Errors
    /// If the daemon does not start.
    pub(crate) fn offer_to_start_daemon(&self, context: &mut CommandContext) -> Result<bool> {
        let has_daemon = context.daemon_runs()?;
        let location = context.location()?;
        if !has_daemon && location.source == LocationSource::Service {
            return Err(ClientError::NoDaemon { data_dir: location.data_dir });
        }

        let question = if !has_daemon {
            "djdns runs in the background, and shows a notice when a vote waits.\n\
             The djdns daemon is not running. Start it now and at each login? [Y/n]"
        } else if !terminal::is_interactive() {
            return Ok(true);
        } else if context.is_started_by_hand()? {
            "djdns runs, but it will not start by itself after you have logged out.\n\
             Start it and its notices at each login? [Y/n]"
        } else if context.watches_at_login() {
            return Ok(true);
        } else if context.uses_system_service()? {
            "`djdns watch` shows a notice when a vote waits. Start it now and at each login? [Y/n]"
        } else {
            context.show_hint(step!("to get a notice when a vote waits, run "["djdns autostart"]));
            return Ok(true);
        };

        let is_wanted = self.start_daemon
            || (context.may_ask(QuestionKind::Dialogue) && is_yes(terminal::prompt(question)?));
        if !is_wanted {
            return Ok(has_daemon);
        }
        if !has_daemon {
            context.start_daemon(&current_exe_path()?)?;
        }
        // The club works without notices.
        if let Err(error) = start_at_login(context) {
            context.warn(error.message());
        }
        Ok(true)
    }
}

/// Starts the daemon and its notices, now and at each login.
///
/// # Errors
/// If one of them cannot be set up.
pub(crate) fn start_at_login(context: &mut CommandContext) -> Result<()> {
    context.start_at_login(&current_exe_path()?)?;
    context.show_note(
        message!(
            "djdns runs, starts at each login, and shows a notice when something waits for you"
        )
        .step(step!("To undo this: "["djdns autostart --off"])),
    );
    Ok(())
}

/// The path of this program.
///
/// # Errors
/// If the system does not report it.
pub(crate) fn current_exe_path() -> Result<PathBuf> {
    env::current_exe()
        .map_err(|error| ClientError::refused(format!("cannot find the djdns program: {error}")))
}

/// An empty reply means yes. The end of the input does not.
pub(crate) fn is_yes(reply: Option<String>) -> bool {
    reply.is_some_and(|reply| matches!(reply.to_lowercase().as_str(), "" | "y" | "yes"))
}

/// The name from `--name`. Without it, asks a user at the terminal who has no key yet.
///
/// # Errors
/// If the reply cannot be read.
pub(crate) fn ask_user_name(
    context: &CommandContext,
    given: Option<String>,
) -> Result<Option<String>> {
    if given.is_some()
        || !context.may_ask(QuestionKind::Dialogue)
        || !Keyring::open(context)?.names()?.is_empty()
    {
        return Ok(given);
    }
    loop {
        let Some(reply) = terminal::prompt("Your name, as your friends will see it:")? else {
            return Err(ClientError::invalid(
                message!("no name was entered")
                    .step(step!("Give your name with " {"--name"}))
                    .joined(". "),
            ));
        };
        match parse_person_name(&reply) {
            Ok(name) => return Ok(Some(name)),
            Err(why) => context.show_note(why),
        }
    }
}
