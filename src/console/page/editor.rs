//! The forms that add a name, and that change or remove the records of a name.

use maud::{Markup, html};

use super::DisplayedPage;
use crate::{
    client::{
        ClientError, Result, propose::batch::format_first_names, signing::fetch_draft_unchecked,
    },
    console::{
        Console, ConsoleView, FormFields,
        form::{FormState, TextInput},
        hooks::ViewHooks,
        markup::{
            StatusTone, build_url, format_count, render_domain_name, render_untrusted_text,
            sanitize,
        },
        proposals::hidden_field,
        ui::{self, Icon, equivalent_command, icon},
    },
    control::calls,
    demo,
    hooks::Features,
    page::{entry::RecordSet, name::Owner, record::RecordType, zonefile::TTL_DEFAULT},
    text::{
        change::{diff::format_rdata, full_name},
        record_kinds::{self, RecordFormKind},
    },
    time::lasted,
    util::{plural::to_strings, sort::CompactSort as _},
};

/// The times to live that a form offers, in seconds.
const TTL_CHOICES: [u32; 4] = [60, 300, TTL_DEFAULT, 86_400];
/// Records of a name that have a form (choice: more are edited in a zone file).
const RECORDS_SHOWN: usize = 100;

/// The icon, title and explanation of a kind.
fn describe_record_kind(kind: RecordFormKind) -> (Icon, &'static str, &'static str) {
    match kind {
        RecordFormKind::Address => (Icon::Machine, "Address", "A machine, by its IP address"),
        RecordFormKind::Alias => (Icon::Alias, "Alias", "The same as another name"),
        RecordFormKind::Service => (Icon::Service, "Service", "A web app on this machine"),
        RecordFormKind::Text => (Icon::Text, "Text", "A note or a verification code"),
        RecordFormKind::Mail => (Icon::Mail, "Mail", "The server that receives mail"),
        RecordFormKind::Server => (Icon::Network, "Server", "A game or chat server with its port"),
        RecordFormKind::Other => (Icon::Name, "Other", "Any type of DNS record"),
    }
}

/// The view that adds a name, or with `to` a record to an existing name.
pub(super) fn render_add_name_view(
    console: &Console<'_>,
    page: &DisplayedPage,
    query: &FormFields,
) -> ConsoleView {
    let kinds = RecordFormKind::ALL
        .into_iter()
        .filter(|kind| *kind != RecordFormKind::Service || page.can_propose());
    let kind = kinds
        .clone()
        .find(|kind| kind.as_str() == query.get("kind"))
        .unwrap_or(RecordFormKind::Address);
    let to =
        Owner::parse(query.get("to"), &page.info.name).ok().filter(|_| !query.get("to").is_empty());
    let title = match &to {
        Some(owner) => format!("Add to {}", full_name(&page.info.name, owner)),
        None => "Add a name".to_owned(),
    };
    let lead = match page.seats.is_empty() {
        _ if page.is_claimed => "The name works at once. A claimed name needs no vote.",
        true => "You have no vote here. The members decide on your request.",
        false => "The name works as soon as enough members agree. Your own vote counts.",
    };
    let form = console.form_state("add");
    let address = |kind: RecordFormKind| {
        build_url(
            "page",
            &[("id", page.id()), ("show", "add"), ("kind", kind.as_str()), ("to", query.get("to"))],
        )
    };
    let main = html! {
        (page.render_subheading(&title, lead))
        @if page.signers.is_empty() { (render_no_key_message(console)) } @else {
            nav .kinds aria-label="What the name leads to" {
                @for one in kinds {
                    @let (symbol, title, text) = describe_record_kind(one);
                    a href=(address(one)) aria-current=[(one == kind).then_some("page")] {
                        (icon(symbol)) strong { (title) } " " span { (text) }
                    }
                }
                @if page.can_propose() {
                    a href=(build_url("page", &[("id", page.id()), ("show", "site"), ("to", query.get("to"))])) {
                        (icon(Icon::Globe)) strong { "Site" } " " span { "A folder of web pages" }
                    }
                }
            }
            form .card .editor method="post" action="do" data-still {
                (hidden_field("kind", kind.as_str()))
                @match &to {
                    Some(owner) => { (hidden_field("owner", &owner.to_string())) (hidden_field("exists", "on")) },
                    None => (name_field(page, &form, "")),
                }
                @if kind == RecordFormKind::Server && !query.get("to").starts_with('_') { (service_fields(&form)) }
                (render_record_kind_fields(page, &form, kind, &[]))
                (render_advanced_options(&form, kind, None))
                (page.render_common_fields(&form))
                div .buttons {
                    button name="act" value="add-record" { (page.button_verb()) " the " @if to.is_some() { "record" } @else { "name" } }
                    a .button .quiet href=(page.view_url("")) { "Cancel" }
                }
                @if kind == RecordFormKind::Service { (equivalent_command(&["share", "PORT", "--at", &format!("NAME{}", page.domain_suffix())])) }
                @else { (equivalent_command(&[&page.button_verb().to_lowercase(), page.title(), "add", "NAME", "TYPE", "DATA"])) }
            }
        }
    };
    ConsoleView::new(title, main)
}

/// The text in place of a form if the user has no key here.
pub(super) fn render_no_key_message(console: &Console<'_>) -> Markup {
    html! {
        @if console.keys.is_some() { div .card { (crate::console::welcome::render_new_key_form("pages")) } } @else {
            (ui::notice(StatusTone::Dim, "This console only shows the page", html! {
                p { "To change the page, open the console with " code { "djdns open" } "." }
            }))
        }
    }
}

/// The field for a name in the page, followed by the page's name.
pub(super) fn name_field(page: &DisplayedPage, form: &FormState, default: &str) -> Markup {
    let error = form.show_field_error("owner");
    let control = html! {
        span .name-field {
            input name="owner" value=(form.value_or("owner", default)) maxlength="253" autocomplete="off"
                autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")];
            span .suffix { (render_untrusted_text(&page.domain_suffix())) }
        }
    };
    let hint = format!("Leave it empty for {} itself.", crate::text::display_domain(page.title()));
    ui::labelled_field("Name", control, &hint, error.unwrap_or_default())
}

/// The fields from which the name of an SRV record is made (RFC 2782).
fn service_fields(form: &FormState) -> Markup {
    let service = TextInput::new("service", "Service")
        .with_hint("The word that its programs look up, such as minecraft or xmpp-client.");
    let protocol = html! {
        select name="protocol" {
            @for protocol in ["tcp", "udp"] {
                option value=(protocol) selected[form.value_or("protocol", "tcp") == protocol] { (protocol.to_uppercase()) }
            }
        }
    };
    html! { (form.render_text_input(service)) (ui::labelled_field("Protocol", protocol, "", "")) }
}

/// The fields of a kind, with the values of an existing record.
fn render_record_kind_fields(
    page: &DisplayedPage,
    form: &FormState,
    kind: RecordFormKind,
    values: &[(&str, String)],
) -> Markup {
    let input = |name: &str, label: &str, default: &str, hint: &str| {
        let value = values.iter().find(|(field, _)| *field == name);
        let value = value.map_or(default, |(_, value)| value.as_str());
        form.render_text_input(TextInput::new(name, label).with_value(value).with_hint(hint))
    };
    let host = format!(
        "A name in {}, such as nas, or a full name, such as example.org.",
        crate::text::display_domain(page.title())
    );
    let priority = "With several servers, the lowest number is tried first.";
    html! {
        @match kind {
            RecordFormKind::Address => (input("address", "IP address", "", "Such as 192.168.1.20 or 2001:db8::20.")),
            RecordFormKind::Alias => (input("target", "Points to", "", &host)),
            RecordFormKind::Service => (input("port", "Port", "", "If the app is at localhost:8096, its port is 8096. Only the members' machines can open the app.")),
            RecordFormKind::Text => (input("text", "Text", "", "Anyone who can look up the name can read the text.")),
            RecordFormKind::Mail => {
                (input("target", "Mail server", "", &host))
                (input("priority", "Priority", "10", priority))
            },
            RecordFormKind::Server => {
                (input("target", "Runs on", "", &host))
                div .fields {
                    (input("port", "Port", "", ""))
                    (input("priority", "Priority", "0", ""))
                    (input("weight", "Weight", "0", ""))
                }
            },
            RecordFormKind::Other => {
                (input("type", "Type", "", "Such as CAA, HTTPS, NS or SSHFP."))
                (input("data", "Data", "", "As in a zone file, such as: 0 issue \"example.org\""))
            },
        }
    }
}

/// The fields that most people do not need.
fn render_advanced_options(form: &FormState, kind: RecordFormKind, ttl: Option<u32>) -> Markup {
    let current = ttl.map(|ttl| ttl.to_string()).unwrap_or_default();
    let chosen = form.value_or("ttl", &current);
    let mut ttls: Vec<u32> = TTL_CHOICES.into_iter().chain(ttl).collect();
    ttls.order();
    ttls.dedup();
    let select = html! {
        select name="ttl" {
            @if ttl.is_none() { option value="" { "Default" } }
            @for seconds in ttls {
                option value=(seconds) selected[chosen == seconds.to_string()] {
                    @if TTL_CHOICES.contains(&seconds) { (lasted(seconds.into())) } @else { (seconds) " seconds" }
                }
            }
        }
    };
    let errors = [form.show_field_error("ttl"), form.show_field_error("reason")];
    html! {
        details .fold open[errors.iter().any(Option::is_some) || !form.value_or("reason", "").is_empty()] {
            summary { "More options" }
            div .stack {
                (form.render_text_input(TextInput::new("reason", "Reason").with_hint("The members see it when they vote.")))
                @if kind != RecordFormKind::Service {
                    (ui::labelled_field("Cache time (TTL)", select, "Devices may use the old value this long after a change.", errors[0].unwrap_or_default()))
                }
            }
        }
    }
}

/// The view of one name: its records, each with its form.
pub(super) fn render_edit_name_view(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    query: &FormFields,
) -> Result<ConsoleView> {
    let owner = Owner::parse(query.get("name"), &page.info.name).map_err(ClientError::refused)?;
    let (sets, is_proposed) = records_to_edit(console, page, &owner)?;
    let buttons = Features::name_buttons(console);
    let title = full_name(&page.info.name, &owner);
    let word = owner.to_string();
    let has = |rtype| sets.iter().any(|set| set.rtype == rtype);
    let all = sets.iter().flat_map(|set| set.rdata.iter().map(move |data| (set, &*data.0)));
    let described: Vec<_> = all
        .filter_map(|(set, data)| Some((set, data, record_kinds::describe(set.rtype, data)?)))
        .collect();
    let can_edit = !page.signers.is_empty() && !has(RecordType::PAGE);
    let add = build_url("page", &[("id", page.id()), ("show", "add"), ("to", &word)]);
    let actions = html! {
        @if let Ok(name) = owner.at(&page.info.name) { (buttons.render_all(&name, &has)) }
        a .button .quiet .small href=(build_url("why", &[("name", &title)])) { (icon(Icon::Search)) "Look it up" }
        @if can_edit && !has(RecordType::CNAME) { a .button .secondary href=(add) { (icon(Icon::Plus)) "Add a record" } }
    };
    let main = html! {
        (ui::back_link(&page.view_url(""), &crate::text::display_domain(page.title())))
        (ui::page_header(&title, html! {}, actions))
        @if is_proposed {
            (ui::notice(StatusTone::Dim, "", html! { p { "These records include your proposal, which waits for votes. A change here corrects it." } }))
        }
        @if sets.is_empty() { (ui::empty_state(Icon::Name, "This name does not exist", "It was removed, or another member's proposal of it still waits for votes.", html! {})) }
        @for (set, data, description) in described.iter().take(RECORDS_SHOWN) {
            @let (kind, values) = record_kinds::to_form_fields(set.rtype, data);
            @let old = format_rdata(set.rtype, data);
            @let form = console.form_state(&format!("{} {old}", set.rtype));
            @let is_editable = can_edit && !set.rtype.is_private();
            form .card .editor method="post" action="do" data-still {
                header { h2 { (description.label) } @if !set.rtype.is_private() { span .dim .small { (set.rtype) " record" } } }
                (hidden_field("owner", &word)) (hidden_field("exists", "on")) (hidden_field("kind", kind.as_str()))
                (hidden_field("old-type", &set.rtype.to_string())) (hidden_field("old", &old))
                @if is_editable {
                    (render_record_kind_fields(page, &form, kind, &values))
                    (render_advanced_options(&form, kind, Some(set.ttl)))
                } @else { p { (render_untrusted_text(&description.value)) } }
                @if set.rtype == RecordType::PAGE {
                    p { a href=(build_url("page", &[("id", &title)])) { "Open the page " (render_domain_name(&title)) } }
                }
                // An album's songs go with the name.
                @let is_removable = described.len() > 1 && set.rtype != RecordType::ALBUM;
                @let is_site = set.rtype == RecordType::SITE && page.can_propose();
                @if can_edit && (is_editable || is_removable || is_site) {
                    @if is_editable || is_removable { (page.render_common_fields(&form)) }
                    div .buttons {
                        @if is_editable { button name="act" value="change-record" { (page.button_verb()) " the change" } }
                        @if is_site {
                            a .button href=(build_url("page", &[("id", page.id()), ("show", "site"), ("to", &word)])) { "Replace the files" }
                        }
                        @if is_removable {
                            button .quiet name="act" value="remove-record" { (icon(Icon::Trash)) "Remove this record" }
                        }
                    }
                }
            }
        }
        @if described.len() > RECORDS_SHOWN {
            p .dim { "The first " (RECORDS_SHOWN) " of " (described.len()) " records. This command shows all:" }
            (equivalent_command(&["page", "export", page.title()]))
        }
        @if can_edit && !sets.is_empty() { (render_remove_name_form(console, page, &owner, &title)) }
    };
    Ok(ConsoleView::new(sanitize(&title), main))
}

/// The records of a name with the user's open proposal, or else the served records. Also whether they are proposed.
fn records_to_edit(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    owner: &Owner,
) -> Result<(Vec<RecordSet>, bool)> {
    for seat in &page.seats {
        let call = calls::plan::entries(page.info.id, Some(seat.public), vec![owner.clone()]);
        let pending = console.client.call(call)?.pop().and_then(|draft| draft.pending);
        if let Some(sets) = pending.filter(|sets| !sets.is_empty()) {
            return Ok((sets, true));
        }
    }

    // A draft has the whole entry, for any author.
    let author = demo::key(demo::NAMES[0]).ok_or(ClientError::UnexpectedResponse)?;
    let draft =
        fetch_draft_unchecked(console.client, page.id(), &author.public(), vec![owner.clone()], 0)?;
    Ok((draft.entries.into_iter().flat_map(|(_, sets)| sets).collect(), false))
}

/// The form that removes a whole name.
fn render_remove_name_form(
    console: &mut Console<'_>,
    page: &DisplayedPage,
    name: &Owner,
    title: &str,
) -> Markup {
    let form = console.form_state("remove");
    let owner = &name.to_string();
    // Only participants remove many names at once.
    let below = page.seats.first().and_then(|_| console.client.names_below(page.id(), name).ok());
    let below = to_strings(below.unwrap_or_default());
    html! {
        form .card .editor method="post" action="do" {
            header { h2 { "Remove the name" } }
            p { (render_untrusted_text(title)) " stops working when enough members agree. The removal can be undone under “History”." }
            @if !below.is_empty() {
                label .check {
                    input type="checkbox" name="below" checked[form.value_or("below", "") == "on"];
                    span { "Also remove " (format_count(below.len(), "name")) " below it: " (render_untrusted_text(&format_first_names(below.iter().map(String::as_str)))) }
                }
            }
            (hidden_field("owner", owner)) (hidden_field("exists", "on")) (page.render_common_fields(&form))
            div .buttons { button .danger name="act" value="remove-name" { (icon(Icon::Trash)) (page.button_verb()) " the removal" } }
            (equivalent_command(&[&page.button_verb().to_lowercase(), page.title(), "delete", owner]))
        }
    }
}
