//! What the witnesses leave to the replacement of a lost node (S5).

use djdns_base::id::Id;

/// The seals for which the replacement of a lost node may vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum VotingPermit {
    AnySeal,
    /// The lost node may have completed this seal.
    Only(Id),
    /// It is not known which seal the lost node may have completed.
    NoSeal,
}

impl VotingPermit {
    pub(crate) fn allows(self, seal: Id) -> bool {
        self == VotingPermit::AnySeal || self == VotingPermit::Only(seal)
    }
}
