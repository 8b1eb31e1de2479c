//! Sentences about a member's machines.

use djdns_base::time::Timestamp;
use djdns_page::name::Name;

use super::shell_word::quote_page_name;
use crate::machines::{MemberMachine, MemberMachines, RemovedMachine};

/// The limit of a removal.
pub const KEY_STAYS_WARNING: &str =
    "Your key is not revoked: anyone who has that machine can still vote as you";

/// The role and the age of a machine, as in "makes changes final for you, added 3 days ago".
pub fn describe_machine(machine: &MemberMachine, now: Timestamp) -> String {
    let role =
        if machine.seals { "makes changes final for you" } else { "votes and opens services" };
    match machine.added {
        Some(added) => format!("{role}, added {}", added.format_ago(now)),
        None => role.to_owned(),
    }
}

/// The result of adding this machine.
pub fn describe_added_machine(list: &MemberMachines) -> String {
    let name = list.this_machine().map_or("", |machine| &machine.name);
    let role = match list.machines.iter().find(|machine| machine.seals) {
        Some(sealing) if sealing.is_this => ", and makes changes final for you".to_owned(),
        Some(sealing) => format!(". Your machine {} makes changes final for you", sealing.name),
        None => ". None of your machines makes changes final yet".to_owned(),
    };
    format!(
        "this is your machine {name} in {}\nIt votes and opens the club's services{role}",
        quote_page_name(&list.page)
    )
}

/// The result of removing a machine from one club.
pub fn describe_removed_machine(removal: &RemovedMachine, is_lost: bool) -> String {
    let name = &removal.machine.name;
    let headline = format!(
        "you removed {name} from your machines in {}",
        quote_page_name(&removal.remaining.page)
    );
    if !removal.machine.seals {
        headline
    } else if is_lost {
        format!("{headline}\nThis machine now makes changes final for you")
    } else {
        format!(
            "{headline}\nThis machine takes over making changes final. Keep {name} on until the club has confirmed that"
        )
    }
}

/// What this machine has done in a further page, after the user called a machine lost.
pub fn describe_replaced_machine(removal: &RemovedMachine) -> String {
    let name = &removal.machine.name;
    let page = quote_page_name(&removal.remaining.page);
    if removal.machine.seals {
        format!(
            "this machine now makes changes of {page} final, in place of your lost machine {name}"
        )
    } else {
        format!("your lost machine {name} is also removed from {page}")
    }
}

/// Settings that wait for the passphrase of a key.
pub fn describe_unmerged_settings(page: &Name) -> String {
    format!(
        "your machines changed your settings in {} while they were apart",
        quote_page_name(page)
    )
}
