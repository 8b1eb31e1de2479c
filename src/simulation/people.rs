//! Simulated participants: their keys, pages and signed statements.

use std::{collections::BTreeMap, net::Ipv4Addr};

use djdns_base::{
    id::{Id, Kind},
    key::SecretKey,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    ballot::{Ballot, Choice},
    envelope,
    operation::{Change, Operation, Register, SetEntry},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::log::replay::PageLog;
use djdns_page::{
    Page, codec,
    entry::{Rdata, RecordSet, RecordSets},
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    record::{PageLink, RecordType},
    roster_rows,
};

use super::scenario::PagePlan;

/// Start of the simulation: 2026-11-20, in seconds since 1970 (UTC).
pub(crate) const SIMULATION_START_TIME: u64 = 1_795_132_800;
/// The total power in basis points.
const TOTAL_POWER_BP: u16 = 10_000;

/// The key of a participant.
pub(crate) fn participant_secret_key(person: &str) -> SecretKey {
    SecretKey::from_seed(Id::hash(&[b"djdns/world/", person.as_bytes()]).as_bytes())
}

/// An additional key of a participant.
pub(crate) fn additional_secret_key(person: &str, n: u32) -> SecretKey {
    let seed = Id::hash(&[b"djdns/world/", person.as_bytes(), b"/", &n.to_be_bytes()]);
    SecretKey::from_seed(seed.as_bytes())
}

/// Creates a page from its plan, at a time in seconds since 1970.
///
/// # Errors
/// Why it failed, as a sentence.
pub(crate) fn found_page(plan: &PagePlan, begin: u64) -> Result<(Page, PageLog), String> {
    let name = Name::parse(&plan.name).map_err(|refusal| refusal.to_string())?;
    let people =
        plan.power.iter().map(|(person, power)| (participant_secret_key(person).public(), *power));
    let numbered = |(person, count): (&String, &u32)| {
        let person = person.clone();
        (0..*count).map(move |n| (additional_secret_key(&person, n).public(), 1))
    };
    let roster = roster_rows(people.chain(plan.keys_of.iter().flat_map(numbered)));
    let salt = Id::hash(&[b"djdns/world/salt/", name.wire()]);
    let names = generate_address_entries(plan.names, &name)?;
    let genesis = RawGenesis::new(name, roster, Parameters::default(), begin, salt);
    let founded = Page::found(genesis, names).map_err(|refusal| refusal.to_string())?;
    Ok((founded.0, PageLog { raw: founded.1, ..PageLog::default() }))
}

/// Creates `count` entries with one address each.
fn generate_address_entries(count: u32, page: &Name) -> Result<Vec<(Owner, RecordSets)>, String> {
    let named = |n: u32| {
        let owner = Owner::parse(&format!("n{n}"), page).map_err(|refusal| refusal.to_string())?;
        let address = address_record_sets(Ipv4Addr::from(0x0a02_0000 + n));
        let sets = RecordSets::admit(address, &owner, page);
        sets.map(|sets| (owner, sets)).map_err(|refusal| refusal.to_string())
    };
    (0..count).map(named).collect()
}

/// Parses an owner name of a scenario.
///
/// # Errors
/// Why it is invalid, as a sentence.
pub(crate) fn parse_owner(page: &Governance, word: &str) -> Result<Owner, String> {
    Owner::parse(word, page.page().name()).map_err(|refusal| format!("`{word}`: {refusal}"))
}

/// Record sets with a single address.
pub(crate) fn address_record_sets(address: Ipv4Addr) -> Vec<RecordSet> {
    let rdata = vec![Rdata(address.octets().into())];
    vec![RecordSet { rtype: RecordType::A, ttl: 60, rdata }]
}

/// Whether the record sets have exactly this address.
pub(crate) fn has_address(sets: &RecordSets, address: Ipv4Addr) -> bool {
    sets.clone().into_vec() == address_record_sets(address)
}

/// A record set that links to a page, with the beacon of one of its hosts if it fits.
pub(crate) fn link_record_sets(page: &Id, beacon: Option<String>) -> Vec<RecordSet> {
    let link = |beacons| PageLink { page: *page, beacons }.to_rdata();
    let rdata = link(beacon.into_iter().collect()).or_else(|| link(Vec::new()));
    let rdata = rdata.map(|rdata| Rdata(rdata.into())).into_iter().collect();
    vec![RecordSet { rtype: RecordType::PAGE, ttl: 60, rdata }]
}

/// Creates an operation that sets the records of an owner, at the time of its author's node.
pub(crate) fn build_operation(
    (page, now): (&Governance, u64),
    key: &SecretKey,
    slot: u32,
    owner: &Owner,
    sets: Vec<RecordSet>,
) -> Body {
    let parent = page.version(&Register::Entry(owner.clone()));
    let change = Change::SetEntry(SetEntry { owner: owner.clone(), parent, sets });
    let base = page.base(&key.public(), now);
    Body::Operation(Operation { author: key.public().raw(), slot, base, change })
}

/// Creates a ballot.
pub(crate) fn build_ballot(key: &SecretKey, sequence: u64, mut rows: Vec<(Id, Choice)>) -> Body {
    rows.sort_compact_by_key(|(id, _)| *id);
    Body::Ballot(Ballot { voter: key.public().raw(), sequence, rows, reason: String::new() })
}

/// Creates a presence with another node or with delegates.
pub(crate) fn build_presence(
    page: &Governance,
    key: &SecretKey,
    change: impl FnOnce(&mut Presence),
    sequence: u64,
) -> Body {
    let newest = page.presence(&key.public()).and_then(Statement::as_presence).cloned();
    let mut presence = newest.unwrap_or_else(|| Presence::new(key.public().raw(), sequence));
    presence.sequence = sequence.max(page.next_presence(&key.public()));
    change(&mut presence);
    Body::Presence(presence)
}

/// Lends all power to one key.
pub(crate) fn lend_all(presence: &mut Presence, to: &SecretKey) {
    presence.away = vec![(to.public().raw(), TOTAL_POWER_BP)];
}

/// Signs a statement without checking it.
pub(crate) fn sign_unchecked(page: &Id, body: &Body, key: &SecretKey) -> (Id, Vec<u8>) {
    let (kind, body) = match body {
        Body::Operation(body) => (Kind::Operation, codec::encode(body)),
        Body::Ballot(body) => (Kind::Ballot, codec::encode(body)),
        Body::Batch(body) => (Kind::Batch, codec::encode(body)),
        Body::Presence(body) => (Kind::Presence, codec::encode(body)),
    };
    let id = Id::of(kind, &body);
    (id, envelope::sign(kind, page, body, key))
}

/// A signed statement with its id.
pub(crate) type EncodedStatementWithId = (Id, Vec<u8>);

/// Caches ballots of many keys. Signing them takes long, and they are the same in every run.
#[derive(Default)]
pub struct Crowd(BTreeMap<(Id, String, Id), Vec<EncodedStatementWithId>>);

impl Crowd {
    /// Ballots with which `count` keys of a participant approve an operation.
    pub fn approvals(
        &mut self,
        page: &Id,
        person: &str,
        count: u32,
        target: &Id,
    ) -> &[EncodedStatementWithId] {
        self.0.entry((*page, person.to_owned(), *target)).or_insert_with(|| {
            let signed = |n| {
                let key = additional_secret_key(person, n);
                sign_unchecked(page, &build_ballot(&key, 1, vec![(*target, Choice::Approve)]), &key)
            };
            (0..count).map(signed).collect()
        })
    }
}
