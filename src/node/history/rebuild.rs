//! Builds a log in which collected seals replace the snapshots that had skipped them (N18).
//!
//! Every record passes the same checks as a peer's data, so the new log is what a node has that never took a snapshot.

use std::collections::{HashMap, HashSet};

use djdns_api::{report::history::Cause, trust::FalseSeal};
use djdns_base::id::{Id, Kind};
use djdns_governance::{
    Governance,
    chain::certificate_chain::CertificateChain,
    known_seal::KnownSeal,
    seal::SealRecord,
    sealing::SealRefusal,
    snapshot::{Trust, Window},
    statement::Statement,
};
use djdns_page::{bundle, trie::Trie};
use djdns_store::Record;
use djdns_sync::proofs::history::HistorySegment;

use crate::log::{
    append::PendingAppend,
    replay,
    replay::{Note, Start},
    rewrite::decode_seal_record,
    snapshot::PartialSnapshot,
};

pub(super) enum RebuildError {
    /// The page's signers are at fault, so no other source can help.
    FalseSeal(Box<FalseSeal>),
    Other(anyhow::Error),
}

impl<E: Into<anyhow::Error>> From<E> for RebuildError {
    fn from(error: E) -> RebuildError {
        RebuildError::Other(error.into())
    }
}

pub(super) struct LogRebuilder {
    /// The new log, and the page at its end.
    pub log: PendingAppend,
    /// The window of the last snapshot that stays.
    pub window: Option<Window>,
    /// The records of a snapshot whose end has not been read.
    pub parts: Vec<Record>,
    segments: Vec<HistorySegment>,
    /// The statements in the new log.
    written: HashMap<Id, Statement>,
    /// The statements that seals of the old log list.
    listed: HashSet<Id>,
}

impl LogRebuilder {
    pub(crate) fn new(
        Start { page, snapshot }: Start,
        segments: Vec<HistorySegment>,
    ) -> LogRebuilder {
        let proofs = snapshot.as_ref().map_or(&[][..], |snapshot| &snapshot.proofs);
        let ladder = CertificateChain::of_snapshot(page.page().genesis(), proofs, page.page());

        LogRebuilder {
            log: PendingAppend::new(page, ladder),
            window: snapshot.map(|snapshot| snapshot.window),
            parts: Vec::new(),
            segments,
            written: HashMap::new(),
            listed: HashSet::new(),
        }
    }

    /// Takes the next records of the old log.
    pub(crate) fn add_records(&mut self, records: Vec<Record>) -> Result<(), RebuildError> {
        for seal in records.iter().filter_map(decode_seal_record) {
            self.listed.extend(seal.contents.ids());
        }

        for record in records {
            match (record.kind, Kind::from_tag(record.kind)) {
                (bundle::LEAVES | bundle::PART | bundle::PASSAGE, _) => self.parts.push(record),
                (bundle::JUMP, _) => self.end_snapshot(record)?,
                (_, Some(Kind::Seal)) => self.add_seal(&SealRecord::decode(&record.bytes)?)?,
                (_, Some(kind)) if kind.is_said() => {
                    let statement = Statement::reopen(&record.bytes)?;
                    self.add_statement(&statement, self.listed.contains(&statement.id()));
                }
                _ => self.log.records.push(record),
            }
        }
        Ok(())
    }

    fn add_statement(&mut self, statement: &Statement, is_listed: bool) {
        let is_needed = is_listed && !self.written.contains_key(&statement.id());

        // A statement that only seemed open after a snapshot is left out.
        if self.log.add_statement(statement, is_needed).is_ok() || is_needed {
            self.written.insert(statement.id(), statement.clone());
        }
    }

    fn add_seal(&mut self, record: &SealRecord) -> Result<(), SealRefusal> {
        self.log.add_seal(record, &|id| self.written.get(id).cloned())
    }

    /// Replaces a snapshot by its segment, or keeps it.
    fn end_snapshot(&mut self, end: Record) -> Result<(), RebuildError> {
        let parts = std::mem::take(&mut self.parts);
        let mut download = PartialSnapshot::default();
        for part in &parts {
            match part.kind {
                bundle::LEAVES => download.take_leaves(&part.bytes)?,
                bundle::PART => download.take_part(&part.bytes)?,
                _ => download.take_passage(&part.bytes)?,
            }
        }
        let jump = download.finish(0, &end.bytes)?;

        let own: &Governance = &self.log.page;
        let before: &Trie = own.page().state();
        let snapshot = jump.snapshot(&own.page().genesis().encode(), before)?;

        // The first snapshot of a log may be the page's first state already.
        if let Some(top) =
            snapshot.proofs.last().filter(|proof| proof.seal.height > own.page().height())
        {
            let ends_here = |segment: &HistorySegment| {
                segment.seals.last().is_some_and(|last| last.seal == top.seal)
            };
            if let Some(position) = self.segments.iter().position(ends_here) {
                let segment = self.segments.swap_remove(position);
                return self.write_segment(&segment);
            }

            let (page, _) = own.jumped_by(&snapshot, Trust::Checked)?;
            self.log.certificates =
                self.log.certificates.jumped(own.page(), &snapshot.proofs, page.page())?;
            self.log.page = page;
            self.window = Some(snapshot.window);
        }

        self.log.records.extend(parts);
        self.log.records.push(end);
        Ok(())
    }

    /// Writes a segment in place of its snapshot. Its note tells `audit --check` which rows an earlier export lacks.
    fn write_segment(&mut self, segment: &HistorySegment) -> Result<(), RebuildError> {
        let last = self.log.records.iter().rfind(|record| record.kind == replay::NOTE);
        let note = last.and_then(|record| Note::read(&record.bytes));
        let note = note.filter(|note| note.cause() != Some(Cause::Fetched));

        self.log
            .records
            .extend(note.as_ref().map(|note| Note::new(note.time, Cause::Fetched).record()));
        self.replay_segment(segment)?;
        self.log.records.extend(note.map(|note| note.record()));
        Ok(())
    }

    /// Checks the certificates of a segment, and counts its votes.
    pub(crate) fn replay_segment(&mut self, segment: &HistorySegment) -> Result<(), RebuildError> {
        for record in &segment.seals {
            for statement in record.contents.ids().filter_map(|id| segment.statements.get(id)) {
                if !self.written.contains_key(&statement.id()) {
                    self.add_statement(statement, true);
                }
            }

            if let Err(refusal) = self.add_seal(record) {
                return Err(self.classify_seal_refusal(record, &refusal));
            }
        }
        Ok(())
    }

    fn classify_seal_refusal(&self, record: &SealRecord, refusal: &SealRefusal) -> RebuildError {
        // A seal's id does not cover its certificate, so the source may have changed the certificate.
        if let Err(invalid) = self.log.page.check_certificate(record) {
            return invalid.into();
        }

        RebuildError::FalseSeal(Box::new(FalseSeal {
            seal: KnownSeal::of(&record.seal),
            signers: self.log.page.with_seats(record).certificate.seats(),
            cause: refusal.to_string(),
        }))
    }
}
