//! The cards of a club's successors, and the form that renews a club.

use maud::{Markup, html};

use super::{
    Console, OwnKey,
    form::Input,
    markup::{Tone, bare, sanitize, counted, link, plain, time},
    proposals::hidden,
    ui::{self, command},
};
use crate::{
    api::{
        report::{PageReport, Participant},
        successors::{SuccessorDetailLevel, Succession, Successor},
    },
    client::Client,
    page::outside_use::OutsideUse,
    text::successors::{SuccessorCard, CardLine, CardWriter},
    time::Timestamp,
};

/// The number of successors that wait for the user's decision.
pub(super) fn count_waiting(console: &mut Console<'_>) -> usize {
    if console.keys.is_none_or(<[OwnKey]>::is_empty) {
        return 0;
    }

    let successions = console.load(|client| client.list_successions(SuccessorDetailLevel::Summary));
    successions.iter().map(|succession| succession.undecided_successors().count()).sum()
}

/// The cards that wait for the user. Empty if none does.
pub(super) fn waiting(console: &mut Console<'_>) -> Markup {
    if console.keys.is_none_or(<[OwnKey]>::is_empty) {
        return html! {};
    }

    let successions = console.load(Client::waiting_successions);
    html! {
        @for succession in &successions {
            @if succession.undecided_successors().next().is_some() { (cards(console, succession)) }
            (missed_changes(console, succession))
            (missed_removals(console, succession))
        }
    }
}

/// The part of a page's settings about its successors, or about the page that it has replaced.
pub(super) fn settings(console: &mut Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let id = &page.summary.page_id;
    let succession = console.load(|client| client.fetch_succession(id, SuccessorDetailLevel::Card).map(Some));
    let is_replaced = succession
        .as_ref()
        .is_some_and(|succession| succession.switched_to.is_some() && succession.page.to_string() == *id);

    html! {
        @if let Some(succession) = &succession {
            (other_pages(console, succession, id))
            (cards(console, succession))
            (missed_changes(console, succession))
            (missed_removals(console, succession))
        }
        @if !is_replaced && !seats.is_empty() && !page.summary.demonstration { (renew_form(console, page, seats)) }
    }
}

/// Leads from the history of a renewed page to the history of the old page, and back.
pub(super) fn history_link(console: &mut Console<'_>, id: &str) -> Markup {
    let succession = console.load(|client| client.fetch_succession(id, SuccessorDetailLevel::Summary).map(Some));
    html! { @if let Some(succession) = &succession { (other_pages(console, succession, id)) } }
}

/// A page can have both an old page and successors of its own.
fn other_pages(console: &mut Console<'_>, succession: &Succession, shown: &str) -> Markup {
    let page = succession.page;
    let earlier = if page.to_string() == shown && succession.successors.count > 0 {
        console.load(|client| client.find_predecessor_succession(page))
    } else {
        None
    };

    html! {
        (other_page(succession, shown))
        @if let Some(earlier) = &earlier { (other_page(earlier, shown)) }
    }
}

fn other_page(succession: &Succession, shown: &str) -> Markup {
    let Some(new) = succession.switched_to else { return html! {} };
    let old = succession.page.to_string();

    let body = html! {
        p {
            @if old == shown {
                "This is the old page of the club. " a href=(link("page", &[("id", &new.to_string())])) { "Go to the new page" }
            } @else {
                "This club was renewed. " a href=(link("page", &[("id", &old), ("show", "history")])) { "Show the history of the old page" }
            }
        }
    };
    ui::notice(Tone::Dim, "", body)
}

fn writer<'a>(console: &Console<'a>) -> CardWriter<'a> {
    CardWriter { people: console.people, now: console.now, is_complete: false }
}

/// The successors of one page, side by side.
pub(super) fn cards(console: &Console<'_>, succession: &Succession) -> Markup {
    let successors = &succession.successors;
    html! {
        @if successors.count > 0 {
            div .successors .cards[successors.count > 1] {
                @for successor in &successors.first {
                    (card(&writer(console).build_card(succession, successor), decision_form(console, succession, successor)))
                }
            }
        }
        @if successors.omitted_count() > 0 { p .dim { "And " (counted(successors.omitted_count(), "further page")) " with less support." } }
    }
}

fn card(card: &SuccessorCard, form: Markup) -> Markup {
    let body = html! {
        @for line in &card.lines {
            @match line {
                CardLine::Fact(fact) => { p { (plain(fact)) } }
                CardLine::Warning(warning) => { (ui::notice(Tone::Notice, "", html! { p { (plain(warning)) } })) }
                CardLine::Record(record) => { p .small { code { (plain(record)) } } }
            }
        }
        (form)
    };
    ui::card(&card.title, html! {}, body)
}

fn member_keys(console: &Console<'_>, succession: &Succession) -> Vec<OwnKey> {
    let keys = console.keys.unwrap_or_default().iter();
    keys.filter(|own| succession.own_keys.contains(&own.public)).cloned().collect()
}

fn decision_form(console: &Console<'_>, succession: &Succession, successor: &Successor) -> Markup {
    if console.keys.is_none() {
        return html! {};
    }

    let form = console.form(&format!("successor-{}", successor.page.short()));
    let is_chosen = succession.switched_to == Some(successor.page);
    let is_member = succession.is_member() && !successor.leaves_user_out();
    let keys = if is_member && successor.stored.is_some() {
        member_keys(console, succession)
    } else {
        Vec::new()
    };
    let replaces = successor.stored.as_ref().is_some_and(|stored| {
        stored.displaces.is_some()
            || stored.name != succession.name && OutsideUse::for_name(&stored.name).is_some()
    });

    html! {
        form .stack method="post" action="do" {
            (form.marker()) (hidden("page", &succession.page.to_string())) (hidden("successor", &successor.page.to_string()))
            @if succession.is_light { (hidden("light", "on")) }
            (form.signature(&keys))
            @if succession.needs_replace_option(successor) {
                label .check { input type="checkbox" name="split" checked[form.has("split", "on")]; "Follow it although the club is split" }
            }
            @if !is_chosen && (replaces || form.is_refused() && !succession.needs_replace_option(successor)) {
                label .check { input type="checkbox" name="replace"; "Replace whatever has this name on this machine now" }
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
            (command(&["page", "successors", bare(&succession.selector), "--all"]))
        }
    }
}

fn missed_changes(console: &mut Console<'_>, succession: &Succession) -> Markup {
    if succession.missed_changes == 0 {
        return html! {};
    }
    let Some(changes) = console.load(|client| client.missed_changes(succession.page).map(Some))
    else {
        return html! {};
    };

    let form = console.form(&format!("missed-{}", succession.page.short()));
    let buttons = html! {
        form .stack method="post" action="do" {
            (form.marker()) (hidden("page", &succession.page.to_string()))
            (form.signature(&member_keys(console, succession)))
            div .buttons {
                button name="act" value="propose-missed" { "Propose these changes" }
                button .secondary name="act" value="dismiss-missed" formnovalidate { "Dismiss them" }
            }
        }
    };
    card(&writer(console).build_missed_changes_card(&succession.name, &changes), buttons)
}

fn missed_removals(console: &Console<'_>, succession: &Succession) -> Markup {
    let members = &succession.missed_removals.first;
    let Some(new) = succession.switched_to.filter(|_| !members.is_empty()) else { return html! {} };

    let form = console.form(&format!("removals-{}", succession.page.short()));
    let buttons = html! {
        form .stack method="post" action="do" {
            (form.marker()) (hidden("page", &new.to_string()))
            @for member in members { (hidden("member", &member.to_string())) }
            (super::seats::departure_step(&form))
            (form.signature(&member_keys(console, succession)))
            div .buttons { button name="act" value="remove-members" { "Propose the removal" } }
        }
        form method="post" action="do" {
            (hidden("page", &succession.page.to_string()))
            button .secondary name="act" value="dismiss-missed" { "Dismiss the old page's changes" }
        }
    };
    card(&writer(console).build_missed_removals_card(succession), buttons)
}

fn renew_form(console: &Console<'_>, page: &PageReport, seats: &[OwnKey]) -> Markup {
    let form = console.form("renew");
    let club = bare(&page.summary.name);
    let is_other = |member: &&Participant| !matches!(seats, [only] if only.key == member.key);

    let body = html! {
        p {
            "If so many members are gone that the rest cannot remove them by vote, renew the club. That founds a new page with the "
            "same names and the remaining members. Each of them then approves it under Votes. The same step renames a club."
        }
        details .fold #renew open[form.is_refused()] {
            summary { "Renew the club…" }
            form .stack method="post" action="do" {
                (form.marker()) (hidden("page", &page.summary.page_id))
                label .check {
                    input type="checkbox" name="only-active" checked[form.has("only-active", "on")];
                    "Keep only the members whose own machines can sign, and who still vote"
                }
                // A large page lists only some members, so the names are typed.
                @if page.summary.participants > page.roster.len() {
                    (form.input(Input::new("without", "Members to leave out").hint("Their names, separated by commas.")))
                } @else {
                    fieldset {
                        legend { "Members to leave out" }
                        @for member in page.roster.iter().filter(is_other) {
                            label .check {
                                input type="checkbox" name="without" value=(member.key) checked[form.has("without", &member.key)];
                                span {
                                    (sanitize(&console.people.name(&member.key)))
                                    @if let Some(seen) = member.last_met { span .dim { ", last seen " (time(Timestamp(seen), console.now)) } }
                                }
                            }
                        }
                    }
                }
                (form.input(Input::new("rename", "New name").hint("Only to rename the club, as from ff to ff.ct. No member has to be left out for that.")))
                @if !form.value("rename", "").is_empty() {
                    label .check { input type="checkbox" name="leftovers" checked[form.has("leftovers", "on")]; "Rename the club without the listed names" }
                }
                @if form.is_refused() {
                    label .check { input type="checkbox" name="few-signers" checked[form.has("few-signers", "on")]; "Found the page even if too few members can sign, or active members are left out" }
                    label .check { input type="checkbox" name="replace"; "Replace whatever has this name on this machine now" }
                }
                (form.signature(seats))
                div .buttons { button .danger name="act" value="renew" { "Found the new page" } }
                (command(&["page", "renew", club, "--without", "NAME"]))
            }
        }
    };
    ui::card("Renew", html! {}, body)
}
