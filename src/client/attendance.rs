//! The participants of the user's pages, and who is online.

use djdns_api::{
    control::calls,
    excerpt::{ExcerptQuery, ExcerptSubject},
    limits::SHORT_LIST_ROWS,
    report::{Member, PageReport, PageSummary, connections::ConnectionsReport},
    text::founding::founding_notice,
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::limits::LARGE_PAGE_MEMBERS;
use djdns_page::name::Name;

use super::{error::Result, keys::ring::Keyring, session::Client, signing::KeyNames};

/// The most pages whose participants are looked up (choice: people are in a few pages, a server may host thousands).
const PAGES_MAX: usize = 8;

/// The user's pages with their participants.
#[derive(Clone, Debug, Default)]
pub struct Attendance {
    /// Up to eight pages that were trusted, created, used or hosted here. Pages that their names resolve to come first.
    pub pages: Vec<PageAttendance>,
    /// The number of further such pages, including damaged pages.
    pub more_pages: usize,
    /// The number of demonstration pages, which are not listed.
    pub demonstration_pages: usize,
}

/// A page and its participants.
#[derive(Clone, Debug)]
pub struct PageAttendance {
    /// The page name.
    pub name: Name,
    /// The page id.
    pub id: Id,
    /// Whether the name resolves to this page.
    pub is_linked: bool,
    /// The number of final entries.
    pub entries: usize,
    /// The number of names with a change that is not final yet.
    #[doc(hidden)]
    pub not_final: usize,
    /// The number of proposals that wait for votes.
    #[doc(hidden)]
    pub undecided: usize,
    /// The number of open proposals.
    pub open_proposals: usize,
    /// The number of participants.
    #[doc(hidden)]
    pub members: usize,
    /// The participants: first the user, then by name.
    pub participants: Vec<Attendee>,
    /// While the page is being founded: who decides, and what has to happen next.
    pub founding: Option<String>,
    /// Sentences about lent seats and powerful nodes.
    #[doc(hidden)]
    pub seats: Vec<String>,
}

/// A participant, and the state of the node that seals for them.
#[derive(Clone, Debug)]
pub struct Attendee {
    /// The participant's key.
    pub key: PublicKey,
    /// The user's name for the key, or else the participant's own choice. An ambiguous or missing name has the key prefix.
    pub name: String,
    /// Whether the user has this key.
    pub is_own: bool,
    /// Whether the participant's node is connected.
    pub contact: NodeContact,
}

/// This node's contact with the node of a participant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeContact {
    /// It is this node.
    ThisNode,
    /// It is connected now.
    Online,
    /// It was last connected, or last signed for the page, at this time in seconds since 1970 (UTC).
    LastHeard(u64),
    /// This node has no record of it.
    NotHeard,
    /// Nothing is known about other nodes, because no daemon runs or peers are turned off.
    Unknown,
    /// The participant has not chosen a node.
    NoNode,
    /// The participant has lent the seat, so her own node need not run.
    SeatLent,
}

impl Client {
    /// Returns the user's pages with their participants, and who is online or was last heard.
    pub fn attendance(&mut self) -> Result<Attendance> {
        self.attendance_with_names(None, MemberListLength::All)
    }

    /// [`Client::attendance`] with the names that the caller has loaded.
    pub fn attendance_with_names(
        &mut self,
        known: Option<&KeyNames>,
        listing: MemberListLength,
    ) -> Result<Attendance> {
        let all = super::pages::lookup::list_current_pages(self)?;
        let demonstration_pages = all.iter().filter(|page| page.demonstration).count();
        let mut chosen: Vec<PageSummary> = all.into_iter().filter(PageSummary::is_own).collect();
        let count = chosen.len();
        chosen.retain(|page| page.damaged.is_none());
        chosen.sort_compact_by_key(|page| !page.linked);
        chosen.truncate(PAGES_MAX);
        let mut pages = Vec::new();
        if !chosen.is_empty() {
            let mut loaded = None;
            let known = known.unwrap_or_else(|| loaded.insert(KeyNames::load(self)));
            let observer = AttendanceBuilder::new(self, known)?;
            for page in chosen {
                // The page may have been removed meanwhile.
                if let Ok(report) =
                    self.page_report_with_members(&page.page_id.to_string(), listing)
                {
                    pages.push(observer.build_page_attendance(self, &report)?);
                }
            }
        }
        Ok(Attendance { more_pages: count - pages.len(), pages, demonstration_pages })
    }

    /// [`Client::attendance`] for one page.
    pub fn page_attendance(
        &mut self,
        page: &str,
        listing: MemberListLength,
    ) -> Result<PageAttendance> {
        let info = self.page_report_with_members(page, listing)?;
        let known = KeyNames::load(self);
        AttendanceBuilder::new(self, &known)?.build_page_attendance(self, &info)
    }

    /// The report on a page, with all its participants or with a short list.
    pub fn page_report_with_members(
        &mut self,
        page: &str,
        listing: MemberListLength,
    ) -> Result<PageReport> {
        if listing == MemberListLength::Short {
            let of = ExcerptQuery {
                participants: LARGE_PAGE_MEMBERS,
                ..ExcerptQuery::only(page, ExcerptSubject::Overview)
            };
            if let Some(mut report) = self.fetch_page_excerpt(of)?.page {
                if report.summary.participants > LARGE_PAGE_MEMBERS {
                    report.roster.truncate(SHORT_LIST_ROWS);
                }
                return Ok(report);
            }
        }
        self.call(calls::ReadPage { page: page.to_owned() })
    }
}

/// Which members of a large page are listed. Other pages list all their members.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MemberListLength {
    All,
    /// The members who carry the most power, the strongest first.
    Short,
}

/// This machine's view of keys and nodes.
struct AttendanceBuilder<'k> {
    node: Option<PublicKey>,
    own_keys: Vec<PublicKey>,
    known: &'k KeyNames,
    connections: ConnectionsReport,
}

impl<'k> AttendanceBuilder<'k> {
    fn new(client: &mut Client, known: &'k KeyNames) -> Result<AttendanceBuilder<'k>> {
        let (own, _) = Keyring::open(client).and_then(|ring| ring.load_all()).unwrap_or_default();

        Ok(AttendanceBuilder {
            connections: client.connections(known.people())?.unwrap_or_default(),
            node: client.node_key(),
            own_keys: own.iter().map(|key| key.file.public()).collect(),
            known,
        })
    }

    fn build_page_attendance(
        &self,
        client: &mut Client,
        info: &PageReport,
    ) -> Result<PageAttendance> {
        let is_ending = client.is_founding_ending(info)?;
        let seats = client.seat_overview(&info.summary.page_id.to_string())?;

        let attendee = |participant: &Member| {
            let key = participant.key;
            let name = self.known.display_name(&key);
            let is_own = self.own_keys.contains(&key);
            let is_lender = seats.is_lender(&key, participant.node);
            let contact = match (self.node_contact(participant), seats.last_seen(&key)) {
                _ if is_lender => NodeContact::SeatLent,
                (NodeContact::LastHeard(_) | NodeContact::NotHeard, Some(time)) => {
                    NodeContact::LastHeard(time.0)
                }
                (contact, _) => contact,
            };
            Attendee { key, name, is_own, contact }
        };
        let mut participants: Vec<Attendee> = info.roster.iter().map(attendee).collect();
        let page = &info.summary;
        if participants.len() == page.participants {
            participants.sort_compact_by(|a, b| (!a.is_own, &a.name).cmp(&(!b.is_own, &b.name)));
        }

        Ok(PageAttendance {
            founding: info.founding_progress().map(|progress| {
                founding_notice(&progress, is_ending, self.known.people()).to_text()
            }),
            seats: djdns_api::text::seats::status_lines(&seats, self.known.people()),
            name: info.summary.name.clone(),
            id: info.summary.page_id,
            is_linked: page.linked,
            entries: page.entries,
            members: page.participants,
            not_final: page.soft_entries,
            undecided: client.count_undecided_proposals(page),
            open_proposals: page.open_operations,
            participants,
        })
    }

    fn node_contact(&self, participant: &Member) -> NodeContact {
        // While a seat moves, the node that still signs may be a lost machine, or a delegate's.
        let Some(node) = participant.node.or(participant.sealing_node) else {
            return NodeContact::NoNode;
        };
        match (participant.last_met, participant.is_node_present) {
            _ if self.node == Some(node) => NodeContact::ThisNode,
            _ if self.connections.route(&node).is_some() => NodeContact::Online,
            (Some(time), _) => NodeContact::LastHeard(time.0),
            (None, Some(false)) => NodeContact::NotHeard,
            (None, _) => NodeContact::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::report::{StorageReason, connections::PeerRoute};
    use djdns_base::{key::SecretKey, time::Timestamp, util::people::DisplayNames};

    use super::*;

    #[test]
    fn only_a_connected_node_is_online() {
        let [key, here, near, far] =
            [1, 2, 3, 4].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let routes = vec![PeerRoute::example(near)];
        let observer = AttendanceBuilder {
            node: Some(here),
            own_keys: Vec::new(),
            known: &KeyNames(DisplayNames::new([(key, "ann".to_owned())])),
            connections: ConnectionsReport { routes, ..ConnectionsReport::default() },
        };
        let contact = |node, is_node_present, last_met: Option<u64>| {
            observer.node_contact(&Member {
                node,
                is_node_present,
                last_met: last_met.map(Timestamp),
                ..Member::example(key)
            })
        };
        assert_eq!(contact(Some(here), Some(true), None), NodeContact::ThisNode);
        assert_eq!(contact(Some(near), Some(true), Some(7)), NodeContact::Online);
        assert_eq!(contact(Some(far), Some(true), Some(7)), NodeContact::LastHeard(7));
        assert_eq!(contact(Some(far), Some(false), None), NodeContact::NotHeard);
        assert_eq!(contact(Some(far), None, None), NodeContact::Unknown);
        assert_eq!(contact(None, None, None), NodeContact::NoNode);
    }

    #[test]
    fn pages_fetched_for_queries_are_not_listed() {
        let page = |kept| PageSummary { kept: Some(kept), ..PageSummary::example("club.") };
        assert!(page(StorageReason::Trusted).is_own() && !page(StorageReason::Hosted).is_own());
        assert!(!page(StorageReason::Asked).is_own() && !page(StorageReason::Way).is_own());
    }
}
