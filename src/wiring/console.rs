//! The views, forms and downloads that features add to the console.

use maud::{Markup, html};

use crate::{
    api::{report::PageSummary, sentence::ChangeReview},
    client::Client,
    console::{
        Console, FeatureView, Machine, OwnKey,
        hooks::{NameButtons, ViewHooks},
        server::{
            hooks::{Download, ServerHooks},
            submission::{Parsed, Submission},
        },
    },
    features::{gateway, music, services, sites, system},
    hooks::Features,
    page::name::Name,
};

impl ViewHooks for Features {
    const VIEWS: &[FeatureView] =
        &[music::console::VIEW, sites::console::VIEW, gateway::console::passes::VIEW];
    const STYLES: &[&str] = &[music::console::STYLE];
    const SCRIPTS: &[&str] = &[music::console::SCRIPT];

    fn name_buttons(console: &mut Console<'_>) -> Box<dyn NameButtons> {
        Box::new(gateway::console::OpenButtons::new(console))
    }

    fn below_every_view() -> Markup {
        music::console::player::bar()
    }

    fn home_sections(
        console: &mut Console<'_>,
        clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> (Markup, Option<String>) {
        gateway::console::home_section(console, clubs)
    }

    fn club_buttons(club: &PageSummary, seats: &[OwnKey]) -> Markup {
        gateway::console::add_site(club, seats)
    }

    fn explain(console: &mut Console<'_>, name: &Name) -> (Option<Markup>, Markup) {
        match console.load(|client| client.find_web_target(name)) {
            Some(web) => (Some(gateway::console::web_card(console, name, &web)), html! {}),
            None => (None, sites::console::kept_versions(console, name)),
        }
    }

    fn proposal_parts(review: &ChangeReview, media: Option<&str>) -> Markup {
        html! {
            (music::console::proposed_albums(&review.albums, media))
            (sites::console::proposed(review))
        }
    }

    fn media_server(console: &mut Console<'_>) -> Option<String> {
        console.media()
    }
}

impl ServerHooks for Features {
    const DOWNLOADS: &[(&str, Download)] =
        &[(sites::console::DOWNLOAD, sites::console::server::download)];

    const ACTIONS: &[fn(&mut Submission<'_>) -> Parsed] = &[
        music::console::server::parse,
        sites::console::server::parse,
        services::console::parse,
        gateway::console::server::parse,
    ];

    fn this_machine(client: &mut Client) -> Option<Machine> {
        system::console::machine(client)
    }

    fn stop_sharing(client: &mut Client, name: &Name) -> bool {
        services::console::stop_sharing(client, name)
    }
}
