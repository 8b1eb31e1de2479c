//! The cards of a club's successors, and the form that renews a club.

use djdns_api::{
    report::{Member, PageReport},
    successors::{Succession, Successor, SuccessorDetailLevel},
    text::{
        display_domain_ascii,
        successors::{CardLine, CardWriter, SuccessorCard},
    },
};
use djdns_client::Client;
use maud::{Html, html};

use super::{
    Console, OwnKey,
    form::TextInput,
    markup::{
        StatusTone, build_url, format_count, render_timestamp, render_untrusted_text, sanitize,
        strip_root_dot,
    },
    message::{render_message, render_text},
    proposals::hidden_field,
    ui::{self, equivalent_command},
};

/// The number of successors that wait for the user's decision.
pub(super) fn count_waiting(console: &mut Console<'_>) -> usize {
    if console.keys.is_none_or(<[OwnKey]>::is_empty) {
        return 0;
    }

    let successions =
        console.load_or_default(|client| client.list_successions(SuccessorDetailLevel::Summary));
    successions.iter().map(|succession| succession.undecided_successors().count()).sum()
}

/// The cards that wait for the user. Empty if none does.
pub(super) fn render_undecided_cards(console: &mut Console<'_>) -> Html {
    if console.keys.is_none_or(<[OwnKey]>::is_empty) {
        return html! {};
    }

    let successions = console.load_or_default(Client::waiting_successions);
    html! {
        @for succession in &successions {
            @if succession.undecided_successors().next().is_some() { (render_successor_cards(console, succession)) }
            (render_missed_changes(console, succession))
            (render_missed_removals(console, succession))
        }
    }
}

/// The part of a page's settings about its successors, or about the page that it has replaced.
pub(super) fn render_settings_section(
    console: &mut Console<'_>,
    page: &PageReport,
    seats: &[OwnKey],
) -> Html {
    let id = &page.summary.page_id.to_string();
    let succession = console.load_or_default(|client| {
        client.fetch_succession(id, SuccessorDetailLevel::Card).map(Some)
    });
    let is_replaced = succession.as_ref().is_some_and(|succession| {
        succession.switched_to.is_some() && succession.page == page.summary.page_id
    });

    html! {
        @if let Some(succession) = &succession {
            (render_succession_links(console, succession, id))
            (render_successor_cards(console, succession))
            (render_missed_changes(console, succession))
            (render_missed_removals(console, succession))
        }
        @if !is_replaced && !seats.is_empty() && !page.summary.demonstration { (renew_form(console, page, seats)) }
    }
}

/// Leads from the history of a renewed page to the history of the old page, and back.
pub(super) fn history_link(console: &mut Console<'_>, id: &str) -> Html {
    let succession = console.load_or_default(|client| {
        client.fetch_succession(id, SuccessorDetailLevel::Summary).map(Some)
    });
    html! { @if let Some(succession) = &succession { (render_succession_links(console, succession, id)) } }
}

/// A page can have both an old page and successors of its own.
fn render_succession_links(
    console: &mut Console<'_>,
    succession: &Succession,
    shown: &str,
) -> Html {
    let page = succession.page;
    let earlier = if page.to_string() == shown && succession.successors.count > 0 {
        console.load_or_default(|client| client.find_predecessor_succession(page))
    } else {
        None
    };

    html! {
        (render_succession_link(succession, shown))
        @if let Some(earlier) = &earlier { (render_succession_link(earlier, shown)) }
    }
}

fn render_succession_link(succession: &Succession, shown: &str) -> Html {
    let Some(new) = succession.switched_to else { return html! {} };
    let old = succession.page.to_string();

    let body = html! {
        p {
            @if old == shown {
                "This is the old page of the club. " a href=(build_url("page", &[("id", &new.to_string())])) { "Go to the new page" }
            } @else {
                "This club was renewed. " a href=(build_url("page", &[("id", &old), ("show", "history")])) { "Show the history of the old page" }
            }
        }
    };
    ui::notice(StatusTone::Dim, "", body)
}

fn new_card_writer<'a>(console: &Console<'a>) -> CardWriter<'a> {
    CardWriter { people: console.people, now: console.now, is_complete: false }
}

/// The successors of one page, side by side.
pub(super) fn render_successor_cards(console: &Console<'_>, succession: &Succession) -> Html {
    let successors = &succession.successors;
    html! {
        @if successors.count > 0 {
            div .successors .cards[successors.count > 1] {
                @for successor in &successors.first {
                    (render_successor_card(&new_card_writer(console).build_card(succession, successor), decision_form(console, succession, successor)))
                }
            }
        }
        @if successors.omitted_count() > 0 { p .dim { "And " (format_count(successors.omitted_count(), "further page")) " with less support." } }
    }
}

fn render_successor_card(card: &SuccessorCard, form: Html) -> Html {
    let body = html! {
        @for lines in card.lines.chunk_by(|line, next| matches!((line, next), (CardLine::Record(_), CardLine::Record(_)))) {
            @match &lines[0] {
                CardLine::Fact(fact) => { (render_text(fact)) }
                CardLine::Warning(warning) => { (ui::notice(StatusTone::Notice, "", render_message(warning))) }
                CardLine::Record(_) => {
                    // A forged record is the reason not to follow, so the fold is open.
                    details .fold open {
                        summary { "Details" }
                        div { @for line in lines { @if let CardLine::Record(record) = line { p .small { code { (render_untrusted_text(record)) } } } } }
                    }
                }
            }
        }
        (form)
    };
    ui::card(&card.title, html! {}, body)
}

fn own_member_keys(console: &Console<'_>, succession: &Succession) -> Vec<OwnKey> {
    let keys = console.keys.unwrap_or_default().iter();
    keys.filter(|own| succession.own_keys.contains(&own.public)).cloned().collect()
}

fn decision_form(console: &Console<'_>, succession: &Succession, successor: &Successor) -> Html {
    if console.keys.is_none() {
        return html! {};
    }

    let form = console.form_state(&format!("successor-{}", successor.page.short()));
    let is_chosen = succession.switched_to == Some(successor.page);
    let is_member = succession.is_member() && !successor.leaves_user_out();
    let keys = if is_member && successor.stored.is_some() {
        own_member_keys(console, succession)
    } else {
        Vec::new()
    };

    html! {
        form .stack method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("page", &succession.page.to_string())) (hidden_field("successor", &successor.page.to_string()))
            @if succession.is_light { (hidden_field("light", "on")) }
            (form.render_signing_fields(&keys))
            @if succession.needs_replace_option(successor) {
                label .check { input type="checkbox" name="split" checked[form.has_value("split", "on")]; "Follow it although the club is split" }
            }
            div .buttons {
                @if is_chosen {
                    @if is_member && !successor.is_endorsed_by_user {
                        button name="act" value="switch-page" { "Endorse the new page" }
                    }
                    button .secondary name="act" value="switch-back" { "Return to the old page" }
                } @else {
                    @if successor.stored.is_none() {
                        button name="act" value="fetch-successor" { "Fetch and compare it" }
                    } @else if is_member {
                        button name="act" value="switch-page" { "Switch to the new page" }
                    } @else if !succession.is_member() {
                        button .secondary[succession.needs_replace_option(successor)] name="act" value="switch-page" { "Follow the new page" }
                    } @else {
                        @if succession.can_rejoin(successor) { button name="act" value="rejoin-page" { "Ask to come back" } }
                        button .secondary name="act" value="switch-page" { "Follow it without a vote" }
                    }
                    @if !successor.is_declined {
                        button .secondary name="act" value="decline-successor" formnovalidate { "Decline" }
                    }
                }
            }
            (equivalent_command(&["page", "successors", strip_root_dot(&succession.selector), "--all"]))
        }
    }
}

fn render_missed_changes(console: &mut Console<'_>, succession: &Succession) -> Html {
    if succession.missed_changes == 0 {
        return html! {};
    }
    let Some(changes) =
        console.load_or_default(|client| client.missed_changes(succession.page).map(Some))
    else {
        return html! {};
    };

    let form = console.form_state(&format!("missed-{}", succession.page.short()));
    let buttons = html! {
        form .stack method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("page", &succession.page.to_string()))
            (form.render_signing_fields(&own_member_keys(console, succession)))
            div .buttons {
                button name="act" value="propose-missed" { "Propose these changes" }
                button .secondary name="act" value="dismiss-missed" formnovalidate { "Dismiss them" }
            }
        }
    };
    render_successor_card(
        &new_card_writer(console).build_missed_changes_card(&succession.name, &changes),
        buttons,
    )
}

fn render_missed_removals(console: &Console<'_>, succession: &Succession) -> Html {
    let members = &succession.missed_removals.first;
    let Some(new) = succession.switched_to.filter(|_| !members.is_empty()) else { return html! {} };

    let form = console.form_state(&format!("removals-{}", succession.page.short()));
    let buttons = html! {
        form .stack method="post" action="do" {
            (form.render_form_name_field()) (hidden_field("page", &new.to_string()))
            @for member in members { (hidden_field("member", &member.to_string())) }
            (super::seats::render_pruning_offer(&form))
            (form.render_signing_fields(&own_member_keys(console, succession)))
            div .buttons { button name="act" value="remove-members" { "Propose the removal" } }
        }
        form method="post" action="do" {
            (hidden_field("page", &succession.page.to_string()))
            button .secondary name="act" value="dismiss-missed" { "Dismiss the old page's changes" }
        }
    };
    render_successor_card(&new_card_writer(console).build_missed_removals_card(succession), buttons)
}

fn renew_form(console: &Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Html {
    let form = console.form_state("renew");
    let club = &display_domain_ascii(&page.summary.name);
    let is_other = |member: &&Member| !matches!(seats, [only] if only.public == member.key);

    let body = html! {
        p {
            "If so many members are gone that the rest cannot remove them by vote, renew the club. That founds a new page with the "
            "same names and the remaining members. Each of them then approves it under Votes. The same step renames a club."
        }
        details .fold #renew open[form.is_refused()] {
            summary { "Renew the club…" }
            form .stack method="post" action="do" {
                (form.render_form_name_field()) (hidden_field("page", &page.summary.page_id))
                label .check {
                    input type="checkbox" name="only-active" checked[form.has_value("only-active", "on")];
                    "Keep only the members whose own machines can sign, and who still vote"
                }
                // A large page lists only some members, so the names are typed.
                @if page.summary.participants > page.roster.len() {
                    (form.render_text_input(TextInput::new("without", "Members to leave out").with_hint("Their names, separated by commas.")))
                } @else {
                    fieldset {
                        legend { "Members to leave out" }
                        @for member in page.roster.iter().filter(is_other) {
                            label .check {
                                input type="checkbox" name="without" value=(member.key) checked[form.has_value("without", &member.key.to_string())];
                                span {
                                    (sanitize(&console.people.person(&member.key)))
                                    @if let Some(seen) = member.last_met { span .dim { ", last seen " (render_timestamp(seen, console.now)) } }
                                }
                            }
                        }
                    }
                }
                (form.render_text_input(TextInput::new("rename", "New name").with_hint("Only to rename the club, as from ff to ff.ct. No member has to be left out for that.")))
                @if form.is_refused() {
                    label .check { input type="checkbox" name="few-signers" checked[form.has_value("few-signers", "on")]; "Found the page even if too few members can sign, or active members are left out" }
                }
                (form.render_signing_fields(seats))
                div .buttons { button .danger name="act" value="renew" { "Found the new page" } }
                (equivalent_command(&["page", "renew", club, "--without", "NAME"]))
            }
        }
    };
    ui::card("Renew", html! {}, body)
}
