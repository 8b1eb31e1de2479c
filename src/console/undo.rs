//! The view that undoes the user's latest proposal.

use djdns_api::{sentence::ChangeReview, text::undo::NO_PROPOSAL_MESSAGE};
use djdns_client::Result;
use maud::html;

use super::{
    Console, ConsoleView, FormFields, OwnKey,
    markup::build_url,
    proposals::{SentenceRenderer, hidden_field, render_votes_and_details, to_raw_keys},
    ui::{self, Icon, equivalent_command, icon},
};

const TITLE: &str = "Undo your latest proposal";

pub(crate) fn view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let keys = console.keys.unwrap_or_default();
    let page = Some(query.get("page")).filter(|page| !page.is_empty());
    let header =
        html! { (ui::back_link("inbox", "Votes")) (ui::page_header(TITLE, html! {}, html! {})) };
    let Some(undo) = console.client.plan_undo_for_keys(page, to_raw_keys(keys))? else {
        let text = "Proposals that you have taken back do not count.";
        return Ok(ConsoleView::new(
            TITLE,
            html! { (header) (ui::empty_state(Icon::Undo, NO_PROPOSAL_MESSAGE, text, html! {})) },
        ));
    };
    let is_author = |own: &&OwnKey| own.public.raw() == undo.proposal.author;
    let author: Vec<OwnKey> = keys.iter().filter(is_author).take(1).cloned().collect();
    let voice = SentenceRenderer::for_console(console);
    let form = console.form_state("undo");
    let page = undo.page.to_string();
    // The form names the proposal and the step, so the view must not change under the user's eyes.
    let main = html! {
        (header)
        section .card .stack data-still {
            p { strong { (voice.render_text(&undo.subject())) } }
            (render_votes_and_details(voice, &ChangeReview::of(undo.proposal.clone())))
            p { (voice.render_text(&undo.plan())) }
            @if let Some(action) = undo.step.action() {
                form method="post" action="do" {
                    (form.render_form_name_field()) (hidden_field("page", &page)) (hidden_field("id", &undo.proposal.id.to_string()))
                    (hidden_field("step", undo.step.word())) (hidden_field("back", "inbox")) (form.render_signing_fields(&author))
                    button name="act" value="undo" { (icon(Icon::Undo)) (action) }
                }
            } @else {
                p { a .button .secondary href=(build_url("page", &[("id", &page)])) { "Go to the club" } }
            }
            (equivalent_command(&["undo"]))
        }
    };
    Ok(ConsoleView::new(TITLE, main))
}
