//! The list of commands in `djdns --help`, and the list of all commands.

use std::fmt::Write;

use crate::json::contract::ContractJson;
use crate::json::contract::prints;
use clap::{Command, builder::StyledStr};
use djdns_base::features::FeatureList;
use djdns_client::Result;

use super::hooks;
use crate::context::CommandContext;

/// Stands for the commands that features put into the group.
const FEATURES_PLACEHOLDER: &str = "";

/// The groups in order, with their commands.
pub const COMMAND_GROUPS: [(&str, &[&str]); 8] = [
    ("Start here", &["found", "join", "invite", "admit", "open", "serve"]),
    ("Every day", &["status", "names", "set", "add", "delete", "inbox", "vote", "undo", "people"]),
    (
        "Pages and people",
        &[
            "propose",
            "proposals",
            "retry",
            "watch",
            "page",
            "name",
            "key",
            "machines",
            "host",
            "unhost",
            "delegate",
            "request",
            "requests",
            "resolve",
            "explain",
            "audit",
            "attestations",
        ],
    ),
    ("Sites and services", &[FEATURES_PLACEHOLDER]),
    ("Music and agents", &[FEATURES_PLACEHOLDER, "mcp"]),
    ("Peers", &["peers", "connect", "beacon"]),
    (
        "This machine",
        &[
            FEATURES_PLACEHOLDER,
            "autostart",
            "menu",
            "config",
            "block",
            "backup",
            "restore",
            "repair",
            "logs",
            "queries",
            "stats",
            "cache",
            "portal",
            "clock",
            "uninstall",
        ],
    ),
    ("Tools", &["commands", "completions", "man", "demo", "simulate"]),
];

/// The commands of a group, in order.
pub fn commands_in_group<'a>(
    features: FeatureList,
    command: &'a Command,
    (title, names): &(&str, &[&str]),
) -> Vec<&'a Command> {
    let sets = hooks::features(features).filter_map(hooks::CliFeature::commands);
    let of_features: Vec<_> =
        sets.flat_map(|set| set.groups).filter(|(group, _)| group == title).collect();
    let mut all = Vec::new();
    for name in *names {
        if *name == FEATURES_PLACEHOLDER {
            all.extend(of_features.iter().map(|(_, variant)| *variant));
        } else {
            all.push(name);
        }
    }
    // The variant `TwoWords` is the command `two-words`.
    let find = |name: &str| {
        command
            .get_subcommands()
            .find(|found| found.get_name().replace('-', "").eq_ignore_ascii_case(name))
    };
    all.into_iter().filter_map(find).collect()
}

/// The commands of `djdns --help`. With the other lines they fill a terminal of 24 lines.
pub const SHORT_HELP_COMMANDS: [&str; 19] = [
    "serve", "system", "found", "invite", "join", "status", "open", "names", "set", "delete",
    "resolve", "site", "share", "inbox", "vote", "delegate", "people", "machines", "config",
];

/// List all commands, the global options and the exit codes.
///
/// With --json, it lists the JSON Schema of what each command prints.
#[derive(clap::Args)]
#[command(after_help = "EXAMPLE\n  djdns commands")]
#[command(add = prints::<ContractJson>())]
pub(crate) struct ListCommandsCommand {}

impl ListCommandsCommand {
    #[expect(clippy::unused_self, reason = "all commands run in the same way")]
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let command = super::build_command(context.feature_list());
        if context.json {
            return crate::output::print_json(&crate::json::contract::describe_commands(&command));
        }
        let help = with_grouped_help(context.feature_list(), command).render_help();
        context.print_paged(&help.to_string())
    }
}

/// Reduces the top-level help to [`SHORT_HELP_COMMANDS`].
pub fn with_short_help(command: Command) -> Command {
    let literal = command.get_styles().get_literal();
    let mut template = StyledStr::from("{about}\n{usage-heading} {usage}\n\n");
    for found in SHORT_HELP_COMMANDS.iter().filter_map(|name| command.find_subcommand(name)) {
        let about = found.get_about().cloned().unwrap_or_default();
        // Writing to a string cannot fail.
        let _ = writeln!(template, "  {literal}{:8}{literal:#}  {about}", found.get_name());
    }
    template.push_str(
        "More: `djdns COMMAND --help`, and `djdns commands` for all commands and options",
    );
    command.long_about(None).help_template(template)
}

/// Replaces the flat list of commands in the top-level help with [`COMMAND_GROUPS`].
fn with_grouped_help(features: FeatureList, command: Command) -> Command {
    let styles = command.get_styles();
    let header = styles.get_header();
    let literal = styles.get_literal();
    let width = command.get_subcommands().map(|found| found.get_name().len()).max().unwrap_or(0);
    let mut template = StyledStr::new();
    // Writing to a string cannot fail.
    let _ = write!(template, "{{about-with-newline}}\n{{usage-heading}} {{usage}}\n");
    for group @ (title, _) in &COMMAND_GROUPS {
        let _ = writeln!(template, "\n{header}{title}:{header:#}");
        for found in commands_in_group(features, &command, group) {
            let name = found.get_name();
            let about = found.get_about().cloned().unwrap_or_default();
            let _ = writeln!(template, "  {literal}{name:width$}{literal:#}  {about}");
        }
    }
    let _ = write!(template, "\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    command.long_about(None).help_template(template)
}
