//! `djdns vote`: casts a ballot and shows the new tally.

use std::collections::BTreeSet;

use crate::{
    json::{contract::prints, petitions::PetitionJson},
    propose::batch::ProposedBatchJson,
};
use clap::{ArgGroup, Args};
use djdns_api::{
    draft::PageSelector,
    text::{review::standing, shell_word::quote_page_name, truncate_with_length},
    vote::{NameScope, TallyOverview},
};
use djdns_base::util::{
    message::{message, step},
    sort::CompactSort,
};
use djdns_client::{
    ClientError, ErrorKind, Petition, PetitionState, Result, SignOptions, Tally, input::InputLimit,
    proposal::NamedItem, signing::KeyNames, vote::VoteMode,
};
use djdns_governance::ballot::Choice;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    input,
    json::proposals::{BatchJson, ProposalJson},
    output,
    proposals::{self, ProposalDisplayData, ProposalsCommand},
    propose::{ProposeCommand, ProposerArgs},
    request,
};
use crate::limits::VOTE_INPUT_BYTES_MAX;

/// Vote on proposed changes of a page.
///
/// Your vote approves unless you give --reject or --withdraw. A later vote replaces your earlier vote. `djdns proposals PAGE`
/// shows the ids of open proposals. The id of a batch votes on all changes in it. If a batch has lost one of its changes, an
/// approval counts for the rest, and the command exits with 1. It counts for nothing if the rest removes a name, or may be half
/// of a rename. If a correction has replaced the batch, --withdraw also takes back your vote on the correction.
///
/// The id of a request works too. While it waits, approving proposes it with your vote, and --reject refuses it with your reason.
///
/// The page can be left out. If the change is final already, --reject and --withdraw print the command that proposes to undo
/// it, with your reason.
///
/// If its author has taken a proposal back, a terminal asks before you approve it. With --json or -q, and in a script,
/// you get a warning instead.
///
/// Rejecting is no veto: a proposal passes if it has enough approving votes, and more of them than rejecting
/// votes. A rejected proposal stays open until it expires, so that members can change their minds.
///
/// Prints the proposal with its votes. With --details, YES and NO count power, the weight of each member's
/// vote. For a batch they are the range over its changes.
#[derive(Args)]
#[command(
    group = ArgGroup::new("choice").multiple(false),
    after_help = "EXAMPLE\n  djdns vote ff.ct 1f2e3d4c 5b6a7988 --as bob\n  \
                  djdns vote 1f2e3d4c --reject --reason 'that address is not theirs'"
)]
#[command(add = prints::<ProposalJson>().or::<BatchJson>("for a batch").or::<MultiVoteJson>("for several ids").or::<ProposedBatchJson>("if it approves a request with several names").or::<PetitionJson>("if it refuses or withdraws a request"))]
pub(crate) struct VoteCommand {
    /// The page: its name, or the first digits of its id; or the id of a proposal
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Id of a proposal or batch, or its first six or more digits; `-` reads ids from standard input [default: list
    /// the open proposals]
    #[arg(value_name = "PROPOSAL")]
    operations: Vec<String>,
    /// Approve; this is the default
    #[arg(long, group = "choice")]
    approve: bool,
    /// Reject
    #[arg(long, group = "choice")]
    reject: bool,
    /// Withdraw your earlier vote
    #[arg(long, group = "choice")]
    withdraw: bool,
    /// A reason, for the other members
    #[arg(long, value_name = "TEXT", default_value = "")]
    reason: String,
    /// Do not ask before approving a proposal that its author has taken back
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

impl VoteCommand {
    pub(crate) fn run(mut self, context: &mut CommandContext) -> Result<()> {
        // A whole id before further ids is nearly always a page, so a script does not pay for the search.
        let is_searched = self.page.len() < 64 || self.operations.is_empty();
        if is_searched && let Some(page) = page_of_proposal(context, &self.page)? {
            self.operations.push(std::mem::replace(&mut self.page, page));
        }

        let choice = match (self.reject, self.withdraw) {
            (true, _) => Choice::Reject,
            (_, true) => Choice::Withdraw,
            _ => Choice::Approve,
        };
        if self.operations.is_empty() {
            let listed = ProposalsCommand::for_open_proposals(self.page).run(context);
            if listed.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
                context.show_hint(
                    message!("the page's name comes first")
                        .step(step!(["djdns vote PAGE PROPOSAL"]))
                        .joined(": "),
                );
            }
            listed?;
            return Err(ClientError::invalid("name the proposal to vote on, by its id"));
        }

        let mut prefixes = read_id_prefixes(self.operations)?;
        let options = SignOptions { key: self.author.key, reason: Some(self.reason) };
        let names = if context.details { NameScope::All } else { NameScope::Mentioned };
        let voting = VoteMode { names: (!context.json).then_some(names), yes: self.yes };

        let mut voted = context.vote_and_describe(&self.page, &prefixes, choice, &options, voting);
        if !is_searched
            && voted.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound)
            && let Ok(Some(NamedItem::Proposal(place))) = context.named_proposal(&self.page, None)
        {
            prefixes.push(std::mem::replace(&mut self.page, place.selector));
            voted = context.vote_and_describe(&self.page, &prefixes, choice, &options, voting);
        }

        if voted.is_err() {
            let waiting = take_waiting_requests(context, &mut prefixes);
            if !waiting.is_empty() {
                return decide_requests(context, &waiting, &prefixes, choice, options);
            }
        }

        let voted = voted?;
        if context.json {
            print_json(&voted.tally)?;
        } else {
            if let Some(state) = voted.tally.find_loss().filter(|_| choice == Choice::Approve) {
                let state = standing::describe_proposal_state(state, None);
                output::print(&format!("Your vote is cast, but the proposal {state}.\n"))?;
            }
            print_tally(context, &self.page, &voted.tally, voted.overviews)?;
        }

        // A script reads no warning, and would take the batch for approved.
        if !voted.partial.is_empty() {
            return Err(ClientError::refused(standing::describe_partial_approval(&voted.partial)));
        }
        Ok(())
    }
}

/// The page in which a word is a proposal. `None` if the word is meant as a page.
fn page_of_proposal(context: &mut CommandContext, word: &str) -> Result<Option<String>> {
    Ok(context.named_proposal(word, None)?.map(|item| match item {
        NamedItem::Proposal(place) => place.selector,
        NamedItem::Request(request) => request.page_id.to_string(),
    }))
}

/// Removes the ids of requests that no member has decided, and returns these requests.
fn take_waiting_requests(
    context: &mut CommandContext,
    prefixes: &mut Vec<String>,
) -> Vec<Petition> {
    let mut waiting = Vec::new();
    prefixes.retain(|prefix| {
        let found =
            context.petition(prefix).ok().filter(|request| request.state == PetitionState::Waiting);
        found.map(|request| waiting.push(request)).is_none()
    });
    waiting
}

/// A vote on a request that waits decides it. `others` are the ids of proposals in the same command.
fn decide_requests(
    context: &mut CommandContext,
    waiting: &[Petition],
    others: &[String],
    choice: Choice,
    options: SignOptions,
) -> Result<()> {
    let ([request], []) = (waiting, others) else {
        let page = quote_page_name(&waiting[0].page);
        return Err(ClientError::invalid(
            message!(
                "`{}` is a request that waits, and has to be the only id",
                waiting[0].id.short()
            )
            .step(step!("To decide several: "["djdns requests {page} ID... --approve"])),
        ));
    };

    let (page, id) = (request.page_id.to_string(), request.id.to_string());
    let SignOptions { key, reason } = options;
    let decided = match choice {
        Choice::Approve => {
            let casting = ProposerArgs { author: SignerArgs { key }, no_vote: false, reason };
            return ProposeCommand::from_request(page, id, casting).run(context);
        }
        Choice::Reject => {
            context.refuse_petition(&id, &reason.unwrap_or_default(), key.as_deref())?
        }
        Choice::Withdraw => context.withdraw_request(&id, key.as_deref())?,
    };
    request::show(context, &decided)
}

/// The JSON output of `vote` on several operations.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MultiVoteJson<'a> {
    operations: Vec<ProposalJson<'a>>,
    batches: Vec<BatchJson>,
}

/// Prints the vote counts. A single operation or batch is one object.
fn print_json(tally: &Tally) -> Result<()> {
    let operations = output::to_json_reports(&tally.proposals);
    let batches = output::to_json_reports(&tally.batches);

    match (&operations[..], &batches[..]) {
        ([only], []) => output::print_json(only),
        ([], [only]) => output::print_json(only),
        _ => output::print_json(&MultiVoteJson { operations, batches }),
    }
}

fn print_tally(
    context: &mut CommandContext,
    page: &str,
    tally: &Tally,
    overviews: Vec<TallyOverview>,
) -> Result<()> {
    let descriptions = merge_overviews(context, overviews);
    if context.details {
        for operation in &tally.proposals {
            proposals::print_proposal_warning(context, operation, &descriptions.known);
        }
    }

    let text = proposals::render_proposal_list(
        context,
        page,
        &tally.batches,
        &tally.proposals,
        &descriptions,
    );
    context.print_paged(&text)
}

/// Joins the overviews of the parts of a tally.
fn merge_overviews(
    context: &mut CommandContext,
    overviews: Vec<TallyOverview>,
) -> ProposalDisplayData {
    let mut names = BTreeSet::new();
    let mut reviews = Vec::new();
    let mut next_seal = None;
    for overview in overviews {
        if overview.has_all_names {
            context.move_names_to_new_keys(&overview.names.0);
        }
        names.extend(overview.names.0);
        next_seal = next_seal.or(overview.machines);
        reviews.extend(overview.reviews.described());
    }

    let known = KeyNames::from_chosen_names(context, names.into_iter().collect());
    let known = if context.details { known } else { known.without_key_suffixes() };
    ProposalDisplayData { known, reviews: reviews.into(), next_seal }
}

/// The ids or prefixes from the arguments or standard input, without repetitions.
fn read_id_prefixes(typed: Vec<String>) -> Result<Vec<String>> {
    let limit = InputLimit {
        bytes: VOTE_INPUT_BYTES_MAX,
        of: "a list of operation ids",
        remedy: || step!("Give only the ids, separated by spaces or line breaks"),
    };
    let mut prefixes = Vec::new();
    let mut add = |word: &str| {
        // An id is shorter, so this only cuts the word in the error message.
        let word = truncate_with_length(word.to_owned(), 80);
        args::parse_id_prefix(&word)
            .map(|prefix| prefixes.push(prefix))
            .map_err(ClientError::invalid)
    };
    for word in typed {
        match word.as_str() {
            "-" => input::read_stdin_text(limit)?.split_whitespace().try_for_each(&mut add)?,
            word if ["yes", "no"].contains(&word.to_ascii_lowercase().as_str()) => {
                return Err(ClientError::invalid(
                    message!("`{word}` is not an id")
                        .step(step!("To approve: "["djdns vote PAGE PROPOSAL"]))
                        .step(step!("To reject: "["djdns vote PAGE PROPOSAL --reject"]))
                        .joined(". "),
                ));
            }
            word => add(word)?,
        }
    }
    if prefixes.is_empty() {
        return Err(ClientError::invalid("standard input has no operation ids"));
    }
    prefixes.sort_compact();
    prefixes.dedup();
    Ok(prefixes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_few_digits_of_an_id_are_a_usage_error() {
        let check = |typed: &[&str], expect: Option<&[&str]>| {
            let found = read_id_prefixes(typed.iter().map(|word| (*word).to_owned()).collect());
            match expect {
                Some(expect) => assert_eq!(found.unwrap(), expect),
                None => assert_eq!(output::exit_code(&found.unwrap_err()), 2),
            }
        };
        check(&["abcdef", "012345", "ABCDEF"], Some(&["012345", "abcdef"]));
        check(&["abcdef", "abc"], None);
        check(&["operation"], None);
    }
}
