//! `djdns name claim`, `list`, `follow` and `release`.

use std::net::IpAddr;

use crate::json::contract::prints;
use clap::Args;
use djdns_api::text::shell_word::quote_page_name;
use djdns_base::util::{
    message::{Message, message, step},
    people::DisplayNames,
};
use djdns_client::{
    ClaimOptions, ClaimState, ClaimedName, FollowedName, Name, Proposal, ReleaseOptions, Result,
    Scope,
};
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    args,
    args::SignerArgs,
    context::CommandContext,
    output, propose,
    table::{TextTable, text_cell},
};

/// Claim a name, so that this machine can change it without further votes.
///
/// This founds a subpage whose only member is a new name key, which the daemon keeps. Then it proposes to link the
/// subpage, or sends a request if you are not a member. The usual votes grant the name and all names below it.
/// These names move into the subpage with their records, and keep resolving. The members can take the name back with 70 % of the votes.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim home.ff.ct --as demo:alice\n  djdns name claim --page homelab"
)]
#[command(add = prints::<ClaimedNameJson>())]
pub(crate) struct ClaimCommand {
    /// A name directly below a page, such as home.ourclub
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
    /// Found a whole page instead, and trust it on this machine. No vote is needed
    #[arg(long, conflicts_with = "reason")]
    page: bool,
    /// Let that page replace public or special names, such as those below com or lan, without asking
    #[arg(long, requires = "page")]
    replace: bool,
    /// A message for the voters
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    author: SignerArgs,
}

/// List the names that this machine has claimed, and the addresses that they follow.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns name list")]
#[command(add = prints::<Vec<ClaimedNameJson>>())]
pub(crate) struct ListClaimsCommand {}

/// Keep the A and AAAA records of a claimed name at this machine's addresses.
///
/// The daemon changes the records whenever the addresses change, with a TTL of 60 seconds. While an address is unknown,
/// its record stays. The setting survives restarts.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim --page homelab\n  djdns name follow nas.homelab --lan\n  djdns name follow vpn.homelab --interface wg0"
)]
#[command(add = prints::<ClaimedNameJson>())]
pub(crate) struct FollowAddressCommand {
    /// A claimed name, or a name below it
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
    /// Follow the addresses in the local network instead of the public addresses
    #[arg(long)]
    lan: bool,
    /// Follow the addresses of this network interface, such as a VPN's. It may be absent for a while
    #[arg(long, value_name = "INTERFACE", conflicts_with = "lan")]
    interface: Option<String>,
    /// Stop following. The records stay as they are
    #[arg(long, conflicts_with_all = ["lan", "interface"])]
    stop: bool,
}

/// Give up a claimed name.
///
/// This deletes the name key, and the records of a subpage. If you are a member of the page above, it also proposes
/// to remove the link. A whole page keeps its records, and can never change again.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim --page homelab\n  djdns name release homelab --yes"
)]
#[command(add = prints::<ClaimedNameJson>())]
pub(crate) struct ReleaseCommand {
    /// A claimed name
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
    /// Do not ask for a confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output of a claimed name.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ClaimedNameJson<'a> {
    name: String,
    page_id: String,
    key: String,
    state: ClaimState,
    proposal: Option<String>,
    petition: Option<String>,
    followed: Vec<FollowedNameJson<'a>>,
    trouble: Option<&'a str>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct FollowedNameJson<'a> {
    name: String,
    scope: Scope,
    /// The network interface whose addresses it follows. The scope is then `lan`.
    interface: Option<&'a str>,
    addresses: &'a [IpAddr],
    trouble: Option<&'a str>,
}

impl<'a> ClaimedNameJson<'a> {
    fn new(claimed: &'a ClaimedName) -> ClaimedNameJson<'a> {
        let followed = claimed.followed.iter().map(|followed| FollowedNameJson {
            name: followed.name.to_string(),
            scope: followed.scope,
            interface: claimed.interface_of(&followed.name),
            addresses: &followed.addresses,
            trouble: followed.trouble.as_deref(),
        });
        ClaimedNameJson {
            name: claimed.name.to_string(),
            page_id: claimed.page.to_string(),
            key: claimed.key.to_string(),
            state: claimed.state,
            proposal: claimed.proposal.map(|id| id.to_string()),
            petition: None,
            followed: followed.collect(),
            trouble: claimed.trouble.as_deref(),
        }
    }
}

impl ClaimCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let name = quote_page_name(&self.name);
        if self.page {
            context.allow_creating_data_dir();
            context.confirm_typed_name(&self.name, self.replace)?;
            let claimed = context.claim_page(&self.name)?;
            if context.json {
                return output::print_json(&ClaimedNameJson::new(&claimed));
            }
            output::print(&format!("{}\n", claimed.page))?;
            context.show_note(
                message!(
                    "{name} is a page that this machine changes without votes, and it resolves here"
                )
                .step(step!("For octoDNS, external-dns or nsupdate: "["djdns name secret {name}"]))
                .step(step!("For other machines: "["djdns page invite {name}"])),
            );
            return Ok(());
        }
        let options = ClaimOptions { key: self.author.key, reason: self.reason };
        let claim = context.claim_name(&self.name, &options)?;
        let proposal = claim.proposal.as_ref().map(|proposal| proposal.id);
        let petition = claim.petition.as_ref().map(|petition| petition.id);
        if context.json {
            return output::print_json(&ClaimedNameJson {
                proposal: proposal.map(|id| id.to_string()),
                petition: petition.map(|id| id.to_string()),
                ..ClaimedNameJson::new(&claim.claimed)
            });
        }
        let parent = quote_page_name(self.name.parent().unwrap_or(Name::root()));
        if let Some(proposal) = &claim.proposal {
            propose::print_proposal(context, &parent, proposal)?;
        }
        if let Some(id) = petition {
            output::print(&format!("{id}\n"))?;
        }
        let state = match (claim.claimed.state, proposal, petition) {
            (ClaimState::Granted, ..) => message!("{name} belongs to this machine"),
            (_, Some(id), _) => Message::default().step(step!(
                "{name} belongs to this machine once enough participants run "
                ["djdns vote {parent} {}", id.short()]
            )),
            _ => message!("the participants of {parent} get your request for {name}")
                .step(step!(["djdns request status"] " shows their decision"))
                .joined(". "),
        };
        context.show_note(
            state
                .step(step!(
                    "To give it this machine's public address: "["djdns name follow {name}"]
                ))
                .step(step!(
                    "Or its address in the local network: "["djdns name follow {name} --lan"]
                ))
                .step(step!("For a router or an ACME client: "["djdns name secret {name}"])),
        );
        Ok(())
    }
}

impl ListClaimsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let ListClaimsCommand {} = self;
        let names = context.claimed_names()?;
        if context.json {
            return output::print_json(&names.iter().map(ClaimedNameJson::new).collect::<Vec<_>>());
        }
        if names.is_empty() {
            context.show_note(
                message!("this machine has claimed no names")
                    .step(step!(["djdns name claim NAME"] " claims a name"))
                    .joined(". "),
            );
            return Ok(());
        }
        let mut table = TextTable::new(["NAME", "STATE", "FOLLOWS", "ADDRESSES"]);
        for claimed in &names {
            let follows = |followed: &FollowedName| {
                let scope = if followed.scope == Scope::Lan { "lan" } else { "public" };
                let source = claimed.interface_of(&followed.name).unwrap_or(scope);
                [text_cell(source), text_cell(format_addresses(followed))]
            };
            let (own, below): (Vec<_>, Vec<_>) =
                claimed.followed.iter().partition(|followed| followed.name == claimed.name);
            let [scope, list] = own
                .first()
                .map_or_else(|| [text_cell("-"), text_cell("-")], |followed| follows(followed));
            table.add_row([
                text_cell(&claimed.name),
                text_cell(describe_claim_state(claimed)),
                scope,
                list,
            ]);
            for one in below {
                let [scope, list] = follows(one);
                table.add_row([
                    text_cell(&one.name),
                    text_cell(format!("in {}", claimed.name)),
                    scope,
                    list,
                ]);
            }
        }
        output::print(&table.render(context.style))?;
        for claimed in &names {
            match &claimed.trouble {
                Some(trouble) => context.show_note(format!("warning: {trouble}")),
                None => claimed
                    .followed
                    .iter()
                    .for_each(|followed| warn_of_follow_problem(context, followed)),
            }
        }
        Ok(())
    }
}

impl FollowAddressCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let scope = if self.lan { Scope::Lan } else { Scope::Public };
        let claimed = match &self.interface {
            Some(interface) => context.follow_interface(&self.name, interface)?,
            None => context.follow_name(&self.name, (!self.stop).then_some(scope))?,
        };
        if context.json {
            return output::print_json(&ClaimedNameJson::new(&claimed));
        }
        let Some(followed) = claimed.followed.iter().find(|followed| followed.name == self.name)
        else {
            return output::print(&format!(
                "{} no longer follows this machine's addresses. Its records stay as they are\n",
                self.name
            ));
        };
        let which = match &self.interface {
            Some(interface) => format!("the addresses of the interface {interface}"),
            None if self.lan => "this machine's local addresses".to_owned(),
            None => "this machine's public addresses".to_owned(),
        };
        let has_daemon = context.daemon_runs()?;
        let is_current = has_daemon && followed.trouble.is_none();
        let list =
            if is_current { format!(": {}", format_addresses(followed)) } else { String::new() };
        output::print(&format!("{} follows {which}{list}\n", self.name))?;
        warn_of_follow_problem(context, followed);
        if !has_daemon {
            context.show_note(step!("note: the records are set once " ["djdns serve"] " runs"));
        }
        if matches!(claimed.state, ClaimState::Waiting | ClaimState::NotGranted) {
            context.show_note(format!(
                "note: {} resolves once the participants grant it",
                claimed.name
            ));
        }
        Ok(())
    }
}

impl ReleaseCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let options = ReleaseOptions { key: self.author.key, force: self.yes };
        let release = context.release_name(&self.name, &options)?;
        if context.json {
            let proposal = release.proposal.as_ref().map(|proposal| proposal.id.to_string());
            return output::print_json(&ClaimedNameJson {
                proposal,
                ..ClaimedNameJson::new(&release.released)
            });
        }
        output::print(&format!("released {}\n", self.name))?;
        if let Some(proposal @ Proposal { id, .. }) = &release.proposal {
            let parent = quote_page_name(self.name.parent().unwrap_or(Name::root()));
            context.show_note(format!(
                "proposed {}: {}",
                id.short(),
                propose::describe_proposal_state(proposal, &DisplayNames::unnamed())
            ));
            if proposal.votes_needed.is_some() {
                context.show_note(
                    step!("Participants approve with " ["djdns vote {parent} {}", id.short()]),
                );
            }
        }
        let page = release.released.page.short();
        match release.released.state {
            ClaimState::Trusted => context.show_note(
                message!("Its page still resolves here")
                    .step(step!(["djdns page forget {page} --untrust"] " removes it"))
                    .joined(". "),
            ),
            ClaimState::Granted | ClaimState::Waiting => context.show_note(step!(
                "When no link leads to its empty page any more, "
                ["djdns page forget {page}"]
                " removes that page"
            )),
            ClaimState::NotGranted => {}
        }
        Ok(())
    }
}

fn describe_claim_state(claimed: &ClaimedName) -> String {
    match (claimed.state, claimed.proposal) {
        (ClaimState::Granted, _) => "granted".to_owned(),
        (ClaimState::Trusted, _) => "whole page".to_owned(),
        (ClaimState::Waiting, Some(id)) => format!("proposed ({})", id.short()),
        (ClaimState::Waiting, None) => "requested".to_owned(),
        (ClaimState::NotGranted, _) => "not granted".to_owned(),
    }
}

fn format_addresses(followed: &FollowedName) -> String {
    let texts: Vec<String> = followed.addresses.iter().map(IpAddr::to_string).collect();
    if texts.is_empty() { "none".to_owned() } else { texts.join(", ") }
}

fn warn_of_follow_problem(context: &CommandContext, followed: &FollowedName) {
    if let Some(trouble) = &followed.trouble {
        context.show_note(format!("note: {} may be out of date: {trouble}", followed.name));
    }
}
