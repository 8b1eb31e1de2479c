//! Signed messages from request to response, without sockets.

use std::{
    path::Path,
    sync::{Arc, Mutex},
};

use arc_swap::ArcSwap;
use djdns_base::{id::Id, util::mutex::lock};
use djdns_dns::{
    Answer, Client, OutsideQuery, PageMeta, Rcode, Resolver, Service, Transfers, Transport, View,
    answer::Part,
    service::{LookupFuture, MessageDispatch, QueryStartOutcome, TransportKind},
    shutdown::ShutdownSignal,
    transfer::{Algorithm, Key, Rules, tsig, tsig::Signer},
};
use djdns_os::limits::DNS_UDP_QUERY_BYTES_MAX;
use djdns_page::{
    Page,
    change::RecordUpdate,
    credential::Credential,
    entry::RecordSets,
    name::{Name, Owner},
    rdata,
    record::RecordType,
};
use djdns_store::{
    disk::Disk,
    fake::{Bytes, FakeDisk, Names, Operation, Survival},
};
use hickory_proto::{
    op::Message,
    rr::rdata::opt::{EdnsCode, EdnsOption},
};
use tokio::sync::{Semaphore, watch};

use crate::{
    DnsUpdate, UpdateBackend, UpdateFuture, UpdateOutcome, UpdateRefusal, dns::UpdateService,
    store::SignatureTimeFile,
};

const PERMITS: usize = djdns_dns::limits::PAGE_QUERIES_RESERVED + 4;

const NOW: u64 = 1_700_000_000;
const SECRET: [u8; 24] = [3; 24];
const UDP: TransportKind = TransportKind::Datagram(4000);

fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// Records the updates. One for another zone is refused, and one that equals the last changes nothing.
#[derive(Default)]
struct Recorder(Mutex<Vec<DnsUpdate>>, Mutex<Option<String>>);

impl UpdateBackend for Recorder {
    fn find_credential(&self, id: &Name) -> Option<Arc<Credential>> {
        let secret = SECRET.to_vec().into();
        let zone = name("home.ct");
        let page = Id::hash(&[b"home"]);
        let types = Vec::new();
        let created = NOW;
        let credential =
            Credential { id: id.clone(), secret, page, name: zone.clone(), zone, types, created };
        (*id == name("router")).then(|| Arc::new(credential))
    }

    fn apply(&self, credential: Arc<Credential>, update: DnsUpdate) -> UpdateFuture {
        let mut applied = lock(&self.0);
        let result = if update.zone != credential.zone {
            Err(UpdateRefusal::ChangesByVote(update.zone.clone()))
        } else if applied.last() == Some(&update) {
            Ok(UpdateOutcome::Unchanged)
        } else {
            Ok(UpdateOutcome::Changed)
        };
        applied.push(update);
        Box::pin(async { result })
    }

    fn record_time_error(&self, error: Option<String>) {
        *lock(&self.1) = error;
    }

    fn page_with_unsealed_changes(
        &self,
        _: &Credential,
        zone: &Name,
    ) -> Result<Page, UpdateRefusal> {
        Err(UpdateRefusal::ChangesByVote(zone.clone()))
    }
}

/// Answers with one record, which has as many octets as the number of the type.
struct Upstream;

impl Resolver for Upstream {
    fn resolve(&self, wanted: OutsideQuery) -> LookupFuture<'_> {
        Box::pin(async move {
            tokio::task::yield_now().await;
            let part = Part::made(None, wanted.qtype, 60, &vec![1; wanted.qtype.0.into()]);
            Answer { answer: vec![part], ..Answer::default() }
        })
    }
}

struct Server {
    service: Service,
    recorder: Arc<Recorder>,
    disk: Arc<FakeDisk>,
    permits: Arc<Semaphore>,
    stop: watch::Sender<()>,
    client: &'static str,
}

impl Server {
    fn new() -> Server {
        let disk = FakeDisk::new();
        disk.create_dir(Path::new("/data")).unwrap();
        disk.sync_dir(Path::new("/")).unwrap();
        Server::on(disk)
    }

    /// Stores the page `home.ct`, but has no anchor for it.
    fn on(disk: FakeDisk) -> Server {
        let disk = Arc::new(disk);
        let recorder = Arc::new(Recorder::default());
        let times = SignatureTimeFile::open(disk.clone(), Path::new("/data")).unwrap();
        let transfers = Transfers::new(|| NOW);
        transfers.set_rules(Some(Rules::new(key("mirror"), Vec::new())));
        let id = Id::hash(&[b"home"]);
        let meta = PageMeta { name: name("home.ct"), id, serial: 1, fresh: true, absence_ttl: 9 };
        let views = Arc::new(ArcSwap::from_pointee(View::new().with_page(meta, [])));
        let service = Service::new(views, Some(Arc::new(Upstream)))
            .with_transfers(transfers)
            .with_signed_handler(Arc::new(UpdateService::new(recorder.clone(), times, || NOW)));
        let permits = Arc::new(Semaphore::new(PERMITS));
        let stop = watch::channel(()).0;
        Server { service, recorder, disk, permits, stop, client: "127.0.0.1" }
    }

    async fn send(&self, message: &[u8], via: TransportKind) -> Vec<u8> {
        let transport = match via {
            TransportKind::Datagram(_) => Transport::Udp,
            TransportKind::Stream => Transport::Stream,
            _ => Transport::Https,
        };
        let client = Client { address: self.client.parse().unwrap(), transport };
        let waiting = match self.service.dispatch_message(message, client, via) {
            MessageDispatch::Now(response, _) => return response,
            MessageDispatch::WouldBlock(waiting) => waiting,
            MessageDispatch::Silence(_) | MessageDispatch::Transfer(_) => return Vec::new(),
        };
        let permit = self.permits.clone().try_acquire_owned().ok();
        match waiting.start(permit, &ShutdownSignal::from_receiver(self.stop.subscribe())) {
            QueryStartOutcome::Now(finished) => finished.into_response().0,
            QueryStartOutcome::Later(answering) => answering.await.into_response().0,
        }
    }

    /// The response code, flags, TSIG error, whether the signature is valid, and the extended error.
    async fn ask(&self, request: &[u8], via: TransportKind) -> String {
        let bytes = self.send(request, via).await;
        let response = Message::from_vec(&bytes).unwrap();
        let mut words = vec![Rcode(response.metadata.response_code.into()).to_string()];
        words.extend(response.metadata.authoritative.then(|| "aa".to_owned()));
        words.extend(response.metadata.truncation.then(|| "tc".to_owned()));
        if let Some(signed) = tsig::take(&bytes).unwrap() {
            let asked = tsig::take(request).unwrap().unwrap();
            words.extend((signed.record.error != 0).then(|| signed.record.error.to_string()));
            let is_valid =
                signed.check(&key(&signed.key()), asked.mac(), signed.time_signed()).is_ok();
            words.extend(is_valid.then(|| "signed".to_owned()));
        }
        let error = response.edns.as_ref().and_then(|edns| edns.option(EdnsCode::from(15)));
        if let Some(EdnsOption::Unknown(_, data)) = error {
            words.push(format!("- {}", String::from_utf8_lossy(&data[2..])));
        }
        words.join(" ")
    }

    async fn expect(&self, request: &[u8], via: TransportKind, start: &str) {
        let found = self.ask(request, via).await;
        assert!(found.starts_with(start), "`{found}` is not `{start}`");
    }

    fn applied(&self) -> usize {
        lock(&self.recorder.0).len()
    }
}

fn key(id: &str) -> Key {
    Key::new(name(id), Algorithm::Sha256, &SECRET).unwrap()
}

fn sign_with(mut message: Vec<u8>, key: Key, time: u64) -> Vec<u8> {
    Signer::of_request(Arc::new(key)).sign(&mut message, time);
    message
}

fn sign(message: Vec<u8>, time: u64) -> Vec<u8> {
    sign_with(message, key("router"), time)
}

/// A query with RD and without EDNS.
fn query(asked: &str, qtype: u16) -> Vec<u8> {
    let header = [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    [&header[..], name(asked).wire(), &qtype.to_be_bytes(), &[0, 1]].concat()
}

/// An update with EDNS that adds one record at the zone's name.
fn add(zone: &str, rtype: RecordType, rdata: &[u8]) -> Vec<u8> {
    let mut message = query(zone, 6);
    message[2..12].copy_from_slice(&[5 << 3, 0, 0, 1, 0, 0, 0, 1, 0, 1]);
    let rtype = rtype.0.to_be_bytes();
    let length = (rdata.len() as u16).to_be_bytes();
    let opt = [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0];
    [&message[..], &[0xc0, 12], &rtype, &[0, 1, 0, 0, 0, 60], &length, rdata, &opt].concat()
}

fn update(octet: u8) -> Vec<u8> {
    add("home.ct", RecordType::A, &[192, 0, 2, octet])
}

/// U3 accepts: a signed update over each kind of transport, with each algorithm.
#[tokio::test]
async fn signed_updates_are_applied() {
    let server = Server::new();
    for (n, via) in (0..).zip([UDP, TransportKind::Stream, TransportKind::Request]) {
        assert_eq!(server.ask(&sign(update(n), NOW), via).await, "NOERROR signed");
    }
    let longer = Key::new(name("router"), Algorithm::Sha512, &SECRET).unwrap();
    server.expect(&sign_with(update(9), longer, NOW), UDP, "NOERROR").await;
    assert_eq!(server.applied(), 4);
    let voted = sign(add("ct", RecordType::A, &[192, 0, 2, 1]), NOW);
    server.expect(&voted, UDP, "REFUSED signed - ct. changes only by vote").await;
}

#[tokio::test]
async fn record_data_arrives_unchanged() {
    let server = Server::new();
    let rows = [
        ("TXT", r#""a" "" "B c""#),
        ("CAA", r#"0 issue "Example.org;  a=b""#),
        ("SRV", "1 2 3 Host.example."),
        ("HTTPS", "1 . alpn=h2,h3 port=8443 ipv4hint=192.0.2.1"),
        ("TLSA", "3 1 1 00ff"),
        ("SSHFP", "9 9 00ff"),
        ("DS", "1 200 200 00ff"),
        ("NAPTR", r#"1 2 "U" "sip" "!a!b!" ."#),
        ("DNAME", "example."),
        ("TYPE65400", r"\# 2 c00c"),
    ];
    let check = async |rtype, sent: &[u8], expect: Vec<u8>| {
        server.expect(&sign(add("home.ct", rtype, sent), NOW), UDP, "NOERROR").await;
        let change = RecordUpdate::Add { name: name("home.ct"), rtype, ttl: 60, rdata: expect };
        assert_eq!(lock(&server.recorder.0).last().unwrap().changes, [change]);
    };
    for (rtype, text) in rows {
        let rtype: RecordType = rtype.parse().unwrap();
        let data = rdata::parse_text(rtype, text, &Name::root()).unwrap();
        check(rtype, &data, data.clone()).await;
    }
    check(RecordType::MX, b"\0\x0a\x01m\xc0\x0c", b"\0\x0a\x01m\x04home\x02ct\0".to_vec()).await;
}

/// U3 refuses: missing, wrong, unknown and late signatures, the transfer key, and addresses that are not allowed.
#[tokio::test]
async fn each_bad_update_has_its_code() {
    let mut server = Server::new();
    let wrong = Key::new(name("router"), Algorithm::Sha256, &[4; 24]).unwrap();
    let mut sha224 = sign(update(1), NOW);
    let at = sha224.windows(6).position(|octets| octets == b"sha256").unwrap();
    sha224[at..at + 6].copy_from_slice(b"sha224");
    let mut not_soa = update(1);
    not_soa[12 + 9 + 1] = 1;
    let rows = [
        (update(1), "REFUSED - an update needs a TSIG signature"),
        (sign_with(update(1), wrong.clone(), NOW), "NOTAUTH 16 - the signature does not match"),
        (sign_with(update(1), key("who"), NOW), "NOTAUTH 17 - the TSIG key who is unknown"),
        (sha224, "NOTAUTH 17 - the TSIG algorithm hmac-sha224"),
        (sign(update(1), NOW - 301), "NOTAUTH 18 signed - the signature's time is 301 s behind"),
        (sign(update(1), NOW + 301), "NOTAUTH 18 signed - the signature's time is 301 s ahead"),
        (sign(update(1), 0), "NOTAUTH 18 signed"),
        (sign_with(update(1), key("mirror"), NOW), "REFUSED signed - the transfer key cannot"),
        (sign(add("home.ct", RecordType::A, &[1, 2, 3]), NOW), "FORMERR signed"),
        (sign(not_soa, NOW), "FORMERR signed - the update is malformed"),
        ([&sign(update(1), NOW)[..], &[0]].concat(), "FORMERR - the message or its TSIG"),
    ];
    for (request, expect) in rows {
        server.expect(&request, UDP, expect).await;
    }
    server.client = "192.0.2.1";
    server.expect(&sign(update(1), NOW), UDP, "REFUSED signed - the client's address").await;
    server.expect(&sign_with(update(1), wrong, NOW), UDP, "REFUSED - queries from your").await;
    assert_eq!((server.applied(), server.disk.used()), (0, 0));
}

/// U3 refuses: a replayed update, also after a power failure.
#[tokio::test]
async fn a_replay_does_not_undo_a_later_update() {
    let server = Server::new();
    let first = sign(update(1), NOW + 100);
    let second = sign(update(2), NOW + 100);
    let replayed = "NOTAUTH 18 signed - the update is a replay";
    server.expect(&first, TransportKind::Stream, "NOERROR").await;
    server.expect(&second, TransportKind::Stream, "NOERROR").await;
    server.expect(&first, TransportKind::Stream, replayed).await;
    let mut other_id = first.clone();
    other_id[0] ^= 1;
    server.expect(&other_id, UDP, replayed).await;
    assert_eq!(server.applied(), 2);
    let server =
        Server::on(server.disk.reboot(Survival { bytes: Bytes::Lost, names: Names::Lost }));
    server.expect(&first, UDP, replayed).await;
    server.expect(&sign(update(3), NOW + 101), UDP, "NOERROR").await;
    assert_eq!(server.applied(), 1);
}

/// U3 accepts: a retransmission over UDP, which gets the first response and is not applied again.
#[tokio::test]
async fn a_retransmission_gets_the_same_response() {
    let server = Server::new();
    for request in [sign(update(1), NOW), sign(add("ct", RecordType::A, &[0; 4]), NOW)] {
        let (first, early) = tokio::join!(server.send(&request, UDP), server.send(&request, UDP));
        assert_eq!((&early, &server.send(&request, UDP).await), (&first, &first));
    }
    assert_eq!(server.applied(), 2);
}

#[tokio::test]
async fn updates_without_a_change_need_no_sync() {
    let server = Server::new();
    for second in 0..50 {
        server.expect(&sign(update(1), NOW + second), UDP, "NOERROR").await;
    }
    let operations = server.disk.operations();
    let syncs = operations.iter().filter(|operation| **operation == Operation::Sync);
    assert_eq!((syncs.count(), server.disk.used()), (1, 16));
    server.disk.crash_at(0, 0);
    server.expect(&sign(update(2), NOW + 50), UDP, "SERVFAIL signed - cannot store").await;
    assert!(lock(&server.recorder.1).is_some(), "the failure is reported as a problem");
    assert_eq!(server.applied(), 50);
}

/// U3 accepts: signed queries, whose responses are signed whatever their source and length.
#[tokio::test]
async fn every_signed_query_gets_a_signed_response() {
    let server = Server::new();
    for id in ["router", "mirror"] {
        let signed = |asked, qtype| sign_with(query(asked, qtype), key(id), NOW);
        server.expect(&signed("localhost", 1), UDP, "NOERROR aa signed").await;
        server.expect(&signed("forwarded.org", 1 + 300), UDP, "NOERROR signed").await;
        // The first response is too long only with its signature.
        server.expect(&signed("forwarded.org", 450), UDP, "NOERROR tc signed").await;
        server.expect(&signed("forwarded.org", 900), UDP, "NOERROR tc signed").await;
        server.expect(&signed("forwarded.org", 900), TransportKind::Stream, "NOERROR signed").await;
        let _all = server.permits.acquire_many(PERMITS as u32).await.unwrap();
        server.expect(&signed("forwarded.org", 301), UDP, "SERVFAIL signed").await;
    }
    server
        .expect(&sign(query("home.ct", 252), NOW), TransportKind::Request, "REFUSED signed")
        .await;
    server.expect(&sign(query("ct", 252), NOW), TransportKind::Stream, "REFUSED signed").await;
    server.expect(&sign_with(query("localhost", 1), key("who"), NOW), UDP, "NOTAUTH 17").await;
}

#[tokio::test]
async fn a_credential_reads_its_own_page() {
    let server = Server::new();
    server.expect(&sign(query("home.ct", 6), NOW), UDP, "NOERROR aa signed").await;
    server.expect(&sign(query("new.home.ct", 6), NOW), UDP, "NXDOMAIN aa signed").await;
    assert_eq!(server.ask(&query("home.ct", 301), UDP).await, "NOERROR", "it is forwarded");
}

/// U3 accepts: a query for a delegated name gets the page's referral, although it has RD.
#[tokio::test]
async fn a_credential_reads_its_own_delegation() {
    let server = Server::new();
    let page = name("home.ct");
    let owner = Owner::parse("lab", &page).unwrap();
    let record = (RecordType::NS, 3600, name("ns.example.net").wire().to_vec());
    let sets = RecordSets::gather([record], &owner, &page).unwrap();
    let views = server.service.views();
    views
        .store(Arc::new(views.load().with_entries(&Id::hash(&[b"home"]), [(&owner, &sets, None)])));

    for (asked, qtype) in [("lab.home.ct", 2), ("www.lab.home.ct", 1)] {
        let response = server.send(&sign(query(asked, qtype), NOW), UDP).await;
        let response = Message::from_vec(&response).unwrap();
        let servers: Vec<String> =
            response.authorities.iter().map(|record| record.data.to_string()).collect();
        assert_eq!(servers, ["ns.example.net."], "{asked}");
    }
}

#[tokio::test]
async fn no_damaged_update_is_left_unanswered() {
    let server = Server::new();
    let good = add("home.ct", RecordType::MX, b"\0\x0a\x01m\xc0\x0c");
    // The flags are left alone: a response gets no response.
    for (at, bits) in (4..good.len()).flat_map(|at| [(at, 1), (at, 0xc0)]) {
        let mut damaged = good.clone();
        damaged[at] ^= bits;
        let response = server.send(&sign(damaged, NOW), UDP).await;
        assert!(Message::from_vec(&response).is_ok(), "{at} {bits}: {response:02x?}");
    }
}

#[tokio::test]
async fn a_cut_off_update_is_sent_to_tcp() {
    let server = Server::new();
    let long = |octets| sign(add("home.ct", RecordType(65_400), &vec![7; octets]), NOW);
    server.expect(&long(3000), UDP, "NOERROR signed").await;
    server.expect(&long(5000)[..DNS_UDP_QUERY_BYTES_MAX], UDP, "REFUSED tc").await;
    assert_eq!(server.applied(), 1);
}
