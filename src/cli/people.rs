//! `djdns invite` and `djdns people`: lists the members of a club, and changes them by name.

pub(super) mod grants;
mod leave;
pub(super) mod lending;

use std::path::PathBuf;

use crate::json::contract::prints;
use crate::members::MemberProposalsJson;
use crate::page::invite::InviteJson;
use crate::seats::PruningJson;
use clap::{Args, Subcommand};
use djdns_api::{
    change::OperationSubject,
    draft::PageSelector,
    text::{display_domain, plain_text::format_list_item, shell_word::quote_page_name},
};
use djdns_base::util::plural::format_count;
use djdns_client::{
    ProposalState, ProposeOptions, Result, SignOptions, participant, signing::KeyNames,
};
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    json::proposals::{BatchJson, ProposalJson},
    members,
    output::{self, TextColor},
    page::invite,
    proposals::cards::TerminalCardRenderer,
    status,
    table::{TextTable, text_cell},
};

/// Print an invitation to your club.
///
/// Send the line to a friend, who runs `djdns join` with it. The line is not secret, and gives no vote: the members
/// decide on each request to join.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns invite\n  djdns invite ourclub")]
#[command(add = prints::<InviteJson>())]
pub(crate) struct InviteCommand {
    /// The club [default: your only club]
    #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
    club: Option<PageSelector>,
    /// Also draw it as a QR code
    #[arg(long)]
    qr: bool,
}

impl InviteCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        invite::PageInviteCommand { page: context.resolve_club(self.club)?, qr: self.qr }
            .run(context)
    }
}

/// Show the members of your club, remove a member, or leave.
///
/// Removing and leaving are proposals, on which the members vote. To add a friend, see `djdns invite`.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns people\n  djdns people remove dan\n  djdns people ourclub leave"
)]
#[command(add = prints::<PeopleJson>())]
pub(crate) struct PeopleCommand {
    /// The club [default: your only club]
    #[arg(value_name = "CLUB", value_parser = args::parse_page_selector)]
    club: Option<PageSelector>,
    #[command(subcommand)]
    action: Option<PeopleSubcommand>,
}

#[derive(Subcommand)]
enum PeopleSubcommand {
    /// List the members, and who is about to come or go. This is the default.
    #[command(after_help = "EXAMPLE\n  djdns people list")]
    #[command(add = prints::<PeopleJson>())]
    List,
    /// Show who carries the lent votes, and how yours was cast.
    ///
    /// Lists up to 20 members who carry the most, and names circles of loans, and delegates who are silent or have left. To lend
    /// your vote, see `djdns delegate`.
    #[command(after_help = "EXAMPLE\n  djdns people lending")]
    #[command(add = prints::<lending::LendingJson>())]
    Lending {
        #[command(flatten)]
        author: SignerArgs,
    },
    /// Show what a person holds: votes, machines, names, services and agents.
    ///
    /// Gateways, passes and secrets are listed only on the machine that has granted them.
    #[command(after_help = "EXAMPLE\n  djdns people show dan")]
    #[command(add = prints::<grants::MemberGrantsJson>())]
    Show {
        /// The name of a present or former member, or a key
        name: String,
    },
    /// Propose to remove one or many members.
    ///
    /// Several members become one batch, which takes one vote of each member. Each removal takes one of your slots.
    ///
    /// The member's vote, machines, passes and gateways end with the removal. The same votes end her names,
    /// services and agents, once the removal is final.
    #[command(
        after_help = "EXAMPLE\n  djdns people remove dan\n  djdns people remove dan eve --keep-grants\n  djdns people remove --file absent.txt"
    )]
    #[command(add = prints::<ProposalJson>().or::<MemberProposalsJson>("for several people"))]
    Remove {
        /// The members' names, or the first letters of their keys
        #[arg(value_name = "NAME", required_unless_present = "file")]
        names: Vec<String>,
        /// A file with a name or key on each line; `-` is standard input
        #[arg(long, value_name = "FILE")]
        file: Option<PathBuf>,
        /// Leave the member her names, services and agents
        #[arg(long)]
        keep_grants: bool,
        /// End the member's names, services and agents. This is the default
        #[arg(long, conflicts_with = "keep_grants")]
        end_grants: bool,
        /// Do not ask if votes or seats are lent to them
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        signing: SigningArgs,
    },
    /// Propose to remove the members who have vanished.
    ///
    /// Such a member has not been heard for 30 days, also by the other machines, and no present member signs and
    /// votes for her. On a terminal the command names them and asks first. The removals become one batch, as large
    /// as your free slots allow, and of at most 2,000 members. Removals that are proposed already get your vote.
    #[command(after_help = "EXAMPLE\n  djdns people prune")]
    #[command(add = prints::<PruningJson>())]
    Prune {
        /// Leave the members their names, services and agents
        #[arg(long)]
        keep_grants: bool,
        #[command(flatten)]
        author: SignerArgs,
    },
    /// End what a former member still holds.
    ///
    /// What this machine has granted ends at once, and the rest is proposed. Where it is unsure whose a grant is, the
    /// command asks.
    #[command(after_help = "EXAMPLE\n  djdns people end dan\n  djdns people end dan nas.ourclub")]
    #[command(add = prints::<Vec<grants::RevokedGrantJson>>())]
    End {
        /// The former member's name or key
        name: String,
        /// End only the grants with these names, even if it is unsure whose they are
        #[arg(value_name = "GRANT")]
        only: Vec<String>,
        #[command(flatten)]
        signing: SigningArgs,
    },
    /// Propose to leave the club.
    ///
    /// The club stays on this machine, and its names still work.
    #[command(after_help = "EXAMPLE\n  djdns people leave")]
    #[command(add = prints::<ProposalJson>())]
    Leave {
        /// Do not ask if votes or seats are lent to you
        #[arg(long)]
        yes: bool,
        #[command(flatten)]
        signing: SigningArgs,
    },
}

#[derive(Args)]
struct SigningArgs {
    /// A reason, for the other members
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    #[command(flatten)]
    author: SignerArgs,
}

impl SigningArgs {
    fn options(self) -> ProposeOptions {
        ProposeOptions { key: self.author.key, reason: self.reason, ..ProposeOptions::default() }
    }
}

impl PeopleCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let action = self.action.unwrap_or(PeopleSubcommand::List);
        let club = match action {
            PeopleSubcommand::List
            | PeopleSubcommand::Lending { .. }
            | PeopleSubcommand::Show { .. } => context.resolve_club(self.club)?,
            _ => context.resolve_only_page(self.club)?,
        };
        match action {
            PeopleSubcommand::List => list(context, &club),
            PeopleSubcommand::Lending { author } => {
                lending::show(context, &club, author.key.as_deref())
            }
            PeopleSubcommand::Show { name } => grants::show(context, &club, &name),
            PeopleSubcommand::Remove { names, file, keep_grants, end_grants: _, yes, signing } => {
                let options = ProposeOptions { keep_grants, ..signing.options() };
                match (&names[..], file) {
                    ([name], None) => grants::remove_member(context, &club, name, yes, &options),
                    (_, file) => {
                        let names = members::append_names_from_file(names, file.as_deref())?;
                        grants::remove_members(context, &club, &names, yes, &options)
                    }
                }
            }
            PeopleSubcommand::Prune { keep_grants, author } => {
                let options =
                    ProposeOptions { key: author.key, keep_grants, ..ProposeOptions::default() };
                super::seats::prune_vanished_members(context, &club, &options)
            }
            PeopleSubcommand::End { name, only, signing } => {
                grants::revoke_grants(context, &club, &name, &only, &signing.options())
            }
            PeopleSubcommand::Leave { yes, signing: SigningArgs { reason, author } } => {
                leave::propose_leaving(
                    context,
                    &club,
                    &SignOptions { key: author.key, reason },
                    yes,
                )
            }
        }
    }
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PeopleJson<'a> {
    page: String,
    page_id: String,
    members: Vec<PersonJson<'a>>,
    /// The proposals that change members or rules.
    proposals: Vec<ProposalJson<'a>>,
    /// The batches that admit or remove many people.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    batches: Vec<BatchJson>,
    requests: Vec<PersonJson<'a>>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct PersonJson<'a> {
    name: &'a str,
    key: String,
    is_own: bool,
}

fn list(context: &mut CommandContext, club: &str) -> Result<()> {
    let listing = context.list_length();
    let page = context.page_attendance(club, listing)?;
    let list = context.proposals(club, false)?;
    let mut batches = list.batches;
    batches.retain(|batch| {
        batch.first.iter().any(|proposal| matches!(proposal.subject, OperationSubject::Roster(_)))
    });
    let open = list.proposals.into_iter().filter(|proposal| {
        proposal.name.is_none()
            && matches!(proposal.state, ProposalState::Open | ProposalState::Passed)
    });
    let proposals: Vec<_> = open.collect();
    let mut requests = context.petitions(club, false)?.petitions;
    requests.retain(|request| request.joins_as.is_some());
    if context.json {
        let members = page.participants.iter();
        let members = members.map(|participant| PersonJson {
            name: &participant.name,
            key: participant.key.to_string(),
            is_own: participant.is_own,
        });
        let requests = requests.iter().map(|request| PersonJson {
            name: request.joins_as.as_deref().unwrap_or_default(),
            key: request.author.to_string(),
            is_own: false,
        });
        return output::print_json(&PeopleJson {
            page: page.name.to_string(),
            page_id: page.id.to_string(),
            members: members.collect(),
            proposals: output::to_json_reports(&proposals),
            batches: output::to_json_reports(&batches),
            requests: requests.collect(),
        });
    }
    let style = context.style;
    let known = KeyNames::load(context);
    let mut out = format!(
        "{}  {}\n",
        style.paint(TextColor::Bold, &display_domain(&page.name)),
        format_count(page.members, "member")
    );
    let mut table = TextTable::new(["", "", "", ""]);
    for one in &page.participants {
        let name = if one.is_own { format!("{} (you)", one.name) } else { one.name.clone() };
        let key = if context.details { one.key.to_string() } else { String::new() };
        table.add_row([
            text_cell(""),
            text_cell(name),
            status::node_contact_cell(one.contact, clock::wall_clock_now()),
            text_cell(key),
        ]);
    }
    out += &table.render(style);
    out += &members::describe_unlisted(page.participants.len(), page.members);

    let ids =
        batches.iter().map(|batch| batch.id).chain(proposals.iter().map(|proposal| proposal.id));
    let ids: Vec<_> = ids.collect();
    let reviews = context.fetch_reviews(club, ids.iter().copied())?;
    let cards = TerminalCardRenderer::new(&known, style);
    for review in ids.iter().filter_map(|id| reviews.get(*id)) {
        out += &cards.render_waiting_proposal(review);
    }
    let step = if !participant::own_participant_keys(context, club)?.is_empty() {
        format!("To decide: `djdns admit {}`", quote_page_name(club))
    } else {
        "The members decide.".to_owned()
    };
    for request in &requests {
        let name = known.display_name(&request.author);
        let action =
            if request.replaces_key() { "asks to replace a lost key" } else { "asks to join" };
        out += &format_list_item(&format!("{name} {action}\n{step}"));
    }
    context.print_paged(&out)
}
