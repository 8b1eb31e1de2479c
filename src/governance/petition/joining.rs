//! Requests to take part in a page, which petitions carry (G4, G13).
//!
//! So they reach the hosts of a page, wait in their inboxes and are answered like all others.

use djdns_base::{
    key::{PublicKey, RawKey, Signature},
    util::folding::fold_lookalikes,
};
use djdns_page::name::Owner;

use super::{Petition, PetitionBody};
use crate::{
    operation,
    operation::{NewParticipant, RosterChange},
    presence::is_name,
};

/// The owner of a petition by which its author asks to take part. It has no records, and the code is among its words.
const JOINING_OWNER: &[u8] = b"\x05_join";

/// The owner of a request to take the place of a lost key.
const REJOINING_OWNER: &[u8] = b"\x07_rejoin";

fn joining_owner() -> Owner {
    Owner::from_wire(JOINING_OWNER).expect("it is one label")
}

pub(crate) fn rejoining_owner() -> Owner {
    Owner::from_wire(REJOINING_OWNER).expect("it is one label")
}

/// Whether people would take two names for the name of one person.
pub fn is_namesake(one: &str, other: &str) -> bool {
    fold_lookalikes(one) == fold_lookalikes(other)
}

impl Petition {
    /// The key whose place the author asks to take, if this is a [request to join](Petition::joining).
    pub fn lost_key(&self) -> Option<PublicKey> {
        let asking = self.asking();
        let (key, _) =
            asking.words.split_once(' ').filter(|_| asking.owner == rejoining_owner())?;
        PublicKey::parse(key).ok()
    }

    /// Whether the petition has the form of a request to join. Unlike [`Petition::joining`], this checks no signature.
    pub fn has_joining_form(&self) -> bool {
        let asking = self.asking();
        asking.sets.is_empty() && (asking.owner == joining_owner() || self.lost_key().is_some())
    }

    /// Whether a change of the roster does what this request to join asks for, with any power.
    pub fn is_granted_by(&self, change: &RosterChange) -> bool {
        let author = self.asking().author;
        match (change, self.lost_key()) {
            (RosterChange::Add(new), None) => new.key == author,
            (RosterChange::Replace(keys), Some(lost)) => {
                keys.new == author && keys.old == lost.raw()
            }
            _ => false,
        }
    }
}

/// A request to take part in a page, which a petition carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JoinPetition {
    /// The author's agreement (G4).
    pub acceptance: Signature,
    /// The name by which the author wants to be known; may be empty.
    pub name: String,
}

impl JoinPetition {
    /// The change that a petition with this request asks for.
    pub fn asking(&self, author: RawKey, created: u64) -> PetitionBody {
        let words = format!("{} {}", operation::write_acceptance(&self.acceptance), self.name);
        let owner = joining_owner();
        PetitionBody {
            author,
            owner,
            sets: Vec::new(),
            created,
            words: words.trim_end().to_owned(),
        }
    }

    /// As [`JoinPetition::asking`], for an author who asks to take the place of a lost key.
    pub fn build_key_replacement_request(
        &self,
        lost: &PublicKey,
        author: RawKey,
        created: u64,
    ) -> PetitionBody {
        let asking = self.asking(author, created);
        PetitionBody {
            owner: rejoining_owner(),
            words: format!("{lost} {}", asking.words),
            ..asking
        }
    }

    /// The request in a petition, if that is one and its agreement is valid.
    pub(super) fn from_petition(petition: &Petition) -> Option<JoinPetition> {
        let PetitionBody { words, author, .. } = petition.asking();
        let words =
            if petition.lost_key().is_some() { words.split_once(' ')?.1 } else { words.as_str() };
        let (code, name) = words.split_once(' ').unwrap_or((words, ""));
        let acceptance =
            operation::read_acceptance(code).filter(|_| petition.has_joining_form())?;
        let change = RosterChange::Add(NewParticipant { key: *author, power: 1, acceptance });
        change.check_acceptance(&petition.page()).ok()?;
        let name = if is_name(name) { name.to_owned() } else { String::new() };
        Some(JoinPetition { acceptance, name })
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};

    use super::*;

    fn petition(page: Id, edit: impl FnOnce(&mut PetitionBody)) -> Petition {
        let key = SecretKey::from_seed(&[9; 32]);
        let acceptance = operation::accept(&Id::ZERO, &key);
        let joining = JoinPetition { acceptance, name: "ben".to_owned() };
        let mut asking = joining.asking(key.public().raw(), 1000);
        edit(&mut asking);
        Petition::sign(&page, &asking, &key).unwrap()
    }

    /// G13 accepts: a request to take the place of a lost key.
    /// G13 refuses: to grant it by an addition, or by replacing another key.
    #[test]
    fn only_the_lost_key_is_replaced() {
        let [lost, other] = [1, 2].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let plain = petition(Id::ZERO, |_| {});
        let joining = plain.joining().unwrap();
        let new = plain.asking().author;
        let rejoin = petition(Id::ZERO, |asking| {
            *asking = joining.build_key_replacement_request(&lost, new, 1000);
        });
        assert_eq!((rejoin.joining(), rejoin.lost_key()), (Some(joining.clone()), Some(lost)));
        let acceptance = joining.acceptance;
        let replace = |old: PublicKey| {
            RosterChange::Replace(operation::Replacement { old: old.raw(), new, acceptance })
        };
        let changes = [
            replace(lost),
            replace(other),
            RosterChange::Add(NewParticipant { key: new, power: 1, acceptance }),
        ];
        assert_eq!(
            changes.each_ref().map(|change| rejoin.is_granted_by(change)),
            [true, false, false]
        );
        assert_eq!(
            changes.each_ref().map(|change| plain.is_granted_by(change)),
            [false, false, true]
        );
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
