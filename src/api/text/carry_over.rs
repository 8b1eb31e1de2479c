//! Describes what has moved to a page's successor, and what is left.

use djdns_base::{
    id::Id,
    key::PublicKey,
    util::{
        message::{Message, Step, message, step},
        plural::format_count,
    },
};
use djdns_page::{
    name::{Name, Owner},
    renaming::OldNameDependency,
};

use super::shell_word::{quote_page_name, shell_quote};
use crate::{
    carry_over::{CarryOverReport, PageBoundItem, PageReplacement},
    problem::steps::RemedyStep,
};

/// The items that one message names (choice: a screen).
const LISTED_ITEMS_MAX: usize = 20;

/// What has moved, or `None` if nothing has.
pub fn describe_moved_items(carried: &CarryOverReport) -> Option<String> {
    let CarryOverReport { pages, moved, .. } = carried;
    let new_noun = |binding: &PageBoundItem| match binding {
        PageBoundItem::Share { name } => describe_bound_item(&PageBoundItem::Share {
            name: pages.map_to_new_name(name).unwrap_or_else(|| name.clone()),
        }),
        other => describe_bound_item(other),
    };

    let list = format_item_list(moved.iter().map(new_noun).collect());
    (!moved.is_empty())
        .then(|| format!("moved to the new page of {}:\n{list}", quote_page_name(&pages.new.name)))
}

/// What still belongs to the old page. With `offers_move`, one step moves all that the daemon can move.
pub fn describe_leftover_items(
    pages: &PageReplacement,
    left: &[PageBoundItem],
    offers_move: bool,
) -> Message {
    let mut message = message!(
        "some settings of this machine still belong to the replaced page of {}",
        quote_page_name(&pages.old.name)
    );
    for item in left.iter().take(LISTED_ITEMS_MAX) {
        let by_hand =
            describe_manual_step(pages, item).filter(|_| !offers_move || !item.is_movable());
        message =
            message.cause(format!("* {}", describe_bound_item(item))).step(by_hand).joined(": ");
    }
    if left.len() > LISTED_ITEMS_MAX {
        message = message.cause(format!("* {} more", left.len() - LISTED_ITEMS_MAX));
    }
    message.step(move_items(pages, left).filter(|_| offers_move))
}

/// `None` if the daemon can move none of the items.
pub(crate) fn move_items(pages: &PageReplacement, left: &[PageBoundItem]) -> Option<Step> {
    let old = pages.old.id;
    let new = pages.new.id;
    left.iter().any(PageBoundItem::is_movable).then(|| {
        step!(
            "To move that, and admit only the members of the page in use: " ["djdns page carry-over {} {}", old.short(), new.short()]
        )
        .action(RemedyStep::CarryOver { old, new })
    })
}

/// Says that this machine seals a successor in place of the member's earlier sealing machine.
pub fn describe_sealer_replaced(page: Id, sealer: &PublicKey) -> Message {
    message!(
        "this machine seals the new page for you, because your sealing machine does not have it yet"
    )
    .step(step!(
        "Once that machine has the page, hand over with "
        ["djdns host {} --node {sealer}", page.short()]
    ))
}

/// What a renaming leaves to people.
pub fn describe_renaming_leftovers(
    old: &Name,
    new: &Name,
    leftovers: &[(OldNameDependency, Owner)],
) -> String {
    let line = |(kind, owner): &(OldNameDependency, Owner)| {
        let at =
            |page: &Name| owner.at(page).map_or_else(|_| owner.to_string(), |name| name.to_host());
        match kind {
            OldNameDependency::Link => format!(
                "{} is a subpage or claimed name. It needs a successor or a new claim as {}",
                at(old),
                at(new)
            ),
            OldNameDependency::Delegation => format!(
                "{} is delegated. Its name servers and DS records have to change to {}",
                at(old),
                at(new)
            ),
            OldNameDependency::Text => {
                format!("{} has text with the old name, which stays as it is", at(old))
            }
        }
    };

    format!(
        "some names of {} do not move by themselves:\n{}",
        quote_page_name(old),
        format_item_list(leftovers.iter().map(line).collect())
    )
}

/// A binding as a noun.
pub fn describe_bound_item(binding: &PageBoundItem) -> String {
    match binding {
        PageBoundItem::Share { name } => format!("the service {}", quote_page_name(name)),
        PageBoundItem::Agent { name } => format!("the agent {}", shell_quote(name)),
        PageBoundItem::Sites => "the sites that were published here".to_owned(),
        PageBoundItem::MusicCopies => "the copies of music".to_owned(),
        PageBoundItem::FollowSettings => "the follow settings".to_owned(),
        PageBoundItem::ClaimedName { name } => {
            format!("the claimed name {}", quote_page_name(name))
        }
        PageBoundItem::GatewaySetting => "the public gateway".to_owned(),
        PageBoundItem::TransferSetting => "the zone transfers".to_owned(),
        PageBoundItem::Requests { count } => format_count(*count, "undecided request"),
    }
}

/// What the user does about a binding that has not moved.
fn describe_manual_step(pages: &PageReplacement, binding: &PageBoundItem) -> Option<Step> {
    let old = pages.old.name.to_host();
    let new = pages.new.name.to_host();

    match binding {
        PageBoundItem::Share { name } => Some(step!(
            "its new name is in use or too long. End it with " ["djdns unshare {} --no-propose", quote_page_name(name)]
        )),
        PageBoundItem::ClaimedName { name } => {
            let name = quote_page_name(pages.map_to_new_name(name)?);
            Some(step!("run " ["djdns name claim {name}"] ", and make new update secrets"))
        }
        PageBoundItem::GatewaySetting if pages.is_renaming() => {
            Some(step!("replace {old} with {new} in `pages` of [gateway] in the configuration"))
        }
        PageBoundItem::TransferSetting => Some(step!(
            "add {new} where [transfer] or [public] has {old}, and configure it on the secondaries"
        )),
        PageBoundItem::Requests { .. } => Some(step!("their authors have to send them again")),
        PageBoundItem::Agent { .. }
        | PageBoundItem::Sites
        | PageBoundItem::MusicCopies
        | PageBoundItem::FollowSettings
        | PageBoundItem::GatewaySetting => None,
    }
}

/// One line for each item, up to a limit.
fn format_item_list(mut items: Vec<String>) -> String {
    if items.len() > LISTED_ITEMS_MAX {
        let more = items.split_off(LISTED_ITEMS_MAX).len();
        items.push(format!("{more} more"));
    }

    let lines: Vec<String> = items.iter().map(|item| format!("* {item}")).collect();
    lines.join("\n")
}
