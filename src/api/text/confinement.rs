//! The sentences about agents that an update has paused, closed or restricted.

use djdns_base::util::message::{Message, message, step};

pub(super) fn describe_paused_agents(names: &[String]) -> Message {
    message!(
        "these agents run no tasks until you choose what they may write: {}", names.join(", ");
        "Before the update, their tasks could write all your files"
    )
    .step(step!(
        ["djdns agent restrict NAME"] " confines an agent like a new one. Add " {"--allow-read"} " or " {"--allow-write"}
        " for further folders"
    ))
}

pub(super) fn describe_restricted_agents(names: &[String]) -> Message {
    message!(
        "since the update, these agents have only what you allow them: {}", names.join(", ");
        "Their tasks get no network, no port of this machine, and no file beside their program"
    )
    .step(step!(
        "If a program needs these, run " ["djdns agent restrict NAME"] " with " {"--network"} ", " {"--allow-port"} " or " {"--allow-read"}
    ))
}

pub(super) fn describe_closed_agents(names: &[String]) -> Message {
    message!(
        "since the update, these agents no longer work for strangers: {}", names.join(", ");
        "An agent now works for the members of its page, or without a page for this machine"
    )
    .step(step!("To open an agent again: "["djdns agent restrict NAME --only-from anyone"]))
}
