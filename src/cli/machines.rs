//! `djdns machines`: lists, adds and removes a member's machines.

use std::env;

use crate::json::contract::prints;
use clap::{Args, Subcommand, ValueEnum};
use djdns_api::text::{
    copied_home, machines as text, plain_text::sanitize, shell_word::quote_page_name, steps,
};
use djdns_base::{
    time::Timestamp,
    util::message::{message, step},
};
use djdns_client::{
    AddMachineOptions, ClientError, MemberMachine, MemberMachines, QuestionKind,
    RemoveMachineOptions, Result,
    attendance::MemberListLength,
    keys::retired::review::TheftAnswers,
    machine_states::{MEMBERS_LISTED_MAX, MemberMachineStatus},
    parse::normalize_typed_name,
};
use djdns_governance::machines::is_same_name;
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    key::recovery,
    output,
};
use crate::table::TextTable;

/// Show which machines are on and where; add or remove your machines.
///
/// Each of your machines votes and opens the club's services. One machine makes changes final for you, and `djdns host`
/// chooses it. To set up another machine, run `djdns join INVITATION --recover` there.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns machines\n  djdns machines add --name kitchen\n  djdns machines remove mac --lost"
)]
#[command(add = prints::<Vec<ClubJson>>())]
pub(crate) struct MachinesCommand {
    #[command(subcommand)]
    action: Option<MachinesSubcommand>,
    /// Only this club: its name, or the first digits of its id [default: all your clubs]
    #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
    club: Option<String>,
    /// After you have copied the data from another machine: say whether that machine stays in use
    #[arg(long, value_name = "ANSWER")]
    old_machine: Option<OldMachineAnswer>,
    #[command(flatten)]
    author: SignerArgs,
}

#[derive(Clone, Copy, ValueEnum)]
enum OldMachineAnswer {
    /// It never runs djdns again, and this machine takes its place
    Gone,
    /// You use both. This machine gets a new node key, restarts the daemon, and becomes a further machine in your clubs
    Stays,
}

#[derive(Subcommand)]
enum MachinesSubcommand {
    /// Add this machine, or rename it.
    ///
    /// Your key has to be on this machine. No vote is needed.
    #[command(after_help = "EXAMPLE\n  djdns machines add --name kitchen")]
    #[command(add = prints::<Vec<ClubJson>>())]
    Add {
        /// Only this club [default: all your clubs]
        #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
        club: Option<String>,
        /// The machine's name, which is public [default: its previous name, or mac, linux-pc or windows-pc]
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
    },
    /// Remove a machine, so that it no longer opens the club's services.
    ///
    /// This does not revoke your key. If the machine is lost or stolen, replace the key too.
    #[command(after_help = "EXAMPLE\n  djdns machines remove mac --lost")]
    #[command(add = prints::<Vec<ClubJson>>())]
    Remove {
        /// The machine, as `djdns machines` lists it
        #[arg(value_name = "NAME")]
        name: String,
        /// Only this club [default: all your clubs]
        #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
        club: Option<String>,
        /// The machine is lost or stolen. If it makes changes final for you, this machine takes over immediately
        #[arg(long)]
        lost: bool,
    },
}

/// The JSON output of all three commands is a list of these.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ClubJson<'a> {
    page: String,
    page_id: String,
    participant: String,
    machines: Vec<MachineJson<'a>>,
    /// The machines of all members.
    club_machines: Vec<ClubMachineJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct MachineJson<'a> {
    name: &'a str,
    node: String,
    this_machine: bool,
    seals: bool,
    added: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct ClubMachineJson {
    participant: String,
    name: String,
    node: String,
    online: Option<bool>,
    address: Option<std::net::IpAddr>,
}

impl OldMachineAnswer {
    fn apply_answer(self, context: &mut CommandContext) -> Result<()> {
        match self {
            OldMachineAnswer::Gone => {
                context.confirm_old_machine_gone()?;
                context.show_note(copied_home::describe_replaced_machine());
            }
            OldMachineAnswer::Stays => {
                let program = env::current_exe().map_err(ClientError::refused)?;
                for list in context.become_additional_machine(&program)? {
                    context.show_note(text::describe_added_machine(&list));
                }
                context.show_note(copied_home::describe_additional_machine());
            }
        }
        Ok(())
    }
}

impl MachinesCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(answer) = self.old_machine {
            answer.apply_answer(context)?;
            if !context.json {
                return Ok(());
            }
        }

        let club = match &self.action {
            Some(
                MachinesSubcommand::Add { club, .. } | MachinesSubcommand::Remove { club, .. },
            ) => club.clone(),
            None => None,
        };
        // `list` is no subcommand, because a club may have that name.
        let club =
            club.or(self.club).filter(|club| club != "list" || context.page_name(club).is_ok());
        let key = self.author.key;
        // The other actions merge when they sign.
        if self.action.is_none()
            && let Err(error) = context.merge_machines(true)
        {
            context.warn(
                message!("the settings of your machines are not merged yet").then(error.message()),
            );
        }
        let lists = context.machines(club.as_deref(), key.as_deref())?;
        if lists.is_empty() && (club.is_some() || self.action.is_some()) {
            let club = club.as_deref().unwrap_or("any club");
            return Err(ClientError::not_found(
                message!("no key on this machine is a member of {club}")
                    .step(steps::recover_key("If you are a member on another machine, run ")),
            ));
        }
        let lists = match self.action {
            None if context.json => lists,
            None => {
                return output::print(&render_machine_lists(
                    context,
                    &lists,
                    clock::wall_clock_now(),
                )?);
            }
            Some(MachinesSubcommand::Add { name, .. }) => add(context, &lists, name.as_deref())?,
            Some(MachinesSubcommand::Remove { name, lost, .. }) => {
                remove(context, &lists, &name, lost)?
            }
        };
        if context.json {
            let mut clubs = Vec::new();
            for list in &lists {
                clubs.push(ClubJson::new(list, &list_club_machines(context, list)?.0));
            }
            output::print_json(&clubs)?;
        }
        Ok(())
    }
}

impl<'a> ClubJson<'a> {
    fn new(list: &'a MemberMachines, all: &[(String, MemberMachineStatus)]) -> ClubJson<'a> {
        let report = |(_, status): &(String, MemberMachineStatus)| ClubMachineJson {
            participant: status.member.to_string(),
            name: status.machine.name.clone(),
            node: status.machine.node.to_string(),
            online: status.is_on,
            address: status.address,
        };
        let machine = |machine: &'a MemberMachine| MachineJson {
            name: &machine.name,
            node: machine.node.to_string(),
            this_machine: machine.is_this,
            seals: machine.seals,
            added: machine.added.map(|added| added.0),
        };
        ClubJson {
            page: list.page.to_string(),
            page_id: list.page_id.to_string(),
            participant: list.member.to_string(),
            machines: list.machines.iter().map(machine).collect(),
            club_machines: all.iter().map(report).collect(),
        }
    }
}

/// The machines of a club with their members' names, the user's machines first, and the number of members that are left out.
fn list_club_machines(
    context: &mut CommandContext,
    list: &MemberMachines,
) -> Result<(Vec<(String, MemberMachineStatus)>, usize)> {
    let page = list.page_id.to_string();
    let members: Vec<_> = context
        .page_attendance(&page, MemberListLength::All)?
        .participants
        .iter()
        .map(|member| member.key)
        .collect();
    let known = context.load_key_names();
    let machines = context
        .machine_states(&page, &members)
        .into_iter()
        .map(|status| (known.display_name(&status.member), status));
    Ok((machines.collect(), members.len().saturating_sub(MEMBERS_LISTED_MAX)))
}

fn render_machine_lists(
    context: &mut CommandContext,
    lists: &[MemberMachines],
    now: Timestamp,
) -> Result<String> {
    let details = context.details;
    let mut lines = Vec::new();
    for list in lists {
        let (all, more) = list_club_machines(context, list)?;
        let club = quote_page_name(&list.page);
        let has_several_keys =
            lists.iter().filter(|other| other.page_id == list.page_id).count() > 1;
        let member = if details || has_several_keys {
            format!(", as {}", list.member)
        } else {
            String::new()
        };
        lines.push(format!("your machines in {club}{member}:"));
        let label = |machine: &MemberMachine| {
            format!("{}{}", machine.name, if machine.is_this { " (this machine)" } else { "" })
        };
        let width = list
            .machines
            .iter()
            .map(|machine| super::wrap::display_width(&label(machine)))
            .max()
            .unwrap_or(0);
        for machine in &list.machines {
            let state = all
                .iter()
                .find(|(_, status)| status.machine.node == machine.node)
                .and_then(|(_, status)| status.describe_state());
            let state = state.map_or_default(|state| format!("; {state}"));
            let label = label(machine);
            let padding = " ".repeat(width - super::wrap::display_width(&label));
            lines.push(format!(
                "  {label}{padding}  {}{state}",
                text::describe_machine(machine, now)
            ));
            lines.extend(details.then(|| format!("    {}", machine.node)));
        }
        if list.this_machine().is_none() {
            lines.push(format!("this machine is not listed. To open the club's services here, run `djdns machines add {club}`"));
        }
        if list.this_machine().is_some_and(MemberMachine::is_unnamed) && context.ui().can_confirm()
        {
            lines.push(format!("to name this machine: `djdns machines add {club} --name NAME`"));
        }

        let mut table = TextTable::new(["", "", "", ""]);
        for (member, status) in
            all.iter().filter(|(_, status)| lists.iter().all(|own| own.member != status.member))
        {
            table.add_row(
                ["", member, &status.machine.name, &status.describe_state().unwrap_or_default()]
                    .map(super::table::text_cell),
            );
        }
        let (_, rows) = table.lines(context.style);
        lines.extend((!rows.is_empty()).then(|| "the other members' machines:".to_owned()));
        lines.extend(rows.iter().map(|row| row.trim_end().to_owned()));
        lines.extend((more > 0).then(|| format!("  and the machines of {more} more members")));
    }
    if lists.is_empty() {
        lines.push("no key on this machine is a member of any club".to_owned());
    }
    Ok(lines.join("\n") + "\n")
}

fn add(
    context: &mut CommandContext,
    lists: &[MemberMachines],
    name: Option<&str>,
) -> Result<Vec<MemberMachines>> {
    let mut changed = Vec::new();
    for list in lists {
        let options =
            AddMachineOptions { key: Some(list.member.to_string()), name: name.map(str::to_owned) };
        let list = context.add_this_machine(&list.page_id.to_string(), &options)?;
        print_result(context, &text::describe_added_machine(&list))?;
        changed.push(list);
    }
    Ok(changed)
}

fn remove(
    context: &mut CommandContext,
    lists: &[MemberMachines],
    name: &str,
    is_lost: bool,
) -> Result<Vec<MemberMachines>> {
    let all = || lists.iter().flat_map(|list| &list.machines);
    let mut named =
        all().filter(|machine| is_same_name(&machine.name, &normalize_typed_name(name)));
    let Some(node) = named.next().map(|machine| machine.node) else {
        return Err(ClientError::not_found(
            message!("you have no machine called `{}`", sanitize(name))
                .step(step!(["djdns machines"] " lists your machines")),
        ));
    };
    if named.any(|machine| machine.node != node) {
        return Err(ClientError::invalid(
            message!("several of your machines are called {name}")
                .step("Add the name of the club to the command"),
        ));
    }
    let mut changed: Vec<MemberMachines> = Vec::new();
    for list in lists.iter().filter(|list| list.machines.iter().any(|machine| machine.node == node))
    {
        let options = RemoveMachineOptions { key: Some(list.member.to_string()), is_lost };
        let removal = context.remove_machine(&list.page_id.to_string(), node, &options)?;
        print_result(context, &text::describe_removed_machine(&removal, is_lost))?;
        changed.push(removal.remaining);
    }
    print_result(context, text::KEY_STAYS_WARNING)?;
    let command = "`djdns key replace`";
    if !is_lost {
        print_result(context, &format!("If it is lost or stolen, replace your key: {command}"))?;
    } else if context.may_ask(QuestionKind::Dialogue)
        && context.confirm("Replace your key now? The other members have to vote for that")?
    {
        let own = context
            .keys()?
            .into_iter()
            .find(|own| changed.iter().any(|list| list.member == own.key));
        let answers = TheftAnswers { asks: true, ..TheftAnswers::default() };
        recovery::replace_key(context, own.as_ref().map(|own| own.name.as_str()), false, &answers)?;
    } else {
        print_result(context, &format!("To prevent that, replace your key: {command}"))?;
    }
    Ok(changed)
}

/// Prints a result. Beside JSON it is a note.
fn print_result(context: &CommandContext, sentence: &str) -> Result<()> {
    if context.json {
        context.show_note(sentence);
        return Ok(());
    }
    output::print(&format!("{sentence}\n"))
}

/// Replaces lost machines before a report, which would otherwise name them as a problem.
pub(super) fn replace_lost_machines(context: &mut CommandContext) {
    if let Err(error) = djdns_client::gone_machines::replace_gone_machines(context, false) {
        tracing::debug!(%error, "the lost machines cannot be replaced yet");
    }
}

/// Merges the settings of the user's machines after a command, or says that this needs the passphrase.
pub(super) fn merge_machine_settings(context: &mut CommandContext) {
    for page in context.merge_machines_silently() {
        context.show_hint(
            message!("{}", text::describe_unmerged_settings(&page))
                .step(step!("Run " ["djdns machines"] " to keep the changes of both")),
        );
    }
}
