//! Shows a reader the successors of her pages, and a member that the parent still links the old page.

use maud::{Markup, html};

use super::{
    Console,
    markup::{Tone, bare, plain},
    proposals::hidden,
    successors,
    ui::{self, command},
};
use crate::{
    api::{
        problem::{InternalProblem, Problem},
        reader_news::{OutdatedLink, SuccessorNews},
        successors::SuccessorDetailLevel,
    },
    client::Client,
    text::{
        links::{describe_outdated_link, format_parent_name},
        reader_news::headline,
    },
};

/// Takes the problems that have a button here, and shows them. A read-only console keeps them as problems.
pub(super) fn take_from(console: &mut Console<'_>, problems: &mut Vec<Problem>) -> Markup {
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

    let all = if has_news { console.load(Client::successor_news_for_reader) } else { Vec::new() };
    html! {
        @for news in &all { (cards(console, news)) }
        @for link in &links { (link_notice(console, link)) }
    }
}

fn cards(console: &mut Console<'_>, news: &SuccessorNews) -> Markup {
    let page = news.page.to_string();
    let succession = console.load(|client| client.fetch_succession(&page, SuccessorDetailLevel::Card).map(Some));

    html! {
        (ui::notice(Tone::Notice, "", html! {
            p { (plain(&headline(news))) ". This machine still uses the old page." }
        }))
        @if let Some(succession) = &succession { (successors::cards(console, succession)) }
    }
}

fn link_notice(console: &mut Console<'_>, link: &OutdatedLink) -> Markup {
    let name = link.name.to_string();
    let seats = console.seats(&name);
    let form = console.form(&format!("ask-parent-{name}"));

    let body = html! {
        p { (plain(&describe_outdated_link(link, "").fact)) ". Its readers get the old records." }
        p { "If no other member has asked " (plain(&format_parent_name(&link.name))) " for the new link yet, you can." }
        form .stack method="post" action="do" {
            (form.marker()) (hidden("page", &name)) (form.signature(&seats))
            div .buttons { button .secondary name="act" value="ask-parent" { "Ask for the new link" } }
            (command(&["page", "ask-parent", bare(&name)]))
        }
    };
    console.dismissible(&format!("outdated link {name}"), ui::notice(Tone::Notice, "", body))
}
