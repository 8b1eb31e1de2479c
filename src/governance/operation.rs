//! Operations: proposed changes, Track 1 and Track 2 (G3, G4).
//!
//! Defines their form. [`super::Governance`] decides whether one is open, eligible or ratified.

use data_encoding::BASE64URL_NOPAD;
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey, SecretKey, Signature, WrongSignature},
};
use djdns_page::{codec, codec::tagged, entry::RecordSet, genesis::Parameters, name::Owner};
use serde::{Deserialize, Serialize};

/// The threshold that a change needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Track {
    /// Changes of entries: served as soon as they are ratified.
    One = 1,
    /// Participants, parameters, and the page that a subpage name links to: they count when sealed.
    Two = 2,
}

/// An operation as its author signs it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    pub author: RawKey,
    /// The author's slot that it occupies (P5).
    pub slot: u32,
    /// A seal that the author knew; it dates the operation (G10).
    pub base: Id,
    pub change: Change,
}

tagged! {
    /// The change that an operation proposes.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Change {
        /// Track 1: replaces one whole entry (G3).
        1 => SetEntry(SetEntry),
        /// Track 2: participants or parameters (G4).
        2 => SetRoster(SetRoster),
        /// Track 2: a subpage is relinked or cut off (G4).
        3 => SetLink(SetLink),
    }
}

/// Replaces the entry at `owner`; without record sets it deletes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetEntry {
    pub owner: Owner,
    /// The version that this change replaces.
    pub parent: Id,
    pub sets: Vec<RecordSet>,
}

/// Changes the roster or the parameters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetRoster {
    /// The roster version that this change replaces.
    pub parent: Id,
    pub change: RosterChange,
}

/// Relinks the subpage at `owner`, or cuts it off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SetLink {
    pub owner: Owner,
    pub parent: Id,
    /// The new page's id; none cuts the subpage off.
    pub page: Vec<Id>,
}

tagged! {
    /// One change of the roster or the parameters.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum RosterChange {
        /// Adds a participant, with its own signed agreement.
        1 => Add(NewParticipant),
        2 => Remove(RawKey),
        3 => SetPower(Power),
        4 => Replace(Replacement),
        5 => SetParameters(Parameters),
    }
}

/// A new participant's key and power, with that key's agreement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewParticipant {
    pub key: RawKey,
    pub power: u32,
    pub acceptance: Signature,
}

/// A participant's new power.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Power {
    pub key: RawKey,
    pub power: u32,
}

/// A participant's new key, with that key's agreement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    pub old: RawKey,
    pub new: RawKey,
    pub acceptance: Signature,
}

/// The value of a page that an operation replaces. Operations on one register compete.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Register {
    /// The entry at this owner.
    Entry(Owner),
    /// The participants and the parameters.
    Roster,
}

impl Register {
    /// A hash that names it in messages.
    pub fn name(&self) -> Id {
        let owner: &[&[u8]] = match self {
            Register::Entry(owner) => &[b"djdns/1/register/", &[1], owner.wire()],
            Register::Roster => &[b"djdns/1/register/", &[0]],
        };
        Id::hash(owner)
    }
}

impl Change {
    /// The threshold that it needs.
    pub fn track(&self) -> Track {
        match self {
            Change::SetEntry(_) => Track::One,
            Change::SetRoster(_) | Change::SetLink(_) => Track::Two,
        }
    }

    /// The value that it replaces.
    pub fn register(&self) -> Register {
        match self {
            Change::SetEntry(set) => Register::Entry(set.owner.clone()),
            Change::SetLink(link) => Register::Entry(link.owner.clone()),
            Change::SetRoster(_) => Register::Roster,
        }
    }

    /// The version that it replaces.
    pub fn parent(&self) -> Id {
        match self {
            Change::SetEntry(set) => set.parent,
            Change::SetLink(link) => link.parent,
            Change::SetRoster(roster) => roster.parent,
        }
    }
}

impl RosterChange {
    /// Checks the new participant's own agreement, where one is needed (G4).
    ///
    /// # Errors
    /// [`WrongSignature`], also when the key itself is not valid.
    pub fn check_acceptance(&self, page: &Id) -> Result<(), WrongSignature> {
        let (key, acceptance) = match self {
            RosterChange::Add(new) => (new.key, &new.acceptance),
            RosterChange::Replace(replacement) => (replacement.new, &replacement.acceptance),
            _ => return Ok(()),
        };
        let key = PublicKey::admit(key).map_err(|_| WrongSignature)?;
        key.verify(Kind::Acceptance, page, &acceptance_body(&key), acceptance)
    }
}

/// How a code with an agreement begins.
const ACCEPTANCE_CODE_PREFIX: &str = "accept:";

/// Writes a new participant's agreement as a code.
pub fn write_acceptance(acceptance: &Signature) -> String {
    format!("{ACCEPTANCE_CODE_PREFIX}{}", BASE64URL_NOPAD.encode(&acceptance.0))
}

/// Reads such a code. An operation with it is checked for its key and page.
pub fn read_acceptance(code: &str) -> Option<Signature> {
    let bytes =
        BASE64URL_NOPAD.decode(code.strip_prefix(ACCEPTANCE_CODE_PREFIX)?.as_bytes()).ok()?;
    bytes.try_into().ok().map(Signature)
}

/// Signs a new participant's agreement to join this page.
pub fn accept(page: &Id, key: &SecretKey) -> Signature {
    key.sign(Kind::Acceptance, page, &acceptance_body(&key.public()))
}

fn acceptance_body(key: &PublicKey) -> Vec<u8> {
    codec::encode(&(key.raw(),))
}
