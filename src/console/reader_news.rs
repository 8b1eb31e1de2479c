//! Shows a reader the successors of her pages.

use djdns_api::{
    problem::{InternalProblem, Problem},
    reader_news::SuccessorNews,
    successors::SuccessorDetailLevel,
    text::reader_news::headline,
};
use djdns_client::Client;
use maud::{Html, html};

use super::{
    Console,
    markup::{StatusTone, render_untrusted_text},
    successors, ui,
};

/// Takes the problems about successors, and shows their cards. A read-only console keeps them as problems.
pub(super) fn extract_successor_notices(
    console: &mut Console<'_>,
    problems: &mut Vec<Problem>,
) -> Html {
    if console.keys.is_none() {
        return html! {};
    }

    let mut has_news = false;

    problems.retain(|problem| {
        let is_news = matches!(problem.as_internal(), Some(InternalProblem::ReaderNews(_)));
        has_news |= is_news;
        !is_news
    });

    let all = if has_news {
        console.load_or_default(Client::successor_news_for_reader)
    } else {
        Vec::new()
    };
    html! {
        @for news in &all { (render_successor_cards(console, news)) }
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
