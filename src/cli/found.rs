//! `djdns found`: founds a page, prints its invitation, and offers to request its link.

use std::{path::PathBuf, time::Duration};

use crate::json::contract::prints;
use clap::{ArgGroup, Args};
use djdns_api::{
    links::ParentPage,
    text::{
        display_domain, display_page_name,
        links::{format_parent_name, link_command},
        shell_word::quote_page_name,
        steps,
    },
};
use djdns_base::util::{
    message::{message, step},
    plural::format_count,
};
use djdns_client::{
    AdmitOptions, ClientError, FoundOptions, FoundedPage, FoundingState, Name, QuestionKind,
    Result, founding::FoundingSpec, links::LinkSubmission, participant,
    presence::parse_person_name, propose::hosts::SuffixPolicy,
};
use djdns_os::clock;
use djdns_page::outside_use::OutsideUse;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    admit,
    args::{self, SignerArgs},
    beginning::{self, OnboardingArgs},
    context::CommandContext,
    output, qr, terminal, zone,
};

/// Found a page for you and your friends, or for your own machines.
///
/// A page holds your group's names, such as www.ourclub. This command creates your key if you have none, founds the page,
/// and prints an invitation. Send that line to your friends, who run `djdns join LINE`.
///
/// You confirm each friend: at the prompt, while this command waits on a terminal, or later with `djdns admit`. You decide
/// alone until all friends have joined. Then everyone has one vote.
///
/// After --alone, your other machines run `djdns join LINE --recover` with the code from `djdns key code`. `djdns invite` adds
/// members at any time.
///
/// With --zone, the page gets enough slots to replace all of its names in one batch. Each changed name takes one of a member's
/// slots until the change is final. `djdns names import --help` describes the lists of names that --zone reads.
///
/// NAME can be any name, also `.` for the root of a hierarchy. If this machine trusts the page directly above NAME, the command
/// offers to request a link there. With that link, your names resolve for all readers of that page. To request it
/// later, run `djdns request PAGE link LABEL NAME`.
///
/// If the name ends in a public or special domain, such as `club`, `home` or `lan`, the page hides the real names there, and its
/// sites can never have https. That needs a yes on a terminal, or --yes. To rename a page later, every member has to switch: see `djdns page renew --rename`.
#[derive(Args)]
#[command(
    group(ArgGroup::new("founders").required(true).args(["friends", "alone"])),
    after_help = "EXAMPLE\n  djdns found ourclub --friends 4 --name ann\n  djdns found mylab --alone --zone mylab.zone\n  djdns found ff.ct --friends 2 --request-link"
)]
#[command(add = prints::<FoundJson>())]
pub(crate) struct FoundCommand {
    /// The page's name, which ends all of your group's names
    #[arg(value_name = "NAME", value_parser = parse_page_name)]
    page: Name,
    /// The number of friends, without you
    #[arg(long, value_name = "N")]
    friends: Option<u32>,
    /// Found the page with yourself as its only member
    #[arg(long, conflicts_with = "wait")]
    alone: bool,
    /// The first records: a zone file (RFC 1035), or a list of names such as a hosts file; `-` is standard input
    #[arg(long, value_name = "FILE")]
    zone: Option<PathBuf>,
    /// In a list of names, replace this domain with NAME, so that nas.example.com becomes nas
    #[arg(long, value_name = "DOMAIN", value_parser = args::parse_name, requires = "zone")]
    ending: Option<Name>,
    /// Request the link from the page above, without asking. A member of that page proposes it. The new page starts with the
    /// records that the page above has at and below NAME
    #[arg(long)]
    request_link: bool,
    /// If a page above has records for NAME, hide them on this machine without asking
    #[arg(long)]
    replace: bool,
    /// Consent to a name that hides public or special names, or that rules out https
    #[arg(long)]
    yes: bool,
    /// Your name, as your friends see it [default: the name of your key]
    #[arg(long, value_name = "NAME", value_parser = parse_person_name)]
    name: Option<String>,
    /// Also draw the invitation as a QR code
    #[arg(long)]
    qr: bool,
    #[command(flatten)]
    beginning: OnboardingArgs,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct FoundJson {
    page: String,
    page_id: String,
    key: String,
    friends: u32,
    invitation: String,
    /// The id of the request for the link, or of its proposal.
    #[serde(skip_serializing_if = "Option::is_none")]
    link: Option<String>,
}

/// The pause between two checks for new requests (choice).
const POLL_INTERVAL: Duration = Duration::from_millis(500);

impl FoundCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.beginning.wait && !terminal::is_interactive() {
            return Err(ClientError::invalid(
                message!("--wait needs a terminal here, to confirm each friend")
                    .step(step!("Use " ["djdns admit"] " after the friends have joined")),
            ));
        }

        // Before the other questions, and before a daemon is started.
        context.allow_creating_data_dir();
        context.confirm_founded_name(&self.page, self.yes || self.replace)?;

        let zone = match &self.zone {
            Some(file) => Some(zone::read(context, file)?),
            None => None,
        };
        let name = beginning::ask_user_name(context, self.name)?;
        let has_daemon = self.beginning.offer_to_start_daemon(context)?;

        let founding = FoundingSpec {
            name: self.page.clone(),
            friends: self.friends,
            zone,
            ending: SuffixPolicy::from_options(self.ending, false),
            replace: self.replace,
            needs_parent: self.request_link,
        };
        let options = FoundOptions { name, key: self.author.key, yes: true };
        let (founded, key) = context.found_page(founding, &options)?;

        let page = quote_page_name(&self.page);
        let page_id = founded.invitation.page.to_string();
        if !has_daemon && self.alone {
            context.warn(
                message!("the daemon is not running, so no program can resolve these names")
                    .step(step!("Start it with "["djdns autostart"])),
            );
        } else if !has_daemon {
            context.show_note(
                message!("warning: the daemon is not running, so your friends cannot reach this machine")
                    .step(steps::start_daemon())
                    .step(step!("Then " ["djdns invite {page}"] " prints a line with this machine's address"))
                    .joined(". "),
            );
        }
        if !context.json {
            print_invitation(context, &founded, self.qr)?;
        }

        let mut link = None;
        if self.request_link || offer_link(context, &founded)? {
            link = context.link_to_parent(&self.page, founded.invitation.page, key)?;
        }

        if context.json {
            return output::print_json(&FoundJson {
                page: self.page.to_string(),
                page_id,
                key: founded.founder.to_string(),
                friends: founded.friends,
                invitation: founded.invitation.line,
                link: link.map(|link| link.id().to_string()),
            });
        }
        if let Some(link) = &link {
            explain_link(context, &self.page, link);
        }

        if !matches!(context.founding_state(&page_id)?, FoundingState::Open { .. }) {
            context.show_founding_notice(&page_id)?;
            return Ok(());
        }
        if !has_daemon || context.has_omissions() || !self.beginning.waits_for_user(context) {
            context.show_note(
                message!("you decide alone for now")
                    .step(step!("After your friends have joined, run "["djdns admit {page}"]))
                    .joined(". "),
            );
            return Ok(());
        }
        context.show_note(
            message!("waiting for your friends")
                .step(step!("You can press Ctrl-C, and run " ["djdns admit {page}"] " later"))
                .joined(". "),
        );
        confirm_friends(
            context,
            &page_id,
            &AdmitOptions { key: Some(founded.founder.to_string()), done: false },
        )
    }
}

/// Reads the page's name. For a name with spaces, the error suggests a valid name.
fn parse_page_name(text: &str) -> std::result::Result<Name, String> {
    args::parse_name(text).map_err(|refusal| {
        let suggestion = text.split_whitespace().collect::<Vec<_>>().join("-").to_lowercase();

        match args::parse_name(&suggestion) {
            Ok(name) if !suggestion.is_empty() => {
                format!("{refusal}. Try {}", quote_page_name(&name))
            }
            _ => refusal.to_string(),
        }
    })
}

fn print_invitation(context: &CommandContext, founded: &FoundedPage, with_qr: bool) -> Result<()> {
    let name = display_page_name(&founded.invitation.name);
    let already = if founded.is_new { "" } else { "already " };
    let founding = message!("{name} is {already}founded");
    let usage = match founded.friends {
        0 => founding
            .step(step!("Write down your recovery code: " ["djdns key code"]))
            .joined(". ")
            .step(step!("On your other machines, run " ["djdns join LINE --recover"] " with that code"))
            .step(step!("A machine that only uses the names runs " ["djdns join LINE --only-follow"]))
            .cause("Friends can join later with the same line:"),
        1 => founding
            .step(step!("Send this line to your friend, who runs " ["djdns join LINE"] ":"))
            .joined(". "),
        friends => founding
            .step(step!(
                ("Send this line to your {}, who run ", format_count(friends, "friend"))
                ["djdns join LINE"]
                ":"
            ))
            .joined(". "),
    };
    if OutsideUse::for_name(&founded.invitation.name).is_some() {
        context.show_note(
            message!("each person who joins has to agree that the page replaces these names")
                .step(step!("A terminal asks, and a script adds " {"--replace"}))
                .joined(". "),
        );
    }
    context.show_note(usage);

    let line = &founded.invitation.line;
    if with_qr {
        output::print(&qr::draw(line, context.style)?)?;
    }
    output::print(&format!("{line}\n"))
}

/// Whether the user wants a link from the trusted page above. Without a yes, prints the command for later.
fn offer_link(context: &mut CommandContext, founded: &FoundedPage) -> Result<bool> {
    let name = &founded.invitation.name;
    let parent = match context.find_parent_page(name)? {
        ParentPage::Stored { page, linked: None } => page,
        ParentPage::None if !is_below_missing_link(context, name)? => return Ok(false),
        ParentPage::None | ParentPage::Unavailable => {
            context.show_note(
                message!(
                    "no link was requested, because this machine does not have {} yet",
                    format_parent_name(name)
                )
                .step(step!(
                    "To request the link later: "
                    ["{}", link_command("request", name, founded.invitation.page)]
                )),
            );
            return Ok(false);
        }
        ParentPage::Stored { .. } => return Ok(false),
    };

    let aim = format!(
        "{} resolves for all readers of {}",
        display_domain(name),
        format_parent_name(name)
    );
    let question = format!("With a link, {aim}. Request the link? [Y/n]");
    if context.may_ask(QuestionKind::Dialogue) && beginning::is_yes(terminal::prompt(&question)?) {
        return Ok(true);
    }

    let own_keys =
        participant::own_participant_keys(context, &parent.to_string()).unwrap_or_default();
    let verb = if own_keys.is_empty() { "request" } else { "propose" };
    let command = link_command(verb, name, founded.invitation.page);
    context
        .show_note(message!("with a link, {aim}").step(step!("To {verb} the link: "["{command}"])));
    Ok(false)
}

/// Whether this machine has the page two levels above `name`, and that page does not link the name's parent.
fn is_below_missing_link(context: &mut CommandContext, name: &Name) -> Result<bool> {
    let Some(above) = name.parent() else { return Ok(false) };

    Ok(matches!(context.find_parent_page(&above)?, ParentPage::Stored { linked: None, .. }))
}

fn explain_link(context: &CommandContext, name: &Name, link: &LinkSubmission) {
    let parent = format_parent_name(name);
    let id = link.id().short();

    context.show_note(match link {
        LinkSubmission::Proposed(_) => {
            message!("you proposed the link in {parent}, as proposal {id}")
        }
        LinkSubmission::Requested(_) => message!("you asked {parent} for the link")
            .step(step!(["djdns request status {id}"] " shows the decision"))
            .joined(". "),
    });
}

/// Asks about each request as it arrives, until all friends are admitted.
fn confirm_friends(context: &mut CommandContext, page: &str, options: &AdmitOptions) -> Result<()> {
    let mut declined = Vec::new();
    while matches!(context.founding_state(page)?, FoundingState::Open { places: 1.. }) {
        match context
            .applicants(page)?
            .into_iter()
            .find(|applicant| !declined.contains(&applicant.key))
        {
            Some(applicant) if admit::confirm_applicant(context, &applicant)? => {
                admit::admit_applicants(context, page, &[applicant], options)?;
            }
            Some(applicant) => declined.push(applicant.key),
            None => clock::pause(POLL_INTERVAL),
        }
    }
    Ok(())
}
