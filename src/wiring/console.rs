//! The views, forms and downloads that features add to the console.

use djdns_page::name::Name;
use maud::{Html, html};

use crate::{
    api::{report::PageSummary, sentence::ChangeReview},
    client::Client,
    console::{
        Console, FeatureView, MachineDnsSetup, OwnKey,
        hooks::{NameButtons, ViewHooks},
        server::{
            hooks::{DownloadHandler, ServerHooks},
            submission::{FormParseResult, FormSubmission},
        },
    },
    features::{gateway, music, services, sites, system},
    hooks::Features,
};

impl ViewHooks for Features {
    const VIEWS: &[FeatureView] =
        &[music::console::VIEW, sites::console::VIEW, gateway::console::passes::VIEW];
    const STYLES: &[&str] = &[music::console::STYLE];
    const SCRIPTS: &[&str] = &[music::console::SCRIPT];

    fn name_buttons(console: &mut Console<'_>) -> Box<dyn NameButtons> {
        Box::new(gateway::console::OpenSiteButtons::new(console))
    }

    fn render_persistent_footer() -> Html {
        music::console::player::render_player_bar()
    }

    fn home_sections(
        console: &mut Console<'_>,
        clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> (Html, Option<String>) {
        gateway::console::render_home_section(console, clubs)
    }

    fn club_buttons(club: &PageSummary, seats: &[OwnKey]) -> Html {
        gateway::console::render_add_site_button(club, seats)
    }

    fn render_name_explanation(console: &mut Console<'_>, name: &Name) -> (Option<Html>, Html) {
        match console.load_or_default(|client| client.find_web_target(name)) {
            Some(web) => {
                (Some(gateway::console::render_web_status_card(console, name, &web)), html! {})
            }
            None => (None, sites::console::render_old_versions_notice(console, name)),
        }
    }

    fn render_proposal_extras(review: &ChangeReview, media: Option<&str>) -> Html {
        html! {
            (music::console::render_proposed_albums(&review.albums, media))
            (sites::console::render_proposed_sites(review))
        }
    }

    fn media_server_url(console: &mut Console<'_>) -> Option<String> {
        console.content_server_url()
    }
}

impl ServerHooks for Features {
    const DOWNLOADS: &[(&str, DownloadHandler)] =
        &[(sites::console::DOWNLOAD_PATH, sites::console::server::serve_zip_download)];

    const ACTIONS: &[fn(&mut FormSubmission<'_>) -> FormParseResult] = &[
        music::console::server::parse_add_music_form,
        sites::console::server::parse_publish_form,
        services::console::parse_share_form,
        gateway::console::server::parse_pass_form,
    ];

    fn machine_dns_setup(client: &mut Client) -> Option<MachineDnsSetup> {
        system::console::inspect_machine(client)
    }

    fn stop_sharing(client: &mut Client, name: &Name) -> bool {
        services::console::stop_sharing(client, name)
    }
}
