//! The messages of [`SealError`].

use djdns_base::util::message::{Message, Step, display_message, message, step};
use djdns_os::permissions;

use crate::{error::seal::SealError, text::steps};

display_message!(SealError);

impl SealError {
    pub fn message(&self) -> Message {
        use SealError::*;
        match self {
            NoKey => message!("this node has no usable key, so it cannot seal")
                .step(steps::see_status())
                .joined(". "),
            KeyExposed { path } => message!("other users can read the node's key {}", path.display())
                .step(Step::from("Run ").and(permissions::private_step(path)))
                .step(step!(
                    "If another user may have copied the key, stop this node, remove the file, and let every participant \
                     name the new key with " ["djdns host"]
                )),
            KeyInvalid { path } => message!("{} is not a node key", path.display())
                .step("Restore the file from a backup")
                .step(step!(
                    "Without its key, this node seals nothing until the participants name another node with "
                    ["djdns host"]
                ))
                .joined(". "),
            NotWritten => {
                message!("the seal could not be written").step(step!("See " ["djdns logs"])).joined(". ")
            }
        }
    }
}
