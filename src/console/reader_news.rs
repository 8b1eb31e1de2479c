//! Shows a reader the successors of her pages, and a member that the parent still links the old page.

use djdns_api::{
    problem::{InternalProblem, Problem},
    reader_news::{OutdatedLink, SuccessorNews},
    successors::SuccessorDetailLevel,
    text::{
        links::{describe_outdated_link, format_parent_name},
        reader_news::headline,
    },
};
use djdns_client::Client;
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, render_untrusted_text, strip_root_dot},
    proposals::hidden_field,
    successors,
    ui::{self, equivalent_command},
};

/// Takes the problems that have a button here, and shows them. A read-only console keeps them as problems.
pub(super) fn extract_successor_notices(
    console: &mut Console<'_>,
    problems: &mut Vec<Problem>,
) -> Html {
    if console.keys.is_none() {
        return html! {};
    }

    let mut has_news = false;
    let mut links = Vec::new();
    problems.retain(|problem| {
        match problem.as_internal() {
            Some(InternalProblem::ReaderNews(_)) => has_news = true,
            Some(InternalProblem::OutdatedLink(link)) if !link.is_asked => links.push(link.clone()),
            _ => return true,
        }
        false
    });

    let all = if has_news {
        console.load_or_default(Client::successor_news_for_reader)
    } else {
        Vec::new()
    };
    html! {
        @for news in &all { (render_successor_cards(console, news)) }
        @for link in &links { (render_outdated_link_notice(console, link)) }
    }
}

fn render_successor_cards(console: &mut Console<'_>, news: &SuccessorNews) -> Html {
    let page = news.page.to_string();
    let succession = console.load_or_default(|client| {
        client.fetch_succession(&page, SuccessorDetailLevel::Card).map(Some)
    });

    html! {
        (ui::notice(StatusTone::Notice, "", html! {
            p { (render_untrusted_text(&headline(news))) ". This machine still uses the old page." }
        }))
        @if let Some(succession) = &succession { (successors::render_successor_cards(console, succession)) }
    }
}

fn render_outdated_link_notice(console: &mut Console<'_>, link: &OutdatedLink) -> Html {
    let name = link.name.to_string();
    let seats = console.own_participant_keys(&name);
    let form = console.form_state(&format!("ask-parent-{name}"));

    let body = html! {
        p { (render_untrusted_text(&describe_outdated_link(link, "").fact)) ". Its readers get the old records." }
        p { "If no other member has asked " (render_untrusted_text(&format_parent_name(&link.name))) " for the new link yet, you can." }
        form .stack method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("page", &name)) (form.render_signing_fields(&seats))
            div .buttons { button .secondary name="act" value="ask-parent" { "Ask for the new link" } }
            (equivalent_command(&["page", "ask-parent", strip_root_dot(&name)]))
        }
    };
    console.render_dismissible(
        &format!("outdated link {name}"),
        ui::notice(StatusTone::Notice, "", body),
    )
}
