//! Turns the news of a club into notices.

use std::collections::BTreeMap;

use djdns_base::util::{
    message::{Message, Step, step},
    plural::singular_or_plural,
};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    change::own_proposal,
    display_domain, display_domain_ascii, links,
    sentence::{ReaderContext, format_number_with_noun, words},
    shell_word::quote_page_name,
};
use crate::{
    news::{ClubNews, MembershipEvent, NewsItem, NewsKind, OwnSealingMachine},
    petition::RequestProgress,
    proposal::ProposalState,
    review::VoteSummary,
    sentence::{ChangeReview, RichText, SentencePart},
    text::contested_key::describe_contested_key,
};

/// The most characters of a proposal's description (choice: desktops show a few lines, and ntfy takes 4,096 bytes).
const DESCRIPTION_CHARS_MAX: usize = 300;

/// A message for a desktop, a phone or a program. Its text is one line without control characters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Notice {
    /// A [`NewsKind::topic`], `summary` or `test`.
    pub kind: &'static str,
    /// `None` if the notice is about several clubs, or about none.
    pub club: Option<String>,
    /// The proposal or request.
    pub id: Option<String>,
    pub text: String,
    /// The club's start page, if this machine is its public gateway.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link: Option<String>,
    /// For a notice about one item: its text, with its last step apart.
    #[serde(skip)]
    pub message: Option<Message>,
}

impl Notice {
    /// The notice about one item. The reader's `own` key is the author of `review` if that is one of the user's keys.
    pub fn from_news_item(
        club: &ClubNews,
        item: &NewsItem,
        review: Option<&ChangeReview>,
        reader: ReaderContext<'_>,
    ) -> Notice {
        let is_machine = matches!(item.kind, NewsKind::MachineNeeded { .. } | NewsKind::CopiedHome);
        let words = describe_news_item(club, item, review, reader).line(reader);
        let message = Message::new(words).step(suggest_step(club, item, review)).joined(" ");
        Notice {
            kind: item.kind.topic(),
            club: Some(display_domain_ascii(&club.page)),
            id: (!is_machine).then(|| item.id.to_string()),
            text: message.to_text(),
            link: None,
            message: Some(message),
        }
    }

    /// One notice in place of many.
    pub fn summarize_items(items: &[(&ClubNews, &NewsItem)]) -> Notice {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for (_, item) in items {
            *counts.entry(item.kind.topic()).or_default() += 1;
        }
        let phrases = [
            ("alarm", "key", "may be in a thief's hands", "may be in a thief's hands"),
            ("vote", "proposal", "waits for a vote", "wait for a vote"),
            ("join", "request", "to join waits", "to join wait"),
            ("request", "request", "for a name waits", "for names wait"),
            ("proposed", "request", "of yours is being voted on", "of yours are being voted on"),
            ("granted", "request", "of yours was granted", "of yours were granted"),
            ("refused", "request", "of yours was not granted", "of yours were not granted"),
            (
                "absent",
                "club",
                "may soon be locked by absent members",
                "may soon be locked by absent members",
            ),
            ("locked", "club", "is locked by absent members", "are locked by absent members"),
            ("lent", "vote", "was lent to you", "were lent to you"),
            ("uncast", "warning", "is about your lent vote", "are about your lent vote"),
            (
                "objection",
                "objection",
                "to your proposals has arrived",
                "to your proposals have arrived",
            ),
            ("expiring", "proposal", "is about to expire", "are about to expire"),
            ("delayed", "proposal", "has to wait longer", "have to wait longer"),
            ("accepted", "proposal", "was accepted", "were accepted"),
            ("failed", "proposal", "was not accepted", "were not accepted"),
            (
                "decided",
                "proposal",
                "of another member was decided",
                "of other members were decided",
            ),
            (
                "overridden",
                "change",
                "became final although you had taken your vote back",
                "became final although you had taken your votes back",
            ),
            ("machine", "club", "needs a machine", "need a machine"),
            (
                "copy",
                "page",
                "waits until you say whether your old machine is gone",
                "wait until you say whether your old machine is gone",
            ),
            ("admitted", "club", "has admitted you", "have admitted you"),
            ("left", "club", "no longer has you as a member", "no longer have you as a member"),
            ("renewal", "new page", "waits for your approval", "wait for your approval"),
            ("left-out", "new page", "leaves you out", "leave you out"),
            ("moved", "club", "has moved to a new page", "have moved to new pages"),
            ("split", "club", "is split", "are split"),
            ("linked", "club", "was linked", "were linked"),
            ("unlinked", "club", "has lost its link", "have lost their links"),
            ("removed", "name", "is no longer yours", "are no longer yours"),
        ];
        let sentences = phrases.into_iter().filter_map(|(topic, noun, singular, plural)| {
            let number = *counts.get(topic)?;
            Some(format!(
                "{} {}. ",
                format_number_with_noun(number, noun),
                singular_or_plural(number, singular, plural)
            ))
        });
        let first = items.first().map(|(club, _)| *club);
        let only =
            first.filter(|first| items.iter().all(|(club, _)| club.page_id == first.page_id));
        let text = sentences.collect::<String>() + "See more with `djdns open`.";
        let club = only.map(|club| display_domain_ascii(&club.page));
        Notice { kind: "summary", club, id: None, text, link: None, message: None }
    }

    /// The notice that shows whether an address works.
    pub fn test_notice() -> Notice {
        let text = "Notices from djdns will arrive here.".to_owned();
        Notice { kind: "test", club: None, id: None, text, link: None, message: None }
    }

    /// Whether a link or a name was taken from the reader, or her withdrawal was overridden.
    pub fn is_loss(&self) -> bool {
        matches!(self.kind, "unlinked" | "removed" | "overridden")
    }

    /// The text, followed by the link.
    pub fn body(&self) -> String {
        self.link.as_ref().map_or_else(|| self.text.clone(), |link| format!("{} {link}", self.text))
    }

    /// The body after the club's name.
    pub fn to_line(&self) -> String {
        self.club.as_ref().map_or_else(
            || self.body(),
            |club| format!("{}: {}", display_domain(club), self.body()),
        )
    }

    pub fn title(&self) -> String {
        self.club
            .as_ref()
            .map_or_else(|| "djdns".to_owned(), |club| format!("djdns: {}", display_domain(club)))
    }
}

/// The step that follows the words of an item that the console shows.
fn suggest_step(club: &ClubNews, item: &NewsItem, review: Option<&ChangeReview>) -> Option<Step> {
    match &item.kind {
        NewsKind::Name { name, event } => {
            links::describe_name_event(club, name, *event).steps().next().cloned()
        }
        NewsKind::Overridden => suggest_undo(club, review),
        _ => None,
    }
}

fn suggest_undo(club: &ClubNews, review: Option<&ChangeReview>) -> Option<Step> {
    let id = review.filter(|review| review.changes_names())?.shown_id().short();
    Some(step!("To undo it: " ["djdns propose {} revert {id}", quote_page_name(&club.page)]))
}

fn describe_news_item(
    club: &ClubNews,
    item: &NewsItem,
    review: Option<&ChangeReview>,
    reader: ReaderContext<'_>,
) -> RichText {
    let cut = |text: RichText| {
        let line = text.line(reader);
        match line.char_indices().nth(DESCRIPTION_CHARS_MAX) {
            Some((end, _)) => format!("{}…", &line[..end]),
            None => line,
        }
    };
    let with_summary = |fact: &str| match review {
        Some(review) => words![fact, ": ", cut(review.sentence(reader)), "."],
        None => words![fact, "."],
    };
    let proposal = match review {
        Some(review) => {
            let aim = cut(review.description.aim());
            words![review.noun_phrase(), aim]
        }
        None => "A proposal".into(),
    };
    let votes = review.and_then(|review| review.votes.as_ref());
    let objections = || votes.map_or_default(|votes| cut(votes.describe_objections()));
    let id = review.map_or(item.id, ChangeReview::shown_id).short();
    let undo_hint =
        || suggest_undo(club, review).map_or_default(|undo| format!(" {}", undo.to_text()));
    match &item.kind {
        NewsKind::Vote if review.is_some_and(ChangeReview::viewer_decides) => {
            with_summary("A vote waits, and your vote decides")
        }
        NewsKind::Vote => with_summary("A vote waits"),
        NewsKind::Flow(event) => event.notice_text(&club.page, reader.people).into(),
        NewsKind::Request => with_summary("A request waits"),
        NewsKind::Join { name } if name.is_empty() => "A person asks to join.".into(),
        NewsKind::Join { name } => words![SentencePart::Quoted(name.clone()), " asks to join."],
        NewsKind::Answered { name, more, progress, reason } => {
            let others = Some(*more).filter(|more| *more > 0);
            let others = others.map(|more| {
                format!(" and {more} more {}", singular_or_plural(more, "name", "names"))
            });
            let end: RichText = match progress {
                RequestProgress::BeingVotedOn => " was proposed, and needs more votes.".into(),
                RequestProgress::Granted => " was granted.".into(),
                RequestProgress::Refused => {
                    words![" was refused: ", cut(SentencePart::Quoted(reason.clone()).into()), "."]
                }
                RequestProgress::NotAccepted => " was proposed, but not accepted.".into(),
                _ => " expired without a decision.".into(),
            };
            words![
                "Your request for ",
                SentencePart::Quoted(name.to_string()),
                others.unwrap_or_default(),
                end
            ]
        }
        NewsKind::Name { name, event } => {
            links::describe_name_event(club, name, *event).fact.into()
        }
        NewsKind::ReaderNews(news) => super::reader_news::notice_text(news).into(),
        NewsKind::Membership(event) => match event {
            MembershipEvent::Admitted { has_machine: true } => {
                "You were admitted as a member.".into()
            }
            MembershipEvent::Admitted { has_machine: false } => format!(
                "You were admitted as a member. To finish joining, run `djdns host {}`.",
                quote_page_name(&club.page)
            )
            .into(),
            MembershipEvent::KeyAccepted { has_machine: true } => {
                "Your new key has replaced your old key.".into()
            }
            MembershipEvent::KeyAccepted { has_machine: false } => format!(
                "Your new key has replaced your old key. To finish that, run `djdns host {}`.",
                quote_page_name(&club.page)
            )
            .into(),
            MembershipEvent::Removed => {
                "You are no longer a member. `djdns inbox` shows who proposed that, and why.".into()
            }
            MembershipEvent::KeyReplaced => {
                "Another key has replaced your key. `djdns inbox` shows who proposed that.".into()
            }
        },
        NewsKind::CopiedHome => super::copied_home::NOTICE.into(),
        NewsKind::Renewal(event) => super::successors::describe_event(*event).into(),
        NewsKind::Expiring => words![proposal, " is about to expire. It still needs votes."],
        NewsKind::Overridden => words![
            proposal,
            " became final although you had taken your vote back. That did not reach the sealing machines in time."
        ],
        NewsKind::Setback(own) => {
            let card = own_proposal::build_review(own);
            let outlook = card.votes.iter().flat_map(VoteSummary::outlook);
            let sentences = own_proposal::describe_setback(own).into_iter().chain(outlook).take(3);

            let sentences = Vec::from_iter(sentences.map(cut)).join(" ");
            let remedy = own_proposal::suggest_remedy(own).map(|remedy| format!(" {remedy}"));
            words![sentences, objections(), remedy.unwrap_or_default()]
        }
        NewsKind::Objection { voter, reason, .. } => {
            let why = match reason.is_empty() {
                true => ", without a reason.".to_owned(),
                false => format!(": {}", cut(SentencePart::Quoted(reason.clone()).into())),
            };
            let voter = SentencePart::Person(*voter);
            if review.is_some_and(ChangeReview::has_passed) {
                return words![
                    proposal,
                    " has passed despite an objection from ",
                    voter,
                    why,
                    undo_hint()
                ];
            }
            words![proposal, " has an objection from ", voter, why]
        }
        NewsKind::Objections { voters } => {
            let objections = format_number_with_noun(*voters, "objection");
            let reasons = format!("`djdns inbox {id}` shows reasons.");
            words![proposal, format!(" has {objections}. {reasons}")]
        }
        NewsKind::ContestedKey { member } => {
            let alarm = describe_contested_key(&club.page, member, reader.people);
            format!("Alarm: {}. {}.", alarm.fact, alarm.remedy_text()).into()
        }
        NewsKind::Decided { state, is_partial, is_of_others } => {
            let part = if *is_partial { " in part" } else { "" };
            let (verb, reason) = match state {
                _ if state.is_accepted() => (" was accepted", "."),
                ProposalState::Defeated => (" was rejected", "."),
                ProposalState::Outvoted | ProposalState::Superseded => {
                    (" was dropped", ". A conflicting proposal was accepted.")
                }
                ProposalState::Expired => (" expired", ". It did not get enough votes in time."),
                _ => (" was dropped", ". It no longer fits the club as it is now."),
            };
            let can_undo = *is_of_others && state.is_accepted();
            let undo = if can_undo { undo_hint() } else { String::new() };
            words![proposal, verb, part, reason, objections(), undo]
        }
        NewsKind::MachineNeeded { own, offline } => {
            let owners = offline.iter().map(|key| RichText::from(SentencePart::Person(*key)));
            let other = if offline.is_empty() {
                RichText::from("another member's machine")
            } else {
                words!["the machine of ", RichText::list(owners, 0, "or")]
            };
            let needed = "Your machine is needed to make a change final. ";
            match own {
                None => words!["A change waits to become final. Switch on ", other, "."],
                Some(OwnSealingMachine::This) => {
                    words![needed, "Leave it on until ", other, " is on too."]
                }
                Some(OwnSealingMachine::Offline) => {
                    words![needed, "Switch on the machine that does this for you."]
                }
                Some(OwnSealingMachine::Unnamed) => {
                    words![needed, format!("Run `djdns host {}`.", quote_page_name(&club.page))]
                }
            }
        }
    }
}
