//! The form that adds a name, or that changes a name with all its records. `console::name_form` describes its fields.

use djdns_api::text::{
    change::full_name, display_domain, record_kinds, record_kinds::RecordFormKind,
    spelling::to_unicode_name,
};
use djdns_client::{
    ClientError, Result,
    propose::{
        batch::format_first_names,
        plan::{NameState, OpenChange},
        revision,
    },
};
use djdns_page::{delta::find_record_set, name::Owner, record::RecordType};
use maud::{Html, html};

use super::DisplayedPage;
use crate::{
    Console, ConsoleView, FormFields, OwnKey,
    form::{FormState, TextInput},
    markup::{
        StatusTone, build_url, format_count, render_domain_name, render_untrusted_text, sanitize,
    },
    name_form,
    name_form::{
        NameInput,
        rows::{FormRows, RowPage, RowRenderer},
        ttls,
    },
    proposals::hidden_field,
    ui,
    ui::{Icon, equivalent_command, icon},
};

/// The name that a form edits.
struct EditedName {
    owner: Owner,
    state: NameState,
    /// The user's keys, beginning with the key whose open change the form shows.
    signers: Vec<OwnKey>,
}

/// The view that adds a name.
pub(super) fn render_add_name_view(
    console: &Console<'_>,
    page: &DisplayedPage,
    query: &FormFields,
) -> ConsoleView {
    let lead = match page.seats.is_empty() {
        _ if page.is_claimed => "The name works at once. A claimed name needs no vote.",
        true => "You have no vote here. The members decide on your request.",
        false => "The name works as soon as enough members agree. Your own vote counts.",
    };
    let main = html! {
        (page.render_subheading("Add a name", lead))
        @if console.keys.is_none() { (render_read_only_message()) } @else { (render_name_form(console, page, None, query)) }
    };
    ConsoleView::new("Add a name", main)
}

/// The text in place of a form in the daemon's own console.
pub(super) fn render_read_only_message() -> Html {
    ui::notice(
        StatusTone::Dim,
        "This console only shows the page",
        html! { p { "To change the page, open the console with " code { "djdns open" } "." } },
    )
}

/// The field for a name in the page, followed by the page's name.
pub(super) fn name_field(page: &DisplayedPage, form: &FormState, default: &str) -> Html {
    let error = form.show_field_error("owner");
    let control = html! {
        span .name-field {
            input name="owner" value=(form.value_or("owner", &to_unicode_name(default))) maxlength="253" autocomplete="off"
                autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")];
            span .suffix { (render_untrusted_text(&page.domain_suffix())) }
        }
    };
    let hint = format!("Leave it empty for {} itself.", display_domain(page.title()));
    ui::labelled_field("Name", control, &hint, error.unwrap_or_default())
}

/// The field for the reason of a change.
pub(super) fn reason_field(form: &FormState, default: &str) -> Html {
    let input = TextInput::new("reason", "Reason (optional)").with_value(default);
    form.render_text_input(input.with_hint("The members see it when they vote."))
}

/// The view of one name.
pub(super) fn render_edit_name_view(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    query: &FormFields,
) -> Result<ConsoleView> {
    let owner =
        Owner::parse(query.get("name"), &page.info.summary.name).map_err(ClientError::refused)?;
    let name = load_edited_name(console, page, owner)?;
    let title = to_unicode_name(&full_name(&page.info.summary.name, &name.owner));
    let word = name.owner.to_string();

    let shown = &name.state.basis.shown;
    let has = |rtype| find_record_set(shown, rtype).is_some();
    let can_edit = console.keys.is_some() && !has(RecordType::PAGE);
    // A refused form keeps its input, also if another member has removed the name.
    let has_form = can_edit && (!shown.is_empty() || console.form_state("name").is_refused());

    let buttons = console.load_name_buttons();
    let actions = html! {
        @if let Ok(name) = name.owner.at(&page.info.summary.name) { (buttons.render_all(&name, &has)) }
        a .button .quiet .small href=(build_url("why", &[("name", &title)])) { (icon(Icon::Search)) "Look it up" }
        a .button .quiet .small href=(build_url("page", &[("id", page.id()), ("show", "history"), ("name", &word)])) { "Its history" }
        @if can_edit && page.can_propose() && has(RecordType::SITE) {
            a .button .secondary href=(build_url("page", &[("id", page.id()), ("show", "site"), ("to", &word)])) { "Replace the files" }
        }
    };
    let main = html! {
        (ui::back_link(&page.view_url(""), &display_domain(page.title())))
        (ui::page_header(&title, html! {}, actions))
        (render_open_change(page, &name.state.open_change))
        @if has_form {
            (render_name_form(console, page, Some(&name), query))
            @if !shown.is_empty() { (render_remove_name_form(console, page, &name, &title)) }
        } @else if shown.is_empty() {
            (ui::empty_state(Icon::Name, "This name does not exist", "It was removed, or another member's proposal of it still waits for votes.", html! {}))
        } @else { (render_record_list(&name.state, &title))
            @if has(RecordType::PAGE) && !page.is_claimed {
                (super::links::render_unlink_form(console, page.info.summary.page_id, &name.owner, &page.seats, &page.signers))
            } }
    };
    Ok(ConsoleView::new(sanitize(&title), main))
}

/// A name with the open change of one of the user's keys. Both names of an open rename lead to the new name.
fn load_edited_name(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    owner: Owner,
) -> Result<EditedName> {
    let mut signers = page.signers.clone();
    for (place, key) in page.signers.iter().enumerate().filter(|_| !page.is_claimed) {
        let state = revision::read_name(console.client, page.id(), Some(key.public), &owner)?;
        match &state.open_change {
            OpenChange::None => continue,
            OpenChange::Rename(rename) if rename.to != owner => {
                let owner = rename.to.clone();
                let state =
                    revision::read_name(console.client, page.id(), Some(key.public), &owner)?;
                signers.swap(0, place);
                return Ok(EditedName { owner, state, signers });
            }
            _ => {
                signers.swap(0, place);
                return Ok(EditedName { owner, state, signers });
            }
        }
    }

    let state = revision::read_name(console.client, page.id(), None, &owner)?;
    Ok(EditedName { owner, state, signers })
}

/// Says which open change the form replaces.
fn render_open_change(page: &DisplayedPage, change: &OpenChange) -> Html {
    let noun = if page.can_propose() { "proposal" } else { "request" };
    let text = match change {
        OpenChange::None => return html! {},
        OpenChange::Records => {
            format!("These records include your {noun}, which waits for votes. A change here corrects it.")
        }
        OpenChange::Removal => format!(
            "Your {noun} to remove this name waits for votes. This form replaces it: the name then stays, with the records below."
        ),
        OpenChange::Grant => {
            "These records include a request that you have approved. A change here replaces it with your own proposal.".to_owned()
        }
        OpenChange::Rename(rename) => format!(
            "Your {noun} to rename {} waits for votes. A change here corrects it.",
            display_domain(full_name(&page.info.summary.name, &rename.from))
        ),
    };
    ui::notice(StatusTone::Dim, "", html! { p { (render_untrusted_text(&text)) } })
}

/// The one form for a name. `name` is `None` for a new name.
fn render_name_form(
    console: &Console<'_>,
    page: &DisplayedPage,
    name: Option<&EditedName>,
    query: &FormFields,
) -> Html {
    let form = console.form_state("name");
    let input = form.input().and_then(NameInput::read);
    let shown = name.map_or(&[][..], |name| &name.state.basis.shown);
    let rows = FormRows::new(shown, input.as_ref());
    let row_page = RowPage {
        title: page.title(),
        site_form: page.can_propose().then(|| page.view_url("site")),
        is_claimed: page.is_claimed,
        club_above: page.club_above.as_ref(),
    };
    let renderer =
        RowRenderer { page: Some(row_page), form: &form, owner: name.map(|name| &name.owner) };

    let owner = name.map_or_else(|| query.get("name").to_owned(), |name| name.owner.to_string());
    let kind = RecordFormKind::parse(query.get("kind")).unwrap_or(RecordFormKind::Address);
    let signers = name.map_or(&page.signers, |name| &name.signers);
    let verb = page.button_verb();
    html! {
        form .card .editor method="post" action="do" data-still {
            (form.render_form_name_field()) (hidden_field("page", page.id()))
            @if let Some(name) = name { (render_basis_fields(name)) }
            (name_field(page, &form, if owner == "@" { "" } else { &owner }))
            (renderer.render_rows(&rows, kind))
            (ttls::render_ttl_fields(&form, shown, input.as_ref()))
            @if !page.is_claimed { (reason_field(&form, name.map_or("", |name| &name.state.reason))) }
            @if signers.is_empty() && !page.is_claimed { (render_new_key_fields(&form)) } @else { (form.render_signing_fields(signers)) }
            div .buttons {
                button name="act" value="revise-name" { (verb) " the " @if name.is_some() { "change" } @else { "name" } }
                a .button .quiet href=(page.view_url("")) { "Cancel" }
            }
            (equivalent_command(&[&verb.to_lowercase(), page.title(), "set", if owner.is_empty() { "NAME" } else { &owner }, "TYPE", "DATA"]))
        }
    }
}

/// The hidden fields that say which name a form has shown, and in which state.
fn render_basis_fields(name: &EditedName) -> Html {
    html! {
        (hidden_field("name", &name.owner.to_string()))
        (hidden_field("basis", &name_form::encode_basis(&name.state.basis)))
    }
}

/// The fields with which a user who has no key makes one together with her request.
fn render_new_key_fields(form: &FormState) -> Html {
    let hint = "A key signs your requests, and its secret stays on this machine. Use letters, digits and . _ -";
    let passphrase = html! { input type="password" name="passphrase" autocomplete="new-password"; };
    html! {
        (form.render_text_input(TextInput::new("new-key", "Key name").with_hint(hint)))
        (ui::labelled_field("Passphrase (optional)", passphrase, "With a passphrase, you enter it for each request.", ""))
    }
}

/// The records of a name that the user cannot edit here.
fn render_record_list(state: &NameState, title: &str) -> Html {
    let rows = name_form::list_existing_rows(&state.basis.shown);
    let descriptions = rows.iter().filter_map(|row| record_kinds::describe(row.rtype, &row.data.0));
    html! {
        section .card aria-label="Records" {
            @for description in descriptions {
                div .record { span .kind { (description.label) } " " (render_untrusted_text(&description.value_with_detail())) }
                @if description.rtype == RecordType::PAGE {
                    p { a href=(build_url("page", &[("id", title)])) { "Open the page " (render_domain_name(title)) } }
                }
            }
        }
    }
}

/// The form that removes a whole name, or takes back the proposal of a name that is not served.
fn render_remove_name_form(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    name: &EditedName,
    title: &str,
) -> Html {
    if name.state.open_change == OpenChange::Removal || name.signers.is_empty() && !page.is_claimed
    {
        return html! {};
    }
    let form = console.form_state("remove");
    let is_served = !name.state.basis.served.is_empty();

    // Only participants remove many names at once.
    let seat = page.seats.first().filter(|_| is_served);
    let below = seat.and_then(|_| console.client.names_below(page.id(), &name.owner).ok());
    let below: Vec<String> = below.unwrap_or_default().iter().map(display_domain).collect();
    let verb = page.button_verb();
    html! {
        form .card .editor method="post" action="do" {
            @if let OpenChange::Rename(rename) = &name.state.open_change {
                header { h2 { "Take back the rename" } }
                p { (render_domain_name(full_name(&page.info.summary.name, &rename.from))) " then stays as it is." }
            } @else if is_served {
                header { h2 { "Remove the name" } }
                p { (render_untrusted_text(title)) " stops working when enough members agree. The removal can be undone under “History”." }
            } @else {
                header { h2 { "Take back the name" } }
                p { (render_untrusted_text(title)) " is then not created." }
            }
            @if !below.is_empty() {
                label .check {
                    input type="checkbox" name="below" checked[form.value_or("below", "") == "on"];
                    span { "Also remove " (format_count(below.len(), "name")) " below it: " (render_untrusted_text(&format_first_names(below.iter().map(String::as_str)))) }
                }
            }
            @if is_served && !page.is_claimed { (form.render_text_input(TextInput::new("reason", "Reason for the removal (optional)"))) }
            (form.render_form_name_field()) (hidden_field("page", page.id())) (render_basis_fields(name))
            (form.render_signing_fields(&name.signers))
            div .buttons {
                button .danger name="act" value="remove-name" {
                    @if is_served { (icon(Icon::Trash)) (verb) " the removal" } @else { (icon(Icon::Undo)) "Take it back" }
                }
            }
            (equivalent_command(&[&verb.to_lowercase(), page.title(), "delete", &name.owner.to_string()]))
        }
    }
}
