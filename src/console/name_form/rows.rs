//! The records in the form of a name: the rows of its existing records, and the rows for new records.

use djdns_api::text::{display_domain, record_kinds, record_kinds::RecordFormKind};
use djdns_page::{
    delta::find_record_set,
    entry::RecordSet,
    name::{Name, Owner},
    record::RecordType,
};
use maud::{Html, html};

use crate::{
    FormFields,
    form::FormState,
    markup::{render_domain_name, render_untrusted_text},
    name_form,
    name_form::{ExistingRow, NameInput, RecordRow},
    ui,
    ui::{Icon, icon},
};

/// Existing records that have a row (choice: more are edited in a zone file). The other records stay as they are.
const ROWS_SHOWN: usize = 100;
/// Rows for new records, of which all but the first are folded (choice: two addresses, two mail servers and a text).
const NEW_ROWS: usize = 5;

/// The rows of a form.
pub(crate) struct FormRows {
    existing: Vec<ExistingRow>,
    new: Vec<RecordRow>,
}

impl FormRows {
    /// The rows for these records, with the input of a refused form. That form may have shown other records.
    pub(crate) fn new(shown: &[RecordSet], input: Option<&NameInput>) -> FormRows {
        let mut existing = name_form::list_existing_rows(shown);
        let Some(input) = input else { return FormRows { existing, new: Vec::new() } };

        let mut new = input.new.clone();
        let mut homeless = Vec::new();
        for typed in &input.existing {
            let is_same =
                |row: &&mut ExistingRow| row.rtype == typed.rtype && row.data == typed.data;
            let was_served = find_record_set(&input.basis.served, typed.rtype)
                .is_some_and(|set| set.rdata.contains(&typed.data));

            if let Some(row) = existing.iter_mut().find(is_same) {
                row.row.fields = typed.row.fields.clone();
                row.is_removed = typed.is_removed;
            } else if !typed.is_removed
                && !typed.rtype.is_private()
                && (typed.is_edited || !was_served)
            {
                homeless.push(typed.row.clone());
            }
        }

        new.truncate(new.iter().rposition(|row| !row.is_blank()).map_or(1, |last| last + 1));
        if !homeless.is_empty() {
            new.retain(|row| !row.is_blank());
            new.extend(homeless);
        }
        FormRows { existing, new }
    }
}

/// What the rows say about the page of their name.
pub(crate) struct RowPage<'a> {
    pub title: &'a str,
    /// The address of the form that adds a site, if the user can propose sites and services.
    pub site_form: Option<String>,
    pub is_claimed: bool,
    pub club_above: Option<&'a Name>,
}

impl RowPage<'_> {
    /// Who can open an app that is shared in this page.
    fn describe_audience(&self) -> String {
        match (self.is_claimed, self.club_above) {
            (true, Some(_)) => {
                "Only this machine can open the app, unless you admit the club.".to_owned()
            }
            (true, None) => "Only this machine can open the app.".to_owned(),
            (false, _) => format!(
                "The machines of the members of {} can open the app.",
                display_domain(self.title)
            ),
        }
    }
}

/// What the rows of one form share.
pub(crate) struct RowRenderer<'a> {
    /// `None` for a local name.
    pub page: Option<RowPage<'a>>,
    pub form: &'a FormState,
    /// `None` for a new name.
    pub owner: Option<&'a Owner>,
}

impl RowRenderer<'_> {
    /// The existing records, and the rows for new records. The first of these begins with the kind `first_kind`.
    pub(crate) fn render_rows(&self, rows: &FormRows, first_kind: RecordFormKind) -> Html {
        html! {
            @for row in rows.existing.iter().take(ROWS_SHOWN) { (self.render_existing_row(row)) }
            @if rows.existing.len() > ROWS_SHOWN {
                p .dim { "These are the first " (ROWS_SHOWN) " of " (rows.existing.len()) " records. The others stay as they are." }
            }
            (self.render_new_rows(&rows.new, first_kind))
        }
    }

    /// The fields of an existing record, or its description if another command makes such records.
    fn render_existing_row(&self, existing: &ExistingRow) -> Html {
        let ExistingRow { rtype, data, row, is_removed, .. } = existing;
        let Some(description) = record_kinds::describe(*rtype, &data.0) else { return html! {} };

        html! {
            div .record-row role="group" aria-label={ (description.label) " record" } {
                div .fields {
                    @if rtype.is_private() {
                        p { strong { (description.label) } " " (render_untrusted_text(&description.value)) }
                    } @else { (self.render_fields(row, false)) }
                }
                // An album's songs go with the name.
                @if *rtype != RecordType::ALBUM {
                    label .check {
                        input type="checkbox" name={ (row.prefix) "remove" } checked[*is_removed];
                        span { "Remove" span .visually-hidden { " " (render_untrusted_text(&description.value)) } }
                    }
                }
            }
        }
    }

    /// The rows for new records. Each is in a fold of the row before it.
    fn render_new_rows(&self, rows: &[RecordRow], first_kind: RecordFormKind) -> Html {
        let mut rest = html! {};
        for place in (0..NEW_ROWS.max(rows.len())).rev() {
            let typed = rows.get(place);
            let kind = if place == 0 { first_kind } else { RecordFormKind::Address };
            let row = self.render_new_row(place, typed.map_or(kind, |row| row.kind), typed);
            let is_open = rows.iter().skip(place).any(|row| !row.is_blank());

            rest = html! {
                @if place == 0 && self.owner.is_none() { (row) (rest) } @else {
                    details .fold .more-records open[is_open] {
                        summary { @if place == 0 { "Add a record" } @else { "Add another record" } }
                        div { (row) (rest) }
                    }
                }
            };
        }
        rest
    }

    /// The choice of a kind, and the fields of each kind. The style sheet shows those of the chosen kind.
    fn render_new_row(
        &self,
        place: usize,
        chosen: RecordFormKind,
        typed: Option<&RecordRow>,
    ) -> Html {
        // A service and a server get a name of their own, so they are added alone.
        let starts_name = place == 0 && self.owner.is_none();
        let is_service_name = self.owner.is_some_and(|owner| owner.to_string().starts_with('_'));
        let site_form = self.page.as_ref().and_then(|page| page.site_form.as_ref());
        let site_form = site_form.filter(|_| starts_name);
        let is_offered = |kind: &RecordFormKind| match kind {
            RecordFormKind::Service => site_form.is_some(),
            RecordFormKind::Server => starts_name || is_service_name || *kind == chosen,
            _ => true,
        };
        let kinds: Vec<_> = RecordFormKind::ALL.into_iter().filter(is_offered).collect();
        let chosen = if kinds.contains(&chosen) { chosen } else { RecordFormKind::Address };

        let row_of = |kind: RecordFormKind| {
            let prefix = name_form::new_row_prefix(place, kind);
            let fields = match (typed.filter(|row| row.kind == kind), self.form.input()) {
                (Some(row), _) => row.fields.clone(),
                (None, Some(input)) if kind != chosen => input.with_prefix(&prefix),
                _ => FormFields::default(),
            };
            RecordRow { prefix, kind, fields }
        };
        html! {
            div .new-record .starts-name[starts_name] {
                div .kinds .compact[!starts_name] role="radiogroup" aria-label="Kind of record" {
                    @for kind in &kinds {
                        @let (symbol, title, text) = describe_kind(*kind);
                        label {
                            input type="radio" name=(name_form::kind_field(place)) value=(kind.as_str()) checked[*kind == chosen];
                            (icon(symbol)) strong { (title) } " " span { (text) }
                        }
                    }
                    @if let Some(site_form) = site_form {
                        a href=(site_form) data-carries-input {
                            (icon(Icon::Globe)) strong { "Site" } " " span { "A folder of web pages" }
                        }
                    }
                }
                @for kind in &kinds {
                    div .fields data-kind=(kind.as_str()) {
                        @let row = row_of(*kind);
                        @if starts_name && *kind == RecordFormKind::Server { (self.render_service_fields(&row)) }
                        (self.render_fields(&row, true))
                    }
                }
            }
        }
    }

    /// The fields from which the name of an SRV record is made (RFC 2782).
    fn render_service_fields(&self, row: &RecordRow) -> Html {
        let hint = "The word that its programs look up, such as minecraft or xmpp-client.";
        let protocol = html! {
            select .short name={ (row.prefix) "protocol" } {
                @for protocol in ["tcp", "udp"] {
                    option value=(protocol) selected[row.fields.get("protocol") == protocol] { (protocol.to_uppercase()) }
                }
            }
        };
        html! {
            (self.render_input(row, "service", "Service", "", hint))
            (ui::labelled_field("Protocol", protocol, "", ""))
        }
    }

    /// The fields of a row's kind. Only a new record has hints, which would repeat in a long list.
    fn render_fields(&self, row: &RecordRow, has_hints: bool) -> Html {
        let input = |name: &str, label: &str, default: &str, hint: &str| {
            self.render_input(row, name, label, default, if has_hints { hint } else { "" })
        };
        let host = match &self.page {
            Some(page) => format!(
                "A name in {}, such as nas, or a full name, such as example.org.",
                display_domain(page.title)
            ),
            None => "A whole name, such as nas.lan or example.org.".to_owned(),
        };
        html! {
            @match row.kind {
                RecordFormKind::Address => (input("address", "IP address", "", "Such as 192.168.1.20 or 2001:db8::20.")),
                RecordFormKind::Alias => (input("target", "Points to", "", &host)),
                RecordFormKind::Service => {
                    (input("port", "Port", "", &format!("If the app is at localhost:8096, its port is 8096. {}", self.page.as_ref().map_or_default(RowPage::describe_audience))))
                    @if let Some(club) = self.page.as_ref().and_then(|page| page.club_above) {
                        label .check {
                            input type="checkbox" name={ (row.prefix) "club" } checked[row.fields.get("club") == "on"];
                            span { "Also let the members of " (render_domain_name(club)) " open it" }
                        }
                    }
                },
                RecordFormKind::Text => (input("text", "Text", "", "Anyone who can look up the name can read the text.")),
                RecordFormKind::Mail => {
                    (input("target", "Mail server", "", &host))
                    (input("priority", "Priority", "10", "The lowest is tried first."))
                },
                RecordFormKind::Server => {
                    (input("target", "Runs on", "", &host))
                    (input("port", "Port", "", ""))
                    (input("priority", "Priority", "0", ""))
                    (input("weight", "Weight", "0", ""))
                },
                RecordFormKind::Other => {
                    (input("type", "Type", "", "Such as CAA, NS or SSHFP."))
                    (input("data", "Data", "", "As in a zone file, such as: 0 issue \"example.org\""))
                },
            }
        }
    }

    fn render_input(
        &self,
        row: &RecordRow,
        name: &str,
        label: &str,
        default: &str,
        hint: &str,
    ) -> Html {
        let field = format!("{}{name}", row.prefix);
        let error = self.form.show_field_error(&field);
        let is_short = row.kind != RecordFormKind::Service
            && ["port", "priority", "weight", "type"].contains(&name);

        let control = html! {
            input .short[is_short] name=(field) value=(row.fields.get_all(name).next().unwrap_or(default))
                autocomplete="off" autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")];
        };
        let hint = if error.is_some() { "" } else { hint };
        ui::labelled_field(label, control, hint, error.unwrap_or_default())
    }
}

/// The icon, title and explanation of a kind.
fn describe_kind(kind: RecordFormKind) -> (Icon, &'static str, &'static str) {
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
