//! Participants replace their presences and ballots while a seal is being decided and a node is off.
//!
//! The proposed seal then lists statements that no longer count. The returning node has never had them, and has to
//! fetch and store them for that seal alone (S4). The new statements say the same as the old ones, so this happens in
//! every scenario without changing what it expects.

use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{Governance, height::OpenHeight, statement::Statement};
use djdns_node::Node;

use super::{ScenarioWorld, people};

/// The chance in each second that one participant does so, out of ten thousand (choice).
const REPLACE_CHANCE_PER_10000: u64 = 1_500;

impl ScenarioWorld<'_> {
    /// Lets one participant replace statements, now and then.
    pub(super) fn replace_statements(&mut self) {
        if self.members.iter().all(|member| member.node.is_some()) {
            return;
        }
        let mut candidates: Vec<(usize, String, Id)> = Vec::new();
        for (n, member) in self.members.iter().enumerate().filter(|(_, member)| member.is_honest) {
            let Some(node) = &member.node else { continue };
            for page in self.pages.values().filter(|page| is_deciding_seal(node, page)) {
                candidates.extend(member.people.iter().map(|person| (n, person.clone(), *page)));
            }
        }
        if candidates.is_empty() || !self.chance.happens_with_basis_points(REPLACE_CHANCE_PER_10000)
        {
            return;
        }
        let Some((n, person, page)) = self.chance.choose(&candidates) else { return };
        let Some(node) = self.members[*n].node.clone() else { return };
        let Some(page) = node.page(page) else { return };
        self.submit_statements(
            *n,
            &node,
            &build_replacement_statements(
                &page,
                &people::participant_secret_key(person),
                node.milliseconds(),
            ),
        );
        self.report_changes_and_check(*n);
    }
}

fn is_deciding_seal(node: &Node, page: &Id) -> bool {
    node.lock_state().open_height(page).is_some_and(OpenHeight::is_open)
}

/// The unsealed presence of a participant and its ballots on open operations, signed again with a newer sequence.
fn build_replacement_statements(
    page: &Governance,
    key: &SecretKey,
    milliseconds: u64,
) -> Vec<Statement> {
    let voter = key.public();
    let is_unsealed = page.presence(&voter) != page.sealed_presence(&voter);
    let presence = is_unsealed.then(|| people::build_presence(page, key, |_| {}, milliseconds));
    let rows = page.proposals().filter_map(|proposal| {
        let (_, cast) = proposal.cast().find(|(key, _)| **key == voter)?;
        Some((proposal.statement().id(), cast.choice))
    });
    let rows: Vec<_> = rows.collect();
    let sequence = milliseconds.max(page.next_sequence(&voter));
    let ballot = (!rows.is_empty()).then(|| people::build_ballot(key, sequence, rows));
    let sign = |body| Statement::sign(&page.page().id(), body, key).ok();
    presence.into_iter().chain(ballot).filter_map(sign).collect()
}
