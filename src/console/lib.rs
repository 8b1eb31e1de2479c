//! The console: web pages that show a node, and the forms whose actions it performs.
//!
//! It knows only what the client returns, and sends no call itself.
//!
//! Pages are built only from what a [`Client`] returns, for `djdns open` and for the daemon's own HTTP address. They are whole
//! without scripts. Text is escaped where it is written: by `maud`, and by [`markup::render_untrusted_text`], which also takes away
//! characters that steer the text around them.
//!
//! All addresses are relative and lie in one folder, so that the console works below any path.
//!
//! Only the music player, live updates, the buttons that copy, and uploads need JavaScript. The console works in a narrow window, and
//! with the keyboard alone. It calls every page a club that the user belongs to, or has chosen to follow.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod absences;
mod applicants;
pub mod assets;
mod autostart;
mod charts;
mod dns;
pub mod form;
mod founding;
mod frame;
mod grants;
mod hierarchy;
mod history;
mod home;
pub mod hooks;
mod icon;
mod inbox;
pub mod invite;
mod joining;
mod lending;
mod machines;
pub mod markup;
mod membership;
pub mod message;
pub mod name_form;
mod name_notices;
mod notices;
mod own_machines;
mod page;
mod pages;
mod participants;
mod peers;
mod portal;
pub mod proposals;
mod reader_news;
mod recovery;
mod remedies;
mod repair;
mod requests;
pub mod response;
mod returning;
mod seats;
pub mod server;
mod setbacks;
mod successors;
mod this_machine;
pub mod ui;
mod undo;
mod uninstall;
mod welcome;
mod why;

use std::sync::Arc;

pub(crate) use autostart::NoticeSettingsState;
use djdns_api::report::PageSummary;
pub(crate) use djdns_base::util::people::DisplayNames;
use djdns_base::{
    features::FeatureList, id::Id, key::PublicKey, time::Timestamp, util::message::Message,
};
use djdns_client::{
    Client, ClientError, ErrorKind, Result,
    returning::unfinished::UnfinishedReturn,
    signing::{fetch_draft_unchecked, list_demo_keys},
};
pub(crate) use form::RefusedForm;
pub(crate) use joining::PendingJoin;
pub(crate) use markup::build_url;
pub use markup::{shell_quote_line, strip_root_dot};
use maud::{Html, html};
pub use this_machine::MachineDnsSetup;
use zeroize::{Zeroize, Zeroizing};

use self::frame::ViewFrame;

/// A key with which the user of the console signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnKey {
    pub name: String,
    pub public: PublicKey,
    /// The same as text, for forms and reports.
    pub key: String,
    /// Whether it needs a passphrase.
    pub locked: bool,
}

impl OwnKey {
    pub fn new(name: String, public: PublicKey, locked: bool) -> OwnKey {
        OwnKey { name, public, key: public.to_string(), locked }
    }
}

/// A visit to the console.
pub struct Console<'s> {
    /// At the daemon's own address, the client has no keys.
    pub client: &'s mut Client,
    pub people: &'s DisplayNames,
    /// The user's keys. `None`: the console only shows.
    pub keys: Option<&'s [OwnKey]>,
    /// Whether programs on this machine use djdns, if that is known.
    pub machine: Option<MachineDnsSetup>,
    /// The user's requests to join pages.
    pub joins: &'s [PendingJoin],
    /// The clubs to which the user has begun to return.
    pub returns: &'s [UnfinishedReturn],
    /// The notices that the user has dismissed.
    pub dismissed: &'s [Id],
    /// A key whose owner is to be reminded of its recovery code.
    pub key_without_copy: Option<String>,
    /// The settings for desktop and phone notices. `None`: the view does not offer them.
    pub autostart: Option<NoticeSettingsState>,
    /// The pages in which the settings of the user's machines wait for a passphrase to be merged.
    pub unmerged: &'s [djdns_page::name::Name],
    /// The outcome of the last action.
    pub report: Option<ActionReport>,
    /// When an invitation view last asked the daemon to enter the DHT. `None` makes the view ask now.
    pub dht_entered_at: Option<Timestamp>,
    /// The name of this machine in the browser's address, without the port.
    pub host: &'s str,
    pub now: Timestamp,
    /// The first failure of a part that the view is shown without.
    pub failure: Option<ClientError>,
}

/// The outcome of an action.
#[derive(Clone, Debug, Default)]
pub struct ActionReport {
    /// The equivalent command, as it is typed in a shell. Empty if the form was invalid.
    pub command: String,
    pub succeeded: bool,
    /// The result or the error.
    pub result: Message,
    pub notes: ActionNotes,
    /// The form, if it was refused.
    pub refused: Option<Arc<RefusedForm>>,
    /// The recovery code, if the action was to show it.
    pub recovery_code: Option<Zeroizing<String>>,
    /// The link with a pass, if the action was to make one.
    pub pass_link: Option<Zeroizing<String>>,
}

/// The notes of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActionNotes {
    /// Shown with the result.
    pub remarks: Vec<Message>,
    pub warnings: Vec<Message>,
    /// Folded away.
    pub details: Vec<Message>,
}

/// A page of the console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct HtmlPage {
    /// The HTTP status code.
    pub status: u16,
    pub html: String,
    /// Where its music and pictures come from, besides the console itself.
    pub media: Option<String>,
}

/// The fields of a form or of the query of an address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FormFields(Vec<(String, String)>);

/// A form may contain a passphrase.
impl Drop for FormFields {
    fn drop(&mut self) {
        for (_, value) in &mut self.0 {
            value.zeroize();
        }
    }
}

impl FormFields {
    /// Reads `application/x-www-form-urlencoded`.
    pub(crate) fn from_urlencoded(text: &[u8]) -> FormFields {
        FormFields(form_urlencoded::parse(text).into_owned().collect())
    }

    /// The first field of this name without blanks around it, or an empty text.
    pub fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.trim())
    }

    /// Every field of this name.
    pub fn get_all<'f>(&'f self, name: &'f str) -> impl Iterator<Item = &'f str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The fields whose names begin with a prefix, without that prefix.
    pub fn with_prefix(&self, prefix: &str) -> FormFields {
        let strip = |(name, value): &(String, String)| {
            Some((name.strip_prefix(prefix)?.to_owned(), value.clone()))
        };
        FormFields(self.0.iter().filter_map(strip).collect())
    }

    /// The first field of this name as it was typed.
    pub(crate) fn get_untrimmed(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }
}

/// The pages, by the last part of their path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConsoleRoute {
    Home,
    Found,
    Join,
    Joining,
    Namesake,
    Recover,
    Returning,
    Import,
    Fork,
    Key,
    Demonstration,
    Pages,
    Page,
    Dns,
    Why,
    Peers,
    Charts,
    Inbox,
    Undo,
    /// The [`FeatureView`] with this path.
    Feature(&'static str),
}

/// A view that a feature adds.
pub struct FeatureView {
    pub path: &'static str,
    pub navigation: NavigationPlacement,
    pub show: fn(&mut Console<'_>, &FormFields) -> Result<ConsoleView>,
}

/// The place of a [`FeatureView`] in the navigation.
#[derive(Clone, Copy)]
pub enum NavigationPlacement {
    /// An entry of its own, with this title and icon.
    Entry(&'static str, ui::Icon),
    /// It belongs to the entry of this route.
    Below(ConsoleRoute),
}

impl FeatureView {
    fn find_by_path(features: FeatureList, path: &str) -> Option<&'static FeatureView> {
        hooks::features(features)
            .filter_map(hooks::ConsoleFeature::view)
            .find(|view| view.path == path)
    }
}

impl ConsoleRoute {
    fn from_path(features: FeatureList, path: &str) -> Option<ConsoleRoute> {
        Some(match path {
            "" => ConsoleRoute::Home,
            "found" => ConsoleRoute::Found,
            "join" => ConsoleRoute::Join,
            "joining" => ConsoleRoute::Joining,
            "namesake" => ConsoleRoute::Namesake,
            "recover" => ConsoleRoute::Recover,
            "returning" => ConsoleRoute::Returning,
            "import" => ConsoleRoute::Import,
            "fork" => ConsoleRoute::Fork,
            "key" => ConsoleRoute::Key,
            "demonstration" => ConsoleRoute::Demonstration,
            "pages" => ConsoleRoute::Pages,
            "page" => ConsoleRoute::Page,
            "dns" => ConsoleRoute::Dns,
            "why" => ConsoleRoute::Why,
            "peers" => ConsoleRoute::Peers,
            "charts" => ConsoleRoute::Charts,
            "inbox" => ConsoleRoute::Inbox,
            "undo" => ConsoleRoute::Undo,
            _ => ConsoleRoute::Feature(FeatureView::find_by_path(features, path)?.path),
        })
    }
}

/// A part of the console: its title and its content.
pub struct ConsoleView {
    title: String,
    main: Html,
}

impl ConsoleView {
    pub fn new(title: impl Into<String>, main: Html) -> ConsoleView {
        ConsoleView { title: title.into(), main }
    }

    fn with_failure(self, failure: Option<ClientError>) -> ConsoleView {
        let Some(failure) = failure else { return self };

        let cause = message::render_message(&failure.message());
        let notice = ui::notice(markup::StatusTone::Bad, "A part of this view is missing", cause);
        ConsoleView { main: html! { (notice) (self.main) }, ..self }
    }
}

impl<'s> Console<'s> {
    /// A visit that only shows.
    pub fn read_only(
        client: &'s mut Client,
        people: &'s DisplayNames,
        host: &'s str,
        now: Timestamp,
    ) -> Console<'s> {
        Console {
            client,
            people,
            keys: None,
            machine: None,
            joins: &[],
            returns: &[],
            dismissed: &[],
            key_without_copy: None,
            autostart: None,
            unmerged: &[],
            report: None,
            dht_entered_at: None,
            host,
            now,
            failure: None,
        }
    }

    /// Loads a part of a view. After a failure the part is empty, and the view shows the failure.
    pub fn load_or_default<T: Default>(
        &mut self,
        read: impl FnOnce(&mut Client) -> Result<T>,
    ) -> T {
        read(self.client).unwrap_or_else(|error| {
            self.failure.get_or_insert(error);
            T::default()
        })
    }

    /// The page at a path without its folder. `None` if there is none.
    pub(crate) fn render_path(&mut self, path: &str, query: &FormFields) -> Option<HtmlPage> {
        let route = ConsoleRoute::from_path(self.client.feature_list(), path)?;
        let view = match route {
            ConsoleRoute::Home => home::view(self),
            ConsoleRoute::Found => Ok(founding::view(self)),
            ConsoleRoute::Join => Ok(joining::form_view(self, query)),
            ConsoleRoute::Joining => joining::steps_view(self, query),
            ConsoleRoute::Namesake => {
                returning::render_name_clash_view(self, query.get("id"), query.get("name"))
            }
            ConsoleRoute::Recover => Ok(returning::render_enter_code_view(self, query)),
            ConsoleRoute::Returning => returning::render_lost_machines_view(self, query),
            ConsoleRoute::Import => Ok(repair::import_view(self, query)),
            ConsoleRoute::Fork => repair::fork_view(self, query),
            ConsoleRoute::Key => Ok(recovery::key_view(self)),
            ConsoleRoute::Demonstration => welcome::demonstration_view(self),
            ConsoleRoute::Pages => pages::view(self, query),
            ConsoleRoute::Page => page::view(self, query),
            ConsoleRoute::Dns => dns::view(self, query),
            ConsoleRoute::Why => why::view(self, query),
            ConsoleRoute::Peers => peers::view(self),
            ConsoleRoute::Charts => charts::view(self),
            ConsoleRoute::Inbox => inbox::view(self, query),
            ConsoleRoute::Undo => undo::view(self, query),
            ConsoleRoute::Feature(path) => {
                (FeatureView::find_by_path(self.client.feature_list(), path)?.show)(self, query)
            }
        };
        Some(self.render_in_frame(route, view))
    }

    /// The page with a view, in the section of a route.
    fn render_in_frame(&mut self, route: ConsoleRoute, view: Result<ConsoleView>) -> HtmlPage {
        let waiting = inbox::count_waiting_items(self) + successors::count_waiting(self);
        let (status, view) = match view {
            Ok(view) => (200, view.with_failure(self.failure.take())),
            Err(error) => (
                http_status_for_error(error.kind()),
                render_error_view(&error, self.keys.is_some()),
            ),
        };
        let is_refused = self.report.as_ref().is_some_and(|report| !report.succeeded);
        // An error that stands at its field is not repeated above the view.
        self.report.take_if(|report| {
            report.notes == ActionNotes::default()
                && report.refused.as_ref().is_some_and(|form| form.is_error_shown())
        });
        // Every view allows the content server, because the browser keeps the policy of the first view that it loads.
        let media = self.find_media_server();
        let report = self.report.as_ref();
        let is_read_only = self.keys.is_none();
        let frame = ViewFrame {
            features: self.client.feature_list(),
            route: Some(route),
            report,
            is_refused,
            waiting,
            is_read_only,
            media: media.as_deref(),
        };
        let html = frame.render_document(&view).into_string();
        HtmlPage { status, html, media }
    }

    /// The page after an action that failed. The browser still has the form on the page before.
    pub(crate) fn render_refused_action(features: FeatureList, report: &ActionReport) -> HtmlPage {
        let main = html! {
            h1 { "That did not work" }
            p { "Go " strong { "back" } " in your browser to correct it." }
        };
        let view = ConsoleView::new("Failed", main);
        let frame =
            ViewFrame { features, report: Some(report), is_refused: true, ..ViewFrame::default() };
        HtmlPage { status: 400, html: frame.render_document(&view).into_string(), media: None }
    }

    /// The user's keys that are participants of a page.
    pub fn own_participant_keys(&mut self, page: &str) -> Vec<OwnKey> {
        let keys = self.keys.unwrap_or_default().iter().take(KEY_LOOKUPS_MAX).cloned();
        keys.filter(|own| {
            fetch_draft_unchecked(self.client, page, &own.public, Vec::new(), 0)
                .is_ok_and(|draft| draft.takes_part)
        })
        .collect()
    }

    /// [`Console::own_participant_keys`] of a page. Everyone has the keys of the demonstration.
    fn own_participant_keys_on(&mut self, page: &PageSummary) -> Vec<OwnKey> {
        let mut seats = self.own_participant_keys(&page.page_id.to_string());
        if page.demonstration && self.keys.is_some() {
            seats.extend(list_demo_keys().map(|(key, name)| OwnKey::new(name, key, false)));
        }
        seats
    }
}

/// The most keys of the user that are looked up (choice: each costs a request).
const KEY_LOOKUPS_MAX: usize = 8;

fn http_status_for_error(kind: ErrorKind) -> u16 {
    match kind {
        ErrorKind::NotFound => 404,
        ErrorKind::Unreachable => 503,
        ErrorKind::Refused | ErrorKind::InvalidInput | ErrorKind::Cancelled => 400,
    }
}

fn render_error_view(error: &ClientError, can_act: bool) -> ConsoleView {
    let failure = error.message();
    let buttons = remedies::render_safe_buttons(&failure, can_act);
    let main = html! {
        h1 { "That did not work" }
        (ui::notice(markup::StatusTone::Bad, "", message::render_with_buttons(&failure, buttons)))
        p { a .button .secondary href="./" { "Go to Home" } }
    };
    ConsoleView::new("Failed", main)
}
