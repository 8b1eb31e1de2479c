//! What waits for the decision of the user's keys.

use maud::{Markup, html};

use super::{
    Console, KEYS_ASKED, People, View, answer,
    markup::{bare, command, link, plain, sentence},
    proposals::{Voters, hidden, signature},
};
use crate::{
    control::{
        report::{InboxReport, PetitionReport},
        request::{Answer, Failure, Request},
        review::{ReviewAnswer, ReviewRequest},
    },
    key::PublicKey,
};

/// The inboxes of the user's keys.
pub fn all(console: &mut Console<'_>) -> Result<Vec<InboxReport>, Failure> {
    let mut inboxes = Vec::new();
    for own in console.keys.unwrap_or_default().iter().take(KEYS_ASKED) {
        let Ok(key) = PublicKey::parse(&own.key) else { continue };
        let request = Request::Inbox { key: key.raw() };
        inboxes.push(answer!(console, request, Answer::Inbox(inbox) => inbox));
    }
    Ok(inboxes)
}

/// The number of proposals, batches and requests that wait for the user's keys.
pub fn waiting(console: &mut Console<'_>) -> usize {
    let keys = console.keys.unwrap_or_default().iter().take(KEYS_ASKED);
    let viewers: Vec<_> =
        keys.filter_map(|own| Some(PublicKey::parse(&own.key).ok()?.raw())).collect();
    if viewers.is_empty() {
        return 0;
    }
    match console.source.ask(Request::Review(ReviewRequest::Waiting { viewers })) {
        Ok(Answer::Review(ReviewAnswer::Waiting(count))) => count,
        _ => 0,
    }
}

/// The number of decisions in an inbox.
pub fn decisions(inbox: &InboxReport) -> usize {
    let pages = inbox.pages.iter();
    let count = pages.map(|page| {
        page.batches.len() + page.operations.len() + page.more_operations + page.petitions.len()
    });
    count.sum::<usize>() + inbox.unhosted.len()
}

pub fn view(console: &mut Console<'_>) -> Result<View, Failure> {
    if console.keys.is_none() {
        let main = html! {
            h1 { "Decide" }
            p { "This address is read-only. To vote and propose with your keys, run:" }
            (command(&["open"]))
        };
        return Ok(View::new("Decide", main));
    }
    let inboxes = all(console)?;
    let requests = answer!(console, Request::OwnPetitions,
        Answer::Petitions { petitions, .. } => petitions);
    let keys = console.keys.unwrap_or_default();
    let people = console.people;
    let main = html! {
        h1 { "Decide" }
        @if keys.is_empty() {
            p { "You have no key yet. You need a key to participate in a page." }
            (super::page::new_key())
        } @else if inboxes.iter().all(|inbox| decisions(inbox) == 0) {
            p { "Nothing needs your decision." }
        }
        @for inbox in &inboxes {
            @let own: Vec<_> = keys.iter().filter(|own| own.key == inbox.key).cloned().collect();
            @for page in &inbox.pages {
                @let voters = Voters { page: &page.page, id: &page.page_id, back: "inbox", hints: true, seats: &own, people };
                section {
                    h2 {
                        a href=(link("page", &[("id", &page.page_id)])) { (plain(bare(&page.page))) }
                        @if keys.len() > 1 { " as " (plain(&people.name(&inbox.key))) }
                    }
                    @for batch in &page.batches { (voters.batch(batch)) }
                    @for operation in &page.operations { (voters.operation(operation)) }
                    @if page.more_operations > 0 { p { "and " (page.more_operations) " more" } }
                    @for petition in &page.petitions { (voters.petition(petition)) }
                    @for one in &page.superseded {
                        p .notice {
                            "Your proposal " (plain(&people.named(&one.change))) " was replaced by "
                            (plain(&people.named(&one.by.change))) ". If you still want it, propose it again."
                        }
                    }
                }
            }
            @for page in &inbox.unhosted {
                form .card method="post" action="do" {
                    p { "No machine hosts " (plain(bare(page))) " for you yet, so your vote power does not help to make changes final." }
                    (hidden("page", page)) (signature(&own))
                    button name="act" value="host" { "Host the page" }
                    (command(&["host", bare(page)]))
                }
            }
            @for words in &inbox.unsealed { p .notice { (sentence(&people.named(words))) } }
            @for one in &inbox.removed {
                p .notice {
                    "You are no longer a participant of " (plain(&one.page)) ", as " (plain(&people.name(&one.by))) " proposed"
                    @if !one.reason.is_empty() { ": " (plain(&one.reason)) } "."
                }
            }
        }
        (command(&["inbox"]))
        @if !requests.is_empty() {
            section {
                h2 { "Your requests" }
                ul { @for one in &requests { (own_request(one, people)) } }
                (command(&["request", "status"]))
            }
        }
        @if !keys.is_empty() {
            section {
                h2 { "Your keys" }
                p { "These are your public keys, which you can share. Friends use them to found a page with you." }
                ul { @for key in keys { li { strong { (plain(&key.name)) } " " code .key { (key.key) } } } }
                (command(&["key", "list"]))
                details { summary { "Create another key" } (super::page::new_key()) }
            }
        }
    };
    Ok(View::new("Decide", main))
}

/// What became of a request that this user made.
fn own_request(one: &PetitionReport, people: &People) -> Markup {
    html! {
        li {
            a href=(link("page", &[("id", &one.page_id)])) { (plain(bare(&one.page))) } ": "
            (plain(&people.named(&one.change))) " – " strong { (plain(&one.state)) }
            @if let Some(by) = &one.refused_by { " by " (plain(&people.name(by))) }
            @if !one.reason.is_empty() { ": " (plain(&one.reason)) }
        }
    }
}
