//! The console: web pages that show a node, and forms whose actions `server` performs.
//!
//! Pages are built only from what a [`Client`] returns, for `djdns open` and for the daemon's own HTTP address. They are whole
//! without scripts. Text is escaped where it is written: by `maud`, and by [`markup::plain`], which also takes away
//! characters that steer the text around them.
//!
//! All addresses are relative and lie in one folder, so that the console works below any path.

mod absences;
mod applicants;
pub(crate) mod assets;
mod autostart;
mod charts;
pub(crate) mod form;
mod founding;
mod frame;
mod grants;
mod hierarchy;
mod history;
mod home;
pub(crate) mod hooks;
mod icon;
mod inbox;
pub(crate) mod invite;
mod joining;
mod lending;
mod machines;
pub(crate) mod markup;
mod membership;
mod name_notices;
mod notices;
mod own_machines;
mod page;
mod pages;
mod participants;
mod peers;
mod portal;
pub(crate) mod proposals;
mod reader_news;
pub(crate) mod recovery;
mod requests;
pub(crate) mod response;
mod seats;
pub(crate) mod server;
mod setbacks;
mod successors;
mod this_machine;
pub(crate) mod ui;
mod undo;
pub(crate) mod uninstall;
mod welcome;
mod why;

pub(crate) use autostart::NoticeState;
pub(crate) use form::RefusedForm;
pub(crate) use joining::PendingJoin;
pub(crate) use markup::{bare, link, abbreviate_id, typed_line};
pub(crate) use this_machine::Machine;

pub(crate) use crate::text::people::DisplayNames;

use std::sync::Arc;

use maud::{Markup, html};
use zeroize::{Zeroize, Zeroizing};

use self::{frame::Frame, hooks::ViewHooks};
use crate::{
    api::report::PageSummary,
    client::{Client, ClientError, ErrorKind, Result, signing::fetch_draft_unchecked},
    demo,
    hooks::Features,
    id::Id,
    key::PublicKey,
    time::Timestamp,
};

/// A key with which the user of the console signs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnKey {
    pub name: String,
    pub public: PublicKey,
    /// The same as text, for forms and reports.
    pub key: String,
    /// Whether it needs a passphrase.
    pub locked: bool,
}

impl OwnKey {
    pub(crate) fn new(name: String, public: PublicKey, locked: bool) -> OwnKey {
        OwnKey { name, public, key: public.to_string(), locked }
    }
}

/// A visit to the console.
pub(crate) struct Console<'s> {
    /// At the daemon's own address, the client has no keys.
    pub client: &'s mut Client,
    pub people: &'s DisplayNames,
    /// The user's keys. `None`: the console only shows.
    pub keys: Option<&'s [OwnKey]>,
    /// Whether programs on this machine use djdns, if that is known.
    pub machine: Option<Machine>,
    /// The user's requests to join pages.
    pub joins: &'s [PendingJoin],
    /// The notices that the user has dismissed.
    pub dismissed: &'s [Id],
    /// A key whose owner is to be reminded of its recovery code.
    pub key_without_copy: Option<String>,
    /// The settings for desktop and phone notices. `None`: the view does not offer them.
    pub autostart: Option<NoticeState>,
    /// The pages in which the settings of the user's machines wait for a passphrase to be merged.
    pub unmerged: &'s [crate::page::name::Name],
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
pub(crate) struct ActionReport {
    /// The equivalent command, as it is typed in a shell. Empty if the form was invalid.
    pub command: String,
    pub succeeded: bool,
    /// The result or the error, in lines.
    pub result: String,
    pub notes: Notes,
    /// The form, if it was refused.
    pub refused: Option<Arc<RefusedForm>>,
    /// The recovery code, if the action was to show it.
    pub recovery_code: Option<Zeroizing<String>>,
    /// The link with a pass, if the action was to make one.
    pub pass_link: Option<Zeroizing<String>>,
}

/// The notes of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Notes {
    /// Shown with the result. A remark may have several lines.
    pub remarks: Vec<String>,
    pub warnings: Vec<String>,
    /// Folded away.
    pub details: Vec<String>,
}

/// A page of the console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Page {
    /// The HTTP status code.
    pub status: u16,
    pub html: String,
    /// Where its music and pictures come from, besides the console itself.
    pub media: Option<String>,
}

/// The fields of a form or of the query of an address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Fields(Vec<(String, String)>);

/// A form may contain a passphrase.
impl Drop for Fields {
    fn drop(&mut self) {
        for (_, value) in &mut self.0 {
            value.zeroize();
        }
    }
}

impl Fields {
    /// Reads `application/x-www-form-urlencoded`.
    pub(crate) fn read(text: &[u8]) -> Fields {
        Fields(form_urlencoded::parse(text).into_owned().collect())
    }

    /// The first field of this name without blanks around it, or an empty text.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value.trim())
    }

    /// Every field of this name.
    pub(crate) fn all<'f>(&'f self, name: &'f str) -> impl Iterator<Item = &'f str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// The first field of this name as it was typed.
    pub(crate) fn exact(&self, name: &str) -> &str {
        self.0.iter().find(|(known, _)| known == name).map_or("", |(_, value)| value)
    }
}

/// The pages, by the last part of their path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Route {
    Home,
    Found,
    Join,
    Joining,
    Namesake,
    Recover,
    Returning,
    Key,
    Demonstration,
    Pages,
    Page,
    Why,
    Peers,
    Charts,
    Inbox,
    Undo,
    /// The [`FeatureView`] with this path.
    Feature(&'static str),
}

/// A view that a feature adds.
pub(crate) struct FeatureView {
    pub path: &'static str,
    pub navigation: Navigation,
    pub show: fn(&mut Console<'_>, &Fields) -> Result<View>,
}

/// The place of a [`FeatureView`] in the navigation.
#[derive(Clone, Copy)]
pub(crate) enum Navigation {
    /// An entry of its own, with this title and icon.
    Entry(&'static str, ui::Icon),
    /// It belongs to the entry of this route.
    Below(Route),
}

impl FeatureView {
    fn at(path: &str) -> Option<&'static FeatureView> {
        Features::VIEWS.iter().find(|view| view.path == path)
    }
}

impl Route {
    fn of(path: &str) -> Option<Route> {
        Some(match path {
            "" => Route::Home,
            "found" => Route::Found,
            "join" => Route::Join,
            "joining" => Route::Joining,
            "namesake" => Route::Namesake,
            "recover" => Route::Recover,
            "returning" => Route::Returning,
            "key" => Route::Key,
            "demonstration" => Route::Demonstration,
            "pages" => Route::Pages,
            "page" => Route::Page,
            "why" => Route::Why,
            "peers" => Route::Peers,
            "charts" => Route::Charts,
            "inbox" => Route::Inbox,
            "undo" => Route::Undo,
            _ => Route::Feature(FeatureView::at(path)?.path),
        })
    }
}

/// A part of the console: its title and its content.
pub(crate) struct View {
    title: String,
    main: Markup,
}

impl View {
    pub(crate) fn new(title: impl Into<String>, main: Markup) -> View {
        View { title: title.into(), main }
    }

    fn with_failure(self, failure: Option<ClientError>) -> View {
        let Some(failure) = failure else { return self };

        let cause = html! { p { (markup::plain(&failure.to_string())) } };
        let notice = ui::notice(markup::Tone::Bad, "A part of this view is missing", cause);
        View { main: html! { (notice) (self.main) }, ..self }
    }
}

impl<'s> Console<'s> {
    /// A visit that only shows.
    pub(crate) fn read_only(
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
    pub(crate) fn load<T: Default>(&mut self, read: impl FnOnce(&mut Client) -> Result<T>) -> T {
        read(self.client).unwrap_or_else(|error| {
            self.failure.get_or_insert(error);
            T::default()
        })
    }

    /// The page at a path without its folder. `None` if there is none.
    pub(crate) fn show(&mut self, path: &str, query: &Fields) -> Option<Page> {
        let route = Route::of(path)?;
        let view = match route {
            Route::Home => home::view(self),
            Route::Found => Ok(founding::view(self)),
            Route::Join => Ok(joining::form_view(self, query)),
            Route::Joining => joining::steps_view(self, query),
            Route::Namesake => recovery::namesake_view(self, query.get("id"), query.get("name")),
            Route::Recover => Ok(recovery::code_view(self, query)),
            Route::Returning => recovery::machines_view(self, query),
            Route::Key => Ok(recovery::key_view(self)),
            Route::Demonstration => welcome::demonstration_view(self),
            Route::Pages => pages::view(self, query),
            Route::Page => page::view(self, query),
            Route::Why => why::view(self, query),
            Route::Peers => peers::view(self),
            Route::Charts => charts::view(self),
            Route::Inbox => inbox::view(self, query),
            Route::Undo => undo::view(self, query),
            Route::Feature(path) => (FeatureView::at(path)?.show)(self, query),
        };
        Some(self.framed(route, view))
    }

    /// The page with a view, in the section of a route.
    fn framed(&mut self, route: Route, view: Result<View>) -> Page {
        let waiting = inbox::waiting(self) + successors::count_waiting(self);
        let (status, view) = match view {
            Ok(view) => (200, view.with_failure(self.failure.take())),
            Err(error) => (status(error.kind()), failed(&error)),
        };
        let is_refused = self.report.as_ref().is_some_and(|report| !report.succeeded);
        // An error that stands at its field is not repeated above the view.
        self.report.take_if(|report| {
            report.notes == Notes::default()
                && report.refused.as_ref().is_some_and(|form| form.is_shown())
        });
        // Every view allows the content server, because the browser keeps the policy of the first view that it loads.
        let media = Features::media_server(self);
        let report = self.report.as_ref();
        let is_read_only = self.keys.is_none();
        let frame = Frame {
            route: Some(route),
            report,
            is_refused,
            waiting,
            is_read_only,
            media: media.as_deref(),
        };
        let html = frame.around(&view).into_string();
        Page { status, html, media }
    }

    /// The page after an action that failed. The browser still has the form on the page before.
    pub(crate) fn refused(report: &ActionReport) -> Page {
        let main = html! {
            h1 { "That did not work" }
            p { "Go " strong { "back" } " in your browser to correct it." }
        };
        let view = View::new("Failed", main);
        let frame = Frame { report: Some(report), is_refused: true, ..Frame::default() };
        Page { status: 400, html: frame.around(&view).into_string(), media: None }
    }

    /// The user's keys that are participants of a page.
    pub(crate) fn seats(&mut self, page: &str) -> Vec<OwnKey> {
        let keys = self.keys.unwrap_or_default().iter().take(KEYS_ASKED).cloned();
        keys.filter(|own| {
            fetch_draft_unchecked(self.client, page, &own.public, Vec::new(), 0)
                .is_ok_and(|draft| draft.takes_part)
        })
        .collect()
    }

    /// [`Console::seats`] of a page. Everyone has the keys of the demonstration.
    fn seats_on(&mut self, page: &PageSummary) -> Vec<OwnKey> {
        let mut seats = self.seats(&page.page_id);
        if page.demonstration && self.keys.is_some() {
            seats.extend(demo::NAMES.iter().filter_map(|name| {
                Some(OwnKey::new(format!("demo:{name}"), demo::key(name)?.public(), false))
            }));
        }
        seats
    }
}

/// The most keys of the user that are looked up (choice: each costs a request).
const KEYS_ASKED: usize = 8;

fn status(kind: ErrorKind) -> u16 {
    match kind {
        ErrorKind::NotFound => 404,
        ErrorKind::Unreachable => 503,
        ErrorKind::Refused | ErrorKind::InvalidInput | ErrorKind::Cancelled => 400,
    }
}

fn failed(error: &ClientError) -> View {
    let main = html! {
        h1 { "That did not work" }
        (ui::notice(markup::Tone::Bad, "", html! { @for line in error.to_string().lines() { p { (markup::sentence(line)) } } }))
        p { a .button .secondary href="./" { "Go to Home" } }
    };
    View::new("Failed", main)
}
