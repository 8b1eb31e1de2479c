//! The list of services, with the forms that stop one of this machine's services and share it again.

pub(crate) mod server;

use djdns_api::{
    features::services::share::Share,
    text::{display_domain, record_kinds::RecordFormKind},
    trace::{MachineState, ServiceMachine},
};
use djdns_base::id::Id;
use djdns_client::Result;
use djdns_console::{
    Console, ConsoleRoute, ConsoleView, FeatureView, FormFields, NavigationPlacement,
    form::TextInput,
    markup::{StatusTone, badge, build_url, render_domain_name, render_untrusted_text},
    proposals::hidden_field,
    ui::{self, Icon, equivalent_command},
};
use djdns_page::name::Name;
use maud::{Html, html};

use crate::client::{SharedService, find_club_above, list_named_services, shared_services};

pub(crate) const VIEW: FeatureView = FeatureView {
    path: "services",
    navigation: NavigationPlacement::Below(ConsoleRoute::Home),
    show: render_view,
};

pub fn render_view_link() -> Html {
    html! { a href=(VIEW.path) { "All services" } }
}

/// A service that a page names, that this machine shares, or both.
struct ServiceRow<'s> {
    name: &'s Name,
    page: Id,
    /// The machine to which the name leads. `None` while the name waits for votes.
    machine: Option<&'s ServiceMachine>,
    own: Option<&'s SharedService>,
}

fn render_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let named = list_named_services(console.client)?;
    // Any program can read the daemon's own console, and the ports and addresses are the user's business.
    let shared = if console.keys.is_some() { shared_services(console.client)? } else { Vec::new() };

    let unnamed = shared.iter().filter(|own| named.iter().all(|service| service.name != own.name));
    let mut rows: Vec<ServiceRow<'_>> = unnamed
        .map(|own| ServiceRow { name: &own.name, page: own.page, machine: None, own: Some(own) })
        .collect();
    for service in &named {
        let own = shared.iter().find(|own| own.name == service.name);
        rows.push(ServiceRow {
            name: &service.name,
            page: service.page,
            machine: Some(&service.machine),
            own,
        });
    }

    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Services", html! { "Apps that run on a member's machine, and open under a name of the club." }, html! {}))
        @if rows.is_empty() {
            (ui::empty_state(Icon::Service, "No services yet", "To share an app, add a name to a club, and choose “Service”.", html! {
                a .button .secondary href="pages" { "Show the clubs" }
            }))
        } @else {
            ul .card .rows { @for row in &rows { (row.render(console, query)) } }
        }
        (equivalent_command(&["share", "list"]))
    };
    Ok(ConsoleView::new("Services", main))
}

impl ServiceRow<'_> {
    fn render(&self, console: &mut Console<'_>, query: &FormFields) -> Html {
        let is_here =
            self.machine.is_none_or(|machine| matches!(machine.state, MachineState::Here { .. }));
        let (tone, state) = match self
            .machine
            .map(|machine| (machine.short_trouble(), machine.state))
        {
            None => (StatusTone::Dim, "its name is not in use yet".to_owned()),
            Some((Some(trouble), _)) => (StatusTone::Notice, trouble),
            Some((None, MachineState::Unknown)) => {
                (StatusTone::Dim, "not seen from this machine".to_owned())
            }
            Some((None, MachineState::On)) => (StatusTone::Good, "its machine is on".to_owned()),
            Some((None, _)) => (StatusTone::Good, "running".to_owned()),
        };
        let place = self
            .machine
            .filter(|_| !is_here)
            .map_or("This machine".to_owned(), ServiceMachine::title);
        let details = html! {
            p {
                (render_untrusted_text(&place))
                @if let Some(own) = self.own {
                    @if !is_here { ". This machine also shares it from " } @else { ", " }
                    (render_untrusted_text(&own.share().describe_port_or_url())) ". "
                    (render_untrusted_text(&describe_audience(console, own.share())))
                }
            }
            @if console.keys.is_some() && is_here && self.own.is_none_or(|own| own.share().proxy.is_none()) { (self.render_port_form(console, query)) }
        };
        let owner = console
            .client
            .page_name(&self.page.to_string())
            .ok()
            .and_then(|page| self.name.relative_to(&page).ok());
        let (page, owner) = (self.page.to_string(), owner.unwrap_or_default().to_string());
        let can_move =
            !is_here && tone != StatusTone::Good && !console.own_participant_keys(&page).is_empty();
        let end = html! {
            (badge(tone, &state))
            @if can_move {
                a .button .secondary .small href=(build_url("page", &[("id", &page), ("show", "add"), ("kind", RecordFormKind::Service.as_str()), ("name", &owner)])) {
                    "Share it from here" span .visually-hidden { " " (render_domain_name(self.name)) }
                }
            }
            @if self.own.is_some() {
                @let form = console.form_state(&format!("unshare-{}", self.name));
                // Only a name that is not in use yet has a proposal to take back.
                @let seats = if self.machine.is_none() { console.own_participant_keys(&self.page.to_string()) } else { Vec::new() };
                form .cluster method="post" action="do" {
                    (form.render_form_name_field())
                    (hidden_field("name", self.name))
                    (form.render_signing_fields(&seats))
                    button .secondary .small name="act" value="unshare" { "Stop sharing" span .visually-hidden { " " (render_domain_name(self.name)) } }
                }
            }
        };
        let editor = build_url("page", &[("id", &page), ("show", "name"), ("name", &owner)]);
        ui::row(
            ui::icon_tile(Icon::Service, tone),
            html! { a href=(editor) { (render_domain_name(self.name)) } },
            details,
            end,
        )
    }

    /// The form that shares a stopped service again, or changes the port and the audience of a running service.
    fn render_port_form(&self, console: &mut Console<'_>, query: &FormFields) -> Html {
        let form = console.form_state(&format!("share-{}", self.name));
        // The action that stops a service passes its options on, because this machine forgets them.
        let is_just_stopped = self.own.is_none() && query.get("stopped") == self.name.to_string();
        let (port, admits_club) = match self.own.map(SharedService::share) {
            _ if form.is_refused() => (String::new(), form.has_value("club", "on")),
            Some(share) => (share.port.to_string(), share.club.is_some()),
            None if is_just_stopped => (query.get("port").to_owned(), query.get("club") == "on"),
            None => (String::new(), false),
        };
        let club = find_club_above(console.client, self.name)
            .and_then(|club| console.client.page_name(&club.to_string()));
        html! {
            details .fold open[form.is_refused() || is_just_stopped] {
                summary { @if self.own.is_some() { "Change" } @else { "Share it again" } span .visually-hidden { " " (render_domain_name(self.name)) } }
                form .stack method="post" action="do" {
                    (form.render_form_name_field())
                    (hidden_field("name", self.name))
                    (form.render_text_input(TextInput::new("port", "Port").with_value(&port)))
                    @if let Ok(club) = club {
                        label .check {
                            input type="checkbox" name="club" checked[admits_club];
                            span { "Also let the members of " (render_domain_name(club)) " open it" }
                        }
                    }
                    div .buttons { button .small name="act" value="share" { "Share this port" } }
                }
            }
        }
    }
}

/// Who can open a service, as a sentence.
fn describe_audience(console: &mut Console<'_>, share: &Share) -> String {
    if share.is_public {
        return "Anyone who has the name can open it.".to_owned();
    }

    let mut clubs = Vec::new();
    for page in share.admitted_pages().map(|page| page.to_string()) {
        if !djdns_client::propose::plan::is_claimed_page(console.client, &page) {
            clubs.extend(console.client.page_name(&page).map(display_domain));
        }
    }
    if clubs.is_empty() {
        "Only this machine can open it.".to_owned()
    } else {
        format!("The members of {} can open it.", clubs.join(" and "))
    }
}
