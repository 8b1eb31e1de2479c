//! Founding a page: the form, who decides in the meantime, and the form that ends the founding early.

use djdns_api::{
    report::{PageReport, PageSummary},
    text::display_domain_ascii,
};
use djdns_base::key::PublicKey;
use djdns_client::pages::lookup;
use djdns_governance::{founding::FRIENDS_MAX, limits::PERSON_NAME_CHARS_MAX};
use maud::{Html, html};

use super::{
    Console, ConsoleView, DisplayNames, OwnKey,
    form::{FormState, TextInput},
    markup::{StatusTone, format_count, render_untrusted_text},
    proposals::{hidden_field, render_signing_fields},
    ui::{self, equivalent_command},
    welcome,
};

/// The most participants that a page has while it is being founded.
pub(crate) const PARTICIPANTS_MAX: usize = FRIENDS_MAX as usize + 1;

/// The form that founds a page for a number of friends. A user without a key gets a new key.
pub(crate) fn view(console: &mut Console<'_>) -> ConsoleView {
    let lead = html! { "You get an invitation for your friends. You decide alone until they have joined, and then everyone has one vote." };
    let main = html! {
        (ui::back_link("./", "Home"))
        (ui::page_header("Found a club", lead, html! {}))
        @if let Some(keys) = console.keys {
            (render_founding_form(console, keys))
            (render_found_with_keys_form(console, keys))
        } @else { (welcome::render_read_only_notice()) }
    };
    ConsoleView::new("Found a club", main)
}

fn render_founding_form(console: &mut Console<'_>, keys: &[OwnKey]) -> Html {
    let form = console.form_state("found");
    let error = |field| form.show_field_error(field).unwrap_or_default();
    let invalid = |field| form.show_field_error(field).map(|_| "true");
    let name = html! {
        input name="name" required autofocus autocomplete="off" autocapitalize="none" spellcheck="false" placeholder="ourclub"
            value=(form.value_or("name", "")) aria-invalid=[invalid("name")];
    };
    let count = html! {
        input .friends type="number" name="count" required min="1" max=(FRIENDS_MAX) value=(form.value_or("count", "3"))
            aria-invalid=[invalid("count")];
    };
    let pages = lookup::list_all_pages(console.client).unwrap_or_default();
    let has_parents = pages.iter().any(|page| page.linked && !page.demonstration);

    html! {
        form .card .start-form method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("act", "found-for-friends"))
            (ui::labelled_field("Name of the club", name, "One word, or a name below another club. All of the club's names end in it, as in www.ourclub.", error("name")))
            (own_name_field(console, &form, "person"))
            (ui::labelled_field("Number of friends", count, "Without you. If fewer friends join, you can continue without the rest. With three or more, the club survives a lost key.", error("count")))
            @if has_parents {
                (checkbox(&form, "request-link", "Ask the club above this name for a link, so that all its readers get your names"))
            }
            (render_more_options(&form))
            (form.render_signing_fields(keys))
            (welcome::render_daemon_start_note(console))
            div .buttons { button { "Found the club" } }
            (equivalent_command(&["found", "NAME", "--friends", "NUMBER", "--name", "YOU"]))
        }
    }
}

pub(crate) fn checkbox(form: &FormState, name: &str, label: &str) -> Html {
    html! { label .check { input type="checkbox" name=(name) checked[form.has_value(name, "on")]; (label) } }
}

/// The fields for founding alone and with records.
fn render_more_options(form: &FormState) -> Html {
    let zone = form.value_or("zone", "");
    let is_used = !zone.is_empty() || form.has_value("alone", "on");
    let records = html! { textarea name="zone" rows="5" spellcheck="false" { (zone) } };

    html! {
        details .fold open[is_used] {
            summary { "More options" }
            div .stack {
                (checkbox(form, "alone", "Found it alone, without friends"))
                (ui::labelled_field("First records", records, "Lines of a zone file, such as: www A 192.0.2.80. A hosts file, or the names of Pi-hole, dnsmasq or Unbound, work too.", ""))
            }
        }
        @if form.has_error_at("ending") || !form.value_or("ending", "").is_empty() {
            div role="group" aria-label="Names in a public domain" {
                @for (value, label) in [("replace", "Replace the ending with the club's name"), ("leave-out", "Leave these names out")] {
                    label .check { input type="radio" name="ending" value=(value) checked[form.has_value("ending", value)]; (label) }
                }
            }
        }
    }
}

/// The field for the user's own name. A user without a key needs a name, because the new key is named after it.
pub(crate) fn own_name_field(console: &mut Console<'_>, form: &FormState, field: &str) -> Html {
    let keys = console.keys.unwrap_or_default();
    let known = &match keys {
        [key] => console.client.chosen_name(&key.public).unwrap_or_else(|| key.name.clone()),
        _ => String::new(),
    };
    let error = form.show_field_error(field);
    let control = html! {
        input name=(field) required[keys.is_empty()] maxlength=(PERSON_NAME_CHARS_MAX) autocomplete="nickname"
            value=(form.value_or(field, known)) aria-invalid=[error.map(|_| "true")];
    };
    ui::labelled_field(
        "Your name",
        control,
        "As your friends will see it.",
        error.unwrap_or_default(),
    )
}

/// The form for a user who has the other participants' keys.
fn render_found_with_keys_form(console: &Console<'_>, keys: &[OwnKey]) -> Html {
    let form = console.form_state("found-by-keys");
    let own =
        html! { select name="me" { @for key in keys { option value=(key.name) { (key.name) } } } };
    html! {
        details .fold .start-form open[form.is_refused()] {
            summary { "I already have the other members' keys" }
            div .card {
                @if keys.is_empty() { (welcome::render_new_key_form("found")) } @else {
                    form .stack method="post" action="do" {
                        (form.render_form_name_field()) (hidden_field("act", "found"))
                        (form.render_text_input(TextInput::new("name", "Name of the club")))
                        (form.render_text_input(TextInput::new("friends", "Other members").with_hint("Their keys, or the names that you gave these keys, separated by commas.")))
                        (ui::labelled_field("Your key", own, "", ""))
                        div .buttons { button { "Found it with these keys" } }
                        (equivalent_command(&["page", "create", "NAME", "--participant", "KEY"]))
                    }
                }
            }
        }
    }
}

/// The first letters of a key, which the founder and a friend can compare.
pub(crate) fn key_comparison_code(key: &PublicKey) -> Html {
    html! { code { (key.stub().trim_end_matches('…')) } }
}

/// Who decides while a page is being founded, and what has to happen next. `None` if the page is not being founded.
pub(crate) fn describe_founding_state(page: &PageReport, people: &DisplayNames) -> Option<String> {
    let progress = page.founding_progress()?;
    let founder = people.person(&progress.founder);
    let admitted = progress.admitted;
    let without_node: Vec<String> =
        progress.without_node.iter().map(|key| people.person(key)).collect();

    Some(if progress.is_open {
        format!(
            "{founder} decides alone. {admitted} of {} admitted so far.",
            format_count(progress.friends as usize, "friend")
        )
    } else if without_node.is_empty() {
        format!(
            "{founder} still has the deciding vote. All votes become equal about a minute after a friend has agreed to that, \
             while {founder}'s machine is on."
        )
    } else {
        format!(
            "{founder} still has the deciding vote. All votes become equal when these people have opened their console \
             and finished joining: {}.",
            without_node.join(", ")
        )
    })
}

/// The [`describe_founding_state`] in a box. Empty if the page is not being founded.
pub(crate) fn render_founding_notice(page: &PageReport, people: &DisplayNames) -> Html {
    html! {
        @if let Some(state) = describe_founding_state(page, people) {
            (ui::notice(StatusTone::Dim, &format!("{} is being founded", djdns_api::text::display_domain(&page.summary.name)), html! { p { (render_untrusted_text(&state)) } }))
        }
    }
}

/// The [`render_founding_notice`], which the user can dismiss until the founding takes its next step.
pub(crate) fn dismissible_notice(console: &Console<'_>, page: &PageReport) -> Html {
    let state = describe_founding_state(page, console.people).unwrap_or_default();
    console.render_dismissible(
        &format!("founding {} {state}", page.summary.page_id),
        render_founding_notice(page, console.people),
    )
}

/// A page with all its participants, if they are few enough for a founding.
pub(crate) fn load_page_if_small(
    console: &mut Console<'_>,
    page: &PageSummary,
) -> Option<PageReport> {
    if page.demonstration || page.participants > PARTICIPANTS_MAX {
        return None;
    }
    console.client.page_info(&page.page_id.to_string()).ok()
}

/// The user's key that founded the page. Empty if there is none, or the founding has ended.
pub(crate) fn founder_keys(page: &PageReport, seats: &[OwnKey]) -> Vec<OwnKey> {
    let founder = page.find_founder().map(|(key, _)| key);
    seats.iter().filter(|own| founder == Some(own.public)).cloned().collect()
}

/// The form with which the founder stops waiting for more friends. Empty for other users, and until a friend is admitted.
pub(crate) fn render_end_founding_form(info: &PageReport, seats: &[OwnKey]) -> Html {
    let page = &info.summary;
    let founder = &founder_keys(info, seats);
    if founder.is_empty() || page.participants < 2 {
        return html! {};
    }
    let form = html! {
        form .stack method="post" action="do" {
            p { "End the founding with the friends who are here. Then all votes are equal, and a new member needs 70 % of the votes." }
            (hidden_field("page", &page.page_id)) (render_signing_fields(founder))
            div .buttons { button .secondary name="act" value="end-founding" { "End the founding" } }
            (equivalent_command(&["admit", &display_domain_ascii(&page.name), "--done"]))
        }
    };
    ui::collapsible("No more friends are coming", form)
}
