//! `djdns host`, `unhost` and `delegate`: a participant's sealing node and lent votes (G6).

use crate::json::contract::prints;
use clap::{ArgGroup, Args};
use djdns_api::{
    draft::PageSelector,
    text::{absence, display_domain},
};
use djdns_base::{time, util::plural::format_percent};
use djdns_client::{
    ClientError, DelegateOptions, HostOptions, KeyRef, PresenceUpdate, Result, local_time,
    participant, presence::parse_person_name, seats::SeatControl,
};
use djdns_governance::limits::BASIS_POINTS;
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    output, seats,
};

/// Choose the node that signs final changes of a page for you.
///
/// Run this once on your own machine, as every member does on theirs. Changes with enough votes become
/// final when nodes seal the page, which means that they sign its new state together. That needs the nodes of
/// members with 70 % of the power (the weight of their votes); the other nodes may be off. Your identity key
/// stays with you: the node has its own key.
///
/// On a page of two or three equal members, every node has to sign. The nodes need not be on together.
///
/// If you move to another node, the previous node has to run until a final change names the new node.
///
/// If this machine has the setting public-address or a web address, that address is written into the page, where every
/// reader sees it. A copy of the page then finds this machine without the DHT.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns host ff.ct --as alice\n  \
                        djdns host ff.ct --node did:key:z6Mk… --as alice")]
#[command(add = prints::<PresenceJson>())]
pub(crate) struct HostCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// The node: its did:key, or the first letters that tables show [default: this node]
    #[arg(long, value_name = "KEY")]
    node: Option<String>,
    /// The name that the other members see; `-` for none [default: your previous name, or your key's name]
    #[arg(long, value_name = "NAME", value_parser = parse_name_argument)]
    name: Option<String>,
    /// Your previous node is permanently lost, so the new node signs without it. This is refused while that node is seen to sign.
    /// If it runs unseen, both may vote, and the page can fork
    #[arg(long)]
    old_node_lost: bool,
    /// Replace a previous node that runs, but has not signed an overdue change, as a stolen machine may do
    #[arg(long, requires = "old_node_lost")]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// Undo `djdns host`, so that no node signs for you.
///
/// From the next final change on, no node signs for you. Changes of the page then become final only if the
/// nodes of enough other members sign.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns unhost ff.ct --as alice")]
#[command(add = prints::<PresenceJson>())]
pub(crate) struct UnhostCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    #[command(flatten)]
    author: SignerArgs,
}

/// Lend your vote while you are away, or take it back.
///
/// Each member whom you name votes with a share of your power, which is the weight of your
/// vote. The rest abstains. If you vote yourself on a proposal, your own vote counts there. A delegate who has also
/// delegated passes your power on, for at most eight steps. A proposal still needs two members who vote
/// themselves, so a page of two cannot decide without you.
///
/// Your machine still has to sign seals, the records that make changes final. To switch it off, lend your seat
/// too: on a terminal the command offers that, and a script needs --seat. The machine of the delegate with the largest
/// share then signs for you, from the next seal on. `djdns status` says when your machine may go off.
///
/// A seat is more trust than a vote. A machine with over 30 % of the power can stall the page, with 40 % it can
/// fork it, and with 70 % it can seal anything. The loan opens none of your services and agents to that
/// machine.
///
/// --until ends the loan of the vote with the first seal after that time. On a page without seals it lasts until you
/// run --back. The seat returns when you use djdns again after that time.
#[derive(Args)]
#[command(
    group = ArgGroup::new("way").required(true).args(["to", "back"]),
    after_help = "EXAMPLE\n  djdns delegate ff.ct --to bob=60 --to carol=40 --until 2027-01-15 --as \
                  alice\n  djdns delegate ourclub --to bob --seat\n  djdns delegate ff.ct --back --as alice"
)]
#[command(add = prints::<PresenceJson>())]
pub(crate) struct DelegateCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// A member, by name or key, and the share of your power in percent, with up to two decimals [default: 100]; may be repeated
    #[arg(long, value_name = "KEY[=PERCENT]", value_parser = parse_delegate_share)]
    to: Vec<(String, u16)>,
    /// End of the delegation: its last day in your time zone, a time as in RFC 3339, or a duration such as 14d [default: until --back]
    #[arg(long, value_name = "WHEN", requires = "to")]
    until: Option<String>,
    /// Also lend your seat, so that your machine may go off
    #[arg(long, conflicts_with = "back")]
    seat: bool,
    /// Lend only the vote, without asking about the seat
    #[arg(long, conflicts_with_all = ["back", "seat"])]
    no_seat: bool,
    /// Lend the seat even if one machine then signs for over 30 % of the power
    #[arg(long, requires = "seat")]
    allow_concentration: bool,
    /// Take your vote back at once, and your seat with the next seal
    #[arg(long)]
    back: bool,
    /// Ask nothing. The seat is lent only with --seat, and over 30 % only with --allow-concentration
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output of all three commands.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PresenceJson {
    page: String,
    id: String,
    participant: String,
    node: Option<String>,
    /// Delegates with their shares in basis points.
    away: Vec<(String, u16)>,
    until: Option<u64>,
    /// The delegate to whom the seat is lent.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_lent_to: Option<String>,
}

impl HostCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let options = HostOptions {
            key: self.author.key,
            node: self.node.map(KeyRef::from),
            name: self.name.map(|name| if name == "-" { String::new() } else { name }),
            old_node_lost: self.old_node_lost,
        };
        let is_here = options.node.is_none();
        let details = context.details;
        let update = context.host_with_consent(&self.page, &options, self.yes)?;
        PresenceJson::from_update(&update).print(context, |said| {
            if said.seat_lent_to.is_some() {
                return said.describe_lending();
            }
            let node = said.node.as_deref().unwrap_or_default();
            let page = display_domain(&said.page);
            let machine = if is_here && !details {
                "this machine".to_owned()
            } else {
                format!("the machine {node}")
            };
            format!("you chose {machine} to make changes of {page} final for you")
        })
    }
}

impl UnhostCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let said =
            PresenceJson::from_update(&context.unhost(&self.page, self.author.key.as_deref())?);
        said.print(context, |said| {
            format!("you withdrew your choice of a machine for {}", display_domain(&said.page))
        })
    }
}

impl DelegateCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.yes {
            context.stop_asking();
        }

        let until = self.until.map(|text| local_time::parse_end(&text, clock::now()));
        let mut options = DelegateOptions {
            key: self.author.key,
            until: until.transpose().map_err(ClientError::invalid)?,
            seat: self.seat,
            allow_concentration: self.allow_concentration,
        };
        // With --back the list is empty.
        let mut to: Vec<(KeyRef, u16)> = Vec::new();
        for (name, share) in self.to {
            to.push((context.find_delegate_by_name(&self.page, &name)?, share));
        }
        let to = context.resolve_delegates(&to)?;
        let key = participant::unlock_participant_key(context, &self.page, options.key.as_deref())?;

        if !self.back {
            let departure = context.forecast_departure(&self.page, key.public(), Some(&to))?;
            let signer = options.key.as_deref();
            if !seats::confirm_departure(
                context,
                &self.page,
                departure.as_deref(),
                signer,
                self.yes,
            )? {
                return Ok(());
            }
        }
        if !self.seat && !self.no_seat {
            seats::offer_seat_loan(context, &self.page, key.public(), &to, &mut options)?;
        }

        let update =
            context.delegate_with_key(&self.page, &to, &options, &key, SeatControl::Flag)?;
        if !self.back {
            warn_if_all_must_vote(context, &self.page);
        }
        PresenceJson::from_update(&update).print(context, PresenceJson::describe_lending)
    }
}

fn warn_if_all_must_vote(context: &mut CommandContext, page: &str) {
    let Ok(info) = context.page_info(page) else { return };
    let members = info.summary.participants;
    let min_voters = info.parameters.min_voters;

    if let Some(warning) = absence::warn_if_all_must_vote(&info.summary.name, members, min_voters) {
        context.warn(warning);
    }
}

impl PresenceJson {
    fn from_update(update: &PresenceUpdate) -> PresenceJson {
        PresenceJson {
            page: update.page.to_string(),
            id: update.id.to_string(),
            participant: update.participant.to_string(),
            node: update.node.map(|node| node.to_string()),
            away: update.delegates.iter().map(|(key, share)| (key.to_string(), *share)).collect(),
            until: update.until,
            seat_lent_to: update.seat_lent_to.map(|delegate| delegate.to_string()),
        }
    }

    fn print(
        self,
        context: &CommandContext,
        sentence: impl FnOnce(&PresenceJson) -> String,
    ) -> Result<()> {
        if context.json {
            return output::print_json(&self);
        }
        output::print_wrapped(&(sentence(&self) + "\n"))
    }

    fn describe_lending(&self) -> String {
        if self.away.is_empty() {
            return format!("your vote on {} is yours again", display_domain(&self.page));
        }
        let end = match self.until {
            Some(until) => format!("until the first final change after {}", time::date(until)),
            None => "until you take it back".to_owned(),
        };
        let lent: u32 = self.away.iter().map(|(_, share)| u32::from(*share)).sum();
        let rest = match 10_000 - lent {
            0 => String::new(),
            rest => format!("; {} of it abstains", format_percent(rest)),
        };
        format!("your vote on {} is lent {end}{rest}", display_domain(&self.page))
    }
}

/// Reads a person's name.
fn parse_name_argument(text: &str) -> Result<String, String> {
    match text == "-" {
        true => Ok(text.to_owned()),
        false => parse_person_name(text),
    }
}

/// Splits `KEY[=PERCENT]` into the key and basis points; all of them without a share.
fn parse_delegate_share(text: &str) -> Result<(String, u16), String> {
    match text.rsplit_once('=') {
        Some((key, share)) => Ok((key.to_owned(), djdns_client::parse::parse_percentage(share)?)),
        None => Ok((text.to_owned(), BASIS_POINTS)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_is_a_percentage_with_two_decimals() {
        let check = |text: &str, expect: Option<u16>| {
            assert_eq!(
                parse_delegate_share(&format!("bob={text}")).ok().map(|(_, share)| share),
                expect,
                "{text}"
            );
        };
        check("60", Some(6000));
        check("60%", Some(6000));
        check("33.3", Some(3330));
        check("0.01", Some(1));
        check("100", Some(10_000));
        for wrong in
            ["0", "100.01", "101", "-1", "1e2", "1.234", "", ".5", "656", "1000", "9999999"]
        {
            check(wrong, None);
        }
        assert_eq!(parse_delegate_share("bob"), Ok(("bob".to_owned(), BASIS_POINTS)));
    }
}
