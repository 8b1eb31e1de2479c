//! `djdns proposals`: open operations with their votes, and tables of operations and batches.

use std::time::Duration;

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
    api::report::machines::PageMachines,
    api::{
        change::{DiffLine, OperationSubject},
        proposal::{RivalProposal, vote_target_ids},
        report::{Away, BatchReport, OperationReport, Power},
        request::PageSelector,
        review::VoteSummary,
        sentence::ChangeReview,
    },
    client::{
        Batch, Proposal, ProposalList, ProposalState, Result, review::ReviewsById,
        signing::KeyNames,
    },
    clock,
    governance::petition::citation::RequestCitation,
    page::{change::ChangeKind, name::Owner},
    text::{
        bare,
        people::{Describe, People},
        proposal as words,
        review::standing::INCOMPLETE,
        shell_word::typed,
    },
    time::left,
    util::plural::{counted, percent},
};

pub(crate) mod cards;
pub(crate) mod single;

use cards::Cards;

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
/// power, the weight of each participant's vote.
#[derive(Args)]
#[command(after_help = STATES)]
pub(crate) struct Proposals {
    /// The page: its name, or the first digits of its id; or the id of a proposal
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Show only this proposal of the page: its id, or its first six or more digits
    #[arg(value_name = "ID", value_parser = args::parse_id_prefix, conflicts_with = "batch")]
    id: Option<String>,
    /// Also show operations that have ended
    #[arg(long)]
    all: bool,
    /// Show every operation of this batch: its id, or its first six or more digits
    #[arg(long, value_name = "ID", value_parser = args::parse_id_prefix, conflicts_with = "all")]
    batch: Option<String>,
}

const STATES: &str = "\
EXAMPLE
  djdns proposals ff.ct --all
  djdns proposals 1f2e3d4c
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
    pub(crate) fn open(page: PageSelector) -> Proposals {
        Proposals { page, id: None, all: false, batch: None }
    }

    pub(crate) fn run(self, context: &mut Context) -> Result<()> {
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
            let batches = output::reports(&batches);
            let operations = output::reports(&proposals);
            return output::print_json(&Listing { page, batches, operations, more });
        }
        context.show_founding_notice(&self.page)?;
        if proposals.is_empty() && batches.is_empty() {
            context.show_note(format!("{} has no proposals", bare(&page)));
            return Ok(());
        }

        let descriptions = Descriptions {
            known: context.people(),
            reviews: context.fetch_reviews(&self.page, vote_target_ids(&batches, &proposals))?,
            next_seal: cards::next_seal(context, &self.page, &batches, &proposals)?,
        };
        let mut text = list(context, &self.page, &batches, &proposals, &descriptions);
        if more > 0 {
            text += &format!("and {more} more: --json lists all\n");
        }
        context.print_paged(&text)
    }
}

/// The data that describes some proposals and batches to a person.
pub(crate) struct Descriptions {
    pub known: KeyNames,
    pub reviews: ReviewsById,
    /// The progress of the next seal, if an accepted change waits for it.
    pub next_seal: Option<PageMachines>,
}

/// Cards, and what keeps the accepted changes from becoming final. With `--details`, tables.
pub(crate) fn list(
    context: &Context,
    page: &str,
    batches: &[Batch],
    operations: &[Proposal],
    Descriptions { known, reviews, next_seal }: &Descriptions,
) -> String {
    let style = context.style;
    if !context.details
        && let Some(cards) = (Cards { known, reviews, style }).all(page, batches, operations, &[])
    {
        let delay = next_seal.as_ref().and_then(|machines| cards::delay(machines, known));
        return cards + &delay.map_or(String::new(), |why| style.paint(Paint::Notice, &why) + "\n");
    }

    render_batches(page, batches, known, style, reviews)
        + &render(operations, known, style, reviews)
}

/// A table of batches, each with its first changes and the command to vote on it.
pub(crate) fn render_batches(
    page: &str,
    batches: &[Batch],
    known: &KeyNames,
    style: Style,
    reviews: &ReviewsById,
) -> String {
    let mut table = Table::new(["BATCH", "YES", "NO", "MISSING", "EXPIRES", "BY", "OPERATIONS"]);
    for batch in batches {
        table.row([
            text(batch.id.short()).painted(Paint::Bold),
            number(between(batch.approving)),
            number(between(batch.rejecting)),
            text(missing(batch.votes_needed)),
            text(time_left(batch.expires_in)),
            text(known.display_name(&batch.author)),
            text(words::states(batch)),
        ]);
    }
    let below = |batch: &Batch| {
        let review = reviews.get(batch.id);
        let mut out = sentences::block(review, known, style);
        if let Some(votes) = review.and_then(|review| review.votes.as_ref()) {
            let summary = votes.cast().into_iter().chain(votes.outlook());
            let summary: Vec<String> = summary.map(|text| sentences::line(&text, known)).collect();
            out += &format!("    {}\n", style.paint(Paint::Dim, &summary.join(" ")));
        }
        out + &conflicts(&batch.rivals, known, style) + &first_changes(page, batch, style, review)
    };
    table.render_above(batches.iter().map(below), style)
}

/// The first changes of a batch, and the command that shows the others.
fn first_changes(page: &str, batch: &Batch, style: Style, review: Option<&ChangeReview>) -> String {
    let mut out = String::new();
    let page = typed(page);
    let id = batch.id.short();
    for change in &batch.first {
        let records = sentences::records(change.id, &change.lines, review);
        if review.is_none() || !records.is_empty() {
            out += &format!("    {}\n", clean(&change.subject.to_string()));
        }
        for line in records {
            out += &format!("      {}\n", diff_line(&line, style));
        }
    }
    let more = batch.size() - batch.first.len();
    if more > 0 {
        out += &format!("    and {more} more: `djdns proposals {page} --batch {id}`\n");
    }
    if batch.is_stranded {
        let state = format!("{id} {INCOMPLETE}");
        out += &format!("    {}\n", style.paint(Paint::Notice, &state));
    } else if batch.expires_in.is_some() {
        let vote = format!("to vote on all of them: `djdns vote {page} {id}`");
        out += &format!("    {}\n", style.paint(Paint::Dim, &vote));
    }
    out
}

/// A range of power, or one number if both ends are equal.
fn between([least, most]: [Power; 2]) -> String {
    if least == most { least.to_string() } else { format!("{least}–{most}") }
}

/// A table of operations. Each has its sentence, its changed records and its votes below.
pub(crate) fn render(
    operations: &[Proposal],
    known: &KeyNames,
    style: Style,
    reviews: &ReviewsById,
) -> String {
    let mut table =
        Table::new(["ID", "TRACK", "STATE", "YES", "NO", "MISSING", "EXPIRES", "BY", "CHANGE"]);
    for operation in operations {
        table.row([
            text(operation.id.short()).painted(Paint::Bold),
            number(operation.track),
            text(words::state(operation.state)).painted(state_paint(operation.state)),
            number(operation.approving),
            number(operation.rejecting),
            text(missing(operation.votes_needed)),
            text(time_left(operation.expires_in)),
            text(known.display_name(&operation.author)),
            text(operation.subject.named(known.people())),
        ]);
    }
    let below = operations.iter().map(|operation| details(operation, reviews.get(operation.id), known, style));
    let mut out = table.render_above(below, style);
    // The obstacle to a page's seal is the same for all of its operations.
    let mut missing: Vec<String> = Vec::new();
    for operation in operations.iter().filter(|operation| operation.seal_due.is_none()) {
        missing.extend(
            operation
                .delay
                .as_ref()
                .map(|why| why.named(known.people()))
                .filter(|why| !missing.contains(why)),
        );
    }
    for why in missing {
        out += &(style.paint(Paint::Notice, &clean(&why)) + "\n");
    }
    out
}

/// The changed records, the votes, and what an operation still needs.
fn details(
    operation: &Proposal,
    review: Option<&ChangeReview>,
    known: &KeyNames,
    style: Style,
) -> String {
    let mut out = sentences::block(review, known, style);
    for line in sentences::records(operation.id, &operation.lines, review) {
        out += &format!("    {}\n", diff_line(&line, style));
    }
    for ballot in &operation.votes {
        let reason = match review.map_or(&*ballot.reason, |_| RequestCitation::strip_from_reason(&ballot.reason))
        {
            "" => String::new(),
            reason => format!(": {reason}"),
        };
        let voter = known.display_name(&ballot.voter);
        let lent = match ballot.lent.0 {
            0 => String::new(),
            _ => format!(" + {} lent", ballot.lent),
        };
        let choice = words::choice(ballot.choice);
        let power = ballot.power;
        let line = format!("    {voter}: {choice} (power {power}{lent}){reason}");
        out += &(clean(&line).replace('\n', " ") + "\n");
    }
    out += &conflicts(&operation.rivals, known, style);
    // The report has no number of missing votes if votes are lent or the page is large.
    let outlook = review.and_then(|review| review.votes.as_ref()).map(VoteSummary::outlook);
    let is_open = operation.state == ProposalState::Open;
    let standing = match outlook.filter(|_| is_open && operation.votes_needed.is_none()) {
        Some(texts) => {
            texts.iter().map(|text| sentences::line(text, known)).collect::<Vec<_>>().join(" ")
        }
        None => standing(operation, known.people()),
    };
    for line in [&standing, &awaited(operation, known)] {
        if !line.is_empty() {
            out += &format!("    {}\n", style.paint(Paint::Dim, &clean(line)));
        }
    }
    out
}

/// A line for each competing proposal.
fn conflicts(rivals: &[RivalProposal], known: &KeyNames, style: Style) -> String {
    let mut out = String::new();
    for rival in rivals {
        let line = format!(
            "    conflicts with {}: only one of them becomes final",
            rivalling(rival, known)
        );
        out += &(style.paint(Paint::Notice, &clean(&line)) + "\n");
    }
    out
}

/// The reason for an operation's state, and when it can become final.
pub(crate) fn standing(operation: &Proposal, people: &People) -> String {
    let Proposal { cause, delay, seal_due, .. } = operation;
    let cause = cause.named(people);
    match (*seal_due, delay) {
        (None, _) => cause,
        (Some(_), Some(delay)) => format!("{cause}; {}", delay.named(people)),
        (Some(at), None) if at > clock::timestamp() => format!("{cause}; final from {at} on"),
        (Some(_), None) => format!("{cause}; final as soon as `djdns serve` runs"),
    }
}

/// A competing operation: its id, change and author.
fn rivalling(rival: &RivalProposal, known: &KeyNames) -> String {
    format!(
        "{} ({}, by {})",
        rival.listed_id().short(),
        rival.subject.named(known.people()),
        known.display_name(&rival.author)
    )
}

/// Warns that a new operation competes with open ones, and says how to have both changes.
pub(crate) fn warn_of_rivals(context: &Context, page: &str, operation: &Proposal, known: &KeyNames) {
    // An equal operation on track 2 has a warning of its own.
    let others = operation
        .rivals
        .iter()
        .filter(|o| operation.changes_records() || o.subject != operation.subject);
    let rivals: Vec<String> = others.map(|rival| rivalling(rival, known)).collect();
    if rivals.is_empty() {
        return;
    }
    let both = match operation.subject {
        OperationSubject::Entry { .. } => format!(
            "propose your change again when the other change is served, or propose a zone file with all changes: \
             `djdns names {} import FILE`",
            typed(page)
        ),
        _ => "propose your change again when the other change is final".to_owned(),
    };
    let line = format!(
        "warning: {} an open change already: {}\nOnly one of the changes can become final\nTo have both, {both}",
        has(operation.subject.owner(), page),
        rivals.join(", "),
    );
    context.show_note(clean(&line));
}

/// The subject of [`warn_of_rivals`], with its verb.
fn has(owner: Option<&Owner>, page: &str) -> String {
    match owner {
        None => format!("the participants and parameters of {page} have"),
        Some(name) => format!("`{name}` has"),
    }
}

/// Prints the node's warning about what a change would cause.
pub(crate) fn warn(context: &Context, operation: &Proposal, known: &KeyNames) {
    if let Some(warning) = operation.warning_text(known.people()) {
        context.show_note(format!("warning: {}", clean(&warning)));
    }
}

/// The participants who have not voted yet.
fn awaited(operation: &Proposal, known: &KeyNames) -> String {
    let Proposal { awaited, awaited_more: more, awaited_away: away, .. } = operation;
    match (awaited.is_empty(), more) {
        (true, 0) => String::new(),
        (true, more) => format!("{more} participants have not voted"),
        _ => format!("not voted yet: {}", silent(awaited, *more, away, known)),
    }
}

/// Names of participants who have not voted; with each who is away, the delegates.
pub(crate) fn silent<K: ToString>(
    awaited: &[K],
    more: usize,
    away: &[Away],
    known: &KeyNames,
) -> String {
    let name = |key: &K| {
        let key = &key.to_string();
        let lends = away.iter().find(|away| away.participant == *key);
        known.name_or_abbreviation(key) + &lends.map_or(String::new(), |away| lent(away, known))
    };
    let mut names: Vec<String> = awaited.iter().map(name).collect();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    names.join(", ")
}

/// The delegates of a participant who is away.
fn lent(away: &Away, known: &KeyNames) -> String {
    let share = |(key, bp): &(String, u16)| format!("{} to {}", percent(*bp), known.name_or_abbreviation(key));
    format!(" (away, lends {})", away.to.iter().map(share).collect::<Vec<_>>().join(" and "))
}

/// The least number of further votes, for a table; empty if none is needed or it is unknown.
fn missing(votes: Option<usize>) -> String {
    votes.map_or_else(String::new, |votes| counted(votes, "vote"))
}

fn time_left(expires_in: Option<Duration>) -> String {
    expires_in.map_or_else(String::new, |time| left(time.as_secs()))
}

/// A line of a diff, in its colour.
pub(crate) fn diff_line(line: &DiffLine, style: Style) -> String {
    style.paint(diff_paint(line), &clean(&line.to_string()))
}

fn diff_paint(line: &DiffLine) -> Paint {
    match line.kind {
        Some(ChangeKind::Removed) => Paint::Bad,
        Some(ChangeKind::Added) => Paint::Good,
        Some(ChangeKind::Changed) => Paint::Notice,
        None => Paint::Plain,
    }
}

fn state_paint(state: ProposalState) -> Paint {
    use ProposalState::{Defeated, Faulty, Open, Passed, Ratified, Sealed};
    match state {
        Ratified | Passed | Sealed => Paint::Good,
        Open => Paint::Plain,
        Defeated | Faulty => Paint::Bad,
        _ => Paint::Notice,
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::{
        api::proposal::{ProposalStateCause, FinalityDelay, Vote, VotesNeeded},
        client::{Choice, Id, Name, RecordType},
        key::SecretKey,
        limits::POWER_UNITS,
        time::Timestamp,
    };

    fn owner(name: &str) -> Owner {
        Owner::parse(name, &Name::root()).unwrap()
    }

    #[test]
    fn a_warning_names_what_competing_operations_change() {
        assert_eq!(has(Some(&owner("www")), "club."), "`www` has");
        assert_eq!(has(None, "club."), "the participants and parameters of club. have");
    }

    /// An operation of alice's that another participant has yet to vote on.
    pub(crate) fn operation() -> Proposal {
        let alice = crate::demo::key("alice").unwrap().public();
        let away = SecretKey::from_seed(&[9; 32]).public();
        let power = |n: u128| Power(n * POWER_UNITS);
        let set = vec![RecordType::A];
        let removed = Vec::new();
        let reason = "moved\nhouse".to_owned();
        Proposal {
            id: Id::from_bytes([1; 32]),
            track: 1,
            author: alice,
            subject: OperationSubject::Entry { owner: owner("a"), is_deletion: false, set, removed },
            lines: vec![
                DiffLine { kind: Some(ChangeKind::Removed), text: "a 300 A 192.0.2.42".to_owned() },
                DiffLine { kind: Some(ChangeKind::Added), text: "a 300 A 203.0.113.5".to_owned() },
            ],
            state: ProposalState::Open,
            cause: ProposalStateCause::NeedsVotes(VotesNeeded::Any(1)),
            approving: power(1),
            rejecting: power(0),
            abstaining: power(4),
            total: power(5),
            required: Power(1_500_500),
            approvers: 1,
            approvers_needed: 2,
            votes_needed: Some(1),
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
            awaited_away: vec![Away {
                participant: away.to_string(),
                to: vec![(alice.to_string(), 6000)],
            }],
            seal_due: None,
            delay: None,
            quorum_warning: None,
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
        let demo = crate::demo::key("alice").unwrap().public();
        let known = KeyNames::just(demo, "demo:alice");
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
        assert_eq!(render(&[operation()], &known, Style::plain(), &ReviewsById::default()), expect);
    }

    fn batch() -> Batch {
        Batch {
            id: Id::from_bytes([0x24; 32]),
            author: operation().author,
            states: vec![(ProposalState::Open, 1999), (ProposalState::Ratified, 1)],
            approving: [Power(POWER_UNITS), Power(2 * POWER_UNITS)],
            rejecting: [Power(0); 2],
            votes_needed: Some(1),
            expires_at: Some(Timestamp(0)),
            expires_in: Some(Duration::from_secs(30 * 86_400)),
            first: vec![operation()],
            rivals: Vec::new(),
            is_stranded: false,
            names: Vec::new(),
        }
    }

    #[test]
    fn a_batch_is_a_row_with_its_first_changes_below() {
        let demo = crate::demo::key("alice").unwrap().public();
        let known = KeyNames::just(demo, "demo:alice");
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
            render_batches("ct.", &[batch()], &known, Style::plain(), &ReviewsById::default()),
            expect
        );
        assert_eq!(render_batches("ct.", &[], &known, Style::plain(), &ReviewsById::default()), "");
        let rejected = Batch { rejecting: [Power(0), Power(POWER_UNITS)], ..batch() };
        let shown = render_batches("ct.", &[rejected], &known, Style::plain(), &ReviewsById::default());
        assert!(shown.contains("1–2  0–1"), "{shown}");
    }

    #[test]
    fn states_are_words_for_people() {
        assert_eq!(
            [ProposalState::Sealed, ProposalState::Ratified].map(words::state),
            ["final", "ratified"]
        );
        assert_eq!([Some(2), Some(1), None].map(missing), ["2 votes", "1 vote", ""]);
    }

    #[test]
    fn a_ratified_operation_says_when_it_is_final() {
        use crate::{
            api::{
                problem::{Problem, ProblemKind},
                quorum::{AlternativeSigners, NextSigner, SealProgress},
            },
            page::name::Name,
        };
        let check = |seal_due: Option<Timestamp>, expect: &str| {
            let found = standing(&Proposal { seal_due, ..operation() }, &People::default());
            assert_eq!(found, format!("1 more vote is needed{expect}"));
        };
        check(None, "");
        check(Some(Timestamp(4_107_542_399)), "; final from 2100-02-28T23:59:59Z on");
        check(Some(Timestamp(1)), "; final as soon as `djdns serve` runs");
        let bob = crate::demo::key("bob").unwrap().public();
        let next = NextSigner::Turn(AlternativeSigners { first: vec![bob], more: 0 });
        let progress = SealProgress { page: Name::root(), percent: None, next };
        let delay = FinalityDelay::Sealing(Box::new(Problem::new(ProblemKind::SealPending(progress))));
        let held = Proposal { seal_due: Some(Timestamp(1)), delay: Some(delay), ..operation() };
        assert_eq!(
            standing(&held, KeyNames::just(bob, "bob").people()),
            "1 more vote is needed; the next seal of . has not begun: it is the turn of bob"
        );
    }
}
