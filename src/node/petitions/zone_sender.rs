//! Tells the job that keeps a page in line with its zone file from a stranger who sends a zone file too (G13).
//!
//! Any key can mark its request as a zone file. The job is the key whose zone file the participants have granted last.

use djdns_api::zone_sender::ZoneSenderStatus;
use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance,
    petition::inbox::{Row, Verdict},
};
use djdns_sync::petition_stages::PetitionStage;

use super::taken_up;

/// The author of the newest granted zone file in a page's inbox.
pub fn last_granted_author<'r>(
    page: &Governance,
    rows: impl IntoIterator<Item = &'r Row>,
) -> Option<PublicKey> {
    let is_granted = |row: &&Row| {
        let Some(Verdict::TakenUp(operation)) = &row.verdict else { return false };
        row.petition.message().is_zone_file
            && taken_up::operation_stage(page, &row.petition, operation) >= PetitionStage::Accepted
    };

    let newest = rows.into_iter().filter(is_granted).max_by_key(|row| row.received)?;
    Some(newest.petition.author())
}

/// How the author of a zone file stands to [`last_granted_author`].
pub fn classify_sender(author: PublicKey, job: Option<PublicKey>) -> ZoneSenderStatus {
    match job {
        Some(job) if job == author => ZoneSenderStatus::Usual,
        Some(job) => ZoneSenderStatus::InsteadOf(job),
        None => ZoneSenderStatus::First,
    }
}
