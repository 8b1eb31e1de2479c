//! The remedies that several messages name.

use djdns_base::{
    id::Id,
    util::message::{Step, step},
};

use super::{problem::RESTART_COMMAND, shell_word::shell_quote};
use crate::problem::steps::{RemedyPlace, RemedyStep};

pub fn start_daemon() -> Step {
    start_daemon_with("Start it with ")
}

/// `lead` has the words before the command.
pub fn start_daemon_with(lead: &str) -> Step {
    step!("{lead}"["djdns serve"]).action(RemedyStep::StartDaemon)
}

/// `lead` has the words before the command.
pub fn restart_daemon(lead: &str) -> Step {
    step!("{lead}"["{RESTART_COMMAND}"]).action(RemedyStep::RestartDaemon)
}

pub fn see_status() -> Step {
    step!("See "["djdns status"])
}

pub fn status_shows(what: &str) -> Step {
    step!(["djdns status"] " shows {what}")
}

pub fn choose_key() -> Step {
    step!("Choose one with " {"--as"})
}

pub fn list_members(page: &str) -> Step {
    step!(["djdns page participants {}", shell_quote(page)] " lists all participants")
        .action(RemedyPlace::People(page.to_owned()))
}

/// Copies a page before it is deleted. `lead` has the words before the command.
pub fn export_copy(lead: &str, page: &str) -> Step {
    step!("{lead}" ["djdns page export {} --format bundle -o FILE", shell_quote(page)])
}

/// Uses the key that a recovery code holds. `lead` has the words before the command.
pub fn recover_key(lead: &str) -> Step {
    step!("{lead}"["djdns join INVITATION --recover"]).action(RemedyPlace::Joining)
}

/// Shows the decision on a request.
pub fn see_request(request: Id) -> Step {
    step!("See " ["djdns request status {}", request.short()])
}

/// `subject` has the words for the machines that sign a seal.
pub fn see_whose_turn(subject: &str) -> Step {
    step!("{subject} need not be on together: " ["djdns status"] " says whose turn it is")
}
