//! `djdns requests`: petitions to a page, for its participants (G13).

use std::{collections::BTreeMap, time::Duration};

use crate::json::contract::prints;
use clap::{ArgGroup, Args};
use djdns_api::{
    draft::PageSelector,
    petition::RequestProgress,
    petition::{HostResponse, mark::TriageMark},
    sentence::ChangeReview,
    text::request,
};
use djdns_base::{
    time,
    time::{Timestamp, left as time_left},
    util::plural::format_count,
};
use djdns_client::{
    Id, Petition, PetitionList, PetitionState, ProposalState, Result, SignOptions,
    moderation::RequestFilter, propose::entry, review::ReviewsById, signing, signing::KeyNames,
};
use djdns_os::clock;
use schemars::JsonSchema;
use serde::Serialize;

use self::decide::BulkDecision;
use super::{
    args::{self, SignerArgs},
    context::CommandContext,
    json::petitions::PetitionJson,
    output::{self, TerminalStyle, TextColor, sanitize},
    proposals::render_diff_line,
    sentences,
    table::{TextTable, text_cell},
};

mod decide;

/// Show the requests to a page by people who are not members, and decide many at once.
///
/// Each request has its author, the requested change, a message, and the time until it
/// expires. Requests for one name are listed together. Your own requests are listed by `djdns request status`.
/// JSON and the protocol call a request a petition.
///
/// --approve proposes the listed requests as one batch with your vote, and prints its id. It takes only new names,
/// requests from the owner and proved seals of links, unless you give ids or --only. An unproved seal needs its id.
/// --refuse refuses the listed requests. Without ids, both
/// show the list and ask first. If a request cannot be decided, the other requests still are, and the command fails.
/// A single change, and each change of an existing link, is a proposal with its own id.
#[derive(Args)]
#[command(
    group = ArgGroup::new("decision").conflicts_with_all(["all", "follow"]),
    after_help = "EXAMPLE\n  djdns requests ff.ct --follow\n  djdns requests ff.ct --only new --approve --yes --as alice"
)]
#[command(add = prints::<RequestsJson>().or::<decide::BulkDecisionJson>("with --approve or --refuse").or::<MarkedRequestJson>("with --follow, on each line"))]
pub(crate) struct RequestsCommand {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    /// Only these requests: their ids, or their first six or more digits
    #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
    ids: Vec<String>,
    /// Only requests with this mark
    #[arg(long, value_name = "MARK", value_parser = TriageMark::ALL.map(TriageMark::as_str))]
    only: Option<String>,
    /// Only requests for this name, or for names below it
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Only requests by this key
    #[arg(long, value_name = "KEY")]
    by: Option<String>,
    /// Only requests with this text in their names, records or message
    #[arg(long, value_name = "TEXT")]
    find: Option<String>,
    /// Only the first N requests
    #[arg(short = 'n', long, value_name = "N", conflicts_with = "follow")]
    limit: Option<usize>,
    /// Also show requests that were decided or have expired
    #[arg(long)]
    all: bool,
    /// Wait for new requests and show them, until Ctrl-C; in JSON, one request per line
    #[arg(long)]
    follow: bool,
    /// Propose the requests as one batch, with your vote
    #[arg(long, group = "decision")]
    approve: bool,
    /// Refuse the requests
    #[arg(long, group = "decision", requires = "reason")]
    refuse: bool,
    /// The reason for a refusal, which the requesters read, or for your vote
    #[arg(long, value_name = "TEXT", requires = "decision")]
    reason: Option<String>,
    /// Decide without showing the list and asking
    #[arg(long, requires = "decision")]
    yes: bool,
    #[command(flatten)]
    author: SignerArgs,
}

/// The JSON output of `requests`.
#[derive(Serialize, JsonSchema)]
pub(crate) struct RequestsJson<'a> {
    page: String,
    petitions: Vec<MarkedRequestJson<'a>>,
}

/// A request in JSON, with what a moderator sorts it by.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MarkedRequestJson<'a> {
    #[serde(flatten)]
    report: PetitionJson<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    mark: Option<&'static str>,
    /// Other requests for its names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    related: Vec<Id>,
}

impl<'a> From<&'a Petition> for MarkedRequestJson<'a> {
    fn from(petition: &'a Petition) -> MarkedRequestJson<'a> {
        let related = petition.related.iter().map(|other| other.id).collect();
        MarkedRequestJson {
            report: petition.into(),
            mark: petition.triage_mark().map(TriageMark::as_str),
            related,
        }
    }
}

/// Pause between two requests of `--follow` (choice: short for a person).
const FOLLOW_POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A longer list ends with the number of requests for each mark (choice: a list that fills a screen).
const MARK_SUMMARY_THRESHOLD: usize = 5;

impl RequestsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let filter = self.build_filter(context)?;
        if self.follow {
            return self.follow(context, &filter);
        }
        let PetitionList { page, mut petitions } = context.petitions(&self.page, self.all)?;
        filter.check_ids(&petitions)?;
        let total = petitions.len();
        let limit = self.limit.unwrap_or(usize::MAX);
        petitions.retain(|petition| filter.matches(petition));
        if self.approve || self.refuse {
            let options = SignOptions { key: self.author.key, reason: self.reason };
            let decision =
                BulkDecision { is_approval: self.approve, options, limit, yes: self.yes };
            return decision.run(context, &self.page, &filter, petitions);
        }
        petitions.truncate(limit);
        if context.json {
            let petitions = petitions.iter().map(MarkedRequestJson::from).collect();
            return output::print_json(&RequestsJson { page, petitions });
        }
        if petitions.is_empty() {
            let which = if total == 0 { "" } else { " that match" };
            context.show_note(format!("{page} has no requests{which}"));
            return Ok(());
        }
        let known = KeyNames::load_with_key_suffixes(context);
        context.print_paged(&render(&petitions, &known, context.style, true))?;
        let counts = request::format_mark_counts(&petitions);
        if petitions.len() > MARK_SUMMARY_THRESHOLD && !counts.is_empty() {
            context.show_note(format!("{} ({counts})", format_count(petitions.len(), "request")));
        }
        Ok(())
    }

    fn build_filter(&self, context: &mut CommandContext) -> Result<RequestFilter> {
        let name = self.name.as_ref().map(|name| {
            let page = context.page_name(&self.page)?;
            entry::parse_owner_with_hint(context, &page, name)
        });
        Ok(RequestFilter {
            name: name.transpose()?,
            author: self
                .by
                .as_ref()
                .map(|key| signing::resolve_public_key(context, key))
                .transpose()?,
            ids: self.ids.clone(),
            mark: self.only.as_deref().and_then(TriageMark::parse),
            text: self.find.clone().unwrap_or_default(),
        })
    }

    /// Shows present petitions, then new ones, until interrupted.
    fn follow(self, context: &mut CommandContext, filter: &RequestFilter) -> Result<()> {
        let known = KeyNames::load_with_key_suffixes(context);
        let mut seen = BTreeMap::new();
        loop {
            let is_first = seen.is_empty();
            let mut petitions = context.petitions(&self.page, self.all)?.petitions;
            petitions.retain(|petition| filter.matches(petition));
            let new = filter_changed_petitions(&mut seen, petitions);
            if context.json {
                new.iter().try_for_each(|petition| {
                    output::print_json(&MarkedRequestJson::from(petition))
                })?;
            } else if !new.is_empty() {
                output::print_wrapped(&render(&new, &known, context.style, is_first))?;
            }
            context.disconnect();
            clock::pause(FOLLOW_POLL_INTERVAL);
        }
    }
}

/// The petitions that are new or have changed their state.
fn filter_changed_petitions(
    seen: &mut BTreeMap<Id, PetitionState>,
    petitions: Vec<Petition>,
) -> Vec<Petition> {
    let is_new =
        |petition: &Petition| seen.insert(petition.id, petition.state) != Some(petition.state);
    let mut new = petitions;
    new.retain(is_new);
    new
}

/// A table of petitions, each with its records, message and responses below.
pub(crate) fn render(
    petitions: &[Petition],
    known: &KeyNames,
    style: TerminalStyle,
    heads: bool,
) -> String {
    render_with_reviews(petitions, known, style, heads, &ReviewsById::default())
}

/// [`render`] with the sentence of each petition.
pub(crate) fn render_with_reviews(
    petitions: &[Petition],
    known: &KeyNames,
    style: TerminalStyle,
    heads: bool,
    reviews: &ReviewsById,
) -> String {
    let mut table = TextTable::new(["REQUEST", "STATE", "EXPIRES", "BY", "ASKS TO"]);
    for petition in petitions {
        let left = match petition.state {
            PetitionState::Waiting => time_left(petition.expires_in.as_secs()),
            _ => String::new(),
        };
        let (state, paint) = state_cell(petition);
        table.add_row([
            text_cell(petition.id.short()).with_color(TextColor::Bold),
            text_cell(state).with_color(paint),
            text_cell(left),
            text_cell(known.display_name(&petition.author)),
            text_cell(petition.describe_goal()),
        ]);
    }
    let (head, rows) = table.lines(style);
    let head = head.filter(|_| heads);
    let mut out: String = head.into_iter().map(|head| head + "\n").collect();
    for (row, petition) in rows.into_iter().zip(petitions) {
        out += &(row + "\n");
        out += &render_petition_details(petition, reviews.get(petition.id), known, style);
    }
    out
}

fn render_petition_details(
    petition: &Petition,
    review: Option<&ChangeReview>,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let mut out = sentences::render_indented_review(review, known, style);
    for line in sentences::filter_diff_lines(petition.id, &petition.lines, review) {
        out += &format!("    {}\n", render_diff_line(&line, style));
    }
    out += &sentences::render_notes(&request::build_request_notes(petition), "    ", known, style);
    if !petition.message.is_empty() {
        out += &format!(
            "    {}: {}\n",
            known.display_name(&petition.author),
            to_one_line(&petition.message)
        );
    }
    for word in petition.responses.iter().filter(|word| is_informative(word, petition)) {
        let said = describe_host_response(word, petition, known, clock::wall_clock_now());
        out += &format!("    {}\n", style.paint(TextColor::Dim, &to_one_line(&said)));
    }
    let results = [
        describe_outcome(petition, known),
        request::describe_partial_result(petition),
        describe_refusal(petition, known),
    ];
    for fate in results.into_iter().flatten() {
        out += &format!("    {}\n", style.paint(TextColor::Dim, &to_one_line(&fate)));
    }
    out
}

/// Whether a host's response adds anything to the state of a petition.
fn is_informative(word: &HostResponse, petition: &Petition) -> bool {
    match petition.state {
        // The other hosts have not heard of the decision. A host also turns away a request whose author is a member by now.
        PetitionState::TakenUp => word.state == PetitionState::TakenUp,
        _ => true,
    }
}

/// The response of a node that hosts the page.
fn describe_host_response(
    word: &HostResponse,
    petition: &Petition,
    known: &KeyNames,
    now: Timestamp,
) -> String {
    let host = known.display_name(&word.host);
    let when = time::since(word.at.0, now.0);
    let why = if word.reason.is_empty() { String::new() } else { format!(": {}", word.reason) };
    // A newcomer has no use for the key.
    let from = if petition.joins_as.is_some() {
        "a member's machine".to_owned()
    } else {
        format!("the node {host}")
    };
    let state = match word.state {
        PetitionState::Refused if petition.is_withdrawn() => "withdrawn",
        PetitionState::TakenUp => "proposed",
        state => state.as_str(),
    };
    format!("response of {from}: {state}{why} ({when})")
}

/// The result of a petition, in a sentence.
fn describe_outcome(petition: &Petition, known: &KeyNames) -> Option<String> {
    match (petition.state, petition.proposal) {
        _ if petition.is_replaced() => None,
        (PetitionState::OnItsWay, ..) => {
            Some("no node of the page has responded yet. The daemon keeps trying".to_owned())
        }
        (PetitionState::Expired, ..) => {
            Some("no participant decided in time. Send the request again".to_owned())
        }
        (PetitionState::TakenUp, operation)
            if petition.joins_as.is_some()
                && (operation.is_none()
                    || petition.proposal_state == Some(ProposalState::Sealed)) =>
        {
            Some(format!("{} is a member now", known.display_name(&petition.author)))
        }
        (_, Some(operation)) => {
            // A change of records keeps the id of its request.
            let how = match petition.joins_as {
                Some(_) => format!("as operation {}", operation.short()),
                None => "by a member".to_owned(),
            };
            Some(match petition.proposal_state {
                Some(_) if petition.final_from.is_some() => {
                    let due = petition.final_from.filter(|due| *due > clock::wall_clock_now());
                    let when = due.map_or("with the next seal".to_owned(), |due| {
                        format!("at {due} at the earliest")
                    });
                    format!("proposed {how} and accepted, final {when}")
                }
                Some(state) => {
                    format!("proposed {how}: {}", djdns_api::text::proposal::state_label(state))
                }
                None => format!("proposed {how}"),
            })
        }
        _ => None,
    }
}

/// Who has refused or withdrawn a petition. A vote on it still continues.
fn describe_refusal(petition: &Petition, known: &KeyNames) -> Option<String> {
    let person = known.display_name(&petition.refused_by?);
    let fact = match petition.reason.as_str() {
        _ if petition.is_replaced() => format!("replaced by a later change of {person}"),
        _ if petition.is_withdrawn() => format!("withdrawn by {person}"),
        "" => format!("refused by {person}"),
        reason => format!("refused by {person}: {reason}"),
    };

    let still_waits = petition.responses.iter().any(|word| word.state == PetitionState::Waiting);
    Some(match petition.state {
        PetitionState::TakenUp if petition.is_replaced() => fact,
        PetitionState::TakenUp => format!("the vote takes precedence, although it was {fact}"),
        _ if still_waits && petition.is_withdrawn() => {
            format!("{fact}. It can still be approved on a node whose response is `waiting`")
        }
        _ => fact,
    })
}

fn to_one_line(words: &str) -> String {
    sanitize(words).replace('\n', " ")
}

fn state_cell(petition: &Petition) -> (&'static str, TextColor) {
    let progress = petition.progress();
    let paint = match progress {
        RequestProgress::BeingVotedOn | RequestProgress::Proposed | RequestProgress::Granted => {
            TextColor::Good
        }
        RequestProgress::NotAccepted | RequestProgress::Refused | RequestProgress::Withdrawn => {
            TextColor::Bad
        }
        RequestProgress::Replaced | RequestProgress::Other(PetitionState::Waiting) => {
            TextColor::Plain
        }
        RequestProgress::NotDelivered | RequestProgress::Other(_) => TextColor::Notice,
    };
    (progress.label(), paint)
}

#[cfg(test)]
mod tests {
    use djdns_base::{key::SecretKey, util::people::DisplayNames};
    use djdns_client::PetitionState::*;

    use super::*;

    #[test]
    fn a_petition_is_a_row_with_its_result_below() {
        let demo = SecretKey::from_seed(&[1; 32]).public();
        let known = KeyNames(DisplayNames::new([(demo, "demo:alice".to_owned())]));
        let petitions = [Waiting, TakenUp, Refused, Expired].map(|s| Petition::example(1, s));
        let expect = "\
REQUEST   STATE           EXPIRES  BY             ASKS TO
01010101  waiting         14 days  z6MkwZ5Kq26W…  add friend.ff.ct
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
01010101  being voted on           z6MkwZ5Kq26W…  add friend.ff.ct
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    proposed by a member: open
01010101  refused                  z6MkwZ5Kq26W…  add friend.ff.ct
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    refused by demo:alice: that is ours
01010101  expired                  z6MkwZ5Kq26W…  add friend.ff.ct
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    no participant decided in time. Send the request again
";
        let short = petitions[0].author.stub();
        let expect = expect.replace("z6MkwZ5Kq26W…", &short);
        assert_eq!(render(&petitions, &known, TerminalStyle::plain(), true), expect);
        assert!(!render(&petitions, &known, TerminalStyle::plain(), false).contains("REQUEST"));
    }

    #[test]
    fn answers_of_hosting_nodes_have_their_time() {
        let host = SecretKey::from_seed(&[8; 32]).public();
        let known = KeyNames(DisplayNames::new([(host, "home".to_owned())]));
        let word =
            HostResponse { host, state: Waiting, at: Timestamp(1_800_000_000), reason: "".into() };
        let request = Petition::example(1, OnItsWay);
        let said = describe_host_response(&word, &request, &known, Timestamp(1_800_000_120));
        assert_eq!(said, "response of the node home: waiting (08:00 UTC, 2 minutes ago)");
        let why = HostResponse { state: NotTaken, reason: "full".into(), ..word };
        assert!(
            describe_host_response(&why, &request, &known, Timestamp(1_800_000_120))
                .contains("home: not taken: full (")
        );
        let sent = Petition { responses: vec![why], ..Petition::example(1, OnItsWay) };
        let shown = render(&[sent], &known, TerminalStyle::plain(), false);
        assert!(shown.contains("\n    response of the node home"), "{shown}");
        assert!(shown.contains("The daemon keeps trying"), "{shown}");
    }

    #[test]
    fn following_shows_new_and_changed_petitions() {
        let mut seen = BTreeMap::new();
        let mut check = |now: &[(u8, PetitionState)], expect: &[u8]| {
            let petitions = now.iter().map(|(id, state)| Petition::example(*id, *state)).collect();
            let ids: Vec<Id> =
                filter_changed_petitions(&mut seen, petitions).into_iter().map(|p| p.id).collect();
            let expect: Vec<Id> = expect.iter().map(|id| Id::from_bytes([*id; 32])).collect();
            assert_eq!(ids, expect);
        };
        check(&[(1, Waiting)], &[1]);
        check(&[(1, Waiting), (2, Waiting)], &[2]);
        check(&[(1, Refused), (2, Waiting)], &[1]);
        check(&[(1, Refused), (2, Waiting)], &[]);
    }
}
