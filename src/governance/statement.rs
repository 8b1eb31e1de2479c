//! Signed statements: reads bytes as operations, ballots, batches and presences (P1, P3, P5).
//!
//! An admitted statement is well formed, within limits and has a valid signature.
//! [`super::Governance`] checks it against its page, including its author's power.

use std::sync::Arc;

use djdns_base::{
    id::{Id, Kind},
    key::{KeyRefusal, KnownKeys, PublicKey, RawKey, SecretKey, SignerRefusal, WrongSignature},
    util::memo::PassedCheckCache,
};
use djdns_page::{codec, codec::CodecRefusal};

use super::{
    ballot::{Ballot, Batch},
    envelope::{self, Envelope},
    operation::{Change, Operation},
    presence::{Presence, PresenceRefusal},
};
use crate::limits::*;

/// Why bytes are not a statement.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StatementRefusal {
    #[error("invalid statement encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("kind {0} is not a statement")]
    UnknownKind(u8),
    #[error("invalid author key: {0}")]
    Key(#[from] KeyRefusal),
    #[error(transparent)]
    Signature(#[from] WrongSignature),
    #[error("the rows are not sorted or have duplicates")]
    RowsNotSorted,
    #[error("the statement names no operation")]
    NoRows,
    #[error("the statement has {rows} rows. The limit is {max}")]
    TooManyRows { rows: usize, max: usize },
    #[error("the reason has {0} bytes, more than {REASON_BYTES_MAX}")]
    ReasonTooLong(usize),
    #[error("a link names one page or none, not {0}")]
    ManyLinks(usize),
    #[error("invalid presence: {0}")]
    Presence(#[from] PresenceRefusal),
    #[error("the new participant's acceptance is not for this page and key")]
    Acceptance,
}

/// The content of a statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    Operation(Operation),
    Ballot(Ballot),
    Batch(Batch),
    Presence(Presence),
}

/// A well-formed statement with a valid signature. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement(Arc<StatementData>);

#[derive(Debug, PartialEq, Eq)]
struct StatementData {
    id: Id,
    page: Id,
    author: PublicKey,
    body: Body,
    bytes: Vec<u8>,
}

impl Body {
    fn kind(&self) -> Kind {
        match self {
            Body::Operation(_) => Kind::Operation,
            Body::Ballot(_) => Kind::Ballot,
            Body::Batch(_) => Kind::Batch,
            Body::Presence(_) => Kind::Presence,
        }
    }

    fn encode(&self) -> Vec<u8> {
        match self {
            Body::Operation(operation) => codec::encode(operation),
            Body::Ballot(ballot) => codec::encode(ballot),
            Body::Batch(batch) => codec::encode(batch),
            Body::Presence(presence) => codec::encode(presence),
        }
    }

    fn decode(kind: u8, bytes: &[u8]) -> Result<Body, StatementRefusal> {
        match Kind::from_tag(kind) {
            Some(Kind::Operation) => {
                Ok(Body::Operation(codec::decode(bytes, OPERATION_BYTES_MAX)?))
            }
            Some(Kind::Ballot) => Ok(Body::Ballot(codec::decode(bytes, BALLOT_BYTES_MAX)?)),
            Some(Kind::Batch) => Ok(Body::Batch(codec::decode(bytes, BATCH_BYTES_MAX)?)),
            Some(Kind::Presence) => Ok(Body::Presence(codec::decode(bytes, PRESENCE_BYTES_MAX)?)),
            _ => Err(StatementRefusal::UnknownKind(kind)),
        }
    }

    fn author(&self) -> RawKey {
        match self {
            Body::Operation(operation) => operation.author,
            Body::Ballot(ballot) => ballot.voter,
            Body::Batch(batch) => batch.author,
            Body::Presence(presence) => presence.participant,
        }
    }

    fn check(&self) -> Result<(), StatementRefusal> {
        match self {
            Body::Operation(operation) => check_operation(operation),
            Body::Ballot(ballot) => check_ballot(ballot),
            Body::Batch(batch) => check_rows(&batch.operations, BATCH_ROWS_MAX),
            Body::Presence(presence) => Ok(presence.check()?),
        }
    }
}

impl Statement {
    /// Signs a body for one page. The author named in it must be the key's public half.
    ///
    /// # Errors
    /// Those that [`Statement::admit`] would return for the result.
    pub fn sign(page: &Id, body: Body, key: &SecretKey) -> Result<Statement, StatementRefusal> {
        Statement::admit(&envelope::sign(body.kind(), page, body.encode(), key))
    }

    /// [`Statement::sign`] without verifying the new signature, which takes twice as long as making it.
    pub fn sign_without_verifying(
        page: &Id,
        body: Body,
        key: &SecretKey,
    ) -> Result<Statement, StatementRefusal> {
        // A change of the roster contains another key's signature.
        let is_roster_change =
            matches!(&body, Body::Operation(Operation { change: Change::SetRoster(_), .. }));
        match is_roster_change || body.author() != key.public().raw() {
            true => Statement::sign(page, body, key),
            false => Statement::reopen(&envelope::sign(body.kind(), page, body.encode(), key)),
        }
    }

    /// Reads a statement: one strict encoding, within limits, signed by the author it names.
    ///
    /// # Errors
    /// The first [`StatementRefusal`] found.
    pub fn admit(bytes: &[u8]) -> Result<Statement, StatementRefusal> {
        Statement::admit_by(&KnownKeys::default(), bytes)
    }

    /// [`Statement::admit`] for many statements, whose authors' keys may be known.
    ///
    /// # Errors
    /// The first [`StatementRefusal`] found.
    pub fn admit_by(known: &KnownKeys, bytes: &[u8]) -> Result<Statement, StatementRefusal> {
        // A presence comes again in certificates, proofs and states. Its id covers its signature, but not its page.
        static SIGNED_PRESENCES: PassedCheckCache = PassedCheckCache::new();

        let (body, envelope) = Statement::parse_unverified(bytes)?;
        let author = PublicKey::from_prevalidated(body.author());
        let statement = Statement::new(author, body, &envelope, bytes);

        let verify = || statement.verify(known, &envelope);
        if statement.kind() == Kind::Presence {
            let signed = Id::hash(&[envelope.page.as_bytes(), statement.id().as_bytes()]);
            SIGNED_PRESENCES.check(*signed.as_bytes(), verify)?;
        } else {
            verify()?;
        }
        Ok(statement)
    }

    /// Checks the author's key, and all signatures.
    fn verify(&self, known: &KnownKeys, envelope: &Envelope) -> Result<(), StatementRefusal> {
        let Envelope { page, body, signature, .. } = envelope;
        let author = self.author().raw();
        let signer = PublicKey::admit_signer(known, author, self.kind(), page, &body.0, signature);
        signer.map_err(|refusal| match refusal {
            SignerRefusal::Key(refusal) => StatementRefusal::Key(refusal),
            SignerRefusal::Signature(refusal) => StatementRefusal::Signature(refusal),
        })?;

        if let Some(Operation { change: Change::SetRoster(set), .. }) = self.as_operation() {
            set.change.check_acceptance(page).map_err(|_| StatementRefusal::Acceptance)?;
        }
        Ok(())
    }

    /// [`Statement::admit_by`] for statements that come with a seal. Operations may be covered, which the seal's
    /// replay checks.
    pub fn admit_listed(known: &KnownKeys, bytes: &[u8]) -> Result<Statement, StatementRefusal> {
        match envelope::is_covered(bytes) {
            true => Statement::reopen(bytes),
            false => Statement::admit_by(known, bytes),
        }
    }

    /// Reads a statement that was admitted before, from a log whose checksums prove it unchanged:
    /// checks everything but the key and the signature.
    ///
    /// # Errors
    /// Any [`StatementRefusal`] but those about keys and signatures.
    pub fn reopen(bytes: &[u8]) -> Result<Statement, StatementRefusal> {
        let (body, envelope) = Statement::parse_unverified(bytes)?;
        let author = PublicKey::from_prevalidated(body.author());
        Ok(Statement::new(author, body, &envelope, bytes))
    }

    fn parse_unverified(bytes: &[u8]) -> Result<(Body, Envelope), StatementRefusal> {
        let envelope = Envelope::decode(bytes, BATCH_BYTES_MAX)?;
        let body = Body::decode(envelope.kind, &envelope.body.0)?;
        body.check()?;
        Ok((body, envelope))
    }

    fn new(author: PublicKey, body: Body, envelope: &Envelope, bytes: &[u8]) -> Statement {
        let id = envelope.id(body.kind());
        let page = envelope.page;
        let bytes = bytes.to_vec();
        Statement(Arc::new(StatementData { id, page, author, body, bytes }))
    }

    /// The statement's id (P3).
    pub fn id(&self) -> Id {
        self.0.id
    }

    /// The page that it belongs to.
    pub fn page(&self) -> Id {
        self.0.page
    }

    /// The key that signed it.
    pub fn author(&self) -> PublicKey {
        self.0.author
    }

    /// Its kind.
    pub fn kind(&self) -> Kind {
        self.0.body.kind()
    }

    /// Its content.
    pub fn body(&self) -> &Body {
        &self.0.body
    }

    /// The bytes as received, stored and sent.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Whether it is an operation that relies on the signature of a batch.
    pub fn is_covered(&self) -> bool {
        envelope::is_covered(self.bytes())
    }

    /// The seal that an operation or a batch is based on (G3).
    pub fn base(&self) -> Option<Id> {
        self.as_operation()
            .map(|operation| operation.base)
            .or_else(|| self.as_batch().map(|batch| batch.base))
    }

    /// The operation, if it is one.
    pub fn as_operation(&self) -> Option<&Operation> {
        match &self.0.body {
            Body::Operation(operation) => Some(operation),
            _ => None,
        }
    }

    /// The ballot, if it is one.
    pub fn as_ballot(&self) -> Option<&Ballot> {
        match &self.0.body {
            Body::Ballot(ballot) => Some(ballot),
            _ => None,
        }
    }

    /// The presence, if it is one.
    pub fn as_presence(&self) -> Option<&Presence> {
        match &self.0.body {
            Body::Presence(presence) => Some(presence),
            _ => None,
        }
    }

    /// The batch, if it is one.
    pub fn as_batch(&self) -> Option<&Batch> {
        match &self.0.body {
            Body::Batch(batch) => Some(batch),
            _ => None,
        }
    }
}

fn check_operation(operation: &Operation) -> Result<(), StatementRefusal> {
    match &operation.change {
        Change::SetLink(link) if link.page.len() > 1 => {
            Err(StatementRefusal::ManyLinks(link.page.len()))
        }
        _ => Ok(()),
    }
}

fn check_ballot(ballot: &Ballot) -> Result<(), StatementRefusal> {
    if ballot.reason.len() > REASON_BYTES_MAX {
        return Err(StatementRefusal::ReasonTooLong(ballot.reason.len()));
    }
    let ids: Vec<Id> = ballot.rows.iter().map(|(id, _)| *id).collect();
    check_rows(&ids, BALLOT_ROWS_MAX)
}

fn check_rows(ids: &[Id], max: usize) -> Result<(), StatementRefusal> {
    if ids.is_empty() {
        return Err(StatementRefusal::NoRows);
    }
    if ids.len() > max {
        return Err(StatementRefusal::TooManyRows { rows: ids.len(), max });
    }
    if !ids.is_sorted_by(|a, b| a < b) {
        return Err(StatementRefusal::RowsNotSorted);
    }
    Ok(())
}
