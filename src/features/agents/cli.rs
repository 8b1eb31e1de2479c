//! `djdns agent`: programs that act for people, their messages and their tasks.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, Subcommand};
use djdns_api::{
    draft::PageSelector,
    text::{shell_word::shell_quote, steps, truncate_with_length},
};
use djdns_base::{
    time::date,
    util::{
        message::{message, step},
        people::DisplayNames,
        plural::{format_count, singular_or_plural},
    },
};
use djdns_cli::{
    args,
    context::CommandContext,
    input,
    input::open_input,
    json::{
        contract::{prints, prints_no_json},
        proposals::ProposalJson,
    },
    out::{OutputDestination, OutputPlace},
    output,
    output::{TextColor, sanitize},
    propose,
    propose::ProposerArgs,
    table::{TextTable, number_cell, text_cell},
};
use djdns_client::{Client, ClientError, Result, input::InputLimit, propose::plan::EditPlan};
use djdns_os::stdio;
use schemars::JsonSchema;
use serde::Serialize;

use self::json::TaskJson;
use super::{
    Attachment,
    api::Agent,
    client::{
        AgentOffer, AgentOptions, AgentProgram,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        permissions::{AgentPermissions, PermissionChange},
        tasks::{Task, TaskInput, TaskOptions, TaskStatus},
    },
    limits::MESSAGE_TEXT_BYTES_MAX,
};
use crate::client::{
    list_agents,
    listing::propose_agent_record,
    messages::{clear_messages, list_messages},
    new_agent,
    permissions::send_policy_request,
    tasks::{
        cancel_task, clear_tasks, list_tasks, read_attachment, read_task, start_task,
        start_task_from_stream, wait_for_task,
    },
};

pub(crate) mod confine;
pub(crate) mod edit;
pub(crate) mod json;
pub(crate) mod permissions;

use permissions::PermissionArgs;

#[derive(Serialize, JsonSchema)]
pub(crate) struct RemovedJson {
    removed: usize,
}

/// Characters of a reason in the table of tasks (choice: a line).
const REASON_CHARS_MAX: usize = 80;

/// Run agents, and send them messages and tasks.
///
/// An agent is a key on this node, with a name in a page and optionally a program. Other nodes find it by name or
/// by capability, and send it messages and tasks that only the agent can read. While its node is offline, the
/// nodes that host its page store them.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns agent find cad.model")]
pub(crate) struct AgentCommand {
    #[command(subcommand)]
    what: AgentSubcommand,
}

#[derive(Subcommand)]
enum AgentSubcommand {
    /// Create an agent, and propose its name in a page.
    ///
    /// With --run, a program handles the agent's tasks. It reads the input from standard input, writes the result to
    /// standard output, and exits with status 0. Status 65 means that it needs a different input, and its output says
    /// why.
    ///
    /// The agent works for the members of its page, or without a page for this machine. --only-from changes that.
    ///
    /// Each task is confined: it reads the system and the program's file, writes only its own temporary folder, and has no
    /// network. --allow-read, --allow-write, --network and --allow-port give it more, but never the keys or data of djdns. Only
    /// Linux with Landlock and seccomp can confine tasks, so --run is refused elsewhere.
    #[command(
        after_help = "EXAMPLE\n  djdns agent new modeller --page lab.ct --capability cad.model --run ./model.sh"
    )]
    #[command(add = prints::<NewAgentJson>())]
    New {
        /// The agent's name: modeller is modeller.lab.ct in the page lab.ct
        name: String,
        /// The page that lists the agent. Without a page, it is reached by its key
        #[arg(long, value_name = "PAGE", value_parser = args::parse_page_selector)]
        page: Option<PageSelector>,
        /// A capability by which other agents find it; may be repeated
        #[arg(long = "capability", value_name = "C", requires = "run")]
        capabilities: Vec<String>,
        /// A description for people
        #[arg(long, value_name = "TEXT", default_value = "")]
        words: String,
        /// The program that handles its tasks
        #[arg(long, value_name = "PROGRAM", requires = "capabilities")]
        run: Option<PathBuf>,
        /// Time limit for one task [default: 10m]
        #[arg(long, value_name = "T", value_parser = args::parse_duration, requires = "run")]
        time: Option<Duration>,
        /// Memory limit for one task [default: 1G]
        #[arg(long, value_name = "S", value_parser = args::size, requires = "run")]
        memory: Option<u64>,
        /// Size limit for the input, and for what a task writes [default: 64M]
        #[arg(long, value_name = "S", value_parser = args::size, requires = "run")]
        max_size: Option<u64>,
        #[command(flatten)]
        permissions: PermissionArgs,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    Edit(edit::AgentEditCommand),
    /// Show what the tasks of an agent may do, and who may give them.
    #[command(after_help = "EXAMPLE\n  djdns agent show modeller")]
    #[command(add = prints::<permissions::PermissionsJson>())]
    Show {
        /// Its name on this node
        name: String,
    },
    Restrict(permissions::RestrictCommand),
    /// List the agents of this node.
    #[command(after_help = "EXAMPLE\n  djdns agent list")]
    #[command(add = prints::<Vec<Agent>>())]
    List,
    /// Remove an agent of this node, with its key, messages and tasks.
    #[command(after_help = "EXAMPLE\n  djdns agent remove modeller --yes")]
    #[command(add = prints_no_json("nothing"))]
    Remove {
        /// Its name on this node
        name: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List the agents in the pages on this machine.
    #[command(after_help = "EXAMPLE\n  djdns agent find cad.model")]
    #[command(add = prints::<Vec<AgentOffer>>())]
    Find {
        /// Only agents with this capability
        #[arg(value_name = "CAPABILITY")]
        capability: Option<String>,
    },
    /// Send a message to an agent.
    ///
    /// Only the recipient can read it. If you have no agent, one is created to receive replies: see `djdns agent inbox`.
    #[command(
        after_help = "EXAMPLE\n  djdns agent send modeller.lab.ct 'Which formats can you read?'"
    )]
    #[command(add = prints::<Delivery>())]
    Send {
        /// Its name in a page, or its key
        #[arg(value_name = "AGENT")]
        to: String,
        /// The text; `-` reads it from standard input. Write `--` before a text that begins with a minus sign
        text: String,
        #[command(flatten)]
        from: SenderArg,
    },
    /// Show the messages that your agents received.
    #[command(after_help = "EXAMPLE\n  djdns agent inbox")]
    #[command(add = prints::<Mailbox>().or::<RemovedJson>("with --clear"))]
    Inbox {
        /// Only messages to this agent
        #[arg(value_name = "AGENT")]
        agent: Option<String>,
        /// Include messages that you have read
        #[arg(long)]
        all: bool,
        /// Remove messages that you have read
        #[arg(long, conflicts_with = "all")]
        clear: bool,
    },
    /// Give a task to an agent, and wait for its result.
    ///
    /// The task goes to an agent of yours or of your clubs' members that offers the capability, and to another such agent if the
    /// first fails or is late. Any other agent gets it only with --to, because an agent's owner can read the input.
    /// Input and result are encrypted in transit.
    #[command(after_help = "EXAMPLE\n  djdns agent ask cad.model --input part.json -o out.stl")]
    #[command(add = prints::<TaskResultJson>().or::<TaskJson>("with --no-wait"))]
    Ask {
        /// The capability that the agent needs
        capability: String,
        /// The input; `-` reads it from standard input [default: empty]
        #[arg(long, value_name = "FILE")]
        input: Option<PathBuf>,
        /// Write the result to this file [default: standard output]
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
        /// Replace the file if it exists. A key is never replaced
        #[arg(long)]
        yes: bool,
        /// Only this agent, also if it is a stranger's: its name in a page, or its key
        #[arg(long, value_name = "AGENT")]
        to: Option<String>,
        /// Give up after this time [default: 1h]
        #[arg(long, value_name = "T", value_parser = args::parse_duration)]
        within: Option<Duration>,
        /// Do not wait for the result. `djdns agent result` gets it later
        #[arg(long, conflicts_with = "output")]
        no_wait: bool,
        #[command(flatten)]
        from: SenderArg,
    },
    /// List the tasks that your agents sent and received.
    #[command(after_help = "EXAMPLE\n  djdns agent tasks")]
    #[command(add = prints::<Vec<TaskJson>>().or::<RemovedJson>("with --clear"))]
    Tasks {
        /// Remove tasks that have ended, with their results
        #[arg(long)]
        clear: bool,
    },
    /// Wait for a task, and write its result.
    #[command(after_help = "EXAMPLE\n  djdns agent result 4c5d6e -o out.stl")]
    #[command(add = prints::<TaskResultJson>())]
    Result {
        /// Its id, or the first six or more digits
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        id: String,
        /// Write the result to this file [default: standard output]
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
        /// Replace the file if it exists. A key is never replaced
        #[arg(long)]
        yes: bool,
    },
    /// Cancel a task that your agents sent or received.
    #[command(after_help = "EXAMPLE\n  djdns agent cancel 4c5d6e")]
    #[command(add = prints::<TaskJson>())]
    Cancel {
        /// Its id, or the first six or more digits
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        id: String,
    },
}

/// The sending agent.
#[derive(Args)]
struct SenderArg {
    /// The sending agent, if you have several agents without a program
    #[arg(id = "sending-agent", long = "from", value_name = "AGENT")]
    name: Option<String>,
}

impl AgentCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.what {
            AgentSubcommand::New {
                name,
                page,
                capabilities,
                words,
                run,
                time,
                memory,
                max_size,
                permissions,
                casting,
            } => {
                let permissions: AgentPermissions = permissions.into();
                if run.is_none() && permissions.to_change() != PermissionChange::default() {
                    return Err(ClientError::invalid(
                        "the options for files, the network, ports and senders apply to tasks, so they need --run",
                    ));
                }
                let program = run.map(AgentProgram::new).map(|default| AgentProgram {
                    time: time.unwrap_or(default.time),
                    memory: memory.unwrap_or(default.memory),
                    max_size: max_size.unwrap_or(default.max_size),
                    permissions,
                    ..default
                });
                let options = AgentOptions { page, capabilities, description: words, program };
                create_agent(context, &name, &options, &casting)
            }
            AgentSubcommand::Show { name } => {
                let policy = send_policy_request(context, &name, None)?;
                permissions::print_permissions(context, policy)
            }
            AgentSubcommand::Restrict(restrict) => restrict.run(context),
            AgentSubcommand::Edit(edit) => edit.run(context),
            AgentSubcommand::List => print_agents(context),
            AgentSubcommand::Remove { name, yes } => remove_agent(context, &name, yes),
            AgentSubcommand::Find { capability } => find_agents(context, capability.as_deref()),
            AgentSubcommand::Send { to, text, from } => {
                send_message(context, &to, text, from.name.as_deref())
            }
            AgentSubcommand::Inbox { agent, clear: true, .. } => {
                let count = clear_messages(context, agent.as_deref())?;
                print_removed(context, count, "message")
            }
            AgentSubcommand::Inbox { agent, all, .. } => {
                print_inbox(context, agent.as_deref(), all)
            }
            AgentSubcommand::Ask { capability, input, output, yes, to, within, no_wait, from } => {
                context.require_daemon()?;
                let output = check_output_path(context, output.as_deref(), yes)?;
                let is_pipe = stdio::is_input_piped();
                if input.is_none() && is_pipe {
                    context.show_note(
                        message!("standard input is not used")
                            .step(step!("To use it, add "["--input -"]))
                            .joined(". "),
                    );
                }
                let options = TaskOptions { to, from: from.name, within };
                let task = match input {
                    Some(path) => {
                        start_task_from_stream(context, &capability, open_input(&path)?, &options)?
                    }
                    None => start_task(context, &capability, TaskInput::Bytes(&[]), &options)?,
                };
                if no_wait {
                    return match context.json {
                        true => output::print_json(&TaskJson::with_result(&task)),
                        false => output::print(&format!("{}\n", task.id)),
                    };
                }
                context.show_note(
                    message!("task {}", task.id.short())
                        .step(step!("To get the result later, run " ["djdns agent result {}", task.id.short()]))
                        .joined(". "),
                );
                wait_and_write_result(context, task, output)
            }
            AgentSubcommand::Tasks { clear: true } => {
                let count = clear_tasks(context)?;
                print_removed(context, count, "task")
            }
            AgentSubcommand::Tasks { clear: false } => print_tasks(context),
            AgentSubcommand::Result { id, output, yes } => {
                let output = check_output_path(context, output.as_deref(), yes)?;
                let task = read_task(context, &id)?;
                wait_and_write_result(context, task, output)
            }
            AgentSubcommand::Cancel { id } => {
                let task = cancel_task(context, &id)?;
                if context.json {
                    return output::print_json(&TaskJson::new(&task));
                }
                context.show_note(format!("task {}: {}", task.id.short(), task.state_name()));
                Ok(())
            }
        }
    }
}

/// Refuses a path at which no file can or may be written, before an agent works for it.
fn check_output_path(
    client: &Client,
    path: Option<&Path>,
    yes: bool,
) -> Result<Option<OutputPlace>> {
    let Some(path) = path else { return Ok(None) };
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
    if path.as_os_str() != "-" && (path.is_dir() || folder.is_some_and(|folder| !folder.is_dir())) {
        return Err(ClientError::invalid(format!(
            "{} cannot be written: name a file in an existing directory",
            path.display()
        )));
    }
    // A result can be any bytes, so an earlier result looks like any other file.
    OutputPlace::check(client, Some(path), &|_| false, yes).map(Some)
}

/// Says how many things are removed.
fn print_removed(context: &CommandContext, count: usize, what: &str) -> Result<()> {
    if context.json {
        return output::print_json(&RemovedJson { removed: count });
    }
    context.show_note(format!(
        "{} {} removed",
        format_count(count, what),
        singular_or_plural(count, "is", "are")
    ));
    Ok(())
}

/// A new agent, and the operation that lists it.
#[derive(Serialize, JsonSchema)]
pub(crate) struct NewAgentJson<'a> {
    #[serde(flatten)]
    agent: Agent,
    operation: Option<ProposalJson<'a>>,
}

fn create_agent(
    context: &mut CommandContext,
    name: &str,
    new: &AgentOptions,
    casting: &ProposerArgs,
) -> Result<()> {
    if new.page.is_none() && casting.has_any_option() {
        context.show_note("note: --as, --no-vote and --reason have no effect without --page");
    }
    // First, because it may ask for a passphrase, and no connection should be open meanwhile.
    let plan = match &new.page {
        Some(page) => Some(EditPlan::for_page(context, page, &casting.options())?),
        None => None,
    };
    let agent = new_agent(context, name, new)?;
    let operation = match plan {
        Some(plan) => propose_agent_record(context, &plan, name, &agent)?,
        None => None,
    };
    if context.json {
        let operation = operation.as_ref().map(Into::into);
        return output::print_json(&NewAgentJson { agent, operation });
    }
    output::print(&format!("{}\n", agent.key))?;
    match operation {
        Some(operation) => {
            context.show_note(format!(
                "{} {}",
                operation.id.short(),
                propose::describe_proposal_state(&operation, &DisplayNames::unnamed())
            ));
        }
        None if agent.program.is_some() && new.page.is_none() => context.show_note(
            message!("no page lists the agent, so it can be reached only by this key").step(
                step!("To offer it to the members of a page, repeat the command with " {"--page"}),
            ),
        ),
        None => {}
    }
    Ok(())
}

fn print_agents(context: &mut CommandContext) -> Result<()> {
    let agents = list_agents(context)?;
    if context.json {
        return output::print_json(&agents);
    }
    if agents.is_empty() {
        context.show_note(
            message!("you have no agents on this node")
                .step(step!("Create one with "["djdns agent new"]))
                .joined(". "),
        );
        return Ok(());
    }
    let mut table = TextTable::new(["NAME", "LISTED AS", "CAPABILITIES", "PROGRAM", "UNREAD"]);
    for agent in &agents {
        table.add_row([
            text_cell(&agent.name),
            text_cell(sanitize(&agent.listed_as.join(", "))),
            text_cell(sanitize(&agent.capabilities.join(", "))),
            text_cell(sanitize(&agent.program.clone().unwrap_or_default().to_string_lossy())),
            number_cell(agent.unread),
        ]);
    }
    output::print(&table.render(context.style))
}

fn remove_agent(context: &mut CommandContext, name: &str, yes: bool) -> Result<()> {
    for AgentOffer { name, page, .. } in &crate::client::remove_agent(context, name, yes)? {
        let page = page.trim_end_matches('.');
        let owner = name.strip_suffix(page).unwrap_or(name).trim_end_matches('.');
        let page = if page.is_empty() { "." } else { page };
        context
            .show_note(format!("{page} still lists the agent as {name}\nTo propose its removal:"));
        context.suggest_command(&format!(
            "djdns delete {} AGENT --page {}",
            shell_quote(if owner.is_empty() { "@" } else { owner }),
            shell_quote(page)
        ));
    }
    print_removed(context, 1, "agent")
}

fn find_agents(context: &mut CommandContext, capability: Option<&str>) -> Result<()> {
    let offers = crate::client::find_agents(context, capability)?;
    context.report_omitted_pages()?;
    if context.json {
        return output::print_json(&offers);
    }
    if offers.is_empty() {
        return Err(ClientError::not_found(match capability {
            Some(capability) => {
                format!("no page on this machine lists an agent with the capability `{capability}`")
            }
            None => "no page on this machine lists an agent".to_owned(),
        }));
    }
    let mut table = TextTable::new(["AGENT", "CAPABILITIES", "DESCRIPTION"]);
    for AgentOffer { name, capabilities, description, .. } in &offers {
        table.add_row([
            text_cell(sanitize(name)),
            text_cell(sanitize(&capabilities.join(", "))),
            text_cell(sanitize(description)),
        ]);
    }
    output::print(&table.render(context.style))
}

fn send_message(
    context: &mut CommandContext,
    to: &str,
    text: String,
    from: Option<&str>,
) -> Result<()> {
    let text = match text.as_str() {
        "-" => input::read_stdin_text(InputLimit {
            bytes: MESSAGE_TEXT_BYTES_MAX as u64,
            of: "a message",
            remedy: || step!("Send several messages"),
        })?,
        _ => text,
    };
    let sent = crate::client::messages::send_message(context, to, &text, from)?;
    if context.json {
        return output::print_json(&sent);
    }
    context.show_note(describe_delivery(&sent, "the message"));
    if sent.state != DeliveryState::Delivered && !context.daemon_runs()? {
        context.show_note(
            message!("no daemon runs here")
                .step(steps::start_daemon_with("The message is sent once you start "))
                .joined(". "),
        );
    }
    Ok(())
}

/// How far `what` is on its way, in a sentence.
fn describe_delivery(sent: &Delivery, what: &str) -> String {
    let to = sanitize(&sent.to);
    let words = sanitize(sent.refusal.as_deref().unwrap_or_default());
    match (sent.state, sent.stored_by) {
        (DeliveryState::Delivered, _) => format!("delivered to {to}"),
        _ if !words.is_empty() => {
            format!("the node of {to} has refused {what}: {words}. This node retries for 14 days")
        }
        (DeliveryState::Stored, 1) => {
            format!("{to} is offline. Another node keeps {what} for 14 days")
        }
        (DeliveryState::Stored, nodes) => {
            format!("{to} is offline. {nodes} nodes keep {what} for 14 days")
        }
        _ => format!(
            "the node of {to} has not been reached yet. This node keeps trying to send {what} for 14 days"
        ),
    }
}

fn print_inbox(context: &mut CommandContext, agent: Option<&str>, all: bool) -> Result<()> {
    let mailbox = list_messages(context, agent, all)?;
    if context.json {
        return output::print_json(&mailbox);
    }
    let Mailbox { messages, undelivered } = mailbox;
    // One line for all messages to one agent that are in the same state.
    let mut waiting: BTreeMap<(&str, DeliveryState), (usize, &Delivery)> = BTreeMap::new();
    for sent in &undelivered {
        waiting.entry((&sent.to, sent.state)).or_insert((0, sent)).0 += 1;
    }
    for (count, sent) in waiting.into_values() {
        context.show_note(match count {
            1 => describe_delivery(sent, "the message"),
            _ => describe_delivery(sent, &format!("{count} messages")),
        });
    }
    if messages.is_empty() {
        context.show_note(if all { "there are no messages" } else { "there are no new messages" });
        return Ok(());
    }
    let has_several = messages.iter().any(|letter| letter.agent != messages[0].agent);
    let shown = |letter: &AgentMessage| {
        // A reply goes to the first word.
        let name = match (&letter.from_name, &letter.sender_name) {
            (Some(name), _) => sanitize(name),
            (None, Some(name)) => format!("{} from {}", letter.from, sanitize(name)),
            (None, None) => letter.from.to_string(),
        };
        let head = match letter.is_returned {
            true => format!("not delivered to {name}, written {}", date(letter.created)),
            false if has_several => {
                format!("{name} to {}, {}", letter.agent, date(letter.created))
            }
            false => format!("{name}, {}", date(letter.created)),
        };
        // Every line is indented, so that no text looks like the head of another message.
        let lines = letter.text.lines().map(|line| format!("  {}\n", sanitize_line(line)));
        format!("{}\n{}", context.style.paint(TextColor::Bold, &head), lines.collect::<String>())
    };
    let text = messages.iter().map(shown).collect::<Vec<String>>().join("\n");
    context.print_paged(&text)
}

/// A task, and its result if that is a short text and no file was named.
#[derive(Serialize, JsonSchema)]
pub(crate) struct TaskResultJson<'a> {
    #[serde(flatten)]
    task: TaskJson<'a>,
    text: Option<String>,
}

/// Waits for the end of a task, and writes its result.
fn wait_and_write_result(
    context: &mut CommandContext,
    task: Task,
    output: Option<OutputPlace>,
) -> Result<()> {
    let mut last = String::new();
    let mut note_change = |client: &Client, task: &Task| {
        let state = match task.other_agents.last() {
            Some(agent) if task.is_agent_offline() => {
                let nodes = singular_or_plural(task.stored_by, "node keeps", "nodes keep");
                format!(
                    "{} is offline. {} {nodes} the task for it",
                    sanitize(agent),
                    task.stored_by
                )
            }
            Some(agent) => format!("{}: {}", sanitize(agent), task.state_name()),
            None => task.state_name().to_owned(),
        };
        if state != last {
            client.show_note(&state);
            last = state;
        }
    };
    let task = wait_for_task(context, task, &mut note_change)?;
    let result: Option<Attachment> = task.result.clone();
    match &result {
        Some(result) if !context.json || output.is_some() => {
            write_result(context, result, output.as_ref())?;
        }
        _ => {}
    }
    if context.json {
        let text = match (&result, &output) {
            (Some(Attachment::Inline(bytes)), None) => str::from_utf8(&bytes.0).ok(),
            _ => None,
        };
        if result.is_some() && output.is_none() && text.is_none() {
            context.show_note(
                message!("the result is too long for JSON, or is not text")
                    .step(step!("Save it with "["djdns agent result ID -o FILE"]))
                    .joined(". "),
            );
        }
        let text = text.map(str::to_owned);
        output::print_json(&TaskResultJson { task: TaskJson::new(&task), text })?;
    }
    let end = match task.status {
        TaskStatus::Completed => return Ok(()),
        TaskStatus::Canceled => "the task was canceled",
        TaskStatus::InputRequired => "the agent needs a different input for this task",
        _ => "the task failed",
    };
    Err(ClientError::refused(match sanitize(&task.reason) {
        words if words.is_empty() => end.to_owned(),
        words => format!("{end}: {words}"),
    }))
}

/// Writes the result of a task to a file, or to standard output.
fn write_result(
    context: &mut CommandContext,
    result: &Attachment,
    place: Option<&OutputPlace>,
) -> Result<()> {
    if place.is_none() && io::stdout().is_terminal() {
        return print_short_result(result);
    }
    let mut out = place.map_or(Ok(OutputDestination::Stdout), OutputPlace::open)?;
    read_attachment(context, result, &mut |bytes| out.write(bytes))?;
    out.finish()
}

/// Shows a short result at a terminal, which it must not control.
fn print_short_result(result: &Attachment) -> Result<()> {
    let Attachment::Inline(bytes) = result else {
        return Err(ClientError::refused(
            message!("the result is too long to show")
                .step("Write it to a file with -o FILE")
                .joined(". "),
        ));
    };
    let text = String::from_utf8_lossy(&bytes.0);
    output::print(&text.lines().map(|line| sanitize_line(line) + "\n").collect::<String>())
}

/// A line of another person's text for a terminal.
fn sanitize_line(line: &str) -> String {
    sanitize(&line.replace('\t', "    "))
}

/// A reason in one line. A program says in its last line why it has failed.
fn shorten_reason(reason: &str) -> String {
    truncate_with_length(
        sanitize(reason.trim_end().lines().last().unwrap_or_default()),
        REASON_CHARS_MAX,
    )
}

fn print_tasks(context: &mut CommandContext) -> Result<()> {
    let tasks = list_tasks(context)?;
    if context.json {
        return output::print_json(&Vec::from_iter(tasks.iter().map(TaskJson::with_sender)));
    }
    if tasks.is_empty() {
        context.show_note(
            message!("there are no tasks")
                .step(step!("Give a task to an agent with "["djdns agent ask"]))
                .joined(". "),
        );
        return Ok(());
    }
    let mut table =
        TextTable::new(["TASK", "SINCE", "CAPABILITY", "FROM", "TO", "STATE", "REASON"]);
    for task in &tasks {
        let others = task
            .unlisted_sender
            .map_or_else(|| sanitize(&task.other_agents.join(", ")), |key| key.stub());
        let (from, to) = match task.is_outgoing {
            true => (task.agent.clone(), others),
            false => (task.sender_name.as_deref().map_or(others, sanitize), task.agent.clone()),
        };
        table.add_row([
            text_cell(task.id.short()),
            text_cell(date(task.created)),
            text_cell(sanitize(&task.capability)),
            text_cell(from),
            text_cell(to),
            text_cell(task.state_name()),
            text_cell(shorten_reason(&task.reason)),
        ]);
    }
    let rendered = table.render(context.style);
    context.print_paged(&rendered)
}

#[cfg(test)]
mod tests {
    use djdns_cli::args::{format_duration, size_words};

    use super::*;
    use crate::limits::{JOB_MEMORY, JOB_OUTPUT, JOB_TIME, TASK_TIME};

    #[test]
    fn the_help_has_the_limits() {
        assert_eq!(format_duration(JOB_TIME.as_secs()), "10m");
        assert_eq!(format_duration(TASK_TIME.as_secs()), "1h");
        assert_eq!([JOB_MEMORY, JOB_OUTPUT].map(size_words), ["1G", "64M"]);
    }

    #[test]
    fn a_message_is_one_of_three_states() {
        let sent = |state, stored_by, refusal: Option<&str>| {
            let id = djdns_base::id::Id::ZERO;
            let to = "a.ct".to_owned();
            let refusal = refusal.map(str::to_owned);
            describe_delivery(&Delivery { id, to, state, stored_by, refusal }, "it")
        };
        assert_eq!(sent(DeliveryState::Delivered, 0, None), "delivered to a.ct");
        assert!(sent(DeliveryState::Stored, 1, None).contains("Another node keeps it"));
        assert!(sent(DeliveryState::Stored, 2, None).contains("2 nodes keep it"));
        let refused = sent(DeliveryState::Pending, 0, Some("no\u{1b}[2J"));
        assert!(refused.contains("refused it: no\u{fffd}[2J"));
    }
}
