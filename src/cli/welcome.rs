//! `djdns` without a command: says what to do next on this machine.

use djdns_api::text::{news::Notice, problem::RESTART_COMMAND, shell_word::quote_page_name};
use djdns_base::util::plural::format_count;
use djdns_client::{
    ClientError, Result, keys::ring::Keyring, pages::lookup, participant, pending_join,
};

use super::{
    context::CommandContext,
    output::{self, TerminalStyle},
    wrap::display_width,
};

/// A command, and what it is for.
type SuggestedCommand = (String, String);

/// The most waiting things that are listed (choice: a few lines).
const WAITING_ITEMS_MAX: usize = 5;

/// Prints the next steps to standard error.
pub(crate) fn print_next_steps(context: &mut CommandContext) {
    let (state, steps) = match steps_for_member(context) {
        Ok(Some(of_member)) => of_member,
        Err(ClientError::OlderDaemon) => {
            let state = "The daemon runs an older version of djdns. Next:".to_owned();
            (state, vec![suggest_command(RESTART_COMMAND, "restart it with this version")])
        }
        Err(error) if context.greet_daemon().is_ok_and(|daemon| daemon.is_newer()) => {
            (error.to_string(), Vec::new())
        }
        // Without readable data, this is a new machine.
        Ok(None) | Err(_) => steps_for_new_user(context),
    };

    let help = suggest_command("djdns --help", "list all commands");
    let steps: Vec<SuggestedCommand> = steps.into_iter().chain([help]).collect();
    let width = steps.iter().map(|(command, _)| command.chars().count()).max().unwrap_or(0);
    output::print_note(&format!(
        "djdns is a DNS server for names that a group decides on by vote.\n{state}\n"
    ));
    let longest = steps.iter().map(|(_, purpose)| display_width(purpose)).max().unwrap_or(0);
    let fits =
        TerminalStyle::for_stderr().width.is_none_or(|columns| width + longest + 4 <= columns);
    for (command, purpose) in steps {
        if fits {
            output::print_command(&format!("  {command:width$}  {purpose}"));
        } else {
            output::print_command(&format!("  {command}"));
            output::print_note(&format!("    {purpose}"));
        }
    }
}

fn suggest_command(command: impl Into<String>, purpose: impl Into<String>) -> SuggestedCommand {
    (command.into(), purpose.into())
}

fn steps_for_new_user(context: &mut CommandContext) -> (String, Vec<SuggestedCommand>) {
    let steps = vec![
        suggest_command("djdns found ourclub --friends 4", "found a page for you and four friends"),
        suggest_command("djdns found mylab --alone", "found a page for your own machines"),
        suggest_command("djdns join LINE", "join with the line that a friend sent you"),
        match context.daemon_runs().unwrap_or(false) {
            true => suggest_command("djdns status", "see what the daemon is doing"),
            false => suggest_command("djdns serve", "try the demonstration"),
        },
    ];
    ("You are not a member of any club. To begin:".to_owned(), steps)
}

/// The steps for a user who participates in a page or has requested to join.
fn steps_for_member(
    context: &mut CommandContext,
) -> Result<Option<(String, Vec<SuggestedCommand>)>> {
    let (keys, _) = Keyring::open(context)?.load_all()?;
    if keys.is_empty() {
        return Ok(None);
    }
    let mut steps = Vec::new();
    if !context.daemon_runs()? {
        steps.push(suggest_command("djdns autostart", "start the daemon, which is not running"));
    }
    context.finish_admissions();
    let pages = lookup::list_current_pages(context)?;
    let mut own = Vec::new();
    for page in pages.iter().filter(|page| !page.demonstration && page.damaged.is_none()) {
        let members = participant::own_participant_keys(context, &page.page_id.to_string())?;
        let name = quote_page_name(&page.name);
        if members.is_empty() {
            if pending_join::find_pending_join(context, page.page_id, None)?.is_some() {
                steps.push(suggest_command(
                    "djdns request status",
                    format!("see your request to join {name}"),
                ));
                own.push(format!("{name} (requested)"));
            }
            continue;
        }
        let info = context.page_info(&page.page_id.to_string())?;
        let is_own = |key| members.iter().any(|member| member.file.public() == key);
        if info.roster.iter().any(|seat| is_own(seat.key) && seat.node.is_none()) {
            steps.push(suggest_command(
                format!("djdns host {name}"),
                "let this machine make changes final for you",
            ));
        }
        match context
            .applicants_and_returning(&page.page_id.to_string())
            .map_or(0, |applicants| applicants.len())
        {
            0 => {}
            count => steps.push(suggest_command(
                format!("djdns admit {name}"),
                format!("decide {} to join", format_count(count, "request")),
            )),
        }
        own.push(name);
    }
    if own.is_empty() {
        return Ok(None);
    }
    steps.extend([
        suggest_command("djdns inbox", "vote on what waits for you"),
        suggest_command("djdns status", "see your pages and who is online"),
        suggest_command("djdns open", "use djdns in a browser"),
    ]);
    if context.daemon_runs()? && !context.watches_at_login() {
        steps.push(suggest_command("djdns autostart", "get a notice when something waits"));
    }
    let state = format!("Your clubs: {}.\n{}Next:", own.join(", "), render_waiting_items(context));
    Ok(Some((state, steps)))
}

/// The lines that say what waits for the user. After a failure, they report it.
fn render_waiting_items(context: &mut CommandContext) -> String {
    let (notices, more) = match context.waiting_notices(WAITING_ITEMS_MAX) {
        Ok(waiting) => waiting,
        Err(error) => return format!("\n  {}\n\n", output::sanitize(&error.to_string())),
    };
    if notices.is_empty() {
        return "Nothing waits for you. ".to_owned();
    }
    let mut lines: Vec<String> = notices.iter().map(Notice::to_line).collect();
    lines.extend((more > 0).then(|| format!("and {more} more")));
    format!("\n  {}\n\n", lines.join("\n  "))
}
