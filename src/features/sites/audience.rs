//! Decides which peers get the parts of a version that this node keeps (W1).
//!
//! A page's history names every version of its sites. So without this rule, any reader could fetch a file that the club has removed.

use djdns_base::time::Timestamp;

use crate::{limits::SITE_REPLACED_PUBLIC_PERIOD, retention::RetainedVersion};

/// Who gets the parts of a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VersionAudience {
    AnyPeer,
    /// The machines of the members of the version's page.
    Members,
}

impl VersionAudience {
    /// `is_current`: the name has this version now, or had it in the newest seal, so that no final change has replaced it.
    pub(crate) fn for_version(
        version: &RetainedVersion,
        is_current: bool,
        now: Timestamp,
    ) -> VersionAudience {
        let is_recent = |since: Timestamp| now <= since + SITE_REPLACED_PUBLIC_PERIOD;
        if is_current || version.unused_since().is_none_or(is_recent) {
            VersionAudience::AnyPeer
        } else {
            VersionAudience::Members
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::{name::Owner, rdata::SiteRecord};

    use super::{VersionAudience::*, *};

    const DAY: u64 = 86_400;

    fn audience(unused_since: u64, is_current: bool, now: u64) -> VersionAudience {
        let version = RetainedVersion {
            page: Id::ZERO,
            owner: Owner::apex(),
            record: SiteRecord { root: Id::ZERO, manifest_bytes: 1, files: 1, bytes: 1 },
            is_own: false,
            was_served: true,
            unused_since: Timestamp(unused_since),
        };
        VersionAudience::for_version(&version, is_current, Timestamp(now))
    }

    /// W1 accepts: any peer, for a version that is listed, was replaced within a day, or is not replaced finally.
    #[test]
    fn a_version_in_use_goes_to_any_peer() {
        assert_eq!(audience(0, false, 400 * DAY), AnyPeer);
        assert_eq!(audience(DAY, false, 2 * DAY), AnyPeer);
        assert_eq!(audience(DAY, true, 400 * DAY), AnyPeer);
    }

    /// W1 refuses: other peers than members, for a version that a final change has replaced more than a day ago.
    #[test]
    fn a_replaced_version_goes_only_to_members() {
        assert_eq!(audience(DAY, false, 2 * DAY + 1), Members);
    }
}
