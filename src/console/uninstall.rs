//! The view that removes djdns from this machine.

use djdns_api::{
    text::{
        capitalize,
        uninstall::{DATA_WARNING, KEYS_WARNING, LEAVE_FIRST_ADVICE, NEEDS_ADMIN_MESSAGE},
    },
    uninstall::{Installation, InstalledItem, InstalledItemKind},
};
use djdns_base::util::message::Message;
use djdns_client::Result;
use djdns_os::platform::Platform;
use maud::{Html, html};

use super::{
    Console, ConsoleRoute, ConsoleView, HtmlPage,
    markup::{StatusTone, build_url, render_untrusted_text},
    message::render_message,
    ui,
    ui::{Icon, equivalent_command, icon},
};

/// The address of the view. Only `djdns open` has it, because only the user's own process finds the user's files.
pub(crate) const PATH: &str = "uninstall";
const TITLE: &str = "Remove djdns";

/// The page for what the client has found.
pub(crate) fn render_page(console: &mut Console<'_>, found: Result<Installation>) -> HtmlPage {
    let is_done = console.report.as_ref().is_some_and(|report| report.succeeded);
    let view = found.map(|installation| {
        let header = ui::page_header(TITLE, html! {}, html! {});
        let content = if is_done {
            html! { p { "You can close this tab, and the window in which " code { "djdns open" } " runs." } }
        } else {
            render_content(console, &installation)
        };
        ConsoleView::new(TITLE, html! { (header) div .stack data-still { (content) } })
    });
    console.render_in_frame(ConsoleRoute::Home, view)
}

fn render_content(console: &Console<'_>, installation: &Installation) -> Html {
    let is_optional = |item: &&InstalledItem| {
        matches!(
            item.kind,
            InstalledItemKind::Data | InstalledItemKind::Settings | InstalledItemKind::Keys
        )
    };
    let (optional, always): (Vec<&InstalledItem>, Vec<&InstalledItem>) =
        installation.items.iter().partition(is_optional);
    let has = |kinds: &[InstalledItemKind]| optional.iter().any(|item| kinds.contains(&item.kind));
    let form = console.form_state("uninstall");
    let terminal = match Platform::CURRENT {
        Platform::Windows => "a PowerShell that you have started with “Run as administrator”",
        _ => "a terminal",
    };
    let check = |name: &str, text: &str, warning: &str| {
        html! {
            label .check {
                input type="checkbox" name=(name) checked[form.value_or(name, "") == "on"];
                span { (text) " " span .dim { (warning) } }
            }
        }
    };
    html! {
        @if !installation.clubs.is_empty() {
            (ui::notice(StatusTone::Notice, "You are still a member", html! {
                p { (LEAVE_FIRST_ADVICE) }
                div .buttons {
                    @for (club, id) in &installation.clubs {
                        a .button .secondary href=(build_url("page", &[("id", id), ("show", "people")])) { (icon(Icon::Leave)) "Leave " (render_untrusted_text(club)) }
                    }
                }
            }))
        }
        (ui::card("This removes", html! {}, render_item_rows(&always)))
        @if !optional.is_empty() { (ui::card("This stays, unless you delete it below", html! {}, render_item_rows(&optional))) }
        @if installation.needs_root_first() {
            (ui::notice(StatusTone::Notice, "An administrator has to begin", html! {
                p { (NEEDS_ADMIN_MESSAGE) " Paste this line into " (terminal) ", and then reload this page." }
                (ui::copy_box("the line for the terminal", &installation.root_command()))
            }))
        } @else {
            form .card .stack method="post" action="do" {
                (form.render_form_name_field())
                @if has(&[InstalledItemKind::Data, InstalledItemKind::Settings]) { (check("data", "Also delete my data and settings.", DATA_WARNING)) }
                @if has(&[InstalledItemKind::Keys]) { (check("keys", "Also delete my keys.", KEYS_WARNING)) }
                (check("sure", "Yes, remove djdns from this machine.", ""))
                div .buttons { button .danger name="act" value="uninstall" { (icon(Icon::Trash)) "Remove djdns now" } }
            }
        }
        (equivalent_command(&["uninstall"]))
    }
}

fn render_item_rows(items: &[&InstalledItem]) -> Html {
    html! {
        ul .rows {
            @for item in items {
                @let title = if item.kind == InstalledItemKind::Nameserver { item.title().to_owned() } else { capitalize(item.title()) };
                (ui::row(html! {}, html! { (title) }, html! {
                    @if let Some(path) = &item.path { code { (render_untrusted_text(&path.to_string_lossy())) } }
                    @if let Some(remedy) = item.remedy() { (render_message(&Message::new("You have to do this yourself").step(remedy))) }
                }, html! {}))
            }
        }
    }
}
