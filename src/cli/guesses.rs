//! Names the right commands for a word that users guess, and that is no command.
//!
//! clap suggests commands with a similar spelling, such as `serve` for `leave`. These tips replace its suggestion.

use std::ffi::OsString;

use clap::{
    Command,
    builder::StyledStr,
    error::{ContextKind, ContextValue, ErrorKind},
};

/// What the user may want, and the command that does it.
type CommandTip = (&'static str, &'static str);

const LEAVE_TIP: CommandTip = ("to leave your club", "djdns people leave");
const PEOPLE_TIP: CommandTip = ("to list the members of your club", "djdns people");
const REMOVE_MEMBER_TIP: CommandTip = ("to remove a member", "djdns people remove NAME");
const INVITE_TIP: CommandTip = ("to invite a new member", "djdns invite");
const FOUND_TIP: CommandTip = ("to found a club", "djdns found CLUB --friends 4");
const JOIN_TIP: CommandTip = ("to join a club", "djdns join INVITATION");
const RECOVER_TIP: CommandTip =
    ("to use your recovery code on a new machine", "djdns join INVITATION --recover");
const SET_RECORD_TIP: CommandTip = ("to propose an address for a name", "djdns set NAME ADDRESS");
const PUBLISH_TIP: CommandTip = ("to publish a folder as a site", "djdns site publish FOLDER NAME");
const INBOX_TIP: CommandTip = ("to see what waits for your vote", "djdns inbox");
const STATUS: CommandTip = ("to see what needs attention", "djdns status");
const CONSOLE_TIP: CommandTip = ("to open the console in a browser", "djdns open");
const AUTOSTART_TIP: CommandTip = ("to start djdns now and at each login", "djdns autostart");
const SETTINGS_TIP: CommandTip = ("to see how to change that setting", "djdns config set --help");
const RELOAD_TIP: CommandTip =
    ("to make the daemon read its configuration again", "djdns config reload");
const MACHINES_TIP: CommandTip = ("to list your machines", "djdns machines");
const RECORDS_TIP: CommandTip = ("to list your names", "djdns names");
const LEAVE_PAGE_TIP: CommandTip = ("to leave one of several pages", "djdns people PAGE leave");
const IMPORT_TIP: CommandTip =
    ("to import a hosts file or a zone file", "djdns names PAGE import FILE");
const UPGRADE_TIP: CommandTip =
    ("to upgrade, install the new program over the old program, and run", "djdns serve --restart");

/// The guessed words, with their tips. The most likely meaning comes first.
pub const TIPS_BY_GUESSED_WORD: &[(&[&str], &[CommandTip])] = &[
    // People.
    (&["leave"], &[LEAVE_TIP, LEAVE_PAGE_TIP]),
    (
        &["members", "member", "users", "participants"],
        &[PEOPLE_TIP, ("to list the participants of any page", "djdns page participants PAGE")],
    ),
    (&["kick", "ban"], &[REMOVE_MEMBER_TIP]),
    (
        &["recover", "recovery"],
        &[
            RECOVER_TIP,
            ("to show your recovery code", "djdns key code"),
            ("to restore a backup", "djdns restore FILE"),
            ("to get back a damaged or missing file", "djdns repair"),
        ],
    ),
    (
        &["rename"],
        &[
            ("to rename a name", "djdns names rename OLD NEW"),
            (
                "to rename yourself, on the machine that signs for you",
                "djdns host PAGE --name NAME",
            ),
            ("to rename this machine", "djdns machines add --name NAME"),
            ("to name another person, only on this machine", "djdns key name NAME KEY"),
            (
                "to replace a club with a club of another name",
                "djdns page renew PAGE --rename NAME",
            ),
        ],
    ),
    (&["init", "create", "new", "setup"], &[FOUND_TIP, JOIN_TIP, CONSOLE_TIP]),
    (&["login", "signin"], &[CONSOLE_TIP, JOIN_TIP, RECOVER_TIP]),
    (&["whoami"], &[("to list your identity keys", "djdns key list")]),
    (
        &["holiday", "away", "lend"],
        &[("to lend your vote while you are away", "djdns delegate PAGE --to NAME")],
    ),
    // Names and votes.
    (&["records", "hosts"], &[RECORDS_TIP]),
    (&["import"], &[("to import a hosts file or a zone file", "djdns names import FILE")]),
    (&["export"], &[("to print a zone file", "djdns page export PAGE")]),
    (&["history"], &[("to show the history of a page", "djdns page history PAGE")]),
    (&["field"], &[("to see whether a page is up to date", "djdns attestations PAGE")]),
    (&["trust"], &[("to trust a page for a name", "djdns page join NAME PAGE-ID")]),
    (
        &["link"],
        &[
            ("to link a subpage to your page", "djdns propose PAGE link LABEL PAGE-ID"),
            (
                "to request a link from another group's page",
                "djdns request PAGE link LABEL PAGE-ID",
            ),
            INVITE_TIP,
        ],
    ),
    (&["edit", "alias"], &[SET_RECORD_TIP]),
    (&["publish", "deploy", "upload"], &[PUBLISH_TIP]),
    (
        &["remove", "rm"],
        &[
            ("to remove a name", "djdns delete NAME"),
            ("to remove a site", "djdns site unpublish NAME"),
            REMOVE_MEMBER_TIP,
            ("to delete a page from this machine", "djdns page forget PAGE"),
            ("to remove djdns from this machine", "djdns uninstall"),
        ],
    ),
    (
        &["list", "ls"],
        &[
            ("to list the pages", "djdns page list"),
            RECORDS_TIP,
            ("to list the sites", "djdns site list"),
            PEOPLE_TIP,
        ],
    ),
    (
        &["approve", "accept"],
        &[
            INBOX_TIP,
            ("to approve a proposal", "djdns vote PAGE PROPOSAL"),
            ("to confirm people who want to join", "djdns admit PAGE"),
        ],
    ),
    (&["reject"], &[INBOX_TIP, ("to reject a proposal", "djdns vote PAGE PROPOSAL --reject")]),
    (
        &["show", "view", "proposal"],
        &[
            ("to show one proposal", "djdns proposals PROPOSAL"),
            ("to show a name and its last change", "djdns explain NAME"),
            ("to show a page", "djdns page show PAGE"),
        ],
    ),
    (
        &["revert", "rollback", "withdraw", "cancel"],
        &[
            ("to take back your proposal, or to revert a change", "djdns undo PROPOSAL"),
            ("to take back your vote", "djdns vote PROPOSAL --withdraw"),
        ],
    ),
    (&["lookup", "query", "dig"], &[("to look up a name", "djdns resolve NAME")]),
    // This machine.
    (
        &["start", "run", "daemon", "up"],
        &[
            ("to run the daemon in this terminal", "djdns serve"),
            ("to run it without a terminal", "djdns serve --background"),
            AUTOSTART_TIP,
        ],
    ),
    (
        &["stop", "quit", "exit", "shutdown"],
        &[
            ("to stop the daemon", "djdns serve --stop"),
            ("to no longer start it at login", "djdns autostart --off"),
            ("if djdns is this machine's nameserver, to undo that", "djdns system disable"),
        ],
    ),
    (&["restart"], &[("to restart the daemon or its service", "djdns serve --restart")]),
    (&["reload"], &[RELOAD_TIP]),
    (&["upstream", "dnssec"], &[SETTINGS_TIP]),
    (&["blocklist", "adblock"], &[("to add a blocklist", "djdns block add URL")]),
    (&["unblock", "allow", "whitelist"], &[("to unblock a name", "djdns block allow NAME")]),
    (&["devices"], &[MACHINES_TIP]),
    (&["ip"], &[("to look up the address of a name", "djdns resolve NAME"), MACHINES_TIP]),
    (&["upgrade"], &[UPGRADE_TIP]),
    (&["update"], &[UPGRADE_TIP, SET_RECORD_TIP, PUBLISH_TIP]),
    (
        &["install", "enable"],
        &[AUTOSTART_TIP, ("to make djdns this machine's nameserver", "djdns system enable")],
    ),
    (&["settings"], &[("to show the settings", "djdns config show")]),
    (&["info", "doctor"], &[STATUS]),
    (&["console", "ui", "gui"], &[CONSOLE_TIP]),
    (&["version"], &[("to print the version", "djdns --version")]),
];

/// The guessed subcommands of some commands, with their tips. A row without words is for any other word.
pub const SUBCOMMAND_GUESSES: &[(&str, &[&str], &[CommandTip])] = &[
    ("propose", &["set"], &[("to set a record", "djdns set NAME TYPE DATA --page PAGE")]),
    ("propose", &["add"], &[("to add a record", "djdns add NAME TYPE DATA --page PAGE")]),
    ("propose", &["delete"], &[("to delete a name", "djdns delete NAME --page PAGE")]),
    ("propose", &["apply", "import"], &[IMPORT_TIP]),
    ("page", &["import"], &[IMPORT_TIP, ("to import a bundle", "djdns page carry FILE")]),
    ("page", &["leave"], &[LEAVE_TIP, LEAVE_PAGE_TIP]),
    ("names", &["list", "ls"], &[RECORDS_TIP]),
    (
        "request",
        &["approve", "accept"],
        &[("to approve a request", "djdns requests PAGE ID --approve")],
    ),
    (
        "request",
        &["refuse", "reject"],
        &[("to refuse a request", "djdns requests PAGE ID --refuse --reason TEXT")],
    ),
    ("request", &[], &[("to request a record", "djdns request PAGE set NAME TYPE DATA")]),
];

/// The guessed options of some commands, with their tips. clap would advise to pass such an option as a value.
pub const OPTION_GUESSES: &[(&[&str], &str, &[CommandTip])] = &[(
    &["proposals"],
    "--mine",
    &[("to see your latest proposal", "djdns undo --dry-run"), STATUS],
)];

/// Adds the tips to the error about an unknown command or option, if it is a known guess. `command` is the whole program.
pub(super) fn add_tips(
    mut error: clap::Error,
    command: Command,
    arguments: &[OsString],
) -> clap::Error {
    let tips = match error.kind() {
        ErrorKind::InvalidSubcommand => command_tips(command.clone(), arguments),
        ErrorKind::UnknownArgument => option_tips(&error, arguments),
        _ => return error,
    };
    // After a command, a similar spelling may still be what the user means.
    if tips.is_some() {
        error.remove(ContextKind::SuggestedSubcommand);
    }
    let Some(tips) = tips.or_else(|| subcommand_tips(command, arguments)) else { return error };

    let lines = tips.iter().map(|tip| StyledStr::from(format_tip(tip)));
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(lines.collect()));
    error
}

/// The first tip for a word after a command, if it is a known guess.
pub(super) fn find_subcommand_tip(command: &str, word: &str) -> Option<String> {
    find_subcommand_guess(command, |words| words.contains(&word))?.first().map(format_tip)
}

fn format_tip((purpose, command): &CommandTip) -> String {
    format!("{purpose}: `{command}`")
}

fn find_subcommand_guess(
    command: &str,
    is_match: impl Fn(&[&str]) -> bool,
) -> Option<&'static [CommandTip]> {
    let mut guesses = SUBCOMMAND_GUESSES.iter();
    guesses.find(|(name, words, _)| *name == command && is_match(words)).map(|(.., tips)| *tips)
}

fn subcommand_tips(program: Command, arguments: &[OsString]) -> Option<&'static [CommandTip]> {
    let mut lenient = program.mut_subcommands(|command| {
        let has_guesses = find_subcommand_guess(command.get_name(), |_| true).is_some();
        if has_guesses { command.allow_external_subcommands(true) } else { command }
    });
    let matches = lenient.try_get_matches_from_mut(arguments).ok()?;
    let (command, matches) = matches.subcommand()?;
    let word = matches.subcommand_name()?;
    if lenient.find_subcommand(command)?.find_subcommand(word).is_some() {
        return None;
    }

    // In `request approve ID`, the word stands in the place of the page.
    let page = matches.try_get_one::<String>("page").ok().flatten();
    let find = |word: &str| find_subcommand_guess(command, |words| words.contains(&word));
    find(word)
        .or_else(|| find(page?))
        .or_else(|| find_subcommand_guess(command, |words| words.is_empty()))
}

fn command_tips(command: Command, arguments: &[OsString]) -> Option<&'static [CommandTip]> {
    let word = find_unknown_command(command, arguments)?.to_ascii_lowercase();
    let (_, tips) =
        TIPS_BY_GUESSED_WORD.iter().find(|(words, _)| words.contains(&word.as_str()))?;
    Some(tips)
}

fn option_tips(error: &clap::Error, arguments: &[OsString]) -> Option<&'static [CommandTip]> {
    let ContextValue::String(unknown) = error.get(ContextKind::InvalidArg)? else { return None };
    let word = arguments.get(1)?.to_str()?;

    let mut guesses = OPTION_GUESSES.iter();
    let (.., tips) =
        guesses.find(|(words, option, _)| words.contains(&word) && option == unknown)?;
    Some(tips)
}

/// The word in the place of the command, or after `help`. The error does not say at which level its unknown word stands.
fn find_unknown_command(command: Command, arguments: &[OsString]) -> Option<String> {
    let lenient = command.allow_external_subcommands(true).disable_help_subcommand(true);
    let matches = lenient.try_get_matches_from(arguments).ok()?;

    match matches.subcommand()? {
        ("help", rest) => Some(rest.get_raw("")?.next()?.to_str()?.to_owned()),
        (word, _) => Some(word.to_owned()),
    }
}
