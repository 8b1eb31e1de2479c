//! The versions of a site, each with its download.

use maud::{Markup, html};

use crate::{
    client::{ClientError, Result},
    console::{
        Console, FeatureView, Fields, Navigation, Route, View,
        markup::{Tone, clean, command, link, plain},
        ui::{self, Icon, icon},
    },
    page::name::Name,
};

pub(crate) const VIEW: FeatureView =
    FeatureView { path: "site", navigation: Navigation::Below(Route::Pages), show: view };

/// The path of a download. Its dot keeps the console's script from taking it for a view.
pub(crate) const DOWNLOAD: &str = "site.zip";

/// The link to the versions of a site.
pub(crate) fn versions_link(host: &str) -> Markup {
    html! {
        a .button .quiet .small href=(link(VIEW.path, &[("name", host)])) {
            (icon(Icon::Folder)) "Get the files" span .visually-hidden { " of " (clean(host)) }
        }
    }
}

fn view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let name = Name::parse(query.get("name")).map_err(ClientError::refused)?;
    let (host, versions) = (name.to_host(), console.client.kept_site_versions(&name)?);
    let title = format!("Files of {host}");
    let lead = html! { "A download is a ZIP archive. Double-click it to get the site's folder." };
    let main = html! {
        (ui::page_header(&title, lead, html! {}))
        @if versions.is_empty() {
            (ui::empty(Icon::Folder, "No version is kept", "This name has no site, or its site was removed long ago.", html! {}))
        } @else {
            ul .card .rows {
                @for version in &versions {
                    @let id = version.record.root;
                    @let facts = version.facts(&|key| console.people.name(key), console.now);
                    (ui::row(ui::tile(Icon::Folder, Tone::Dim), html! { (version.title()) }, plain(&facts), html! {
                        @if console.keys.is_some() {
                            a .button .secondary .small href=(link(DOWNLOAD, &[("name", &host), ("version", &id.to_string())])) {
                                "Download" span .visually-hidden { " version " (id.short()) }
                            }
                        }
                    }))
                }
            }
            @if console.keys.is_none() { p .dim { "This address is read-only. To download, open the console with " code { "djdns open" } "." } }
        }
        (command(&["site", "get", &host, "FOLDER"]))
    };
    Ok(View::new(title, main))
}
