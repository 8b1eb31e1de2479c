//! Tests of the lists of commands in the help.

use clap::Command;
use djdns_cli::{
    build_command,
    help::{COMMAND_GROUPS, SHORT_HELP_COMMANDS, commands_in_group, with_short_help},
};

use crate::FEATURES;

#[test]
fn every_command_is_in_one_group() {
    let command = build_command(FEATURES);
    let visible = command.get_subcommands().filter(|command| !command.is_hide_set());
    let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
    let mut listed: Vec<&str> = COMMAND_GROUPS
        .iter()
        .flat_map(|group| commands_in_group(FEATURES, &command, group))
        .map(Command::get_name)
        .collect();
    visible.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, visible);
}

#[test]
fn the_help_fits_on_one_screen() {
    let help =
        with_short_help(build_command(FEATURES)).term_width(80).render_long_help().to_string();
    // A terminal of 24 lines shows 23 and the prompt.
    assert!(help.lines().count() <= 23, "{help}");
    assert_eq!(
        help.lines().filter(|line| line.starts_with("  ")).count(),
        SHORT_HELP_COMMANDS.len(),
        "{help}"
    );
    assert!(help.lines().all(|line| line.chars().count() <= 80), "{help}");
}
