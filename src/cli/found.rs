//! `djdns found`: founds a page for friends, and prints their invitation.

use std::{
    io::{self, IsTerminal},
    time::Duration,
};

use clap::Args;
use serde::Serialize;

use super::{
    admit,
    args::{self, Author},
    beginning::{self, Beginning},
    context::Context,
    output, qr, terminal,
};
use crate::{
    client::{
        AdmitOptions, ClientError, FoundOptions, FoundingState, Name, Result, presence::person_name,
    },
    control::shell_word::typed_page,
    system,
    text::bare,
    util::plural::counted,
};

/// Found a page for you and your friends.
///
/// A page holds your group's names, such as www.ourclub. This command creates your key if you have none, founds the page,
/// and prints an invitation. Send that line to your friends, who run `djdns join LINE`.
///
/// You confirm each friend: at the prompt, while this command waits on a terminal, or later with `djdns admit`. You decide
/// alone until all friends are admitted and host the page. Then everyone has one vote.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns found ourclub --friends 4 --name ann")]
pub struct FoundCommand {
    /// The page's name, which ends all of your group's names
    #[arg(value_name = "NAME", value_parser = args::name)]
    page: Name,
    /// The number of friends, without you
    #[arg(long, value_name = "N")]
    friends: u32,
    /// Your name, as your friends see it [default: the name of your key]
    #[arg(long, value_name = "NAME", value_parser = person_name)]
    name: Option<String>,
    #[command(flatten)]
    beginning: Beginning,
    #[command(flatten)]
    author: Author,
}

/// The JSON output.
#[derive(Serialize)]
struct Founded {
    page: String,
    page_id: String,
    key: String,
    friends: u32,
    invitation: String,
}

/// The pause between two checks for new requests (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl FoundCommand {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if self.beginning.wait && !terminal::is_interactive() {
            return Err(ClientError::invalid(
                "--wait needs a terminal here, to confirm each friend\nUse `djdns admit` after the friends have joined",
            ));
        }
        let name = beginning::own_name(context, self.name)?;
        let has_daemon = self.beginning.offer_daemon(context)?;
        let options = FoundOptions { name, key: self.author.key };
        let founded = context.found(&self.page, self.friends, &options)?;
        let (page, line) = (typed_page(&self.page), founded.invitation.line);
        let page_id = founded.invitation.page.to_string();
        if !has_daemon {
            context.note(format!(
                "warning: the daemon is not running, so your friends cannot reach this machine\n\
                 Start it with `djdns serve`. Then `djdns page invite {page}` prints a line with this machine's address"
            ));
        }
        if context.json {
            let (page, key) = (self.page.to_string(), founded.founder.to_string());
            return output::print_json(&Founded {
                page,
                page_id,
                key,
                friends: founded.friends,
                invitation: line,
            });
        }
        context.note(format!(
            "{} is {}founded. Send this line to your {}, who run `djdns join LINE`:",
            bare(&self.page),
            if founded.is_new { "" } else { "already " },
            counted(founded.friends, "friend")
        ));
        if io::stdout().is_terminal() {
            output::print(&qr::draw(&line, context.style)?)?;
        }
        output::print(&format!("{line}\n"))?;
        if !matches!(context.founding_state(&page_id)?, FoundingState::Open { .. }) {
            context.note_founding(&page_id);
            return Ok(());
        }
        if !has_daemon || !self.beginning.waits_for_user(context) {
            context.note(format!(
                "you decide alone for now. After your friends have joined, run `djdns admit {page}`"
            ));
            return Ok(());
        }
        context.note(format!(
            "waiting for your friends. You can press Ctrl-C, and run `djdns admit {page}` later"
        ));
        confirm_friends(
            context,
            &page_id,
            &AdmitOptions { key: Some(founded.founder.to_string()), done: false },
        )
    }
}

/// Asks about each request as it arrives, until all friends are admitted.
fn confirm_friends(context: &mut Context, page: &str, options: &AdmitOptions) -> Result<()> {
    let mut declined = Vec::new();
    while matches!(context.founding_state(page)?, FoundingState::Open { places: 1.. }) {
        match context
            .applicants(page)?
            .into_iter()
            .find(|applicant| !declined.contains(&applicant.key))
        {
            Some(applicant) if admit::confirm(context, &applicant)? => {
                admit::admit(context, page, &[applicant], options)?;
            }
            Some(applicant) => declined.push(applicant.key),
            None => system::pause(POLL_INTERVAL),
        }
    }
    Ok(())
}
