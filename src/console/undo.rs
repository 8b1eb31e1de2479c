//! The view that undoes the user's latest proposal.

use maud::html;

use super::{
    Console, Fields, OwnKey, View,
    markup::link,
    proposals::{Voice, body, hidden, viewers},
    ui::{self, Icon, command, icon},
};
use crate::{api::sentence::ChangeReview, client::Result, text::undo::NO_PROPOSAL_MESSAGE};

const TITLE: &str = "Undo your latest proposal";

pub(crate) fn view(console: &mut Console<'_>, query: &Fields) -> Result<View> {
    let keys = console.keys.unwrap_or_default();
    let page = Some(query.get("page")).filter(|page| !page.is_empty());
    let header =
        html! { (ui::back_link("inbox", "Votes")) (ui::page_header(TITLE, html! {}, html! {})) };
    let Some(undo) = console.client.plan_undo_for_keys(page, viewers(keys))? else {
        let text = "Proposals that you have taken back do not count.";
        return Ok(View::new(
            TITLE,
            html! { (header) (ui::empty(Icon::Undo, NO_PROPOSAL_MESSAGE, text, html! {})) },
        ));
    };
    let is_author = |own: &&OwnKey| own.public.raw() == undo.proposal.author;
    let author: Vec<OwnKey> = keys.iter().filter(is_author).take(1).cloned().collect();
    let voice = Voice::of(console);
    let form = console.form("undo");
    let page = undo.page.to_string();
    // The form names the proposal and the step, so the view must not change under the user's eyes.
    let main = html! {
        (header)
        section .card .stack data-still {
            p { strong { (voice.text(&undo.subject())) } }
            (body(voice, &ChangeReview::of(undo.proposal.clone())))
            p { (voice.text(&undo.plan())) }
            @if let Some(action) = undo.step.action() {
                form method="post" action="do" {
                    (form.marker()) (hidden("page", &page)) (hidden("id", &undo.proposal.id.to_string()))
                    (hidden("step", undo.step.word())) (hidden("back", "inbox")) (form.signature(&author))
                    button name="act" value="undo" { (icon(Icon::Undo)) (action) }
                }
            } @else {
                p { a .button .secondary href=(link("page", &[("id", &page)])) { "Go to the club" } }
            }
            (command(&["undo"]))
        }
    };
    Ok(View::new(TITLE, main))
}
