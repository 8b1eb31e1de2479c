//! Builds the messages of a zone transfer, AXFR (RFC 5936) or IXFR (RFC 1995).
//!
//! Each message is built when the previous one has been sent, from the state at the start of the transfer.
//! Memory therefore holds one message at a time. Each message repeats the question, so that owner names can
//! point to it, and has its own signature. hickory writes the messages. It compresses a limited number of names
//! in each, so a message ends when that number is reached. The time is an argument.

use std::{collections::VecDeque, sync::Arc};

use djdns_base::id::Id;
use djdns_os::limits::UDP_ANSWER_BYTES_MAX;
use djdns_page::{apex::Nameservers, credential::Credential, name::Name, record::RecordType};
use hickory_proto::{
    op::{Edns, MessageType, Metadata, OpCode},
    rr::{RData, Record},
};

use super::{
    ixfr::{SealedZone, ZoneHistory},
    metrics::{End, RunningTransfer},
    records::{PageAsZone, TransferRecord, build_ns_records, build_soa},
    tsig::Signer,
};
use crate::{Query, convert, limits::TRANSFER_BATCH, response, response::COMPRESSED_NAMES_MAX};

/// A zone transfer in progress.
pub struct Transfer {
    zone: Arc<ZoneHistory>,
    servers: Nameservers,
    stage: TransferStage,
    /// Records to send next.
    items: VecDeque<TransferRecord>,
    /// Header, question and OPT record of every message.
    metadata: Metadata,
    question: Box<[u8]>,
    edns: Option<Edns>,
    /// Limits the transfer to the records that this credential may change.
    grant: Option<Arc<Credential>>,
    signer: Signer,
    /// Holds a transfer slot until the end.
    running: RunningTransfer,
}

/// How far the transfer has got.
enum TransferStage {
    /// SOA, NS and the entries up to this key are sent.
    Entries(Option<Id>),
    /// IXFR: the deleted records of the first `usize` changed keys are sent.
    Gone(SealedZone, Arc<[Id]>, usize),
    /// IXFR: the added records of the first `usize` changed keys are sent.
    New(SealedZone, Arc<[Id]>, usize),
    /// Everything is sent, with the closing SOA (RFC 5936 section 2.2, RFC 1995 section 4).
    Done,
}

const HEADER_BYTES: usize = 12;
const MESSAGE_BYTES_MAX: usize = u16::MAX as usize;
/// Octets of a compression pointer.
const POINTER_BYTES: usize = 2;
/// Octets of a record without its owner and data.
const RECORD_FIXED_BYTES: usize = 10;
/// Octets of an OPT record without options.
const EMPTY_OPT_BYTES: usize = 11;

impl Transfer {
    /// Starts a transfer of the whole page.
    pub(super) fn start_axfr(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        signer: Signer,
        running: RunningTransfer,
    ) -> Self {
        let now = zone.now();
        let mut items = VecDeque::from([build_soa(&servers, zone.name(), now.serial)]);
        items.extend(build_ns_records(&[], &servers));
        items.extend(PageAsZone::new(&zone, &now.state, &servers).nameserver_addresses());
        let zone = (zone.clone(), servers);
        Transfer::start_at_stage(query, zone, items, TransferStage::Entries(None), signer, running)
    }

    /// Starts a transfer of the changes since an older state.
    pub(super) fn start_ixfr(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        (old, keys): (SealedZone, Arc<[Id]>),
        signer: Signer,
        running: RunningTransfer,
    ) -> Self {
        let reaches_down = |sealed: &SealedZone| {
            let contents = PageAsZone::new(&zone, &sealed.state, &servers);
            keys.iter().any(|key| contents.affects_names_below(key))
        };
        // A DNAME hides or reveals records whose own entries have not changed, so the whole page is sent.
        if reaches_down(&old) || reaches_down(zone.now()) {
            return Transfer::start_axfr(query, (zone, servers), signer, running);
        }
        let both =
            [zone.now().serial, old.serial].map(|serial| build_soa(&servers, zone.name(), serial));
        let stage = TransferStage::Gone(old, keys, 0);
        Transfer::start_at_stage(
            query,
            (zone, servers),
            VecDeque::from(both),
            stage,
            signer,
            running,
        )
    }

    fn start_at_stage(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        items: VecDeque<TransferRecord>,
        stage: TransferStage,
        signer: Signer,
        mut running: RunningTransfer,
    ) -> Transfer {
        let is_whole = query.question.as_ref().is_some_and(|q| q.qtype == RecordType::AXFR);
        let end = match (is_whole, &stage) {
            (true, _) => End::Whole,
            (false, TransferStage::Entries(_)) => End::WholeForChanges,
            (false, _) => End::Changes,
        };
        running.set_subject(zone.name(), zone.now().serial, end);
        // AA is set, RD is copied from the request (RFC 5936 section 2.2.1).
        let mut metadata = Metadata::new(query.id, MessageType::Response, OpCode::Query);
        metadata.authoritative = true;
        metadata.recursion_desired = query.recursion_desired;
        let question = query.question.as_ref().map_or(&[][..], |question| question.raw).into();
        let edns = query.edns.map(|_| {
            let mut edns = Edns::new();
            edns.set_max_payload(UDP_ANSWER_BYTES_MAX);
            edns
        });
        let grant = None;
        Transfer { zone, servers, stage, items, metadata, question, edns, grant, signer, running }
    }

    /// Leaves out the records that this credential may not change.
    pub(super) fn restrict_to_credential(self, credential: Arc<Credential>) -> Transfer {
        Transfer { grant: Some(credential), ..self }
    }

    /// Signs a response that is sent in place of the transfer.
    pub(crate) fn into_signer(self) -> Signer {
        self.signer
    }

    /// Returns the next message, signed at `now`, or `None` after the last.
    pub fn next(&mut self, now: u64) -> Option<Vec<u8>> {
        let records = self.next_records();
        if records.is_empty() {
            self.running.record_completion();
            return None;
        }
        let edns = self.edns.as_ref();
        let mut message =
            response::write_answer_only_message(&self.metadata, &self.question, &records, edns)
                .ok()?;
        self.signer.sign(&mut message, now);
        self.running.record_message_sent(records.len() as u16, message.len());
        Some(message)
    }

    /// The records of the next message.
    fn next_records(&mut self) -> Vec<Record> {
        let opt = if self.edns.is_some() { EMPTY_OPT_BYTES } else { 0 };
        let mut free =
            MESSAGE_BYTES_MAX - HEADER_BYTES - self.question.len() - opt - self.signer.octets();
        let zone = self.zone.name().wire().len().min(self.question.len());
        let mut records = Vec::with_capacity(COMPRESSED_NAMES_MAX);
        let mut names = 0;
        let mut owner = Vec::new();
        while names + 3 <= COMPRESSED_NAMES_MAX
            && let Some(item) = self.next_item()
        {
            // hickory writes a name in full before it compresses the name. The first owner always has space for that.
            let suffix = if records.is_empty() { zone.min(POINTER_BYTES) } else { zone };
            let octets = item.owner.len() + suffix + RECORD_FIXED_BYTES + item.rdata.len();
            if octets > free {
                // A record that does not fit into an empty message cannot be sent over DNS (RFC 1035 section
                // 4.2.2). It is skipped.
                if records.is_empty() {
                    continue;
                }
                self.items.push_front(item);
                break;
            }
            owner.clear();
            owner.extend_from_slice(&item.owner);
            owner.extend_from_slice(&self.question[..zone]);
            let Some(record) =
                convert::to_hickory_record(&owner, item.rtype, item.ttl, &item.rdata)
            else {
                continue;
            };
            free -= octets;
            names += match record.data {
                RData::Unknown { .. } => 1,
                RData::SOA(_) => 3,
                _ => 2,
            };
            records.push(record);
        }
        records
    }

    fn next_item(&mut self) -> Option<TransferRecord> {
        loop {
            match self.items.pop_front() {
                Some(item) if self.is_record_permitted(&item) => return Some(item),
                Some(_) => {}
                None => self.queue_more_records()?,
            }
        }
    }

    /// Whether the client may have this record. A zone is not valid without SOA and NS.
    fn is_record_permitted(&self, item: &TransferRecord) -> bool {
        let Some(grant) = &self.grant else { return true };
        if item.owner.is_empty() && [RecordType::SOA, RecordType::NS].contains(&item.rtype) {
            return true;
        }
        let zone = self.zone.name();
        let is_below = || {
            let name = Name::from_wire(&[&item.owner[..], zone.wire()].concat());
            name.is_ok_and(|name| name.is_at_or_below(&grant.name))
        };
        grant.allows_type(item.rtype) && (grant.name == *zone || is_below())
    }

    /// Queues more records, or returns `None` at the end.
    fn queue_more_records(&mut self) -> Option<()> {
        let name = self.zone.name();
        let servers = &self.servers;
        let soa = build_soa(servers, name, self.zone.now().serial);
        let now = PageAsZone::new(&self.zone, &self.zone.now().state, servers);
        self.stage = match std::mem::replace(&mut self.stage, TransferStage::Done) {
            TransferStage::Done => return None,
            TransferStage::Entries(last) => {
                match now.records_after_key(last.as_ref(), TRANSFER_BATCH) {
                    Some((items, last)) => {
                        self.items.extend(items);
                        TransferStage::Entries(Some(last))
                    }
                    None => {
                        self.items.push_back(soa);
                        TransferStage::Done
                    }
                }
            }
            TransferStage::Gone(old, keys, at) => {
                let before = PageAsZone::new(&self.zone, &old.state, servers);
                for key in next_key_batch(&keys, at) {
                    self.items.extend(records_missing_from(
                        before.records_at_key(key),
                        &now.records_at_key(key),
                    ));
                }
                match at < keys.len() {
                    true => TransferStage::Gone(old, keys, at + TRANSFER_BATCH),
                    false => {
                        self.items.push_back(soa);
                        TransferStage::New(old, keys, 0)
                    }
                }
            }
            TransferStage::New(old, keys, at) => {
                let before = PageAsZone::new(&self.zone, &old.state, servers);
                for key in next_key_batch(&keys, at) {
                    self.items.extend(records_missing_from(
                        now.records_at_key(key),
                        &before.records_at_key(key),
                    ));
                }
                match at < keys.len() {
                    true => TransferStage::New(old, keys, at + TRANSFER_BATCH),
                    false => {
                        self.items.push_back(soa);
                        TransferStage::Done
                    }
                }
            }
        };
        Some(())
    }
}

/// The next batch of keys from an index on.
fn next_key_batch(keys: &[Id], at: usize) -> impl Iterator<Item = &Id> {
    keys.iter().skip(at).take(TRANSFER_BATCH)
}

/// The items that `others` lacks.
fn records_missing_from(
    items: Vec<TransferRecord>,
    others: &[TransferRecord],
) -> impl Iterator<Item = TransferRecord> {
    items.into_iter().filter(move |item| !others.contains(item))
}
