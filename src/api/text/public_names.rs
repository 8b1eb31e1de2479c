//! The sentences about portal mode.

use djdns_base::{
    time::lasted,
    util::message::{Message, message, step, to_message},
};

use crate::{
    limits::PORTAL_DURATION_MAX,
    public_names::{PortalError, PortalMode},
};

pub const PORTAL_MODE_IS_OFF: &str =
    "portal mode is off: public names are resolved as your settings say";

impl PortalMode {
    /// What portal mode does, and for how long.
    pub fn describe(&self) -> String {
        // Minutes are rounded up, so that five minutes do not read as four a moment later.
        let seconds = self.time_left.as_secs().max(1);
        let seconds = if seconds > 60 { seconds.next_multiple_of(60) } else { seconds };

        format!(
            "portal mode is on for {}: public names go to {}, unencrypted and unchecked",
            lasted(seconds),
            self.resolvers.join(", ")
        )
    }
}

to_message!(PortalError);

impl PortalError {
    pub fn message(&self) -> Message {
        match self {
            PortalError::Duration => message!(
                "portal mode lasts between 1 second and {}",
                lasted(PORTAL_DURATION_MAX.as_secs())
            )
            .step("Give a duration such as 90s or 10m. To extend it, run the command again"),
            PortalError::NoResolver => {
                message!("this network has announced no resolver, so portal mode has none to use")
                    .step("Connect to the network, wait a few seconds, and try again")
            }
            PortalError::NotNeeded => {
                message!("portal mode is not needed: public names already go to this network's resolver, unchecked")
                    .step("To find the login page, open any http:// address in the browser")
            }
            PortalError::Denied => message!(
                "this machine's nameserver is a service of another user, which you may not control"
            )
            .step(step!("Run the command with sudo, as in " ["sudo djdns portal"])),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn the_time_left_is_rounded_up() {
        for (millis, expect) in [(299_990, "5 minutes"), (45_000, "45 seconds"), (0, "1 second")] {
            let resolvers = vec!["192.0.2.1".to_owned()];
            let fact =
                PortalMode { resolvers, time_left: Duration::from_millis(millis) }.describe();
            assert!(fact.contains(&format!("on for {expect}:")), "{fact}");
        }
    }
}
