//! `djdns page history`: what happened to a page, with the records that each change removed and added.

use std::collections::BTreeSet;

use clap::Args;

use crate::{
    api::{
        change::Tense,
        history::{Row, Sealed, Signed},
        report::history::{Event, RowKind},
        request::PageSelector,
    },
    cli::{
        args,
        context::Context,
        output::{self, Paint, Style, clean},
        proposals::diff_line,
        sentences,
        table::{Table, text},
    },
    client::{
        HistoryOptions, Result, pages::history::Parts, review::Reviews, signing::Acquaintances,
    },
    id::Id,
    key::PublicKey,
    text::plain_text::one_line,
    util::{
        collect::CollectTree as _,
        plural::{agree, counted, joined},
    },
};

/// Show the history of a page, newest first.
///
/// `djdns propose PAGE revert ID` undoes the proposal with this id. --details prints a table with the id of every
/// event. A seal there is the signed record that makes changes final; its height is its number.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page history ff.ct --diff --limit 20")]
pub struct History {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
    /// Show the records that each change removed and added
    #[arg(long)]
    diff: bool,
    /// Show only the newest N events
    #[arg(short = 'n', long, value_name = "N")]
    limit: Option<usize>,
}

impl History {
    pub fn run(self, context: &mut Context) -> Result<()> {
        // Without a daemon, each connection would open the data directory again.
        let in_parts = context.daemon_runs()? && !context.json;
        let mut parts =
            Parts::new(&self.page, &HistoryOptions { diff: self.diff, limit: self.limit });
        let events = if in_parts { parts.next(context)? } else { parts.rest(context)? };
        if context.json {
            return output::print_json(&Vec::from_iter(events.into_iter().map(Event::from)));
        }
        let (style, details, mut widest) = (context.style, context.details, None);
        let mut render = |context: &mut Context, events: &[Row]| -> Result<String> {
            let changes = events.iter().flat_map(|event| event.described(APPLIED_SHOWN));
            let votes = events.iter().filter(|event| !details && event.kind == RowKind::Ballot);
            let reviews =
                context.reviews(&self.page, changes.chain(votes.map(|event| event.id)))?;
            let known = if details {
                context.people()
            } else {
                Acquaintances::for_keys(context, &self.page, &mentioned(events, &reviews))
            };
            let mut listing = Listing { known: &known, style, details, widest: &mut widest };
            Ok(listing.render(events, &reviews))
        };
        let first = render(context, &events)?;
        if !parts.has_more() {
            return context.print_paged(&first);
        }
        // The user may read for longer than the daemon keeps an idle connection.
        context.disconnect();
        let rest = std::iter::from_fn(|| {
            let events = parts.has_more().then(|| parts.next(context))?;
            let part = events.and_then(|events| render(context, &events));
            context.disconnect();
            Some(part)
        });
        output::print_paged_parts(std::iter::once(Ok(first)).chain(rest))
    }
}

/// The keys that the sentences about these events name.
fn mentioned(events: &[Row], reviews: &Reviews) -> BTreeSet<String> {
    let mut keys: BTreeSet<&PublicKey> =
        events.iter().flat_map(|event| &event.author).collect_tree();
    for seal in events.iter().flat_map(|event| &event.seal) {
        keys.extend(&seal.voted_twice);
        if let Some((_, held)) = &seal.contradicts {
            keys.extend(held.signers.iter().chain(&seal.signed.signers));
        }
    }
    let keys = keys.into_iter().map(PublicKey::to_string);
    keys.chain(reviews.people().map(str::to_owned)).collect_tree()
}

/// Renders a part of a history as sentences, or with `--details` as rows of one table.
struct Listing<'a> {
    known: &'a Acquaintances,
    style: Style,
    details: bool,
    /// The widest cells of earlier parts, so that no column gets narrower. `None` before the first part.
    widest: &'a mut Option<[String; 5]>,
}

impl Listing<'_> {
    fn render(&mut self, events: &[Row], reviews: &Reviews) -> String {
        if self.details {
            return self.table(events, reviews);
        }
        events.iter().map(|event| self.sentences(event, reviews)).collect()
    }

    /// The time of an event, and what happened.
    fn sentences(&self, event: &Row, reviews: &Reviews) -> String {
        let known = self.known;
        let change = |id: Id, tense| {
            let mut lines = sentences::lines(reviews.get(id)?, tense, known);
            lines[0] += &format!(" (proposal {})", id.short());
            Some(lines)
        };
        let lines = match (event.kind, &event.author, &event.seal) {
            (RowKind::Operation | RowKind::Batch, ..) => change(event.id, Tense::Wanted),
            (RowKind::Ballot, ..) => {
                reviews.get(event.id).map(|vote| sentences::lines(vote, Tense::Done, known))
            }
            (RowKind::Presence, Some(key), _) => Some(vec![format!(
                "{} updated their name, machines or lent vote",
                known.person(key)
            )]),
            (RowKind::Founded, ..) => Some(vec!["the page was founded".to_owned()]),
            (RowKind::Jump, ..) => {
                Some(vec!["this machine fetched the page, without its earlier history".to_owned()])
            }
            (RowKind::Seal, _, Some(seal)) => {
                let (shown, more) = seal.applied.split_at(seal.applied.len().min(APPLIED_SHOWN));
                let mut lines = vec![match seal.applied.len() {
                    0 => "the machines confirmed the page without a change".to_owned(),
                    changes => format!("{} became final", counted(changes, "change")),
                }];
                lines.extend(shown.iter().filter_map(|(id, _)| change(*id, Tense::Done)).flatten());
                lines.extend((!more.is_empty()).then(|| format!("and {} more", more.len())));
                lines.extend(seal.voted_twice.iter().map(|node| voted_twice(node, known)));
                Some(lines)
            }
            _ => None,
        };
        // Forks are compared by their ids.
        let lines = lines.unwrap_or_else(|| {
            vec![one_line(&clean(&format!(
                "{} {}: {}",
                String::from(event.kind),
                event.id.short(),
                event.summary(known.people())
            )))]
        });
        let when = event
            .time
            .map_or(String::new(), |time| self.style.paint(Paint::Dim, &time.to_string()) + "  ");
        let mut out = format!("{when}{}\n", lines.join("\n    "));
        out.extend(event.diff.iter().map(|line| format!("    {}\n", diff_line(line, self.style))));
        out + &evidence(event, known)
    }

    fn table(&mut self, events: &[Row], reviews: &Reviews) -> String {
        let (known, style, is_first) = (self.known, self.style, self.widest.is_none());
        let widest = self.widest.get_or_insert_default();
        let mut table = Table::new(["WHEN", "WHAT", "ID", "BY", "CONTENT"]);
        let mut add = |[when, kind, id, by, content]: [String; 5]| {
            table.row([
                text(when),
                text(kind),
                text(id).painted(Paint::Bold),
                text(by),
                text(content),
            ]);
        };
        add(widest.clone());
        let describe = |event: &Row| match reviews.get(event.id) {
            Some(review) => sentences::lines(review, Tense::Wanted, known),
            None => vec![event.summary(known.people())],
        };
        let mut descriptions: Vec<Vec<String>> = events.iter().map(describe).collect();
        for (event, lines) in events.iter().zip(&mut descriptions) {
            let cells = [
                event.time.map_or(String::new(), |time| time.to_string()),
                event.kind.into(),
                event.id.short(),
                event.author.as_ref().map_or(String::new(), |key| known.person(key)),
                lines.remove(0),
            ];
            // The last column moves no other column.
            for (widest, cell) in widest.iter_mut().zip(&cells).take(4) {
                if crate::cli::wrap::seen(cell) > crate::cli::wrap::seen(widest) {
                    widest.clone_from(cell);
                }
            }
            add(cells);
        }
        let (head, rows) = table.lines(style);
        let mut out: String = head.filter(|_| is_first).map_or(String::new(), |head| head + "\n");
        for ((row, event), lines) in rows.into_iter().skip(1).zip(events).zip(descriptions) {
            out += &(row + "\n");
            out.extend(lines.iter().flat_map(|line| ["    ", line, "\n"]));
            for line in &event.diff {
                out += &format!("    {}\n", diff_line(line, style));
            }
            if let Some(seal) = &event.seal {
                out += &sealed(seal, known, reviews);
            }
            out += &evidence(event, known);
        }
        out
    }
}

/// Operations and signers of a seal that are listed one by one (choice: a few lines; `--json` has all).
const APPLIED_SHOWN: usize = 10;

/// The signers and operations of a seal, below its row.
fn sealed(seal: &Sealed, known: &Acquaintances, reviews: &Reviews) -> String {
    let mut signers: Vec<String> =
        seal.signed.signers.iter().map(|key| known.person(key)).collect();
    if signers.len() > APPLIED_SHOWN {
        let more = signers.split_off(APPLIED_SHOWN).len();
        signers.push(format!("{more} more"));
    }
    let mut out = format!("    sealed {} for {}\n", seal.time, signers.join(", "));
    for node in &seal.voted_twice {
        out += &format!("    {}\n", voted_twice(node, known));
    }
    for (id, contents) in seal.applied.iter().take(APPLIED_SHOWN) {
        let description = match reviews.get(*id) {
            Some(review) => sentences::lines(review, Tense::Done, known).join("\n      "),
            None => clean(&contents.summary(known.people())),
        };
        out += &format!("    {} {description}\n", id.short());
    }
    if seal.applied.len() > APPLIED_SHOWN {
        out += &format!("    and {} more\n", seal.applied.len() - APPLIED_SHOWN);
    }
    out
}

fn voted_twice(node: &PublicKey, known: &Acquaintances) -> String {
    let node = known.person(node);
    format!("{node} voted for two seals: the node is dishonest, or two nodes share its key")
}

/// Both seals of a fork, with their signers and nodes.
fn evidence(event: &Row, known: &Acquaintances) -> String {
    let Some(seal) = &event.seal else { return String::new() };
    let Some((held_id, held)) = &seal.contradicts else { return String::new() };
    let line = |seal: &Id, which: &str, Signed { signers, nodes }: &Signed| {
        let by = agree(nodes.len(), "node", "nodes");
        let (names, nodes) =
            (joined(signers.iter().map(|key| known.person(key)), ", "), joined(nodes, ", "));
        format!("    {seal} ({which}), signed for {names} by the {by} {nodes}\n")
    };
    let mut out = format!("    two seals at height {}:\n", seal.height);
    out += &line(held_id, "on this machine", held);
    out += &line(&event.id, "received", &seal.signed);
    let twice = Vec::from_iter(seal.signed.nodes.iter().filter(|node| held.nodes.contains(node)));
    if !twice.is_empty() {
        out += &format!(
            "    signed both seals: {}. A copy of this node's key or data directory was in use\n",
            joined(twice, ", ")
        );
    }
    out
}
