//! What the tabs of the view DNS share: their addresses, who looks at them, and the link and buttons of a name.

use djdns_api::text::display_domain;
use djdns_client::{Name, Result, resolver_settings};
use maud::{Html, html};

use crate::{
    Console,
    markup::{build_url, render_domain_name},
    proposals::hidden_field,
    ui::{Icon, icon},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DnsTab {
    Overview,
    Queries,
    Blocking,
    LocalNames,
    Upstreams,
}

impl DnsTab {
    pub(super) const ALL: [DnsTab; 5] = [
        DnsTab::Overview,
        DnsTab::Queries,
        DnsTab::Blocking,
        DnsTab::LocalNames,
        DnsTab::Upstreams,
    ];

    /// Its value of the field `show`.
    pub(super) fn word(self) -> &'static str {
        match self {
            DnsTab::Overview => "",
            DnsTab::Queries => "queries",
            DnsTab::Blocking => "blocking",
            DnsTab::LocalNames => "names",
            DnsTab::Upstreams => "upstreams",
        }
    }

    pub(super) fn from_word(word: &str) -> DnsTab {
        DnsTab::ALL.into_iter().find(|tab| tab.word() == word).unwrap_or(DnsTab::Overview)
    }

    pub(super) fn title(self) -> &'static str {
        match self {
            DnsTab::Overview => "Overview",
            DnsTab::Queries => "Queries",
            DnsTab::Blocking => "Blocking",
            DnsTab::LocalNames => "Local names",
            DnsTab::Upstreams => "Upstreams",
        }
    }

    /// Its address, with further fields.
    pub(crate) fn url(self, fields: &[(&str, &str)]) -> String {
        build_url("dns", &[&[("show", self.word())][..], fields].concat())
    }
}

/// Who looks at the view, and whether there is a daemon to look at.
pub(super) struct DnsViewer {
    /// Whether she may see the private parts, and use the forms.
    pub is_owner: bool,
    pub is_running: bool,
}

impl DnsViewer {
    pub(super) fn load(console: &mut Console<'_>) -> Result<DnsViewer> {
        let is_owner =
            console.keys.is_some() && resolver_settings::is_resolver_owner(console.client)?;
        Ok(DnsViewer { is_owner, is_running: console.client.daemon_runs()? })
    }
}

/// A name that leads to its explanation.
pub(super) fn render_name_link(name: &Name) -> Html {
    let href = build_url("why", &[("name", &display_domain(name))]);
    html! { a .explained href=(href) { (render_domain_name(name)) } }
}

/// A small button that acts on one name or list. `entry` goes into the form, and screen readers hear `spoken` after the label.
pub(super) fn render_entry_button(act: &str, label: &str, entry: &str, spoken: Html) -> Html {
    html! {
        form method="post" action="do" {
            (hidden_field("entry", entry))
            button .secondary .small name="act" value=(act) { (label) span .visually-hidden { " " (spoken) } }
        }
    }
}

/// The search field of a tab.
pub(super) fn render_search_form(tab: DnsTab, label: &str, find: &str) -> Html {
    html! {
        form .find role="search" action="dns" {
            (hidden_field("show", tab.word()))
            input type="search" name="find" value=(find) aria-label=(label) placeholder=(label) autocomplete="off";
            button .secondary { (icon(Icon::Search)) "Search" }
        }
    }
}
