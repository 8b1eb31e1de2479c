//! The views that repair a page or this machine: one takes a file, and one chooses between two histories.

use djdns_api::{
    excerpt::HistoryFilter,
    history::{HistoryRow, SealSignatures},
    text::display_page_name,
};
use djdns_base::{id::Id, util::plural::join_displayed};
use djdns_client::{HistoryOptions, Result, pages::history::HistoryPager};
use maud::{Html, html};

use super::{
    Console, ConsoleView, FormFields,
    markup::render_untrusted_text,
    page::upload,
    proposals::hidden_field,
    ui::{self, equivalent_command},
    welcome,
};

/// The path at which a page's file is saved. Its dot keeps the console's script from taking it for a view.
pub(crate) const PAGE_FILE_PATH: &str = "page.bundle";

/// The form for a page's file, or for a backup.
pub(crate) fn import_view(console: &Console<'_>, query: &FormFields) -> ConsoleView {
    let (title, lead, act, command) = if query.get("from") == "backup" {
        let lead = "djdns takes only what is lost on this machine. Everything else stays as it is.";
        ("Take lost files from a backup", lead, "import-backup", ["repair", "--from", "BACKUP"])
    } else {
        let lead = "A member who has the page saves its file under Settings. djdns checks every signature in it.";
        ("Take a page from a file", lead, "import-page", ["page", "carry", "FILE"])
    };
    let form = console.form_state("import");
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header(title, html! { (lead) }, html! {}))
        @if console.keys.is_none() {
            (welcome::render_read_only_notice())
        } @else {
            form .card .editor method="post" action="do" data-upload="file" data-still {
                (form.render_form_name_field())
                (upload::render_drop_area(&form, upload::DropKind::File, "Drop the file here", ""))
                (upload::render_upload_buttons(act, "Use this file", "./"))
                (equivalent_command(&command))
            }
        }
    };
    ConsoleView::new(title, main)
}

/// The two seals of a fork, and the form that takes the history of a member's invitation.
pub(crate) fn fork_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let page = query.get("id");
    let summary = console.client.page_summary(page).ok();
    let rows = match summary.as_ref().and_then(|summary| summary.forked) {
        Some(_) => HistoryPager::new(page, &HistoryOptions::default())
            .with_filter(HistoryFilter::Forks)
            .fetch_remaining(console.client)?,
        None => Vec::new(),
    };
    let height = summary.as_ref().and_then(|summary| summary.forked);
    let is_at_fork =
        |row: &&HistoryRow| row.seal.as_ref().is_some_and(|seal| Some(seal.height) == height);
    let fork = rows.iter().filter(is_at_fork).find_map(|row| {
        let seal = row.seal.as_ref()?;
        Some((seal.contradicts.as_ref()?, (row.id, &seal.signed)))
    });

    let title = "Choose a history";
    let name = summary.map_or("This page".to_owned(), |summary| display_page_name(&summary.name));
    let lead = html! { (render_untrusted_text(&name)) " has two histories. Agree with the members on one of them, and choose it on each machine." };
    let form = console.form_state("choose-history");
    let error = form.show_field_error("line");
    let line = html! {
        textarea name="line" rows="4" required spellcheck="false" autocomplete="off" aria-invalid=[error.map(|_| "true")] { (form.value_or("line", "")) }
    };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header(title, lead, html! {}))
        @if console.keys.is_none() {
            (welcome::render_read_only_notice())
        } @else {
            @if let Some(((own, own_signatures), (other, other_signatures))) = fork {
                div .cards data-still {
                    (render_history_card(console, page, "The history on this machine", *own, own_signatures))
                    (render_history_card(console, page, "The other history", other, other_signatures))
                }
            }
            (ui::card("The history of a member", html! {}, html! {
                form .stack method="post" action="do" {
                    (form.render_form_name_field())
                    (hidden_field("page", page))
                    (ui::labelled_field("Invitation", line, "Ask a member whom you trust for a new invitation.", error.unwrap_or_default()))
                    div .buttons { button .secondary name="act" value="choose-history" { "Use that member's history" } }
                }
            }))
        }
    };
    Ok(ConsoleView::new(title, main))
}

fn render_history_card(
    console: &Console<'_>,
    page: &str,
    title: &str,
    seal: Id,
    signatures: &SealSignatures,
) -> Html {
    let signers =
        join_displayed(signatures.signers.iter().map(|key| console.people.person(key)), ", ");
    let body = html! {
        p { "Its code is " code { (seal.short()) } ", on every machine." }
        p .dim { "Signed for " (render_untrusted_text(&signers)) }
        form method="post" action="do" {
            (hidden_field("page", page))
            (hidden_field("seal", &seal))
            button .secondary name="act" value="choose-seal" { "Keep " (seal.short()) }
        }
    };
    ui::card(title, html! {}, body)
}
