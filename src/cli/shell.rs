//! `djdns completions` and `djdns man`: generated from the command definitions.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::json::contract::prints_no_json;
use clap::{Args, Command, builder::Resettable};
use clap_complete::{Shell, env::Shells};
use djdns_client::{ClientError, Result};
use djdns_os::pending_file;

use super::{build_command, complete, context::CommandContext, output};

/// Print the completion script for a shell.
///
/// Save it where your shell looks for completions, and start a new shell. It completes commands, options, your pages with
/// their names and members, and the ids of open proposals.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns completions bash > djdns.bash && . ./djdns.bash")]
#[command(add = prints_no_json("the script"))]
pub(crate) struct CompletionsCommand {
    /// The shell
    shell: Shell,
}

/// Print the manual page, or write a manual page for each command.
///
/// Manual pages are in roff, for `man -l` and for packages.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns man | man -l -\n  djdns man --dir ~/.local/share/man/man1"
)]
#[command(add = prints_no_json("the manual page"))]
pub(crate) struct ManCommand {
    /// Write djdns.1, djdns-page.1 and so on into this directory. This replaces only manual pages of djdns
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

impl CompletionsCommand {
    pub(crate) fn run(self, _: &mut CommandContext) -> Result<()> {
        let mut text = Vec::new();
        let shells = Shells::builtins();
        let name = self.shell.to_string();
        let shell = shells
            .completer(&name)
            .ok_or_else(|| ClientError::invalid(format!("there is no completion for {name}")))?;
        let written = shell.write_registration(
            complete::COMPLETION_ENV_VAR,
            "djdns",
            "djdns",
            "djdns",
            &mut text,
        );
        written.map_err(|error| {
            ClientError::refused(format!("cannot make the completion script: {error}"))
        })?;
        output::print_bytes(&text)
    }
}

impl ManCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(dir) = self.dir {
            let written = std::fs::create_dir_all(&dir);
            let mut command = build_command(context.feature_list()).disable_help_subcommand(true);
            command.build();
            let written = written.and_then(|()| write_man_pages(command, "djdns".to_owned(), &dir));
            return written.map_err(|error| ClientError::from_file_error("written", &dir, &error));
        }
        let mut text = Vec::new();
        let rendered =
            clap_mangen::Man::new(build_command(context.feature_list())).render(&mut text);
        rendered.map_err(|error| {
            ClientError::refused(format!("cannot make the manual page: {error}"))
        })?;
        output::print_bytes(&text)
    }
}

/// Writes a manual page for a command and for each of its subcommands.
///
/// `typed` has the arguments of the commands above, such as `djdns propose <PAGE>`, which `clap_mangen`
/// omits.
fn write_man_pages(command: Command, typed: String, dir: &Path) -> io::Result<()> {
    let above = command
        .get_positionals()
        .map(|argument| argument.get_value_names().unwrap_or_default().join(" "))
        .fold(typed.clone(), |above, name| format!("{above} <{name}>"));
    for below in command.get_subcommands().filter(|below| !below.is_hide_set()) {
        write_man_pages(below.clone(), format!("{above} {}", below.get_name()), dir)?;
    }
    // The usage line in the help of a command has no options, so it is replaced.
    let command = command.bin_name(typed).override_usage(Resettable::Reset);
    let page = clap_mangen::Man::new(command);
    let mut text = Vec::new();
    page.render(&mut text)?;

    // A rotated log or a backup may be named `djdns.1` too.
    let is_page = |text: &str| text.lines().take(5).any(|line| line.starts_with(".TH djdns"));
    pending_file::write_generated(&dir.join(page.get_filename()), &text, &is_page)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manual_page_has_all_arguments() {
        let dir = tempfile::tempdir().unwrap();
        let mut command =
            build_command(djdns_base::features::FeatureList::EMPTY).disable_help_subcommand(true);
        command.build();
        write_man_pages(command, "djdns".to_owned(), dir.path()).unwrap();
        let check = |page: &str, begin: &str, end: &str| {
            let text = std::fs::read_to_string(dir.path().join(page)).unwrap();
            let synopsis = text.split(".SH SYNOPSIS\n").nth(1).unwrap().lines().next().unwrap();
            let plain = ["\\fB", "\\fI", "\\fR"]
                .iter()
                .fold(synopsis.to_owned(), |text, font| text.replace(font, ""));
            assert!(plain.starts_with(begin) && plain.trim_end().ends_with(end), "{page}: {plain}");
        };
        check("djdns.1", "djdns [", "<subcommands>");
        check("djdns-page-show.1", "djdns page show [", "<PAGE>");
        check("djdns-propose.1", "djdns propose [", "<PAGE> [subcommands]");
        check("djdns-set.1", "djdns set [", "<NAME> <VALUE>");
        check("djdns-propose-link.1", "djdns propose <PAGE> link [", "<LABEL> <PAGE\\-ID>");
        check(
            "djdns-propose-participant-power.1",
            "djdns propose <PAGE> participant power [",
            "<KEY=POWER>",
        );
    }
}
