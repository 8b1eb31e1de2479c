//! Zone transfers of sealed pages to secondaries: AXFR (RFC 5936), IXFR (RFC 1995) and NOTIFY (RFC 1996).
//!
//! A request needs an allowed address and a TSIG signature with the configured key (RFC 8945). Transfers
//! contain sealed state only, so secondaries lag behind changes that are ratified but not final yet. The
//! module decides from bytes and an injected clock. The listeners send what it returns, and the daemon
//! reports each new seal. A client with a credential for updates gets the unsealed state of its own page.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
};

use arc_swap::ArcSwap;
use djdns_base::id::Id;
use djdns_diagnostics::{
    limits::TRANSFERS_MAX,
    transfer_refusal::{KeyDescription, Refusal},
};
use djdns_page::{
    Page, apex, apex::Nameservers, credential::Credential, name::Name, record::RecordType,
};
use imbl::OrdMap;
use tokio::sync::Semaphore;

use super::{
    Access, Answer, Client, Query, Rcode, Source, Transport, View,
    access::Prefix,
    answer::{EDE_NOT_READY, EDE_NOT_SUPPORTED, EDE_OTHER, EDE_PROHIBITED, Part},
    query::Question,
};

mod ixfr;
pub mod metrics;
pub(crate) mod notify;
pub mod public_serial;
pub mod public_zone;
mod records;
pub mod refusal;
pub(crate) mod secondaries;
pub mod serial_checks;
mod stream;
#[cfg(test)]
mod tests;
pub mod tsig;

use ixfr::IxfrDiff;
pub use ixfr::SealedZone;
pub(crate) use ixfr::ZoneHistory;
pub(crate) use metrics::TransferMetrics;
use metrics::{RunningTransfer, TransferEvent};
pub use notify::{Notifier, NotifyOutcome};
pub use secondaries::{Moment, Secondaries};
pub(crate) use stream::Transfer;
pub use tsig::{Algorithm, Key};
use tsig::{Fault, MalformedTsig, ResponseSigner, Signer, TsigMessage};

/// Which clients may transfer pages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    key: Arc<Key>,
    /// Loopback, and the configured prefixes.
    access: Access,
    /// Of pages that are public domains.
    public: BTreeMap<Name, Nameservers>,
    /// The pages that the key may transfer. `None`: all pages.
    pages: Option<BTreeSet<Name>>,
}

impl Rules {
    /// Allows holders of the key on loopback or at an address within one of the prefixes.
    pub fn new(key: Key, allow: Vec<Prefix>) -> Rules {
        let key = Arc::new(key);
        let access = Access::new(allow);
        Rules { key, access, public: BTreeMap::new(), pages: None }
    }

    /// Names the public nameservers of pages. They have copies of the zones, which these rules transfer.
    #[must_use]
    pub fn with_public(self, public: BTreeMap<Name, Nameservers>) -> Rules {
        Rules { public, ..self }
    }

    /// Limits the key to these pages.
    #[must_use]
    pub fn with_pages(self, pages: Option<BTreeSet<Name>>) -> Rules {
        Rules { pages, ..self }
    }

    /// Whether the key may transfer this page.
    pub fn allows_page(&self, page: &Name) -> bool {
        self.pages.as_ref().is_none_or(|pages| pages.contains(page))
    }

    /// The public domains that the key may transfer.
    pub fn public_domains(&self) -> impl Iterator<Item = (&Name, &Nameservers)> {
        self.public.iter().filter(|(name, _)| self.allows_page(name))
    }

    pub fn is_public_domain(&self, page: &Name) -> bool {
        self.public.contains_key(page) && self.allows_page(page)
    }

    /// The nameservers of the closest public domain at or above a zone.
    fn nameservers_for_zone(&self, zone: &ZoneHistory) -> Nameservers {
        let mut above = std::iter::successors(Some(zone.name().clone()), Name::parent);
        above.find_map(|name| self.public.get(&name)).cloned().unwrap_or_default()
    }

    /// The key that signs all messages.
    pub fn key(&self) -> &Arc<Key> {
        &self.key
    }
}

/// The pages as secondaries see them. Clones share their state.
#[derive(Clone)]
pub struct Transfers {
    shared: Arc<TransfersState>,
    /// One permit per running transfer.
    slots: Arc<Semaphore>,
    seen: Arc<TransferMetrics>,
    /// Seconds since 1970 (UTC).
    clock: fn() -> u64,
}

#[derive(Default)]
struct TransfersState {
    rules: ArcSwap<Option<Rules>>,
    zones: ArcSwap<OrdMap<Id, Arc<ZoneHistory>>>,
}

/// How transfers and TSIG handle a message.
pub(super) enum TransferAction {
    /// No key is configured, or the message needs none.
    Not,
    /// A signed query that is answered like any other. The answer is signed as well.
    Signed(Signer),
    Answer(Box<Answer<'static>>, ResponseSigner),
    /// A zone transfer, answered with several messages.
    Transfer(Box<Transfer>),
}

impl Transfers {
    /// Refuses every transfer until [`Transfers::set_rules`] is called.
    pub fn new(clock: fn() -> u64) -> Transfers {
        let slots = Arc::new(Semaphore::new(TRANSFERS_MAX));
        Transfers { shared: Arc::default(), slots, seen: Arc::default(), clock }
    }

    /// Replaces the rules. `None` disables transfers.
    pub fn set_rules(&self, rules: Option<Rules>) {
        self.shared.rules.store(Arc::new(rules));
    }

    /// The current rules, if transfers are enabled.
    pub fn rules(&self) -> Option<Rules> {
        Option::clone(&self.shared.rules.load())
    }

    /// Sets a page's newest sealed state, and returns whether it is new. Secondaries may hold states of
    /// another history of the page up to serial `other`.
    pub fn put(&self, page: Id, name: &Name, now: SealedZone, other: Option<u32>) -> bool {
        let mut zones = OrdMap::clone(&self.shared.zones.load());
        let root = now.state.root();
        let serial = now.serial;
        let zone = match zones.get(&page) {
            None => ZoneHistory::new(name.clone(), now).above_other(other),
            Some(zone) if zone.now().serial == serial && zone.now().state.root() == root => {
                return false;
            }
            Some(zone) => zone.sealed(now).above_other(other),
        };
        zones.insert(page, Arc::new(zone));
        self.shared.zones.store(Arc::new(zones));
        true
    }

    /// The key under which the daemon puts the one zone that has this name.
    pub fn zone_key(name: &Name) -> Id {
        Id::hash(&[b"zone/", name.wire()])
    }

    /// Sets the newest state of a public domain, which has the names of its subpages. Unless the state `continues` the
    /// earlier states, every secondary gets the whole zone.
    pub fn update_public_domain(&self, name: &Name, now: SealedZone, continues: bool) {
        let zones = self.shared.zones.load();
        let key = Transfers::zone_key(name);
        let mut zone = match zones.get(&key).filter(|_| continues) {
            Some(zone) => zone.sealed(now),
            None => ZoneHistory::new(name.clone(), now),
        };
        zone.has_subpages = true;
        self.shared.zones.store(Arc::new(zones.update(key, Arc::new(zone))));
    }

    /// Drops the zone under [`Transfers::zone_key`]. Returns whether there was one.
    pub fn remove_zone(&self, name: &Name) -> bool {
        let rest = self.shared.zones.load().extract(&Transfers::zone_key(name));
        rest.map(|(_, rest)| self.shared.zones.store(Arc::new(rest))).is_some()
    }

    /// Drops the pages that are no longer stored, and returns their names.
    pub fn keep(&self, is_here: impl Fn(&Id) -> bool) -> Vec<Name> {
        let zones = self.shared.zones.load();
        let (kept, gone): (OrdMap<_, _>, OrdMap<_, _>) =
            zones.iter().map(|(page, zone)| (*page, zone.clone())).partition(|(id, _)| is_here(id));
        if !gone.is_empty() {
            self.shared.zones.store(Arc::new(kept));
        }
        gone.values().map(|zone| zone.name().clone()).collect()
    }

    /// Each page's name and newest serial.
    pub fn newest(&self) -> Vec<(Name, u32)> {
        let zones = self.shared.zones.load();
        zones.values().map(|zone| (zone.name().clone(), zone.now().serial)).collect()
    }

    /// Counts the outcome of requests.
    pub fn seen(&self) -> &TransferMetrics {
        &self.seen
    }

    /// Returns the next message of a transfer, or `None` after the last.
    pub(super) fn next_message(&self, transfer: &mut Transfer) -> Option<Vec<u8>> {
        transfer.next(self.now())
    }

    pub(super) fn now(&self) -> u64 {
        (self.clock)()
    }

    /// Whether transfers are enabled, and this holds for their rules.
    pub(super) fn rules_satisfy(&self, check: impl FnOnce(&Rules) -> bool) -> bool {
        self.shared.rules.load().as_ref().as_ref().is_some_and(check)
    }

    /// Handles a signed message, or a request for a transfer. `serial` is the serial of an IXFR client.
    pub(super) fn handle_message(
        &self,
        view: &View,
        query: &Query<'_>,
        taken: Result<Option<TsigMessage>, MalformedTsig>,
        serial: Option<u32>,
        client: Client,
    ) -> TransferAction {
        let rules = self.shared.rules.load();
        let Some(rules) = rules.as_ref() else { return TransferAction::Not };
        let key = rules.key.clone();
        if !rules.allows_address(client.address) {
            self.record_refusal(client, query, &Refusal::NotAllowed);
            // Such a client learns nothing about the key, unless it has the key.
            let valid =
                taken.ok().flatten().filter(|signed| signed.check(&key, &[], self.now()).is_ok());
            let signing = valid
                .map_or(ResponseSigner::None, |signed| ResponseSigner::Signer(signed.signer(key)));
            let answer = refused_answer("zone transfers are not allowed from this address");
            return TransferAction::Answer(answer.into(), signing);
        }
        let signed = match taken {
            Err(error) => {
                self.record_refusal(client, query, &Refusal::Malformed);
                return reply_unsigned(Answer::failed(
                    Rcode::FORMERR,
                    EDE_OTHER,
                    error.to_string(),
                ));
            }
            Ok(None) => {
                let expected = KeyDescription {
                    name: key.display_name(),
                    algorithm: key.algorithm().to_string(),
                };
                self.record_refusal(client, query, &Refusal::unsigned(expected));
                return reply_unsigned(refused_answer("zone transfers require a TSIG signature"));
            }
            Ok(Some(signed)) => signed,
        };
        if let Err(fault) = signed.check(&key, &[], self.now()) {
            let refusal = refusal::explain_tsig_fault(fault, &signed, &key, self.now());
            self.record_refusal(client, query, &refusal);
            return reply_with_tsig_error(signed, fault, key);
        }
        let signer = signed.signer(key);
        self.handle_authorized(view, serial, query, client, signer)
    }

    /// Takes one of the limited slots for a transfer.
    ///
    /// # Errors
    /// The answer, if no slot is free.
    pub fn reserve_slot(
        &self,
        query: &Query<'_>,
        client: Client,
    ) -> Result<RunningTransfer, Box<Answer<'static>>> {
        let slot = self.slots.clone().try_acquire_owned().map_err(|_| {
            self.record_refusal(client, query, &Refusal::Busy);
            Answer::failed(Rcode::SERVFAIL, EDE_OTHER, "too many transfers: try again later")
        })?;
        Ok(RunningTransfer::new(self.seen.clone(), client.address, slot))
    }

    /// Starts the transfer of the records of `page` that a credential may change. IXFR gets the whole page too, because
    /// changes that are not sealed have no serial of their own.
    pub fn start_for_credential(
        &self,
        query: &Query<'_>,
        page: &Page,
        credential: Arc<Credential>,
        signer: Signer,
        running: RunningTransfer,
    ) -> Transfer {
        // A zone's serial has 32 bits and wraps around (RFC 1982).
        let state = SealedZone { serial: page.height() as u32, state: page.state().clone() };
        let zone = Arc::new(ZoneHistory::new(page.name().clone(), state));
        let servers = self.nameservers_for_zone(&zone);
        Transfer::start_axfr(query, (zone, servers), signer, running)
            .restrict_to_credential(credential)
    }

    /// Counts and reports a refused request.
    fn record_refusal(&self, client: Client, query: &Query<'_>, refusal: &Refusal) {
        let of_page = [RecordType::AXFR, RecordType::IXFR, RecordType::SOA];
        // Other signed queries do not come from secondaries.
        let question = query.question.as_ref().filter(|_| query.is_question());
        let question = question.filter(|question| of_page.contains(&question.qtype));
        question.inspect(|question| self.record_page_refusal(client, question, refusal));
    }

    fn record_page_refusal(&self, client: Client, question: &Question<'_>, refusal: &Refusal) {
        self.seen.record_refusal(client, &question.path.to_name(), refusal, self.now());
    }

    /// Handles a message with a valid signature.
    fn handle_authorized(
        &self,
        view: &View,
        serial: Option<u32>,
        query: &Query<'_>,
        client: Client,
        signer: Signer,
    ) -> TransferAction {
        let Some(question) = query.question.as_ref().filter(|_| query.fault.is_none()) else {
            return TransferAction::Signed(signer);
        };
        let is_transfer = [RecordType::AXFR, RecordType::IXFR].contains(&question.qtype);
        if !is_transfer && question.qtype != RecordType::SOA {
            return TransferAction::Signed(signer);
        }
        let Some(zone) = self.find_zone(view, question).filter(|_| question.class == 1) else {
            // The page's own SOA has a lower serial.
            if self.rules_satisfy(|rules| rules.is_public_domain(&question.path.to_name())) {
                let answer = Answer::failed(Rcode::SERVFAIL, EDE_NOT_READY, NOT_READY_TEXT);
                return TransferAction::Answer(answer.into(), ResponseSigner::Signer(signer));
            }
            self.record_page_refusal(client, question, &Refusal::NoPage);
            if !is_transfer {
                return TransferAction::Signed(signer);
            }
            let answer = Answer::failed(Rcode::NOTAUTH, EDE_OTHER, NO_PAGE_TEXT);
            return TransferAction::Answer(answer.into(), ResponseSigner::Signer(signer));
        };
        self.seen.notify_observer(
            client.address,
            zone.name(),
            TransferEvent::Asked(zone.now().serial),
        );
        let answer = match (question.qtype, client.transport) {
            (RecordType::AXFR, Transport::Udp) => {
                self.record_page_refusal(client, question, &Refusal::Malformed);
                Answer::failed(Rcode::FORMERR, EDE_NOT_SUPPORTED, "AXFR requires TCP")
            }
            // A client with an older serial retries over TCP (RFC 1995 section 4).
            (RecordType::SOA, _) | (_, Transport::Udp) => self.answer_with_soa(client, &zone),
            _ => match self.start_transfer(serial, query, zone, client, &signer) {
                Ok(transfer) => return TransferAction::Transfer(Box::new(transfer)),
                Err(answer) => *answer,
            },
        };
        TransferAction::Answer(answer.into(), ResponseSigner::Signer(signer))
    }

    fn start_transfer(
        &self,
        serial: Option<u32>,
        query: &Query<'_>,
        zone: Arc<ZoneHistory>,
        client: Client,
        signer: &Signer,
    ) -> Result<Transfer, Box<Answer<'static>>> {
        let malformed = || {
            self.record_refusal(client, query, &Refusal::Malformed);
            Answer::failed(
                Rcode::FORMERR,
                EDE_OTHER,
                "IXFR requires an SOA in the authority section",
            )
        };
        let is_whole = query.question.as_ref().is_some_and(|q| q.qtype == RecordType::AXFR);
        let lacking = match is_whole {
            true => IxfrDiff::Everything,
            false => zone.since(serial.ok_or_else(malformed)?),
        };
        if let IxfrDiff::Nothing = lacking {
            return Err(self.answer_with_soa(client, &zone).into());
        }
        let running = self.reserve_slot(query, client)?;
        let servers = self.nameservers_for_zone(&zone);
        let zone = (zone, servers);
        Ok(match lacking {
            IxfrDiff::Changes(old, keys) => {
                Transfer::start_ixfr(query, zone, (old, keys), signer.clone(), running)
            }
            _ => Transfer::start_axfr(query, zone, signer.clone(), running),
        })
    }

    fn nameservers_for_zone(&self, zone: &ZoneHistory) -> Nameservers {
        let rules = self.shared.rules.load();
        rules.as_ref().as_ref().map_or_default(|rules| rules.nameservers_for_zone(zone))
    }

    /// Answers with the newest SOA alone.
    fn answer_with_soa(&self, client: Client, zone: &ZoneHistory) -> Answer<'static> {
        self.seen.count_soa_only_answer(client.address, zone.name(), zone.now().serial);
        let servers = self.nameservers_for_zone(zone);
        let rdata = servers.soa_rdata(zone.name(), zone.now().serial);
        let part = Part::made(None, RecordType::SOA, apex::MADE_TTL, &rdata);
        Answer {
            authoritative: true,
            answer: vec![part],
            source: Source::Page,
            ..Answer::default()
        }
    }

    /// Finds the page of this name: the one that is served under it, otherwise the only one that is stored.
    fn find_zone(&self, view: &View, question: &Question<'_>) -> Option<Arc<ZoneHistory>> {
        let name = question.path.to_name();
        if !self.rules_satisfy(|rules| rules.allows_page(&name)) {
            return None;
        }
        let zones = self.shared.zones.load();
        // Marks the page as used: it may have no other queries here.
        let _ = view.find_authority(&question.path, RecordType::SOA);
        let served = view.walk(&name).last().map(|page| page.meta().id);
        let served = served.and_then(|id| zones.get(&id)).filter(|zone| *zone.name() == name);
        let mut stored = zones.values().filter(|zone| *zone.name() == name);
        let only = stored.next().filter(|_| stored.next().is_none());
        served.or(only).cloned()
    }
}

impl Rules {
    pub(super) fn allows_address(&self, client: IpAddr) -> bool {
        self.access.allows(client)
    }
}

/// Text of the extended error for a name without a page.
const NO_PAGE_TEXT: &str =
    "no page of this name is trusted or chosen here, or the key may not transfer it";
/// The same for a public domain.
const NOT_READY_TEXT: &str = "the page of this domain is missing, or may be out of date";

fn refused_answer(text: &'static str) -> Answer<'static> {
    Answer::failed(Rcode::REFUSED, EDE_PROHIBITED, text)
}

/// An answer without a signature.
fn reply_unsigned(answer: Answer<'static>) -> TransferAction {
    TransferAction::Answer(answer.into(), ResponseSigner::None)
}

fn reply_with_tsig_error(signed: TsigMessage, fault: Fault, key: Arc<Key>) -> TransferAction {
    let rcode = if fault == Fault::Form { Rcode::FORMERR } else { Rcode::NOTAUTH };
    let answer = Answer::failed(rcode, EDE_OTHER, fault.to_string());
    TransferAction::Answer(answer.into(), ResponseSigner::Fault(signed.into(), fault, Some(key)))
}
