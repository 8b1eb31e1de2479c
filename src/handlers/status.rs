//! The answers to `djdns status`, `djdns page list` and `djdns page show`.

use std::cmp::Reverse;

use djdns_api::{
    page::{AwaitedSeal, PageDamage},
    problem::ProblemKind,
    report::{FollowReport, Member, PageCount, PageReport, PageSummary, StorageReason},
    status::{NodeStatus, WAITING_PROPOSALS_MAX, WaitingProposal},
};
use djdns_base::{key::PublicKey, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    Governance, limits::LARGE_PAGE_MEMBERS, presence::Presence, statement::Statement,
};
use djdns_node::recovery::damage::DamagedPage;
use djdns_page::name::Name;
use djdns_peers::PeersService;

pub(crate) use super::survey::in_order;
use super::{
    Api, attestations, history, operations,
    problems::{self, proposals_awaiting_votes},
    quorum::{NodeAttendance, SeatAvailability},
    survey::{NodeSurvey, labels_from_root},
};
use djdns_daemon::handle::DaemonHandle;

impl Api<'_> {
    /// The state of this node, and its problems.
    pub fn node_status(self) -> NodeStatus {
        let node = self.node;
        let daemon = self.daemon;
        let survey = NodeSurvey::collect(self);
        let pages = &survey.pages;
        let problems = problems::collect_all(&survey);
        let anchors = node.anchors();
        let root = anchors.get(&Name::root());
        let root_page = pages.iter().find(|page| Some(&page.page().id()) == root);
        let mut petitions = Vec::new();
        for problem in &problems {
            if let ProblemKind::RequestsWaiting { selector, count } = &problem.kind {
                petitions.push(PageCount { page: selector.clone(), count: *count });
            }
        }

        let mut waiting = Vec::new();
        let mut waiting_more = Vec::new();
        for page in survey.votable_pages() {
            let (rows, count) = waiting_operations(&survey, page);
            waiting.extend(rows);
            if count > 0 {
                waiting_more.push(PageCount { page: node.name_selector(page.page()), count });
            }
        }

        NodeStatus {
            version: env!("CARGO_PKG_VERSION").to_owned(),
            daemon: daemon.map(|_| std::process::id()),
            data_dir: node.data_dir().display().to_string(),
            dns: daemon.map_or_default(|daemon| daemon.dns.clone()),
            encrypted: daemon.and_then(DaemonHandle::encrypted).map(Box::new),
            http: daemon.and_then(DaemonHandle::http),
            secondaries: daemon.and_then(DaemonHandle::secondary_states),
            upstreams: daemon.map(DaemonHandle::upstreams),
            peers: survey.peers.clone(),
            resolves: !survey.lacks_anchors() && survey.missing_anchors().next().is_none(),
            pages: pages.len(),
            entries: pages.iter().map(|page| page.page().entry_count()).sum(),
            open_operations: survey.own.iter().map(count_open_operations).sum(),
            is_demonstration: root_page.is_some_and(|page| page.page().is_demonstration()),
            anchors: anchors.into_iter().collect(),
            waiting,
            waiting_more,
            petitions,
            problems,
        }
    }

    /// All pages, sorted by name from the root down.
    pub(crate) fn page_rows(self) -> Vec<PageSummary> {
        let node = self.node;
        let sound = in_order(node);
        let alongside = self.peers().map(PeersService::alongside);
        let mut alongside = alongside.unwrap_or_default();
        let kept = node.all_kept();
        let sound = sound.iter().map(|page| {
            let id = page.page().id();
            let row = build_page_row(self, page, kept.get(&id).copied());
            PageSummary { alongside: alongside.remove(&id), ..row }
        });
        let mut rows: Vec<PageSummary> =
            sound.chain(node.damaged().iter().map(DamagedPage::row)).collect();
        // A page whose name cannot be read is sorted like the root.
        rows.sort_compact_by_cached_key(|row| {
            (row.known_name().map_or_default(labels_from_root), row.page_id)
        });
        rows
    }

    /// The row of a page in a list.
    pub fn page_row(self, governance: &Governance) -> PageSummary {
        build_page_row(self, governance, self.node.kept(&governance.page().id()))
    }

    /// The details of a page with its most powerful participants.
    pub(crate) fn page_details(self, governance: &Governance, participants: usize) -> PageReport {
        let node = self.node;
        let page = governance.page();
        let total = page.roster().total();
        let picture = node.picture(governance);
        let attendance = NodeAttendance::collect(self);
        let seats = SeatAvailability::new(governance, &attendance);
        let participant = |(key, power): (&PublicKey, u32)| {
            let presence = governance.presence(key).and_then(Statement::as_presence);
            let lending = presence.filter(|_| governance.is_away(key));
            let away = lending.map_or_default(|presence| presence.away.as_slice());
            let voting = governance.speaker(key).map(|speaker| speaker.node);
            Member {
                key: *key,
                name: presence.and_then(Presence::name).map(str::to_owned),
                power,
                share_bp: (u64::from(power) * 10_000 / total) as u32,
                node: presence.and_then(Presence::node),
                sealing_node: voting,
                is_node_present: voting.and_then(|node| attendance.is_there(governance, &node)),
                last_met: voting.and_then(|node| attendance.last_met(governance, &node)),
                delegates: away
                    .iter()
                    .map(|(key, share)| (PublicKey::admit(*key).ok(), *share))
                    .collect(),
                away_until: lending
                    .map(|presence| presence.until)
                    .filter(|until| *until > 0)
                    .map(Timestamp),
                contradiction: governance
                    .contradiction_of(key)
                    .map(|(first, other)| [first.id(), other.id()]),
            }
        };
        let alongside = self.peers().map(PeersService::alongside);
        let alongside = alongside.and_then(|mut alongside| alongside.remove(&page.id()));
        let id = page.id();
        let freshness = attestations::explain_freshness(self, governance, &picture);
        PageReport {
            summary: PageSummary { alongside, ..self.page_row(governance) },
            seal: page.seal(),
            sealed: Timestamp(page.head().time),
            following: FollowReport::new(
                Some(page.name().clone()),
                id,
                node.follow_policies.for_page(&id),
                node.is_announced(&id),
            ),
            own_power: seats.own,
            quorum: seats.quorum,
            hosted_power: seats.held,
            strength_bp: picture.strength_bp,
            coherence_bp: picture.coherence_bp,
            is_fresh: freshness.is_fresh(),
            freshness,
            state_root: page.state_root(),
            created: Timestamp(page.genesis().raw().created),
            total_power: total,
            parameters: page.parameters().clone(),
            decided: node.decisions(&page.id()).iter().map(history::report_fork_decision).collect(),
            roster: most_powerful_participants(governance, participants)
                .into_iter()
                .map(|(key, power)| participant((&key, power)))
                .collect(),
        }
    }
}

fn build_page_row(
    api: Api<'_>,
    governance: &Governance,
    kept: Option<StorageReason>,
) -> PageSummary {
    let node = api.node;
    let page = governance.page();
    let repair = node.repair_target(&page.id());
    PageSummary {
        name: page.name().clone(),
        page_id: page.id(),
        height: page.height(),
        entries: page.entry_count(),
        participants: page.roster().len(),
        open_operations: count_open_operations(governance),
        soft_entries: governance.soft_owners().count(),
        linked: node.is_linked(page),
        forked: node.forked_at(&page.id()),
        damaged: repair.map(|(fault, height)| PageDamage::InRepair { fault, height }),
        demonstration: page.is_demonstration(),
        stale: attestations::find_stale_reason(api, governance, &node.picture(governance))
            .is_some(),
        awaited: node.awaited_seal(governance).map(|(seal, height)| AwaitedSeal { seal, height }),
        alongside: None,
        kept,
    }
}

/// Participants in the order of their keys. If there are more, the most powerful first. On a large page, lent power counts too.
fn most_powerful_participants(page: &Governance, most: usize) -> Vec<(PublicKey, u32)> {
    let roster = page.page().roster();
    if most == 0 {
        return Vec::new();
    }
    if roster.len() > most.max(LARGE_PAGE_MEMBERS) {
        let strongest =
            page.strongest_participants(roster.iter().map(|(key, _)| *key), most).into_iter();
        return strongest.filter_map(|key| Some((key, roster.power(&key)?))).collect();
    }

    let mut all: Vec<(PublicKey, u32)> = roster.iter().map(|(key, power)| (*key, power)).collect();
    if all.len() > most {
        all.sort_compact_by_key(|(_, power)| Reverse(*power));
        all.truncate(most);
    }
    all
}

/// The rows of a page in [`NodeStatus::waiting`], and its number in [`NodeStatus::waiting_more`].
fn waiting_operations(survey: &NodeSurvey<'_>, page: &Governance) -> (Vec<WaitingProposal>, usize) {
    let mut all = Vec::new();
    for item in proposals_awaiting_votes(page) {
        let batch = item.is_batch().then(|| item.id());
        all.extend(item.votable_operations().map(|operation| (operation, batch)));
    }
    all.sort_compact_by_cached_key(|(operation, _)| operation.statement().id());
    all.dedup_by_key(|(operation, _)| operation.statement().id());
    if all.is_empty() {
        return (Vec::new(), 0);
    }

    let seats = SeatAvailability::new(page, &survey.attendance);
    let mut rows = Vec::new();
    let mut proposals = Vec::new();
    for (place, &(operation, batch)) in all.iter().enumerate() {
        let id = batch.unwrap_or(operation.statement().id());
        if proposals.len() < WAITING_PROPOSALS_MAX && !proposals.contains(&id) {
            proposals.push(id);
        } else if place >= WAITING_PROPOSALS_MAX {
            continue;
        }

        let open = operations::report_open_operation(page, &seats, operation);
        rows.push(WaitingProposal {
            selector: survey.node.name_selector(page.page()),
            id: open.id,
            batch,
            subject: open.subject,
            cause: open.cause,
            awaited: open.awaited,
            awaited_more: open.awaited_more,
            awaited_away: open.awaited_away,
        });
    }
    (rows, all.len().saturating_sub(WAITING_PROPOSALS_MAX))
}

/// The number of open operations (G10), as in `djdns proposals`.
fn count_open_operations(page: &Governance) -> usize {
    page.proposals().filter(|proposal| !page.is_abandoned(proposal)).count()
}

#[cfg(test)]
impl Api<'_> {
    /// The sentences of the node's problems in these areas.
    pub(crate) fn describe_problems(
        self,
        areas: &[djdns_api::problem::ProblemArea],
    ) -> Vec<String> {
        let problems = self.node_status().problems;
        djdns_api::text::problem::problems_in_areas(&problems, areas)
            .map(ToString::to_string)
            .collect()
    }
}
