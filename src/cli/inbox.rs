//! `djdns inbox`: open proposals and petitions for one participant, on all pages.

use std::io::{self, IsTerminal};

use clap::Args;

use super::{
    args::Author,
    context::Context,
    output::{self, Paint, Style},
    proposals::{
        self,
        cards::{self, Cards},
    },
    requests, retry, terminal,
};
use crate::{
    client::{
        self, ClientError, Result, inbox::is_empty_here, inbox::unhosted, review::Reviews,
        signing::Acquaintances, text::short,
    },
    control::plain_text::list_item,
    control::{
        peers::OfferedPage,
        report::{InboxPage, InboxReport, Removed, Superseded},
        shell_word::typed,
    },
    text::{bare, review::standing},
    time::date,
};

mod review;

/// Show what waits for your vote, on all pages.
///
/// Lists the open proposals that you have not voted on, each as a sentence with its changes and expiry. A batch is one item.
/// Also lists petitions, which are requests by people who are not participants. For some days it lists your
/// proposals that have failed or need more votes, with the reason.
///
/// On a terminal the command then asks you to approve, reject or skip each item; `q` quits. Approving a petition
/// proposes it with your vote. Your passphrase is needed only when you decide. With --json, or if the output is a
/// pipe, the command only lists. You can also decide with `djdns vote PAGE PROPOSAL` and `djdns propose PAGE
/// --from-request ID`.
///
/// Lines that begin with `-` name pages that wait for your `djdns host`, pages that you were removed from, and
/// pages that list you as a participant but that only peers have. Before you fetch such a page, compare its id
/// with the other participants: anyone can found a page with any name and any keys.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns inbox --as alice")]
pub struct Inbox {
    #[command(flatten)]
    author: Author,
}

impl Inbox {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let mut inboxes = context.inbox(self.author.key.as_deref())?;
        // An older daemon lists only superseded proposals, in the inbox itself.
        let setbacks = context.setbacks(self.author.key.as_deref()).ok();
        if context.json {
            // What peers offer to one key does not keep a script from the inbox of another.
            let mut waiting: Vec<&InboxReport> = inboxes
                .iter()
                .map(|inbox| &inbox.report)
                .filter(|inbox| !is_empty_here(inbox))
                .collect();
            if waiting.is_empty() {
                waiting.extend(inboxes.first().map(|inbox| &inbox.report));
            }
            return match &waiting[..] {
                [inbox] => {
                    output::print_json(&retry::WithSetbacks::new(inbox, setbacks.as_deref()))
                }
                _ => {
                    let keys: Vec<&str> = waiting.iter().map(|inbox| &*inbox.key).collect();
                    Err(ClientError::refused(format!(
                        "several of your keys have items in their inbox: {}\nChoose one with --as",
                        keys.join(", ")
                    )))
                }
            };
        }
        let known = context.people();
        let mut reviews = Reviews::default();
        for page in inboxes.iter().flat_map(|inbox| &inbox.report.pages) {
            let batches = page.batches.iter().map(|batch| &batch.id);
            let ids = batches.chain(page.operations.iter().map(|operation| &operation.id));
            let ids = ids.chain(page.petitions.iter().map(|petition| &petition.id));
            reviews.extend(context.reviews(&page.page_id, ids));
        }
        if setbacks.is_some() {
            for pages in inboxes.iter_mut().map(|inbox| &mut inbox.report.pages) {
                pages.iter_mut().for_each(|page| page.superseded.clear());
                pages.retain(|page| {
                    page.batches.len() + page.operations.len() + page.petitions.len() > 0
                });
            }
        }
        let mut text = retry::notices(context, &setbacks.unwrap_or_default(), &known);
        for inbox in &inboxes {
            let name = known.short(&inbox.report.key);
            if inbox.is_empty() {
                if text.is_empty() {
                    context.note(format!("nothing waits for {name}"));
                }
                continue;
            }
            if inboxes.len() > 1 {
                text += &format!("for {name}:\n");
            }
            let unsealed = unsealed(context, inbox, &known);
            text += &render(context, &inbox.report, &unsealed, &known, &reviews);
        }
        if text.is_empty() {
            return Ok(());
        }
        context.print_paged(&text)?;
        if terminal::is_interactive() && io::stdout().is_terminal() {
            review::run(context, &inboxes, self.author.key.as_deref(), &known, &reviews)?;
        }
        Ok(())
    }
}

/// Why changes do not become final on the pages that wait for this key's `djdns host`.
fn unsealed(context: &mut Context, inbox: &client::Inbox, known: &Acquaintances) -> Vec<String> {
    let sentences = &inbox.report.unsealed;
    if !context.details
        && !sentences.is_empty()
        && let Some(obstacles) = context.obstacles(&inbox.key)
    {
        let advice = |one| cards::with_reader(known, |reader| standing::obstacle(one, reader));
        return obstacles.iter().map(|one| advice(one).to_string()).collect();
    }
    sentences.iter().map(|sentence| known.named(sentence)).collect()
}

fn render(
    context: &Context,
    inbox: &InboxReport,
    unsealed: &[String],
    known: &Acquaintances,
    reviews: &Reviews,
) -> String {
    let pages = inbox.pages.iter().map(|page| of_page(context, page, known, reviews));
    let unsealed = unsealed.iter().map(|why| context.style.paint(Paint::Notice, &list_item(why)));
    let removed = inbox
        .removed
        .iter()
        .map(|one| context.style.paint(Paint::Notice, &list_item(&removed(one, known))));
    let unhosted = inbox
        .unhosted
        .iter()
        .map(|page| context.style.paint(Paint::Notice, &list_item(&unhosted(page).to_string())));
    let offered = inbox
        .offered
        .iter()
        .map(|page| context.style.paint(Paint::Notice, &list_item(&offered(page))));
    let advice =
        (!inbox.offered.is_empty()).then(|| context.style.paint(Paint::Dim, COMPARE) + "\n");
    let lines = removed.chain(unsealed).chain(unhosted).chain(offered).chain(advice);
    let unsealed = lines.collect::<String>();
    let unsealed = Some(unsealed).filter(|lines| !lines.is_empty());
    pages.chain(unsealed).collect::<Vec<_>>().join("\n")
}

fn of_page(
    context: &Context,
    page: &InboxPage,
    known: &Acquaintances,
    reviews: &Reviews,
) -> String {
    let style = context.style;
    let called = page.selector.as_ref().unwrap_or(&page.page);
    let name = if context.details { page.page.clone() } else { bare(&page.page) };
    let title = if *called == page.page { name } else { format!("{name} ({called})") };
    let mut out = style.paint(Paint::Bold, &output::clean(&title)) + "\n";
    let InboxPage { batches, operations, petitions, .. } = page;
    match (Cards { known, reviews, style }).all(called, batches, operations, petitions) {
        Some(cards) if !context.details => out += &cards,
        _ => {
            out += &proposals::render_batches(called, batches, known, style, reviews);
            if !operations.is_empty() {
                out += &proposals::render(operations, known, style, reviews);
            }
            if !petitions.is_empty() {
                out += &requests::render_reviewed(petitions, known, style, true, reviews);
            }
        }
    }
    if page.more_operations > 0 {
        out += &format!("and {} more proposals\n", page.more_operations);
    }
    out += &next_steps(page, called, style);
    out.extend(page.superseded.iter().map(|one| superseded(one, known) + "\n"));
    out
}

/// The commands that decide what waits on a page, for the first of each kind.
fn next_steps(page: &InboxPage, called: &str, style: Style) -> String {
    let name = typed(called.trim_end_matches('.'));
    let voted = page.batches.first().map(|batch| &batch.id);
    let voted = voted.or(page.operations.first().map(|operation| &operation.id));
    let mut steps = Vec::new();
    if let Some(id) = voted {
        steps.push(format!("approve: djdns vote {name} {0}; reject: add --reject", short(id)));
    }
    if let Some(petition) = page.petitions.first() {
        let id = short(&petition.id);
        steps.push(format!(
            "propose the requested change: djdns propose {name} --from-request {id}"
        ));
    }
    steps.into_iter().map(|step| style.paint(Paint::Dim, &step) + "\n").collect()
}

/// A sentence about an operation that another one replaced, and what its author can do.
pub fn superseded(one: &Superseded, known: &Acquaintances) -> String {
    let Superseded { page, change, by, .. } = one;
    let other = match by.author.is_empty() {
        true => short(&by.id),
        false => format!(
            "{} ({}, by {})",
            short(&by.id),
            known.named(&by.change),
            known.short(&by.author)
        ),
    };
    let how = match (one.height, one.time) {
        (Some(_), Some(time)) => {
            format!("was replaced: {other} became final instead, {}", date(time))
        }
        _ => format!("will be replaced: {other} takes precedence and becomes final instead"),
    };
    output::clean(&format!(
        "your operation {} ({}) on {page} {how}. If you still want it, propose it again",
        short(&one.id),
        known.named(change)
    ))
}

/// A sentence about a page that a key was removed from.
pub fn removed(one: &Removed, known: &Acquaintances) -> String {
    let reason = if one.reason.is_empty() { "" } else { ": " };
    let (page, time, by) = (bare(&one.page), date(one.time), known.short(&one.by));
    let how = match &one.replaced_by {
        None => format!("you were removed from {page} at {time}, as {by} proposed"),
        Some(key) => format!(
            "your key in {page} was replaced by {} at {time}, as {by} proposed",
            known.short(key)
        ),
    };
    let after = match &one.replaced_by {
        None => "",
        Some(_) => "If that key is not yours, ask the other members. ",
    };
    output::clean(&format!(
        "{how}{reason}{}. {after}Your copy of the page stays, and its names still work",
        one.reason
    ))
    .replace('\n', " ")
}

/// The advice to follow before a page of peers is trusted.
const COMPARE: &str = "compare the id with the other participants before you join: anyone can found a page with \
                       any name and any keys";

/// A sentence about a page that only peers have, with the command that fetches it.
fn offered(page: &OfferedPage) -> String {
    let OfferedPage { page: name, page_id, peers, replaces, .. } = page;
    let who = match peers {
        0 | 1 => "a peer has".to_owned(),
        many => format!("{many} peers have"),
    };
    let instead = replaces.as_ref().map_or_else(String::new, |other| {
        format!(". It would replace your page {} with the same name", short(other))
    });
    // The final dot stays for the root, and after an escaped one.
    let plain = name.strip_suffix('.').filter(|plain| !plain.is_empty() && !plain.ends_with('.'));
    let name = plain.unwrap_or(name);
    let command = format!("djdns page join {} {page_id}", typed(name));
    output::clean(&format!("you are a participant of {name}, which {who}: {command}{instead}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::report::Rival;

    #[test]
    fn offered_pages_come_with_their_command() {
        let said = |name: &str, peers, replaces: Option<&str>| {
            let replaces = replaces.map(str::to_owned);
            let (page, page_id, key) = (name.to_owned(), "ab".repeat(32), String::new());
            offered(&OfferedPage { page, page_id, key, peers, replaces })
        };
        let id = "ab".repeat(32);
        assert_eq!(
            said("club.", 1, None),
            format!("you are a participant of club, which a peer has: djdns page join club {id}")
        );
        let other = said(r"a\032b.", 3, Some(&"c".repeat(64)));
        assert!(other.contains("which 3 peers have"), "{other}");
        assert!(other.contains(&format!(r"djdns page join 'a\032b' {id}. It would")), "{other}");
        assert!(other.ends_with("your page cccccccc with the same name"), "{other}");
        assert!(said(".", 1, None).contains("page join . "));
        assert!(said(r"a\..", 1, None).contains(r"page join 'a\..' "));
    }

    #[test]
    fn authors_read_which_change_replaced_theirs() {
        let bob = crate::demo::key("bob").unwrap().public();
        let said = |author: &str, sealed: Option<u64>| {
            let by = Rival {
                id: "b".repeat(64),
                author: author.to_owned(),
                change: "set www A 2".to_owned(),
            };
            let one = Superseded {
                page: "club.".to_owned(),
                id: "a".repeat(64),
                change: "set www A 1".to_owned(),
                by,
                height: sealed,
                time: sealed.map(|_| 0),
            };
            superseded(&one, &Acquaintances::just(bob, "bob"))
        };
        let end = ". If you still want it, propose it again";
        assert_eq!(
            said(&bob.to_string(), Some(7)),
            format!(
                "your operation aaaaaaaa (set www A 1) on club. was replaced: bbbbbbbb (set www A 2, by bob) \
                 became final instead, 1970-01-01T00:00:00Z{end}"
            )
        );
        assert_eq!(
            said("", None),
            format!(
                "your operation aaaaaaaa (set www A 1) on club. will be replaced: bbbbbbbb takes precedence and \
                 becomes final instead{end}"
            )
        );
    }
}
