//! A node in a data directory of its own, with calls as from a client and questions as from a resolver.

use std::{path::PathBuf, sync::Arc};

use djdns_api::{
    control::{call::Call, calls},
    draft::Draft,
    error::submit::SubmitError,
    excerpt::HistoryQuery,
    failure::Failure,
    history::HistoryRow,
    lookup::NameExplanation,
    problem::ProblemArea,
    proposal::Proposal,
    report::{ForgetReport, ForkChoiceReport, ImportReport, PageReport, PageSummary, VerifyReport},
    status::NodeStatus,
    text::problem::{problems_in_areas, summarize_health},
};
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey},
    util::{people::DisplayNames, plural::to_strings},
};
use djdns_dns::{Transport, respond};
use djdns_governance::{
    ballot::{Ballot, Choice},
    operation::{Change, Operation, SetEntry},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::Node;
use djdns_page::{
    Page, RawPage, bundle,
    entry::{Rdata, RecordSets},
    genesis::{Parameters, RawGenesis},
    name::{Name, Owner, parse_labels},
    rdata,
    record::RecordType,
    roster_rows, zonefile,
};
use tempfile::TempDir;

use crate::session::NodeSession;

/// A data directory and the node that has it open.
pub(super) struct Home {
    dir: TempDir,
    pub(super) node: Arc<Node>,
    session: NodeSession,
}

/// One of the five moderators of the pages here, 1 to 5. Higher numbers take no part.
pub(super) fn key(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32])
}

pub(super) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

pub(super) fn owner(text: &str, page: &str) -> Owner {
    Owner::parse(text, &name(page)).unwrap()
}

/// The record sets at an owner, from lines `ttl TYPE data`.
pub(super) fn sets(at: &str, page: &str, lines: &[&str]) -> RecordSets {
    let record = |line: &&str| {
        let [ttl, rtype, data] = line.splitn(3, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let rtype: RecordType = rtype.parse().unwrap();
        let data = rdata::parse_text(rtype, data, &name(page)).unwrap();
        (rtype, ttl.parse().unwrap(), data)
    };
    RecordSets::gather(lines.iter().map(record), &owner(at, page), &name(page)).unwrap()
}

/// A page of five equals from a zone's text; the salt tells pages of one name apart.
pub(super) fn found(page: &str, zone: &str, salt: &str) -> (Page, RawPage) {
    let contents = zonefile::read(zone.as_bytes(), &name(page), &mut |_| {}).unwrap();
    let roster = roster_rows((1..=5).map(|n| (key(n).public(), 1)));
    let salt = Id::hash(&[salt.as_bytes()]);
    let raw = RawGenesis::new(name(page), roster, Parameters::default(), 1_700_000_000, salt);
    Page::found(raw, contents.entries).unwrap()
}

impl Home {
    /// A new data directory, with the demonstration in it.
    pub(super) fn new() -> Home {
        Home::at(tempfile::tempdir().unwrap())
    }

    pub(super) fn at(dir: TempDir) -> Home {
        let node = Node::open(
            djdns_base::features::FeatureList::EMPTY,
            dir.path(),
            "a test",
            &mut |_, _, _| {},
        )
        .unwrap();
        let session = NodeSession::offline(node.clone());
        Home { dir, node, session }
    }

    /// Stops the node and starts it again.
    pub(super) fn reopened(self) -> Home {
        let Home { dir, node, session } = self;
        drop(session);
        assert_eq!(Arc::strong_count(&node), 1, "the node is still in use");
        drop(node);
        Home::at(dir)
    }

    pub(super) fn call<C: Call>(&mut self, call: C) -> Result<C::Reply, Failure> {
        self.session.call(call, &mut |_, _, _| {})
    }

    /// The error of a call that fails.
    pub(super) fn failure(&mut self, call: impl Call) -> Failure {
        let Err(failure) = self.call(call) else { panic!("it is not refused") };
        failure
    }

    /// Sends a call with statements. A refusal by their page becomes a failure, as in a client.
    pub(super) fn call_with_statements(
        &mut self,
        call: impl Call<Reply = Result<(), Box<SubmitError>>>,
    ) -> Result<(), Failure> {
        self.call(call)?.map_err(|error| error.to_failure(&DisplayNames::unnamed()))
    }

    /// Admits a page as a client does.
    pub(super) fn admit(&mut self, raw: RawPage, said: Vec<Rdata>) -> Result<PageSummary, Failure> {
        let genesis = Some(Rdata(raw.genesis.into()));
        let entries = raw.entries.into_iter().map(Rdata).collect();
        // An envelope begins with its length and its kind (P1).
        let kind = |bytes: &Rdata| bytes.0[1];
        let said = said.into_iter().map(|bytes| (kind(&bytes), bytes)).collect();
        self.call(calls::StagePage { genesis, entries, said })?;
        Ok(self.call(calls::ImportStagedPage)?.page)
    }

    pub(super) fn draft(&mut self, page: &str, by: &SecretKey, owners: &[Owner]) -> Draft {
        let (author, owners) = (by.public().raw(), owners.to_vec());
        self.call(calls::PrepareDraft { page: page.to_owned(), author, owners, slots: 1 }).unwrap()
    }

    /// A signed change of one entry, not submitted yet. `page` is a name or an id, as in a command.
    pub(super) fn change(
        &mut self,
        page: &str,
        by: &SecretKey,
        at: &str,
        lines: &[&str],
    ) -> Statement {
        let page_name = self.draft(page, by, &[]).name.to_string();
        let owner = owner(at, &page_name);
        let draft = self.draft(page, by, std::slice::from_ref(&owner));
        let sets = sets(at, &page_name, lines).into_vec();
        let change = Change::SetEntry(SetEntry { owner, parent: draft.entries[0].0, sets });
        let (author, slot, base) = (by.public().raw(), draft.slots[0], draft.seal);
        let operation = Operation { author, slot, base, change };
        Statement::sign(&draft.page, Body::Operation(operation), by).unwrap()
    }

    /// A signed ballot on one operation, not submitted yet.
    pub(super) fn ballot(
        &mut self,
        page: &str,
        by: &SecretKey,
        on: Id,
        choice: Choice,
    ) -> Statement {
        let draft = self.draft(page, by, &[]);
        let (voter, sequence) = (by.public().raw(), draft.sequence);
        let ballot = Ballot { voter, sequence, rows: vec![(on, choice)], reason: String::new() };
        Statement::sign(&draft.page, Body::Ballot(ballot), by).unwrap()
    }

    /// A signed presence that names a node, not submitted yet.
    pub(super) fn presence(&mut self, page: &str, by: &SecretKey, node: &PublicKey) -> Statement {
        let draft = self.draft(page, by, &[]);
        let present = draft.presence.unwrap();
        let node = vec![node.raw()];
        let presence = Presence { sequence: draft.presence_sequence, node, ..present };
        Statement::sign(&draft.page, Body::Presence(presence), by).unwrap()
    }

    pub(super) fn submit(&mut self, statements: &[&Statement]) -> Result<(), Failure> {
        let statements = statements.iter().map(|said| Rdata(said.bytes().into())).collect();
        self.call_with_statements(calls::SubmitStatements { statements })
    }

    /// Proposes a change, its author's approval beside it.
    pub(super) fn propose(&mut self, page: &str, by: &SecretKey, at: &str, lines: &[&str]) -> Id {
        let change = self.change(page, by, at, lines);
        let approval = self.ballot(page, by, change.id(), Choice::Approve);
        self.submit(&[&change, &approval]).unwrap();
        change.id()
    }

    pub(super) fn vote(&mut self, page: &str, by: &SecretKey, on: Id, choice: Choice) {
        let ballot = self.ballot(page, by, on, choice);
        self.submit(&[&ballot]).unwrap();
    }

    /// The operation as a client sees it.
    pub(super) fn operation(&mut self, page: &str, id: Id) -> Proposal {
        let find = calls::FindProposal { page: page.to_owned(), prefix: id.to_string() };
        self.call(find).unwrap().proposals.remove(0)
    }

    pub(super) fn explain(&mut self, at: &str) -> NameExplanation {
        self.call(calls::ExplainName { name: name(at) }).unwrap()
    }

    /// The sentences that explain the answer for a name.
    pub(super) fn reasons(&mut self, at: &str) -> Vec<String> {
        self.explain(at).sentences(&DisplayNames::unnamed())
    }

    pub(super) fn status(&mut self) -> NodeStatus {
        self.call(calls::ReadStatus).unwrap()
    }

    /// The first line of the status.
    pub(super) fn health(&mut self) -> String {
        summarize_health(&self.status().problems)
    }

    /// The problems of these areas, as the status words them.
    pub(super) fn problems(&mut self, areas: &[ProblemArea]) -> Vec<String> {
        to_strings(problems_in_areas(&self.status().problems, areas))
    }

    /// The whole history of a page, newest first.
    pub(super) fn history(&mut self, page: &Id) -> Vec<HistoryRow> {
        let query = HistoryQuery { count: usize::MAX, ..HistoryQuery::default() };
        let part = self.call(calls::ReadHistory { page: page.to_string(), query }).unwrap();
        assert!(part.next.is_none(), "it fits into one part");
        part.rows
    }

    pub(super) fn verify(
        &mut self,
        page: impl ToString,
        full: bool,
    ) -> Result<VerifyReport, Failure> {
        self.call(calls::VerifyPage { page: page.to_string(), full })
    }

    pub(super) fn report(&mut self, page: impl ToString) -> PageReport {
        self.call(calls::ReadPage { page: page.to_string() }).unwrap()
    }

    pub(super) fn page(&mut self, selector: &str) -> PageSummary {
        self.report(selector).summary
    }

    /// The answer to a question for addresses: the response code, then `ttl address` for each.
    pub(super) fn resolve(&self, at: &str) -> Vec<String> {
        let labels = parse_labels(at.trim_end_matches('.')).unwrap();
        let header = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        let query = [&header[..], &labels, &[0], &[0, 1, 0, 1]].concat();
        let view = self.node.view().load();
        let response = respond(&view, &query, Transport::Udp).unwrap();
        let message = hickory_proto::op::Message::from_vec(&response).unwrap();
        let code = format!("{:?}", message.metadata.response_code);
        let rows = message.answers.iter().map(|row| format!("{} {}", row.ttl, row.data));
        std::iter::once(code).chain(rows).collect()
    }

    /// A page as a bundle file, and the number of parts in which it came.
    pub(super) fn bundle(&mut self, page: &str) -> (Vec<u8>, usize) {
        let mut records = Vec::new();
        let mut from = Some(0);
        let mut parts = 0;
        while let Some(next) = from {
            let (more, next) =
                self.call(calls::ExportBundle { page: page.to_owned(), from: next }).unwrap();
            records.extend(more);
            parts += 1;
            from = next;
        }
        let records = records.iter().map(|(kind, bytes)| (*kind, &*bytes.0));
        (bundle::write(records).unwrap(), parts)
    }

    /// Imports a bundle file as `djdns page carry` does.
    pub(super) fn carry(&mut self, file: &[u8]) -> Result<ImportReport, Failure> {
        let (mut genesis, mut entries, mut said) = (None, Vec::new(), Vec::new());
        for (kind, bytes) in bundle::read(file).unwrap() {
            match kind {
                bundle::ENTRIES => match bundle::read_entries(bytes) {
                    Ok(more) => entries.extend(more),
                    Err(refusal) => return Err(Failure::refused(format!("refused: {refusal}"))),
                },
                kind if kind == Kind::Genesis as u8 => genesis = Some(Rdata(bytes.into())),
                kind => said.push((kind, Rdata(bytes.into()))),
            }
        }
        // A second genesis instead of a first one would keep the entries that were staged before.
        let genesis = Some(genesis.unwrap_or(Rdata(Box::new([]))));
        self.call(calls::StagePage { genesis, entries, said })?;
        self.call(calls::ImportStagedPage)
    }

    pub(super) fn choose(&mut self, page: &str, seal: Id) -> ForkChoiceReport {
        let seal = seal.to_string()[..10].to_owned();
        self.call(calls::ChooseSeal { page: page.to_owned(), seal }).unwrap()
    }

    pub(super) fn forget(&mut self, page: &str) -> ForgetReport {
        self.call(calls::ForgetPage { page: page.to_owned(), untrust: false }).unwrap()
    }

    pub(super) fn pages(&mut self) -> Vec<PageSummary> {
        self.call(calls::ListPages).unwrap()
    }

    /// A file of the data directory.
    pub(super) fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// A page's log.
    pub(super) fn log(&self, page: &Id) -> PathBuf {
        self.file("pages").join(page.to_string()).join("log")
    }

    /// A page's ratified contents, and the number of parts in which they came.
    pub(super) fn contents(&mut self, page: &str) -> (Vec<(Owner, RecordSets)>, usize) {
        let mut all: Vec<(Owner, RecordSets)> = Vec::new();
        for parts in 1.. {
            let after = all.last().map(|(owner, _)| owner.clone());
            let read = calls::ReadContents { page: page.to_owned(), height: None, after };
            let (part, more) = self.call(read).unwrap();
            all.extend(part.entries.into_iter().map(|(owner, sets)| {
                let sets = RecordSets::admit(sets, &owner, &part.name).unwrap();
                (owner, sets)
            }));
            if !more {
                return (all, parts);
            }
        }
        unreachable!("the parts end")
    }
}
