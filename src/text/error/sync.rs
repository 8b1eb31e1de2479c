//! Says why a page cannot be joined or kept in sync.

use std::fmt::{self, Display, Formatter};

use crate::{
    beacon::{INVITATION_HEAD, InvitationRefusal},
    limits::WANTS_MAX,
    sync::error::SyncError,
};

impl Display for InvitationRefusal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use InvitationRefusal::*;
        match self {
            Foreign => write!(
                f,
                "not an invitation: an invitation begins with `{INVITATION_HEAD}`. Any member prints one with `djdns invite`"
            ),
            Damaged => write!(f, "the invitation is cut off or damaged: copy the whole line again"),
            Name(cause) => write!(f, "the invitation has an invalid page name: {cause}"),
            Beacon(cause) => write!(f, "{cause}"),
        }
    }
}

impl Display for SyncError<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use SyncError::*;
        match self {
            OverLimit { max } => write!(f, "it is larger than its limit of {max} bytes"),
            OverLimitOnDemand { name, page, max } => write!(
                f,
                "it is larger than {max} bytes, the limit for a page that is fetched on demand. `djdns page join \
                 {name} {page}` fetches it"
            ),
            OtherHistory { cause } => write!(
                f,
                "a peer follows another history of this page, which is ignored: {cause}\n\
                 If that history may be correct, ask a member for the known seal in her `djdns page show PAGE`\n\
                 `djdns page choose PAGE HEIGHT:SEAL` keeps or fetches the history with that seal"
            ),
            DecidedAgainst { height } => {
                write!(f, "this node's operator decided against the peer's seal at height {height}")
            }
            SealAhead => write!(f, "its newest seal is dated ahead of this machine's clock"),
            Outgrown { bytes, max } => write!(
                f,
                "the page is too large: it has {bytes} bytes, and its size limit is {max}"
            ),
            NoSource => write!(f, "no peer has it"),
            Withheld => write!(f, "peers report that they have the page, but none sends it"),
            MalformedSnapshot => {
                write!(f, "the page's snapshot is malformed: its parts form no valid tree")
            }
            TooManyLookups => write!(
                f,
                "this node is already searching for {WANTS_MAX} other pages. Try again later"
            ),
            OtherName { name, linked_as } => {
                write!(f, "the page's name is `{name}`, but the link to it says `{linked_as}`")
            }
            Demonstration => write!(
                f,
                "it is a demonstration page. Its secret keys are public, so it is never fetched from peers"
            ),
            LightCopyStuck(cause) => write!(
                f,
                "{cause}\n\
                 The light copy stays at its seal. `djdns page forget` deletes it, so that it is fetched again"
            ),
        }
    }
}
