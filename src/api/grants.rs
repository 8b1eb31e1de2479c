//! The list of what each person and machine holds. It is derived from the pages and this machine's settings, and never stored.
//!
//! Removal, key replacement, restore and renewal all work from this list. `tests/suites/club/test_grants.py` needs a row for each [`GrantedRight`].

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::operation::Change;
use djdns_page::{
    entry::RecordSet,
    name::{Name, Owner},
    rdata::ServiceRecord,
    record::RecordType,
};
use serde::{Deserialize, Serialize};

/// The most grants in one list (choice: far more than one person holds, and a small response).
pub const GRANTS_MAX: usize = 1000;

/// The largest page, in entries and members, that `status` and reviews search (choice: milliseconds for each report).
pub const SEARCHED_PAGE_SIZE_MAX: usize = 20_000;
/// The days for which `status` names what a removed member holds. The members may want to leave it to her.
pub const LEFTOVER_GRANTS_DAYS: u64 = 30;

/// Selects grants. Without keys and nodes, it selects the grants of every holder.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct GrantFilter {
    /// Only the grants at or below this page's name, and those without a page.
    pub page: Option<Id>,
    /// The grants that these keys hold, or that may belong to their people.
    pub keys: Vec<PublicKey>,
    /// The grants that these machines hold.
    pub nodes: Vec<PublicKey>,
}

/// The grants that one machine knows of.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantList {
    /// In the order of [`GrantedRight`].
    pub listed: Vec<AccessGrant>,
    /// The number of further grants beyond [`GRANTS_MAX`].
    pub unlisted: usize,
    /// Whether a page was too large for a routine search.
    pub has_skipped_page: bool,
}

/// One right, and who has it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct AccessGrant {
    pub right: GrantedRight,
    /// The page that records the right, or for which this machine has granted it.
    pub page: Option<GrantPage>,
    pub holder: GrantHolder,
    /// The members and removed members to whom it may belong.
    pub people: Vec<PublicKey>,
    /// Whether it belongs to the one person in `people` for certain. A member can list any machine, so a listing is no proof.
    pub is_sure: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GrantPage {
    pub name: Name,
    pub id: Id,
}

/// Who can use a right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum GrantHolder {
    Key(PublicKey),
    Node(PublicKey),
    /// Strangers, or any client that has the secret.
    Anyone,
    /// This machine cannot tell, for example because it does not store the page of a claimed name.
    Unknown,
}

/// What is granted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum GrantedRight {
    /// A seat on the page (G1).
    Vote { power: u32 },
    /// A machine that a member lists. It opens the members' services, and may seal (G6).
    Machine { name: Option<String>, is_sealing: bool },
    /// A link to a page with one participant, usually a name key (U1). Without a page, the name is only trusted here.
    ClaimedName { name: Name, subpage: Id },
    /// A name in a registry, whose owner's requests may be approved automatically (G15).
    OwnedName { name: Name },
    /// A name that leads to a machine's service (W4).
    Service { name: Name },
    /// A name that leads to a machine's agent (A1).
    Agent { name: Name },
    /// A public gateway that a service of this machine admits (W6).
    Gateway { service: Name, domain: Name },
    /// A service of this machine that strangers may open.
    PublicService { name: Name },
    /// The permission to give tasks to the program of an agent of this machine (A8).
    AgentTasks { agent: String },
    /// A pass that was used at this machine's gateway (W7).
    Pass { domain: Name },
    /// A secret with which this machine accepts updates of a name (U2).
    Secret { id: String, name: Name },
    /// The password with which music players use this machine.
    PlayerPassword,
    /// Lent seats for which a machine signs (S2). Only the lenders can move them.
    BorrowedSeats { count: usize },
}

/// A way into this machine that its user can close. A backup does not know whether she has closed it since.
///
/// The file `unconfirmed` stores these by the names of their variants and fields.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StoredAccess {
    Share {
        name: Name,
    },
    /// A secret for updates.
    Secret {
        id: String,
    },
    /// The program of an agent.
    Agent {
        name: String,
        key: PublicKey,
    },
    PlayerPassword,
    /// The passes for this machine's public gateway. A member may have replaced hers.
    Passes,
}

impl StoredAccess {
    /// The word by which the user selects it.
    pub fn selector(&self) -> String {
        match self {
            StoredAccess::Share { name } => format!("share:{}", name.to_host()),
            StoredAccess::Secret { id } => format!("secret:{id}"),
            StoredAccess::Agent { name, .. } => format!("agent:{name}"),
            StoredAccess::PlayerPassword => "player-password".to_owned(),
            StoredAccess::Passes => "passes".to_owned(),
        }
    }
}

/// How a right ends, or moves to another holder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RevocationMethod {
    /// With the member's seat, by a Track 2 change of the roster.
    WithSeat,
    /// By a presence that the member or the lender signs, or with the seat.
    ByPresence,
    /// By a Track 2 change of the link.
    ByLinkVote,
    /// By a Track 1 change of records.
    ByRecordVote,
    /// By a command on this machine, without a vote.
    OnThisMachine,
}

/// What a removed member still holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedMemberGrants {
    pub page: Name,
    pub member: PublicKey,
    pub grants: Vec<AccessGrant>,
}

/// What one person holds in a page and below it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MemberGrants {
    pub page: GrantPage,
    pub member: PublicKey,
    pub takes_part: bool,
    pub grants: GrantList,
}

/// How a removal's author ends one member's names in one page (G5).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct EndsDraft {
    pub page: Id,
    pub member: PublicKey,
    /// The changes that she has not proposed yet.
    pub missing: Vec<Change>,
    /// Her operations that wait for the removal already.
    pub waiting: Vec<Id>,
}

/// The operations that end a member's names in one page, once her removal is sealed (G5).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct WaitingEnds {
    pub removal_page: Id,
    pub removal: Id,
    pub member: PublicKey,
    /// The page of the operations: that of the removal, or a page below it.
    pub page: Id,
    pub operations: Vec<Id>,
}

/// A grant that has not followed a change of person or machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GrantProblem {
    Left(RemovedMemberGrants),
    /// A service refuses a gateway, because it is no longer the machine of a member.
    GatewayClosed {
        service: Name,
        domain: Name,
        member: PublicKey,
    },
    /// These came with a backup, and stay closed until the user confirms them.
    Unconfirmed(Vec<StoredAccess>),
    /// After a restore, a member still lists the old machine.
    OldMachineListed {
        page: Name,
        machine: String,
    },
    /// After a restore, this public gateway has another node key than the one that services admit.
    GatewayMoved {
        domain: Name,
        node: PublicKey,
    },
    /// After a restore, the old machine has the keys of these agents too.
    AgentsCopied(Vec<Name>),
}

impl MemberGrants {
    /// The grants that a removal from the page does not end.
    pub fn grants_surviving_removal(&self) -> Vec<AccessGrant> {
        let lasts = |grant: &&AccessGrant| match grant.right {
            GrantedRight::Vote { .. } => grant.page.as_ref() != Some(&self.page),
            GrantedRight::Machine { .. } => {
                grant.page.as_ref() == Some(&self.page) && !grant.people.contains(&self.member)
            }
            GrantedRight::Pass { .. } => false,
            // This machine's own openings are not the member's, even if she lists it.
            _ => grant.holder != GrantHolder::Anyone,
        };
        self.grants.listed.iter().filter(lasts).cloned().collect()
    }

    /// The lasting grants that the remaining members can end.
    pub fn revocable_grants(&self) -> Vec<AccessGrant> {
        let mut grants = self.grants_surviving_removal();
        grants.retain(|grant| grant.right.revocation_method() != RevocationMethod::ByPresence);
        grants
    }
}

impl AccessGrant {
    /// The page and the entry that record it, if it is a name.
    pub fn entry(&self) -> Option<(Id, Owner)> {
        let (GrantedRight::ClaimedName { name, .. }
        | GrantedRight::OwnedName { name }
        | GrantedRight::Service { name }
        | GrantedRight::Agent { name }) = &self.right
        else {
            return None;
        };
        let page = self.page.as_ref()?;
        Some((page.id, name.relative_to(&page.name).ok()?))
    }

    /// Removes the records by which a service or an agent leads to its machine. The name may lead to other machines too.
    pub fn remove_records(&self, sets: &mut Vec<RecordSet>) {
        let is_agent = matches!(self.right, GrantedRight::Agent { .. });
        let leads_there = |data: &[u8]| {
            let node = ServiceRecord::from_rdata(data)
                .and_then(|record| PublicKey::admit(record.node).ok());
            node.map(GrantHolder::Node) == Some(self.holder)
        };

        for set in sets.iter_mut() {
            match set.rtype {
                RecordType::AGENT if is_agent => set.rdata.clear(),
                RecordType::SERVICE if !is_agent => set.rdata.retain(|data| !leads_there(&data.0)),
                _ => {}
            }
        }
        sets.retain(|set| !set.rdata.is_empty());
    }

    /// The word by which users select it: its name, its agent, or else its page.
    pub fn selector(&self) -> String {
        match &self.right {
            GrantedRight::ClaimedName { name, .. }
            | GrantedRight::OwnedName { name }
            | GrantedRight::Service { name }
            | GrantedRight::Agent { name }
            | GrantedRight::Gateway { service: name, .. }
            | GrantedRight::PublicService { name }
            | GrantedRight::Secret { name, .. }
            | GrantedRight::Pass { domain: name } => name.to_host(),
            GrantedRight::AgentTasks { agent } => agent.clone(),
            GrantedRight::Machine { name: Some(name), .. } => name.clone(),
            GrantedRight::Vote { .. }
            | GrantedRight::Machine { .. }
            | GrantedRight::PlayerPassword
            | GrantedRight::BorrowedSeats { .. } => {
                self.page.as_ref().map_or_default(|page| page.name.to_host())
            }
        }
    }
}

impl GrantedRight {
    pub fn revocation_method(&self) -> RevocationMethod {
        match self {
            GrantedRight::Vote { .. } | GrantedRight::Pass { .. } => RevocationMethod::WithSeat,
            GrantedRight::Machine { .. } | GrantedRight::BorrowedSeats { .. } => {
                RevocationMethod::ByPresence
            }
            GrantedRight::ClaimedName { .. } => RevocationMethod::ByLinkVote,
            GrantedRight::OwnedName { .. }
            | GrantedRight::Service { .. }
            | GrantedRight::Agent { .. } => RevocationMethod::ByRecordVote,
            GrantedRight::Gateway { .. }
            | GrantedRight::PublicService { .. }
            | GrantedRight::AgentTasks { .. }
            | GrantedRight::Secret { .. }
            | GrantedRight::PlayerPassword => RevocationMethod::OnThisMachine,
        }
    }
}

impl GrantFilter {
    /// Whether a grant has one of the selected holders.
    pub fn matches(&self, grant: &AccessGrant) -> bool {
        let is_holder = match &grant.holder {
            // The sender of a task is named by a key of any kind.
            GrantHolder::Key(key) | GrantHolder::Node(key) => {
                self.keys.contains(key) || self.nodes.contains(key)
            }
            GrantHolder::Anyone | GrantHolder::Unknown => false,
        };

        is_holder
            || (self.keys.is_empty() && self.nodes.is_empty())
            || grant.people.iter().any(|person| self.keys.contains(person))
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn only_some_grants_outlast_a_removal() {
        let [eve, ben, node] = [1, 2, 3].map(|n| SecretKey::from_seed(&[n; 32]).public());
        let name = Name::parse("nas.club").unwrap();
        let club = GrantPage { name: Name::parse("club").unwrap(), id: Id::ZERO };
        let subpage = GrantPage { name: name.clone(), id: Id::hash(&[b"nas"]) };
        let grant = |right, page: &GrantPage, holder, person| AccessGrant {
            right,
            page: Some(page.clone()),
            holder,
            people: vec![person],
            is_sure: true,
        };
        let machine = GrantedRight::Machine { name: None, is_sealing: true };

        let ending = [
            grant(GrantedRight::Vote { power: 1 }, &club, GrantHolder::Key(eve), eve),
            grant(machine.clone(), &club, GrantHolder::Node(node), eve),
            grant(
                GrantedRight::PublicService { name: name.clone() },
                &club,
                GrantHolder::Anyone,
                eve,
            ),
        ];
        let lasting = [
            grant(GrantedRight::Vote { power: 1 }, &subpage, GrantHolder::Key(eve), eve),
            grant(GrantedRight::Service { name }, &club, GrantHolder::Node(node), eve),
            grant(machine, &club, GrantHolder::Node(node), ben),
        ];
        let grants =
            GrantList { listed: [ending, lasting.clone()].concat(), ..GrantList::default() };
        let holdings = MemberGrants { page: club, member: eve, takes_part: true, grants };

        assert_eq!(holdings.grants_surviving_removal(), lasting);
        assert_eq!(holdings.revocable_grants(), lasting[..2]);
    }
}
