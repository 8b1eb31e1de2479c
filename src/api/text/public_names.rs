//! The sentences about portal mode and forged answers.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    time::lasted,
    util::{
        advice::{Advice, advice},
        plural::format_count,
    },
};

use crate::{
    limits::{PORTAL_DURATION_DEFAULT, PORTAL_DURATION_MAX},
    public_names::{PortalError, PortalMode, PublicNamesProblem},
};

pub(super) const ONLY_PAGES_RESOLVE: &str = "page names resolve, but other names do not";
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

impl PublicNamesProblem {
    /// The summary if this problem is the worst.
    pub(super) fn headline(&self) -> &'static str {
        use PublicNamesProblem::*;
        match self {
            MayBePortal => {
                "page names resolve, but other names do not: this network may have a login page"
            }
            PortalMode(_) => "portal mode is on, so public names are not protected",
            NoValidAnswers | OnlyServfail { .. } => ONLY_PAGES_RESOLVE,
            Forging { .. } => "an upstream resolver forges answers",
            KeysWithheld { .. } | AnswersRefused { .. } => "some answers fail validation",
        }
    }

    pub fn advice(&self) -> Advice {
        use PublicNamesProblem::*;
        match self {
            MayBePortal => advice!(
                "this network may have a login page (a captive portal), as in hotels and trains";
                "To open it, run `djdns portal`. Public names then go to the network's resolver for {}, unencrypted and unchecked\n\
                 If you expect no login page here, do not run it: the network could then forge any public name",
                lasted(PORTAL_DURATION_DEFAULT.as_secs())
            ),
            PortalMode(mode) => Advice::new(
                mode.describe(),
                "Open any http:// address in the browser, and log in. Then run `djdns portal --off`"
                    .to_owned(),
            ),
            NoValidAnswers => advice!(
                "public names do not resolve, because no upstream resolver sends answers that pass validation"
            ),
            OnlyServfail { upstreams } => advice!(
                "public names do not resolve: the last queries for several domains all got SERVFAIL from {}", upstreams.join(", ");
                "A resolver responds like that when its own connection to the internet is down"
            ),
            Forging { upstream } => advice!(
                "{upstream} has sent forged addresses for several signed domains, and djdns has refused them";
                "A login page, a filter or an attacker changes its answers. Names in unsigned domains cannot be checked\n\
                 If that lasts, name an encrypted resolver in `upstreams`"
            ),
            KeysWithheld { upstream } => advice!(
                "{upstream} does not answer the query for the root's DNSSEC keys, so its answers cannot be validated";
                "If that lasts, name another resolver in `upstreams`"
            ),
            AnswersRefused { count, ago } => advice!(
                "refused {} with forged or broken signatures in this network, the last {} ago",
                format_count(*count, "answer"),
                lasted(ago.as_secs())
            ),
        }
    }
}

impl Display for PortalError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            PortalError::Duration => write!(
                f,
                "portal mode lasts between 1 second and {}\n\
                 Give a duration such as 90s or 10m. To extend it, run the command again",
                lasted(PORTAL_DURATION_MAX.as_secs())
            ),
            PortalError::NoResolver => write!(
                f,
                "this network has announced no resolver, so portal mode has none to use\n\
                 Connect to the network, wait a few seconds, and try again"
            ),
            PortalError::NotNeeded => write!(
                f,
                "portal mode is not needed: public names already go to this network's resolver, unchecked\n\
                 To find the login page, open any http:// address in the browser"
            ),
            PortalError::Denied => write!(
                f,
                "this machine's nameserver is a service of another user, which you may not control\n\
                 Run the command with sudo, as in `sudo djdns portal`"
            ),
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
