//! The forms that add a site or music from a folder. `assets/upload.js` sends the files.

use djdns_client::propose::revision;
use djdns_page::name::Owner;
use maud::{Html, html};

use super::{DisplayedPage, editor};
use crate::{
    Console, ConsoleView, FormFields,
    form::FormState,
    markup::{StatusTone, render_sentence, sanitize},
    proposals::hidden_field,
    ui,
    ui::{Icon, equivalent_command},
};

pub(super) fn site_view(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    query: &FormFields,
) -> ConsoleView {
    let form = console.form_state("site");
    let name = match query.get("to") {
        "" => query.get("name"),
        "@" => "",
        name => name,
    };
    // The form suggests www, unless that would replace a name.
    let is_www_free = |console: &mut Console<'_>| {
        let www = Owner::parse("www", &page.info.summary.name).ok();
        let state =
            www.and_then(|www| revision::read_name(console.client, page.id(), None, &www).ok());
        state.is_some_and(|state| state.basis.served.is_empty())
    };
    let has_name = !query.get("to").is_empty() || !name.is_empty();
    let name = if has_name || !is_www_free(console) { name } else { "www" };

    let fields = html! {
        (render_drop_area(&form, DropKind::Folder, "Drop the site's folder here", "The folder with index.html. Hidden files are left out."))
        (editor::name_field(page, &form, name))
        (hidden_field("replaces", query.get("to")))
        (editor::reason_field(&form, query.get("reason")))
        (render_form_footer(page, &form, "publish-site", if page.is_claimed { "Publish the site" } else { "Propose the site" }))
        (equivalent_command(&["site", "publish", "FOLDER", &format!("www{}", page.domain_suffix())]))
    };
    let lead = match page.is_claimed {
        true => "The site is online at once. A claimed name needs no vote.",
        false => {
            "The members can preview the site before they vote. Their machines then keep it online."
        }
    };
    view(console, page, ("Add a site", lead), "site", fields)
}

pub(super) fn music_view(console: &Console<'_>, page: &DisplayedPage) -> ConsoleView {
    let form = console.form_state("music");
    let fields = html! {
        (render_drop_area(&form, DropKind::Folder, "Drop a folder of music here", "One album or many. Titles and covers come from the files."))
        (editor::reason_field(&form, ""))
        (render_form_footer(page, &form, "add-music", "Propose the music"))
        (equivalent_command(&["track", "add", "FOLDER", "--page", page.title()]))
    };
    let lead = match page.is_claimed {
        true => "The music is listed at once. Add only music that you may share.",
        false => "The members can listen before they vote. Add only music that you may share.",
    };
    view(console, page, ("Add music", lead), "music", fields)
}

fn view(
    console: &Console<'_>,
    page: &DisplayedPage,
    (title, lead): (&str, &str),
    kind: &str,
    fields: Html,
) -> ConsoleView {
    let main = html! {
        (page.render_subheading(title, lead))
        @if console.keys.is_none() { (editor::render_read_only_message()) }
        @else if !page.can_propose() {
            (ui::empty_state(Icon::People, "Only members can add sites and music", "", html! {
                a .button href=(page.view_url("")) { "Back to the names" }
            }))
        } @else {
            noscript {
                (ui::notice(StatusTone::Notice, "Sending a folder needs JavaScript", html! {
                    p { "Allow scripts for this console, or use the command below." }
                }))
            }
            form .card .editor method="post" action="do" data-upload=(kind) data-still { (fields) }
        }
    };
    ConsoleView::new(title, main)
}

/// What a form takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum DropKind {
    Folder,
    File,
}

pub(crate) fn render_drop_area(
    form: &FormState,
    dropped: DropKind,
    title: &str,
    hint: &str,
) -> Html {
    let error = form.show_field_error("upload");
    html! {
        div .drop .invalid[error.is_some()] {
            (ui::icon_tile(Icon::Folder, StatusTone::Good))
            div role="status" {
                p .drop-title { (sanitize(title)) }
                p .drop-details .dim { (sanitize(hint)) }
            }
            button .secondary .needs-script type="button" data-choose { @if dropped == DropKind::File { "Choose a file" } @else { "Choose a folder" } }
            input type="file" webkitdirectory[dropped == DropKind::Folder] multiple[dropped == DropKind::Folder] hidden;
            p .drop-error role="alert" {}
            p .error role="alert" { @if let Some(error) = error { (render_sentence(error)) } }
        }
    }
}

/// The signature, the progress and the buttons.
fn render_form_footer(page: &DisplayedPage, form: &FormState, act: &str, button: &str) -> Html {
    html! { (page.render_common_fields(form)) (render_upload_buttons(act, button, &page.view_url(""))) }
}

/// The progress and the buttons. `back` is the view to which "Cancel" leads.
pub(crate) fn render_upload_buttons(act: &str, button: &str, back: &str) -> Html {
    html! {
        div .upload-progress hidden { (ui::progress_bar("Progress", 0, 1)) p .dim .small {} }
        div .buttons {
            button name="act" value=(act) { (button) }
            a .button .quiet href=(back) data-cancel { "Cancel" }
        }
    }
}
