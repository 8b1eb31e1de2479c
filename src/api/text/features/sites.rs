//! The sentences for the problems of sites.

use std::fmt;

use crate::features::sites::{MissingPart, SiteError};

impl fmt::Display for MissingPart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use MissingPart::*;
        match self {
            Stopping => write!(f, "the daemon is stopping"),
            PeersOff => write!(f, "this node's peers are off"),
            NoSource { connected: 0 } => write!(f, "no peer is connected"),
            NoSource { connected: 1 } => write!(f, "the connected peer does not have it"),
            NoSource { connected } => write!(f, "none of the {connected} connected peers has it"),
            Late => write!(f, "no peer has sent it so far"),
            NoSpace => {
                write!(f, "there is no disk space for it: see `sites-max-size` in [content]")
            }
        }
    }
}

impl SiteError {
    /// The remedy for the visitor.
    pub fn advice(&self) -> &'static str {
        match self {
            SiteError::Unavailable(_) => {
                "Try again when the publisher's machine or a host of the page is online. `djdns peers` shows the connected peers."
            }
            SiteError::Invalid(_) => {
                "The page's participants have to publish the site again, or revert the change."
            }
        }
    }
}
