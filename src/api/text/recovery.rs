//! Sentences about a member's new machine, for both the command line and the console.

use super::display_domain;
use crate::machines::MemberMachines;

/// The role of a machine for a member who has just been restored on it, in lines.
pub fn describe_restored_machine(list: &MemberMachines) -> String {
    let club = display_domain(&list.page);
    let role = match list.machines.iter().find(|machine| machine.seals && !machine.is_this) {
        Some(other) => format!("Your machine {} still makes changes final for you", other.name),
        None => "This machine now makes changes final for you".to_owned(),
    };
    format!("Welcome back to {club}. You can vote and open its services on this machine\n{role}")
}
