//! Lets the user at a terminal approve, reject or skip each item of the inbox.

use std::{collections::HashMap, slice};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::plural::format_count,
};
use djdns_client::{
    Choice, ClientError, ErrorKind, Inbox, ProposeOptions, Result, keys::ring::Keyring, signing,
    signing::KeyNames,
};

use super::InboxRenderer;
use crate::{context::CommandContext, output, proposals::cards, propose, terminal};

/// A proposal, batch or petition that waits for a decision.
#[derive(Debug)]
struct InboxItem {
    /// The participant who decides.
    key: PublicKey,
    /// Says which key decides, as a line. Empty if only one key has an inbox.
    role: String,
    page: String,
    id: Id,
    is_petition: bool,
    /// The page's name, as a heading.
    title: String,
    card: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum InboxDecision {
    Approve,
    Reject { reason: String },
}

/// The user's reply about one item.
enum InboxPromptReply {
    Decide(InboxDecision),
    Skip,
    Quit,
}

/// Shows a question and reads the reply. `None` is the end of the input.
type PromptFn<'a> = &'a mut dyn FnMut(&str) -> Result<Option<String>>;

/// The inboxes for whose keys this user can sign. `--as` also shows the inbox of another person.
///
/// # Errors
/// If the user's keys cannot be read.
pub(super) fn filter_signable_inboxes<'i>(
    context: &CommandContext,
    inboxes: &'i [Inbox],
) -> Result<Vec<&'i Inbox>> {
    let ring = Keyring::open(context)?;
    let can_sign = |inbox: &&Inbox| {
        signing::is_demo_key(&inbox.key)
            || matches!(ring.find_by_public_key(&inbox.key), Ok(Some(_)))
    };
    Ok(inboxes.iter().filter(can_sign).collect())
}

/// Shows each waiting item, asks about it, and signs the decisions. `signer` is the value of `--as`.
///
/// # Errors
/// If a decision failed, or a reply cannot be read.
pub(super) fn run(
    context: &mut CommandContext,
    inboxes: &[&Inbox],
    signer: Option<&str>,
    view: &InboxRenderer<'_>,
) -> Result<()> {
    let items: Vec<InboxItem> =
        inboxes.iter().flat_map(|inbox| collect_items(inbox, inboxes.len() > 1, view)).collect();
    if items.is_empty() {
        return Ok(());
    }

    // A key is unlocked at its first decision, and only once.
    let mut unlocked: Option<SecretKey> = None;
    // Other commands can use the data directory while the user reads.
    context.release_data_dir();
    review_items(&items, &mut output::print_paged, &mut terminal::prompt, &mut |item, decision| {
        let key = match unlocked.take().filter(|key| key.public() == item.key) {
            Some(key) => Ok(key),
            None => signing::unlock_signer(context, Some(signer.unwrap_or(&item.key.to_string()))),
        };
        let result = key.and_then(|key| {
            submit_decision(context, item, decision, unlocked.insert(key), view.known)
        });
        context.release_data_dir();
        result.inspect_err(|error| {
            if error.kind() != ErrorKind::Cancelled {
                output::print_message("error: ", &error.message());
            }
        })
    })
}

/// The items of an inbox, in the order of its listing. `names_key`: several inboxes are reviewed.
fn collect_items(inbox: &Inbox, names_key: bool, view: &InboxRenderer<'_>) -> Vec<InboxItem> {
    let role = if names_key {
        format!("You decide as {}\n", view.known.display_name(&inbox.key))
    } else {
        String::new()
    };

    let mut items = Vec::new();
    for page in &inbox.pages {
        let name = &page.page;
        let item = |id: Id, card: String| InboxItem {
            key: inbox.key,
            role: role.clone(),
            page: name.clone(),
            id,
            is_petition: false,
            title: view.render_title(page),
            card,
        };

        for batch in &page.batches {
            items.push(item(batch.id, view.render_items(name, slice::from_ref(batch), &[], &[])));
        }
        for proposal in &page.proposals {
            items.push(item(
                proposal.id,
                view.render_items(name, &[], slice::from_ref(proposal), &[]),
            ));
        }
        for petition in &page.petitions {
            let card = view.render_items(name, &[], &[], slice::from_ref(petition));
            items.push(InboxItem { is_petition: true, ..item(petition.id, card) });
        }
    }
    items
}

/// Groups the items that are the same change for several keys, in the order of their first appearance.
fn group_by_change(items: &[InboxItem]) -> Vec<Vec<&InboxItem>> {
    let mut groups: Vec<Vec<&InboxItem>> = Vec::new();
    let mut places = HashMap::new();

    for item in items {
        let place = *places.entry(item.id).or_insert(groups.len());
        if place == groups.len() {
            groups.push(Vec::new());
        }
        groups[place].push(item);
    }
    groups
}

/// Shows each change once, and asks each key about it until the user quits. Passes each decision to `submit` immediately.
///
/// A failed decision does not end the review: the item may have been decided by another participant meanwhile.
fn review_items(
    items: &[InboxItem],
    show: &mut dyn FnMut(&str) -> Result<()>,
    prompt: PromptFn<'_>,
    submit: &mut dyn FnMut(&InboxItem, &InboxDecision) -> Result<()>,
) -> Result<()> {
    let changes = group_by_change(items);
    let mut failed = 0_usize;

    'changes: for (n, change) in changes.iter().enumerate() {
        let InboxItem { title, card, .. } = change[0];
        let gap = if n == 0 { "" } else { "\n" };
        show(&format!("{gap}{title}, {} of {}\n{card}", n + 1, changes.len()))?;

        for item in change {
            match prompt_for_decision(&item.role, item.is_petition, prompt)? {
                InboxPromptReply::Quit => break 'changes,
                InboxPromptReply::Skip => {}
                InboxPromptReply::Decide(decision) => match submit(item, &decision) {
                    // A petition is in the inbox of each of the user's keys, but is decided only once.
                    Ok(()) if item.is_petition => break,
                    Ok(()) => {}
                    Err(error) if error.kind() == ErrorKind::Cancelled => return Err(error),
                    Err(_) => failed += 1,
                },
            }
        }
    }

    match failed {
        0 => Ok(()),
        _ => Err(ClientError::refused(format!("{} failed", format_count(failed, "decision")))),
    }
}

/// Asks about one item until the reply is understood.
fn prompt_for_decision(
    role: &str,
    needs_reason: bool,
    prompt: PromptFn<'_>,
) -> Result<InboxPromptReply> {
    let mut question = format!("{role}Approve, reject, skip or quit? [a/r/S/q]");
    loop {
        let Some(reply) = prompt(&question)? else { return Ok(InboxPromptReply::Quit) };
        match reply.to_lowercase().as_str() {
            "a" | "approve" => return Ok(InboxPromptReply::Decide(InboxDecision::Approve)),
            "r" | "reject" => break,
            "" | "s" | "skip" => return Ok(InboxPromptReply::Skip),
            "q" | "quit" => return Ok(InboxPromptReply::Quit),
            _ => question = "Type a to approve, r to reject, s to skip or q to quit:".to_owned(),
        }
    }
    let question = match needs_reason {
        true => "Reason, which the author of the request will read (required):",
        false => "Reason, which the other participants will read (optional):",
    };
    loop {
        match prompt(question)? {
            None => return Ok(InboxPromptReply::Quit),
            Some(reason) if reason == "q" => return Ok(InboxPromptReply::Quit),
            Some(reason) if reason.is_empty() && needs_reason => {}
            Some(reason) => return Ok(InboxPromptReply::Decide(InboxDecision::Reject { reason })),
        }
    }
}

/// Signs and submits one decision, and reports the result.
fn submit_decision(
    context: &mut CommandContext,
    item: &InboxItem,
    decision: &InboxDecision,
    key: &SecretKey,
    known: &KeyNames,
) -> Result<()> {
    let id = item.id.to_string();
    let (choice, reason, verb) = match (decision, item.is_petition) {
        (InboxDecision::Approve, true) => {
            let proposal = context.propose_petition_with_key(
                &item.page,
                &id,
                &ProposeOptions::default(),
                key,
            )?;
            return propose::print_proposal(context, &item.page, &proposal);
        }
        (InboxDecision::Reject { reason }, true) => {
            context.refuse_petition_with_key(&id, reason, key)?;
            context.show_note(format!("you refused the request {}", item.id.short()));
            return Ok(());
        }
        (InboxDecision::Approve, false) => (Choice::Approve, "", "approved"),
        (InboxDecision::Reject { reason }, false) => (Choice::Reject, reason.as_str(), "rejected"),
    };
    let tally = context.vote_with_key(&item.page, &[id], choice, reason, key)?;
    context.show_note(match tally.proposals.first() {
        Some(proposal) if !context.details => {
            format!("you {verb} the proposal. {}", cards::format_id_and_state(proposal))
        }
        Some(proposal) => {
            format!("you {verb} {}", propose::describe_proposal_state(proposal, known.people()))
        }
        None => {
            let id = tally.batches.first().map_or(item.id, djdns_client::Batch::shown_id);
            format!("you {verb} the batch {}", id.short())
        }
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Item 2 is a petition.
    fn item(n: u8) -> InboxItem {
        InboxItem {
            key: SecretKey::from_seed(&[1; 32]).public(),
            role: String::new(),
            page: "club.".to_owned(),
            id: Id::hash(&[&[n]]),
            is_petition: n == 2,
            title: "club".to_owned(),
            card: n.to_string(),
        }
    }

    /// Reviews proposals 0 and 1 and petition 2, which is listed twice. Submitting the item `failing` fails.
    fn reviewed(
        replies: &[&str],
        failing: Option<u8>,
    ) -> (Vec<(String, InboxDecision)>, Result<()>) {
        let mut replies = replies.iter();
        let mut submitted = Vec::new();
        let result = review_items(
            &[0, 1, 2, 2].map(item),
            &mut |_| Ok(()),
            &mut |_| Ok(replies.next().map(|reply| (*reply).to_owned())),
            &mut |item, decision| {
                if failing.is_some_and(|n| item.card == n.to_string()) {
                    return Err(ClientError::refused("it has expired"));
                }
                submitted.push((item.card.clone(), decision.clone()));
                Ok(())
            },
        );
        (submitted, result)
    }

    fn check(replies: &[&str], expect: &[(&str, InboxDecision)]) {
        let (submitted, result) = reviewed(replies, None);
        let submitted: Vec<_> =
            submitted.iter().map(|(item, decision)| (item.as_str(), decision.clone())).collect();
        assert_eq!(submitted, expect, "{replies:?}");
        assert!(result.is_ok(), "{replies:?}");
    }

    fn reject(reason: &str) -> InboxDecision {
        InboxDecision::Reject { reason: reason.to_owned() }
    }

    #[test]
    fn each_reply_decides_one_item() {
        check(
            &["a", "R", "Not ours", "approve"],
            &[
                ("0", InboxDecision::Approve),
                ("1", reject("Not ours")),
                ("2", InboxDecision::Approve),
            ],
        );
        check(&["", "s", "skip", ""], &[]);
        check(&["what?", "yes", "a"], &[("0", InboxDecision::Approve)]);
    }

    #[test]
    fn quitting_keeps_the_earlier_decisions() {
        check(&["a", "q", "a"], &[("0", InboxDecision::Approve)]);
        check(&["a", "r"], &[("0", InboxDecision::Approve)]);
        check(&["r", "q", "a"], &[]);
        check(&[], &[]);
    }

    #[test]
    fn only_a_petition_needs_a_reason() {
        check(&["r", "", "s", "r", "", "taken"], &[("0", reject("")), ("2", reject("taken"))]);
    }

    #[test]
    fn a_petition_is_decided_once() {
        check(&["s", "s", "a", "a"], &[("2", InboxDecision::Approve)]);
        check(&["s", "s", "s", "a"], &[("2", InboxDecision::Approve)]);
    }

    #[test]
    fn a_change_is_shown_once_for_all_keys() {
        let mut shown = Vec::new();
        let mut submitted = Vec::new();

        review_items(
            &[0, 1, 0, 1].map(item),
            &mut |text| {
                shown.push(text.to_owned());
                Ok(())
            },
            &mut |question| {
                assert_eq!(question, "Approve, reject, skip or quit? [a/r/S/q]");
                Ok(Some("a".to_owned()))
            },
            &mut |item, _| {
                submitted.push(item.card.clone());
                Ok(())
            },
        )
        .unwrap();

        assert_eq!(shown, ["club, 1 of 2\n0", "\nclub, 2 of 2\n1"]);
        assert_eq!(submitted, ["0", "0", "1", "1"]);
    }

    #[test]
    fn a_failed_decision_does_not_end_the_review() {
        let (submitted, result) = reviewed(&["a", "a", "q"], Some(0));
        assert_eq!(submitted, [("1".to_owned(), InboxDecision::Approve)]);
        assert_eq!(result.unwrap_err().to_string(), "1 decision failed");
    }
}
