//! Incremental bundles: what follows a height of a page, with the open statements and the votes on the next seal (S10).
//!
//! Such a file stands in for a meeting of two nodes, and is trusted as little as a peer. Its writer, its time and its visits are
//! not signed, so they never decide what is valid.

use djdns_base::{
    id::Id,
    key::{KnownKeys, RawKey},
    time::Timestamp,
};
use djdns_page::{bundle, bundle::BundleRefusal, codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

use super::{
    Governance,
    rounds::messages::RoundMessages,
    route::BundleVisit,
    seal::SealRecord,
    statement::{Statement, StatementRefusal},
};
use crate::limits::INCREMENTAL_BUNDLE_BYTES_MAX;

#[doc(hidden)]
pub mod fuzz;

/// The kind of the only record in such a bundle.
const RECORD_KIND: u8 = 0x31;

/// The contents of an incremental bundle, with unchecked signatures.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncrementalBundle {
    /// The height that a reader has to have.
    pub since: u64,
    /// The node that wrote the file, and its machine's time.
    pub writer: RawKey,
    pub time: Timestamp,
    pub visits: Vec<BundleVisit>,
    /// The record of each seal above `since`, with the statements that it lists.
    pub seals: Vec<(Rdata, Vec<Rdata>)>,
    /// The writer's open set.
    pub open: Vec<Rdata>,
    /// The messages about the height above these seals.
    pub messages: RoundMessages,
    /// Statements that a proposed seal lists, and that are not open.
    pub listed: Vec<Rdata>,
}

/// The seals and statements of an incremental bundle whose signatures are right. Certificates are checked later, against the page.
pub struct VerifiedIncrement {
    pub seals: Vec<(SealRecord, Vec<Statement>)>,
    pub open: Vec<Statement>,
    pub listed: Vec<Statement>,
}

/// Why a file is not a valid incremental bundle.
#[derive(Clone, Debug, thiserror::Error)]
pub enum IncrementRefusal {
    /// The file is cut off or damaged.
    #[error(transparent)]
    Damaged(#[from] BundleRefusal),
    #[error(transparent)]
    Malformed(#[from] CodecRefusal),
    #[error("it has records of other kinds")]
    OtherRecords,
    #[error("its seals do not follow each other")]
    Order,
    #[error("it has a statement of another page")]
    OtherPage,
    #[error("it has an invalid statement: {0}")]
    Statement(String),
    #[error("it has a wrong signature for the next seal")]
    Signature,
}

impl IncrementalBundle {
    /// Whether a file claims to be an incremental bundle.
    pub fn matches_file_header(file: &[u8]) -> bool {
        bundle::first_record_kind(file) == Some(RECORD_KIND)
    }

    /// Reads a file.
    pub fn decode(file: &[u8]) -> Result<IncrementalBundle, IncrementRefusal> {
        let mut records = bundle::verify_and_iter_records(file)?;
        match (records.next(), records.next()) {
            (Some((RECORD_KIND, record)), None) => {
                Ok(codec::decode(record, INCREMENTAL_BUNDLE_BYTES_MAX)?)
            }
            _ => Err(IncrementRefusal::OtherRecords),
        }
    }

    /// The file. `None` if it would be too large.
    pub fn encode(&self) -> Option<Vec<u8>> {
        let record = codec::encode(self);
        if record.len() > INCREMENTAL_BUNDLE_BYTES_MAX {
            return None;
        }
        bundle::write([(RECORD_KIND, &record[..])]).ok()
    }

    pub fn page(&self) -> Id {
        self.messages.place.page
    }

    /// The height of the writer's newest seal.
    pub fn height(&self) -> u64 {
        self.messages.place.height.saturating_sub(1)
    }

    /// Checks everything that needs no page.
    pub fn verify(&self, known: &KnownKeys) -> Result<VerifiedIncrement, IncrementRefusal> {
        let RoundMessages { place, votes, proposals, objections, .. } = &self.messages;

        let mut seals: Vec<(SealRecord, Vec<Statement>)> = Vec::new();
        let mut height = self.since;
        for (record, listed) in &self.seals {
            let record = SealRecord::decode(&record.0)?;
            height = height.saturating_add(1);
            if record.seal.height != height || record.seal.page != place.page {
                return Err(IncrementRefusal::Order);
            }
            let listed =
                self.check_statements(listed, &|bytes| Statement::admit_listed(known, bytes))?;
            seals.push((record, listed));
        }

        let follows_seals = seals.last().is_none_or(|(last, _)| last.seal.id() == place.previous);
        if height.checked_add(1) != Some(place.height) || !follows_seals {
            return Err(IncrementRefusal::Order);
        }

        let are_signed = votes.iter().all(|vote| vote.is_signed(place))
            && proposals.iter().all(|proposal| proposal.is_signed(place))
            && objections.iter().all(|objection| objection.is_signed(place));
        if !are_signed {
            return Err(IncrementRefusal::Signature);
        }

        let open = self.check_statements(&self.open, &|bytes| Statement::admit_by(known, bytes))?;
        let listed =
            self.check_statements(&self.listed, &|bytes| Statement::admit_by(known, bytes))?;
        Ok(VerifiedIncrement { seals, open, listed })
    }

    fn check_statements(
        &self,
        all: &[Rdata],
        admit: StatementValidator,
    ) -> Result<Vec<Statement>, IncrementRefusal> {
        let mut statements = Vec::new();
        for bytes in all {
            let statement = admit(&bytes.0)
                .map_err(|refusal| IncrementRefusal::Statement(refusal.to_string()))?;
            if statement.page() != self.page() {
                return Err(IncrementRefusal::OtherPage);
            }
            statements.push(statement);
        }
        Ok(statements)
    }
}

/// The check of one statement.
type StatementValidator<'a> = &'a dyn Fn(&[u8]) -> Result<Statement, StatementRefusal>;

/// Whether a page remembers another seal at this height.
pub fn has_other_seal(page: &Governance, height: u64, seal: Id) -> bool {
    page.known_seals().any(|head| head.height == height && head.seal != seal)
}
