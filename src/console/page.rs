//! One page: its heading, its tabs, and the views that change its names.

mod editor;
mod links;
mod next_steps;
mod settings;
mod table;
pub(crate) mod upload;

use djdns_api::{
    excerpt::{ExcerptQuery, ExcerptSubject, PageExcerpt},
    report::PageReport,
    text::{display_domain_ascii, spelling::to_unicode_name},
};
use djdns_base::util::people::DisplayWithNames;
use djdns_client::{ClientError, Result, propose::plan::is_claimed_page};
use djdns_page::name::{Name, Owner};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields, OwnKey,
    form::FormState,
    founding, history, invite,
    markup::{StatusTone, build_url, format_count, render_sentence, sanitize},
    pages, participants,
    proposals::{self, hidden_field},
    ui::{self, Icon, icon},
};

/// The most names that are shown (choice: a few screens).
const NAMES_SHOWN: usize = 50;
/// The most participants that are shown. The notice of a founding needs the whole roster.
const PARTICIPANTS_SHOWN: usize = founding::PARTICIPANTS_MAX;

/// The values of `show` for the views without the table of names.
const VIEWS_WITHOUT_NAME_TABLE: [&str; 8] =
    ["people", "history", "invite", "settings", "add", "name", "site", "music"];

/// The page that is shown, and the user's part in it.
struct DisplayedPage {
    info: PageReport,
    /// The id and the name as text, for forms and links.
    id: String,
    title: String,
    /// The user's keys that are participants.
    seats: Vec<OwnKey>,
    /// The keys that sign changes: the seats, or else the user's keys, which can only request.
    signers: Vec<OwnKey>,
    /// Whether the name key of this machine signs changes instead.
    is_claimed: bool,
    /// The club that links this page. It is looked up only for the form of a new name.
    club_above: Option<Name>,
}

impl DisplayedPage {
    fn id(&self) -> &str {
        &self.id
    }

    fn title(&self) -> &str {
        &self.title
    }

    fn page_kind_noun(&self) -> &'static str {
        if self.is_claimed { "name" } else { pages::page_kind_noun(&self.info.summary) }
    }

    /// The address of one of the page's views.
    fn view_url(&self, show: &str) -> String {
        build_url("page", &[("id", self.id()), ("show", show)])
    }

    /// Whether the user changes names without a request.
    fn can_propose(&self) -> bool {
        self.is_claimed || !self.seats.is_empty()
    }

    /// The verb on the user's buttons.
    fn button_verb(&self) -> &'static str {
        if self.can_propose() { "Propose" } else { "Request" }
    }

    /// The fields that every form about this page has.
    fn render_common_fields(&self, form: &FormState) -> Html {
        html! { (form.render_form_name_field()) (hidden_field("page", self.id())) (form.render_signing_fields(&self.signers)) }
    }

    /// The heading of a view that changes the page.
    fn render_subheading(&self, title: &str, lead: &str) -> Html {
        html! {
            (ui::back_link(&self.view_url(""), &to_unicode_name(self.title())))
            (ui::page_header(title, html! { (sanitize(lead)) }, html! {}))
        }
    }

    /// The ending of a name in this page, such as `.ourclub`.
    fn domain_suffix(&self) -> String {
        if self.info.summary.name.is_root() {
            String::new()
        } else {
            format!(".{}", to_unicode_name(self.title()))
        }
    }
}

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let show = query.get("show");
    let after = Owner::parse(query.get("after"), &Name::root()).ok();
    let of = ExcerptQuery {
        page: query.get("id").to_owned(),
        find: query.get("find").to_owned(),
        after: after.filter(|_| !query.get("after").is_empty()),
        hides_owner_records: true,
        names: if VIEWS_WITHOUT_NAME_TABLE.contains(&show) { 0 } else { NAMES_SHOWN },
        participants: PARTICIPANTS_SHOWN,
        subject: ExcerptSubject::Overview,
    };
    let excerpt = console.client.fetch_page_excerpt(of)?;
    let PageExcerpt { page, names, more, sealed_by, sealed_by_count, .. } = *excerpt;
    let info = page.ok_or(ClientError::UnexpectedResponse)?;
    let id = info.summary.page_id.to_string();
    let title = display_domain_ascii(&info.summary.name);
    let seats = console.own_participant_keys_on(&info.summary);
    let signers =
        if seats.is_empty() { console.keys.unwrap_or_default().to_vec() } else { seats.clone() };
    let is_claimed =
        seats.is_empty() && console.keys.is_some() && is_claimed_page(console.client, &id);
    let above =
        (show == "add").then(|| links::find_page_above(console, &info.summary.name)).flatten();
    let club_above =
        above.filter(|above| above.linked == Some(info.summary.page_id)).map(|above| above.name);
    let page = DisplayedPage { info, id, title, seats, signers, is_claimed, club_above };
    let info = &page.info;
    let summary = &page.info.summary;
    let seats = &page.seats;
    let content = match show {
        "add" => return Ok(editor::render_add_name_view(console, &page, query)),
        "name" => return editor::render_edit_name_view(console, &page, query),
        "site" => return Ok(upload::site_view(console, &page, query)),
        "music" => return Ok(upload::music_view(console, &page)),
        "people" => html! {
            (super::grants::render_grants(console, info, seats, query.get("holder"))?)
            (participants::render_member_list(console, info, seats))
        },
        "history" => html! {
            (super::successors::history_link(console, page.id()))
            (history::render_history_section(console, summary, seats, query)?)
        },
        "settings" => html! {
            (settings::render_settings_section(console, &page, &sealed_by, sealed_by_count))
            (super::successors::render_settings_section(console, info, seats))
        },
        "invite" => html! {
            @if !info.has_host() {
                (ui::notice(StatusTone::Notice, "Requests to join cannot arrive yet", html! {
                    p { "A member has to choose a machine for this " (page.page_kind_noun()) " first." }
                }))
                (next_steps::host_form(info, seats))
            }
            (invite::render_invite_section(console, summary)?)
        },
        _ => html! {
            (founding::dismissible_notice(console, info))
            @if !page.is_claimed { (next_steps::render_missing_steps(info, console, seats)) }
            (table::render_name_table(console, &page, &names, more, query))
            @if query.get("find").is_empty() && query.get("after").is_empty() {
                (proposals::render_open_proposals(console, summary, seats)?)
            }
        },
    };
    Ok(ConsoleView::new(
        sanitize(&to_unicode_name(page.title())),
        html! { (render_page_header(console, &page, show)) (content) },
    ))
}

fn render_page_header(console: &Console<'_>, page: &DisplayedPage, show: &str) -> Html {
    let summary = &page.info.summary;
    let lead = html! {
        @if summary.demonstration { "A demonstration that anyone can change. " }
        (format_count(summary.participants, "member")) " decide" @if summary.participants == 1 { "s" }
        " on these names."
    };
    let actions = html! {
        @if console.keys.is_some() {
            a .button .adds href=(page.view_url("add")) { (icon(Icon::Plus)) "Add a name" }
        }
        @if page.can_propose() {
            a .button .secondary .adds href=(page.view_url("site")) { (icon(Icon::Globe)) "Add a site" }
            a .button .secondary .adds href=(page.view_url("music")) { (icon(Icon::Music)) "Add music" }
        }
    };
    let show = if VIEWS_WITHOUT_NAME_TABLE.contains(&show) { show } else { "" };
    // On a phone, these buttons would push the invitation off the first screen.
    let (lead, actions) = if show == "invite" { (html! {}, html! {}) } else { (lead, actions) };
    let tabs = [
        ("", "Names", true),
        ("people", "People", true),
        ("history", "History", true),
        ("invite", "Invite", !summary.demonstration),
        ("settings", "Settings", true),
    ];
    let tabs = tabs.into_iter().filter(|(.., exists)| *exists);
    let tabs: Vec<_> = tabs.map(|(tab, text, _)| (page.view_url(tab), text, tab == show)).collect();
    let notice = |title: &str, details: &str| {
        let details = ui::collapsible("Details", html! { p { (render_sentence(details)) } });
        console.render_dismissible(
            &format!("{title} {}", page.id()),
            ui::notice(StatusTone::Dim, title, details),
        )
    };
    html! {
        (ui::page_header(&to_unicode_name(page.title()), lead, actions))
        (ui::tabs(&to_unicode_name(page.title()), &tabs))
        @if !page.info.is_fresh { (notice("This machine may not have the newest changes", &page.info.freshness.to_string_with_names(console.people))) }
        @if let Some((state, details)) = pages::describe_copy_state(summary) { (notice(state, &details)) }
    }
}
