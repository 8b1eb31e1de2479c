//! `djdns proposals`: open operations with their votes, and tables of operations and batches.

use std::time::Duration;

use crate::{
    json::{contract::prints, petitions::PetitionJson},
    proposals::single::SingleListing,
};
use clap::Args;
use djdns_api::{
    change::{DiffLine, OperationSubject},
    draft::PageSelector,
    proposal::{RivalProposal, vote_target_ids},
    report::{Away, Power, machines::PageMachines},
    review::VoteSummary,
    sentence::ChangeReview,
    text::{
        display_domain, proposal as words, review::standing::INCOMPLETE_BATCH_LABEL,
        shell_word::shell_quote,
    },
};
use djdns_base::{
    key::PublicKey,
    time::left,
    util::{
        message::{message, step},
        people::{DisplayNames, DisplayWithNames},
        plural::{format_count, format_percent},
    },
};
use djdns_client::{
    Batch, Proposal, ProposalList, ProposalState, Result, review::ReviewsById, signing::KeyNames,
};
use djdns_os::clock;
use djdns_page::{change::ChangeKind, name::Owner};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args,
    context::CommandContext,
    json::proposals::{BatchJson, ProposalJson},
    output::{self, TerminalStyle, TextColor, sanitize},
    sentences,
    table::{TextTable, number_cell, text_cell},
};

pub(crate) mod cards;
pub(crate) mod single;

use cards::TerminalCardRenderer;

/// Show the proposed changes of a page, and their votes.
///
/// Each proposal is a sentence with its votes. Its last line begins with the id to vote with. A batch of changes is
/// one item: its id votes on all of them. Proposals expire after 30 days. This time does not pass while the page's
/// changes cannot become final.
///
/// With the id of a proposal, in place of the page or after it, the command shows only that proposal, open or ended, and
/// who has not voted.
///
/// --details prints a table with the changed records, and with the tracks and states below. Its YES and NO count
/// power, the weight of each member's vote.
#[derive(Args)]
#[command(after_help = STATES_HELP)]
#[command(add = prints::<ProposalsJson>().or::<SingleListing>("for a proposal").or::<PetitionJson>("for a request"))]
pub(crate) struct ProposalsCommand {
    /// The page: its name, or the first digits of its id; or the id of a proposal
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Show only this proposal of the page: its id, or its first six or more digits
    #[arg(value_name = "ID", value_parser = args::parse_id_prefix, conflicts_with = "batch")]
    id: Option<String>,
    /// Also show proposals that have ended
    #[arg(long)]
    all: bool,
    /// Show every change of this batch: its id, or its first six or more digits
    #[arg(long, value_name = "ID", value_parser = args::parse_id_prefix, conflicts_with = "all")]
    batch: Option<String>,
}

const STATES_HELP: &str = "\
EXAMPLE
  djdns proposals ff.ct --all
  djdns proposals 1f2e3d4c
  djdns proposals ff.ct --batch 24269c

TRACKS
  1           a change of names: needs a little over 30 % of the votes
  2           a change of members, parameters or a subpage's owner: needs 70 %

STATES
  open        needs more votes
  ratified    a change of names with enough votes: served, not final yet
  passed      any other change with enough votes: takes effect when it is final
  outvoted    has enough votes, but another change of the same name has more
  defeated    cannot get enough votes any more
  waiting     builds on a change that still needs votes, or is not known here
  withdrawn   its author withdrew it, and no other member approves it
  displaced   its author used its slot for another proposal
  faulty      can never take effect, for the reason given
  final       took effect and cannot be replaced (`sealed` in JSON)
  superseded  replaced by another change of the same name, which is final
  expired     did not get enough votes in time
  dropped     impossible since the members or parameters changed";

/// The JSON output of `proposals`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct ProposalsJson<'a> {
    page: String,
    batches: Vec<BatchJson>,
    /// Operations outside batches; with `--batch`, those of the batch.
    operations: Vec<ProposalJson<'a>>,
    /// The number of operations that are not listed.
    more: usize,
}

impl ProposalsCommand {
    /// The open proposals of a page.
    pub(crate) fn for_open_proposals(page: PageSelector) -> ProposalsCommand {
        ProposalsCommand { page, id: None, all: false, batch: None }
    }

    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if self.batch.is_none()
            && let Some(place) = context.named_proposal(&self.page, self.id.as_deref())?
        {
            return single::show(context, &place);
        }

        let ProposalList { page, batches, proposals, more } = match &self.batch {
            Some(id) => context.batch(&self.page, id)?,
            None if context.json => context.proposals(&self.page, self.all)?,
            // The table has only the first part.
            None => context.list_proposals_from_offset(&self.page, self.all, 0)?,
        };
        if context.json {
            let batches = output::to_json_reports(&batches);
            let operations = output::to_json_reports(&proposals);
            return output::print_json(&ProposalsJson { page, batches, operations, more });
        }
        context.show_founding_notice(&self.page)?;
        if proposals.is_empty() && batches.is_empty() {
            context.show_note(format!("{} has no proposals", display_domain(&page)));
            return Ok(());
        }

        let descriptions = ProposalDisplayData {
            known: context.load_key_names(),
            reviews: context.fetch_reviews(&self.page, vote_target_ids(&batches, &proposals))?,
            next_seal: cards::fetch_next_seal_status(context, &self.page, &batches, &proposals)?,
        };
        let mut text =
            render_proposal_list(context, &self.page, &batches, &proposals, &descriptions);
        if more > 0 {
            text += &format!("and {more} more: --json lists all\n");
        }
        context.print_paged(&text)
    }
}

/// The data that describes some proposals and batches to a person.
pub(crate) struct ProposalDisplayData {
    pub known: KeyNames,
    pub reviews: ReviewsById,
    /// The progress of the next seal, if an accepted change waits for it.
    pub next_seal: Option<PageMachines>,
}

/// Cards, and what keeps the accepted changes from becoming final. With `--details`, tables.
pub(crate) fn render_proposal_list(
    context: &CommandContext,
    page: &str,
    batches: &[Batch],
    operations: &[Proposal],
    ProposalDisplayData { known, reviews, next_seal }: &ProposalDisplayData,
) -> String {
    let style = context.style;
    if !context.details
        && let Some(cards) = (TerminalCardRenderer { known, reviews, style }).render_all(
            page,
            batches,
            operations,
            &[],
        )
    {
        let delay =
            next_seal.as_ref().and_then(|machines| cards::describe_finality_delay(machines, known));
        return cards
            + &delay.map_or(String::new(), |why| style.paint(TextColor::Notice, &why) + "\n");
    }

    render_batches(page, batches, known, style, reviews)
        + &render_operations(operations, known, style, reviews)
}

/// A table of batches, each with its first changes and the command to vote on it.
pub(crate) fn render_batches(
    page: &str,
    batches: &[Batch],
    known: &KeyNames,
    style: TerminalStyle,
    reviews: &ReviewsById,
) -> String {
    let mut table =
        TextTable::new(["BATCH", "YES", "NO", "MISSING", "EXPIRES", "BY", "OPERATIONS"]);
    for batch in batches {
        table.add_row([
            text_cell(batch.shown_id().short()).with_color(TextColor::Bold),
            number_cell(format_power_range(batch.approving)),
            number_cell(format_power_range(batch.rejecting)),
            text_cell(format_missing_votes(batch.votes_needed)),
            text_cell(format_time_left(batch.expires_in)),
            text_cell(known.display_name(&batch.requester.unwrap_or(batch.author))),
            text_cell(words::format_state_counts(batch)),
        ]);
    }
    let below = |batch: &Batch| {
        let review = reviews.get(batch.id);
        let mut out = sentences::render_indented_review(review, known, style);
        if let Some(votes) = review.and_then(|review| review.votes.as_ref()) {
            let summary = votes.cast().into_iter().chain(votes.outlook());
            let summary: Vec<String> =
                summary.map(|text| sentences::render_text(&text, known)).collect();
            out += &format!("    {}\n", style.paint(TextColor::Dim, &summary.join(" ")));
        }
        out + &render_conflicts(&batch.rivals, known, style)
            + &render_first_changes(page, batch, style, review)
    };
    table.render_with_row_details(batches.iter().map(below), style)
}

/// The first changes of a batch, and the command that shows the others.
fn render_first_changes(
    page: &str,
    batch: &Batch,
    style: TerminalStyle,
    review: Option<&ChangeReview>,
) -> String {
    let mut out = String::new();
    let page = shell_quote(page);
    let id = batch.shown_id().short();
    for change in &batch.first {
        let records = sentences::filter_diff_lines(change.id, &change.lines, review);
        if review.is_none() || !records.is_empty() {
            out += &format!("    {}\n", sanitize(&change.subject.to_string()));
        }
        for line in records {
            out += &format!("      {}\n", render_diff_line(&line, style));
        }
    }
    let more = batch.size() - batch.first.len();
    if more > 0 {
        out += &format!("    and {more} more: `djdns proposals {page} --batch {id}`\n");
    }
    if batch.is_stranded {
        let state = format!("{id} {INCOMPLETE_BATCH_LABEL}");
        out += &format!("    {}\n", style.paint(TextColor::Notice, &state));
    } else if batch.expires_in.is_some() {
        let vote = format!("to vote on all of them: `djdns vote {page} {id}`");
        out += &format!("    {}\n", style.paint(TextColor::Dim, &vote));
    }
    out
}

/// A range of power, or one number if both ends are equal.
fn format_power_range([least, most]: [Power; 2]) -> String {
    if least == most { least.to_string() } else { format!("{least}–{most}") }
}

/// A table of operations. Each has its sentence, its changed records and its votes below.
pub(crate) fn render_operations(
    operations: &[Proposal],
    known: &KeyNames,
    style: TerminalStyle,
    reviews: &ReviewsById,
) -> String {
    let mut table =
        TextTable::new(["ID", "TRACK", "STATE", "YES", "NO", "MISSING", "EXPIRES", "BY", "CHANGE"]);
    for operation in operations {
        table.add_row([
            text_cell(operation.shown_id().short()).with_color(TextColor::Bold),
            number_cell(operation.track),
            text_cell(words::state_label(operation.state)).with_color(state_color(operation.state)),
            number_cell(operation.approving),
            number_cell(operation.rejecting),
            text_cell(format_missing_votes(operation.votes_needed)),
            text_cell(format_time_left(operation.expires_in)),
            text_cell(known.display_name(&operation.requester.unwrap_or(operation.author))),
            text_cell(operation.subject.named(known.people())),
        ]);
    }
    let below = operations.iter().map(|operation| {
        render_operation_details(operation, reviews.get(operation.id), known, style)
    });
    let mut out = table.render_with_row_details(below, style);
    // The obstacle to a page's seal is the same for all of its operations.
    let mut missing: Vec<String> = Vec::new();
    for operation in operations.iter().filter(|operation| operation.seal_due.is_none()) {
        missing.extend(
            operation
                .delay
                .as_ref()
                .map(|why| why.to_string_with_names(known.people()))
                .filter(|why| !missing.contains(why)),
        );
    }
    for why in missing {
        out += &(style.paint(TextColor::Notice, &sanitize(&why)) + "\n");
    }
    out
}

/// The changed records, the votes, and what an operation still needs.
fn render_operation_details(
    operation: &Proposal,
    review: Option<&ChangeReview>,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let mut out = sentences::render_indented_review(review, known, style);
    for line in sentences::filter_diff_lines(operation.id, &operation.lines, review) {
        out += &format!("    {}\n", render_diff_line(&line, style));
    }
    for (ballot, reason) in operation.votes.iter().zip(&operation.vote_reasons) {
        // A review names the request already.
        let reason = if review.is_some() { reason.shown() } else { reason.shown_with_citation() };
        let reason = if reason.is_empty() { reason } else { format!(": {reason}") };
        let voter = known.display_name(&ballot.voter);
        let lent = match ballot.lent.0 {
            0 => String::new(),
            _ => format!(" + {} lent", ballot.lent),
        };
        let choice = words::choice_label(ballot.choice);
        let power = ballot.power;
        let line = format!("    {voter}: {choice} (power {power}{lent}){reason}");
        out += &(sanitize(&line).replace('\n', " ") + "\n");
    }
    out += &render_conflicts(&operation.rivals, known, style);
    // The report has no number of missing votes if votes are lent or the page is large.
    let outlook = review.and_then(|review| review.votes.as_ref()).map(VoteSummary::outlook);
    let is_open = operation.state == ProposalState::Open;
    let standing = match outlook.filter(|_| is_open && operation.votes_needed.is_none()) {
        Some(texts) => texts
            .iter()
            .map(|text| sentences::render_text(text, known))
            .collect::<Vec<_>>()
            .join(" "),
        None => explain_proposal_state(operation, known.people()),
    };
    for line in [&standing, &describe_missing_voters(operation, known)] {
        if !line.is_empty() {
            out += &format!("    {}\n", style.paint(TextColor::Dim, &sanitize(line)));
        }
    }
    out
}

/// A line for each competing proposal.
fn render_conflicts(rivals: &[RivalProposal], known: &KeyNames, style: TerminalStyle) -> String {
    let mut out = String::new();
    for rival in rivals {
        let line = format!(
            "    conflicts with {}: only one of them becomes final",
            describe_rival(rival, known)
        );
        out += &(style.paint(TextColor::Notice, &sanitize(&line)) + "\n");
    }
    out
}

/// The reason for an operation's state, and when it can become final.
pub(crate) fn explain_proposal_state(operation: &Proposal, people: &DisplayNames) -> String {
    let Proposal { cause, delay, seal_due, .. } = operation;
    let cause = cause.to_string_with_names(people);
    match (*seal_due, delay) {
        (None, _) => cause,
        (Some(_), Some(delay)) => format!("{cause}; {}", delay.to_string_with_names(people)),
        (Some(at), None) if at > clock::wall_clock_now() => format!("{cause}; final from {at} on"),
        (Some(_), None) => format!("{cause}; final as soon as `djdns serve` runs"),
    }
}

/// A competing operation: its id, change and author.
fn describe_rival(rival: &RivalProposal, known: &KeyNames) -> String {
    format!(
        "{} ({}, by {})",
        rival.shown_id().short(),
        rival.subject.named(known.people()),
        known.display_name(&rival.requester.unwrap_or(rival.author))
    )
}

/// Warns that a new operation competes with open ones, and says how to have both changes.
pub(crate) fn warn_of_rivals(
    context: &CommandContext,
    page: &str,
    operation: &Proposal,
    known: &KeyNames,
) {
    // An equal operation on track 2 has a warning of its own.
    let others = operation
        .rivals
        .iter()
        .filter(|o| operation.changes_records() || o.subject != operation.subject);
    let rivals: Vec<String> = others.map(|rival| describe_rival(rival, known)).collect();
    if rivals.is_empty() {
        return;
    }
    let both = match operation.subject {
        OperationSubject::Entry { .. } => {
            step!(
                "propose your change again when the other change is served, or propose a zone file with all changes: "
                ["djdns names {} import FILE", shell_quote(page)]
            )
        }
        _ => step!("propose your change again when the other change is final"),
    };
    let line = message!(
        "warning: {} an open change already: {}",
        format_rival_subject(operation.subject.owner(), page),
        rivals.join(", ")
    )
    .cause("Only one of the changes can become final")
    .step(step!("To have both, ").and(both));
    context.show_note(line);
}

/// The subject of [`warn_of_rivals`], with its verb.
fn format_rival_subject(owner: Option<&Owner>, page: &str) -> String {
    match owner {
        None => format!("the participants and parameters of {page} have"),
        Some(name) => format!("`{name}` has"),
    }
}

/// Prints the node's warning about what a change would cause.
pub(crate) fn print_proposal_warning(
    context: &CommandContext,
    operation: &Proposal,
    known: &KeyNames,
) {
    if let Some(warning) = operation.warning_text(known.people()) {
        context.show_note(format!("warning: {}", sanitize(&warning)));
    }
}

/// The participants who have not voted yet.
fn describe_missing_voters(operation: &Proposal, known: &KeyNames) -> String {
    let Proposal { awaited, awaited_more: more, awaited_away: away, .. } = operation;
    match (awaited.is_empty(), more) {
        (true, 0) => String::new(),
        (true, more) => format!("{more} participants have not voted"),
        _ => format!("not voted yet: {}", format_missing_voters(awaited, *more, away, known)),
    }
}

/// Names of participants who have not voted; with each who is away, the delegates.
pub(crate) fn format_missing_voters(
    awaited: &[PublicKey],
    more: usize,
    away: &[Away],
    known: &KeyNames,
) -> String {
    let name = |key: &PublicKey| {
        let lends = away.iter().find(|away| away.participant == *key);
        known.display_name(key) + &lends.map_or(String::new(), |away| format_delegates(away, known))
    };
    let mut names: Vec<String> = awaited.iter().map(name).collect();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    names.join(", ")
}

/// The delegates of a participant who is away.
fn format_delegates(away: &Away, known: &KeyNames) -> String {
    let share = |(key, bp): &(PublicKey, u16)| {
        format!("{} to {}", format_percent(*bp), known.display_name(key))
    };
    format!(" (away, lends {})", away.to.iter().map(share).collect::<Vec<_>>().join(" and "))
}

/// The least number of further votes, for a table; empty if none is needed or it is unknown.
fn format_missing_votes(votes: Option<usize>) -> String {
    votes.map_or_else(String::new, |votes| format_count(votes, "vote"))
}

fn format_time_left(expires_in: Option<Duration>) -> String {
    expires_in.map_or_else(String::new, |time| left(time.as_secs()))
}

/// A line of a diff, in its colour.
pub(crate) fn render_diff_line(line: &DiffLine, style: TerminalStyle) -> String {
    style.paint(diff_line_color(line), &sanitize(&line.to_string()))
}

fn diff_line_color(line: &DiffLine) -> TextColor {
    match line.kind {
        Some(ChangeKind::Removed) => TextColor::Bad,
        Some(ChangeKind::Added) => TextColor::Good,
        Some(ChangeKind::Changed) => TextColor::Notice,
        None => TextColor::Plain,
    }
}

fn state_color(state: ProposalState) -> TextColor {
    use ProposalState::{Defeated, Faulty, Open, Passed, Ratified, Sealed};
    match state {
        Ratified | Passed | Sealed => TextColor::Good,
        Open => TextColor::Plain,
        Defeated | Faulty => TextColor::Bad,
        _ => TextColor::Notice,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use djdns_api::{
        fate::{Fate, FateDetails, VotesNeeded},
        proposal::{FinalityDelay, Vote},
    };
    use djdns_base::{key::SecretKey, time::Timestamp};
    use djdns_client::{Choice, Id, Name, RecordType};
    use djdns_governance::{State, limits::POWER_UNITS};

    use super::*;

    fn owner(name: &str) -> Owner {
        Owner::parse(name, &Name::root()).unwrap()
    }

    #[test]
    fn a_warning_names_what_competing_operations_change() {
        assert_eq!(format_rival_subject(Some(&owner("www")), "club."), "`www` has");
        assert_eq!(
            format_rival_subject(None, "club."),
            "the participants and parameters of club. have"
        );
    }

    /// An operation of alice's that another participant has yet to vote on.
    pub(crate) fn operation() -> Proposal {
        let alice = djdns_demo::key("alice").unwrap().public();
        let away = SecretKey::from_seed(&[9; 32]).public();
        let power = |n: u128| Power(n * POWER_UNITS);
        let set = vec![RecordType::A];
        let removed = Vec::new();
        let reason = "moved\nhouse".to_owned();
        Proposal {
            id: Id::from_bytes([1; 32]),
            track: 1,
            author: alice,
            request: None,
            requester: None,
            subject: OperationSubject::Entry {
                owner: owner("a"),
                is_deletion: false,
                set,
                removed,
            },
            lines: vec![
                DiffLine { kind: Some(ChangeKind::Removed), text: "a 300 A 192.0.2.42".to_owned() },
                DiffLine { kind: Some(ChangeKind::Added), text: "a 300 A 203.0.113.5".to_owned() },
            ],
            state: ProposalState::Open,
            cause: FateDetails { needed: VotesNeeded::Any(1), ..Fate::Pending(State::Open).into() },
            approving: power(1),
            rejecting: power(0),
            abstaining: power(4),
            total: power(5),
            required: Power(1_500_500),
            approvers: 1,
            approvers_needed: 2,
            votes_needed: Some(1),
            vote_reasons: vec![djdns_governance::reason::Reason::new(&reason)],
            votes: vec![Vote {
                voter: alice,
                choice: Choice::Approve,
                power: power(1),
                lent: power(2),
                reason,
            }],
            rivals: Vec::new(),
            expires_at: Some(Timestamp(0)),
            expires_in: Some(Duration::ZERO),
            awaited: vec![away],
            awaited_more: 2,
            awaited_away: vec![Away { participant: away, to: vec![(alice, 6000)] }],
            seal_due: None,
            delay: None,
            quorum_warning: None,
            side_effects: Vec::new(),
            batch: None,
            is_stranded: false,
            name: None,
            summary: String::new(),
            diff: Vec::new(),
            reason: String::new(),
            conflicts: Vec::new(),
            warning: None,
        }
    }

    #[test]
    fn an_operation_is_a_row_with_its_records_below() {
        let demo = djdns_demo::key("alice").unwrap().public();
        let known = KeyNames(DisplayNames::new([(demo, "demo:alice".to_owned())]));
        let expect = "\
ID        TRACK  STATE  YES  NO  MISSING  EXPIRES  BY          CHANGE
01010101      1  open     1   0  1 vote   0 min    demo:alice  set a A
    - a 300 A 192.0.2.42
    + a 300 A 203.0.113.5
    demo:alice: approve (power 1 + 2 lent): moved house
    1 more vote is needed
    not voted yet: KEY (away, lends 60 % to demo:alice), 2 more
";
        let expect = expect.replace("KEY", &operation().awaited[0].stub());
        assert_eq!(
            render_operations(
                &[operation()],
                &known,
                TerminalStyle::plain(),
                &ReviewsById::default()
            ),
            expect
        );
    }

    fn batch() -> Batch {
        Batch {
            id: Id::from_bytes([0x24; 32]),
            author: operation().author,
            request: None,
            requester: None,
            states: vec![(ProposalState::Open, 1999), (ProposalState::Ratified, 1)],
            approving: [Power(POWER_UNITS), Power(2 * POWER_UNITS)],
            rejecting: [Power(0); 2],
            votes_needed: Some(1),
            expires_at: Some(Timestamp(0)),
            expires_in: Some(Duration::from_hours(30 * 24)),
            first: vec![operation()],
            rivals: Vec::new(),
            is_stranded: false,
            side_effects: Vec::new(),
            names: Vec::new(),
        }
    }

    #[test]
    fn a_batch_is_a_row_with_its_first_changes_below() {
        let demo = djdns_demo::key("alice").unwrap().public();
        let known = KeyNames(DisplayNames::new([(demo, "demo:alice".to_owned())]));
        let expect = "\
BATCH     YES  NO  MISSING  EXPIRES  BY          OPERATIONS
24242424  1–2   0  1 vote   30 days  demo:alice  1999 open, 1 ratified
    set a A
      - a 300 A 192.0.2.42
      + a 300 A 203.0.113.5
    and 1999 more: `djdns proposals ct. --batch 24242424`
    to vote on all of them: `djdns vote ct. 24242424`
";
        assert_eq!(
            render_batches(
                "ct.",
                &[batch()],
                &known,
                TerminalStyle::plain(),
                &ReviewsById::default()
            ),
            expect
        );
        assert_eq!(
            render_batches("ct.", &[], &known, TerminalStyle::plain(), &ReviewsById::default()),
            ""
        );
        let rejected = Batch { rejecting: [Power(0), Power(POWER_UNITS)], ..batch() };
        let shown = render_batches(
            "ct.",
            &[rejected],
            &known,
            TerminalStyle::plain(),
            &ReviewsById::default(),
        );
        assert!(shown.contains("1–2  0–1"), "{shown}");
    }

    #[test]
    fn states_are_words_for_people() {
        assert_eq!(
            [ProposalState::Sealed, ProposalState::Ratified].map(words::state_label),
            ["final", "ratified"]
        );
        assert_eq!([Some(2), Some(1), None].map(format_missing_votes), ["2 votes", "1 vote", ""]);
    }

    #[test]
    fn a_ratified_operation_says_when_it_is_final() {
        use djdns_api::{
            problem::{Problem, ProblemKind},
            quorum::{AlternativeSigners, NextSigner, SealProgress},
        };
        use djdns_page::name::Name;
        let check = |seal_due: Option<Timestamp>, expect: &str| {
            let found = explain_proposal_state(
                &Proposal { seal_due, ..operation() },
                &DisplayNames::default(),
            );
            assert_eq!(found, format!("1 more vote is needed{expect}"));
        };
        check(None, "");
        check(Some(Timestamp(4_107_542_399)), "; final from 2100-02-28T23:59:59Z on");
        check(Some(Timestamp(1)), "; final as soon as `djdns serve` runs");
        let bob = djdns_demo::key("bob").unwrap().public();
        let next = NextSigner::Turn(AlternativeSigners { first: vec![bob], more: 0 });
        let progress = SealProgress { page: Name::root(), percent: None, next };
        let delay =
            FinalityDelay::Sealing(Box::new(Problem::new(ProblemKind::SealPending(progress))));
        let held = Proposal { seal_due: Some(Timestamp(1)), delay: Some(delay), ..operation() };
        assert_eq!(
            explain_proposal_state(&held, &DisplayNames::new([(bob, "bob".to_owned())])),
            "1 more vote is needed; the next seal of . has not begun: it is the turn of bob"
        );
    }
}
