//! The views, forms and downloads that features add to the console.

use maud::{Markup, html};

use crate::{
    api::{report::PageSummary, sentence::Review},
    client::Client,
    console::{
        Console, FeatureView, Machine, OwnKey,
        hooks::{NameButtons, ViewHooks},
        server::{
            hooks::{Download, ServerHooks},
            submission::{Parsed, Submission},
        },
    },
    features::{gateway, music, sites, system},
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
        match console.load(|client| client.web_of(name)) {
            Some(web) => (Some(gateway::console::web_card(console, name, &web)), html! {}),
            None => (None, sites::console::kept_versions(console, name)),
        }
    }

    fn proposal_parts(review: &Review, media: Option<&str>) -> Markup {
        html! {
            (music::console::proposed_albums(&review.albums, media))
            (sites::console::proposed(review))
        }
    }
}

impl ServerHooks for Features {
    const DOWNLOADS: &[(&str, Download)] =
        &[(sites::console::DOWNLOAD, sites::console::server::download)];

    fn parse_action(form: &mut Submission<'_>) -> Parsed {
        gateway::console::server::parse(form)
    }

    fn this_machine(client: &mut Client) -> Option<Machine> {
        system::console::machine(client)
    }
}
