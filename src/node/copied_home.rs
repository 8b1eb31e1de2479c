//! Notices that the data directory is a copy, and keeps the question whether the old machine is gone (S5).
//!
//! Both machines have one node key. Until the user has answered, the copy signs nothing on a page that this key could fork. Only the
//! answer that the old machine stays gives this node a new key.

pub(crate) mod origin;

use std::{
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use data_encoding::HEXLOWER;
use djdns_api::{
    copied_home::{CopiedHomeAnswer, CopiedHomeStage, CopyQuestion},
    failure::Failure,
    problem::{InternalProblem, Problem},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::{Governance, lent_seats::SingleNodeRisk};
use djdns_os::{file_system, platform::Platform};
use djdns_store::{backup::survey::stage_repair, files};
use zeroize::Zeroizing;

use self::origin::{DirectoryOrigin, KeyFile};
use super::{Node, NodeState, sealing::Sealer, sentence};

impl Node {
    /// Compares the file of the node key, which is at this path, with the last start. If the file has changed since, but not by a
    /// restore, `former_change` is the time of its last change before that start, since 1970.
    pub(super) fn detect_copied_directory(&self, path: &Path, former_change: Option<Duration>) {
        let stored =
            serde_json::from_slice::<DirectoryOrigin>(&self.store.load(files::ORIGIN)).ok();
        let (Some(key), Ok(metadata)) = (self.nameable_key(), path.metadata()) else {
            self.lock_state().origin = stored;
            return;
        };

        let created = metadata.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        let is_older =
            created.zip(former_change).is_some_and(|(created, change)| created <= change);
        let file = KeyFile {
            identity: (file_system::file_number(&metadata), created.unwrap_or_default().as_secs()),
            // The file of a lost or repaired key is new, though the directory is no copy.
            is_touched: former_change.is_some()
                && !self.store.is_file_lost(files::NODE_KEY)
                && !self.store.was_repaired(files::NODE_KEY),
            predates_last_start: Platform::CURRENT == Platform::Linux
                && created != Some(Duration::ZERO)
                && is_older,
        };
        let origin = DirectoryOrigin::at_start(stored.clone(), key.to_string(), file);

        if stored.as_ref() != Some(&origin)
            && let Ok(json) = serde_json::to_vec(&origin)
            && let Err(error) = self.store.save(files::ORIGIN, &json)
        {
            tracing::debug!("cannot save whether the data directory is a copy: {error}");
            if origin.stops_signing {
                self.store.save_later(files::ORIGIN, &json);
            }
        }
        self.lock_state().origin = Some(origin);
    }

    /// What this directory waits for, if it is a copy.
    pub fn copy_stage(&self) -> Option<CopiedHomeStage> {
        self.lock_state().origin.as_ref()?.stage
    }

    /// Differs for each copy of a directory, and stays the same while its question is open.
    pub fn copy_id(&self) -> Option<Id> {
        let (number, created) = self.lock_state().origin.as_ref()?.key_file;
        Some(Id::hash(&[&number.to_be_bytes(), &created.to_be_bytes()]))
    }

    /// The node that this directory was copied from, if the user has said that it stays in use.
    pub fn original_node(&self) -> Option<PublicKey> {
        PublicKey::parse(self.lock_state().origin.as_ref()?.original.as_ref()?).ok()
    }

    /// Whether this node signs nothing on a page, because it is a copy that could fork it.
    pub fn is_stopped_as_copy(&self, state: &NodeState, page: &Governance) -> bool {
        self.stopping_stage(state, page).is_some()
    }

    /// The question that keeps this node from signing a page.
    pub(crate) fn copy_problem(&self, state: &NodeState, page: &Governance) -> Option<Problem> {
        let stage = self.stopping_stage(state, page)?;
        let stopped_pages = vec![page.page().name().clone()];
        Some(InternalProblem::CopiedHome(CopyQuestion { stage, stopped_pages }).into())
    }

    fn stopping_stage(&self, state: &NodeState, page: &Governance) -> Option<CopiedHomeStage> {
        let origin = state.origin.as_ref().filter(|origin| origin.stops_signing)?;
        if page.page().is_demonstration() {
            return None;
        }

        let power: u64 = page.seating().of_node(&self.key()).map(|(_, bench)| bench.power).sum();
        let total = page.page().roster().total();
        let risk = SingleNodeRisk::for_power(power, page.seal_quorum(), total);
        origin.stopping_stage(&page.page().id(), risk)
    }

    /// Lets a copy sign one page before the question is answered. Returns whether it was stopped there.
    ///
    /// # Errors
    /// If the user has said that the old machine stays in use, or the disk fails.
    pub(crate) fn confirm_page_of_copy(
        &self,
        state: &mut NodeState,
        page: &Governance,
    ) -> Result<bool, Failure> {
        let (Some(problem), Some(mut origin)) =
            (self.copy_problem(state, page), state.origin.clone())
        else {
            return Ok(false);
        };
        if origin.stage != Some(CopiedHomeStage::Unanswered) {
            return Err(problem.into());
        }

        origin.confirmed.push(page.page().id().to_string());
        self.save_origin(state, origin)?;
        Ok(true)
    }

    /// Takes the user's answer, and returns the next stage.
    ///
    /// # Errors
    /// If there is no such question, or the disk fails.
    pub fn apply_copy_answer(
        &self,
        answer: CopiedHomeAnswer,
    ) -> Result<Option<CopiedHomeStage>, Failure> {
        use CopiedHomeStage::*;

        let mut state = self.lock_state();
        let origin = state.origin.clone().and_then(|origin| Some((origin.stage?, origin)));
        let Some((stage, mut origin)) = origin else {
            return Err(Failure::refused(
                "there is no open question about an old machine, so nothing was changed",
            ));
        };

        let next = match (answer, stage) {
            (CopiedHomeAnswer::OldMachineGone, Unanswered)
            | (CopiedHomeAnswer::Listed, Unlisted) => None,
            (CopiedHomeAnswer::OldMachineGone, _) => {
                return Err(Failure::refused(message!("you have already answered that the old machine stays in use").step("Finish that first. If the old machine is gone since, remove it from your machines as lost")));
            }
            (CopiedHomeAnswer::OldMachineStays, Unanswered | AwaitsRestart) => {
                origin.original = Some(origin.node.clone());
                Some(AwaitsRestart)
            }
            (_, stage) => Some(stage),
        };
        origin.stage = next;
        // The old machine keeps the key, so this node must not use it until its restart.
        origin.stops_signing = match next {
            Some(Unanswered) => origin.stops_signing,
            next => next == Some(AwaitsRestart),
        };
        if next != Some(Unanswered) {
            origin.confirmed.clear();
        }
        self.save_origin(&mut state, origin)?;

        // The answer is stored first, so that a new key is never taken without it.
        if next == Some(AwaitsRestart) {
            let seed = Zeroizing::new(self.random());
            let digits = Zeroizing::new(HEXLOWER.encode(&*seed) + "\n");
            stage_repair(&self.data_dir, files::NODE_KEY, digits.as_bytes()).map_err(sentence)?;
        }
        Ok(next)
    }

    /// Stores a new state, and goes on with the pages that it no longer stops.
    fn save_origin(&self, state: &mut NodeState, origin: DirectoryOrigin) -> Result<(), Failure> {
        let json = serde_json::to_vec(&origin).map_err(Failure::refused)?;
        self.store.save(files::ORIGIN, &json).map_err(sentence)?;

        let stopped = state.stored_pages().filter(|(_, page)| self.is_stopped_as_copy(state, page));
        let stopped: Vec<Id> = stopped.map(|(id, _)| *id).collect();
        state.origin = Some(origin);

        let now = self.timestamp();
        for id in stopped {
            state.entry_or_default(&id).sealing.schedule_seal(Some(now));
            Sealer::new(self, state, id).seal_if_due(now);
            self.notify_change(&id);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{CopiedHomeStage::*, *};
    use crate::testing::{BEGIN, at, home, host};

    const FIRST: KeyFile =
        KeyFile { identity: (1, 100), is_touched: false, predates_last_start: false };
    const COPIED: KeyFile = KeyFile { identity: (2, 200), is_touched: true, ..FIRST };
    const RESTARTED: KeyFile = KeyFile { is_touched: false, ..COPIED };

    fn start(stored: &DirectoryOrigin, node: &str, file: KeyFile) -> DirectoryOrigin {
        DirectoryOrigin::at_start(Some(stored.clone()), node.to_owned(), file)
    }

    fn first(file: KeyFile) -> DirectoryOrigin {
        DirectoryOrigin::at_start(None, "old".to_owned(), file)
    }

    fn stops(origin: &DirectoryOrigin, risk: SingleNodeRisk) -> bool {
        origin.stopping_stage(&Id::ZERO, Some(risk)).is_some()
    }

    #[test]
    fn only_a_copy_of_the_same_key_is_asked_about() {
        let known = first(FIRST);
        let stage = |node, file| start(&known, node, file).stage;
        assert_eq!(known.stage, None);

        assert_eq!(stage("old", COPIED), Some(Unanswered));
        assert_eq!(stage("old", KeyFile { is_touched: true, ..FIRST }), None, "a new owner");
        assert_eq!(stage("old", RESTARTED), None, "FAT numbers files at each mount");
        assert_eq!(stage("new", COPIED), None, "a new key");
        assert_eq!(first(COPIED).stage, Some(Unanswered), "a copy from an older version");
    }

    #[test]
    fn a_container_that_restarts_is_no_copy() {
        let stage = |file| start(&first(FIRST), "old", file).stage;
        let remounted = KeyFile { identity: (2, 100), is_touched: true, predates_last_start: true };
        assert_eq!(stage(remounted), None);
        assert_eq!(first(remounted).stage, None, "an older version has stored no identity");

        let in_same_second = KeyFile { predates_last_start: false, ..remounted };
        assert_eq!(stage(in_same_second), Some(Unanswered));
        let by_slow_clock = KeyFile { identity: (2, 50), ..remounted };
        assert_eq!(stage(by_slow_clock), Some(Unanswered));
    }

    #[test]
    fn the_question_lasts_as_long_as_the_key() {
        let copy = start(&first(FIRST), "old", COPIED);
        assert_eq!(start(&copy, "old", RESTARTED), copy);
        assert_eq!(start(&copy, "new", COPIED).stage, None);

        let answered = DirectoryOrigin { stage: Some(AwaitsRestart), ..copy };
        assert_eq!(start(&answered, "old", RESTARTED).stage, Some(AwaitsRestart));
        let renewed = start(&answered, "new", COPIED);
        assert_eq!(renewed.stage, Some(Unlisted));
        assert!(!stops(&renewed, SingleNodeRisk::SealAlone));
    }

    #[test]
    fn only_a_copy_that_can_fork_is_stopped() {
        let copy = start(&first(FIRST), "old", COPIED);
        assert!(stops(&copy, SingleNodeRisk::SealAlone) && stops(&copy, SingleNodeRisk::Fork));
        assert!(!stops(&copy, SingleNodeRisk::Stall));

        let confirmed = DirectoryOrigin { confirmed: vec![Id::ZERO.to_string()], ..copy };
        assert!(!stops(&start(&confirmed, "old", RESTARTED), SingleNodeRisk::Fork));
        let copied_again = KeyFile { identity: (3, 300), ..COPIED };
        assert!(stops(&start(&confirmed, "old", copied_again), SingleNodeRisk::Fork));
    }

    #[test]
    fn a_question_of_0_10_stops_nothing() {
        let json = r#"{"node":"old","key_file":[2,200],"stage":"Unanswered","original":null}"#;
        let updated = start(&serde_json::from_str(json).unwrap(), "old", RESTARTED);
        assert_eq!(updated.stage, Some(Unanswered));
        assert!(!stops(&updated, SingleNodeRisk::SealAlone));
    }

    /// S5 accepts: a seal by a copy whose user has answered, or has confirmed the page.
    /// S5 refuses: a seal or an attestation by a copy with 2q - T before that.
    #[test]
    fn a_copy_signs_only_after_the_answer() {
        for is_confirmed in [false, true] {
            let (node, id, clock) = home();
            let page = || node.page(&id).unwrap();
            node.lock_state().origin = Some(first(COPIED));
            host(&node, &id, &node.key());
            at(&node, &clock, BEGIN + 600);
            assert_eq!(page().page().height(), 0);
            assert_eq!(node.liveness(&page()).last_signed(&node.key()), None);
            assert!(node.held()[0].1.contains("Is the old machine gone?"));

            if is_confirmed {
                assert!(node.confirm_not_behind(&page()).unwrap());
            } else {
                node.apply_copy_answer(CopiedHomeAnswer::OldMachineGone).unwrap();
            }
            assert_eq!(page().page().height(), 1);
            assert_eq!(node.copy_stage(), is_confirmed.then_some(Unanswered));
        }
    }
}
