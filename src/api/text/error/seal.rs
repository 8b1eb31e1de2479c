//! The sentences of [`SealError`].

use std::fmt::{self, Display, Formatter};

use djdns_os::permissions;

use crate::error::seal::SealError;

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
            NotWritten => write!(f, "the seal could not be written. See `djdns logs`"),
        }
    }
}
