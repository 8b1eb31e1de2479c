//! The links by which the console opens sites and services.

use maud::{Markup, html};

use super::{api::WebLink, host};
use crate::{
    console::{
        Console,
        markup::{Tone, clean, plain},
        ui::{self, Icon, icon},
    },
    features::sites::console::versions_link,
    page::name::Name,
};

/// The port at which this browser opens sites as `NAME.localhost`.
pub(crate) fn gateway_port(console: &mut Console<'_>) -> Option<u16> {
    if !["127.0.0.1", "localhost", "[::1]"].contains(&console.host) {
        return None;
    }
    Some(console.client.gateway_address()?.port())
}

/// The link that opens a site or an app in a new tab.
pub(crate) fn open_link(name: &Name, port: Option<u16>) -> Markup {
    html! {
        @if let Some(url) = port.and_then(|port| host::name_url(name, port)) {
            a .button .quiet .small href=(url) target="_blank" rel="noopener noreferrer" {
                (icon(Icon::Open)) "Open" span .visually-hidden { " " (clean(&name.to_host())) }
            }
        }
    }
}

/// A site or a service, with its link if this browser can open it.
pub(crate) fn web_row(console: &Console<'_>, link: &WebLink) -> Markup {
    let label = link.host.rsplit('.').next().unwrap_or_default();
    let has_https = console
        .machine
        .iter()
        .flat_map(|machine| &machine.https_labels)
        .any(|known| known == label);
    // Names below `localhost` lead to the browser's own machine.
    let is_local = ["localhost", "127.0.0.1", "[::1]", "::1"].contains(&console.host);
    let url = if has_https {
        Some(format!("https://{}/", link.host))
    } else {
        link.url.clone().filter(|_| is_local)
    };
    let (symbol, kind) =
        if link.is_service { (Icon::Service, "Service") } else { (Icon::Globe, "Site") };
    let title = html! {
        @match url {
            Some(url) => a .opens href=(url) target="_blank" rel="noopener noreferrer" { (plain(&link.host)) (icon(Icon::Open)) },
            None => (plain(&link.host)),
        }
    };
    ui::row(
        ui::tile(symbol, Tone::Good),
        title,
        html! { (kind) },
        html! { @if !link.is_service { (versions_link(&link.host)) } },
    )
}
