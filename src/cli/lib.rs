//! The command line: arguments, help, tables, JSON output and exit codes.
//!
//! It decides nothing about pages, and sends no call itself. Features add their own commands.
//!
//! Scripts may rely on the names of commands, on JSON fields and on exit codes: 0 done; 1 refused or
//! failed, with the reason on standard error; 2 usage; 3 not found; 4 not reachable; 5 differs. Each command has
//! a file of its name. A command parses its arguments, calls [`djdns_client`], and prints the result.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{ffi::OsString, io::Write, path::PathBuf, process::ExitCode};

use clap::{ArgAction, ArgMatches, Args, CommandFactory, FromArgMatches, Parser};
use clap_complete::CompleteEnv;
use djdns_api::text::truncate_with_length;
use djdns_base::{features::FeatureList, util::message::Message};
use djdns_client::{ClientError, ErrorKind};
use djdns_config::directories::DEFAULT_PATHS;
use djdns_daemon::log_buffer::LogBuffer;

use self::hooks::FeatureCommand;
use crate::context::CommandEnum as _;

mod admit;
mod anchor;
pub mod args;
mod attestations;
mod audit;
mod autostart;
mod backup;
mod beacon;
mod beginning;
mod block;
mod cache;
mod clock;
mod complete;
mod config;
mod connect;
pub mod context;
mod default_club;
mod demo;
mod explain;
mod found;
pub mod guesses;
pub mod help;
pub mod hooks;
mod inbox;
pub mod input;
mod join;
pub mod json;
mod key;
mod limits;
mod local_names;
mod logs;
mod machines;
mod mcp;
mod members;
mod menu;
mod name;
mod names;
mod open;
pub mod out;
pub mod output;
mod page;
#[cfg(test)]
#[path = "../../tests/support/pasted_forms.rs"]
mod pasted_forms;
mod peers;
mod people;
mod portal;
mod presence;
mod proposals;
pub mod propose;
pub mod qr;
mod queries;
mod repair;
mod request;
mod requests;
mod resolve;
mod restore;
mod retry;
mod rule_rows;
mod seats;
pub mod secret_output;
mod sentences;
mod serve;
mod set;
mod shell;
mod simulate;
mod stats;
mod status;
mod subpage;
pub mod table;
mod terminal;
mod unchanged;
mod undo;
mod uninstall;
mod vote;
mod watch;
mod welcome;
mod wrap;
mod zone;

use context::CommandContext;
use json::contract::FailureJson;
use output::TerminalStyle;

/// A DNS server for names that people decide by vote.
///
/// Names come from signed pages. A page is one DNS zone: its members propose changes and vote on
/// them. A change with enough votes is served immediately. It is final when the page is sealed, which
/// means that the members' nodes have signed the new state. Commands talk to the running daemon. If
/// no daemon runs, they work on the data directory directly.
#[derive(Parser)]
#[command(name = "djdns", version, arg_required_else_help = true, after_help = HELP_EXAMPLE)]
pub struct Cli {
    #[command(flatten)]
    pub global: GlobalOptions,
    #[command(subcommand)]
    command: Command,
}

impl Cli {
    /// Reads what the parser of [`build_command`] has matched.
    pub fn from_matches(
        features: FeatureList,
        matches: &mut ArgMatches,
    ) -> Result<Cli, clap::Error> {
        let Some(command) = FeatureCommand::find(features, matches) else {
            return Cli::from_arg_matches_mut(matches);
        };
        Ok(Cli {
            global: GlobalOptions::from_arg_matches(matches)?,
            command: Command::Feature(command),
        })
    }
}

const HELP_EXAMPLE: &str = "\
EXAMPLE
  djdns serve --dns 127.0.0.1:5300
  djdns resolve brickwindows.ff.ct A --trace

Exit codes: 0 done; 1 refused or failed; 2 usage; 3 not found; 4 not reachable; 5 differs (--exit-code).";

/// Options that every command takes, before or after its name.
#[derive(Args, Clone, Default)]
pub struct GlobalOptions {
    #[arg(help = format!("Data directory, with all pages [default: $DJDNS_DATA_DIR, the configuration, or {}]", DEFAULT_PATHS.data))]
    #[arg(long, global = true, value_name = "D", help_heading = "Global options")]
    pub data_dir: Option<PathBuf>,
    #[arg(help = format!("Configuration file [default: {} or {}, if it exists]", DEFAULT_PATHS.own_file, DEFAULT_PATHS.system_file))]
    #[arg(long, global = true, value_name = "F", help_heading = "Global options")]
    config: Option<PathBuf>,
    /// Print the result or the failure as one JSON value with stable field names; times are seconds since 1970 (UTC)
    #[arg(long, global = true, help_heading = "Global options")]
    pub json: bool,
    /// Also show keys, ids, records and vote power
    #[arg(long, global = true, help_heading = "Global options")]
    details: bool,
    /// Log more to standard error. Give it twice to log everything
    #[arg(short, long, global = true, action = ArgAction::Count, help_heading = "Global options")]
    verbose: u8,
    /// Write only errors to standard error
    #[arg(short, long, global = true, conflicts_with = "verbose", help_heading = "Global options")]
    quiet: bool,
}

commands! {
    enum Command {
        Found(found::FoundCommand),
        Admit(admit::AdmitCommand),
        Invite(people::InviteCommand),
        People(people::PeopleCommand),
        Names(names::NamesCommand),
        Set(set::SetCommand),
        Add(set::AddCommand),
        Delete(set::DeleteCommand),
        Commands(help::ListCommandsCommand),
        Retry(retry::RetryCommand),
        Serve(serve::ServeCommand),
        Resolve(resolve::ResolveCommand),
        Explain(explain::ExplainCommand),
        Attestations(attestations::AttestationsCommand),
        Status(status::StatusCommand),
        Stats(stats::StatsCommand),
        Peers(peers::PeersCommand),
        Connect(connect::ConnectCommand),
        Open(open::OpenCommand),
        Mcp(mcp::McpCommand),
        Logs(logs::LogsCommand),
        Queries(queries::QueriesCommand),
        Block(block::BlockCommand),
        Cache(cache::CacheCommand),
        Portal(portal::PortalCommand),
        Join(join::JoinCommand),
        Key(key::KeyCommand),
        Page(page::PageArgs),
        Propose(propose::ProposeCommand),
        Proposals(proposals::ProposalsCommand),
        Vote(vote::VoteCommand),
        Undo(undo::UndoCommand),
        Machines(machines::MachinesCommand),
        Host(presence::HostCommand),
        Unhost(presence::UnhostCommand),
        Delegate(presence::DelegateCommand),
        Audit(audit::AuditCommand),
        Inbox(inbox::InboxCommand),
        Watch(watch::WatchCommand),
        Request(request::RequestCommand),
        Requests(requests::RequestsCommand),
        Name(name::NameCommand),
        #[command(skip)]
        Feature(FeatureCommand),
        Beacon(beacon::BeaconCommand),
        Config(config::ConfigCommand),
        Clock(clock::ClockCommand),
        Autostart(autostart::AutostartCommand),
        Menu(menu::MenuCommand),
        Backup(backup::BackupCommand),
        Restore(restore::RestoreCommand),
        Repair(repair::RepairCommand),
        Uninstall(uninstall::UninstallCommand),
        Demo(demo::DemoCommand),
        Simulate(simulate::SimulateCommand),
        Completions(shell::CompletionsCommand),
        Man(shell::ManCommand),
    }
}

/// The parser of the command line, with the commands of the core and of these features.
pub fn build_command(features: FeatureList) -> clap::Command {
    let mut command = Cli::command();
    for feature in hooks::features(features) {
        if let Some(set) = feature.commands() {
            command = (set.add_to)(command);
        }
        if let Some(set) = feature.name_commands() {
            command = command.mut_subcommands(|below| {
                if below.get_name() == hooks::NAME_COMMAND { (set.add_to)(below) } else { below }
            });
        }
    }
    command
}

/// Runs the program with the process's own arguments.
pub fn main(features: FeatureList) -> ExitCode {
    djdns_os::descriptors::keep_sockets_from_children();
    djdns_os::process::with_main_stack(move || start(features))
}

fn start(features: FeatureList) -> ExitCode {
    // If a shell requests completions, this prints them and exits.
    CompleteEnv::with_factory(|| complete::with_candidates(features, build_command(features)))
        .var(complete::COMPLETION_ENV_VAR)
        .complete();
    let arguments: Vec<OsString> = std::env::args_os().collect();
    if arguments.len() != 1 {
        return run(features, arguments);
    }
    if djdns_os::terminal::closes_with_process() {
        return open_after_double_click(features);
    }
    let global = GlobalOptions { quiet: true, ..GlobalOptions::default() };
    welcome::print_next_steps(&mut CommandContext::new(
        features,
        &global,
        "djdns",
        LogBuffer::default(),
    ));
    // As for any other missing argument.
    ExitCode::from(2)
}

/// Opens the console, and keeps the window open after an error.
fn open_after_double_click(features: FeatureList) -> ExitCode {
    let code = run(features, vec!["djdns".into(), "open".into()]);
    if code != ExitCode::SUCCESS {
        // Without a reply the window closes too.
        let _ = terminal::prompt("Press Enter to close this window");
    }
    code
}

fn run(features: FeatureList, arguments: Vec<OsString>) -> ExitCode {
    let has_yes = arguments.iter().any(|argument| argument == "--yes");
    let has_json = arguments.iter().take_while(|word| *word != "--").any(|word| word == "--json");
    let (cli, name) = match parse_arguments(features, arguments) {
        Ok(parsed) => parsed,
        Err(error) => {
            print_usage(&error);
            if has_json && error.use_stderr() {
                // clap puts a blank line between the error and its help.
                let text = error.to_string();
                let text = text.trim_start_matches("error: ").trim_end();
                let (fact, help) = text.split_once("\n\n").unwrap_or((text, ""));
                let message = Message::new(fact).cause(help).joined("\n\n");
                output::print_json_failure(&FailureJson::from(&ClientError::invalid(message)));
            }
            return ExitCode::from(error.exit_code() as u8);
        }
    };
    // Only a daemon lives long enough for `djdns logs`.
    let recent = LogBuffer::default();
    let kept = matches!(cli.command, Command::Serve(_)).then(|| recent.clone());
    output::log_to_stderr(cli.global.verbose, cli.global.quiet, kept);
    if let Err(error) = djdns_os::signals::survive_file_size_limit() {
        tracing::warn!(%error, "djdns will be killed if it writes a file larger than the limit of `ulimit -f`");
    }
    if cli.global.json {
        output::collect_json_warnings();
    }
    let mut context = CommandContext::new(features, &cli.global, &name, recent);
    if matches!(cli.command, Command::Status(_)) {
        context.keep_settings();
    }
    let is_forbidden = matches!(&cli.command, Command::Feature(command) if hooks::features(features).any(|feature| feature.forbids_side_jobs(command.name())));
    let merges = !is_forbidden
        && !matches!(
            cli.command,
            Command::Mcp(_) | Command::Menu(_) | Command::Portal(_) | Command::Serve(_)
        );
    let reminds = merges
        && !cli.global.quiet
        && !matches!(cli.command, Command::Inbox(_) | Command::Status(_));
    let is_everyday = reminds || matches!(cli.command, Command::Inbox(_) | Command::Status(_));
    // People vote many times in a row, and a vote changes no link before it is sealed.
    let checks_links = is_everyday && !matches!(cli.command, Command::Vote(_));
    // Other commands may choose a node themselves, so they finish an admission afterwards.
    if is_everyday && !reminds {
        members::finish_admissions(&mut context, false);
        machines::replace_lost_machines(&mut context);
    }
    // A script that waits for a removal polls `page show` until no proposal is open.
    if merges && !matches!(cli.command, Command::Page(_)) {
        people::grants::finish_removals(&mut context);
    }
    if is_everyday {
        key::recovery::finish_replacements(&mut context);
    }
    if merges {
        context.set_restart_offer(std::env::current_exe().ok());
    }
    // These commands go on for long, so their user has to hear of a failed step at once.
    if merges && !matches!(cli.command, Command::Inbox(_) | Command::Open(_) | Command::Watch(_)) {
        context.collect_omissions();
    }
    let result = cli.command.run(&mut context).inspect_err(|_| context.warn_of_omissions());
    if let Err(error) = result.and_then(|()| context.require_whole_job()) {
        if context.json && error.kind() != ErrorKind::Cancelled {
            output::print_json_failure(&FailureJson::from(&error));
        }
        return output::report_error(&error);
    }
    context.set_restart_offer(None);
    if is_everyday && !context.quiet {
        key::recovery::print_reminders(&mut context);
    }
    if merges {
        machines::merge_machine_settings(&mut context);
    }
    if reminds {
        members::finish_admissions(&mut context, true);
    }
    if checks_links {
        context.refresh_weak_link_seals(!has_yes);
    }
    if context.has_differences { ExitCode::from(5) } else { ExitCode::SUCCESS }
}

/// Returns the arguments, and the command's name for the lock of the data directory, which other commands report.
pub fn parse_arguments(
    features: FeatureList,
    arguments: Vec<OsString>,
) -> Result<(Cli, String), clap::Error> {
    let strict = || help::with_short_help(args::expand_paths(build_command(features)));
    let mut command = default_club::set_default_page(strict(), ".");
    let arguments = args::attach_texts(&command, args::escape_record_data(arguments.into_iter()));
    let mut matches = command
        .try_get_matches_from_mut(&arguments)
        .map_err(|error| guesses::add_tips(error, build_command(features), &arguments))?;

    if default_club::is_page_omitted(&matches) {
        let global = GlobalOptions { quiet: true, ..GlobalOptions::from_arg_matches(&matches)? };
        let mut context = CommandContext::new(features, &global, "djdns", LogBuffer::default());
        let page = match default_club::changes_page(&matches) {
            true => context.resolve_only_page(None),
            false => context.resolve_club(None),
        };
        command = match page {
            Ok(club) => default_club::set_default_page(strict(), club.leak()),
            Err(_) => strict(),
        };
        matches = command.try_get_matches_from_mut(&arguments)?;
    }

    let name = format!("djdns {}", matches.subcommand_name().unwrap_or_default());
    let cli =
        Cli::from_matches(features, &mut matches).map_err(|error| error.format(&mut command))?;
    Ok((cli, name))
}

/// Prints help, or an error of the command line. Long values are cut, and control characters replaced.
fn print_usage(error: &clap::Error) {
    let values = std::env::args_os().filter_map(|arg| arg.into_string().ok());
    // `--name=VALUE` is shown without the name.
    let values = values.map(|arg| match arg.split_once('=') {
        Some((name, value)) if name.starts_with('-') => value.to_owned(),
        _ => arg,
    });
    let values: Vec<String> = values.collect();
    let long: Vec<&String> =
        values.iter().filter(|value| value.chars().count() > ERROR_VALUE_CHARS_MAX).collect();
    let is_plain = values.iter().all(|value| output::sanitize(value) == *value);
    if !error.use_stderr() || long.is_empty() && is_plain {
        // Help goes to standard output, which a pager may have closed early: no error.
        let _ = print_fitted(error);
        return;
    }
    let cut = |text: String, value: &String| {
        text.replace(value.as_str(), &truncate_with_length(value.clone(), ERROR_VALUE_CHARS_MAX))
    };
    // As text it has neither colours nor the terminal codes of a value.
    let text = long.into_iter().fold(error.render().to_string(), cut);
    let _ = std::io::stderr().write_all(output::sanitize(&text).as_bytes());
}

/// clap wraps descriptions, but not usage lines, errors or our lists of commands.
fn print_fitted(error: &clap::Error) -> std::io::Result<()> {
    let style =
        if error.use_stderr() { TerminalStyle::for_stderr() } else { TerminalStyle::for_stdout() };
    match style.fit_help(&error.render()) {
        Some(text) if error.use_stderr() => std::io::stderr().write_all(text.as_bytes()),
        Some(text) => std::io::stdout().write_all(text.as_bytes()),
        None => error.print(),
    }
}

/// Characters of a wrong value that its error shows (choice: a line).
const ERROR_VALUE_CHARS_MAX: usize = 80;
