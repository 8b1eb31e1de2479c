//! `djdns page history`: what happened to a page, with the records that each change removed and added.

use std::collections::{BTreeSet, HashMap, HashSet};

use crate::{
    json::{contract::prints, petitions::PetitionJson},
    proposals::single::SingleListing,
};
use clap::Args;
use djdns_api::{
    change::ChangeTense,
    draft::PageSelector,
    excerpt::HistoryFilter,
    history::{HistoryRow, HistoryRowContents, SealEffect, SealSignatures},
    proposal::ProposalState,
    report::history::RowKind,
    sentence::ChangeReview,
    text::{plain_text::join_lines, review::standing},
    timeline::EventCards,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::message,
        plural::{format_count, join_displayed, singular_or_plural},
    },
};
use djdns_client::{
    ClientError, HistoryOptions, Result, attendance, pages::history::HistoryPager, propose::entry,
    review::ReviewsById, signing::KeyNames, timeline,
};
use djdns_page::name::Owner;

use crate::{
    args,
    context::CommandContext,
    json::history::HistoryRowJson,
    output,
    output::{TerminalStyle, TextColor, sanitize},
    proposals::{cards::TerminalCardRenderer, render_diff_line, single},
    sentences,
    table::{TextTable, text_cell},
};

/// Show the history of a page, newest first.
///
/// Each proposal stands once, with its changes and votes, at the time of its newest event.
/// `djdns page history ID` shows one proposal, and `djdns undo ID` undoes it. --details prints a table with the id of every
/// event. A seal there is the signed record that makes changes final; its height is its number.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page history ff.ct --diff --limit 20")]
#[command(add = prints::<Vec<HistoryRowJson>>().or::<SingleListing>("for a proposal").or::<PetitionJson>("for a request"))]
pub(crate) struct HistoryCommand {
    /// The page: its name, or the first digits of its id; or the id of a proposal
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Show the records that each change removed and added
    #[arg(long)]
    diff: bool,
    /// Only the changes of this name and of the names below it, with their records
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Show only the newest N events
    #[arg(short = 'n', long, value_name = "N")]
    limit: Option<usize>,
}

impl HistoryCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(place) = context.named_proposal(&self.page, None)? {
            if self.name.is_some() {
                return Err(ClientError::invalid(
                    message!("--name limits the history of a page")
                        .step("Give the page in place of the id")
                        .joined(". "),
                ));
            }
            return single::show(context, &place);
        }

        // Without a daemon, each connection would open the data directory again.
        let in_parts = context.daemon_runs()? && !context.json;
        let name = self.name.as_ref().map(|name| {
            let page = context.page_name(&self.page)?;
            entry::parse_owner_with_hint(context, &page, name)
        });
        let name = name.transpose()?;
        let filter = name.clone().map_or(HistoryFilter::All, HistoryFilter::Name);
        let options = HistoryOptions { diff: self.diff || name.is_some(), limit: self.limit };
        let mut parts = HistoryPager::new(&self.page, &options).with_filter(filter);
        let events =
            if in_parts { parts.fetch_next(context)? } else { parts.fetch_remaining(context)? };
        if context.json {
            return output::print_json(&Vec::from_iter(events.iter().map(HistoryRowJson::from)));
        }

        let mut listing = HistoryRenderer::new(&self.page, name, context.style);
        let is_short = context.list_length() == attendance::MemberListLength::Short;
        let mut render =
            |context: &mut CommandContext, mut events: Vec<HistoryRow>, is_last: bool| {
                if context.details {
                    return listing.render_table(context, &events);
                }
                let mut unlisted = HashMap::new();
                if is_short {
                    unlisted = listing.collapse_member_settings(&mut events);
                }

                let mut out = listing.render_cards(context, &events, &unlisted);
                if is_last {
                    out += &describe_omitted_settings(
                        listing.settings_in_a_row.saturating_sub(SETTINGS_IN_A_ROW_MAX),
                    );
                }
                Ok(out)
            };

        let first = render(context, events, !parts.has_more())?;
        if !parts.has_more() {
            if let Some(name) = self.name.as_ref().filter(|_| first.is_empty()) {
                context.show_note(format!("the history on this machine has no change of `{name}`. If it has records, they are from the founding or older than this history"));
            }
            return context.print_paged(&first);
        }
        let rest = std::iter::from_fn(|| {
            let events = parts.has_more().then(|| parts.fetch_next(context))?;
            let part = events.and_then(|events| render(context, events, !parts.has_more()));
            // The daemon may have ended while the user was reading.
            context.release_data_dir();
            Some(part)
        });
        output::print_paged_parts(std::iter::once(Ok(first)).chain(rest))
    }
}

/// The keys that these events and their cards name.
fn collect_mentioned_keys(events: &[HistoryRow], cards: &EventCards) -> BTreeSet<PublicKey> {
    let mut keys: BTreeSet<&PublicKey> = events.iter().flat_map(|event| &event.author).collect();
    for seal in events.iter().flat_map(|event| &event.seal) {
        keys.extend(&seal.voted_twice);
        if let Some((_, held)) = &seal.contradicts {
            keys.extend(held.signers.iter().chain(&seal.signed.signers));
        }
    }

    let on_cards = cards.cards.iter().flat_map(|(_, review)| review.mentioned_keys());
    keys.into_iter().copied().chain(on_cards).collect()
}

/// Renders the parts of a history as cards, or with `--details` as rows of one table.
struct HistoryRenderer<'a> {
    page: &'a str,
    /// The name whose changes are listed.
    name: Option<Owner>,
    style: TerminalStyle,
    /// The proposals and settings that have had their card.
    shown: HashSet<Id>,
    /// The settings of members since the last other event.
    settings_in_a_row: usize,
    /// The widest cells of earlier parts, so that no column gets narrower. `None` before the first part.
    widest: Option<[String; 5]>,
}

impl<'a> HistoryRenderer<'a> {
    fn new(page: &'a str, name: Option<Owner>, style: TerminalStyle) -> HistoryRenderer<'a> {
        HistoryRenderer {
            page,
            name,
            style,
            shown: HashSet::new(),
            settings_in_a_row: 0,
            widest: None,
        }
    }

    /// Removes all but the first settings of members in a row. Returns how many were removed before each remaining event.
    fn collapse_member_settings(&mut self, events: &mut Vec<HistoryRow>) -> HashMap<Id, usize> {
        let mut unlisted = HashMap::new();
        events.retain(|event| {
            if event.kind == RowKind::Presence {
                self.settings_in_a_row += 1;
                return self.settings_in_a_row <= SETTINGS_IN_A_ROW_MAX;
            }

            let count = std::mem::take(&mut self.settings_in_a_row);
            unlisted.insert(event.id, count.saturating_sub(SETTINGS_IN_A_ROW_MAX));
            true
        });
        unlisted
    }

    /// A card for each proposal, and a line for each other event.
    fn render_cards(
        &mut self,
        context: &mut CommandContext,
        events: &[HistoryRow],
        unlisted: &HashMap<Id, usize>,
    ) -> String {
        if events.is_empty() {
            return String::new();
        }

        let found = timeline::fetch_event_cards(context, self.page, events, self.name.as_ref());
        let has_cards = found.is_some();
        let found = found.unwrap_or_default();

        let known = KeyNames::for_keys(context, self.page, &collect_mentioned_keys(events, &found));
        let known = &known.with_replaced_keys(&found.replaced_keys);
        let cards = TerminalCardRenderer::new(known, self.style);

        let failures = HashMap::<_, _>::from_iter(found.failures.iter().copied());
        let mut by_event: HashMap<Id, Vec<&ChangeReview>> = HashMap::new();
        for (event, review) in &found.cards {
            by_event.entry(*event).or_default().push(review);
        }

        let mut out = String::new();
        for event in events {
            out += &describe_omitted_settings(unlisted.get(&event.id).copied().unwrap_or(0));

            let when =
                event.time.map(|time| self.style.paint(TextColor::Dim, &time.to_string()) + "  ");
            let when = when.unwrap_or_default();

            let reviews = by_event.remove(&event.id).filter(|_| event.kind != RowKind::Fork);
            let is_on_card = match event.kind {
                RowKind::Operation => has_cards && event.diff.is_empty(),
                RowKind::Batch | RowKind::Ballot => has_cards,
                RowKind::Presence => self.shown.contains(&event.id),
                _ => reviews.is_some(),
            };
            for review in reviews.into_iter().flatten() {
                if self.shown.insert(review.id) {
                    out +=
                        &format!("{when}{}", render_card(&cards, review, failures.get(&review.id)));
                }
            }
            if !is_on_card {
                out += &format!("{when}{}\n", render_event_line(event, known));
            }

            for line in &event.diff {
                out += &format!("    {}\n", render_diff_line(line, self.style));
            }
            for node in event.seal.iter().flat_map(|seal| &seal.voted_twice) {
                out += &format!("    {}\n", describe_double_vote(node, known));
            }
            out += &render_fork_evidence(event, known);
        }
        out
    }

    fn render_table(
        &mut self,
        context: &mut CommandContext,
        events: &[HistoryRow],
    ) -> Result<String> {
        let changes = events.iter().flat_map(|event| event.described(SEAL_DETAILS_MAX));
        let reviews = &context.fetch_reviews(self.page, changes)?;
        let known = &context.load_key_names();

        let style = self.style;
        let is_first = self.widest.is_none();
        let widest = self.widest.get_or_insert_default();
        let mut table = TextTable::new(["WHEN", "WHAT", "ID", "BY", "CONTENT"]);
        let mut add = |[when, kind, id, by, content]: [String; 5]| {
            table.add_row([
                text_cell(when),
                text_cell(kind),
                text_cell(id).with_color(TextColor::Bold),
                text_cell(by),
                text_cell(content),
            ]);
        };
        add(widest.clone());
        let describe = |event: &HistoryRow| match reviews.get(event.id) {
            Some(review) => sentences::render_review_lines(review, ChangeTense::Wanted, known),
            None => vec![event.summary(known.people())],
        };
        let mut descriptions: Vec<Vec<String>> = events.iter().map(describe).collect();
        for (event, lines) in events.iter().zip(&mut descriptions) {
            if let Some(request) = &event.request {
                lines[0] += &format!(" (request {})", request.id.short());
            }
            let cells = [
                event.time.map_or(String::new(), |time| time.to_string()),
                event.kind.as_str().to_owned(),
                event.id.short(),
                event.author.as_ref().map_or(String::new(), |key| known.display_name(key)),
                lines.remove(0),
            ];
            // The last column moves no other column.
            for (widest, cell) in widest.iter_mut().zip(&cells).take(4) {
                if crate::wrap::display_width(cell) > crate::wrap::display_width(widest) {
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
                out += &format!("    {}\n", render_diff_line(line, style));
            }
            if let Some(seal) = &event.seal {
                out += &render_seal_details(seal, known, reviews);
            }
            out += &render_fork_evidence(event, known);
        }
        Ok(out)
    }
}

/// The settings of members in a row that a terminal lists (choice: a club's founding).
const SETTINGS_IN_A_ROW_MAX: usize = 10;

/// The line for settings that are not listed. Empty if there are none.
fn describe_omitted_settings(count: usize) -> String {
    if count == 0 {
        return String::new();
    }
    format!("and {} by members. --details lists them\n", format_count(count, "more update"))
}

/// The card of a proposal, with its id, or of a member's settings, which have no votes.
fn render_card(
    cards: &TerminalCardRenderer<'_>,
    review: &ChangeReview,
    failure: Option<&ProposalState>,
) -> String {
    let mut title = sentences::render_text(&review.sentence(cards.known.reader()), cards.known);
    if review.votes.is_some() {
        title += &format!(" (proposal {})", review.shown_id().short());
    }

    let failure =
        failure.map(|state| format!("  It {}.\n", standing::describe_proposal_state(*state, None)));
    format!("{title}\n{}{}", cards.render_body(review), failure.unwrap_or_default())
}

/// An event that is on no card.
fn render_event_line(event: &HistoryRow, known: &KeyNames) -> String {
    match (event.kind, &event.author, &event.seal) {
        (RowKind::Presence, Some(key), _) => {
            format!("{} updated their name, machines or lent vote", known.display_name(key))
        }
        (RowKind::Founded, ..) => "the page was founded".to_owned(),
        (RowKind::Jump, ..) => {
            "this machine fetched the page, without its earlier history".to_owned()
        }
        (RowKind::Seal, _, Some(seal)) => match seal.applied.len() {
            0 => "the machines confirmed the page without a change".to_owned(),
            _ if matches!(event.contents, HistoryRowContents::Seal { operations: 0, .. }) => {
                "settings of members became final".to_owned()
            }
            changes => format!("{} became final", format_count(changes, "change")),
        },
        // Forks are compared by their ids.
        _ => {
            let kind = event.kind.as_str();
            let summary = event.summary(known.people());
            join_lines(&sanitize(&format!("{kind} {}: {summary}", event.id.short())))
        }
    }
}

/// Operations and signers of a seal that are listed one by one (choice: a few lines; `--json` has all).
const SEAL_DETAILS_MAX: usize = 10;

/// The signers and operations of a seal, below its row.
fn render_seal_details(seal: &SealEffect, known: &KeyNames, reviews: &ReviewsById) -> String {
    let mut signers: Vec<String> =
        seal.signed.signers.iter().map(|key| known.display_name(key)).collect();
    if signers.len() > SEAL_DETAILS_MAX {
        let more = signers.split_off(SEAL_DETAILS_MAX).len();
        signers.push(format!("{more} more"));
    }
    let mut out = format!("    sealed {} for {}\n", seal.time, signers.join(", "));
    for node in &seal.voted_twice {
        out += &format!("    {}\n", describe_double_vote(node, known));
    }
    for (id, contents) in seal.applied.iter().take(SEAL_DETAILS_MAX) {
        let description = match reviews.get(*id) {
            Some(review) => {
                sentences::render_review_lines(review, ChangeTense::Done, known).join("\n      ")
            }
            None => sanitize(&contents.summary(known.people())),
        };
        out += &format!("    {} {description}\n", id.short());
    }
    if seal.applied.len() > SEAL_DETAILS_MAX {
        out += &format!("    and {} more\n", seal.applied.len() - SEAL_DETAILS_MAX);
    }
    out
}

fn describe_double_vote(node: &PublicKey, known: &KeyNames) -> String {
    let node = known.display_name(node);
    format!("{node} voted for two seals: the node is dishonest, or two nodes share its key")
}

/// Both seals of a fork, with their signers and nodes.
fn render_fork_evidence(event: &HistoryRow, known: &KeyNames) -> String {
    let Some(seal) = &event.seal else { return String::new() };
    let Some((held_id, held)) = &seal.contradicts else { return String::new() };
    let line = |seal: &Id, which: &str, SealSignatures { signers, nodes }: &SealSignatures| {
        let by = singular_or_plural(nodes.len(), "node", "nodes");
        let names = join_displayed(signers.iter().map(|key| known.display_name(key)), ", ");
        let nodes = join_displayed(nodes, ", ");
        format!("    {seal} ({which}), signed for {names} by the {by} {nodes}\n")
    };
    let mut out = format!("    two seals at height {}:\n", seal.height);
    out += &line(held_id, "on this machine", held);
    out += &line(&event.id, "received", &seal.signed);
    let twice = Vec::from_iter(seal.signed.nodes.iter().filter(|node| held.nodes.contains(node)));
    if !twice.is_empty() {
        out += &format!(
            "    signed both seals: {}. A copy of this node's key or data directory was in use\n",
            join_displayed(twice, ", ")
        );
    }
    out
}
