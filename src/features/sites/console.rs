//! The versions of a site, each with its download.

pub mod server;

use djdns_api::{
    change::{DiffLine, FileChanges, SiteChange, SiteExternalHosts},
    sentence::ChangeReview,
    text::change::diff,
};
use djdns_client::{ClientError, Result};
use djdns_console::{
    Console, ConsoleRoute, ConsoleView, FeatureView, FormFields, NavigationPlacement,
    markup::{StatusTone, build_url, render_sentence, render_untrusted_text, sanitize},
    proposals::contents::{WARNING_HEADING, render_diff_lines},
    ui,
    ui::{Icon, collapsible, equivalent_command, icon, notice},
};
use djdns_page::name::Name;
use maud::{Html, html};

use crate::client::get::{available_site_versions, require_site_versions};

pub(crate) const VIEW: FeatureView = FeatureView {
    path: "site",
    navigation: NavigationPlacement::Below(ConsoleRoute::Pages),
    show: render_view,
};

/// The path of a download. Its dot keeps the console's script from taking it for a view.
pub(crate) const DOWNLOAD_PATH: &str = "site.zip";

/// The link to the versions of a site.
pub fn render_versions_link(host: &str) -> Html {
    html! {
        a .button .quiet .small href=(build_url(VIEW.path, &[("name", host)])) {
            (icon(Icon::Folder)) "Get the files" span .visually-hidden { " of " (sanitize(host)) }
        }
    }
}

fn render_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let name = Name::parse(query.get("name")).map_err(ClientError::refused)?;
    let host = name.to_host();
    let versions = available_site_versions(console.client, &name)?;
    let title = format!("Files of {host}");
    let lead = html! { "A download is a ZIP archive. Double-click it to get the site's folder." };
    let main = html! {
        (ui::page_header(&title, lead, html! {}))
        @if versions.is_empty() {
            (ui::empty_state(Icon::Folder, "No version is kept", "This name has no site, or its site was removed long ago.", html! {}))
        } @else {
            ul .card .rows {
                @for version in &versions {
                    @let id = version.record.root;
                    @let facts = version.format_summary(console.people, console.now);
                    (ui::row(ui::icon_tile(Icon::Folder, StatusTone::Dim), html! { (version.state_label()) }, render_untrusted_text(&facts), html! {
                        @if console.keys.is_some() {
                            a .button .secondary .small href=(build_url(DOWNLOAD_PATH, &[("name", &host), ("version", &id.to_string())])) {
                                "Download" span .visually-hidden { " version " (id.short()) }
                            }
                        }
                    }))
                }
            }
            @if console.keys.is_none() { p .dim { "This address is read-only. To download, open the console with " code { "djdns open" } "." } }
        }
        (equivalent_command(&["site", "get", &host, "FOLDER"]))
    };
    Ok(ConsoleView::new(title, main))
}

/// The notice for a name without a site, if versions of an earlier site are kept.
pub(crate) fn render_old_versions_notice(console: &mut Console<'_>, name: &Name) -> Html {
    html! {
        @if require_site_versions(console.client, name).is_ok() {
            (notice(StatusTone::Dim, "This name has no site now, but versions of a site are kept", render_versions_link(&name.to_host())))
        }
    }
}

/// The previews of proposed sites, the other hosts that they use, and how their files change.
pub(crate) fn render_proposed_sites(review: &ChangeReview) -> Html {
    let sites = review.diffs.iter().filter_map(|diff| match &diff.site {
        Some(SiteChange::Published { changes, hosts, .. }) => Some((changes, hosts)),
        _ => None,
    });
    let sites: Vec<(&FileChanges, &SiteExternalHosts)> = sites.collect();
    let files: Vec<DiffLine> =
        sites.iter().flat_map(|(changes, _)| diff::list_changed_files(changes)).collect();
    html! {
        @if !review.previews.is_empty() || !sites.is_empty() {
            div .proposed-site .stack {
                div .cluster {
                    @for (name, url) in &review.previews {
                        a .button .secondary href=(url) target="_blank" rel="noopener noreferrer" {
                            (icon(Icon::Open)) span { "Preview " (render_untrusted_text(name)) }
                        }
                    }
                }
                @for (changes, hosts) in sites {
                    @if let Some(warning) = diff::explain_missing_file_list(changes) { (notice(StatusTone::Notice, WARNING_HEADING, html! { p { (render_sentence(&warning)) } })) }
                    (render_other_hosts(hosts))
                    @if let Some(totals) = diff::format_file_totals(changes) { p .dim .small { "Files: " (totals) } }
                }
                @if !files.is_empty() { (collapsible("Changed files", render_diff_lines(&files))) }
            }
        }
    }
}

/// Almost every site has links, so only hosts that it may load from ask for a check.
fn render_other_hosts(hosts: &SiteExternalHosts) -> Html {
    let lines = diff::warn_of_external_hosts(hosts);
    let only_mentions =
        matches!(hosts, SiteExternalHosts::Found(found) if found.loaded.total_count() == 0);
    html! {
        @if only_mentions {
            @for line in &lines { p .dim .small { (render_sentence(line)) } }
        } @else if !lines.is_empty() {
            (notice(StatusTone::Notice, WARNING_HEADING, html! { @for line in &lines { p { (render_sentence(line)) } } }))
        }
    }
}
