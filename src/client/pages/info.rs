//! A page and its members as typed data, converted once from the node's report.
//!
//! The released [`PageReport`] has ids, keys and names as text. Only the commands that print the report itself read it directly.

use crate::{
    api::report::{PageReport, PageSummary, Participant},
    client::{Client, ClientError, Result, report_fields as field},
    control::calls,
    governance::founding,
    id::Id,
    key::PublicKey,
    page::{
        genesis::{ParameterRefusal, Parameters},
        name::Name,
    },
    text::founding::FoundingProgress,
};

/// A page with its newest seal, parameters and members. Times are seconds since 1970 (UTC).
#[derive(Clone, Debug)]
pub(crate) struct PageInfo {
    pub id: Id,
    pub name: Name,
    /// The page's row in lists. It also has the id and the name as text, for requests, forms and messages.
    pub summary: PageSummary,
    pub created: u64,
    /// The id of the newest seal, and its time.
    pub seal: Id,
    pub sealed: u64,
    /// Whether this copy counts as current, and why (T6).
    pub is_fresh: bool,
    pub freshness: String,
    pub parameters: Parameters,
    /// The first parameter of a newer daemon that this version cannot read.
    pub unknown_parameter: Option<ParameterRefusal>,
    pub total_power: u64,
    /// The power that a seal needs.
    pub quorum: u64,
    /// The power of the members for whom this node signs seals.
    pub own_power: u64,
    /// The power of the members whose nodes are not known to be absent.
    pub hosted_power: u64,
    /// All members, or the most powerful members if the report was part of an excerpt.
    pub roster: Vec<Member>,
}

/// A member of a page.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub key: PublicKey,
    /// The name that the member chose.
    pub name: Option<String>,
    pub power: u32,
    /// The share of the total power, in basis points.
    pub share_bp: u32,
    /// The node that the member named last.
    pub node: Option<PublicKey>,
    /// The node that signs the next seal. It differs from `node` until a change of nodes is final.
    pub sealing_node: Option<PublicKey>,
    /// Whether the sealing node is this node or was seen within the last hour, if that is known.
    pub is_node_present: Option<bool>,
    /// When the sealing node was last connected to this node or signed for the page.
    pub last_met: Option<u64>,
    /// Who votes while the member is away, with shares in basis points. A presence may name an invalid key, which is `None`.
    pub delegates: Vec<(Option<PublicKey>, u16)>,
    /// When the absence ends, in seal time.
    pub away_until: Option<u64>,
    /// Whether the member has signed two statements that contradict each other (G11).
    pub has_contradiction: bool,
}

impl PageInfo {
    pub(crate) fn from_report(report: PageReport) -> Result<PageInfo> {
        let mut parameters = Parameters::default();
        let mut unknown_parameter = None;
        for (name, value) in &report.parameters {
            let refusal = parameters.set(name, &value.to_string()).err();
            unknown_parameter = unknown_parameter.or(refusal);
        }

        Ok(PageInfo {
            id: field::parse_id(&report.summary.page_id)?,
            name: field::parse_name(&report.summary.name)?,
            summary: report.summary,
            created: report.created,
            seal: field::parse_id(&report.seal)?,
            sealed: report.sealed,
            is_fresh: report.fresh,
            freshness: report.freshness,
            parameters,
            unknown_parameter,
            total_power: report.total_power,
            quorum: report.quorum,
            own_power: report.own_seats,
            hosted_power: report.hosted,
            roster: convert_roster(report.roster)?,
        })
    }

    pub(crate) fn find_member(&self, key: &PublicKey) -> Option<&Member> {
        self.roster.iter().find(|member| member.key == *key)
    }

    /// The founder and the number of expected friends, while the page is being founded.
    pub(crate) fn find_founder(&self) -> Option<(PublicKey, u32)> {
        founding::find_founder(self.roster.iter().map(|member| (member.key, member.power)))
    }

    /// `None` if the page is not being founded.
    pub(crate) fn founding_progress(&self) -> Option<FoundingProgress<'_>> {
        let (founder, friends) = self.find_founder()?;
        let without_node = self.roster.iter().filter(|member| member.node.is_none());

        Some(FoundingProgress {
            page: &self.name,
            founder,
            friends,
            admitted: self.summary.participants - 1,
            without_node: without_node.map(|member| member.key).collect(),
            is_open: self.parameters.min_voters == 1,
        })
    }

    /// Whether any member has named a node.
    pub(crate) fn has_host(&self) -> bool {
        self.roster.iter().any(|member| member.node.is_some())
    }
}

impl Member {
    fn from_report(report: Participant) -> Option<Member> {
        // The node has checked these keys, and checking a hundred thousand again would take a second.
        let parse_key = PublicKey::parse_prevalidated;

        Some(Member {
            key: parse_key(&report.key)?,
            name: report.name,
            power: report.power,
            share_bp: report.share_bp,
            node: report.node.as_deref().and_then(parse_key),
            sealing_node: report.voting_node.as_deref().and_then(parse_key),
            is_node_present: report.there,
            last_met: report.last_met,
            delegates: report.away.iter().map(|(key, share)| (parse_key(key), *share)).collect(),
            away_until: report.until,
            has_contradiction: report.contradiction.is_some(),
        })
    }

    /// Whether the member has named this node, or the node still signs for the member.
    pub(crate) fn uses_node(&self, node: PublicKey) -> bool {
        self.node == Some(node) || self.sealing_node == Some(node)
    }
}

pub(crate) fn convert_roster(roster: Vec<Participant>) -> Result<Vec<Member>> {
    let members: Option<Vec<Member>> = roster.into_iter().map(Member::from_report).collect();
    members.ok_or(ClientError::UnexpectedResponse)
}

impl Client {
    /// A page with all its members.
    pub(crate) fn page_info(&mut self, page: &str) -> Result<PageInfo> {
        PageInfo::from_report(self.call(calls::ReadPage { page: page.to_owned() })?)
    }

    /// The row of a page in lists.
    pub(crate) fn page_summary(&mut self, page: &str) -> Result<PageSummary> {
        Ok(self.call(calls::ReadPage { page: page.to_owned() })?.summary)
    }

    /// The id of the page that a name or the beginning of an id selects.
    pub(crate) fn resolve_page_id(&mut self, page: &str) -> Result<Id> {
        field::parse_id(&self.page_summary(page)?.page_id)
    }
}

#[cfg(test)]
impl Member {
    /// A member with the power 1 and without a node.
    pub(crate) fn example(key: PublicKey) -> Member {
        Member::from_report(tests::participant(&key.to_string())).unwrap()
    }
}

#[cfg(test)]
impl PageInfo {
    /// A page of five equal members without nodes.
    pub(crate) fn example() -> PageInfo {
        PageInfo::from_report(tests::report()).unwrap()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{api::report::Following, key::SecretKey};

    fn key(seed: u8) -> PublicKey {
        SecretKey::from_seed(&[seed; 32]).public()
    }

    pub(super) fn participant(key: &str) -> Participant {
        Participant {
            key: key.to_owned(),
            name: None,
            power: 1,
            share_bp: 2000,
            node: None,
            voting_node: None,
            there: None,
            last_met: None,
            away: Vec::new(),
            until: None,
            contradiction: None,
        }
    }

    pub(super) fn report() -> PageReport {
        let id = Id::ZERO.to_string();
        PageReport {
            summary: PageSummary { page_id: id.clone(), ..PageSummary::example("ct.") },
            seal: id.clone(),
            sealed: 0,
            strength_bp: 0,
            coherence_bp: 0,
            fresh: true,
            freshness: String::new(),
            state_root: id.clone(),
            created: 0,
            total_power: 5,
            own_seats: 0,
            hosted: 0,
            quorum: 4,
            parameters: Vec::new(),
            following: Following {
                name: None,
                page_id: id,
                pace: "live".into(),
                every_seconds: None,
                bytes_max: None,
                bytes_per_second_max: None,
                announced: false,
            },
            decided: Vec::new(),
            roster: (1..=5).map(|seed| participant(&key(seed).to_string())).collect(),
        }
    }

    #[test]
    fn a_parameter_of_a_newer_daemon_is_set_aside() {
        let parameters = vec![("future".to_owned(), 1), ("min_voters".to_owned(), 3)];
        let page = PageInfo::from_report(PageReport { parameters, ..report() }).unwrap();

        assert_eq!(page.parameters.min_voters, 3);
        assert!(matches!(page.unknown_parameter, Some(ParameterRefusal::Unknown(..))));
    }

    #[test]
    fn an_invalid_delegate_does_not_hide_the_page() {
        let mut report = report();
        report.roster[0].away = vec![(String::new(), 4000), (key(2).to_string(), 6000)];
        let page = PageInfo::from_report(report).unwrap();

        let lender = page.find_member(&key(1)).unwrap();
        assert_eq!(lender.delegates, [(None, 4000), (Some(key(2)), 6000)]);
    }

    #[test]
    fn a_malformed_member_is_an_unexpected_response() {
        let roster = convert_roster(vec![participant("did:key:z")]);
        assert!(matches!(roster, Err(ClientError::UnexpectedResponse)));
    }
}
