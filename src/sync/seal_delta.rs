//! Writes and reads the answer to a request for seals (N4).
//!
//! A requester names its newest seal, the base. A peer of the same history then leaves out what follows from the state
//! there, and the signatures of [covered](djdns_governance::covered) operations. A request without a base
//! gets everything.

use std::collections::{BTreeSet, HashMap};

use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    Governance,
    covered::{BatchCoverage, without_signature},
    limits::*,
    operation::Register,
    seal::{Certificate, Contents, Seal, SealRecord},
    statement::Statement,
};
use djdns_page::{Page, entry::Rdata};

use super::{
    LocalPage, Replica,
    delta_codec::{self, Common, SharedEntryVersions},
    message::{MessageRefusal, Request, SealsRequest},
    seals::batch_operations,
};
use crate::limits::*;

/// The request for the seals above the newest one of a page. It names the largest open batches.
pub(crate) fn build_request(open: &Governance) -> SealsRequest {
    let page = open.page();
    let sizes = open.batches().filter_map(|batch| {
        let operations = batch.as_batch()?.operations.len();
        (operations > 1).then(|| (operations, batch.id()))
    });
    let sizes: BTreeSet<(usize, Id)> = sizes.collect();
    let mut batches = vec![page.seal()];
    batches.extend((page.roster().len() > SEATS_LISTED_MAX).then_some(Id::ZERO));
    batches.extend(sizes.iter().rev().map(|(_, id)| id));
    batches.truncate(SEALS_BATCHES_MAX);
    batches.sort_compact();
    SealsRequest {
        page: page.id(),
        height: page.height(),
        whole: open.operation_count() == 0,
        batches,
    }
}

/// Whether the page has left the base of a [`build_request`], so that the answer cannot be read.
pub(crate) fn is_outdated(next: &SealsRequest, page: Option<&Page>) -> bool {
    !next.batches.is_empty() && page.is_none_or(|page| id_flag_bit(next, &page.seal()) == 0)
}

/// Reads the answer of a peer. `page` is the sealed page here.
pub(crate) fn decode_response(
    answer: &[u8],
    peer: &PublicKey,
    next: &SealsRequest,
    page: Option<Page>,
    replica: &dyn Replica,
) -> Result<Vec<Rdata>, MessageRefusal> {
    Request::Seals(next.clone()).read_packed(answer, |bits| {
        let base = page.as_ref().map_or(0, |page| id_flag_bit(next, &page.seal()) & bits);
        let (mut common, here) = build_compression_context(next, replica, bits & !base);
        if let Some(page) = page.filter(|_| base != 0) {
            common =
                common.with_base(&page.seal(), SharedEntryVersions::Sealed(Box::new(page)), peer);
        }
        (here | base == bits).then_some(common)
    })
}

/// Writes the next seals, each after its statements that the requester is missing. None: they are not all stored.
pub(crate) fn encode_response(
    held: &LocalPage,
    next: &SealsRequest,
    replica: &dyn Replica,
) -> Option<Vec<u8>> {
    let records = load_next_seal_records(held, next, replica)?;
    let base_seal = records.first()?.seal.previous;
    let base = id_flag_bit(next, &base_seal);
    let sender = StatementSelector { held, next, replica, has_base: base != 0 };
    let mut items = Vec::new();
    let mut sent = Vec::new();
    let mut free_bytes = ANSWER_BYTES_MAX - 64;
    let mut applied = BTreeSet::new();
    let newest = || held.ladder.newest().map(|proof| (&proof.seal, &proof.certificate));
    for record in &records {
        // A peer that gets no seals fetches the state.
        let Some(bytes) = encode_seal_record(record, &newest, next) else { break };
        let left = free_bytes.checked_sub(bytes.len() + 64);
        if left.is_none() && !items.is_empty() {
            break;
        }
        free_bytes = left.unwrap_or(0);
        let statements =
            sender.statements_peer_lacks(&record.contents, &mut free_bytes).unwrap_or_default();
        items.extend(sender.encode_statements(&record.contents, &statements));
        items.push(bytes);
        sent.extend(statements);
        applied.extend(&record.contents.operations);
    }
    let (mut common, here) = build_compression_context(next, replica, !base);
    if sender.has_base {
        common =
            common.with_base(&base_seal, replaced_entry_versions(&sent, &applied), &replica.me());
    }
    Some([vec![here | base], delta_codec::pack(items.iter().map(Vec::as_slice), common)].concat())
}

/// The records of the seals right above the requested height, lowest first.
fn load_next_seal_records(
    held: &LocalPage,
    next: &SealsRequest,
    replica: &dyn Replica,
) -> Option<Vec<SealRecord>> {
    let newest = held.governance.page().head();
    // A peer that is further behind fetches the state. As evidence of a fork (T4), the seals right above the height are
    // needed.
    let top = newest.height.min(next.height.saturating_add(SEALS_REPLAYED_MAX as u64));
    let mut heads = [newest].into_iter().chain(held.governance.known_seals());
    let mut id = heads.find(|head| head.height == top)?.seal;
    let mut records = Vec::new();
    for _ in next.height..top {
        let record = SealRecord::decode(&replica.stored(&next.page, &id)?).ok()?;
        id = record.seal.previous;
        records.push(record);
    }
    records.reverse();
    Some(records)
}

/// A seal's record as the requester can read it. `newest` returns the newest seal and its certificate with all seats.
fn encode_seal_record<'a>(
    record: &SealRecord,
    newest: &dyn Fn() -> Option<(&'a Seal, &'a Certificate)>,
    next: &SealsRequest,
) -> Option<Vec<u8>> {
    if !record.certificate.is_short() || next.batches.first() == Some(&Id::ZERO) {
        return Some(record.encode());
    }
    let (_, certificate) = newest().filter(|(seal, _)| **seal == record.seal)?;
    Some(SealRecord { certificate: certificate.clone(), ..record.clone() }.encode())
}

/// Chooses the statements that go with the seals of one answer.
struct StatementSelector<'a> {
    held: &'a LocalPage,
    next: &'a SealsRequest,
    replica: &'a dyn Replica,
    /// Whether the requester named its base, and so reads covered operations.
    has_base: bool,
}

impl StatementSelector<'_> {
    /// The statements of a seal that the requester is known to be missing, operations first. None unless all of them
    /// are stored, readable for it, and fit.
    fn statements_peer_lacks(
        &self,
        contents: &Contents,
        free_bytes: &mut usize,
    ) -> Option<Vec<Statement>> {
        let Contents { presences, operations, batches, ballots } = contents;
        let only = (!self.next.whole).then(|| self.unnamed_batches(batches));
        let ids = operations.iter().chain(presences).chain(batches).chain(ballots);
        let mut found = Vec::new();
        let mut left = *free_bytes;
        for id in ids.filter(|id| only.as_ref().is_none_or(|only| only.contains(*id))) {
            let statement = self
                .find_stored_statement(id)
                .filter(|statement| self.has_base || !statement.is_covered())?;
            left = left.checked_sub(statement.bytes().len() + 64)?;
            found.push(statement);
        }
        *free_bytes = left;
        Some(found)
    }

    /// The ids of large batches that the requester would have named if it had them, and of their operations.
    fn unnamed_batches(&self, batches: &[Id]) -> BTreeSet<Id> {
        let mut ids = BTreeSet::new();
        if self.has_base && self.next.batches.len() < SEALS_BATCHES_MAX {
            let unnamed = batches.iter().filter(|id| id_flag_bit(self.next, id) == 0);
            for batch in
                unnamed.filter_map(|id| self.find_stored_statement(id)).filter(is_large_batch)
            {
                ids.insert(batch.id());
                ids.extend(batch.as_batch().into_iter().flat_map(|batch| &batch.operations));
            }
        }
        ids
    }

    /// Statements of a seal, without the signatures that large batches among them stand for.
    fn encode_statements(&self, contents: &Contents, statements: &[Statement]) -> Vec<Vec<u8>> {
        let batches =
            statements.iter().filter(|statement| self.has_base && is_large_batch(statement));
        let cover = BatchCoverage::new(contents, batches);
        // A sealed operation in the open set is evidence, which needs its signature (G11).
        let encode = |statement: &Statement| match cover.covers_operation(statement)
            && self.held.open.get(&statement.id()).is_none()
        {
            true => without_signature(statement),
            false => statement.bytes().to_vec(),
        };
        statements.iter().map(encode).collect()
    }

    fn find_stored_statement(&self, id: &Id) -> Option<Statement> {
        Statement::reopen(&self.replica.stored(&self.next.page, id)?).ok()
    }
}

fn is_large_batch(statement: &Statement) -> bool {
    statement.as_batch().is_some_and(|batch| batch.operations.len() >= COVERED_OPERATIONS_MIN)
}

/// The versions under the base of the entries that these statements change. `applied` are all operations since.
fn replaced_entry_versions(
    statements: &[Statement],
    applied: &BTreeSet<&Id>,
) -> SharedEntryVersions {
    let mut versions = HashMap::new();
    let sealed = statements.iter().filter(|statement| applied.contains(&statement.id()));
    for change in sealed.filter_map(Statement::as_operation).map(|operation| &operation.change) {
        if let Register::Entry(owner) = change.register()
            && !applied.contains(&change.parent())
        {
            versions.insert(owner, change.parent());
        }
    }
    SharedEntryVersions::Replaced(versions)
}

/// The bit of an id that the request names in the first octet of the answer; 0 for other ids.
fn id_flag_bit(next: &SealsRequest, id: &Id) -> u8 {
    next.batches.iter().take(SEALS_BATCHES_MAX).position(|named| named == id).map_or(0, |n| 1 << n)
}

/// The context that both sides know for compression: the named batches that are stored here and have their bit set.
/// Also returns the bits of these batches.
fn build_compression_context(next: &SealsRequest, replica: &dyn Replica, bits: u8) -> (Common, u8) {
    let mut common = Common::page(&next.page);
    let mut here = 0;
    for id in next.batches.iter().filter(|id| id_flag_bit(next, id) & bits != 0) {
        if let Some(operations) =
            replica.stored(&next.page, id).and_then(|bytes| batch_operations(&bytes))
        {
            here |= id_flag_bit(next, id);
            common = common.with_batches([(id, &operations[..])]);
        }
    }
    (common, here)
}

#[cfg(test)]
mod tests {
    use djdns_base::{
        id::Kind,
        key::{RawKey, SecretKey},
    };
    use djdns_governance::seal::Commit;

    use super::*;

    /// S1 accepts: a request without a base, which gets the newest certificate with all seats.
    #[test]
    fn released_programs_get_all_seats() {
        let id = Id::hash(&[b"x"]);
        let node = SecretKey::from_seed(&[1; 32]);
        let seal = Seal {
            page: id,
            height: 3,
            previous: id,
            time: 9,
            state_root: id,
            contents: Contents::default().root(),
        };
        let certificate = |seats| {
            let signature = node.sign(Kind::Vote, &id, b"vote");
            let commits = vec![Commit { node: node.public().raw(), seats, signature }];
            Certificate { commits, ..Certificate::default() }
        };
        let whole = certificate(vec![RawKey([7; 32])]);
        let record = |certificate: &Certificate| SealRecord {
            seal: seal.clone(),
            contents: Contents::default(),
            certificate: certificate.clone(),
        };
        let short = record(&certificate(Vec::new()));
        let next = |batches| SealsRequest { page: id, height: 2, whole: false, batches };
        let check =
            |newest: Option<(&Seal, &Certificate)>, batches, expect: Option<&SealRecord>| {
                let found = encode_seal_record(&short, &|| newest, &next(batches));
                assert_eq!(found, expect.map(SealRecord::encode));
            };
        check(Some((&seal, &whole)), vec![id], Some(&record(&whole)));
        check(Some((&seal, &whole)), vec![Id::ZERO, id], Some(&short));
        check(None, vec![Id::ZERO], Some(&short));
        check(None, vec![], None);
        let later = Seal { height: 4, ..seal.clone() };
        check(Some((&later, &whole)), vec![], None);
    }
}
