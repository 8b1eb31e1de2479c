//! Finds out whether a parent page has granted the link to a page, removed it, or given it to another page.
//!
//! The page's members learn of that if one of their machines trusts the parent or a page above it. The inbox shows a granted link for 8
//! days, and a lost link for 30 days, in JSON under `notices`.

use djdns_api::{links::ParentPage, news::NameEvent, petition::Petition};
use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{Governance, operation::Register};
use djdns_node::Node;
use djdns_page::{Page, entry::RecordSets, name::Owner, origin_version};

use super::{NameDecision, decision_time, find_entry_in_light_copy};

/// The earlier versions of a link that are read (choice: links rarely change).
const VERSIONS_MAX: usize = 16;

/// What the history of a name says about the link to one page.
enum LinkHistory {
    /// This operation began or ended the link.
    Changed(Id),
    /// The name has always linked the page, or never.
    Unchanged,
    /// This machine does not have the earlier versions.
    Unknown,
}

/// The latest decision about the link to a page. `keys` and `requests` are the user's own.
pub(super) fn find_latest_decision(
    node: &Node,
    page: &Page,
    keys: &[PublicKey],
    requests: &[Petition],
) -> Option<NameDecision> {
    let name = page.name().clone();
    let ParentPage::Stored { page: parent, linked } = node.trusted_or_reported_parent(page) else {
        return None;
    };
    let label = name.relative_to(&name.parent()?).ok()?;
    let event = match linked {
        Some(linked) if linked == page.id() => NameEvent::Linked,
        // A parent that follows a renewal, or has yet to, takes nothing from the members.
        Some(other) if is_succession(node, page, other) => return None,
        Some(other) => NameEvent::Relinked(other),
        None => NameEvent::Unlinked,
    };

    let version = if let Some(parent) = node.page(&parent) {
        let present = parent.version(&Register::Entry(label.clone()));
        match read_link_history(node, &parent, &label, page.id()) {
            LinkHistory::Changed(operation) => {
                // The author has been told that her proposal passed.
                let statement = node.stored_statement(&parent.page().id(), &operation);
                if event == NameEvent::Linked
                    && statement.is_some_and(|statement| keys.contains(&statement.author()))
                {
                    return None;
                }

                // The name may have gone to another page long after the link was removed.
                let version =
                    if matches!(event, NameEvent::Relinked(_)) { present } else { operation };
                return Some(NameDecision {
                    name,
                    event,
                    version,
                    time: decision_time(node, &parent, &version),
                });
            }
            LinkHistory::Unchanged => return None,
            LinkHistory::Unknown => present,
        }
    } else {
        let entry = find_entry_in_light_copy(&node.light_copy(&parent)?, &label)?;
        Some(entry.version).filter(|version| *version != Id::ZERO)?
    };

    // Without the history, the entry may be left over from an earlier holder of the name.
    let is_awaited = |request: &Petition| request.link == Some(page.id()) && request.is_undecided();
    if event != NameEvent::Linked && requests.iter().any(is_awaited) {
        return None;
    }

    // A link is not older than its page.
    let founded = Timestamp(page.genesis().raw().created);
    Some(NameDecision {
        name,
        event,
        version,
        time: (event == NameEvent::Linked).then_some(founded),
    })
}

/// Whether the user has switched from one of two pages to the other page.
fn is_succession(node: &Node, page: &Page, other: Id) -> bool {
    node.chosen_successor(page) == Some(other)
        || node
            .page(&other)
            .is_some_and(|other| node.chosen_successor(other.page()) == Some(page.id()))
}

fn read_link_history(node: &Node, parent: &Governance, label: &Owner, page: Id) -> LinkHistory {
    let parent_id = parent.page().id();
    let links_page = |sets: &RecordSets| sets.page_link().is_some_and(|link| link.page == page);
    let is_linked = links_page(&parent.ratified(label).0);
    let previous = |version: Id| {
        let statement = node.stored_statement(&parent_id, &version)?;
        let change = node.find_entry_changes(parent.page(), &[version]).ok()?.pop()??;
        Some((statement.as_operation()?.change.parent(), change.before?))
    };

    let mut version = parent.version(&Register::Entry(label.clone()));
    for _ in 0..VERSIONS_MAX {
        if version == origin_version(&parent_id, label) {
            return LinkHistory::Unchanged;
        }

        match previous(version) {
            Some((_, sets)) if links_page(&sets) != is_linked => {
                return LinkHistory::Changed(version);
            }
            Some((earlier, _)) => version = earlier,
            None => break,
        }
    }

    LinkHistory::Unknown
}
