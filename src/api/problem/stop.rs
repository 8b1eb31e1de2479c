//! A page that has stopped, as measured by its outcome and whatever the cause.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{api::quorum::SealProgress, id::Id, key::PublicKey, page::name::Name};

/// How a page has stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PageStall {
    /// A node with a seat has shown a newer seal or statement, and fetching it makes no progress (N3). `peer` is the key of
    /// the member whose machine that is.
    NotCatchingUp { page: Name, peer: PublicKey, duration: Duration },
    /// A seal has been due for long, with a quorum online (S8). `selector` names the page in the command that renews it.
    /// It is `None` if members have proposed a successor already.
    SealOverdue {
        page: Name,
        selector: Option<String>,
        duration: Duration,
        progress: Option<SealProgress>,
    },
    /// A change has passed, and the ballots that it needs do not fit into one seal (S4). Other changes go on.
    TooManyBallots { page: Name, operation: Id },
    /// This node replaces a lost node that could complete two seals, and signs only after the machines of more of these members have
    /// shown their votes (S5). The list is empty if no machine can help.
    AwaitsWitnesses { page: Name, members: Vec<PublicKey> },
    /// A node without a seat claims a newer seal or statement, and fetching it makes no progress (N3). Nothing proves the claim.
    ChangesClaimed { page: Name, node: PublicKey, duration: Duration },
}
