//! `djdns propose`: signs operations, with the proposer's own approval.

use std::{
    io::{self, IsTerminal},
    path::PathBuf,
};

use clap::{Args, Subcommand};

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    members,
    output::{self, TerminalStyle},
    page::accept,
    proposals::{
        self,
        cards::{self, TerminalCardRenderer},
    },
    seats,
    subpage::SubpageArgs,
    zone,
};
use crate::{
    api::{
        change::{DiffLine, SiteChange},
        report::OperationReport,
        request::PageSelector,
    },
    client::{
        ApplyOptions, Change, ClientError, KeyRef, NewRecord, Proposal, ProposalState,
        ProposeOptions, Result, Reverted,
        propose::{apply::FileImport, hosts::SuffixPolicy},
        seats::LeavingMember,
    },
    governance::operation::write_acceptance,
    key::Signature,
    page::{rdata, record::RecordType},
    text::{
        self,
        change::diff,
        people::{DisplayNames, DisplayWithNames},
    },
};

pub(crate) mod batch;
pub(super) mod removal;

/// Propose a link, a revert, or a change of members or parameters.
///
/// To change names, see `djdns set`, `add`, `delete` and `names import`.
///
/// Prints the proposal with its id. Scripts get only the whole id on standard output. Your own vote for it is cast at
/// the same time, unless you give --no-vote. The other members find it with `djdns inbox`.
///
/// A change of a name includes your open changes of that name, and takes their place. A name that this machine has
/// claimed changes at once.
///
/// A change of names needs a little over 30 % of the votes. A change of
/// members, parameters or a subpage's owner needs 70 %. A page can set other thresholds. Each vote is weighted
/// by the member's power.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns propose ff.ct participant remove bob --as alice\n  \
                  djdns propose ff.ct --from-request 4c5d6e --as alice")]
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
pub(crate) struct ProposerArgs {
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
    pub(crate) fn has_any_option(&self) -> bool {
        self.author.key.is_some() || self.no_vote || self.reason.is_some()
    }

    /// The options for the client.
    pub(crate) fn options(&self) -> ProposeOptions {
        let key = self.author.key.clone();
        let reason = self.reason.clone();
        ProposeOptions { key, reason, no_vote: self.no_vote, ..ProposeOptions::default() }
    }
}

#[derive(Subcommand)]
enum ProposeSubcommand {
    #[command(flatten)]
    One(SingleOperationSubcommand),
    /// Propose all differences between a zone file and the page, as one batch.
    ///
    /// The batch replaces your open changes. Links to subpages stay, even if they are missing from the zone file. So do
    /// sites, services, music, agents, beacons and names that were granted to their owners, unless the file is an export.
    /// A hosts file or a Pi-hole's list of names only adds records.
    ///
    /// Every changed name takes one of your slots until the change is final. A member has 256
    /// slots unless the page says otherwise, and one always stays free. --dry-run shows the
    /// differences, how many of them fit, and how to get more slots.
    ///
    /// Deleting names needs a yes on a terminal, or --yes.
    #[command(
        hide = true,
        after_help = "EXAMPLE\n  djdns propose ff.ct apply ff.ct.zone --dry-run --as alice"
    )]
    Apply {
        /// The zone file (RFC 1035) or hosts file; `-` is standard input
        file: PathBuf,
        /// Show the differences and propose nothing
        #[arg(long)]
        dry_run: bool,
        /// Consent to deleting names, and to undoing the work of other members
        #[arg(long)]
        yes: bool,
        /// Also delete the sites, services, music, agents, beacons and granted names that the zone file lacks
        #[arg(long)]
        prune: bool,
    },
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
    Revert {
        /// The proposal or batch, as `djdns page history` shows it: its id, or its first six or more digits
        #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
        operation: String,
    },
}

/// Subcommands that propose one operation.
#[derive(Subcommand)]
enum SingleOperationSubcommand {
    /// Replace the records of one type at a name.
    ///
    /// Records of other types stay. Write the data as in a zone file. On a terminal, a target with a dot is a whole name.
    #[command(
        hide = true,
        after_help = "EXAMPLE\n  djdns propose ff.ct set brickwindows MX 10 mail.ct. --as alice"
    )]
    Set(RecordArgs),
    /// Add one record to a name.
    ///
    /// Records of the same type share one TTL.
    #[command(
        hide = true,
        after_help = "EXAMPLE\n  djdns propose ff.ct add brickwindows A 203.0.113.6 --as alice"
    )]
    Add(RecordArgs),
    /// Delete all records at a name, or only the records of one type.
    ///
    /// Names below it stay, unless you give --below. On a terminal the command offers to delete them too. To remove the
    /// link to a subpage use `unlink`, which needs more votes.
    #[command(
        hide = true,
        after_help = "EXAMPLE\n  djdns propose ff.ct delete shop.brickwindows CNAME --as alice"
    )]
    Delete {
        /// The name, such as www or www.ff.ct; `@` is the page itself
        owner: String,
        /// Only records of this type
        #[arg(value_name = "TYPE")]
        rtype: Option<RecordType>,
        /// Also delete all names below it, in one batch
        #[arg(long, conflicts_with = "rtype")]
        below: bool,
    },
    /// Link a subpage, which then answers for LABEL and all names below it.
    #[command(
        after_help = "EXAMPLE\n  djdns propose ct link friends 5f0c1d --as alice\n  djdns propose ct link friends DJDNS:FRIENDS.CT/AAAA…"
    )]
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
    Params {
        /// Parameters and their new values
        #[arg(value_name = "KEY=VALUE", required = true, value_parser = args::parse_assignment)]
        values: Vec<(String, String)>,
    },
    /// Replace the subpage that is linked at a label.
    #[command(after_help = "EXAMPLE\n  djdns propose ct relink friends 5f0c1d --as alice")]
    Relink(SubpageArgs),
    /// Remove the link to a subpage.
    ///
    /// This needs 70 % of the votes, and takes effect when it is final. The subpage's names then resolve only on
    /// machines that trust the subpage itself.
    #[command(after_help = "EXAMPLE\n  djdns propose ct unlink music --as alice")]
    Unlink {
        /// One label, directly below the page
        label: String,
    },
}

#[derive(Args)]
pub(crate) struct RecordArgs {
    /// The name, such as www or www.ff.ct; `@` is the page itself
    pub owner: String,
    /// The record type, such as A, MX or TYPE65280
    #[arg(value_name = "TYPE")]
    pub rtype: RecordType,
    /// The record's data. Give a text as one argument
    #[arg(required = true, value_parser = args::parse_record_data_word)]
    pub rdata: Vec<String>,
    /// Time to live: seconds, or 1h30m [default: the TTL of the current records, or one hour]
    #[arg(long, value_name = "S", value_parser = parse_ttl)]
    pub ttl: Option<u32>,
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
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let ProposeCommand { page, what, from_request, casting } = self;
        let options = ProposeOptions { list_changes: !context.json, ..casting.options() };
        match (what, from_request) {
            (Some(ProposeSubcommand::Apply { file, dry_run, yes, prune }), None) => {
                let options = ApplyOptions { propose: options, dry_run, yes };
                apply_zone_file(
                    context,
                    &page,
                    &FileImport {
                        file: &file,
                        text: &zone::read(&file)?,
                        prune,
                        ending: SuffixPolicy::from_options(None, options.yes),
                    },
                    &options,
                )
            }
            (Some(ProposeSubcommand::Revert { operation }), None) => {
                match context.revert(&page, &operation, &options)? {
                    Reverted::Proposal(proposal) => print_proposal(context, &page, &proposal),
                    Reverted::Batch(proposed) => batch::show(context, &proposed, false),
                }
            }
            (
                Some(ProposeSubcommand::One(SingleOperationSubcommand::Delete {
                    owner,
                    rtype: None,
                    below,
                })),
                None,
            ) => removal::run(context, &page, owner, below, &options),
            (
                Some(ProposeSubcommand::One(SingleOperationSubcommand::Participant { change })),
                None,
            ) => change.run(context, &page, &options),
            (Some(ProposeSubcommand::One(what)), None) => {
                let proposal = context.propose(&page, &what.into_change()?, &options)?;
                print_proposal(context, &page, &proposal)
            }
            (None, Some(petition)) => {
                let key = crate::client::participant::unlock_participant_key(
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
                "--from-request proposes exactly what the request asks for. Do not name another change",
            )),
            (None, None) => Err(ClientError::invalid(
                "the change to propose is missing\n\
                 Use set, add, delete, link, apply, revert, participant, params, relink, unlink, or \
                 --from-request ID\nSee `djdns propose --help`",
            )),
        }
    }
}

impl SingleOperationSubcommand {
    fn into_change(self) -> Result<Change> {
        Ok(match self {
            SingleOperationSubcommand::Set(record) => Change::Set(record.into_record()?),
            SingleOperationSubcommand::Add(record) => Change::Add(record.into_record()?),
            SingleOperationSubcommand::Delete { owner, rtype, .. } => {
                Change::Delete { name: owner, rtype }
            }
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

impl RecordArgs {
    /// The record. On a command line, data that looks like an option is probably a misplaced option, and is refused.
    pub(crate) fn into_record(self) -> Result<NewRecord> {
        if let Some(option) = self.rdata.iter().find(|word| is_long_option(word)) {
            return Err(ClientError::invalid(format!(
                "`{option}` looks like an option, but here it would be record data\n\
                 Put options before `--`. To use it as text, write '\"{option}\"'"
            )));
        }
        Ok(NewRecord { name: self.owner, rtype: self.rtype, data: self.rdata, ttl: self.ttl })
    }
}

/// Whether a word is written as a long option.
fn is_long_option(word: &str) -> bool {
    let name = word.strip_prefix("--").unwrap_or_default();
    name.starts_with(|first: char| first.is_ascii_lowercase())
}

/// Reads seconds, or `1h30m`.
///
/// # Errors
/// A sentence.
pub(super) fn parse_ttl(text: &str) -> Result<u32, String> {
    rdata::seconds(text.as_bytes())
        .ok_or_else(|| format!("`{text}` is not a time: expected seconds, or units as in 1h30m"))
}

/// Proposes the differences to a zone file, or prints them in a dry run.
pub(crate) fn apply_zone_file(
    context: &mut CommandContext,
    page: &str,
    import: &FileImport<'_>,
    options: &ApplyOptions,
) -> Result<()> {
    let proposed = import.apply(context, page, options)?;
    if options.dry_run && !context.json {
        batch::show_differences(context, &proposed)?;
    }
    batch::show(context, &proposed, options.dry_run)
}

/// Prints only the id to standard output, for scripts, and the proposal to standard error.
pub(crate) fn print_proposal(
    context: &mut CommandContext,
    page: &str,
    operation: &Proposal,
) -> Result<()> {
    if context.json {
        return output::print_json(&OperationReport::from(operation));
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
        let reviews = &context.fetch_reviews(page, [operation.id])?;
        let cards = TerminalCardRenderer { known: &known, reviews, style: TerminalStyle::plain() };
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
pub(crate) fn describe_proposal_state(operation: &Proposal, people: &DisplayNames) -> String {
    let change = operation.subject.named(people);
    let state = text::proposal::state_label(operation.state);
    format!("{change} ({state}): {}", proposals::explain_proposal_state(operation, people))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::proposals::tests::operation;

    #[test]
    fn the_state_of_an_operation_is_one_sentence() {
        assert_eq!(
            describe_proposal_state(&operation(), &DisplayNames::default()),
            "set a A (open): 1 more vote is needed"
        );
    }
}
