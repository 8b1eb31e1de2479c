//! Builds the certificate of a seal from the seats that have committed to it (S1).

use std::collections::BTreeMap;

use djdns_base::{
    key::{RawKey, Signature},
    util::sort::CompactSort,
};
use djdns_page::entry::Rdata;

use super::{
    seal::{Certificate, Commit, Contents, quorum},
    speakers::Speaker,
    *,
};

/// The bytes of a record besides its lists (choice: the seal, and the commits of nine thousand nodes).
const RECORD_RESERVE_BYTES: usize = 1024 * 1024;
/// The bytes that an enclosed presence takes besides its own.
const ITEM_HEAD_BYTES: usize = 3;

/// A seat, and the precommit of its node.
pub(super) type SeatPrecommit<'a> = (Speaker<'a>, Signature);

/// Whether the record of a seal can list so many ids, and enclose so many presences with these bytes in all (P5).
pub fn fits_record(ids: usize, presences: usize, presence_bytes: usize) -> bool {
    let lists = ids * LISTED_ID_BYTES + presences * ITEM_HEAD_BYTES + presence_bytes;
    lists + RECORD_RESERVE_BYTES <= SEAL_BYTES_MAX
}

impl Governance {
    /// The certificate of all signers, or only of a quorum if the record would be too large.
    pub(super) fn build_certificate(
        &self,
        contents: &Contents,
        round: u32,
        mut signers: Vec<SeatPrecommit<'_>>,
    ) -> Certificate {
        let enclosed_bytes: usize = signers.iter().map(enclosed_presence_bytes).sum();
        if !fits_record(contents.ids().count() + signers.len(), signers.len(), enclosed_bytes) {
            self.trim_signers_to_quorum(&mut signers);
        }

        let mut commits: BTreeMap<RawKey, Commit> = BTreeMap::new();
        let mut presences = Vec::new();
        for (speaker, signature) in signers {
            let node = speaker.node.raw();
            let commit = Commit { node, seats: Vec::new(), signature };
            commits.entry(node).or_insert(commit).seats.push(speaker.participant.raw());
            presences.extend(speaker.unsealed.map(|presence| Rdata(presence.bytes().into())));
        }

        presences.sort_compact();
        let mut commits: Vec<Commit> = commits.into_values().collect();
        for commit in &mut commits {
            commit.seats.sort_compact();
        }

        let sealed = |key: &PublicKey| self.sealed_presence(key).cloned();
        Certificate { round, commits, presences }.shortened(SEATS_LISTED_MAX, &self.page, &sealed)
    }

    /// Keeps the signers that need no enclosed presence, and as few other signers as a quorum needs.
    fn trim_signers_to_quorum(&self, signers: &mut Vec<SeatPrecommit<'_>>) {
        let roster = self.page.roster();
        let power = |(speaker, _): &SeatPrecommit<'_>| {
            roster.power(&speaker.participant).map_or(0, u64::from)
        };
        signers.sort_compact_by_cached_key(|signer| {
            (signer.0.unsealed.is_some(), Reverse(power(signer)), enclosed_presence_bytes(signer))
        });

        let needed = quorum(self.page.parameters().track2_bp, roster.total());
        let mut signed = 0;
        signers.retain(|signer| {
            let is_kept = signed < needed || signer.0.unsealed.is_none();
            signed += power(signer);
            is_kept
        });
    }
}

fn enclosed_presence_bytes((speaker, _): &SeatPrecommit<'_>) -> usize {
    speaker.unsealed.map_or(0, |presence| presence.bytes().len())
}
