//! Why a name is answered as it is.

use djdns_api::{
    change::OperationSubject,
    lookup::{
        AnswerOrigin, AnswerStatus, ForwardTrace, LookupPathPage, LookupResult, NameExplanation,
        ResponseCode,
    },
    text::{display_domain, record_kinds},
};
use djdns_base::{
    time::lasted,
    util::{message::Message, people::DisplayWithNames},
};
use djdns_client::{ProposalState, Result};
use djdns_page::{name::Name, rdata, record::RecordType};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, OwnKey, history,
    markup::{StatusTone, badge, build_url, is_blank, render_sentence, render_untrusted_text},
    message::render_message,
    proposals::{VotingContext, render_cards},
    ui::{
        Icon, card, collapsible, empty_state, equivalent_command, icon_tile, labelled_field,
        notice, page_header, row,
    },
};

/// The record types to choose from. The address of the view accepts any other type too.
const RECORD_TYPE_CHOICES: [&str; 12] =
    ["A", "AAAA", "CNAME", "MX", "TXT", "SRV", "HTTPS", "CAA", "NS", "PTR", "SOA", "ANY"];

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let typed = query.get("name");
    let chosen = query.get("type").to_uppercase();
    let chosen = if chosen.is_empty() { "A" } else { &chosen };
    let mut name_error = String::new();
    let mut type_error = "";
    let found = match (djdns_client::parse::parse_name_or_url(typed), chosen.parse::<RecordType>())
    {
        _ if typed.is_empty() => {
            let text = "Enter a name to see its answer, which page it comes from, and who set it.";
            empty_state(Icon::Search, "Look up any name", text, html! {})
        }
        (Ok(name), Ok(rtype)) => render_explanation(console, name, rtype)?,
        (Err(refusal), _) => {
            name_error = format!("This is not a valid name: {refusal}");
            html! {}
        }
        (_, Err(_)) => {
            type_error = "Unknown record type";
            html! {}
        }
    };
    let invalid = |error: &str| (!error.is_empty()).then_some("true");
    let name = html! {
        input type="search" name="name" value=(typed) required maxlength="1000" autofocus[typed.is_empty()]
            autocapitalize="none" spellcheck="false" placeholder="www.ourclub" aria-invalid=[invalid(&name_error)];
    };
    let types = html! {
        select name="type" aria-invalid=[invalid(type_error)] {
            @for rtype in RECORD_TYPE_CHOICES { option selected[rtype == chosen] { (rtype) } }
            @if !RECORD_TYPE_CHOICES.contains(&chosen) { option selected { (super::markup::sanitize(chosen)) } }
        }
    };
    let main = html! {
        (page_header("Why?", html! { "Find out why a name opens, or why it does not." }, html! {}))
        form .card .lookup role="search" {
            (labelled_field("Name", name, "", &name_error))
            (labelled_field("Type", types, "", type_error))
            button { "Explain" }
        }
        (found)
    };
    Ok(ConsoleView::new("Why?", main))
}

fn render_explanation(console: &mut Console<'_>, name: Name, rtype: RecordType) -> Result<Html> {
    // Other resolvers are not asked on behalf of a page that only shows: its visitors may be others.
    let offline = console.keys.is_none();
    let (resolved, explanation) = console.client.look_up_and_explain(&name, rtype, offline)?;
    let destination =
        console.features().find_map(|feature| feature.render_name_destination(console, &name));
    let remarks = html! {
        @if destination.is_none() {
            @for feature in console.features() { (feature.render_name_remarks(console, &name)) }
        }
    };
    // A site or a service opens without an address.
    let is_answered =
        destination.is_some() && rtype == RecordType::A && resolved.records.is_empty();
    let is_proposed = explanation.operations.iter().any(|proposal| {
        proposal.state == ProposalState::Open
            && !matches!(proposal.subject, OperationSubject::Roster(_))
    });
    let seats = explanation
        .page
        .as_ref()
        .map_or_else(Vec::new, |page| console.own_participant_keys(&page.page.to_string()));
    Ok(html! {
        // Each update would query the upstream resolvers again.
        @if resolved.forwarded.is_some() { span hidden data-still {} }
        @if let Some(card) = destination { (card) }
        @if !is_answered { (render_answer(&resolved, &explanation)) }
        (remarks)
        (render_last_changes(console, &explanation, &seats))
        @if explanation.code == Some(ResponseCode::NxDomain) && !is_proposed { (render_name_offer(console, &explanation, &seats)) }
        (render_resolution_path(console, &resolved, &explanation))
        (render_related_proposals(console, &explanation, &seats))
    })
}

fn render_answer(resolved: &LookupResult, explanation: &NameExplanation) -> Html {
    let is_found = !resolved.records.is_empty();
    let origin = resolved.forwarded.as_ref().map(|step| &step.origin);
    let (tone, state, meaning) = match explanation.status {
        _ if matches!(origin, Some(AnswerOrigin::Blocked)) => (StatusTone::Bad, "blocked", ""),
        _ if matches!(origin, Some(AnswerOrigin::Override)) => (StatusTone::Good, "local name", ""),
        AnswerStatus::Final if explanation.is_made_up() => {
            (StatusTone::Notice, "made up", "This answer comes from the demonstration.")
        }
        AnswerStatus::Final => (StatusTone::Good, "final", "The members agreed on this answer."),
        AnswerStatus::NotFinal => (
            StatusTone::Notice,
            "not final yet",
            "A change has enough votes and is in use. It becomes final when enough machines have signed it.",
        ),
        AnswerStatus::Contested => (
            StatusTone::Notice,
            "contested",
            "Conflicting changes have enough votes. The change with the most votes is in use.",
        ),
        AnswerStatus::NotFound if is_found => {
            (StatusTone::Good, "built in", "djdns itself answers this name.")
        }
        AnswerStatus::NotFound => (StatusTone::Dim, "not found", ""),
        AnswerStatus::OutsidePages => {
            (StatusTone::Dim, "outside the pages", "No page has this name.")
        }
        AnswerStatus::Unknown => (StatusTone::Dim, "unknown", ""),
    };
    let body = html! {
        @if let Some(target) = resolved.missing_alias_target() {
            (notice(StatusTone::Notice, "This alias leads nowhere", html! { p { (render_untrusted_text(&target)) " does not exist." } }))
        }
        @if let Some(why) = explanation.describe_blocked_wildcard().filter(|_| !is_found) {
            (notice(StatusTone::Notice, "A wildcard does not answer here", render_message(&why)))
        }
        @if is_found {
            @if !meaning.is_empty() { p .dim { (meaning) } }
            div .wide {
                table .stacked {
                    thead { tr { th { "Name" } th { "Type" } th { "Value" } th .number { "Cached for" } } }
                    tbody {
                        @for row in &resolved.records {
                            tr {
                                td .data { (render_untrusted_text(&display_domain(&row.name))) }
                                @let data = rdata::parse_text(row.rtype, &row.data, &Name::root()).ok().filter(|_| row.rtype.is_private());
                                @if let Some(record) = data.and_then(|data| record_kinds::describe(row.rtype, &data)) {
                                    td { span .badge .dim { (record.label) } }
                                    td .data { (render_untrusted_text(&record.value_with_detail())) }
                                } @else {
                                    td { span .badge .dim { (row.rtype) } }
                                    td .data { code { (render_untrusted_text(&row.data)) } }
                                }
                                td .number .dim { (lasted(row.ttl.into())) }
                            }
                        }
                    }
                }
            }
        } @else {
            p { @match &resolved.code {
                ResponseCode::NxDomain => "The name does not exist.",
                ResponseCode::NoError => { "The name has no record of type " (resolved.rtype) "." },
                rcode => { "The query failed (" (rcode) ")." },
            } }
        }
        (equivalent_command(&["resolve", &display_domain(&resolved.name), &resolved.rtype.to_string(), "--trace"]))
    };
    card(&display_domain(&resolved.name), badge(tone, state), body)
}

/// Who has set or removed the name, and why.
fn render_last_changes(
    console: &mut Console<'_>,
    explanation: &NameExplanation,
    seats: &[OwnKey],
) -> Html {
    let rows = history::render_name_history(console, explanation, seats);
    html! { @if !is_blank(&rows) { (card("Last final change", html! {}, html! { ul .rows .history { (rows) } })) } }
}

/// The pages and resolvers that the answer came through, and the daemon's explanation.
fn render_resolution_path(
    console: &Console<'_>,
    resolved: &LookupResult,
    explanation: &NameExplanation,
) -> Html {
    let mut messages = explanation.messages(console.people, |name| display_domain(name));
    // Both the explanation and the answer say what blocks a name.
    let mut notes = resolved.note_messages();
    notes.retain(|note| !messages.contains(note));
    messages.extend(notes);
    let lines: Vec<String> = messages.iter().map(Message::to_text).collect();
    let reasons = html! { @for line in lines.iter().flat_map(|text| text.lines()) { p { (render_sentence(line)) } } };
    let proofs = html! {
        @for step in &resolved.pages {
            p {
                (render_untrusted_text(&page_name(step))) ", seal " (step.height) ": " (render_sentence(&step.proof_text()))
                @if let Some(id) = &step.operation { "; set by " code { (id.short()) } }
            }
        }
    };
    // The rows and proposals say in plain words what the reasons say, unless the query failed or left the pages.
    let is_settled = explanation.page.is_some()
        && matches!(resolved.code, ResponseCode::NoError | ResponseCode::NxDomain);
    let body = html! {
        @if !resolved.pages.is_empty() || resolved.forwarded.is_some() {
            ul .rows {
                @for (n, step) in resolved.pages.iter().enumerate() {
                    (page_row(step, n.checked_sub(1).map(|above| &resolved.pages[above])))
                }
                @if let Some(step) = &resolved.forwarded { (upstream_row(step)) }
            }
        }
        @for step in &resolved.pages {
            @if let Some(why) = &step.stale {
                (notice(StatusTone::Dim, &format!("{} may be out of date", page_name(step)), collapsible("Details", html! { p { (render_sentence(&why.to_string_with_names(console.people))) } })))
            }
        }
        @if !is_settled && !messages.is_empty() { div .stack { @for message in &messages { (render_message(message)) } } }
        @if is_settled || !is_blank(&proofs) {
            (collapsible("Details", html! { div .stack .small .dim { @if is_settled { (reasons) } (proofs) } }))
        }
        (equivalent_command(&["explain", &display_domain(&explanation.name)]))
    };
    card("Where the answer comes from", html! {}, body)
}

fn page_name(step: &LookupPathPage) -> String {
    if step.name.is_root() { "The root page".to_owned() } else { display_domain(&step.name) }
}

fn page_row(step: &LookupPathPage, above: Option<&LookupPathPage>) -> Html {
    let is_proved = step.proof.is_valid();
    let (tone, state) = match (is_proved, step.forked, &step.stale) {
        (false, ..) => (StatusTone::Bad, "not verified"),
        (_, Some(_), _) => (StatusTone::Bad, "contradicts itself"),
        (_, _, Some(_)) => (StatusTone::Notice, "may be out of date"),
        _ => (StatusTone::Good, "verified"),
    };
    let title = html! { a href=(build_url("page", &[("id", &step.page.to_string())])) { (render_untrusted_text(&page_name(step))) } };
    let details = html! {
        @match above {
            None => "This machine trusts this page.",
            Some(above) if is_proved => { (render_untrusted_text(&page_name(above))) " links to this page." },
            Some(_) => "The link to this page could not be verified.",
        }
    };
    row(icon_tile(Icon::Page, tone), title, details, badge(tone, state))
}

fn upstream_row(step: &ForwardTrace) -> Html {
    let (tone, title) = match step.origin {
        AnswerOrigin::Override => (StatusTone::Dim, "A local entry on this machine"),
        AnswerOrigin::Blocked => (StatusTone::Notice, "Blocked on this machine"),
        AnswerOrigin::Cache => (StatusTone::Dim, "This machine's cache"),
        AnswerOrigin::Expired => {
            (StatusTone::Notice, "An expired answer from this machine's cache")
        }
        AnswerOrigin::Failed => (StatusTone::Bad, "No upstream resolver responded"),
        AnswerOrigin::Upstream => (StatusTone::Dim, "An upstream resolver"),
    };
    let details = html! { @if let Some((from, _)) = &step.by { "Answered by " (render_untrusted_text(from)) } };
    row(icon_tile(Icon::Globe, tone), html! { (title) }, details, html! {})
}

/// The proposals that set the name or would change it.
fn render_related_proposals(
    console: &mut Console<'_>,
    explanation: &NameExplanation,
    seats: &[OwnKey],
) -> Html {
    let (page, id) = &explanation
        .page
        .as_ref()
        .map_or_default(|page| (page.name.to_string(), page.page.to_string()));
    let items = crate::proposals::select_displayed_items(&[], &explanation.operations, &[]);
    html! {
        @if !explanation.operations.is_empty() {
            h2 { "Proposals that affect this name" }
            div .stack { (render_cards(console, VotingContext { page, id, back: "", seats }, &items)) }
        }
    }
}

/// The way to propose or request a name that does not exist.
fn render_name_offer(
    console: &Console<'_>,
    explanation: &NameExplanation,
    seats: &[OwnKey],
) -> Html {
    let (Some(page), Some(owner)) = (&explanation.page, &explanation.owner) else {
        return html! {};
    };
    let owner = &owner.to_string();
    let label = if seats.is_empty() { "Request it" } else { "Propose it" };
    let form =
        build_url("page", &[("id", &page.page.to_string()), ("show", "add"), ("name", owner)]);
    let body = html! {
        p .dim { "The members of " (render_untrusted_text(&display_domain(&page.name))) " decide." }
        @if console.keys.is_some() { div .buttons { a .button href=(form) { (label) } } }
        (equivalent_command(&["set", owner, "ADDRESS", "--page", &display_domain(&page.name)]))
    };
    card("Do you want this name?", html! {}, body)
}
