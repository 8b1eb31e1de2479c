//! `djdns proposals`: open operations with their votes, and tables of operations and batches.

use clap::Args;
use serde::Serialize;

use super::{
    args,
    context::Context,
    output::{self, Paint, Style, clean},
    sentences,
    table::{Table, number, text},
};
use crate::{
    client::{ProposalList, Result, review::Reviews, signing::Acquaintances, text::short},
    control::{
        report::{Away, BatchReport, OperationReport, Power, ROSTER, Rival},
        request::PageSelector,
        review::Votes,
        shell_word::typed,
        states::{OperationState, state_text},
    },
    page::change::ChangeKind,
    system,
    text::{bare, change::diff::Line, review::Review},
    time::{date, left as time_left},
    util::plural::{counted, whole_or_padded_percent},
};

pub mod cards;

use cards::Cards;

/// Show the proposed changes of a page, and their votes.
///
/// Each proposal is a sentence with its votes. Its last line begins with the id to vote with. A batch of changes is
/// one item: its id votes on all of them. Proposals expire after 30 days. This time does not pass while the page's
/// changes cannot become final.
///
/// --details prints a table with the changed records, and with the tracks and states below. Its YES and NO count
/// power, the weight of each participant's vote.
#[derive(Args)]
#[command(after_help = STATES)]
pub struct Proposals {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
    /// Also show operations that have ended
    #[arg(long)]
    all: bool,
    /// Show every operation of this batch: its id, or its first six or more digits
    #[arg(long, value_name = "ID", value_parser = args::prefix, conflicts_with = "all")]
    batch: Option<String>,
}

const STATES: &str = "\
EXAMPLE
  djdns proposals ff.ct --all
  djdns proposals ff.ct --batch 24269c

TRACKS
  1           a change of names: needs a little over 30 % of the votes
  2           a change of participants, parameters or a subpage's owner: needs 70 %

STATES
  open        needs more votes
  ratified    a change of names with enough votes: served, not final yet
  passed      any other change with enough votes: takes effect when it is final
  outvoted    has enough votes, but another change of the same name has more
  defeated    cannot get enough votes any more
  waiting     builds on a change that is not known on this machine
  withdrawn   its author withdrew it, and no other participant approves it
  displaced   its author used its slot for another operation
  faulty      can never take effect, for the reason given
  final       took effect and cannot be replaced (`sealed` in JSON)
  superseded  replaced by another change of the same name, which is final
  expired     did not get enough votes in time
  dropped     impossible since the participants or parameters changed";

/// The JSON output of `proposals`.
#[derive(Serialize)]
struct Listing {
    page: String,
    batches: Vec<BatchReport>,
    /// Operations outside batches; with `--batch`, those of the batch.
    operations: Vec<OperationReport>,
    /// The number of operations that are not listed.
    more: usize,
}

impl Proposals {
    /// The open proposals of a page.
    pub fn open(page: PageSelector) -> Proposals {
        Proposals { page, all: false, batch: None }
    }

    pub fn run(self, context: &mut Context) -> Result<()> {
        let ProposalList { page, batches, proposals, more } = match &self.batch {
            Some(id) => context.batch(&self.page, id)?,
            None if context.json => context.proposals(&self.page, self.all)?,
            // The table has only the first part.
            None => context.proposals_after(&self.page, self.all, 0)?,
        };
        let batches = batches.into_iter().map(|batch| batch.report).collect();
        let operations = proposals.into_iter().map(|proposal| proposal.report).collect();
        let listing = Listing { page, batches, operations, more };
        if context.json {
            return output::print_json(&listing);
        }
        context.note_founding(&self.page);
        if listing.operations.is_empty() && listing.batches.is_empty() {
            context.note(format!("{} has no proposals", bare(&listing.page)));
            return Ok(());
        }
        let known = context.people();
        let mut text = list(context, &self.page, &listing.batches, &listing.operations, &known);
        if listing.more > 0 {
            text += &format!("and {} more: --json lists all\n", listing.more);
        }
        context.print_paged(&text)
    }
}

/// Cards, and what keeps the accepted changes from becoming final. With `--details`, tables.
pub fn list(
    context: &mut Context,
    page: &str,
    batches: &[BatchReport],
    operations: &[OperationReport],
    known: &Acquaintances,
) -> String {
    let ids = batches.iter().map(|batch| &batch.id).chain(operations.iter().map(|one| &one.id));
    let (reviews, style) = (&context.reviews(page, ids), context.style);
    if !context.details
        && let Some(cards) = (Cards { known, reviews, style }).all(page, batches, operations, &[])
    {
        let delay = cards::delay(context, page, batches, operations, known);
        return cards + &delay.map_or(String::new(), |why| style.paint(Paint::Notice, &why) + "\n");
    }
    let mut text = render_batches(page, batches, known, style, reviews);
    if !operations.is_empty() {
        text += &render(operations, known, style, reviews);
    }
    text
}

/// A table of batches, each with its first changes and the command to vote on it.
pub fn render_batches(
    page: &str,
    batches: &[BatchReport],
    known: &Acquaintances,
    style: Style,
    reviews: &Reviews,
) -> String {
    let mut table = Table::new(["BATCH", "YES", "NO", "MISSING", "EXPIRES", "BY", "OPERATIONS"]);
    for batch in batches {
        let states =
            batch.states.iter().map(|(word, count)| format!("{count} {}", state_text(word)));
        table.row([
            text(short(&batch.id)).painted(Paint::Bold),
            number(between(batch.approve_least, batch.approve_most)),
            number(between(batch.reject_least, batch.reject_most)),
            text(missing(batch.votes_needed)),
            text(batch.seconds_left.map_or(String::new(), time_left)),
            text(known.short(&batch.author)),
            text(states.collect::<Vec<_>>().join(", ")),
        ]);
    }
    let (head, rows) = table.lines(style);
    let mut out = String::new();
    if let Some(head) = head.filter(|_| !rows.is_empty()) {
        out += &(head + "\n");
    }
    for (row, batch) in rows.into_iter().zip(batches) {
        out += &(row + "\n");
        let review = reviews.get(&batch.id);
        out += &sentences::block(review, known, style);
        if let Some(votes) = review.and_then(|review| review.votes.as_ref()) {
            let summary = votes.cast().into_iter().chain(votes.outlook());
            let summary: Vec<String> = summary.map(|text| sentences::line(&text, known)).collect();
            out += &format!("    {}\n", style.paint(Paint::Dim, &summary.join(" ")));
        }
        out += &first_changes(page, batch, style, review);
    }
    out
}

/// The first changes of a batch, and the command that shows the others.
fn first_changes(page: &str, batch: &BatchReport, style: Style, review: Option<&Review>) -> String {
    let mut out = String::new();
    let (page, id) = (typed(page), short(&batch.id));
    for change in &batch.first {
        let records = sentences::records(&change.id, &change.diff, review);
        if review.is_none() || !records.is_empty() {
            out += &format!("    {}\n", clean(&change.change));
        }
        for line in records {
            out += &format!("      {}\n", diff_line(&line, style));
        }
    }
    let more = batch.operations - batch.first.len();
    if more > 0 {
        out += &format!("    and {more} more: `djdns proposals {page} --batch {id}`\n");
    }
    if batch.seconds_left.is_some() {
        let vote = format!("to vote on all of them: `djdns vote {page} {id}`");
        out += &format!("    {}\n", style.paint(Paint::Dim, &vote));
    }
    out
}

/// A range of power, or one number if both ends are equal.
fn between(least: Power, most: Power) -> String {
    if least == most { least.to_string() } else { format!("{least}–{most}") }
}

/// A table of operations. Each has its sentence, its changed records and its votes below.
pub fn render(
    operations: &[OperationReport],
    known: &Acquaintances,
    style: Style,
    reviews: &Reviews,
) -> String {
    let mut table =
        Table::new(["ID", "TRACK", "STATE", "YES", "NO", "MISSING", "EXPIRES", "BY", "CHANGE"]);
    for operation in operations {
        table.row([
            text(short(&operation.id)).painted(Paint::Bold),
            number(operation.track),
            text(state_text(&operation.state)).painted(state_paint(&operation.state)),
            number(operation.approve),
            number(operation.reject),
            text(missing(operation.votes_needed)),
            text(operation.seconds_left.map_or(String::new(), time_left)),
            text(known.short(&operation.author)),
            text(known.named(&operation.change)),
        ]);
    }
    let (head, rows) = table.lines(style);
    let mut out: String = head.into_iter().map(|head| head + "\n").collect();
    for (row, operation) in rows.into_iter().zip(operations) {
        out += &(row + "\n");
        out += &details(operation, reviews.get(&operation.id), known, style);
    }
    // What keeps a page from being sealed is the same for all of its operations.
    let mut missing: Vec<&String> = Vec::new();
    for operation in operations.iter().filter(|one| one.seal_due.is_none()) {
        missing.extend(operation.unsealed.as_ref().filter(|why| !missing.contains(why)));
    }
    for why in missing {
        out += &(style.paint(Paint::Notice, &clean(&known.named(why))) + "\n");
    }
    out
}

/// The changed records, the votes, and what an operation still needs.
fn details(
    operation: &OperationReport,
    review: Option<&Review>,
    known: &Acquaintances,
    style: Style,
) -> String {
    let mut out = sentences::block(review, known, style);
    for line in sentences::records(&operation.id, &operation.diff, review) {
        out += &format!("    {}\n", diff_line(&line, style));
    }
    for ballot in &operation.ballots {
        let reason = match ballot.reason.as_str() {
            "" => String::new(),
            reason => format!(": {reason}"),
        };
        let voter = known.short(&ballot.voter);
        let lent = match ballot.lent.0 {
            0 => String::new(),
            _ => format!(" + {} lent", ballot.lent),
        };
        let (choice, power) = (&ballot.choice, ballot.power);
        let line = format!("    {voter}: {choice} (power {power}{lent}){reason}");
        out += &(clean(&line).replace('\n', " ") + "\n");
    }
    for rival in &operation.excludes {
        let line = format!(
            "    conflicts with {}: only one of them becomes final",
            rivalling(rival, known)
        );
        out += &(style.paint(Paint::Notice, &clean(&line)) + "\n");
    }
    // The report has no number of missing votes if votes are lent or the page is large.
    let outlook = review.and_then(|review| review.votes.as_ref()).map(Votes::outlook);
    let is_open = OperationState::parse(&operation.state) == Some(OperationState::Open);
    let standing = match outlook.filter(|_| is_open && operation.votes_needed.is_none()) {
        Some(texts) => {
            texts.iter().map(|text| sentences::line(text, known)).collect::<Vec<_>>().join(" ")
        }
        None => standing(operation),
    };
    for line in [&standing, &awaited(operation, known)] {
        if !line.is_empty() {
            out += &format!("    {}\n", style.paint(Paint::Dim, &clean(&known.named(line))));
        }
    }
    out
}

/// The reason for an operation's state, and when it can become final.
pub fn standing(operation: &OperationReport) -> String {
    let now = system::now();
    let unsealed = operation.unsealed.as_ref().filter(|_| operation.seal_due.is_some());
    if let Some(why) = unsealed {
        return format!("{}; {why}", operation.reason);
    }
    match operation.seal_due {
        None => operation.reason.clone(),
        Some(at) if at > now => format!("{}; final from {} on", operation.reason, date(at)),
        Some(_) => format!("{}; final as soon as `djdns serve` runs", operation.reason),
    }
}

/// A competing operation: its id, change and author.
fn rivalling(rival: &Rival, known: &Acquaintances) -> String {
    format!(
        "{} ({}, by {})",
        short(&rival.id),
        known.named(&rival.change),
        known.short(&rival.author)
    )
}

/// Warns that a new operation competes with open ones, and says how to have both changes.
pub fn warn_of_rivals(
    context: &Context,
    page: &str,
    operation: &OperationReport,
    known: &Acquaintances,
) {
    // An equal operation on track 2 has a warning of its own.
    let others =
        operation.excludes.iter().filter(|o| operation.track == 1 || o.change != operation.change);
    let rivals: Vec<String> = others.map(|rival| rivalling(rival, known)).collect();
    if rivals.is_empty() {
        return;
    }
    let both = match operation.track {
        1 => format!(
            "propose your change again when the other change is served, or propose a zone file with all changes: \
             `djdns propose {} apply FILE`",
            typed(page)
        ),
        _ => "propose your change again when the other change is final".to_owned(),
    };
    let line = format!(
        "warning: {} an open change already: {}\nOnly one of the changes can become final\nTo have both, {both}",
        has(&operation.owner, page),
        rivals.join(", "),
    );
    context.note(clean(&line));
}

/// The subject of [`warn_of_rivals`], with its verb.
fn has(owner: &str, page: &str) -> String {
    match owner {
        ROSTER => format!("the participants and parameters of {page} have"),
        name => format!("`{name}` has"),
    }
}

/// Prints the node's warning about what a change would cause.
pub fn warn(context: &Context, operation: &OperationReport, known: &Acquaintances) {
    if !operation.warning.is_empty() {
        context.note(format!("warning: {}", clean(&known.named(&operation.warning))));
    }
}

/// The participants who have not voted yet.
fn awaited(operation: &OperationReport, known: &Acquaintances) -> String {
    let OperationReport { awaited, awaited_more: more, awaited_away: away, .. } = operation;
    match (awaited.is_empty(), more) {
        (true, 0) => String::new(),
        (true, more) => format!("{more} participants have not voted"),
        _ => format!("not voted yet: {}", silent(awaited, *more, away, known)),
    }
}

/// Names of participants who have not voted; with each who is away, the delegates.
pub fn silent(awaited: &[String], more: usize, away: &[Away], known: &Acquaintances) -> String {
    let name = |key: &String| {
        let lends = away.iter().find(|away| away.participant == *key);
        known.short(key) + &lends.map_or(String::new(), |away| lent(away, known))
    };
    let mut names: Vec<String> = awaited.iter().map(name).collect();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    names.join(", ")
}

/// The delegates of a participant who is away.
fn lent(away: &Away, known: &Acquaintances) -> String {
    let share = |(key, bp): &(String, u16)| {
        format!("{} to {}", whole_or_padded_percent(*bp), known.short(key))
    };
    format!(" (away, lends {})", away.to.iter().map(share).collect::<Vec<_>>().join(" and "))
}

/// The least number of further votes, for a table; empty if none is needed or it is unknown.
fn missing(votes: Option<usize>) -> String {
    votes.map_or_else(String::new, |votes| counted(votes, "vote"))
}

/// A line of a diff, in its colour.
pub fn diff_line(line: &str, style: Style) -> String {
    let paint = match Line::of_report(line).kind {
        Some(ChangeKind::Removed) => Paint::Bad,
        Some(ChangeKind::Added) => Paint::Good,
        Some(ChangeKind::Changed) => Paint::Notice,
        None => Paint::Plain,
    };
    style.paint(paint, &clean(line))
}

fn state_paint(state: &str) -> Paint {
    use OperationState::{Defeated, Faulty, Open, Passed, Ratified, Sealed};
    match OperationState::parse(state) {
        Some(Ratified | Passed | Sealed) => Paint::Good,
        Some(Open) => Paint::Plain,
        Some(Defeated | Faulty) => Paint::Bad,
        _ => Paint::Notice,
    }
}

#[cfg(test)]
pub mod tests {
    use super::*;
    use crate::{control::report::BallotReport, limits::POWER_UNITS};

    #[test]
    fn a_warning_names_what_competing_operations_change() {
        assert_eq!(has("www", "club."), "`www` has");
        assert_eq!(has(ROSTER, "club."), "the participants and parameters of club. have");
    }

    /// An operation of alice's that bob has yet to vote on.
    pub fn operation() -> OperationReport {
        let alice = crate::demo::key("alice").unwrap().public().to_string();
        let power = |n: u128| Power(n * POWER_UNITS);
        OperationReport {
            id: "0123456789abcdef".repeat(4),
            track: 1,
            author: alice.clone(),
            owner: "brickwindows".into(),
            change: "set A".into(),
            diff: vec![
                "- brickwindows 300 A 192.0.2.42".into(),
                "+ brickwindows 300 A 203.0.113.5".into(),
            ],
            excludes: Vec::new(),
            approve: power(1),
            reject: power(0),
            abstain: power(4),
            total: power(5),
            needed: Power(1_500_500),
            voters: 1,
            voters_needed: 2,
            state: "open".into(),
            reason: "1 more vote is needed".into(),
            votes_needed: Some(1),
            height: None,
            expires: Some(0),
            seconds_left: Some(0),
            awaited: vec!["did:key:x".into()],
            awaited_more: 2,
            awaited_away: vec![Away {
                participant: "did:key:x".into(),
                to: vec![(alice.clone(), 6000)],
            }],
            seal_due: None,
            unsealed: None,
            warning: String::new(),
            ballots: vec![BallotReport {
                voter: alice,
                choice: "approve".into(),
                power: power(1),
                lent: power(2),
                reason: "moved\nhouse".into(),
            }],
        }
    }

    #[test]
    fn an_operation_is_a_row_with_its_records_below() {
        let demo = crate::demo::key("alice").unwrap().public();
        let known = Acquaintances::just(demo, "demo:alice");
        let expect = "\
ID        TRACK  STATE  YES  NO  MISSING  EXPIRES  BY          CHANGE
01234567      1  open     1   0  1 vote   0 min    demo:alice  set A
    - brickwindows 300 A 192.0.2.42
    + brickwindows 300 A 203.0.113.5
    demo:alice: approve (power 1 + 2 lent): moved house
    1 more vote is needed
    not voted yet: did:key:x (away, lends 60 % to demo:alice), 2 more
";
        assert_eq!(render(&[operation()], &known, Style::plain(), &Reviews::default()), expect);
    }

    fn batch() -> BatchReport {
        let alice = crate::demo::key("alice").unwrap().public().to_string();
        let one = crate::control::report::BatchChange {
            id: "01".repeat(32),
            change: "set a A".into(),
            diff: vec!["+ a 300 A 192.0.2.1".into()],
        };
        BatchReport {
            id: "24269cee".repeat(8),
            author: alice,
            operations: 2000,
            states: vec![("open".into(), 1999), ("ratified".into(), 1)],
            approve_least: Power(POWER_UNITS),
            approve_most: Power(2 * POWER_UNITS),
            reject_least: Power(0),
            reject_most: Power(0),
            needed: Power(1_500_500),
            votes_needed: Some(1),
            expires: Some(0),
            seconds_left: Some(30 * 86_400),
            first: vec![one],
        }
    }

    #[test]
    fn a_batch_is_a_row_with_its_first_changes_below() {
        let demo = crate::demo::key("alice").unwrap().public();
        let known = Acquaintances::just(demo, "demo:alice");
        let expect = "\
BATCH     YES  NO  MISSING  EXPIRES  BY          OPERATIONS
24269cee  1–2   0  1 vote   30 days  demo:alice  1999 open, 1 ratified
    set a A
      + a 300 A 192.0.2.1
    and 1999 more: `djdns proposals ct. --batch 24269cee`
    to vote on all of them: `djdns vote ct. 24269cee`
";
        assert_eq!(
            render_batches("ct.", &[batch()], &known, Style::plain(), &Reviews::default()),
            expect
        );
        assert_eq!(render_batches("ct.", &[], &known, Style::plain(), &Reviews::default()), "");
        let rejected = BatchReport { reject_most: Power(POWER_UNITS), ..batch() };
        let shown = render_batches("ct.", &[rejected], &known, Style::plain(), &Reviews::default());
        assert!(shown.contains("1–2  0–1"), "{shown}");
    }

    #[test]
    fn states_are_words_for_people() {
        assert_eq!(["sealed", "ratified", "new"].map(state_text), ["final", "ratified", "new"]);
        assert_eq!([Some(2), Some(1), None].map(missing), ["2 votes", "1 vote", ""]);
    }

    #[test]
    fn a_ratified_operation_says_when_it_is_final() {
        let check = |seal_due: Option<u64>, expect: &str| {
            let found = standing(&OperationReport { seal_due, ..operation() });
            assert_eq!(found, format!("1 more vote is needed{expect}"));
        };
        check(None, "");
        check(Some(4_107_542_399), "; final from 2100-02-28T23:59:59Z on");
        check(Some(1), "; final as soon as `djdns serve` runs");
        let held = OperationReport {
            seal_due: Some(1),
            unsealed: Some("the clock leapt".to_owned()),
            ..operation()
        };
        assert_eq!(standing(&held), "1 more vote is needed; the clock leapt");
    }
}
