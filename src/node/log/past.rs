//! Restores a page as it was under an earlier seal, from its log.

use djdns_api::{error::page::PageError, failure::Failure, text::display_domain};
use djdns_base::{id::Kind, util::message::message};
use djdns_governance::{Governance, seal::SealRecord};
use djdns_page::Page;
use djdns_store::Cursor;

use super::replay::{Check, PageLog};
use crate::{Node, Progress};

impl Node {
    /// The page under its seal of this height, without open operations.
    ///
    /// # Errors
    /// [`Failure`] when there is no such seal yet, or its state is not stored here.
    pub fn page_at(
        &self,
        page: &Governance,
        height: u64,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        let name = page.page().name();
        let newest = page.page().height();
        if height > newest {
            return Err(Failure::not_found(format!(
                "{name} has not reached height {height} yet: its newest seal has height {newest}"
            )));
        }
        if height == newest {
            return Ok(Governance::new(page.page().clone()));
        }
        let unsound = |error: &dyn std::fmt::Display| {
            Failure::from(PageError::LogDamaged { name: name.clone(), cause: error.to_string() })
        };
        let read = self.read_from(&page.page().id(), Cursor::START);
        let (mut log, _) = read.map_err(|error| unsound(&error))?;
        log.truncate_after_height(height).map_err(|next| {
            Failure::not_found(message!(
                    "the state of {} at height {height} is not stored on this machine", display_domain(name);
                    "This machine fetched the page from a peer without its early history"
                ).step(format!("Instead, choose a height from {next} on, or use a node that has had the page for longer")).joined(". "))
        })?;
        let start = log.start(Check::Trusted, progress).map_err(|error| unsound(&error))?;
        let past = log.replay(start.page, Check::Trusted, progress);
        past.map(|past| Governance::new(past.page().clone())).map_err(|error| unsound(&error))
    }
}

impl PageLog {
    /// Drops everything after the seal of this height.
    ///
    /// # Errors
    /// The next height of which the log has the state, if it lacks this one.
    pub(crate) fn truncate_after_height(&mut self, height: u64) -> Result<(), u64> {
        let is_meant = |(kind, bytes): &(Kind, Vec<u8>)| {
            *kind == Kind::Seal
                && SealRecord::decode(bytes).is_ok_and(|record| record.seal.height == height)
        };
        if let Some(at) = self.said.iter().position(is_meant) {
            self.said.truncate(at + 1);
            self.jumps.retain(|jump| jump.at <= at);
            return Ok(());
        }
        if let Some(nth) = self.jumps.iter().position(|jump| jump.landing.height == height) {
            self.said.truncate(self.jumps[nth].at);
            self.jumps.truncate(nth + 1);
            return Ok(());
        }
        let next = self.jumps.iter().map(|jump| jump.landing.height).find(|next| *next > height);
        match next {
            Some(next) if height > 0 || Page::reopen(&self.raw).is_err() => Err(next),
            _ => {
                self.said.clear();
                self.jumps.clear();
                Ok(())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::id::Id;
    use djdns_page::bundle::SnapshotLanding;

    use super::*;
    use crate::log::snapshot::SnapshotRecord;

    #[test]
    fn a_log_ends_at_a_height_that_it_has() {
        let log = || {
            let jump = |height: u64| SnapshotRecord {
                at: 0,
                arrived: Default::default(),
                landing: SnapshotLanding {
                    height,
                    seal: Id::ZERO,
                    passage: Id::ZERO,
                    gone: Vec::new(),
                },
            };
            PageLog { jumps: vec![jump(3), jump(9)], ..PageLog::default() }
        };
        let check = |height: u64, expect: Result<usize, u64>| {
            let mut log = log();
            assert_eq!(
                log.truncate_after_height(height).map(|()| log.jumps.len()),
                expect,
                "{height}"
            );
        };
        check(0, Err(3));
        check(3, Ok(1));
        check(4, Err(9));
        check(9, Ok(2));
    }
}
