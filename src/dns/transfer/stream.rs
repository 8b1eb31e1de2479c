//! Builds the messages of a zone transfer, AXFR (RFC 5936) or IXFR (RFC 1995).
//!
//! Each message is built when the previous one has been sent, from the state at the start of the transfer.
//! Memory therefore holds one message at a time. Each message repeats the question, so that owner names can
//! point to it, and has its own signature. hickory writes the messages. It compresses a limited number of names
//! in each, so a message ends when that number is reached. The time is an argument.

use std::{collections::VecDeque, sync::Arc};

use hickory_proto::{
    op::{Edns, MessageType, Metadata, OpCode},
    rr::{RData, Record},
};

use super::{
    ixfr::{Sealed, ZoneHistory},
    metrics::{End, RunningTransfer},
    records::{Contents, Item, nameservers, soa},
    tsig::Signer,
};
use crate::{
    dns::{
        Query, convert,
        response::{self, COMPRESSED_NAMES_MAX},
    },
    id::Id,
    limits::{TRANSFER_BATCH, UDP_ANSWER_BYTES_MAX},
    page::{apex::Nameservers, credential::Credential, name::Name, record::RecordType},
};

/// A zone transfer in progress.
pub struct Transfer {
    zone: Arc<ZoneHistory>,
    servers: Nameservers,
    stage: Stage,
    /// Records to send next.
    items: VecDeque<Item>,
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
enum Stage {
    /// SOA, NS and the entries up to this key are sent.
    Entries(Option<Id>),
    /// IXFR: the deleted records of the first `usize` changed keys are sent.
    Gone(Sealed, Arc<[Id]>, usize),
    /// IXFR: the added records of the first `usize` changed keys are sent.
    New(Sealed, Arc<[Id]>, usize),
    /// Everything is sent, with the closing SOA (RFC 5936 section 2.2, RFC 1995 section 4).
    Done,
}

const HEADER: usize = 12;
const MESSAGE_MAX: usize = u16::MAX as usize;
/// Octets of a compression pointer.
const POINTER: usize = 2;
/// Octets of a record without its owner and data.
const RECORD: usize = 10;
/// Octets of an OPT record without options.
const OPT: usize = 11;

impl Transfer {
    /// Starts a transfer of the whole page.
    pub(super) fn whole(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        signer: Signer,
        running: RunningTransfer,
    ) -> Self {
        let now = zone.now();
        let mut items = VecDeque::from([soa(&servers, zone.name(), now.serial)]);
        items.extend(nameservers(&[], &servers));
        items.extend(Contents::new(&zone, &now.state, &servers).server());
        let zone = (zone.clone(), servers);
        Transfer::begin(query, zone, items, Stage::Entries(None), signer, running)
    }

    /// Starts a transfer of the changes since an older state.
    pub(super) fn since(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        (old, keys): (Sealed, Arc<[Id]>),
        signer: Signer,
        running: RunningTransfer,
    ) -> Self {
        let reaches_down = |sealed: &Sealed| {
            let contents = Contents::new(&zone, &sealed.state, &servers);
            keys.iter().any(|key| contents.reaches_down(key))
        };
        // A DNAME hides or reveals records whose own entries have not changed, so the whole page is sent.
        if reaches_down(&old) || reaches_down(zone.now()) {
            return Transfer::whole(query, (zone, servers), signer, running);
        }
        let both = [zone.now().serial, old.serial].map(|serial| soa(&servers, zone.name(), serial));
        let stage = Stage::Gone(old, keys, 0);
        Transfer::begin(query, (zone, servers), VecDeque::from(both), stage, signer, running)
    }

    fn begin(
        query: &Query<'_>,
        (zone, servers): (Arc<ZoneHistory>, Nameservers),
        items: VecDeque<Item>,
        stage: Stage,
        signer: Signer,
        mut running: RunningTransfer,
    ) -> Transfer {
        let is_whole = query.question.as_ref().is_some_and(|q| q.qtype == RecordType::AXFR);
        let end = match (is_whole, &stage) {
            (true, _) => End::Whole,
            (false, Stage::Entries(_)) => End::WholeForChanges,
            (false, _) => End::Changes,
        };
        running.begin(zone.name(), zone.now().serial, end);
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
    pub(super) fn limited_to(self, credential: Arc<Credential>) -> Transfer {
        Transfer { grant: Some(credential), ..self }
    }

    /// Signs a response that is sent in place of the transfer.
    pub(in crate::dns) fn into_signer(self) -> Signer {
        self.signer
    }

    /// Returns the next message, signed at `now`, or `None` after the last.
    pub fn next(&mut self, now: u64) -> Option<Vec<u8>> {
        let records = self.next_records();
        if records.is_empty() {
            self.running.end();
            return None;
        }
        let edns = self.edns.as_ref();
        let mut message =
            response::write_answers(&self.metadata, &self.question, &records, edns).ok()?;
        self.signer.sign(&mut message, now);
        self.running.sent(records.len() as u16, message.len());
        Some(message)
    }

    /// The records of the next message.
    fn next_records(&mut self) -> Vec<Record> {
        let opt = if self.edns.is_some() { OPT } else { 0 };
        let mut free = MESSAGE_MAX - HEADER - self.question.len() - opt - self.signer.octets();
        let zone = self.zone.name().wire().len().min(self.question.len());
        let mut records = Vec::with_capacity(COMPRESSED_NAMES_MAX);
        let mut names = 0;
        let mut owner = Vec::new();
        while names + 3 <= COMPRESSED_NAMES_MAX
            && let Some(item) = self.next_item()
        {
            // hickory writes a name in full before it compresses the name. The first owner always has space for that.
            let suffix = if records.is_empty() { zone.min(POINTER) } else { zone };
            let octets = item.owner.len() + suffix + RECORD + item.rdata.len();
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
            let Some(record) = convert::to_record(&owner, item.rtype, item.ttl, &item.rdata) else {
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

    fn next_item(&mut self) -> Option<Item> {
        loop {
            match self.items.pop_front() {
                Some(item) if self.is_granted(&item) => return Some(item),
                Some(_) => {}
                None => self.go_on()?,
            }
        }
    }

    /// Whether the client may have this record. A zone is not valid without SOA and NS.
    fn is_granted(&self, item: &Item) -> bool {
        let Some(grant) = &self.grant else { return true };
        if item.owner.is_empty() && [RecordType::SOA, RecordType::NS].contains(&item.rtype) {
            return true;
        }
        let zone = self.zone.name();
        let is_below = || {
            let name = Name::from_wire(&[&item.owner[..], zone.wire()].concat());
            name.is_ok_and(|name| name.is_at_or_below(&grant.name))
        };
        grant.allows(item.rtype) && (grant.name == *zone || is_below())
    }

    /// Queues more records, or returns `None` at the end.
    fn go_on(&mut self) -> Option<()> {
        let name = self.zone.name();
        let servers = &self.servers;
        let soa = soa(servers, name, self.zone.now().serial);
        let now = Contents::new(&self.zone, &self.zone.now().state, servers);
        self.stage = match std::mem::replace(&mut self.stage, Stage::Done) {
            Stage::Done => return None,
            Stage::Entries(last) => match now.after(last.as_ref(), TRANSFER_BATCH) {
                Some((items, last)) => {
                    self.items.extend(items);
                    Stage::Entries(Some(last))
                }
                None => {
                    self.items.push_back(soa);
                    Stage::Done
                }
            },
            Stage::Gone(old, keys, at) => {
                let before = Contents::new(&self.zone, &old.state, servers);
                for key in part(&keys, at) {
                    self.items.extend(lacking(before.at(key), &now.at(key)));
                }
                match at < keys.len() {
                    true => Stage::Gone(old, keys, at + TRANSFER_BATCH),
                    false => {
                        self.items.push_back(soa);
                        Stage::New(old, keys, 0)
                    }
                }
            }
            Stage::New(old, keys, at) => {
                let before = Contents::new(&self.zone, &old.state, servers);
                for key in part(&keys, at) {
                    self.items.extend(lacking(now.at(key), &before.at(key)));
                }
                match at < keys.len() {
                    true => Stage::New(old, keys, at + TRANSFER_BATCH),
                    false => {
                        self.items.push_back(soa);
                        Stage::Done
                    }
                }
            }
        };
        Some(())
    }
}

/// The next batch of keys from an index on.
fn part(keys: &[Id], at: usize) -> impl Iterator<Item = &Id> {
    keys.iter().skip(at).take(TRANSFER_BATCH)
}

/// The items that `others` lacks.
fn lacking(items: Vec<Item>, others: &[Item]) -> impl Iterator<Item = Item> {
    items.into_iter().filter(move |item| !others.contains(item))
}
