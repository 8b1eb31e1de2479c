//! The sentences of [`SealError`].

use std::fmt::{self, Display, Formatter};

use crate::{api::error::seal::SealError, os::permissions};

impl Display for SealError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use SealError::*;
        match self {
            NoKey => {
                write!(f, "this node has no usable key, so it cannot seal. See `djdns status`")
            }
            KeyExposed { path } => write!(
                f,
                "other users can read the node's key {}\n\
                 Run {}\n\
                 If another user may have copied the key, stop this node, remove the file, and let every participant \
                 name the new key with `djdns host`",
                path.display(),
                permissions::private_command(path)
            ),
            KeyInvalid { path } => write!(
                f,
                "{} is not a node key\n\
                 Restore the file from a backup. Without its key, this node seals nothing until the participants name \
                 another node with `djdns host`",
                path.display()
            ),
            VotedAhead { name, voted, height } => write!(
                f,
                "this node does not vote on {name}: it has voted at height {voted} already, but the page is at height \
                 {height} here\n\
                 The node votes again when a peer has supplied the missing seals\n\
                 If no node has those seals, participants must name another node with `djdns host`"
            ),
            SignedAhead { name, signed, height } => write!(
                f,
                "this node has signed a seal of {name} at height {signed} already, but the page is at height {height} \
                 here\n\
                 Import the page's newer history with `djdns page carry FILE`, or let its participants name another \
                 node with `djdns host`"
            ),
            NotWritten => write!(f, "the seal could not be written. See `djdns logs`"),
        }
    }
}
