//! The forms that add a site or music from a folder. `assets/upload.js` sends the files.

use maud::{Markup, html};

use super::{OpenPage, editor};
use crate::console::{
    Console, Fields, View,
    form::{Form, Input},
    markup::{Tone, sanitize, sentence},
    ui::{self, Icon, command},
};

pub(super) fn site_view(console: &Console<'_>, page: &OpenPage, query: &Fields) -> View {
    let form = console.form("site");
    let name = match query.get("to") {
        "" => "www",
        "@" => "",
        name => name,
    };
    let fields = html! {
        (drop_area(&form, "Drop the site's folder here", "The folder with index.html. Hidden files are left out."))
        (editor::name_field(page, &form, name))
        (ending(page, &form, "publish-site", "Propose the site"))
        (command(&["site", "publish", "FOLDER", &format!("www{}", page.suffix())]))
    };
    let lead =
        "The members can preview the site before they vote. Their machines then keep it online.";
    view(console, page, ("Add a site", lead), "site", fields)
}

pub(super) fn music_view(console: &Console<'_>, page: &OpenPage) -> View {
    let form = console.form("music");
    let fields = html! {
        (drop_area(&form, "Drop a folder of music here", "One album or many. Titles and covers come from the files."))
        (ending(page, &form, "add-music", "Propose the music"))
        (command(&["track", "add", "FOLDER", "--page", page.title()]))
    };
    let lead = "The members can listen before they vote. Add only music that you may share.";
    view(console, page, ("Add music", lead), "music", fields)
}

fn view(
    console: &Console<'_>,
    page: &OpenPage,
    (title, lead): (&str, &str),
    kind: &str,
    fields: Markup,
) -> View {
    let main = html! {
        (page.subheading(title, lead))
        @if console.keys.is_none() { (editor::cannot_sign(console)) }
        @else if !page.can_propose() {
            (ui::empty(Icon::People, "Only members can add sites and music", "", html! {
                a .button href=(page.link("")) { "Back to the names" }
            }))
        } @else {
            noscript {
                (ui::notice(Tone::Notice, "Sending a folder needs JavaScript", html! {
                    p { "Allow scripts for this console, or use the command below." }
                }))
            }
            form .card .editor method="post" action="do" data-upload=(kind) data-still { (fields) }
        }
    };
    View::new(title, main)
}

fn drop_area(form: &Form, title: &str, hint: &str) -> Markup {
    let error = form.error("upload");
    html! {
        div .drop .invalid[error.is_some()] {
            (ui::tile(Icon::Folder, Tone::Good))
            div role="status" {
                p .drop-title { (sanitize(title)) }
                p .drop-details .dim { (sanitize(hint)) }
            }
            button .secondary .needs-script type="button" data-choose { "Choose a folder" }
            input type="file" webkitdirectory multiple hidden;
            p .drop-error role="alert" {}
            p .error role="alert" { @if let Some(error) = error { (sentence(error)) } }
        }
    }
}

/// The reason, the signature, the progress and the buttons.
fn ending(page: &OpenPage, form: &Form, act: &str, button: &str) -> Markup {
    html! {
        (form.input(Input::new("reason", "Reason (optional)").hint("The members see it when they vote.")))
        (page.form_fields(form))
        div .upload-progress hidden { (ui::progress("Progress", 0, 1)) p .dim .small {} }
        div .buttons {
            button name="act" value=(act) { (button) }
            a .button .quiet href=(page.link("")) data-cancel { "Cancel" }
        }
    }
}
