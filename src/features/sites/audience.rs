//! Decides which peers get the parts of a version that this node keeps (W1).
//!
//! A page's history names every version of its sites. So without this rule, any reader could fetch a file that the club has removed.

use djdns_base::{id::Id, time::Timestamp};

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

/// Whether a peer gets a part, given the versions with that part that are open to it, and those that are closed to it.
///
/// Anyone can list an old version's root in a page of her own. So a closed part is opened only by its own page, by a page for which
/// `is_member` holds, or by a version that was published here.
pub(crate) fn is_part_open(
    open: &[RetainedVersion],
    closed: &[RetainedVersion],
    is_member: impl Fn(&Id) -> bool,
) -> bool {
    open.iter().any(|version| {
        let is_of_its_page = |other: &RetainedVersion| other.page == version.page;
        closed.is_empty()
            || closed.iter().any(is_of_its_page)
            || version.is_own
            || is_member(&version.page)
    })
}

#[cfg(test)]
mod tests {
    use djdns_page::{name::Owner, rdata::SiteRecord};

    use super::{VersionAudience::*, *};

    const DAY: u64 = 86_400;

    fn version(page: Id, unused_since: u64) -> RetainedVersion {
        RetainedVersion {
            page,
            owner: Owner::apex(),
            record: SiteRecord { root: Id::ZERO, manifest_bytes: 1, files: 1, bytes: 1 },
            is_own: false,
            was_served: true,
            unused_since: Timestamp(unused_since),
        }
    }

    fn audience(unused_since: u64, is_current: bool, now: u64) -> VersionAudience {
        VersionAudience::for_version(&version(Id::ZERO, unused_since), is_current, Timestamp(now))
    }

    #[test]
    fn a_strangers_page_opens_no_replaced_part() {
        let replaced = [version(Id::ZERO, DAY)];
        let elsewhere = [version(Id::hash(&[b"other"]), 0)];
        assert!(!is_part_open(&elsewhere, &replaced, |_| false));
        assert!(!is_part_open(&[], &[], |_| true));

        assert!(is_part_open(&elsewhere, &[], |_| false));
        assert!(is_part_open(&elsewhere, &replaced, |_| true));
        assert!(is_part_open(&[version(Id::ZERO, 0)], &replaced, |_| false));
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
