//! The successors of a page, as its participants endorse them (G16).

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
pub(crate) use djdns_governance::successors::comparison::GenesisDifferences;
pub use djdns_governance::successors::comparison::{
    RecordDifference, SuccessorComparison, TruncatedList,
};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::{error::successor::SuccessorError, shares::PowerShares};

/// A page and its endorsed successors.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Succession {
    pub page: Id,
    pub name: Name,
    /// The page's name, or the first digits of its id where the name leads to another page.
    pub selector: String,
    pub shares: PowerShares,
    pub total_power: u64,
    /// The power that changes a name, and the power that changes the participants.
    pub track1_power: u64,
    pub track2_power: u64,
    /// Who is still heard, which decides what a reader is offered (G17).
    pub hearing: djdns_governance::successors::readers::MemberActivity,
    /// Whether this machine has only a light copy of the page. It then knows each successor only as it was founded.
    pub is_light: bool,
    /// The most power first. The page that this machine has switched to is always listed.
    pub successors: TruncatedList<Successor>,
    /// The successor that the user has switched to on this machine.
    pub switched_to: Option<Id>,
    /// The user's keys that are participants of the old page.
    pub own_keys: Vec<PublicKey>,
    /// The number of the old page's changes that are offered again on `switched_to`.
    pub missed_changes: usize,
    /// The members of `switched_to` whom the old page no longer has.
    pub missed_removals: TruncatedList<PublicKey>,
}

/// A page that participants of the old page endorse.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Successor {
    pub page: Id,
    pub endorsers: TruncatedList<PublicKey>,
    /// The endorsers' power on the old page.
    pub power: u64,
    /// Whether a key of the user endorses it.
    pub is_endorsed_by_user: bool,
    /// Whether the user has declined it on this machine. That ends once its endorsers gain most of the power.
    pub is_declined: bool,
    /// `None` until the page has arrived.
    pub stored: Option<StoredSuccessor>,
}

/// A successor that is stored on this machine, trusted or not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredSuccessor {
    pub name: Name,
    pub height: u64,
    pub members: usize,
    pub shares: PowerShares,
    /// The power that a seal of the successor needs.
    pub quorum: u64,
    /// The power of its members whose seats name a node there.
    pub hosted_power: u64,
    /// The power of its members who have a node there, or whose own machines were lately heard on the old page.
    pub able_power: u64,
    /// The user's keys that are participants of the successor.
    pub own_keys: Vec<PublicKey>,
    /// A third page that the successor's name leads to here, and that a switch would replace.
    pub displaces: Option<Id>,
    /// `None` unless it was requested.
    pub comparison: Option<SuccessorComparison>,
    /// When each member of [`SuccessorComparison::left_out`] was last seen, if that is known.
    pub last_seen: Vec<Option<Timestamp>>,
    /// The same for successors that were founded with the same name, records, roster and parameters.
    pub founding: Option<Id>,
}

/// How much of each successor is requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SuccessorDetailLevel {
    /// Without a comparison, which reads both pages.
    Summary,
    /// With the first differences.
    Card,
    /// With up to a thousand differences of each kind.
    All,
}

/// A successor as news for a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SuccessorEvent {
    Offered,
    LeftOut,
}

impl Succession {
    pub fn successor(&self, page: Id) -> Option<&Successor> {
        self.successors.first.iter().find(|successor| successor.page == page)
    }

    /// The successor that the user has switched to.
    pub fn chosen_successor(&self) -> Option<&Successor> {
        self.successor(self.switched_to?)
    }

    /// The successor whose id begins with these digits. Without digits, the chosen or the only successor.
    pub fn select_successor(
        &self,
        digits: Option<&str>,
    ) -> Result<&Successor, Box<SuccessorError>> {
        if let Some(chosen) = self.chosen_successor().filter(|_| digits.is_none()) {
            return Ok(chosen);
        }

        let is_meant = |successor: &&Successor| {
            digits.map_or(self.canonical_successor_id(successor) == successor.page, |digits| {
                successor.page.has_hex_prefix(digits)
            })
        };
        let found: Vec<&Successor> = self.successors.first.iter().filter(is_meant).collect();
        let error = match (&found[..], digits) {
            ([only], _) => return Ok(*only),
            ([], None) => SuccessorError::NoSuccessor { name: self.name.clone() },
            ([], Some(digits)) => {
                SuccessorError::NotEndorsed { page: self.page, successor: digits.to_owned() }
            }
            (several, _) => SuccessorError::Rivals {
                selector: self.selector.clone(),
                successors: several.iter().map(|successor| successor.page).collect(),
            },
        };
        Err(Box::new(error))
    }

    /// Whether a compared successor differs from this page only in the members that it leaves out.
    pub fn only_drops_members(&self, successor: &Successor) -> bool {
        let namesake = successor.stored.as_ref().filter(|stored| stored.name == self.name);
        namesake
            .and_then(|stored| stored.comparison.as_ref())
            .is_some_and(|comparison| !comparison.has_changes())
    }

    /// Whether the user stays on a page whose members' machines have stopped signing for it.
    pub(crate) fn is_deserted(&self) -> bool {
        let Some(first) = self.successors.first.first() else { return false };
        let is_sealed = first.stored.as_ref().is_some_and(|stored| stored.height > 0);
        self.is_member()
            && self.switched_to.is_none()
            && is_sealed
            && first.power > self.total_power / 2
    }

    /// Whether the club has gone on without the user. A minority's page is a split, which she follows only with her explicit consent.
    pub fn can_rejoin(&self, successor: &Successor) -> bool {
        let has_support =
            successor.power > self.total_power / 2 || !self.needs_replace_option(successor);
        self.is_member() && successor.leaves_user_out() && has_support
    }

    /// Whether the user is a participant of the old page.
    pub fn is_member(&self) -> bool {
        !self.own_keys.is_empty()
    }

    /// Whether the user is no member of both pages, and the successor lacks the support for a reader's one step (G17).
    pub fn needs_replace_option(&self, successor: &Successor) -> bool {
        let remains = |key: &PublicKey| {
            successor.stored.as_ref().is_none_or(|stored| stored.own_keys.contains(key))
        };
        let is_member = self.own_keys.iter().any(remains);

        !is_member
            && self.switched_to != Some(successor.page)
            && !self.hearing.classify_support(successor.page, successor.power).is_offered()
    }

    /// The page that stands for a successor and all its equals. All machines list the successors in one order.
    fn canonical_successor_id(&self, successor: &Successor) -> Id {
        // After its first seal, a page can differ from its founding.
        let founding = |candidate: &Successor| candidate.stored.as_ref()?.founding;
        let is_unsealed = successor.stored.as_ref().is_some_and(|stored| stored.height == 0);
        let own = founding(successor).filter(|_| is_unsealed);

        let first = self
            .successors
            .first
            .iter()
            .find(|candidate| own.is_some() && founding(candidate) == own);
        first.unwrap_or(successor).page
    }

    /// The successors that wait for a member's decision. After a switch, only a rival with more power does, or an equal page that
    /// comes first.
    pub fn undecided_successors(&self) -> impl Iterator<Item = &Successor> {
        let chosen_power =
            self.switched_to.map(|page| self.successor(page).map_or(0, |chosen| chosen.power));

        let preferred = self
            .chosen_successor()
            .map(|chosen| self.canonical_successor_id(chosen))
            .filter(|page| Some(*page) != self.switched_to);

        self.successors.first.iter().filter(move |successor| {
            self.is_member()
                && !successor.is_declined
                && self.canonical_successor_id(successor) == successor.page
                && (preferred == Some(successor.page)
                    || chosen_power.is_none_or(|power| successor.power > power))
        })
    }
}

impl Successor {
    /// Whether the successor is stored, and lacks all of the user's keys.
    pub fn leaves_user_out(&self) -> bool {
        self.stored.as_ref().is_some_and(|stored| stored.own_keys.is_empty())
    }
}
