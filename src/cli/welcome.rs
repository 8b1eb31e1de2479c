//! `djdns` without a command: says what to do next on this machine.

use super::{
    context::Context,
    output::{self, Style},
    wrap::seen,
};
use crate::{
    client::{
        ClientError, Result, keys::ring::Keyring, pages::lookup, participant, pending_join,
        report_fields,
    },
    text::{news::Notice, problem::RESTART, shell_word::typed_page},
    util::plural::counted,
};

/// A command, and what it is for.
type Step = (String, String);

/// The most waiting things that are listed (choice: a few lines).
const WAITING_MAX: usize = 5;

/// Prints the next steps to standard error.
pub(crate) fn print(context: &mut Context) {
    let (state, steps) = match of_member(context) {
        Ok(Some(of_member)) => of_member,
        Err(ClientError::OlderDaemon) => {
            let state = "The daemon runs an older version of djdns. Next:".to_owned();
            (state, vec![step(RESTART, "restart it with this version")])
        }
        // Without readable data, this is a new machine.
        Ok(None) | Err(_) => of_new_user(context),
    };

    let help = step("djdns --help", "list all commands");
    let steps: Vec<Step> = steps.into_iter().chain([help]).collect();
    let width = steps.iter().map(|(command, _)| command.chars().count()).max().unwrap_or(0);
    output::note(&format!(
        "djdns is a DNS server for names that a group decides on by vote.\n{state}\n"
    ));
    let longest = steps.iter().map(|(_, purpose)| seen(purpose)).max().unwrap_or(0);
    let fits = Style::of_stderr().width.is_none_or(|columns| width + longest + 4 <= columns);
    for (command, purpose) in steps {
        if fits {
            output::command(&format!("  {command:width$}  {purpose}"));
        } else {
            output::command(&format!("  {command}"));
            output::note(&format!("    {purpose}"));
        }
    }
}

fn step(command: impl Into<String>, purpose: impl Into<String>) -> Step {
    (command.into(), purpose.into())
}

fn of_new_user(context: &mut Context) -> (String, Vec<Step>) {
    let steps = vec![
        step("djdns found ourclub --friends 4", "found a page for you and four friends"),
        step("djdns found mylab --alone", "found a page for your own machines"),
        step("djdns join LINE", "join with the line that a friend sent you"),
        match context.daemon_runs().unwrap_or(false) {
            true => step("djdns status", "see what the daemon is doing"),
            false => step("djdns serve", "try the demonstration"),
        },
    ];
    ("You are not a member of any club. To begin:".to_owned(), steps)
}

/// The steps for a user who participates in a page or has requested to join.
fn of_member(context: &mut Context) -> Result<Option<(String, Vec<Step>)>> {
    let (keys, _) = Keyring::open(context)?.load_all()?;
    if keys.is_empty() {
        return Ok(None);
    }
    let mut steps = Vec::new();
    if !context.daemon_runs()? {
        steps.push(step("djdns autostart", "start the daemon, which is not running"));
    }
    context.finish_admissions();
    let pages = lookup::list_current_pages(context)?;
    let mut own = Vec::new();
    for page in pages.iter().filter(|page| !page.demonstration && page.damaged.is_none()) {
        let members = participant::own_participant_keys(context, &page.page_id)?;
        let name = typed_page(&page.name);
        if members.is_empty() {
            if pending_join::find_pending_join(context, report_fields::parse_id(&page.page_id)?, None)?.is_some() {
                steps
                    .push(step("djdns request status", format!("see your request to join {name}")));
                own.push(format!("{name} (requested)"));
            }
            continue;
        }
        let report = context.page_report(&page.page_id)?;
        let is_own =
            |key: &str| members.iter().any(|member| member.file.public().to_string() == key);
        if report.roster.iter().any(|seat| is_own(&seat.key) && seat.node.is_none()) {
            steps.push(step(
                format!("djdns host {name}"),
                "let this machine make changes final for you",
            ));
        }
        match context
            .applicants_and_returning(&page.page_id)
            .map_or(0, |applicants| applicants.len())
        {
            0 => {}
            count => steps.push(step(
                format!("djdns admit {name}"),
                format!("decide {} to join", counted(count, "request")),
            )),
        }
        own.push(name);
    }
    if own.is_empty() {
        return Ok(None);
    }
    steps.extend([
        step("djdns inbox", "vote on what waits for you"),
        step("djdns status", "see your pages and who is online"),
        step("djdns open", "use djdns in a browser"),
    ]);
    if context.daemon_runs()? && !context.watches_at_login() {
        steps.push(step("djdns autostart", "get a notice when something waits"));
    }
    let state = format!("Your clubs: {}.\n{}Next:", own.join(", "), waiting(context));
    Ok(Some((state, steps)))
}

/// The lines that say what waits for the user. After a failure, they report it.
fn waiting(context: &mut Context) -> String {
    let (notices, more) = match context.waiting_notices(WAITING_MAX) {
        Ok(waiting) => waiting,
        Err(error) => return format!("\n  {}\n\n", output::clean(&error.to_string())),
    };
    if notices.is_empty() {
        return "Nothing waits for you. ".to_owned();
    }
    let mut lines: Vec<String> = notices.iter().map(Notice::line).collect();
    lines.extend((more > 0).then(|| format!("and {more} more")));
    format!("\n  {}\n\n", lines.join("\n  "))
}
