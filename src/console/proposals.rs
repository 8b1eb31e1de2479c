//! Proposals as differences with their votes, and the forms that decide them.

use maud::{Markup, html};

use super::{
    OwnKey, People,
    markup::{Tone, badge, bare, command, counted, plain, sentence, short},
};
use crate::{
    control::{
        names::DIFF_NOTE,
        report::{BatchChange, BatchReport, OperationReport, PetitionReport, Power, ROSTER},
        sites::PREVIEW_LINE,
        states::{OperationState, state_text},
    },
    time::left,
};

/// A page, and the user's keys that vote on it.
pub struct Voters<'v> {
    /// The name of the page, and its id.
    pub page: &'v str,
    pub id: &'v str,
    /// Where the browser goes after a vote; empty: to the page.
    pub back: &'v str,
    /// Whether commands are named that only participants can run.
    pub hints: bool,
    pub seats: &'v [OwnKey],
    pub people: &'v People,
}

impl Voters<'_> {
    /// A proposal, and the form to vote on it.
    pub fn operation(&self, operation: &OperationReport) -> Markup {
        let people = self.people;
        let voted: Vec<&str> = operation.ballots.iter().map(|ballot| &*ballot.voter).collect();
        let is_open = OperationState::parse(&operation.state).is_some_and(is_undecided);
        html! {
            article .proposal id={ "p" (short(&operation.id)) } {
                header {
                    h3 { (plain(&heading(operation, people))) }
                    (badge(tone(&operation.state), state_text(&operation.state)))
                }
                p .by { "by " (plain(&people.name(&operation.author))) (ends(operation.seconds_left)) }
                (diff(&operation.diff))
                @for ballot in operation.ballots.iter().filter(|one| one.voter == operation.author) {
                    @if !ballot.reason.is_empty() { blockquote { (plain(&ballot.reason)) } }
                }
                (tally(operation))
                @if !operation.warning.is_empty() {
                    p .notice { (sentence(&people.named(&operation.warning))) }
                }
                p .reason { (sentence(&people.named(&operation.reason))) }
                @if let Some(why) = &operation.unsealed {
                    p .notice { (sentence(&people.named(why))) }
                }
                (self.awaited(operation))
                @for rival in &operation.excludes {
                    p .notice {
                        "Conflicts with " a href={ "#p" (short(&rival.id)) } { (short(&rival.id)) } " ("
                        (plain(&people.named(&rival.change))) ", by " (plain(&people.name(&rival.author)))
                        "): only one of the two can become final."
                    }
                }
                @if !operation.ballots.is_empty() {
                    details {
                        summary { (counted(operation.ballots.len(), "vote")) }
                        ul .ballots {
                            @for ballot in &operation.ballots {
                                li {
                                    (plain(&people.name(&ballot.voter))) ": " (ballot.choice)
                                    @if !ballot.reason.is_empty() { " – " (plain(&ballot.reason)) }
                                }
                            }
                        }
                    }
                }
                @if is_open { (self.vote(&operation.id, &voted)) }
            }
        }
    }

    /// A batch with its first operations.
    pub fn batch(&self, batch: &BatchReport) -> Markup {
        let more = batch.operations.saturating_sub(batch.first.len());
        let words = format!("A batch of {}", counted(batch.operations, "change"));
        let states: Vec<String> =
            batch.states.iter().map(|(state, n)| format!("{n} {}", state_text(state))).collect();
        html! {
            article .proposal id={ "p" (short(&batch.id)) } {
                header { h3 { (words) } (badge(Tone::Dim, &states.join(", "))) }
                p .by { "by " (plain(&self.people.name(&batch.author))) (ends(batch.seconds_left)) }
                @for BatchChange { change, diff: lines, .. } in &batch.first {
                    @if lines.is_empty() { p { (plain(&self.people.named(change))) } } @else { (diff(lines)) }
                }
                @if more > 0 {
                    p .dim { "and " (counted(more, "change")) " more" }
                    (command(&["proposals", bare(self.page), "--batch", &short(&batch.id)]))
                }
                @if let Some(votes) = batch.votes_needed.filter(|votes| *votes > 0) {
                    p .reason { (counted(votes, "more vote")) " needed" }
                }
                (self.vote(&batch.id, &[]))
            }
        }
    }

    /// A request of a person who cannot vote on the page.
    pub fn petition(&self, petition: &PetitionReport) -> Markup {
        let name = self.people.name(&petition.author);
        let title = match &petition.joins_as {
            Some(called) if called.is_empty() || name.contains(&**called) => {
                format!("{name} requests to join")
            }
            Some(called) => format!("{called} ({name}) requests to join"),
            None => format!("{name} requests: {}", petition.change),
        };
        let id = short(&petition.id);
        html! {
            article .proposal {
                header { h3 { (plain(&title)) } (badge(Tone::Notice, "request")) }
                (diff(&petition.diff))
                @if !petition.words.is_empty() { blockquote { (plain(&petition.words)) } }
                p .by { "expires in " (left(petition.seconds_left)) }
                @if !self.seats.is_empty() {
                    form method="post" action="do" {
                        (self.target(&petition.id))
                        (signature(self.seats))
                        label { "Reason" input name="reason" maxlength="500" placeholder="required to refuse"; }
                        div .buttons {
                            button name="act" value="take-up" { @if petition.joins_as.is_some() { "Admit" } @else { "Propose it" } }
                            button .quiet name="act" value="refuse" { "Refuse" }
                        }
                    }
                }
                @if self.hints && petition.joins_as.is_some() {
                    (command(&["admit", bare(self.page), &petition.author]))
                } @else if self.hints {
                    (command(&["propose", bare(self.page), "--from-request", &id]))
                }
            }
        }
    }

    fn awaited(&self, operation: &OperationReport) -> Markup {
        let (awaited, more) = (&operation.awaited, operation.awaited_more);
        html! {
            @if !awaited.is_empty() {
                p .by {
                    "Not voted yet: "
                    @for (n, key) in awaited.iter().enumerate() {
                        @if n > 0 { ", " }
                        (plain(&self.people.name(key)))
                        @if operation.awaited_away.iter().any(|away| away.participant == *key) { " (away)" }
                    }
                    @if more > 0 { " and " (more) " more" }
                }
            }
        }
    }

    /// The fields that say what a form decides. Without a first button that does nothing, Enter would press "Approve".
    fn target(&self, id: &str) -> Markup {
        html! {
            button disabled hidden {}
            (hidden("page", self.id)) (hidden("id", id)) (hidden("back", self.back))
        }
    }

    /// The form that votes. Keys that have not voted yet are the first choice.
    fn vote(&self, id: &str, voted: &[&str]) -> Markup {
        let mut seats = self.seats.to_vec();
        seats.sort_by_key(|own| voted.contains(&&*own.key));
        let has_voted = seats.last().is_some_and(|own| voted.contains(&&*own.key));
        html! {
            @if !seats.is_empty() {
                form method="post" action="do" {
                    (self.target(id))
                    (signature(&seats))
                    label { "Reason" input name="reason" maxlength="500" placeholder="optional"; }
                    div .buttons {
                        button name="act" value="approve" { "Approve" }
                        button .quiet name="act" value="reject" { "Reject" }
                        @if has_voted { button .quiet name="act" value="withdraw" { "Withdraw my vote" } }
                    }
                }
            }
            @if self.hints { (command(&["vote", bare(self.page), &short(id)])) }
        }
    }
}

/// A field that is not shown.
pub fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

/// Which key signs, and its passphrase.
pub fn signature(keys: &[OwnKey]) -> Markup {
    html! {
        @match keys {
            [] => {}
            [key] => (hidden("as", &key.name)),
            keys => label {
                "Sign as"
                select name="as" { @for key in keys { option value=(key.name) { (key.name) } } }
            },
        }
        @if keys.iter().any(|key| key.locked) {
            label {
                "Passphrase of " (keys.iter().filter(|key| key.locked).map(|key| &*key.name).collect::<Vec<_>>().join(" or "))
                input type="password" name="passphrase" autocomplete="off" required[keys.len() == 1];
            }
        }
    }
}

/// The removed and added records, the changed files of a site, and the link to its preview.
pub fn diff(lines: &[String]) -> Markup {
    let notes: Vec<&str> = lines.iter().filter_map(|line| line.strip_prefix(DIFF_NOTE)).collect();
    html! {
        @if !lines.is_empty() {
            ul .diff {
                @for line in lines.iter().filter(|line| !line.starts_with(DIFF_NOTE)) {
                    @match line.as_bytes().first() {
                        Some(b'-') => li .gone { span .sign aria-label="removed" { "−" } code { (plain(line[1..].trim_start())) } },
                        Some(b'+') => li .new { span .sign aria-label="added" { "+" } code { (plain(line[1..].trim_start())) } },
                        Some(b'~') => li { span .sign aria-label="changed" { "~" } code { (plain(line[1..].trim_start())) } },
                        _ if line.starts_with(PREVIEW_LINE) => li {
                            span .sign {}
                            a href=(line.rsplit(' ').next().unwrap_or_default()) target="_blank" rel="noopener noreferrer" { "Open a preview" }
                        },
                        _ => li { span .sign {} code { (plain(line.trim_start())) } },
                    }
                }
            }
        }
        @if !notes.is_empty() {
            p .notice { @for note in &notes { (sentence(note)) br; } }
        }
    }
}

fn tally(operation: &OperationReport) -> Markup {
    let OperationReport { approve, reject, total, needed, voters, voters_needed, .. } = operation;
    let share = |power: &Power| match total.0 {
        0 => 0.0,
        total => (power.0 as f64 * 100.0 / total as f64).min(100.0),
    };
    // An SVG: a strict content policy allows no styles in attributes.
    html! {
        div .tally {
            svg viewBox="0 0 100 4" preserveAspectRatio="none" aria-hidden="true" {
                rect .all width="100" height="4" {}
                rect .yes width=(format!("{:.2}", share(approve))) height="4" {}
                rect .no x=(format!("{:.2}", 100.0 - share(reject))) width=(format!("{:.2}", share(reject))) height="4" {}
                rect .mark x=(format!("{:.2}", (share(needed) - 0.25).max(0.0))) width="0.5" height="4" {}
            }
            span {
                (approve) " for, " (reject) " against. Needed: " (needed) " of " (total)
                @if *voters_needed > 1 { ", from " (voters_needed) " voters (" (voters) " so far)" }
            }
        }
    }
}

fn ends(seconds: Option<u64>) -> Markup {
    html! { @if let Some(seconds) = seconds { " · expires in " (left(seconds)) } }
}

fn heading(operation: &OperationReport, people: &People) -> String {
    match &*operation.owner {
        ROSTER => people.named(&operation.change),
        owner if operation.change.contains(owner) => people.named(&operation.change),
        owner => format!("{owner}: {}", people.named(&operation.change)),
    }
}

fn is_undecided(state: OperationState) -> bool {
    use OperationState::{Dropped, Expired, Faulty, Sealed, Superseded};
    !matches!(state, Dropped | Expired | Faulty | Sealed | Superseded)
}

fn tone(state: &str) -> Tone {
    use OperationState::{Defeated, Faulty, Open, Passed, Ratified, Sealed};
    match OperationState::parse(state) {
        Some(Ratified | Passed | Sealed) => Tone::Good,
        Some(Defeated | Faulty) => Tone::Bad,
        Some(Open) => Tone::Dim,
        _ => Tone::Notice,
    }
}
