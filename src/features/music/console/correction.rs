//! The forms that correct an album, and that remove it.

use djdns_client::propose::plan::is_claimed_page;
use djdns_console::{
    Console,
    form::TextInput,
    markup::render_untrusted_text,
    proposals::hidden_field,
    ui::{Icon, card, equivalent_command, icon},
};
use maud::{Html, html};

use crate::api::Album;

/// Empty unless the user can change the album's page.
pub(super) fn render_correction_card(console: &mut Console<'_>, album: &Album) -> Html {
    let seats = console.own_participant_keys(&album.page);
    if seats.is_empty() && !(console.keys.is_some() && is_claimed_page(console.client, &album.page))
    {
        return html! {};
    }

    let form = console.form_state("correct-album");
    let removal = console.form_state("remove-album");
    let body = html! {
        details .fold #correct open[form.is_refused()] {
            summary { "Correct the title, or remove songs" }
            form .stack method="post" action="do" {
                (form.render_form_name_field())
                (hidden_field("album", &album.id))
                (form.render_text_input(TextInput::new("title", "Title of the album").with_value(&album.title)))
                fieldset {
                    legend { "Songs to remove" }
                    @for track in &album.tracks {
                        label .check {
                            input type="checkbox" name="remove" value=(track.hash) checked[form.has_value("remove", &track.hash.to_string())];
                            span { (render_untrusted_text(&track.title)) }
                        }
                    }
                }
                (form.render_text_input(TextInput::new("reason", "Reason (optional)")))
                (form.render_signing_fields(&seats))
                div .buttons { button name="act" value="correct-album" { "Propose the correction" } }
            }
        }
        details .fold open[removal.is_refused()] {
            summary { "Remove the album…" }
            form .stack method="post" action="do" {
                p { "The album is no longer listed when enough members agree. Your own files stay." }
                (removal.render_form_name_field())
                (hidden_field("album", &album.id))
                (removal.render_text_input(TextInput::new("reason", "Reason for the removal (optional)")))
                (removal.render_signing_fields(&seats))
                div .buttons { button .danger name="act" value="remove-album" { (icon(Icon::Trash)) "Propose the removal" } }
                (equivalent_command(&["track", "unlist", &album.id.short()]))
            }
        }
    };
    card("Change this album", html! {}, body)
}
