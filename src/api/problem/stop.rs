//! A page that has stopped, as measured by its outcome and whatever the cause.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use crate::quorum::SealProgress;

/// How a page has stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PageStall {
    /// A member's machine has shown newer changes, and fetching them makes no progress (N3). `peer` is that member's key.
    NotCatchingUp { page: Name, peer: PublicKey, duration: Duration },
    /// A seal has been due for long, although enough machines are online (S8). `selector` names the page in the command that renews it.
    /// It is `None` if members have proposed a successor already.
    SealOverdue {
        page: Name,
        selector: Option<String>,
        duration: Duration,
        progress: Option<SealProgress>,
    },
    /// A change has passed, but the votes that it needs do not fit into one seal (S4). Other changes still become final.
    TooManyBallots { page: Name, operation: Id },
    /// This node replaces a lost node with many seats, and signs only after it has met more members' machines (S5). The lost node could
    /// complete two seals, so these machines must show their votes. `members` is empty if no machine can help.
    AwaitsWitnesses { page: Name, members: Vec<PublicKey> },
    /// A peer that signs no seals claims newer changes, and fetching them makes no progress (N3). Nothing proves the claim.
    ChangesClaimed { page: Name, node: PublicKey, duration: Duration },
}
