//! Why a name is answered as it is.

use maud::{Markup, html};

use super::{
    Console, Fields, OwnKey, View, history,
    hooks::ViewHooks,
    markup::{Tone, badge, link, plain, sentence},
    proposals::{VotableItem, Place, cards, hidden, signature},
    ui::{Icon, card, command, empty, field, fold, notice, page_header, row, tile},
};
use crate::{
    api::lookup::{AnswerStatus, NameExplanation, ForwardTrace, LookupResult, AnswerOrigin, ResponseCode, LookupPathPage},
    client::Result,
    hooks::Features,
    page::{name::Name, record::RecordType},
    text::{display_domain, people::DisplayWithNames},
    time::lasted,
};

/// The record types to choose from. The address of the view accepts any other type too.
const TYPES: [&str; 12] =
    ["A", "AAAA", "CNAME", "MX", "TXT", "SRV", "HTTPS", "CAA", "NS", "PTR", "SOA", "ANY"];

pub(crate) fn view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let typed = query.get("name");
    let chosen = query.get("type").to_uppercase();
    let chosen = if chosen.is_empty() { "A" } else { &chosen };
    let mut name_error = String::new();
    let mut type_error = "";
    let found = match (crate::client::parse::parse_name_or_url(typed), chosen.parse::<RecordType>()) {
        _ if typed.is_empty() => {
            let text = "Enter a name to see its answer, which page it comes from, and who set it.";
            empty(Icon::Search, "Look up any name", text, html! {})
        }
        (Ok(name), Ok(rtype)) => explained(console, name, rtype)?,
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
            @for rtype in TYPES { option selected[rtype == chosen] { (rtype) } }
            @if !TYPES.contains(&chosen) { option selected { (super::markup::sanitize(chosen)) } }
        }
    };
    let main = html! {
        (page_header("Why?", html! { "Find out why a name opens, or why it does not." }, html! {}))
        form .card .lookup role="search" {
            (field("Name", name, "", &name_error))
            (field("Type", types, "", type_error))
            button { "Explain" }
        }
        (found)
    };
    Ok(View::new("Why?", main))
}

fn explained(console: &mut Console<'_>, name: Name, rtype: RecordType) -> Result<Markup> {
    // Other resolvers are not asked on behalf of a page that only shows: its visitors may be others.
    let offline = console.keys.is_none();
    let (resolved, explanation) = console.client.look_up_and_explain(&name, rtype, offline)?;
    let (destination, remarks) = Features::explain(console, &name);
    // A site or a service opens without an address.
    let is_answered =
        destination.is_some() && rtype == RecordType::A && resolved.records.is_empty();
    let seats = explanation
        .page
        .as_ref()
        .map_or_else(Vec::new, |page| console.seats(&page.page.to_string()));
    Ok(html! {
        // Each update would query the upstream resolvers again.
        @if resolved.forwarded.is_some() { span hidden data-still {} }
        @if let Some(card) = destination { (card) }
        @if !is_answered { (answers(&resolved, &explanation)) }
        (remarks)
        (last_changes(console, &explanation, &seats))
        @if explanation.code == Some(ResponseCode::NxDomain) { (request_form(console, &explanation, &seats)) }
        (path(console, &resolved, &explanation))
        (proposals(console, &explanation, &seats))
    })
}

fn answers(resolved: &LookupResult, explanation: &NameExplanation) -> Markup {
    let is_found = !resolved.records.is_empty();
    let (tone, state, meaning) = match explanation.status {
        AnswerStatus::Final => (Tone::Good, "final", "The members agreed on this answer."),
        AnswerStatus::NotFinal => (
            Tone::Notice,
            "not final yet",
            "A change has enough votes and is in use. It becomes final when enough machines have signed it.",
        ),
        AnswerStatus::Contested => (
            Tone::Notice,
            "contested",
            "Conflicting changes have enough votes. The change with the most votes is in use.",
        ),
        AnswerStatus::NotFound if is_found => {
            (Tone::Good, "built in", "djdns itself answers this name.")
        }
        AnswerStatus::NotFound => (Tone::Dim, "not found", ""),
        AnswerStatus::OutsidePages => (Tone::Dim, "outside the pages", "No page has this name."),
        AnswerStatus::Unknown => (Tone::Dim, "unknown", ""),
    };
    let body = html! {
        @if let Some(target) = resolved.missing_alias_target() {
            (notice(Tone::Notice, "This alias leads nowhere", html! { p { (plain(&target)) " does not exist." } }))
        }
        @if is_found {
            @if !meaning.is_empty() { p .dim { (meaning) } }
            div .wide {
                table .stacked {
                    thead { tr { th { "Name" } th { "Type" } th { "Value" } th .number { "Cached for" } } }
                    tbody {
                        @for row in &resolved.records {
                            tr {
                                td .data { (plain(&display_domain(&row.name))) }
                                td { span .badge .dim { (row.rtype) } }
                                td .data { code { (plain(&row.data)) } }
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
        (command(&["resolve", &display_domain(&resolved.name), &resolved.rtype.to_string(), "--trace"]))
    };
    card(&display_domain(&resolved.name), badge(tone, state), body)
}

/// Who has set or removed the name, and why.
fn last_changes(console: &mut Console<'_>, explanation: &NameExplanation, seats: &[OwnKey]) -> Markup {
    let rows = history::of_name(console, explanation, seats);
    html! { @if !rows.0.is_empty() { (card("Last final change", html! {}, html! { ul .rows .history { (rows) } })) } }
}

/// The pages and resolvers that the answer came through, and the daemon's explanation.
fn path(console: &Console<'_>, resolved: &LookupResult, explanation: &NameExplanation) -> Markup {
    let sentences = explanation.sentences(console.people);
    let reasons = html! {
        @for line in sentences.iter().flat_map(|words| words.lines()) { p { (sentence(line)) } }
        @for note in &resolved.note_texts() { p { (plain(note)) } }
    };
    let proofs = html! {
        @for step in &resolved.pages {
            p {
                (plain(&page_name(step))) ", seal " (step.height) ": " (sentence(&step.proof_text()))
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
                (notice(Tone::Dim, &format!("{} may be out of date", page_name(step)), fold("Details", html! { p { (sentence(&why.to_string_with_names(console.people))) } })))
            }
        }
        @if !is_settled && !reasons.0.is_empty() { div .stack { (reasons) } }
        @if is_settled || !proofs.0.is_empty() {
            (fold("Technical details", html! { div .stack .small .dim { @if is_settled { (reasons) } (proofs) } }))
        }
        (command(&["explain", &display_domain(&explanation.name)]))
    };
    card("Where the answer comes from", html! {}, body)
}

fn page_name(step: &LookupPathPage) -> String {
    if step.name.is_root() { "The root page".to_owned() } else { display_domain(&step.name) }
}

fn page_row(step: &LookupPathPage, above: Option<&LookupPathPage>) -> Markup {
    let is_proved = step.proof.is_valid();
    let (tone, state) = match (is_proved, step.forked, &step.stale) {
        (false, ..) => (Tone::Bad, "not verified"),
        (_, Some(_), _) => (Tone::Bad, "contradicts itself"),
        (_, _, Some(_)) => (Tone::Notice, "may be out of date"),
        _ => (Tone::Good, "verified"),
    };
    let title = html! { a href=(link("page", &[("id", &step.page.to_string())])) { (plain(&page_name(step))) } };
    let details = html! {
        @match above {
            None => "This machine trusts this page.",
            Some(above) if is_proved => { (plain(&page_name(above))) " links to this page." },
            Some(_) => "The link to this page could not be verified.",
        }
    };
    row(tile(Icon::Page, tone), title, details, badge(tone, state))
}

fn upstream_row(step: &ForwardTrace) -> Markup {
    let (tone, title) = match step.origin {
        AnswerOrigin::Override => (Tone::Dim, "A local entry on this machine"),
        AnswerOrigin::Cache => (Tone::Dim, "This machine's cache"),
        AnswerOrigin::Expired => (Tone::Notice, "An expired answer from this machine's cache"),
        AnswerOrigin::Failed => (Tone::Bad, "No upstream resolver responded"),
        AnswerOrigin::Upstream => (Tone::Dim, "An upstream resolver"),
    };
    let details = html! { @if let Some((from, _)) = &step.by { "Answered by " (plain(from)) } };
    row(tile(Icon::Globe, tone), html! { (title) }, details, html! {})
}

/// The proposals that set the name or would change it.
fn proposals(console: &mut Console<'_>, explanation: &NameExplanation, seats: &[OwnKey]) -> Markup {
    let (page, id) = &explanation
        .page
        .as_ref()
        .map(|page| (page.name.to_string(), page.page.to_string()))
        .unwrap_or_default();
    let items = VotableItem::first(&[], &explanation.operations, &[]);
    html! {
        @if !explanation.operations.is_empty() {
            h2 { "Proposals that affect this name" }
            div .stack { (cards(console, Place { page, id, back: "", seats }, &items)) }
        }
    }
}

/// The form that proposes or requests a name that does not exist.
fn request_form(console: &Console<'_>, explanation: &NameExplanation, seats: &[OwnKey]) -> Markup {
    let (Some(page), Some(owner)) = (&explanation.page, &explanation.owner) else {
        return html! {};
    };
    let owner = &owner.to_string();
    let votes = !seats.is_empty();
    let keys = if votes { seats } else { console.keys.unwrap_or_default() };
    let (verb, act, label) =
        if votes { ("propose", "set", "Propose it") } else { ("request", "ask", "Request it") };
    let form = console.form("wanted");
    let input = |label: &str, name: &str, example: &str, is_required: bool| {
        let error = form.error(name);
        let control = html! {
            input name=(name) value=(form.value(name, "")) required[is_required] maxlength="500" autocomplete="off"
                placeholder=(example) aria-invalid=[error.map(|_| "true")];
        };
        field(label, control, "", error.unwrap_or_default())
    };
    let body = html! {
        p .dim { "The members of " (plain(&display_domain(&page.name))) " decide." }
        @if !keys.is_empty() {
            form method="post" action="do" {
                (form.marker()) (hidden("page", &page.page.to_string())) (hidden("owner", owner)) (hidden("type", "A"))
                div .fields {
                    (input("Address", "data", "192.0.2.1", true))
                    (input("Message", "reason", "Optional", false))
                }
                (signature(keys))
                button name="act" value=(act) { (label) }
            }
        }
        (command(&[verb, &display_domain(&page.name), "set", owner, "A", "ADDRESS"]))
    };
    card("Do you want this name?", html! {}, body)
}
