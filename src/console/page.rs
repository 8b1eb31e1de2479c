//! One page: its proposals, names and participants, and the forms that change them.

use maud::{Markup, html};

use super::{
    Console, Fields, OwnKey, View, answer, founding, history, invite,
    markup::{
        Tone, badge, bare, clean, command, counted, link, number, plain, sentence, short, time,
    },
    participants,
    proposals::{self, hidden, signature},
};
use crate::{
    control::{
        excerpt::{Excerpt, ExcerptOf, NameRow, Subject},
        report::{PageReport, PageSummary},
        request::{Answer, Failure, Request},
        sync_status,
    },
    page::{
        icann,
        name::{Name, Owner},
    },
};

/// The most names that are shown (choice: a few screens).
const NAMES_SHOWN: usize = 100;
/// The most participants that are shown. The notice of a founding needs the whole roster.
const PARTICIPANTS_SHOWN: usize = founding::PARTICIPANTS_MAX;

/// An excerpt with the page's report.
struct Overview {
    page: PageReport,
    names: Vec<NameRow>,
    more: usize,
    sealed_by: Vec<String>,
    sealed_by_count: usize,
}

impl Overview {
    fn of(excerpt: Excerpt) -> Result<Overview, Failure> {
        let Excerpt { page, names, more, sealed_by, sealed_by_count, .. } = excerpt;
        let page =
            page.ok_or_else(|| Failure::refused("the daemon sent no overview: restart it"))?;
        Ok(Overview { page, names, more, sealed_by, sealed_by_count })
    }
}

pub fn view(console: &mut Console<'_>, query: &Fields) -> Result<View, Failure> {
    let page = query.get("id").to_owned();
    let after = Owner::parse(query.get("after"), &Name::root())
        .ok()
        .filter(|_| !query.get("after").is_empty());
    let of = ExcerptOf {
        page: page.clone(),
        find: query.get("find").to_owned(),
        after,
        names: NAMES_SHOWN,
        participants: PARTICIPANTS_SHOWN,
        subject: Subject::Overview,
    };
    let excerpt = answer!(console, Request::Excerpt(of), Answer::Excerpt(excerpt) => excerpt);
    let excerpt = Overview::of(*excerpt)?;
    let summary = &excerpt.page.summary;
    let seats = console.seats_on(summary);
    let title = clean(bare(&summary.name));
    let main = html! {
        (head(&excerpt, console))
        @match query.get("show") {
            "history" => (history::section(console, summary, &seats, query)?),
            "invite" => {
                @if excerpt.page.roster.iter().all(|seat| seat.node.is_none()) {
                    p .notice { "No node hosts this page, so requests to join reach no participant. A participant must host it first." }
                    (host_form(&excerpt, &seats))
                }
                (invite::section(console, summary)?)
            },
            _ => {
                (missing(&excerpt, console, &seats))
                (founding::end_form(&excerpt.page, &seats))
                (proposals::section(console, summary, &seats)?)
                (names(&excerpt, query))
                (change(console, summary, &seats))
                (participants::section(console, &excerpt.page, &seats))
            }
        }
    };
    Ok(View::new(title, main))
}

fn head(excerpt: &Overview, console: &Console<'_>) -> Markup {
    let page = &excerpt.page;
    let summary = &page.summary;
    let id = &summary.page_id;
    let remarks = sync_status::of(summary);
    html! {
        h1 { (plain(bare(&summary.name))) }
        nav .tabs aria-label="Page" {
            a href=(link("page", &[("id", id)])) { "Names and proposals" }
            a href=(link("page", &[("id", id), ("show", "history")])) { "History" }
            @if !summary.demonstration { a href=(link("page", &[("id", id), ("show", "invite")])) { "Invite" } }
        }
        p .dim {
            (counted(summary.entries, "name")) ", " (counted(summary.participants, "participant")) ". Sealed "
            (time(page.sealed, console.now))
            @if !excerpt.sealed_by.is_empty() {
                " by " (plain(&console.people.names(&excerpt.sealed_by)))
                @if excerpt.sealed_by_count > excerpt.sealed_by.len() {
                    " and " (number(excerpt.sealed_by_count - excerpt.sealed_by.len())) " more"
                }
            }
            "."
        }
        (founding::notice(page, console.people))
        @if !remarks.is_empty() { p .notice { (plain(&remarks)) } }
        @if !page.fresh { p .notice { (sentence(&console.people.named(&page.freshness))) } }
    }
}

/// What the page still needs of this user: trust on this machine, and a node that signs for the user's seat.
fn missing(excerpt: &Overview, console: &Console<'_>, seats: &[OwnKey]) -> Markup {
    let summary = &excerpt.page.summary;
    let name = bare(&summary.name);
    html! {
        @if !summary.linked && console.keys.is_some() {
            form .card method="post" action="do" {
                p { "This page's names do not resolve on this machine yet, because no trusted page links to it." }
                @if is_public(&summary.name) {
                    p .notice {
                        (plain(name)) " also exists in the public DNS. On this machine the page would replace all public names below it."
                    }
                }
                (hidden("page", &summary.page_id)) (hidden("name", &summary.name))
                (super::pages::replace_box())
                button name="act" value="trust" { "Trust the page" }
                (command(&["page", "join", name, &short(&summary.page_id)]))
            }
        }
        @if seats.is_empty() && !summary.demonstration { (join_form(console, summary)) }
        (host_form(excerpt, seats))
    }
}

/// The form that hosts the page, if one of the user's keys has no node yet.
fn host_form(excerpt: &Overview, seats: &[OwnKey]) -> Markup {
    let summary = &excerpt.page.summary;
    let is_unnamed = |own: &&OwnKey| {
        excerpt.page.roster.iter().any(|one| one.key == own.key && one.node.is_none())
    };
    let unnamed: Vec<OwnKey> = seats.iter().filter(is_unnamed).cloned().collect();
    let name = bare(&summary.name);
    html! {
        @if !unnamed.is_empty() && !summary.demonstration {
            form .card method="post" action="do" {
                p {
                    "No machine hosts this page for you yet. Changes become final once enough participants' machines sign them."
                }
                (hidden("page", &summary.page_id)) (signature(&unnamed))
                button name="act" value="host" { "Host the page" }
                (command(&["host", name]))
            }
        }
    }
}

/// Whether a page has the name of a public top-level domain.
fn is_public(page: &str) -> bool {
    let name = Name::parse(page).ok();
    let top = name.filter(|name| name.parent().is_some_and(|above| above.is_root()));
    top.is_some_and(|top| top.labels().any(icann::is_delegated))
}

/// The form that requests to join the page, as an invitation does.
fn join_form(console: &Console<'_>, page: &PageSummary) -> Markup {
    let keys = console.keys.unwrap_or_default();
    let line = invite::to(page, None).unwrap_or_default();
    html! {
        @if !keys.is_empty() && !line.is_empty() {
            form .card method="post" action="do" {
                p { "You are not a participant of this page. Its participants decide who can join." }
                (hidden("line", &line)) (signature(keys))
                label { "Your name" input name="name" maxlength="40" placeholder="shown to the participants"; }
                @if !page.linked { (super::pages::replace_box()) }
                button name="act" value="join" { "Request to join" }
                (command(&["join", &line]))
            }
        }
    }
}

fn names(excerpt: &Overview, query: &Fields) -> Markup {
    let summary = &excerpt.page.summary;
    let (id, find) = (&summary.page_id, query.get("find"));
    html! {
        section {
            h2 { "Names" }
            @if summary.entries > 10 || !find.is_empty() {
                form .find role="search" {
                    (hidden("id", id))
                    label { "Find a name" input type="search" name="find" value=(find); }
                    button { "Find" }
                }
            }
            @if excerpt.names.is_empty() { p .dim { "No names found." } }
            @else {
                div .wide {
                    table .names {
                        thead { tr { th { "Name" } th { "Type" } th { "Data" } } }
                        tbody { @for row in &excerpt.names { (name(row, summary)) } }
                    }
                }
            }
            @if let Some(last) = excerpt.names.last().filter(|_| excerpt.more > 0) {
                p {
                    a href=(link("page", &[("id", id), ("find", find), ("after", &last.owner.to_string())])) {
                        "Next names (" (number(excerpt.more)) " more)"
                    }
                }
            }
            (command(&["page", "export", bare(&summary.name)]))
        }
    }
}

fn name(row: &NameRow, page: &PageSummary) -> Markup {
    let owner = row.owner.to_string();
    let whole = match &*owner {
        "@" => page.name.clone(),
        owner => format!("{owner}.{}", if page.name == "." { "" } else { &page.name }),
    };
    html! {
        @for (n, record) in row.records.iter().enumerate() {
            tr {
                td {
                    @if n == 0 {
                        a href=(link("why", &[("name", &whole)])) { (plain(&owner)) }
                        @if row.soft { " " (badge(Tone::Notice, "not final")) }
                    }
                }
                td { (record.rtype) }
                td .data { code { (plain(&record.data)) } }
            }
        }
        @if row.more > 0 { tr { td {} td {} td .dim { "and " (number(row.more)) " more" } } }
    }
}

/// The form that proposes records, or asks for them where the user has no vote.
fn change(console: &Console<'_>, page: &PageSummary, seats: &[OwnKey]) -> Markup {
    let Some(keys) = console.keys else { return html! {} };
    let votes = !seats.is_empty();
    let signers = if votes { seats } else { keys };
    let command_words: &[&str] = match votes {
        true => &["propose", bare(&page.name), "set", "NAME", "TYPE", "DATA"],
        false => &["request", bare(&page.name), "set", "NAME", "TYPE", "DATA"],
    };
    html! {
        section .card #change {
            h2 { @if votes { "Propose a change" } @else { "Request a name" } }
            @if signers.is_empty() { (new_key()) } @else {
                @if !votes { p { "You cannot vote on this page. Its participants decide on your request." } }
                form method="post" action="do" {
                    (hidden("page", &page.page_id))
                    div .fields {
                        label { "Name" input name="owner" required maxlength="1000" autocomplete="off" placeholder="www"; }
                        label .short { "Type" input name="type" list="types" value="A" required autocomplete="off"; }
                        label { "Data" input name="data" autocomplete="off" placeholder="192.0.2.1"; }
                    }
                    datalist #types {
                        @for rtype in ["A", "AAAA", "CNAME", "MX", "TXT", "SRV", "NS", "CAA", "HTTPS"] { option value=(rtype) {} }
                    }
                    label { @if votes { "Reason" } @else { "Message" } input name="reason" maxlength="500"; }
                    (signature(signers))
                    div .buttons {
                        button name="act" value={ @if votes { "set" } @else { "ask" } } { @if votes { "Propose" } @else { "Request" } }
                        @if votes { button .quiet name="act" value="delete" { "Propose to delete the name" } }
                    }
                }
                (command(command_words))
            }
        }
    }
}

/// The form that makes a key.
pub fn new_key() -> Markup {
    html! {
        form method="post" action="do" {
            p { "A key signs your votes and proposals. Its secret stays on this machine." }
            label {
                "Key name (letters, digits, . _ -)"
                input name="name" required maxlength="63" autocomplete="off" pattern="[A-Za-z0-9._\\-]+";
            }
            label { "Passphrase" input type="password" name="passphrase" autocomplete="new-password" placeholder="none"; }
            button name="act" value="new-key" { "Create a key" }
        }
        (command(&["key", "new", "NAME"]))
    }
}
