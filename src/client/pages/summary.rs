//! The pages on this machine and their participants, converted from the reports of the node.

use djdns_api::{
    control::calls,
    excerpt::{ExcerptQuery, PageExcerpt},
    report::{Member, PageReport, PageSummary},
};
use djdns_base::{id::Id, key::PublicKey};
use djdns_page::{genesis::Parameters, name::Name};

use crate::{Client, Result};

/// A page on this machine.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Page {
    /// The name that the page was founded with. `?.` if the page is too damaged to read its name.
    pub name: Name,
    /// The page id, which never changes.
    pub id: Id,
    /// The number of the newest seal.
    pub height: u64,
    /// The number of names with final records.
    pub entries: usize,
    /// The number of names with a change that is served, but not final yet.
    pub soft_entries: usize,
    /// The number of participants.
    pub participants: usize,
    /// The number of proposed changes that are not decided or not final.
    pub open_proposals: usize,
    /// Whether the name resolves to this page, because the page is trusted or its parent page links it.
    pub is_linked: bool,
    /// Whether too few nodes confirm that this copy is up to date.
    pub is_stale: bool,
    /// Whether the page is part of the demonstration, whose keys are public.
    pub is_demonstration: bool,
    /// The lowest height at which two seals contradict each other.
    pub forked_at: Option<u64>,
    /// A description of damage to the stored copy, or that the page is too large for a 32-bit machine. The numbers
    /// of such a page are meaningless.
    pub damage: Option<String>,
}

impl Page {
    #[doc(hidden)]
    pub fn from_summary(report: PageSummary) -> Page {
        Page {
            name: report.name,
            id: report.page_id,
            height: report.height,
            entries: report.entries,
            soft_entries: report.soft_entries,
            participants: report.participants,
            open_proposals: report.open_operations,
            is_linked: report.linked,
            is_stale: report.stale,
            is_demonstration: report.demonstration,
            forked_at: report.forked,
            damage: report.damaged.map(|damage| damage.to_string()),
        }
    }
}

/// A page with its newest seal, parameters and participants. Times are seconds since 1970 (UTC).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PageDetails {
    /// The page as [`Client::pages`] lists it.
    pub summary: Page,
    /// When the page was founded.
    pub created: u64,
    /// The id of the newest seal.
    pub seal: Id,
    /// The time in the newest seal.
    pub sealed: u64,
    /// The rules for votes and seals.
    pub parameters: Parameters,
    /// All participants.
    pub participants: Vec<Participant>,
    /// The power of all participants together.
    pub total_power: u64,
    /// The power that a seal needs.
    pub quorum: u64,
    /// The power of the participants for whom this node signs seals.
    pub own_power: u64,
    /// The power of the participants whose nodes are not known to be absent. Below the quorum, no change becomes final.
    pub hosted_power: u64,
}

impl PageDetails {
    fn from_report(info: PageReport) -> PageDetails {
        PageDetails {
            summary: Page::from_summary(info.summary),
            created: info.created.0,
            seal: info.seal,
            sealed: info.sealed.0,
            parameters: info.parameters,
            participants: info.roster.into_iter().map(Participant::from_member).collect(),
            total_power: info.total_power,
            quorum: info.quorum,
            own_power: info.own_power,
            hosted_power: info.hosted_power,
        }
    }
}

/// A participant of a page.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Participant {
    /// The identity key.
    pub key: PublicKey,
    /// The name that the participant chose. Anyone can choose any name.
    pub name: Option<String>,
    /// The weight of the participant's vote.
    pub power: u32,
    /// The node that the participant last named for signing seals.
    pub node: Option<PublicKey>,
    /// The node that signs the next seal. It differs from `node` until a change of nodes is final.
    pub sealing_node: Option<PublicKey>,
    /// Whether the sealing node is this node or was seen within the last hour, if that is known.
    pub is_node_present: Option<bool>,
    /// Who votes while the participant is away, with shares in basis points.
    pub delegates: Vec<(PublicKey, u16)>,
    /// When the absence ends, in seconds since 1970 (UTC) by the time of the page's seals.
    pub away_until: Option<u64>,
}

impl Participant {
    fn from_member(member: Member) -> Participant {
        // A member can name an invalid key, which never votes.
        let delegates = member.delegates.into_iter().filter_map(|(key, share)| Some((key?, share)));
        Participant {
            key: member.key,
            name: member.name,
            power: member.power,
            node: member.node,
            sealing_node: member.sealing_node,
            is_node_present: member.is_node_present,
            delegates: delegates.collect(),
            away_until: member.away_until.map(|time| time.0),
        }
    }
}

impl Client {
    /// Lists the pages on this machine.
    pub fn pages(&mut self) -> Result<Vec<Page>> {
        Ok(self.call(calls::ListPages)?.into_iter().map(Page::from_summary).collect())
    }

    /// Returns a page with its participants. `page` is the page's name, or at least six digits of its id.
    pub fn page(&mut self, page: &str) -> Result<PageDetails> {
        self.page_info(page).map(PageDetails::from_report)
    }

    /// A part of a page, whose size does not depend on the size of the page.
    pub fn fetch_page_excerpt(&mut self, of: ExcerptQuery) -> Result<Box<PageExcerpt>> {
        self.call(calls::ReadExcerpt { query: of })
    }

    /// The row of a page that was just founded, which no peer follows yet.
    pub fn new_page_summary(&mut self, page: &Page) -> Result<PageSummary> {
        Ok(PageSummary { alongside: None, ..self.page_summary(&page.id.to_string())? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_invalid_delegate_is_left_out() {
        let key = djdns_base::key::SecretKey::from_seed(&[1; 32]).public();
        let delegates = vec![(None, 4000), (Some(key), 6000)];

        let participant = Participant::from_member(Member { delegates, ..Member::example(key) });
        assert_eq!(participant.delegates, [(key, 6000)]);
    }

    #[test]
    fn a_page_without_a_readable_name_is_listed() {
        let page = Page::from_summary(PageSummary::new(None, Id::ZERO));
        assert_eq!((page.name.to_string().as_str(), page.id), ("?.", Id::ZERO));
    }
}
