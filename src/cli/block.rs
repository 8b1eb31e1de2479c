//! `djdns block`: blocks and allows names, manages blocklists, and pauses blocking.

use std::time::Duration;

use clap::{Args, Subcommand};
use djdns_api::{
    block::{BlockChange, BlockError, BlockList, Blocking},
    limits::BLOCK_PAUSE_DEFAULT,
    text::{block::describe_pause, display_domain},
};
use djdns_base::time::Timestamp;
use djdns_client::{Client, Result, block::parse_block_name};
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::parse_duration,
    context::CommandContext,
    json::contract::prints,
    output,
    table::{TextTable, number_cell, text_cell},
};

/// Block names and blocklists, allow a name, or pause blocking.
///
/// Nothing is blocked by default. `djdns block NAME` is short for `djdns block add NAME`, and `djdns block` for `djdns block list`.
/// Your choices are saved below [block] in the configuration, and a running daemon applies them at once.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns block ads.example\n  djdns block https://lists.example/hosts.txt\n  djdns block allow shop.example\n  djdns block pause 10m"
)]
#[command(add = prints::<Blocking>().or::<Vec<BlockChange>>("with an entry"))]
pub(crate) struct BlockCommand {
    /// A name to block, or the file or URL of a blocklist
    #[arg(value_name = "ENTRY")]
    entries: Vec<String>,
    #[command(subcommand)]
    action: Option<BlockSubcommand>,
}

#[derive(Subcommand)]
enum BlockSubcommand {
    /// Block a name and the names below it, or add a blocklist.
    ///
    /// A list is a file or a URL, in the format of hosts files, plain domains, Adblock, dnsmasq, Unbound or RPZ. It is added only
    /// if it can be used. Without a daemon, a URL is not checked, and is fetched at the next start. The daemon checks each URL
    /// daily, and each file hourly.
    ///
    /// A word with a slash is a file or a URL. End a name with a dot if it could be a file, as in `zip.` or `ads.ourclub.`.
    #[command(
        after_help = "EXAMPLE\n  djdns block add ads.example\n  djdns block add ./hosts.txt\n  djdns block add https://lists.example/hosts.txt"
    )]
    #[command(add = prints::<Vec<BlockChange>>())]
    Add {
        /// A name, a file or a URL
        #[arg(required = true, value_name = "ENTRY")]
        entries: Vec<String>,
    },
    /// Remove a block, an exception or a blocklist.
    ///
    /// It also removes an override with the address 0.0.0.0. To unblock a name of a list, use `djdns block allow`.
    #[command(
        after_help = "EXAMPLE\n  djdns block remove ads.example\n  djdns block remove https://lists.example/hosts.txt"
    )]
    #[command(add = prints::<Vec<BlockChange>>())]
    Remove {
        /// A name, a file or a URL, as `djdns block list` shows it
        #[arg(required = true, value_name = "ENTRY")]
        entries: Vec<String>,
    },
    /// Allow a name and the names below it, whatever the lists say.
    ///
    /// It replaces your own block of the same name. Your blocks of names below it stay in force.
    #[command(after_help = "EXAMPLE\n  djdns block allow shop.example")]
    #[command(add = prints::<Vec<BlockChange>>())]
    Allow {
        /// The name
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
    /// Show your blocks, exceptions and blocklists.
    #[command(after_help = "EXAMPLE\n  djdns block list")]
    #[command(add = prints::<Blocking>())]
    List,
    /// Update all blocklists now.
    ///
    /// A list that fails keeps its earlier version, and the exit code is 1.
    #[command(after_help = "EXAMPLE\n  djdns block update")]
    #[command(add = prints::<Vec<BlockList>>())]
    Update,
    /// Block nothing for a while.
    ///
    /// The pause ends by itself, and lasts through a restart. A device may keep an earlier answer for some seconds.
    #[command(after_help = "EXAMPLE\n  djdns block pause\n  djdns block pause 1h")]
    #[command(add = prints::<BlockPauseJson>())]
    Pause {
        /// How long the pause lasts, such as 90s, 10m or 2h. At most 7d [default: 5m]
        #[arg(value_name = "DURATION", value_parser = parse_duration)]
        duration: Option<Duration>,
    },
    /// End a pause now.
    #[command(after_help = "EXAMPLE\n  djdns block resume")]
    #[command(add = prints::<BlockPauseJson>())]
    Resume,
}

/// The state of the pause.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BlockPauseJson {
    /// When the pause ends, if blocking is paused.
    paused_until: Option<Timestamp>,
}

impl BlockCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if !self.entries.is_empty() {
            return change_each(context, &self.entries, Client::add_block);
        }
        match self.action.unwrap_or(BlockSubcommand::List) {
            BlockSubcommand::Add { entries } => change_each(context, &entries, Client::add_block),
            BlockSubcommand::Remove { entries } => {
                change_each(context, &entries, Client::remove_block)
            }
            BlockSubcommand::Allow { names } => change_each(context, &names, |client, name| {
                client.allow_name(&parse_block_name(name)?)
            }),
            BlockSubcommand::List => list(context),
            BlockSubcommand::Update => update(context),
            BlockSubcommand::Pause { duration } => {
                let until = context.pause_blocking(duration.unwrap_or(BLOCK_PAUSE_DEFAULT))?;
                print_pause(context, Some(until), &describe_pause(until))
            }
            BlockSubcommand::Resume => {
                let was_paused = context.resume_blocking()?;
                let text =
                    if was_paused { "blocking is resumed" } else { "blocking is not paused" };
                print_pause(context, None, text)
            }
        }
    }
}

/// Stops at the first entry that fails. The earlier entries stay changed.
fn change_each(
    context: &mut CommandContext,
    entries: &[String],
    change: fn(&mut Client, &str) -> Result<BlockChange>,
) -> Result<()> {
    let mut changes = Vec::new();
    for entry in entries {
        let done = change(context, entry)?;
        if !context.json {
            output::print(&format!("{}\n", output::sanitize(&done.to_string())))?;
        }
        changes.push(done);
    }
    if context.json { output::print_json(&changes) } else { Ok(()) }
}

fn list(context: &mut CommandContext) -> Result<()> {
    let blocking = context.blocking()?;
    if context.json {
        return output::print_json(&blocking);
    }

    let mut names = TextTable::new(["NAME", "STATE"]);
    for (group, state) in [
        (&blocking.names, "blocked, with the names below it"),
        (&blocking.overrides, "blocked in [overrides]"),
        (&blocking.allowed, "allowed, with the names below it"),
    ] {
        for name in group {
            names.add_row([text_cell(display_domain(name)), text_cell(state)]);
        }
    }

    let mut parts = vec![render_lists(context, &blocking.lists), names.render(context.style)];
    parts.retain(|part| !part.is_empty());
    if parts.is_empty() {
        parts.push("nothing is blocked. `djdns block add` takes a name, a file or a URL\n".into());
    } else if !blocking.daemon {
        parts.push("no daemon is running, so nothing is blocked at the moment\n".to_owned());
    }
    parts.extend(blocking.paused_until.map(|until| describe_pause(until) + "\n"));
    context.print_paged(&parts.join("\n"))
}

fn update(context: &mut CommandContext) -> Result<()> {
    let lists = context.update_block_lists()?;
    if context.json {
        output::print_json(&lists)?;
    } else if lists.is_empty() {
        output::print("there are no blocklists\n")?;
    } else {
        output::print(&render_lists(context, &lists))?;
    }

    match lists.iter().filter(|list| list.fault.is_some()).count() {
        0 => Ok(()),
        failed => Err(BlockError::NotUpdated { failed }.into()),
    }
}

fn render_lists(context: &CommandContext, lists: &[BlockList]) -> String {
    let now = clock::wall_clock_now();
    let mut table = TextTable::new(["LIST", "ID", "NAMES", "EXCEPTIONS", "NOT APPLIED", "UPDATED"]);
    for list in lists {
        let counts = list.counts.map(|all| [all.names, all.exceptions, all.unapplied_lines]);
        let [names, exceptions, unapplied] = match counts {
            Some(counts) => counts.map(number_cell),
            None => ["-"; 3].map(number_cell),
        };
        let updated = list.updated.map_or("-".to_owned(), |time| time.format_ago(now));
        let (source, id) = (text_cell(&list.source), text_cell(&list.id));
        table.add_row([source, id, names, exceptions, unapplied, text_cell(updated)]);
    }

    // Only the id tells URLs apart that differ in their hidden parts.
    let is_ambiguous = |list: &BlockList| {
        lists.iter().any(|other| other.source == list.source && other.id != list.id)
    };
    if !context.details && !lists.iter().any(is_ambiguous) {
        table.remove_column("ID");
    }

    let faults = lists.iter().map(|list| {
        list.fault.as_ref().map_or_default(|fault| {
            let hint = fault.hint().map_or_default(|hint| format!("  {hint}\n"));
            format!("  the last update failed: {}\n{hint}", output::sanitize(&fault.to_string()))
        })
    });
    table.render_with_row_details(faults, context.style)
}

fn print_pause(context: &CommandContext, until: Option<Timestamp>, text: &str) -> Result<()> {
    if context.json {
        return output::print_json(&BlockPauseJson { paused_until: until });
    }
    output::print(&format!("{text}\n"))
}
