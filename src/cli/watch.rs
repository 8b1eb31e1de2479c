//! `djdns watch`: sends notices about the user's clubs.

use std::{
    env,
    io::{self, BufRead, Read},
    path::PathBuf,
};

use crate::json::contract::prints;
use clap::Args;
use djdns_api::text::news::Notice;
use djdns_client::{
    Client, ClientError, Result,
    notices::{
        approver::AutoApprover, channel::NoticeChannel, settings::NoticeSettings,
        watcher::NoticeWatcher,
    },
};
use djdns_os::autostart;

use super::{args, context::CommandContext, output};

/// Get a notice when something waits for you.
///
/// You get a notice on the desktop when a vote waits, when a person asks to join, when your proposal is decided or about
/// to expire, when your request is answered, when you are admitted or removed, when your club gets or loses its link, when a name is taken from you, and when
/// your machine is needed to make a change final. Each notice is sent once, and many notices at once become one summary, except with --json.
/// You are also told when a vote is lent to you, when your lent vote may not be cast, and before absent members lock a club.
/// Without a key, the notices are for all members of the clubs on this machine. On Linux, a click opens the console.
///
/// With --approve-owners, your key also approves each request by which a name's owner changes the records of that name. A new
/// name, a link, a handover, NS, DNAME, a wildcard, and the first request after a change by the moderators still wait for a
/// person. A change still needs as many votes as before, so enough moderators have to run this.
///
/// This command runs until you press Ctrl-C. `djdns autostart` runs it in the background, now and at each login.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns watch\n  djdns watch --url https://ntfy.sh/ourclub-k3v9q2x7m4\n  \
                  djdns watch --approve-owners ff.ct --as alice"
)]
#[command(add = prints::<Notice>().on_each_line())]
pub(crate) struct WatchCommand {
    #[command(flatten)]
    targets: NoticeTargetArgs,
    /// Show no notices on the desktop
    #[arg(long)]
    no_desktop: bool,
    /// Send the notices that are new now, and exit
    #[arg(long)]
    once: bool,
    /// Approve the requests to this page by which owners change their own names
    #[arg(long, value_name = "PAGE", value_parser = args::parse_page_selector, conflicts_with = "login")]
    approve_owners: Option<String>,
    /// The key that approves [default: your only key that is a member]
    #[arg(long = "as", value_name = "KEY", requires = "approve_owners")]
    key: Option<String>,
    /// Run as the watcher of `djdns autostart`, for the keys in this directory
    #[arg(long, value_name = "DIR", hide = true)]
    login: Option<PathBuf>,
    /// Continue without a terminal
    #[arg(long, hide = true, requires = "login")]
    background: bool,
}

/// The options that `watch` and `autostart` share.
#[derive(Args)]
pub(crate) struct NoticeTargetArgs {
    /// Also post each notice to this ntfy topic, for the ntfy app on a phone. Anyone who knows the address can read it
    #[arg(long, value_name = "URL")]
    url: Option<String>,
    /// The access token for the ntfy server. `-` reads it from standard input, where other users cannot see it
    #[arg(long, value_name = "TOKEN")]
    token: Option<String>,
    /// Also run this program for each notice. It gets the variables DJDNS_TITLE, DJDNS_TEXT, DJDNS_KIND, DJDNS_CLUB, DJDNS_ID and DJDNS_LINK
    #[arg(long, value_name = "PROGRAM")]
    command: Option<String>,
    /// Send the notices for all members of this club, in place of your own notices
    #[arg(long, value_name = "CLUB")]
    club: Option<String>,
}

impl NoticeTargetArgs {
    /// The settings with these options applied. The value `off` removes a setting.
    pub(crate) fn apply_to(self, mut settings: NoticeSettings) -> Result<NoticeSettings> {
        let apply = |new: Option<String>, old| new.or(old).filter(|value| value != "off");
        let token = match self.token.as_deref() {
            Some("-") => Some(read_token()?),
            _ => self.token,
        };

        settings.set_url(apply(self.url, settings.url.clone()));
        Ok(NoticeSettings {
            url: settings.url,
            token: apply(token, settings.token),
            command: apply(self.command, settings.command),
            club: apply(self.club, settings.club),
        })
    }
}

/// The most bytes of a token (choice: ntfy's have 32).
const TOKEN_BYTES_MAX: u64 = 4096;

fn read_token() -> Result<String> {
    let mut line = String::new();
    io::stdin().lock().take(TOKEN_BYTES_MAX).read_line(&mut line).map_err(|error| {
        ClientError::invalid(format!("cannot read the token from standard input: {error}"))
    })?;

    Ok(line.trim().to_owned())
}

impl WatchCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.background {
            let mut command =
                vec![super::beginning::current_exe_path()?.to_string_lossy().into_owned()];
            command.extend(env::args().skip(1).filter(|word| word != "--background"));
            return autostart::start_detached(&command).map_err(ClientError::refused);
        }
        if let Some(keys) = self.login {
            let ui = super::terminal::TerminalUi::new(context.quiet);
            let mut client =
                Client::new(context.feature_list(), context.options().clone().key_dir(keys))
                    .with_ui(ui);
            let Some(mut watcher) = NoticeWatcher::for_login(&mut client)? else { return Ok(()) };
            return watcher.run(&mut |_| Ok(()));
        }
        let is_json = context.json;
        let mut show = |notice: &Notice| {
            if is_json {
                output::print_json(notice)
            } else {
                output::print(&(notice.to_line() + "\n"))
            }
        };
        let mut channels = vec![NoticeChannel::Output];
        channels.extend((!self.no_desktop).then_some(NoticeChannel::Desktop));
        let settings = self.targets.apply_to(NoticeSettings::default())?;
        settings.check_new_topic(&NoticeSettings::default())?;
        let approver =
            self.approve_owners.map(|page| AutoApprover::new(context, &page, self.key.as_deref()));
        let approver = approver.transpose()?;
        if self.once {
            let watcher = NoticeWatcher::new(context, settings, channels)?;
            return watcher.with_approver(approver).run_once(&mut show);
        }
        context.show_note("waiting for news of your clubs. Press Ctrl-C to stop");
        NoticeWatcher::new(context, settings, channels)?.with_approver(approver).run(&mut show)
    }
}
