//! Joining a page: the form for an invitation, and the steps until this machine hosts the page.

use maud::{Markup, html};

use super::{
    Console, Fields, OwnKey, View, founding, invite,
    markup::{Tone, bare, sanitize, domain, link, plain, sentence},
    proposals::{hidden, signature},
    ui::{self, Icon, command, icon},
    welcome,
};
use crate::{
    api::{
        admissions,
        excerpt::{ExcerptQuery, ExcerptSubject},
        report::PageReport,
    },
    beacon::Invitation,
    client::{Petition, PetitionState, ProposalState, Result, signing::fetch_draft_unchecked},
    key::PublicKey,
};

/// A request to join a page that this machine does not host yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PendingJoin {
    /// The page's id and name.
    pub page: String,
    pub name: String,
    /// The key that signed the request.
    pub key: PublicKey,
    /// Whether the console hosts the page after the admission, without another form.
    pub is_automatic: bool,
    /// Why the console has stopped working on the request.
    pub failure: Option<String>,
    /// The requested name, if the request was not sent because a member has that name.
    pub taken_name: Option<String>,
}

/// The form that accepts an invitation.
pub(crate) fn form_view(console: &mut Console<'_>, query: &Fields) -> View {
    let form = console.form("join");
    let keys = console.keys.unwrap_or_default();
    let line = html! {
        textarea name="line" rows="4" required autofocus spellcheck="false" autocomplete="off" placeholder="DJDNS:…"
            aria-invalid=[form.error("line").map(|_| "true")] { (form.value("line", query.get("line"))) }
    };
    let hint = "Your friend finds it under “Invite” in the console.";
    let invited = form.value("line", "").split_whitespace().collect::<Vec<_>>().join(" ");
    let invited =
        invited.parse().map_or_else(|_| String::new(), |invitation: Invitation| invitation.name.to_string());
    let needs_consent = form.is_about("replace");
    let body = html! {
        form .card .start-form method="post" action="do" {
            (form.marker()) (hidden("act", "join"))
            (ui::field("Invitation", line, hint, form.error("line").unwrap_or_default()))
            (founding::own_name_field(&form, "name", keys))
            @if needs_consent || form.value("replace", "") == "on" { (super::pages::replace_box(&invited)) }
            (super::seats::newcomer_fields(&form))
            (form.signature(keys))
            (welcome::daemon_consent(console))
            div .buttons { button { "Join" } a .button .quiet href="recover" { "I have a recovery code" } }
            (command(&["join", "DJDNS:…", "--name", "NAME"]))
        }
    };
    let lead = html! { "Paste the invitation that a friend sent you. The other steps follow by themselves." };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Join a club", lead, html! {}))
        @if console.keys.is_some() { (body) } @else { (welcome::read_only()) }
    };
    View::new("Join a club", main)
}

/// The steps in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    Fetch,
    Send,
    Decide,
    Host,
    Done,
}

/// How far a request has come.
struct Progress {
    step: Step,
    /// The event that the step waits for, or why the step has failed.
    words: String,
    has_failed: bool,
}

impl Progress {
    fn waits(step: Step, words: impl Into<String>) -> Progress {
        Progress { step, words: words.into(), has_failed: false }
    }

    fn failed(step: Step, words: impl Into<String>) -> Progress {
        Progress { step, words: words.into(), has_failed: true }
    }

    /// Names this machine's setting instead, if the step waits because the system refuses to send.
    fn unless_refused(self, console: &mut Console<'_>) -> Progress {
        let refused = console.client.find_send_denied_problem();
        Progress { words: refused.map_or(self.words, |problem| problem.to_string()), ..self }
    }

    /// The progress of a request whose page is here, and whose key is no participant yet.
    fn of_petition(petition: Option<&Petition>) -> Progress {
        use ProposalState::{Defeated, Dropped, Expired, Open, Superseded};
        let sending = || {
            let words = "Your request is delivered when a member's machine is on.";
            Progress::waits(Step::Send, words)
        };
        let Some(petition) = petition else { return sending() };
        match (petition.state, petition.proposal_state) {
            (PetitionState::Refused, _) => Progress::failed(
                Step::Decide,
                format!("Your request was refused: {}", petition.reason),
            ),
            (PetitionState::Expired, _) => {
                Progress::failed(Step::Decide, "Your request has expired without a decision.")
            }
            (_, Some(Defeated | Dropped | Expired | Superseded)) => {
                Progress::failed(Step::Decide, "The proposal to admit you has failed.")
            }
            (_, Some(Open)) => Progress::waits(Step::Decide, "The members are voting."),
            (_, Some(_)) | (PetitionState::TakenUp, None) => Progress::waits(
                Step::Decide,
                "You are accepted. This becomes final when the members' machines have signed it.",
            ),
            (PetitionState::Waiting, None) => {
                Progress::waits(Step::Decide, "Your request has arrived.")
            }
            (PetitionState::NotTaken, None) => {
                let why =
                    petition.responses.iter().map(|host| &*host.reason).find(|why| !why.is_empty());
                let why = why.unwrap_or("it gave no reason");
                Progress::waits(
                    Step::Send,
                    format!("A member's machine did not accept your request: {why}"),
                )
            }
            _ => sending(),
        }
    }
}

/// A request to join, as the daemon knows it now.
struct Joining {
    page: Option<PageReport>,
    progress: Progress,
}

impl Joining {
    fn of(console: &mut Console<'_>, join: &PendingJoin) -> Result<Joining> {
        let Some(page) = stored(console, &join.page) else {
            let words =
                "Looking for your friend's machine, which has to be on. This can take a minute.";
            let progress = match &join.failure {
                Some(why) => Progress::failed(Step::Fetch, why),
                None => Progress::waits(Step::Fetch, words).unless_refused(console),
            };
            return Ok(Joining { page: None, progress });
        };
        let author = join.key;
        let draft = fetch_draft_unchecked(console.client, &join.page, &author, Vec::new(), 0)?;
        let progress = if let Some(name) = &join.taken_name {
            Progress::waits(
                Step::Send,
                format!("A member is called {name} too. Say whether that is you."),
            )
        } else if !draft.takes_part {
            let own = console.client.own_petitions()?;
            let is_meant = |petition: &&Petition| {
                petition.page_id == draft.page && petition.author == author && petition.joins_as.is_some()
            };
            match (Progress::of_petition(own.iter().find(is_meant)), &join.failure) {
                (progress, Some(why)) if !progress.has_failed => {
                    Progress::failed(progress.step, why)
                }
                (progress, _) if progress.step == Step::Send => progress.unless_refused(console),
                (progress, _) => progress,
            }
        } else if let Some(own) = draft.presence.filter(|own| !own.node.is_empty()) {
            let lent = "Your vote and your seat are lent. The club's members view says when this machine may go off.";
            Progress::waits(Step::Done, if own.is_seat_lent() { lent } else { "" })
        } else if let Some(why) = &join.failure {
            Progress::failed(Step::Host, why)
        } else if join.is_automatic {
            Progress::waits(Step::Host, "You are admitted. This machine is being set up.")
        } else {
            Progress::waits(Step::Host, "You are admitted. One step is left.")
        };
        Ok(Joining { page: Some(page), progress })
    }
}

/// A page with enough of its roster to show a founding. `None` if the page is not on this machine.
fn stored(console: &mut Console<'_>, page: &str) -> Option<PageReport> {
    let participants = founding::PARTICIPANTS_MAX;
    let of = ExcerptQuery { participants, ..ExcerptQuery::only(page, ExcerptSubject::Overview) };
    console.client.fetch_page_excerpt(of).ok()?.page
}

/// The request for a page. A completed request is no longer pending, and is found by the user's seat.
fn request_for(console: &mut Console<'_>, page: &str) -> Option<PendingJoin> {
    if let Some(join) = console.joins.iter().find(|join| join.page == page) {
        return Some(join.clone());
    }
    let summary = stored(console, page)?.summary;
    let key = console.seats(&summary.page_id).into_iter().next()?.public;
    Some(PendingJoin {
        page: summary.page_id,
        name: summary.name,
        key,
        is_automatic: false,
        failure: None,
        taken_name: None,
    })
}

/// The steps of one request.
pub(crate) fn steps_view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let Some(join) = request_for(console, query.get("id")) else {
        return Ok(form_view(console, query));
    };
    if let Some(name) = &join.taken_name {
        return super::recovery::namesake_view(console, &join.page, name);
    }
    let Joining { page, progress } = Joining::of(console, &join)?;
    let name = sanitize(&crate::text::display_domain(&join.name));
    let is_done = progress.step == Step::Done;
    let title = if is_done { format!("Welcome to {name}") } else { format!("Joining {name}") };
    let founder =
        page.as_ref().and_then(admissions::find_founder).map(|(key, _)| console.people.name(key));
    let decide = match &founder {
        Some(founder) => format!("{founder} admits you"),
        None => "The members admit you".to_owned(),
    };
    let steps = [
        (Step::Fetch, format!("Find {name}")),
        (Step::Send, "Ask to join".to_owned()),
        (Step::Decide, decide),
        (Step::Host, format!("Set up this machine for {name}")),
    ];
    let main = html! {
        (ui::page_header(&title, html! {}, html! {}))
        @if !is_done && !welcome::daemon_runs(console) { (welcome::stopped(console)) }
        section .card .start-form aria-label="Steps" data-live=[(!is_done).then_some("1000")] {
            ol .steps aria-live="polite" {
                @for (step, text) in &steps {
                    @let is_current = *step == progress.step;
                    li .done[*step < progress.step] .current[is_current && !progress.has_failed] .failed[is_current && progress.has_failed]
                        aria-current=[is_current.then_some("step")] {
                        div {
                            strong { (plain(text)) }
                            @if is_current && !progress.has_failed && (*step != Step::Host || join.is_automatic) { " " (ui::spinner()) }
                            @if *step < progress.step { span .visually-hidden { ": done" } }
                            @if is_current {
                                @for line in progress.words.lines() { p .dim { (sentence(line)) } }
                                @if *step == Step::Decide && !progress.has_failed {
                                    p .dim { "If you are asked, your key begins with " (founding::code(&join.key)) }
                                }
                            }
                        }
                    }
                }
            }
            @if let Some(page) = page.as_ref().filter(|_| is_done) { (founding::notice(page, console.people)) }
            (next(console, &join, &progress, page.as_ref()))
        }
    };
    Ok(View::new(title, main))
}

/// The user's options at this step.
fn next(
    console: &Console<'_>,
    join: &PendingJoin,
    progress: &Progress,
    page: Option<&PageReport>,
) -> Markup {
    // A page that is here needs no new invitation.
    let line = page.and_then(|page| invite::to(&page.summary, None).ok()).unwrap_or_default();
    let own = console.keys.unwrap_or_default().iter().filter(|own| own.public == join.key);
    let own: Vec<OwnKey> = own.cloned().collect();
    html! {
        @if progress.step == Step::Done {
            @if progress.words.is_empty() {
                p { "You have a vote, and this machine helps to make the club's decisions final." }
            } @else {
                p { (progress.words) }
            }
            div .buttons { a .button href="./" { "Go to Home" (icon(Icon::Forward)) } }
        } @else if progress.step == Step::Host && !join.is_automatic {
            form .stack method="post" action="do" {
                (hidden("act", "host")) (hidden("page", &join.page)) (hidden("back", "joining")) (signature(&own))
                div .buttons { button { "Use this machine" } }
                (command(&["host", bare(&join.name)]))
            }
        } @else if progress.has_failed || progress.step == Step::Fetch {
            form .buttons method="post" action="do" {
                (hidden("act", "cancel-join")) (hidden("page", &join.page))
                a .button .secondary[!progress.has_failed] href=(link("join", &[("line", &line)])) {
                    @if progress.has_failed { "Ask again" } @else { "Use another invitation" }
                }
                button .quiet { @if progress.has_failed { "Dismiss" } @else { "Cancel" } }
            }
        } @else if progress.step != Step::Host {
            p .dim .small {
                @if join.is_automatic && own.iter().all(|own| !own.locked) {
                    "After the admission, the console sets up this machine, and agrees to the end of a founding. "
                    "If you close the console before that, it continues when you open it again. Your request is valid for 14 days."
                } @else {
                    "Your request stays valid for 14 days. Come back here after the decision, for the last step."
                }
            }
        }
    }
}

/// The pending requests, for the home view.
pub(crate) fn card(console: &mut Console<'_>) -> Result<Markup> {
    let mut rows = Vec::new();
    for join in console.joins {
        let Progress { words, has_failed, .. } = Joining::of(console, join)?.progress;
        let tile = match has_failed {
            true => ui::tile(Icon::Error, Tone::Bad),
            false => ui::tile(Icon::Clock, Tone::Dim),
        };
        let href = link("joining", &[("id", &join.page)]);
        let steps = html! { a .button .secondary .small href=(href) { "Show the steps" } };
        let words = sentence(words.lines().next().unwrap_or_default());
        rows.push(ui::row(tile, domain(&join.name), words, steps));
    }
    let list = html! { ul .rows { @for row in &rows { (row) } } };
    Ok(html! { @if !rows.is_empty() { (ui::card("You asked to join", html! {}, list)) } })
}
