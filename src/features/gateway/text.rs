//! The sentences about the gateway.

use std::fmt::{self, Display, Formatter};

use super::api::https::HttpsProblem;
use crate::time::date;

impl Display for HttpsProblem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use HttpsProblem::*;
        match self {
            SettingsUnreadable { file, cause } => write!(
                f,
                "https is off, because {file} cannot be read\nCause: {cause}\n\
                 Run `sudo djdns system https LABEL --force`"
            ),
            LabelRefused { label, cause } => {
                write!(f, "{cause}\nRun `sudo djdns system https --off {label}`")
            }
            KeyUnusable { label, file, cause } => write!(
                f,
                "https is off for `{label}`, because its key cannot be used\n{file}: {}\n\
                 Run `sudo djdns system https --off {label}`, then `sudo djdns system https {label}`",
                cause.as_deref().unwrap_or("it does not match the certificate")
            ),
            HelperSilent { label, cause } => write!(
                f,
                "https is off, because the helper that opens ports 80 and 443 does not respond\n\
                 Cause: {cause}\nTo start it, run `sudo djdns system https {label}`"
            ),
            PortsUnavailable { label, cause } => {
                write!(f, "https is off: {cause}\nThen run `sudo djdns system https {label}`")
            }
            NotServed { cause } => write!(f, "https is off: {cause}"),
            RootExpiring { label, expires } => write!(
                f,
                "the https root for `{label}` needs renewal; it is valid for ten years until {}\n\
                 Check the clock, then run `sudo djdns system https {label}`",
                date(*expires)
            ),
        }
    }
}
