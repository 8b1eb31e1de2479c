//! `djdns propose`: signs operations, with the proposer's own approval.

use std::{
    io::{self, IsTerminal},
    path::PathBuf,
};

use crate::{
    json::contract::prints, members::MemberProposalsJson, propose::batch::ProposedBatchJson,
};
use clap::{Args, Subcommand};
use djdns_api::{
    change::{DiffLine, SiteChange},
    draft::PageSelector,
    text,
    text::change::diff,
};
use djdns_base::{
    key::Signature,
    util::{
        message::{message, step},
        people::{DisplayNames, DisplayWithNames},
    },
};
use djdns_client::{
    Change, ClientError, KeyRef, Proposal, ProposalState, ProposeOptions, Result, Reverted,
    seats::LeavingMember,
};
use djdns_governance::operation::write_acceptance;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    json::proposals::ProposalJson,
    members,
    output::{self, TerminalStyle},
    page::accept,
    proposals::{
        self,
        cards::{self, TerminalCardRenderer},
    },
    seats,
    subpage::SubpageArgs,
};

pub mod batch;

/// Propose a link, a revert, or a change of members or parameters.
///
/// To change names, see `djdns set`, `add`, `delete` and `names import`.
///
/// Prints the proposal with its id. Scripts get only the whole id on standard output. Your own vote for it is cast at
/// the same time, unless you give --no-vote. The other members find it with `djdns inbox`.
///
/// A change of names needs a little over 30 % of the votes. A change of
/// members, parameters or a subpage's owner needs 70 %. A page can set other thresholds. Each vote is weighted
/// by the member's power.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns propose ff.ct participant remove bob --as alice\n  \
                  djdns propose ff.ct --from-request 4c5d6e --as alice")]
#[command(add = prints::<ProposalJson>().or::<ProposedBatchJson>("for a request with several names"))]
pub(crate) struct ProposeCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    #[command(subcommand)]
    what: Option<ProposeSubcommand>,
    /// Propose exactly what this request asks for: its id, or its first six or more digits
    #[arg(long, value_name = "ID", value_parser = args::parse_id_prefix)]
    from_request: Option<String>,
    #[command(flatten)]
    casting: ProposerArgs,
}

/// The proposer's key, vote and reason.
#[derive(Args, Clone, Default)]
pub struct ProposerArgs {
    #[command(flatten)]
    pub author: SignerArgs,
    /// Do not vote for the change yourself
    #[arg(long, global = true)]
    pub no_vote: bool,
    /// A reason for your vote, for the other members
    #[arg(long, value_name = "TEXT", global = true, conflicts_with = "no_vote")]
    pub reason: Option<String>,
}

impl ProposerArgs {
    /// Whether any of these options is on the command line.
    pub fn has_any_option(&self) -> bool {
        self.author.key.is_some() || self.no_vote || self.reason.is_some()
    }

    /// The options for the client.
    pub fn options(&self) -> ProposeOptions {
        let key = self.author.key.clone();
        let reason = self.reason.clone();
        ProposeOptions { key, reason, no_vote: self.no_vote, ..ProposeOptions::default() }
    }
}

#[derive(Subcommand)]
enum ProposeSubcommand {
    #[command(flatten)]
    One(SingleOperationSubcommand),
    /// Undo a change that took effect, by proposing its opposite.
    ///
    /// Names get their previous records back. Records that were changed again later stay, and are listed. A
    /// batch is undone as one batch. For a change of members, parameters or a subpage's owner the
    /// command that undoes it is shown.
    ///
    /// ID may also be a version from `djdns site versions`. An earlier version is brought back. For the served version, the
    /// site returns to what it was before.
    ///
    /// To go back to an earlier state of the whole page, use `djdns page export PAGE --height N` and `djdns names import`.
    #[command(after_help = "EXAMPLE\n  djdns propose ff.ct revert f578aa93 --as alice")]
    #[command(add = prints::<ProposedBatchJson>())]
    Revert {
        /// The proposal or batch, as `djdns page history` shows it: its id, or its first six or more digits
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        operation: String,
    },
}

/// Subcommands that propose one operation.
#[derive(Subcommand)]
enum SingleOperationSubcommand {
    /// Link a subpage, which then answers for LABEL and all names below it.
    ///
    /// If you can change the subpage, it first gets the records that this page has for these names.
    #[command(
        after_help = "EXAMPLE\n  djdns propose ct link friends 5f0c1d --as alice\n  djdns propose ct link friends DJDNS:FRIENDS.CT/AAAA…"
    )]
    #[command(add = prints::<ProposalJson>())]
    Link(SubpageArgs),
    /// Add, remove or replace a member, or change the power of one.
    #[command(after_help = "EXAMPLE\n  djdns propose ff.ct participant power bob=3 --as alice")]
    Participant {
        #[command(subcommand)]
        change: ParticipantSubcommand,
    },
    /// Change parameters of the page.
    ///
    /// Parameters that you do not name stay. track1_bp and track2_bp are in basis points (100 are 1 %).
    /// seal_interval and soft_ttl_max are in seconds, or written as 1h30m. `djdns page show --help`
    /// explains all of them.
    #[command(
        after_help = "EXAMPLE\n  djdns propose ff.ct params track1_bp=4000 soft_ttl_max=1h --as alice"
    )]
    #[command(add = prints::<ProposalJson>())]
    Params {
        /// Parameters and their new values
        #[arg(value_name = "KEY=VALUE", required = true, value_parser = args::parse_assignment)]
        values: Vec<(String, String)>,
    },
    /// Replace the subpage that is linked at a label.
    #[command(after_help = "EXAMPLE\n  djdns propose ct relink friends 5f0c1d --as alice")]
    #[command(add = prints::<ProposalJson>())]
    Relink(SubpageArgs),
    /// Remove the link to a subpage.
    ///
    /// This needs 70 % of the votes, and takes effect when it is final. The subpage's names then resolve only on
    /// machines that trust the subpage itself.
    #[command(after_help = "EXAMPLE\n  djdns propose ct unlink music --as alice")]
    #[command(add = prints::<ProposalJson>())]
    Unlink {
        /// One label, directly below the page
        label: String,
    },
}

#[derive(Subcommand)]
enum ParticipantSubcommand {
    /// Add a member, who agreed with `djdns page accept`.
    ///
    /// With --file, the people become one batch, which takes one vote of each member.
    #[command(
        override_usage = "djdns propose <PAGE> participant add [OPTIONS] --acceptance <CODE> <KEY[=POWER]>\n       \
                          djdns propose <PAGE> participant add [OPTIONS] --file <FILE>",
        after_help = "EXAMPLE\n  djdns propose ff.ct participant add z6Mk…=2 --acceptance accept:…"
    )]
    #[command(add = prints::<ProposalJson>().or::<MemberProposalsJson>("with --file"))]
    Add {
        /// The new member's key, and her power, the weight of her vote [default: 1]
        #[arg(value_name = "KEY[=POWER]", value_parser = args::parse_key_and_power, required_unless_present = "file")]
        key: Option<(String, u32)>,
        /// The code that `djdns page accept` printed for the new member
        #[arg(long, value_name = "CODE", value_parser = accept::parse_acceptance_code, required_unless_present = "file")]
        acceptance: Option<Signature>,
        /// A file with `KEY[=POWER] CODE` on each line; `-` is standard input
        #[arg(long, value_name = "FILE", conflicts_with_all = ["key", "acceptance"])]
        file: Option<PathBuf>,
    },
    /// Remove one or many members.
    #[command(
        override_usage = "djdns propose <PAGE> participant remove [OPTIONS] <KEY>...",
        after_help = "EXAMPLE\n  djdns propose ff.ct participant remove bob --as alice"
    )]
    #[command(add = prints::<ProposalJson>().or::<MemberProposalsJson>("for several keys"))]
    Remove {
        /// The members. Several become one batch
        #[arg(value_name = "KEY", required = true)]
        keys: Vec<String>,
        /// Do not ask if votes or seats are lent to them
        #[arg(long)]
        yes: bool,
        /// Leave the members their names, services and agents
        #[arg(long)]
        keep_grants: bool,
    },
    /// Change the power of a member, which is the weight of her vote.
    #[command(
        override_usage = "djdns propose <PAGE> participant power [OPTIONS] <KEY=POWER>",
        after_help = "EXAMPLE\n  djdns propose ff.ct participant power bob=3 --as alice"
    )]
    #[command(add = prints::<ProposalJson>())]
    Power {
        /// The member and her new power
        #[arg(value_name = "KEY=POWER", value_parser = args::parse_key_with_power)]
        key: (String, u32),
    },
    /// Replace a member's key, for example a lost key.
    #[command(
        override_usage = "djdns propose <PAGE> participant replace [OPTIONS] --acceptance <CODE> <OLD> <NEW>",
        after_help = "EXAMPLE\n  djdns propose ff.ct participant replace z6Mk…old z6Mk…new \
                      --acceptance accept:…"
    )]
    #[command(add = prints::<ProposalJson>())]
    Replace {
        /// The member's current key
        old: String,
        /// The new key
        new: String,
        /// The code that `djdns page accept` printed for the new key
        #[arg(long, value_name = "CODE", value_parser = accept::parse_acceptance_code)]
        acceptance: Signature,
    },
}

impl ProposeCommand {
    pub(crate) fn from_request(
        page: PageSelector,
        id: String,
        casting: ProposerArgs,
    ) -> ProposeCommand {
        ProposeCommand { page, what: None, from_request: Some(id), casting }
    }

    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let ProposeCommand { page, what, from_request, casting } = self;
        let options = ProposeOptions { list_changes: !context.json, ..casting.options() };
        match (what, from_request) {
            (Some(ProposeSubcommand::Revert { operation }), None) => {
                match context.revert(&page, &operation, &options)? {
                    Reverted::Proposal(proposal) => print_proposal(context, &page, &proposal),
                    Reverted::Batch(proposed) => batch::show(context, &proposed, false),
                }
            }
            (
                Some(ProposeSubcommand::One(SingleOperationSubcommand::Participant { change })),
                None,
            ) => change.run(context, &page, &options),
            (Some(ProposeSubcommand::One(what)), None) => {
                let proposal = context.propose(&page, &what.into_change()?, &options)?;
                print_proposal(context, &page, &proposal)
            }
            (None, Some(petition)) => {
                let key = djdns_client::participant::unlock_participant_key(
                    context,
                    &page,
                    options.key.as_deref(),
                )?;
                match context.propose_petition_as_batch(&page, &petition, &options, &key)? {
                    (proposal, None) => print_proposal(context, &page, &proposal),
                    (_, Some(proposed)) => batch::show(context, &proposed, false),
                }
            }
            (Some(_), Some(_)) => Err(ClientError::invalid(
                message!("--from-request proposes exactly what the request asks for")
                    .step("Do not name another change")
                    .joined(". "),
            )),
            (None, None) => Err(ClientError::invalid(
                message!("the change to propose is missing")
                    .step(step!(
                        "Use link, relink, unlink, revert, participant, params, or "
                        {"--from-request"}
                        " ID"
                    ))
                    .step(step!("To change names, see "["djdns set --help"])),
            )),
        }
    }
}

impl SingleOperationSubcommand {
    fn into_change(self) -> Result<Change> {
        Ok(match self {
            SingleOperationSubcommand::Link(subpage) => subpage.into_link_change(),
            SingleOperationSubcommand::Relink(subpage) => subpage.into_relink_change(),
            SingleOperationSubcommand::Unlink { label } => Change::Unlink { label },
            SingleOperationSubcommand::Params { values } => Change::Parameters(values),
            SingleOperationSubcommand::Participant { change } => change.into_change()?,
        })
    }
}

impl ParticipantSubcommand {
    fn run(self, context: &mut CommandContext, page: &str, options: &ProposeOptions) -> Result<()> {
        let keep_grants = matches!(self, ParticipantSubcommand::Remove { keep_grants: true, .. });
        let options = &ProposeOptions { keep_grants, ..options.clone() };
        let signer = options.key.as_deref();
        if let ParticipantSubcommand::Remove { keys, yes, .. } = &self
            && let [key] = &keys[..]
            && !seats::confirm_removal(context, page, LeavingMember::Key(key), signer, *yes)?
        {
            return Ok(());
        }

        let proposed = match self {
            ParticipantSubcommand::Add { file: Some(file), .. } => {
                let people = members::read_newcomers(context, &file)?;
                context.add_members(page, people, options)?
            }
            ParticipantSubcommand::Remove { keys, yes, .. } if keys.len() > 1 => {
                let mut members = Vec::new();
                for key in keys {
                    let key = KeyRef::from(key).resolve(context)?;
                    if !members.contains(&key) {
                        members.push(key);
                    }
                }
                if !seats::confirm_removal(
                    context,
                    page,
                    LeavingMember::Several(&members),
                    signer,
                    yes,
                )? {
                    return Ok(());
                }
                context.remove_members(page, &members, options)?
            }
            one => {
                let proposal = context.propose(page, &one.into_change()?, options)?;
                return print_proposal(context, page, &proposal);
            }
        };

        members::print_proposed_members(context, page, &proposed)
    }

    /// The change of one person.
    fn into_change(self) -> Result<Change> {
        let missing = || ClientError::invalid("the participant's key is missing");

        Ok(match self {
            ParticipantSubcommand::Add { key, acceptance, .. } => {
                let ((key, power), acceptance) = key.zip(acceptance).ok_or_else(missing)?;
                let acceptance = write_acceptance(&acceptance);
                Change::AddParticipant { key: key.into(), power, acceptance }
            }
            ParticipantSubcommand::Remove { mut keys, .. } => {
                Change::RemoveParticipant { key: keys.pop().ok_or_else(missing)?.into() }
            }
            ParticipantSubcommand::Power { key: (key, power) } => {
                Change::SetPower { key: key.into(), power }
            }
            ParticipantSubcommand::Replace { old, new, acceptance } => Change::ReplaceParticipant {
                old: old.into(),
                new: new.into(),
                acceptance: write_acceptance(&acceptance),
            },
        })
    }
}

/// Prints only the id to standard output, for scripts, and the proposal to standard error.
pub fn print_proposal(
    context: &mut CommandContext,
    page: &str,
    operation: &Proposal,
) -> Result<()> {
    if context.json {
        return output::print_json(&ProposalJson::from(operation));
    }
    // The command has only taken an earlier change back, so there is nothing to vote on.
    if operation.state == ProposalState::Withdrawn && operation.changes_records() {
        return Ok(());
    }
    // A person at a terminal finds the short id in the card.
    if context.details || context.quiet || !io::stdout().is_terminal() {
        output::print(&format!("{}\n", operation.id))?;
    }
    if context.quiet {
        return Ok(());
    }
    let operations = std::slice::from_ref(operation);
    let known = context.key_names_for_proposals(page, operations);
    if !context.details {
        let ids = [operation.id].into_iter().chain(operation.deciding_batch());
        let mut reviews = context.fetch_reviews(page, ids)?;
        // The command has reported them already.
        reviews.omit_side_effects(&operation.side_effects);
        let cards = TerminalCardRenderer {
            known: &known,
            reviews: &reviews,
            style: TerminalStyle::plain(),
        };
        if let Some(card) = cards.render_operation(operation) {
            context.show_note(card.trim_end());
            let machines = cards::fetch_next_seal_status(context, page, &[], operations)?;
            if let Some(why) =
                machines.and_then(|machines| cards::describe_finality_delay(&machines, &known))
            {
                context.show_note(why);
            }
            return Ok(());
        }
    }
    for line in describe_proposed_site(context, page, operation)? {
        context.show_note(output::sanitize(&line.to_string()));
    }
    context.show_note(describe_proposal_state(operation, known.people()));
    // If too few nodes can sign, the operation's reason already says what is missing.
    let progress = operation.delay.as_ref().filter(|_| operation.seal_due.is_none());
    if let Some(progress) = progress
        && context.can_be_sealed(page)?
    {
        context.show_note(progress.to_string_with_names(known.people()));
    }
    proposals::print_proposal_warning(context, operation, &known);
    proposals::warn_of_rivals(context, page, operation, &known);
    Ok(())
}

/// The size, the changed files and the preview of a proposed site.
fn describe_proposed_site(
    context: &mut CommandContext,
    page: &str,
    operation: &Proposal,
) -> Result<Vec<DiffLine>> {
    // An ended operation has no changed files, and its review would read the log.
    if operation.end_height().is_some() || !operation.changes_records() {
        return Ok(Vec::new());
    }
    let reviews = context.fetch_reviews(page, [operation.id])?;
    let site = reviews.get(operation.id).and_then(|review| review.diffs.first()?.site.as_ref());
    Ok(site
        .filter(|site| !matches!(site, SiteChange::Removed))
        .map_or_default(diff::describe_site_change))
}

/// The change, its state and what is missing, in a sentence.
pub fn describe_proposal_state(operation: &Proposal, people: &DisplayNames) -> String {
    let change = operation.subject.named(people);
    let state = text::proposal::state_label(operation.state);
    format!("{change} ({state}): {}", proposals::explain_proposal_state(operation, people))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proposals::tests::operation;

    #[test]
    fn the_state_of_an_operation_is_one_sentence() {
        assert_eq!(
            describe_proposal_state(&operation(), &DisplayNames::default()),
            "set a A (open): 1 more vote is needed"
        );
    }
}
