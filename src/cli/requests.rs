//! `djdns requests`: petitions to a page, for its participants (G13).

use std::{collections::BTreeMap, time::Duration};

use clap::Args;
use serde::Serialize;

use super::{
    args,
    context::Context,
    output::{self, Paint, Style, clean},
    proposals::diff_line,
    sentences,
    table::{Table, text},
};
use crate::{
    api::petition::HostResponse,
    client::{
        Id, Petition, PetitionState, ProposalState, Result, review::Reviews, signing::Acquaintances,
    },
    control::{report::PetitionReport, request::PageSelector, shell_word::typed_page},
    system,
    text::review::Review,
    time::{self, left as time_left},
};

/// Show the petitions to a page, which are requests by people who are not participants.
///
/// Each has its author, the requested change, a message, and the time until it expires. Propose what a
/// petition asks for with `djdns propose PAGE --from-request ID`, or refuse it with `djdns request refuse
/// ID`. Petitions that you made yourself are listed by `djdns request status`.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns requests ff.ct --follow")]
pub struct Requests {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
    /// Also show petitions that were decided or have expired
    #[arg(long)]
    all: bool,
    /// Wait for new petitions and show them, until Ctrl-C; in JSON, one petition per line
    #[arg(long)]
    follow: bool,
}

/// The JSON output of `requests`.
#[derive(Serialize)]
struct Listing {
    page: String,
    petitions: Vec<PetitionReport>,
}

/// Pause between two requests of `--follow` (choice: short for a person).
const FOLLOW_PAUSE: Duration = Duration::from_secs(2);

impl Requests {
    pub fn run(self, context: &mut Context) -> Result<()> {
        if self.follow {
            return self.follow(context);
        }
        let listing = context.petitions(&self.page, self.all)?;
        if context.json {
            let petitions = output::reports(&listing.petitions);
            return output::print_json(&Listing { page: listing.page, petitions });
        }
        if listing.petitions.is_empty() {
            context.note(format!("{} has no petitions", listing.page));
            return Ok(());
        }
        let known = Acquaintances::with_keys(context);
        let text = render(&listing.petitions, &known, context.style, true);
        context.print_paged(&text)
    }

    /// Shows present petitions, then new ones, until interrupted.
    fn follow(self, context: &mut Context) -> Result<()> {
        let known = Acquaintances::with_keys(context);
        let mut seen = BTreeMap::new();
        loop {
            let is_first = seen.is_empty();
            let new = news(&mut seen, context.petitions(&self.page, self.all)?.petitions);
            if context.json {
                new.iter().try_for_each(|one| output::print_json(&PetitionReport::from(one)))?;
            } else if !new.is_empty() {
                output::print(&render(&new, &known, context.style, is_first))?;
            }
            context.disconnect();
            system::pause(FOLLOW_PAUSE);
        }
    }
}

/// The petitions that are new or have changed their state.
fn news(seen: &mut BTreeMap<Id, PetitionState>, petitions: Vec<Petition>) -> Vec<Petition> {
    let is_new =
        |petition: &Petition| seen.insert(petition.id, petition.state) != Some(petition.state);
    let mut new = petitions;
    new.retain(is_new);
    new
}

/// A table of petitions, each with its records, message and responses below.
pub fn render(petitions: &[Petition], known: &Acquaintances, style: Style, heads: bool) -> String {
    render_reviewed(petitions, known, style, heads, &Reviews::default())
}

/// [`render`] with the sentence of each petition.
pub fn render_reviewed(
    petitions: &[Petition],
    known: &Acquaintances,
    style: Style,
    heads: bool,
    reviews: &Reviews,
) -> String {
    let mut table = Table::new(["REQUEST", "STATE", "EXPIRES", "BY", "ASKS TO"]);
    for petition in petitions {
        let left = match petition.state {
            PetitionState::Waiting => time_left(petition.expires_in.as_secs()),
            _ => String::new(),
        };
        table.row([
            text(petition.id.short()).painted(Paint::Bold),
            text(petition.state.word()).painted(state_paint(petition.state)),
            text(left),
            text(known.person(&petition.author)),
            text(petition.purpose.to_string()),
        ]);
    }
    let (head, rows) = table.lines(style);
    let head = head.filter(|_| heads);
    let mut out: String = head.into_iter().map(|head| head + "\n").collect();
    for (row, petition) in rows.into_iter().zip(petitions) {
        out += &(row + "\n");
        out += &details(petition, reviews.get(petition.id), known, style);
    }
    out
}

fn details(
    petition: &Petition,
    review: Option<&Review>,
    known: &Acquaintances,
    style: Style,
) -> String {
    let mut out = sentences::block(review, known, style);
    for line in sentences::records(petition.id, &petition.lines, review) {
        out += &format!("    {}\n", diff_line(&line, style));
    }
    if !petition.message.is_empty() {
        out +=
            &format!("    {}: {}\n", known.person(&petition.author), one_line(&petition.message));
    }
    // Nodes that still wait have not heard of the decision yet.
    let is_answered = petition.state == PetitionState::TakenUp;
    for word in petition
        .responses
        .iter()
        .filter(|word| !is_answered || word.state != PetitionState::Waiting)
    {
        let said = host_word(word, petition, known, system::now());
        out += &format!("    {}\n", style.paint(Paint::Dim, &one_line(&said)));
    }
    if let Some(fate) = fate(petition, known) {
        out += &format!("    {}\n", style.paint(Paint::Dim, &one_line(&fate)));
    }
    out
}

/// The response of a node that hosts the page.
fn host_word(word: &HostResponse, petition: &Petition, known: &Acquaintances, now: u64) -> String {
    let (host, when) = (known.person(&word.host), time::since(word.at, now));
    let why = if word.reason.is_empty() { String::new() } else { format!(": {}", word.reason) };
    // A newcomer has no use for the key.
    let from = if petition.joins_as.is_some() {
        "a member's machine".to_owned()
    } else {
        format!("the node {host}")
    };
    format!("response of {from}: {}{why} ({when})", word.state.word())
}

/// The result of a petition, in a sentence.
fn fate(petition: &Petition, known: &Acquaintances) -> Option<String> {
    match (petition.state, petition.proposal, &petition.refused_by) {
        (PetitionState::OnItsWay, ..) => {
            Some("no node of the page has responded yet. The daemon keeps trying".to_owned())
        }
        (PetitionState::Expired, ..) => {
            Some("no participant decided in time. Send the request again".to_owned())
        }
        (PetitionState::TakenUp, operation, _)
            if petition.joins_as.is_some()
                && (operation.is_none()
                    || petition.proposal_state == Some(ProposalState::Sealed)) =>
        {
            let (who, page) = (known.person(&petition.author), typed_page(&petition.page));
            Some(format!(
                "{who} is a member now. Next, they run `djdns host {page}` on their own machine"
            ))
        }
        (_, Some(operation), _) => Some(match petition.proposal_state {
            Some(_) if petition.final_from.is_some() => {
                let due = petition.final_from.filter(|due| *due > system::now());
                let when = due.map_or("with the next seal".to_owned(), |due| {
                    format!("at {} at the earliest", time::date(due))
                });
                format!("accepted as operation {}, final {when}", operation.short())
            }
            Some(state) => {
                format!(
                    "proposed as operation {}: {}",
                    operation.short(),
                    crate::text::proposal::state(state)
                )
            }
            None => format!("proposed as operation {}", operation.short()),
        }),
        (_, _, Some(participant)) => Some(match petition.reason.as_str() {
            "" => format!("refused by {}", known.person(participant)),
            reason => format!("refused by {}: {reason}", known.person(participant)),
        }),
        _ => None,
    }
}

fn one_line(words: &str) -> String {
    clean(words).replace('\n', " ")
}

fn state_paint(state: PetitionState) -> Paint {
    match state {
        PetitionState::TakenUp => Paint::Good,
        PetitionState::Refused => Paint::Bad,
        PetitionState::Waiting => Paint::Plain,
        _ => Paint::Notice,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{client::PetitionState::*, key::SecretKey};

    #[test]
    fn a_petition_is_a_row_with_its_result_below() {
        let demo = SecretKey::from_seed(&[1; 32]).public();
        let known = Acquaintances::just(demo, "demo:alice");
        let petitions = [Waiting, TakenUp, Refused, Expired].map(|s| Petition::example(1, s));
        let expect = "\
REQUEST   STATE     EXPIRES  BY             ASKS TO
01010101  waiting   14 days  z6MkwZ5Kq26W…  set friend A
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
01010101  taken up           z6MkwZ5Kq26W…  set friend A
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    proposed as operation abababab: open
01010101  refused            z6MkwZ5Kq26W…  set friend A
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    refused by demo:alice: that is ours
01010101  expired            z6MkwZ5Kq26W…  set friend A
    + friend 3600 A 192.0.2.7
    z6MkwZ5Kq26W…: for our club
    no participant decided in time. Send the request again
";
        let short = petitions[0].author.stub();
        let expect = expect.replace("z6MkwZ5Kq26W…", &short);
        assert_eq!(render(&petitions, &known, Style::plain(), true), expect);
        assert!(!render(&petitions, &known, Style::plain(), false).contains("REQUEST"));
    }

    #[test]
    fn answers_of_hosting_nodes_have_their_time() {
        let host = SecretKey::from_seed(&[8; 32]).public();
        let known = Acquaintances::just(host, "home");
        let word = HostResponse { host, state: Waiting, at: 1_800_000_000, reason: "".into() };
        let request = Petition::example(1, OnItsWay);
        let said = host_word(&word, &request, &known, 1_800_000_120);
        assert_eq!(said, "response of the node home: waiting (08:00 UTC, 2 minutes ago)");
        let why = HostResponse { state: NotTaken, reason: "full".into(), ..word };
        assert!(
            host_word(&why, &request, &known, 1_800_000_120).contains("home: not taken: full (")
        );
        let sent = Petition { responses: vec![why], ..Petition::example(1, OnItsWay) };
        let shown = render(&[sent], &known, Style::plain(), false);
        assert!(shown.contains("\n    response of the node home"), "{shown}");
        assert!(shown.contains("The daemon keeps trying"), "{shown}");
    }

    #[test]
    fn following_shows_new_and_changed_petitions() {
        let mut seen = BTreeMap::new();
        let mut check = |now: &[(u8, PetitionState)], expect: &[u8]| {
            let petitions = now.iter().map(|(id, state)| Petition::example(*id, *state)).collect();
            let ids: Vec<Id> = news(&mut seen, petitions).into_iter().map(|p| p.id).collect();
            let expect: Vec<Id> = expect.iter().map(|id| Id::from_bytes([*id; 32])).collect();
            assert_eq!(ids, expect);
        };
        check(&[(1, Waiting)], &[1]);
        check(&[(1, Waiting), (2, Waiting)], &[2]);
        check(&[(1, Refused), (2, Waiting)], &[1]);
        check(&[(1, Refused), (2, Waiting)], &[]);
    }
}
