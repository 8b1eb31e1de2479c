//! The links by which the console opens sites and services.

use djdns_api::{
    report::PageSummary,
    text::display_domain,
    trace::{WebTarget, WebTargetKind},
};
use djdns_console::{
    Console, OwnKey,
    hooks::NameButtons,
    markup::{StatusTone, badge, build_url, render_domain_name, render_untrusted_text, sanitize},
    ui,
    ui::{Icon, equivalent_command, icon},
};
use djdns_page::{name::Name, record::RecordType};
use djdns_sites::console::render_versions_link;
use djdns_web::host;
use maud::{Html, html};

use super::api::WebLink;

pub(crate) mod passes;
pub(crate) mod server;

/// The sites and services in sight (choice: waiting votes still begin on the first screen of a phone).
const VISIBLE_LINKS_MAX: usize = 6;
/// The sites and services in the fold below them (choice: a few screens).
const COLLAPSED_LINKS_MAX: usize = 60;

/// The buttons of names. It is made once for a view.
pub(crate) struct OpenSiteButtons {
    gateway_port: Option<u16>,
}

impl OpenSiteButtons {
    pub(crate) fn new(console: &mut Console<'_>) -> OpenSiteButtons {
        OpenSiteButtons { gateway_port: gateway_port(console) }
    }
}

impl NameButtons for OpenSiteButtons {
    fn main(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html {
        let opens = has(RecordType::SITE) || has(RecordType::SERVICE);
        html! { @if opens { (render_open_link(name, self.gateway_port)) } }
    }

    fn render_all(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html {
        html! {
            (self.main(name, has))
            @if has(RecordType::SITE) { (render_versions_link(&name.to_host())) }
        }
    }
}

/// The port at which this browser opens sites as `NAME.localhost`.
fn gateway_port(console: &mut Console<'_>) -> Option<u16> {
    if !["127.0.0.1", "localhost", "[::1]"].contains(&console.host) {
        return None;
    }
    Some(console.load_or_default(crate::client::gateway_address)?.port())
}

/// The link that opens a site or an app in a new tab.
fn render_open_link(name: &Name, port: Option<u16>) -> Html {
    html! {
        @if let Some(url) = port.and_then(|port| host::name_url(name, port)) {
            a .button .quiet .small href=(url) target="_blank" rel="noopener noreferrer" {
                (icon(Icon::Open)) "Open" span .visually-hidden { " " (sanitize(&display_domain(name))) }
            }
        }
    }
}

/// Why a service does not open. `None` for a site, and if no reason is known.
fn describe_service_problem(console: &mut Console<'_>, link: &WebLink) -> Option<String> {
    if !link.is_service {
        return None;
    }
    match console.client.find_web_target(&link.name).ok()??.kind {
        WebTargetKind::Service(machine) => machine.short_trouble(),
        WebTargetKind::Site { .. } => None,
    }
}

fn render_link_tiles(console: &mut Console<'_>, links: &[&WebLink]) -> Html {
    html! { ul .launch { @for link in links.iter().take(COLLAPSED_LINKS_MAX) { (render_link_row(console, link)) } } }
}

/// A site or a service, with its link if this browser can open it.
fn render_link_row(console: &mut Console<'_>, link: &WebLink) -> Html {
    let trouble = describe_service_problem(console, link);
    let host = link.name.to_host();
    let label = host.rsplit('.').next().unwrap_or_default();
    let has_https = console
        .machine
        .iter()
        .flat_map(|machine| &machine.https_labels)
        .any(|known| known == label);
    // Names below `localhost` lead to the browser's own machine.
    let is_local = ["localhost", "127.0.0.1", "[::1]", "::1"].contains(&console.host);
    let url = if has_https {
        Some(format!("https://{host}/"))
    } else {
        link.url.clone().filter(|_| is_local)
    };
    let (symbol, kind) =
        if link.is_service { (Icon::Service, "Service") } else { (Icon::Globe, "Site") };
    let title = html! {
        @match url {
            Some(url) => a .opens href=(url) target="_blank" rel="noopener noreferrer" { (render_domain_name(&host)) (icon(Icon::Open)) },
            None => (render_domain_name(&host)),
        }
    };
    ui::row(
        ui::icon_tile(
            symbol,
            if trouble.is_some() { StatusTone::Notice } else { StatusTone::Good },
        ),
        title,
        html! { (kind) @if let Some(trouble) = &trouble { ": " (render_untrusted_text(trouble)) } },
        html! { @if !link.is_service { (render_versions_link(&host)) } },
    )
}

/// The section of the home view, and the first site of the first club.
pub(crate) fn render_home_section(
    console: &mut Console<'_>,
    clubs: &[(&PageSummary, Vec<OwnKey>)],
) -> (Html, Option<String>) {
    let Some((club, _)) = clubs.first() else { return (html! {}, None) };
    let links = console.load_or_default(crate::client::web_links);
    let first = links.iter().find(|link| link.page == club.page_id && !link.is_service);
    (render_club_sites(console, clubs, &links), first.map(|link| link.name.to_host()))
}

/// The sites and services of all clubs, club by club. Sites come before services.
fn render_club_sites(
    console: &mut Console<'_>,
    clubs: &[(&PageSummary, Vec<OwnKey>)],
    links: &[WebLink],
) -> Html {
    let mut all: Vec<&WebLink> = Vec::new();
    for (club, _) in clubs {
        let own = links.iter().filter(|link| link.page == club.page_id);
        let (services, sites): (Vec<_>, Vec<_>) = own.partition(|link| link.is_service);
        all.extend(sites.into_iter().chain(services));
    }
    let (first, more) = all.split_at(all.len().min(VISIBLE_LINKS_MAX));
    // With several clubs, each club has its own button.
    let add = match clubs {
        [(club, seats)] => render_add_site_button(club, seats),
        _ => html! {},
    };
    html! {
        section .sites aria-labelledby="sites" {
            header { h2 #sites { "Sites and services" } (add) }
            @if all.is_empty() {
                ul .card .rows {
                    (ui::row(ui::icon_tile(Icon::Globe, StatusTone::Dim), html! { "No site yet" }, html! { "A folder with an index.html is enough." }, html! {}))
                }
            } @else { (render_link_tiles(console, first)) }
            @if !more.is_empty() {
                (ui::collapsible(&format!("{} more", more.len()), html! {
                    (render_link_tiles(console, more))
                    @if more.len() > COLLAPSED_LINKS_MAX { p { a href="pages" { "Find the rest among the names of a club" } } }
                }))
            }
            p .cluster .small { (djdns_services::console::render_view_link()) (passes::render_view_link(console)) }
        }
    }
}

/// The button that adds a site to a club, for its members.
pub(crate) fn render_add_site_button(club: &PageSummary, seats: &[OwnKey]) -> Html {
    let href = build_url("page", &[("id", &club.page_id.to_string()), ("show", "site")]);
    html! { @if !seats.is_empty() { a .button .secondary .small href=(href) { (icon(Icon::Plus)) "Add a site" } } }
}

/// Whether the site or the service of a name opens.
pub(crate) fn render_web_status_card(
    console: &mut Console<'_>,
    name: &Name,
    web: &WebTarget,
) -> Html {
    let host = name.to_host();
    let is_site = matches!(web.kind, WebTargetKind::Site { .. });
    let state = match web.trouble() {
        Some(_) => badge(StatusTone::Notice, "does not open"),
        None => badge(StatusTone::Good, if is_site { "site" } else { "service" }),
    };
    let port = gateway_port(console);
    let body = html! {
        p { (render_untrusted_text(&web.summary(&display_domain(name)))) ". " (web.state()) }
        @if web.url.is_none() { p .dim { "It cannot be opened here, because this machine's daemon or its port for sites is off." } }
        div .buttons {
            (render_open_link(name, port))
            @if is_site { (render_versions_link(&host)) }
        }
        (equivalent_command(&["explain", &host]))
    };
    ui::card(&display_domain(name), state, body)
}
