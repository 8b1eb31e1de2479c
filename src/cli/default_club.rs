//! Makes the user's only club the default page of commands.
//!
//! Finding that club needs the global options, so a command line without a page is parsed twice.
//!
//! For a command that only reads, or that finds its page by an id, the subpages of a club do not count as further clubs.

use clap::{Arg, ArgMatches, Command, parser::ValueSource};

const PAGE_ARGUMENT: &str = "page";

/// The commands that remove or replace a page are left out.
const COMMANDS: &[&[&str]] = &[
    &["admit"],
    &["attestations"],
    &["audit"],
    &["delegate"],
    &["host"],
    &["unhost"],
    &["proposals"],
    &["propose"],
    &["requests"],
    &["vote"],
    &["page", "export"],
    &["page", "history"],
    &["page", "invite"],
    &["page", "participants"],
    &["page", "show"],
    &["page", "successors"],
    &["track", "keep"],
];

/// The commands that change their page.
const CHANGING_COMMANDS: [&str; 5] = ["admit", "delegate", "host", "unhost", "propose"];

/// Whether the command must not guess among a club and its subpages.
pub(super) fn changes_page(matches: &ArgMatches) -> bool {
    matches.subcommand_name().is_some_and(|name| CHANGING_COMMANDS.contains(&name))
}

pub(super) fn set_default_page(command: Command, club: &'static str) -> Command {
    COMMANDS.iter().fold(command, |command, path| set_default_page_at(command, path, club))
}

fn set_default_page_at(command: Command, path: &[&str], club: &'static str) -> Command {
    // `mut_subcommand` and `mut_arg` would change the order.
    if let Some((name, rest)) = path.split_first() {
        return command.mut_subcommands(|found| {
            if found.get_name() == *name { set_default_page_at(found, rest, club) } else { found }
        });
    }

    command.mut_args(|argument: Arg| {
        if argument.get_id() != PAGE_ARGUMENT {
            return argument;
        }
        let help = format!(
            "{} [default: your only club]",
            argument.get_help().cloned().unwrap_or_default()
        );
        argument.required(false).default_value(club).hide_default_value(true).help(help)
    })
}

/// Whether the command line has left out the page.
pub(super) fn is_page_omitted(matches: &ArgMatches) -> bool {
    let is_default = matches.ids().any(|id| id == PAGE_ARGUMENT)
        && matches.value_source(PAGE_ARGUMENT) == Some(ValueSource::DefaultValue);
    is_default || matches.subcommand().is_some_and(|(_, below)| is_page_omitted(below))
}
