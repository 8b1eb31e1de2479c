//! What is left to do after the user has replaced a key.

use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::grants::AccessGrant;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OldKeyProblem {
    /// The old key or a stolen machine still has this grant. `is_begun`: its end was proposed or requested.
    Remains { grant: Box<AccessGrant>, is_begun: bool },
    /// The user has not said whether a machine or a name was stolen. `selector` is what the user types for it.
    Undecided { selector: String, is_listed: bool, names: Vec<Name> },
    /// A machine that the user has kept is not listed for the new key yet.
    NotListed { machine: String },
    /// This machine has only a light copy of a page, so it cannot find the old key's names there.
    Unsearched(Name),
    /// The grants could not be read.
    Unchecked { cause: String },
    /// The number of further problems.
    More(usize),
    /// No backup has the new key.
    NoBackup,
}
