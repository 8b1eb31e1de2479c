//! Tells the job that keeps a page in line with its zone file from a stranger who sends a zone file too (G13).
//!
//! Any key can mark its request as a zone file. The job is the key whose zone file the participants have granted last.

use djdns_api::zone_sender::ZoneSenderStatus;
use djdns_base::key::PublicKey;
use djdns_governance::{
    Governance,
    petition::{
        inbox::{Row, Verdict},
        request::is_zone_file_message,
    },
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
        is_zone_file_message(&row.petition.asking().words)
            && taken_up::operation_stage(page, &row.petition, operation) >= PetitionStage::Accepted
    };

    let newest = rows.into_iter().filter(is_granted).max_by_key(|row| row.received)?;
    Some(newest.petition.author())
}

/// How the author of a request with this message stands to [`last_granted_author`]. `None` unless the request is a zone file.
pub fn classify_sender(
    message: &str,
    author: PublicKey,
    job: Option<PublicKey>,
) -> Option<ZoneSenderStatus> {
    is_zone_file_message(message).then_some(match job {
        Some(job) if job == author => ZoneSenderStatus::Usual,
        Some(job) => ZoneSenderStatus::InsteadOf(job),
        None => ZoneSenderStatus::First,
    })
}
