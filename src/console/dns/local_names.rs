//! The tab Local names: their table, and the form of one name, which has the same rows as the form of a page's name.

use djdns_api::text::{display_domain, record_kinds, record_kinds::RecordFormKind};
use djdns_client::{
    Client, ClientError, Name, NamesOptions, Result,
    local_names::{self, LocalName, LocalSource},
};
use djdns_page::{delta::revision::RevisionBasis, entry::RecordSet, name::Owner};
use maud::{Html, html};

use super::parts::{DnsTab, render_entry_button, render_name_link, render_search_form};
use crate::{
    Console, FormFields,
    form::TextInput,
    markup::{
        StatusTone, badge, format_count, format_number, render_domain_name, render_untrusted_text,
    },
    name_form::{
        self, NameInput,
        rows::{FormRows, RowRenderer},
        ttls,
    },
    proposals::hidden_field,
    ui::{self, Icon, icon},
};

/// The most names that are shown (choice: a few screens). The search finds the rest.
const NAMES_SHOWN: usize = 100;
/// Records of one name that the table lists (choice: the form of a name has all of them).
const RECORDS_SHOWN: usize = 6;

pub(super) fn render_local_names(console: &mut Console<'_>, query: &FormFields) -> Result<Html> {
    if !query.get("add").is_empty() {
        return Ok(render_name_form(console, None, &[], false));
    }
    if !query.get("edit").is_empty() {
        let name = Name::parse(query.get("edit")).map_err(ClientError::invalid)?;
        let (sets, is_only) = local_names::read(console.client, &name)?;
        return Ok(render_name_form(console, Some(&name), &sets, is_only));
    }
    render_name_table(console.client, query.get("find"))
}

fn render_name_table(client: &mut Client, find: &str) -> Result<Html> {
    let mut options = NamesOptions::default().limit(NAMES_SHOWN);
    options.find = Some(find.to_owned()).filter(|text| !text.is_empty());
    let list = local_names::list(client, &options)?;
    let (own, of_hosts_file): (Vec<&LocalName>, Vec<&LocalName>) =
        list.names.iter().partition(|name| name.source == LocalSource::Settings);

    let add = html! { a .button href=(DnsTab::LocalNames.url(&[("add", "name")])) { (icon(Icon::Plus)) "Add a local name" } };
    Ok(html! {
        section .card .names aria-label="Local names" {
            @if own.is_empty() && find.is_empty() && list.more == 0 {
                @let text = "Give a device a name, such as nas.lan. It works on every device that uses this djdns, and needs no club.";
                (ui::empty_state(Icon::Name, "No local names yet", text, add))
            } @else {
                div .names-bar { (render_search_form(DnsTab::LocalNames, "Name or address", find)) (add) }
                @if list.names.is_empty() { (ui::empty_state(Icon::Search, "No names found", "", html! {})) }
                (render_rows(&own))
            }
            @if !of_hosts_file.is_empty() {
                @let summary = format!("{} from this machine's hosts file", format_count(of_hosts_file.len(), "name"));
                (ui::collapsible(&summary, render_rows(&of_hosts_file)))
            }
            @if list.more > 0 { p .dim .small { "And " (format_count(list.more, "more name")) ", which the search finds." } }
            @if list.has_long_hosts_file { p .dim .small { "This machine's hosts file is too long to be listed." } }
        }
    })
}

fn render_rows(names: &[&LocalName]) -> Html {
    html! {
        @if !names.is_empty() {
            table {
                thead { tr { th { "Name" } th { "Leads to" } th { span .visually-hidden { "Actions" } } } }
                tbody { @for name in names { (render_row(name)) } }
            }
        }
    }
}

fn render_row(local: &LocalName) -> Html {
    let records = local.records.iter().map(|record| &record.description);
    let records = record_kinds::sort_for_listing(records);
    let edit = DnsTab::LocalNames.url(&[("edit", &local.name.to_string())]);
    html! {
        tr {
            th scope="row" { (render_name_link(&local.name)) }
            td {
                @for record in records.iter().take(RECORDS_SHOWN) {
                    div .record { span .kind { (record.label) } " " (render_untrusted_text(&record.value_with_detail())) }
                }
                @if records.len() > RECORDS_SHOWN { div .dim .small { "and " (format_number(records.len() - RECORDS_SHOWN)) " more" } }
                @if local.is_blocked { (badge(StatusTone::Bad, "Blocked")) " " }
                @if local.is_only { (badge(StatusTone::Dim, "No other records")) }
                @if let Some(page) = &local.hides_page { div .dim .small { "Used here instead of the records of " (render_domain_name(page)) "." } }
                @if let Some(page) = &local.hidden_by_page { div .small { (badge(StatusTone::Notice, "Not used")) " " (render_domain_name(page)) " answers this name." } }
            }
            td .actions {
                @if local.source == LocalSource::Settings {
                    a .button .quiet .small href=(edit) { (icon(Icon::Edit)) "Edit" span .visually-hidden { " " (render_domain_name(&local.name)) } }
                }
            }
        }
    }
}

/// The form of a name that has these records. `name` is `None` for a new name.
fn render_name_form(
    console: &Console<'_>,
    name: Option<&Name>,
    shown: &[RecordSet],
    is_only: bool,
) -> Html {
    let form = console.form_state("local-name");
    let input = form.input().and_then(NameInput::read);
    let owner: Option<Owner> = name.and_then(|name| name.relative_to(&Name::root()).ok());
    let renderer = RowRenderer { page: None, form: &form, owner: owner.as_ref() };
    let rows = FormRows::new(shown, input.as_ref());

    let spelt = name.map_or_default(display_domain);
    let name_input = TextInput::new("owner", "Name")
        .with_value(&spelt)
        .with_hint("The whole name, such as nas.lan. With *.nas.lan, every name below nas.lan.");
    let is_only = if form.is_refused() { form.has_value("only", "on") } else { is_only };
    let list = DnsTab::LocalNames.url(&[]);
    html! {
        form .card .editor method="post" action="do" data-still {
            header { h2 { @if name.is_some() { "Change " (render_untrusted_text(&spelt)) } @else { "Add a local name" } } }
            (form.render_form_name_field())
            @if let Some(name) = name {
                @let basis = RevisionBasis { served: shown.to_vec(), shown: shown.to_vec() };
                (hidden_field("entry", name))
                (hidden_field("basis", &name_form::encode_basis(&basis)))
            }
            (form.render_text_input(name_input))
            (renderer.render_rows(&rows, RecordFormKind::Address))
            (ttls::render_ttl_fields(&form, shown, input.as_ref()))
            label .check {
                input type="checkbox" name="only" checked[is_only];
                span { "Hide all other records of this name, such as its public mail servers" }
            }
            div .buttons {
                button name="act" value="save-local-name" { "Save the name" }
                a .button .quiet href=(list) { "Cancel" }
            }
        }
        @if let Some(name) = name {
            (ui::card("Delete the name", html! {}, html! {
                p { (render_domain_name(name)) " then gets the answer of a page or of the internet, if there is one." }
                (render_entry_button("delete-local-name", "Delete", &name.to_string(), render_domain_name(name)))
            }))
        }
    }
}
