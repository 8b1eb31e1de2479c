//! Requests to take part in a page, which petitions carry (G4, G13).
//!
//! So they reach the hosts of a page, wait in their inboxes and are answered like all others.

use super::{Asking, Petition};
use crate::{
    governance::{
        operation::{self, NewParticipant, RosterChange},
        presence::is_name,
    },
    key::{RawKey, Signature},
    page::name::Owner,
};

/// The owner of a petition by which its author asks to take part. It has no records, so that version 0.1 nodes take it
/// as a wish to delete a name that does not exist, with the code among its words.
const JOINING_OWNER: &[u8] = b"\x05_join";

fn joining_owner() -> Owner {
    Owner::from_wire(JOINING_OWNER).expect("it is one label")
}

/// A request to take part in a page, which a petition carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Joining {
    /// The author's agreement (G4).
    pub acceptance: Signature,
    /// The name by which the author wants to be known; may be empty.
    pub name: String,
}

impl Joining {
    /// The change that a petition with this request asks for.
    pub fn asking(&self, author: RawKey, created: u64) -> Asking {
        let words = format!("{} {}", operation::write_acceptance(&self.acceptance), self.name);
        let owner = joining_owner();
        Asking { author, owner, sets: Vec::new(), created, words: words.trim_end().to_owned() }
    }

    /// The request in a petition, if that is one and its agreement is valid.
    pub(super) fn read(petition: &Petition) -> Option<Joining> {
        let Asking { owner, sets, words, author, .. } = petition.asking();
        let (code, name) = words.split_once(' ').unwrap_or((words, ""));
        let is_one = sets.is_empty() && *owner == joining_owner();
        let acceptance = operation::read_acceptance(code).filter(|_| is_one)?;
        let change = RosterChange::Add(NewParticipant { key: *author, power: 1, acceptance });
        change.check_acceptance(&petition.page()).ok()?;
        let name = if is_name(name) { name.to_owned() } else { String::new() };
        Some(Joining { acceptance, name })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{id::Id, key::SecretKey};

    fn petition(page: Id, edit: impl FnOnce(&mut Asking)) -> Petition {
        let key = SecretKey::from_seed(&[9; 32]);
        let acceptance = operation::accept(&Id::ZERO, &key);
        let joining = Joining { acceptance, name: "ben".to_owned() };
        let mut asking = joining.asking(key.public().raw(), 1000);
        edit(&mut asking);
        Petition::sign(&page, &asking, &key).unwrap()
    }

    /// G13 accepts: a request to take part, with or without a name.
    /// G13 refuses: one whose agreement is for another page, or damaged.
    #[test]
    fn a_petition_may_ask_to_take_part() {
        let name = |petition: Petition| petition.joining().map(|joining| joining.name);
        assert_eq!(name(petition(Id::ZERO, |_| {})), Some("ben".to_owned()));
        let odd = petition(Id::ZERO, |asking| asking.words += "\u{202e}<b>");
        assert_eq!(name(odd), Some(String::new()));
        assert_eq!(name(petition(Id::hash(&[b"other"]), |_| {})), None);
        assert_eq!(name(petition(Id::ZERO, |asking| asking.words = "please".to_owned())), None);
        assert_eq!(name(petition(Id::ZERO, |asking| asking.owner = Owner::apex())), None);
    }
}
