//! Example reports, for the tests of this crate and of those above it.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use std::time::Duration;

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    time::Timestamp,
};
use djdns_page::{
    genesis::Parameters,
    name::{Name, Owner},
    record::RecordType,
};
use djdns_sync::{FollowPolicy, Pace};

use crate::{
    change::{DiffLine, OperationSubject},
    freshness::{FreshnessReason, PageFreshness},
    petition::{Petition, PetitionOrigin, PetitionPurpose, PetitionState, RequestPart},
    proposal::ProposalState,
    report::{FollowReport, Member, PageReport, PageSummary, connections::PeerRoute},
};

impl Petition {
    /// A stranger's petition to ff.ct.
    #[doc(hidden)]
    pub fn example(id: u8, state: PetitionState) -> Petition {
        let page = Name::parse("ff.ct").unwrap();
        let owner = Owner::parse("friend", &page).unwrap();
        let is_taken = state == PetitionState::TakenUp;
        let is_refused = state == PetitionState::Refused;
        let set = vec![RecordType::A];
        let removed = Vec::new();
        Petition {
            id: Id::from_bytes([id; 32]),
            page_id: Id::ZERO,
            author: key(9),
            summary: String::new(),
            diff: Vec::new(),
            message: "for our\nclub".to_owned(),
            joins_as: None,
            state,
            proposal: is_taken.then_some(Id::from_bytes([0xab; 32])),
            proposal_state: is_taken.then_some(ProposalState::Open),
            refused_by: is_refused.then(|| key(1)),
            reason: if is_refused { "that is ours".to_owned() } else { String::new() },
            expires_in: Duration::from_hours(14 * 24),
            page,
            purpose: PetitionPurpose::Records(OperationSubject::Entry {
                owner: owner.clone(),
                is_deletion: false,
                set,
                removed,
            }),
            parts: vec![RequestPart::new(Id::from_bytes([id; 32]), owner.clone())],
            is_zone_file: false,
            is_withdrawn_for_later: false,
            is_whole: true,
            standing: None,
            related: Vec::new(),
            checked_links: Vec::new(),
            side_effects: Vec::new(),
            link_standing: None,
            zone_sender: None,
            rejected_in: None,
            owner,
            lines: vec![DiffLine {
                kind: Some(djdns_page::change::ChangeKind::Added),
                text: "friend 3600 A 192.0.2.7".to_owned(),
            }],
            link: None,
            origin: PetitionOrigin::Local,
            created: Timestamp(0),
            received: Timestamp(0),
            expires_at: Timestamp(14 * 86_400),
            final_from: None,
            responses: Vec::new(),
        }
    }
}

impl PeerRoute {
    /// A direct connection to the node of no participant.
    pub fn example(key: PublicKey) -> PeerRoute {
        PeerRoute { key, participants: Vec::new(), name: None, relay: None, stream: None }
    }
}

impl PageSummary {
    /// A page without anything to report.
    pub fn example(name: &str) -> PageSummary {
        let page = PageSummary::new(Name::parse(name).ok(), Id::from_bytes([0x5f; 32]));
        PageSummary { participants: 1, linked: true, ..page }
    }
}

impl Member {
    /// A member with the power 1 and without a node.
    pub fn example(key: PublicKey) -> Member {
        Member {
            key,
            name: None,
            power: 1,
            share_bp: 2000,
            node: None,
            sealing_node: None,
            is_node_present: None,
            last_met: None,
            delegates: Vec::new(),
            away_until: None,
            contradiction: None,
        }
    }
}

impl PageReport {
    /// A page of five equal members without nodes.
    pub fn example() -> PageReport {
        let summary = PageSummary::example("ct.");
        let policy = FollowPolicy { pace: Pace::Live, bytes_max: None, bytes_per_second_max: None };
        PageReport {
            following: FollowReport::new(None, summary.page_id, policy, false),
            summary,
            seal: Id::ZERO,
            sealed: Timestamp(0),
            strength_bp: 0,
            coherence_bp: 0,
            is_fresh: true,
            freshness: PageFreshness { reason: FreshnessReason::Demonstration, postponed: None },
            state_root: Id::ZERO,
            created: Timestamp(0),
            total_power: 5,
            own_power: 0,
            quorum: 4,
            hosted_power: 0,
            parameters: Parameters::default(),
            decided: Vec::new(),
            roster: (1..=5).map(|seed| Member::example(key(seed))).collect(),
        }
    }
}

fn key(seed: u8) -> PublicKey {
    SecretKey::from_seed(&[seed; 32]).public()
}
