//! The versions of a site, each with its preview, its download, and the button that restores it.

pub(crate) mod server;

use djdns_api::{
    change::{DiffLine, FileChanges, SiteChange, SiteExternalHosts},
    sentence::ChangeReview,
    text::{change::diff, display_domain},
};
use djdns_base::id::Id;
use djdns_client::{ClientError, Result};
use djdns_console::{
    Console, ConsoleRoute, ConsoleView, FeatureView, FormFields, NavigationPlacement, OwnKey,
    markup::{
        StatusTone, build_url, render_domain_name, render_sentence, render_untrusted_text, sanitize,
    },
    message::render_message,
    proposals::{
        contents::{WARNING_HEADING, render_diff_lines},
        hidden_field,
    },
    ui,
    ui::{Icon, collapsible, equivalent_command, icon, notice},
};
use djdns_page::name::Name;
use maud::{Html, html};

use crate::{
    api::{SiteVersion, VersionState},
    client::{
        get::{available_site_versions, list_site_previews, require_site_versions},
        locate_site,
    },
};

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
            (icon(Icon::Folder)) "Versions" span .visually-hidden { " of " (sanitize(&display_domain(host))) }
        }
    }
}

fn render_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let name = Name::parse(query.get("name")).map_err(ClientError::refused)?;
    let versions = available_site_versions(console.client, &name)?;
    let place = locate_site(console.client, &name)?;
    let seats = console.own_participant_keys(&place.page.to_string());
    let site = SiteVersions {
        host: name.to_host(),
        // A removed version may have a file that was published by mistake.
        previews: if console.keys.is_some() {
            console.load_or_default(|client| list_site_previews(client, &name))
        } else {
            Vec::new()
        },
        signers: (!seats.is_empty() || place.is_claimed && console.keys.is_some()).then_some(seats),
    };

    let title = format!("Versions of {}", display_domain(&name));
    let lead = html! { "A download is a ZIP archive. Double-click it to get the site's folder." };
    let main = html! {
        (ui::page_header(&title, lead, html! {}))
        @if versions.is_empty() {
            (ui::empty_state(Icon::Folder, "No version is kept", "This name has no site, or its site was removed long ago.", html! {}))
        } @else {
            ul .card .rows { @for version in &versions { (site.render_row(console, version)) } }
            @if console.keys.is_none() {
                p .dim { "This address is read-only. To download, open the console with " code { "djdns open" } "." }
            }
        }
        (equivalent_command(&["site", "get", &site.host, "FOLDER"]))
    };
    Ok(ConsoleView::new(title, main))
}

/// What the rows of one site share.
struct SiteVersions {
    host: String,
    previews: Vec<(Id, String)>,
    /// The keys that can restore a version. A claimed name needs none. `None` if the user cannot restore.
    signers: Option<Vec<OwnKey>>,
}

impl SiteVersions {
    fn render_row(&self, console: &Console<'_>, version: &SiteVersion) -> Html {
        let id = version.record.root;
        let which = html! { span .visually-hidden { " version " (id.short()) } };
        let is_past = matches!(version.state, VersionState::Previous | VersionState::NeverServed);
        let form = console.form_state(&format!("restore-{id}"));
        let buttons = html! {
            @if let Some((_, url)) = self.previews.iter().find(|(previewed, _)| *previewed == id) {
                a .button .quiet .small href=(url) target="_blank" rel="noopener noreferrer" { (icon(Icon::Open)) "Preview" (which) }
            }
            @if console.keys.is_some() {
                a .button .secondary .small href=(build_url(DOWNLOAD_PATH, &[("name", &self.host), ("version", &id.to_string())])) { "Download" (which) }
            }
            @if let Some(signers) = self.signers.as_ref().filter(|_| is_past) {
                form .cluster method="post" action="do" {
                    (form.render_form_name_field())
                    (hidden_field("name", &self.host))
                    (hidden_field("version", &id))
                    (form.render_signing_fields(signers))
                    button .secondary .small name="act" value="restore-site" { (icon(Icon::Undo)) "Restore" (which) }
                }
            }
        };
        let facts = render_untrusted_text(&version.format_summary(console.people, console.now));
        ui::row(
            ui::icon_tile(Icon::Folder, StatusTone::Dim),
            html! { (version.state_label()) },
            facts,
            buttons,
        )
    }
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
                            (icon(Icon::Open)) span { "Preview " (render_domain_name(name)) }
                        }
                    }
                }
                @for (changes, hosts) in sites {
                    @if let Some(warning) = diff::explain_missing_file_list(changes) { (notice(StatusTone::Notice, WARNING_HEADING, render_message(&warning))) }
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
