//! Joining a page: the form for an invitation, and the steps until this machine hosts the page.

use djdns_api::{
    excerpt::{ExcerptQuery, ExcerptSubject},
    problem::InternalProblem,
    report::PageReport,
    seats::SeatProblem,
    text::seats::describe_loan_preview,
};
use djdns_base::{key::PublicKey, util::message::Message};
use djdns_client::{
    Petition, PetitionState, ProposalState, Result, signing::fetch_draft_unchecked,
};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, OwnKey, founding, invite,
    markup::{
        StatusTone, build_url, render_domain_name, render_sentence, render_untrusted_text,
        sanitize, strip_root_dot,
    },
    message::{MessageLayout, render_message, render_terminal_fold},
    proposals::{hidden_field, render_signing_fields},
    remedies::render_remedy_buttons,
    ui::{self, Icon, equivalent_command, icon},
    welcome,
};

/// A request to join a page that this machine does not host yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingJoin {
    /// The page's id and name.
    pub page: String,
    pub name: String,
    /// The key that signed the request.
    pub key: PublicKey,
    /// Whether the console hosts the page after the admission, without another form.
    pub is_automatic: bool,
    /// Why the console has stopped working on the request.
    pub failure: Option<Message>,
    /// The requested name, if the request was not sent because a member has that name.
    pub taken_name: Option<String>,
}

/// The form that accepts an invitation.
pub(crate) fn form_view(console: &mut Console<'_>, query: &FormFields) -> ConsoleView {
    let form = console.form_state("join");
    let keys = console.keys.unwrap_or_default();
    let line = html! {
        textarea name="line" rows="4" required autofocus spellcheck="false" autocomplete="off" placeholder="DJDNS:…"
            aria-invalid=[form.show_field_error("line").map(|_| "true")] { (form.value_or("line", query.get("line"))) }
    };
    let hint = "Your friend finds it under “Invite” in the console.";
    let body = html! {
        form .card .start-form method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("act", "join"))
            (ui::labelled_field("Invitation", line, hint, form.show_field_error("line").unwrap_or_default()))
            (founding::own_name_field(console, &form, "name"))
            (super::seats::render_newcomer_loan_fields(&form))
            details .fold open[form.has_value("follow-root", "on")] {
                summary { "If the club is part of a hierarchy" }
                div { (founding::checkbox(&form, "follow-root", "Follow its root page too, whose members then decide about further names")) }
            }
            (form.render_signing_fields(keys))
            (welcome::render_daemon_start_note(console))
            div .buttons { button { "Join" } button .secondary name="only-follow" value="on" formnovalidate { "Only use its names" }
                a .button .quiet href="recover" { "I have a recovery code" } }
            (equivalent_command(&["join", "DJDNS:…", "--name", "NAME"]))
        }
    };
    let lead = html! { "Paste the invitation that a friend sent you. The other steps follow by themselves." };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Join a club", lead, html! {}))
        @if console.keys.is_some() { (body) } @else { (welcome::render_read_only_notice()) }
    };
    ConsoleView::new("Join a club", main)
}

/// The steps in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum JoinStep {
    Fetch,
    Send,
    Decide,
    Host,
    Done,
}

/// How far a request has come.
struct JoinStepProgress {
    step: JoinStep,
    /// The event that the step waits for, or why the step has failed.
    words: String,
    for_terminal: Vec<String>,
    has_failed: bool,
}

impl JoinStepProgress {
    fn waiting_at(step: JoinStep, words: impl Into<String>) -> JoinStepProgress {
        JoinStepProgress { step, words: words.into(), for_terminal: Vec::new(), has_failed: false }
    }

    fn failed_at(step: JoinStep, words: impl Into<String>) -> JoinStepProgress {
        JoinStepProgress { step, words: words.into(), for_terminal: Vec::new(), has_failed: true }
    }

    /// Takes its words from a message of the client.
    fn with_message(self, message: &Message) -> JoinStepProgress {
        let layout = MessageLayout::new(message);
        JoinStepProgress { words: layout.to_text(), for_terminal: layout.for_terminal, ..self }
    }

    /// Names this machine's setting instead, if the step waits because the system refuses to send.
    fn explain_if_sending_blocked(self, console: &mut Console<'_>) -> JoinStepProgress {
        match console.client.find_send_denied_problem() {
            Some(problem) => self.with_message(&problem.message(console.people)),
            None => self,
        }
    }

    /// The progress of a request whose page is here, and whose key is no participant yet.
    fn from_petition(petition: Option<&Petition>) -> JoinStepProgress {
        use ProposalState::{Defeated, Dropped, Expired, Open, Superseded};
        let sending = || {
            let words = "Your request is delivered when a member's machine is on.";
            JoinStepProgress::waiting_at(JoinStep::Send, words)
        };
        let Some(petition) = petition else { return sending() };
        match (petition.state, petition.proposal_state) {
            (PetitionState::Refused, _) => JoinStepProgress::failed_at(
                JoinStep::Decide,
                format!("Your request was refused: {}", petition.reason),
            ),
            (PetitionState::Expired, _) => JoinStepProgress::failed_at(
                JoinStep::Decide,
                "Your request has expired without a decision.",
            ),
            (_, Some(Defeated | Dropped | Expired | Superseded)) => JoinStepProgress::failed_at(
                JoinStep::Decide,
                "The proposal to admit you has failed.",
            ),
            (_, Some(Open)) => {
                JoinStepProgress::waiting_at(JoinStep::Decide, "The members are voting.")
            }
            (_, Some(_)) | (PetitionState::TakenUp, None) => JoinStepProgress::waiting_at(
                JoinStep::Decide,
                "You are accepted. This becomes final when the members' machines have signed it.",
            ),
            (PetitionState::Waiting, None) => {
                JoinStepProgress::waiting_at(JoinStep::Decide, "Your request has arrived.")
            }
            (PetitionState::NotTaken, None) => {
                let why =
                    petition.responses.iter().map(|host| &*host.reason).find(|why| !why.is_empty());
                let why = why.unwrap_or("it gave no reason");
                JoinStepProgress::waiting_at(
                    JoinStep::Send,
                    format!("A member's machine did not accept your request: {why}"),
                )
            }
            _ => sending(),
        }
    }
}

/// A request to join, as the daemon knows it now.
struct JoinRequestState {
    page: Option<PageReport>,
    progress: JoinStepProgress,
}

impl JoinRequestState {
    fn load(console: &mut Console<'_>, join: &PendingJoin) -> Result<JoinRequestState> {
        let Some(page) = load_stored_page(console, &join.page) else {
            let words =
                "Looking for your friend's machine, which has to be on. This can take a minute.";
            let progress = match &join.failure {
                Some(why) => JoinStepProgress::failed_at(JoinStep::Fetch, "").with_message(why),
                None => JoinStepProgress::waiting_at(JoinStep::Fetch, words)
                    .explain_if_sending_blocked(console),
            };
            return Ok(JoinRequestState { page: None, progress });
        };
        let author = join.key;
        let draft = fetch_draft_unchecked(console.client, &join.page, &author, Vec::new(), 0)?;
        let progress = if let Some(name) = &join.taken_name {
            JoinStepProgress::waiting_at(
                JoinStep::Send,
                format!("A member is called {name} too. Say whether that is you."),
            )
        } else if !draft.takes_part {
            let own = console.client.own_petitions()?;
            let is_meant = |petition: &&Petition| {
                petition.page_id == draft.page
                    && petition.author == author
                    && petition.joins_as.is_some()
            };
            match (JoinStepProgress::from_petition(own.iter().find(is_meant)), &join.failure) {
                (progress, Some(why)) if !progress.has_failed => {
                    JoinStepProgress::failed_at(progress.step, "").with_message(why)
                }
                (progress, _) if progress.step == JoinStep::Send => {
                    progress.explain_if_sending_blocked(console)
                }
                (progress, _) => progress,
            }
        } else if let Some(own) = draft.presence.filter(|own| !own.node.is_empty()) {
            let lent = "Your vote and your seat are lent. The club's members view says when this machine may go off.";
            JoinStepProgress::waiting_at(JoinStep::Done, if own.is_seat_lent() { lent } else { "" })
        } else if let Some(why) = &join.failure {
            JoinStepProgress::failed_at(JoinStep::Host, "").with_message(why)
        } else if join.is_automatic {
            JoinStepProgress::waiting_at(
                JoinStep::Host,
                "You are admitted. This machine is being set up.",
            )
        } else {
            JoinStepProgress::waiting_at(JoinStep::Host, "You are admitted. One step is left.")
        };
        Ok(JoinRequestState { page: Some(page), progress })
    }
}

/// A page with enough of its roster to show a founding. `None` if the page is not on this machine.
fn load_stored_page(console: &mut Console<'_>, page: &str) -> Option<PageReport> {
    let participants = founding::PARTICIPANTS_MAX;
    let of = ExcerptQuery { participants, ..ExcerptQuery::only(page, ExcerptSubject::Overview) };
    console.client.fetch_page_excerpt(of).ok()?.page
}

/// The request for a page. A completed request is no longer pending, and is found by the user's seat.
fn find_join_request(console: &mut Console<'_>, page: &str) -> Option<PendingJoin> {
    if let Some(join) = console.joins.iter().find(|join| join.page == page) {
        return Some(join.clone());
    }
    let summary = load_stored_page(console, page)?.summary;
    let key = console.own_participant_keys(&summary.page_id.to_string()).into_iter().next()?.public;
    Some(PendingJoin {
        page: summary.page_id.to_string(),
        name: summary.name.to_string(),
        key,
        is_automatic: false,
        failure: None,
        taken_name: None,
    })
}

/// The steps of one request.
pub(crate) fn steps_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let Some(join) = find_join_request(console, query.get("id")) else {
        return Ok(form_view(console, query));
    };
    if let Some(name) = &join.taken_name {
        return super::returning::render_name_clash_view(console, &join.page, name);
    }
    let JoinRequestState { page, progress } = JoinRequestState::load(console, &join)?;
    let name = sanitize(&djdns_api::text::display_domain(&join.name));
    let is_done = progress.step == JoinStep::Done;
    let title = if is_done { format!("Welcome to {name}") } else { format!("Joining {name}") };
    let founder = page
        .as_ref()
        .and_then(PageReport::find_founder)
        .map(|(key, _)| console.people.person(&key));
    let decide = match &founder {
        Some(founder) => format!("{founder} admits you"),
        None => "The members admit you".to_owned(),
    };
    let steps = [
        (JoinStep::Fetch, format!("Find {name}")),
        (JoinStep::Send, "Ask to join".to_owned()),
        (JoinStep::Decide, decide),
        (JoinStep::Host, format!("Set up this machine for {name}")),
    ];
    let main = html! {
        (ui::page_header(&title, html! {}, html! {}))
        @if !is_done && !welcome::is_daemon_running(console) { (welcome::render_daemon_stopped_warning(console)) }
        section .card .start-form aria-label="Steps" data-live=[(!is_done).then_some("1000")] {
            ol .steps aria-live="polite" {
                @for (step, text) in &steps {
                    @let is_current = *step == progress.step;
                    li .done[*step < progress.step] .current[is_current && !progress.has_failed] .failed[is_current && progress.has_failed]
                        aria-current=[is_current.then_some("step")] {
                        div {
                            strong { (render_untrusted_text(text)) }
                            @if is_current && !progress.has_failed && (*step != JoinStep::Host || join.is_automatic) { " " (ui::spinner()) }
                            @if *step < progress.step { span .visually-hidden { ": done" } }
                            @if is_current {
                                @for line in progress.words.lines() { p .dim { (render_sentence(line)) } }
                                (render_terminal_fold(&progress.for_terminal))
                                @if *step == JoinStep::Decide && !progress.has_failed {
                                    p .dim { "If you are asked, your key begins with " (founding::key_comparison_code(&join.key)) }
                                }
                            }
                        }
                    }
                }
            }
            @if let Some(page) = page.as_ref().filter(|_| is_done) { (founding::render_founding_notice(page, console.people)) }
            @if let Some(page) = page.as_ref().filter(|_| is_done) { (render_failed_loan(console, page, &join)) }
            (render_next_actions(console, &join, &progress, page.as_ref()))
        }
    };
    Ok(ConsoleView::new(title, main))
}

/// Why the loan that the newcomer has chosen was not made, and her ways on. Empty if it was made, or if she has chosen none.
fn render_failed_loan(console: &mut Console<'_>, page: &PageReport, join: &PendingJoin) -> Html {
    let failed = console.client.seat_problems().into_iter().find_map(|problem| {
        match problem.as_internal()? {
            InternalProblem::Seats(seat)
                if let SeatProblem::NotLent { page: name, delegate } = &**seat
                    && *name == page.summary.name =>
            {
                Some((delegate.clone(), problem.clone()))
            }
            _ => None,
        }
    });
    let Some((delegate, problem)) = failed else { return html! {} };

    let cause = explain_failed_loan(console, &join.page, join.key, &delegate);
    let is_vote_lent = page.find_member(&join.key).is_some_and(|own| !own.delegates.is_empty());
    let title = if is_vote_lent {
        "Your vote is lent, but your seat is not"
    } else {
        "Your vote and your seat are not lent"
    };
    ui::notice(
        StatusTone::Notice,
        title,
        html! { (render_message(&cause)) (render_remedy_buttons(console, &problem)) },
    )
}

/// What keeps a seat from being lent to the member with this name.
pub(crate) fn explain_failed_loan(
    console: &mut Console<'_>,
    page: &str,
    lender: PublicKey,
    delegate: &str,
) -> Message {
    let member = console.client.find_member_by_name(page, delegate);
    match member.and_then(|member| console.client.preview_seat_loan(page, lender, member)) {
        Ok(preview) => describe_loan_preview(&preview, console.people),
        Err(error) => error.message(),
    }
}

/// The user's options at this step.
fn render_next_actions(
    console: &Console<'_>,
    join: &PendingJoin,
    progress: &JoinStepProgress,
    page: Option<&PageReport>,
) -> Html {
    // A page that is here needs no new invitation.
    let line = page.map_or_default(|page| invite::build_invitation_line(&page.summary));
    let own = console.keys.unwrap_or_default().iter().filter(|own| own.public == join.key);
    let own: Vec<OwnKey> = own.cloned().collect();
    html! {
        @if progress.step == JoinStep::Done {
            @if progress.words.is_empty() {
                p { "You have a vote, and this machine helps to make the club's decisions final." }
            } @else {
                p { (progress.words) }
            }
            div .buttons { a .button href="./" { "Go to Home" (icon(Icon::Forward)) } }
        } @else if progress.step == JoinStep::Host && !join.is_automatic {
            form .stack method="post" action="do" {
                (hidden_field("act", "host")) (hidden_field("page", &join.page)) (hidden_field("back", "joining")) (render_signing_fields(&own))
                div .buttons { button { "Use this machine" } }
                (equivalent_command(&["host", strip_root_dot(&join.name)]))
            }
        } @else if progress.has_failed || progress.step == JoinStep::Fetch {
            form .buttons method="post" action="do" {
                (hidden_field("act", "cancel-join")) (hidden_field("page", &join.page))
                a .button .secondary[!progress.has_failed] href=(build_url("join", &[("line", &line)])) {
                    @if progress.has_failed { "Ask again" } @else { "Use another invitation" }
                }
                button .quiet { @if progress.has_failed { "Dismiss" } @else { "Cancel" } }
            }
        } @else if progress.step != JoinStep::Host {
            p .dim .small {
                @if join.is_automatic && own.iter().all(|own| !own.locked) {
                    "After the admission, the console sets up this machine, and agrees to the end of a founding. "
                    "If you close the console before that, it continues when you open it again. Your request is valid for 14 days."
                } @else {
                    "Your request stays valid for 14 days. Come back here after the decision, for the last step."
                }
            }
            div .buttons {
                a .button .quiet href=(build_url("join", &[("line", &line)])) { "Correct your name" }
                a .button .quiet href="inbox#requests" { "Withdraw it under Votes" }
            }
        }
    }
}

/// The pending requests, for the home view.
pub(crate) fn render_pending_joins_card(console: &mut Console<'_>) -> Result<Html> {
    let mut rows = Vec::new();
    for join in console.joins {
        let JoinStepProgress { words, has_failed, .. } =
            JoinRequestState::load(console, join)?.progress;
        let tile = match has_failed {
            true => ui::icon_tile(Icon::Error, StatusTone::Bad),
            false => ui::icon_tile(Icon::Clock, StatusTone::Dim),
        };
        let href = build_url("joining", &[("id", &join.page)]);
        let steps = html! { a .button .secondary .small href=(href) { "Show the steps" } };
        let words = render_sentence(words.lines().next().unwrap_or_default());
        rows.push(ui::row(tile, render_domain_name(&join.name), words, steps));
    }
    let list = html! { ul .rows { @for row in &rows { (row) } } };
    Ok(html! { @if !rows.is_empty() { (ui::card("You asked to join", html! {}, list)) } })
}
