//! A member's machines in one club, as plain data.

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::machines::{ListedMachine, MachineList};
use djdns_os::platform::Platform;
use djdns_page::name::Name;

use super::draft::Draft;

/// The name of a machine that was chosen for sealing before machines had names.
pub const LEGACY_MACHINE_NAME: &str = "first";
/// The name of a sealing machine that was chosen by its key, and that may belong to another person.
const SEALING_MACHINE_NAME: &str = "always-on";

/// The machines of one member in one club.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MemberMachines {
    /// The club's name.
    pub page: Name,
    /// The club's page id.
    pub page_id: Id,
    /// The member.
    pub member: PublicKey,
    /// The machines, oldest first.
    pub machines: Vec<MemberMachine>,
}

/// A machine that opens a club's services for a member.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct MemberMachine {
    /// Its name, which all members can see.
    pub name: String,
    /// Its node key.
    pub node: PublicKey,
    /// Whether it is this machine.
    pub is_this: bool,
    /// Whether the member chose it for sealing.
    pub seals: bool,
    /// When it was added. `None`: it was only chosen for sealing.
    pub added: Option<Timestamp>,
}

impl MemberMachines {
    /// The machines in a member's draft.
    #[doc(hidden)]
    pub fn from_draft(draft: &Draft, member: PublicKey) -> MemberMachines {
        let mut machines = Vec::new();
        if let Some(presence) = &draft.presence {
            let list = MachineList::from_presence(presence);
            let listed = list.machines.iter().map(|ListedMachine { node, name, added, .. }| {
                (node, name.as_str(), Some(Timestamp(added / 1000)))
            });
            let name =
                if presence.has_stamps() { SEALING_MACHINE_NAME } else { LEGACY_MACHINE_NAME };
            let unlisted = presence
                .node
                .iter()
                .filter(|node| list.get(node).is_none() && !presence.is_seat_lent());
            let all = listed.chain(unlisted.map(|node| (node, name, None)));
            machines.extend(all.filter_map(|(node, name, added)| {
                Some(MemberMachine {
                    name: name.to_owned(),
                    node: PublicKey::admit(*node).ok()?,
                    is_this: draft.node == Some(*node),
                    seals: presence.node.contains(node),
                    added,
                })
            }));
        }
        MemberMachines { page: draft.name.clone(), page_id: draft.page, member, machines }
    }

    /// This machine, if it is one of them.
    pub fn this_machine(&self) -> Option<&MemberMachine> {
        self.machines.iter().find(|machine| machine.is_this)
    }
}

/// A machine that a member has removed from a club.
#[derive(Clone, Debug)]
pub struct RemovedMachine {
    /// The machine as it was.
    pub machine: MemberMachine,
    /// The member's remaining machines.
    pub remaining: MemberMachines,
}

impl MemberMachine {
    /// Whether the member has not chosen a name for it yet.
    #[doc(hidden)]
    pub fn is_unnamed(&self) -> bool {
        // A second machine of the same kind has a number after the default name.
        let stem =
            self.name.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '-');
        self.added.is_none() || stem == default_name()
    }
}

/// The host name is not used, because anyone who has the page can read the names of machines.
pub fn default_name() -> &'static str {
    match Platform::CURRENT {
        Platform::Linux => "linux-pc",
        Platform::MacOs => "mac",
        Platform::Windows => "windows-pc",
    }
}

impl Draft {
    /// The member's other machine that signs for her until a seal has moved her seat to this machine (S2).
    pub fn machine_handing_over(&self) -> Option<PublicKey> {
        let list = MachineList::from_presence(self.presence.as_ref()?);
        self.previous_signer()
            .filter(|old| list.is_removed(&old.raw()) || list.get(&old.raw()).is_some())
    }

    /// [`Draft::machine_handing_over`], or the machine of her former delegate.
    pub fn previous_signer(&self) -> Option<PublicKey> {
        let presence = self.presence.as_ref().filter(|presence| !presence.is_seat_lent())?;
        let own = self.node.filter(|node| presence.node == [*node])?;
        let old = self.unsealed_node.or(self.sealed_node).filter(|old| *old != own)?;
        PublicKey::admit(old).ok()
    }
}
