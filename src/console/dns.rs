//! The view DNS: what the resolver has answered, what it blocks, its local names and its upstreams.
//!
//! Counts and upstreams are shown to everyone who can open the console. The other parts say what a household looks up and owns, so
//! they and all forms are only for the daemon's account, in the console of `djdns open`.

mod blocking;
pub(crate) mod local_names;
pub(crate) mod overview;
pub(crate) mod parts;
mod queries;
pub(crate) mod upstreams;

use djdns_client::Result;
use maud::{Html, html};

use self::parts::{DnsTab, DnsViewer};
use super::{Console, ConsoleView, FormFields, markup::StatusTone, ui, welcome};

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let viewer = DnsViewer::load(console)?;
    let tab = DnsTab::from_word(query.get("show"));
    let content = match tab {
        DnsTab::Overview => overview::render_overview(console, &viewer)?,
        DnsTab::Upstreams => upstreams::render_upstreams(console, &viewer)?,
        _ if !viewer.is_owner => render_private_notice(console),
        DnsTab::Queries if !viewer.is_running => html! {},
        DnsTab::Queries => queries::render_queries(console, query)?,
        DnsTab::Blocking => blocking::render_blocking(console, &viewer, query)?,
        DnsTab::LocalNames => local_names::render_local_names(console, query)?,
    };

    let tabs = DnsTab::ALL.map(|other| (other.url(&[]), other.title(), other == tab));
    let main = html! {
        (ui::page_header("DNS", html! {}, html! {}))
        (ui::tabs("DNS", &tabs))
        @if !viewer.is_running {
            @let consequence = "It answers no queries. What you change here takes effect when it starts.";
            (welcome::render_start_offer(console, consequence))
        }
        (content)
    };
    let title = if tab == DnsTab::Overview { "DNS" } else { tab.title() };
    Ok(ConsoleView::new(title, main))
}

fn render_private_notice(console: &Console<'_>) -> Html {
    let body = html! {
        p { "Only the account that runs djdns and the administrator can see and change queries, blocks and local names." }
        @if console.keys.is_none() { p { "In that account, open the console with " code { "djdns open" } "." } }
    };
    ui::notice(StatusTone::Dim, "This part is private", body)
}
