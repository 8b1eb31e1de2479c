//! The page of the simulation, in the states that a change passes through.
//!
//! The states are computed once and shared, so that a node costs little more than its sync engine.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    net::SocketAddr,
    rc::Rc,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_beacon::Beacon;
use djdns_governance::{
    Governance,
    ballot::Choice,
    chain::certificate_chain::CertificateChain,
    forks::Forks,
    height::{News, OpenRounds},
    rounds::messages::RoundMessages,
    seal::SealRecord,
    snapshot::{Snapshot, Window},
    statement::Statement,
};
use djdns_page::{
    Page,
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner},
    roster_rows,
};
use djdns_sync::{
    FetchedSeal, HistoryRefusal, LocalPage, Replica, StashedParts, Verdict,
    delta_codec::statement_id, message::PetitionAnswer, open_set,
};

use super::{
    super::people::{self, SIMULATION_START_TIME},
    votes::{VoteGossipState, build_round_messages},
};

/// Participants of the page, each with a node of their own that the page names (choice: a small community).
pub(crate) const HOST_COUNT: usize = 5;
/// Power of the first participant, whose node seals alone. The others have 1 each.
const FOUNDER_POWER: u32 = 20;

/// A state of the page. A higher one includes the lower ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ChangeStage {
    /// A change is proposed, with one vote.
    Proposed,
    /// A ballot has ratified it.
    Voted,
    /// A seal contains it.
    Sealed,
}

/// The page in all its states.
pub(crate) struct PrecomputedPage {
    pub id: Id,
    states: [LocalPage; 3],
    /// Statements and seals, with the state in which a node has them.
    stored: BTreeMap<Id, (ChangeStage, Vec<u8>)>,
    /// The statement that leads to each state.
    ballot: Id,
    seal: Id,
    /// Beacons of its hosts.
    beacons: Vec<Beacon>,
    /// The votes that decide the seal.
    round: RoundMessages,
}

/// The storage of one node, which holds only this page.
pub(crate) struct SinglePageReplica {
    me: PublicKey,
    page: Rc<PrecomputedPage>,
    stage: Cell<ChangeStage>,
    /// The peer that gave the newest state.
    giver: Cell<Option<PublicKey>>,
    /// Statements and seals that arrived again.
    repeated: Cell<u64>,
    votes: RefCell<VoteGossipState>,
}

impl PrecomputedPage {
    /// Makes the page. The first of its hosts seals it.
    ///
    /// # Errors
    /// Why it failed, as a sentence.
    pub(crate) fn new(hosts: &[(SecretKey, Beacon)]) -> Result<PrecomputedPage, String> {
        let participant = |n: usize| people::participant_secret_key(&format!("participant {n}"));
        let power = |n: usize| if n == 0 { FOUNDER_POWER } else { 1 };
        let roster = (0..hosts.len()).map(|n| (participant(n).public(), power(n)));
        let name = Name::parse("ff.ct").map_err(|why| why.to_string())?;
        let salt = Id::hash(&[b"djdns/scale"]);
        let genesis = RawGenesis::new(
            name.clone(),
            roster_rows(roster),
            Parameters::default(),
            SIMULATION_START_TIME - 86_400,
            salt,
        );
        let (page, _) = Page::found(genesis, []).map_err(|why| why.to_string())?;
        let mut page = Governance::new(page);
        let id = page.page().id();
        let mut stored = BTreeMap::new();
        let mut say = |page: &mut Governance, stage, body, key: &SecretKey| {
            let said = Statement::sign(&id, body, key).map_err(|why| why.to_string())?;
            page.admit(&said).map_err(|why| why.to_string())?;
            stored.insert(said.id(), (stage, said.bytes().to_vec()));
            Ok::<Id, String>(said.id())
        };
        for (n, (host, _)) in hosts.iter().enumerate() {
            let name_node = |presence: &mut djdns_governance::presence::Presence| {
                presence.node = vec![host.public().raw()];
            };
            let body = people::build_presence(&page, &participant(n), name_node, 1);
            say(&mut page, ChangeStage::Proposed, body, &participant(n))?;
        }
        let chain = CertificateChain::new(page.page());
        let said = page.said();
        let (record, next, chain) =
            seal_open_statements(&page, chain, &hosts[0].0, SIMULATION_START_TIME - 7200, &said)?;
        let first_seal = (record.seal.id(), record.encode());
        page = next;
        let owner = Owner::parse("www", &name).map_err(|why| why.to_string())?;
        let sets = people::address_record_sets([192, 0, 2, 1].into());
        let body = people::build_operation(
            (&page, SIMULATION_START_TIME),
            &participant(1),
            0,
            &owner,
            sets,
        );
        let change = say(&mut page, ChangeStage::Proposed, body, &participant(1))?;
        let vote = |n| people::build_ballot(&participant(n), 1, vec![(change, Choice::Approve)]);
        say(&mut page, ChangeStage::Proposed, vote(1), &participant(1))?;
        let proposed = build_local_page(&page, &chain);
        let ballot = say(&mut page, ChangeStage::Voted, vote(0), &participant(0))?;
        let voted = build_local_page(&page, &chain);
        let said = page.said();
        let (record, sealed, chain) =
            seal_open_statements(&page, chain, &hosts[0].0, SIMULATION_START_TIME - 3600, &said)?;
        stored.insert(first_seal.0, (ChangeStage::Proposed, first_seal.1));
        stored.insert(record.seal.id(), (ChangeStage::Sealed, record.encode()));
        Ok(PrecomputedPage {
            id,
            states: [proposed, voted, build_local_page(&sealed, &chain)],
            stored,
            ballot,
            seal: record.seal.id(),
            round: build_round_messages(
                &record,
                &hosts.iter().map(|(key, _)| key).collect::<Vec<_>>(),
            ),
            beacons: hosts.iter().map(|(_, beacon)| beacon.clone()).collect(),
        })
    }

    /// Bytes of the statement or seal that leads to a state.
    pub(crate) fn change_bytes(&self, stage: ChangeStage) -> u64 {
        let id = if stage == ChangeStage::Sealed { &self.seal } else { &self.ballot };
        self.stored.get(id).map_or(0, |(_, bytes)| bytes.len() as u64)
    }
}

fn build_local_page(page: &Governance, chain: &CertificateChain) -> LocalPage {
    let field = Default::default();
    let forks = Forks::default();
    let open = open_set(page, &field, &forks, std::iter::empty()).into();
    LocalPage { governance: page.clone(), ladder: chain.clone(), forks: forks.into(), open }
}

/// Seals the open statements of a page.
fn seal_open_statements(
    page: &Governance,
    chain: CertificateChain,
    node: &SecretKey,
    clock: u64,
    said: &std::collections::HashMap<Id, Statement>,
) -> Result<(SealRecord, Governance, CertificateChain), String> {
    let (record, _) = page.seal_alone(node, clock).map_err(|why| why.to_string())?;
    let sealed = page.admit_seal(&record, &|id| said.get(id).cloned());
    let (sealed, _) = sealed.map_err(|why| why.to_string())?;
    let chain = chain.climbed(&record, page.page(), sealed.page());
    Ok((record, sealed, chain))
}

impl SinglePageReplica {
    pub(crate) fn new(me: PublicKey, page: Rc<PrecomputedPage>) -> SinglePageReplica {
        let giver = Default::default();
        let repeated = Default::default();
        SinglePageReplica {
            me,
            page,
            stage: Cell::new(ChangeStage::Proposed),
            giver,
            repeated,
            votes: RefCell::default(),
        }
    }

    pub(crate) fn stage(&self) -> ChangeStage {
        self.stage.get()
    }

    /// Casts the ballot, or proposes the seal.
    pub(crate) fn originate_stage(&self, stage: ChangeStage) {
        self.giver.set(None);
        match stage {
            ChangeStage::Sealed => {
                self.votes.borrow_mut().cast_due_votes(&self.me, &self.page.round);
            }
            _ => self.stage.set(stage),
        }
    }

    /// The peer that gave the newest state. None: a local user.
    pub(crate) fn source_peer(&self) -> Option<PublicKey> {
        self.giver.get()
    }

    /// Statements and seals that arrived again.
    pub(crate) fn duplicate_count(&self) -> u64 {
        self.repeated.get()
    }

    fn receive_stage(&self, stage: ChangeStage, from: &PublicKey) -> bool {
        let is_new = self.stage.get() < stage;
        if is_new {
            self.stage.set(stage);
            self.giver.set(Some(*from));
        } else {
            self.repeated.set(self.repeated.get() + 1);
        }
        is_new
    }
}

impl Replica for SinglePageReplica {
    fn me(&self) -> PublicKey {
        self.me
    }

    fn pages(&self) -> Vec<Id> {
        vec![self.page.id]
    }

    fn held(&self, page: &Id) -> Option<LocalPage> {
        (*page == self.page.id).then(|| self.page.states[self.stage.get() as usize].clone())
    }

    fn beacons(&self, _: &Id) -> Vec<Beacon> {
        self.page.beacons.clone()
    }

    fn stored(&self, _: &Id, id: &Id) -> Option<Vec<u8>> {
        let (stage, bytes) = self.page.stored.get(id)?;
        (*stage <= self.stage.get()).then(|| bytes.clone())
    }

    fn window(&self, _: &Id) -> Option<Window> {
        None
    }

    fn admit(&self, _: &Id, from: &PublicKey, statements: Vec<Vec<u8>>) -> Vec<Verdict> {
        let admit = |bytes: &Vec<u8>| match statement_id(bytes) {
            Some(id) if id == self.page.ballot && self.receive_stage(ChangeStage::Voted, from) => {
                Verdict::New
            }
            Some(id) if self.page.stored.contains_key(&id) => Verdict::Known,
            _ => Verdict::Fault("the statement does not belong to this simulation".to_owned()),
        };
        statements.iter().map(admit).collect()
    }

    fn follow(
        &self,
        _: &Id,
        from: &PublicKey,
        seals: Vec<FetchedSeal>,
    ) -> Result<usize, HistoryRefusal> {
        let is_next = |sealed: &&FetchedSeal| statement_id(&sealed.record) == Some(self.page.seal);
        match seals.first().filter(is_next) {
            Some(_) if self.receive_stage(ChangeStage::Sealed, from) => Ok(1),
            _ => Err(HistoryRefusal::NotNow(
                "the received seal is not the page's next seal".to_owned(),
            )),
        }
    }

    fn adopt(&self, _: Snapshot) -> Result<(), HistoryRefusal> {
        Err(HistoryRefusal::NotNow("this simulation has no snapshots".to_owned()))
    }

    fn stash(&self, _: &Id, _: Option<&[u8]>, _: &[(Id, Vec<u8>)]) -> Result<(), String> {
        Err("this simulation has no snapshots".to_owned())
    }

    fn stashed(&self, _: &Id) -> StashedParts {
        StashedParts::default()
    }

    fn forks(&self, _: &Id, _: &PublicKey, evidence: Vec<SealRecord>) -> Vec<Verdict> {
        evidence.iter().map(|_| Verdict::Known).collect()
    }

    fn run_rounds(&self, _: &Id) -> Option<OpenRounds> {
        self.votes
            .borrow()
            .open_rounds(&self.page.round)
            .filter(|_| self.stage() < ChangeStage::Sealed)
    }

    fn round_news(&self, _: &Id, peer: &PublicKey) -> News {
        self.votes.borrow().news_for(&self.me, peer, &self.page.round)
    }

    fn round_request(&self, _: &Id, peer: &PublicKey) -> Option<RoundMessages> {
        Some(self.votes.borrow_mut().take_messages_for_peer(peer, &self.page.round))
    }

    fn take_round_messages(
        &self,
        _: &Id,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        if self.stage() == ChangeStage::Sealed {
            return Ok(None);
        }

        let round = &self.page.round;
        let mut votes = self.votes.borrow_mut();
        votes.receive(peer, messages);
        votes.cast_due_votes(&self.me, round);
        if votes.is_complete(round) {
            self.stage.set(ChangeStage::Sealed);
            self.giver.set(None);
        }
        Ok((!is_answer).then(|| votes.take_messages_for_peer(peer, round)))
    }

    fn petition(&self, from: SocketAddr, _: &[u8]) -> PetitionAnswer {
        PetitionAnswer::NotTaken(from.to_string())
    }

    fn fate(&self, _: &Id, petition: &Id) -> PetitionAnswer {
        PetitionAnswer::Unknown(*petition)
    }
}
