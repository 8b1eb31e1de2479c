//! Finishes an admission without a command of its own: names this machine as the newcomer's node (G6).
//!
//! The daemon has no identity key. So a waiting `join`, the watcher, the console, the next command, or `join --finish` signs, which
//! the daemon starts. Only the machine
//! that made the request or the acceptance does that, and only while it is in sync, because two machines of one key must not
//! both take the seat (S2).
//!
//! To let another machine sign, a newcomer joins with `--quiet` or `--json`, and runs `djdns host PAGE --node KEY` before
//! her admission finishes. Afterwards that command is
//! refused until the next seal.
//!
//! Commands with `--json` or `--quiet` finish no admission. The newcomer also has to run `djdns host` in these cases:
//!
//! - Her key has a passphrase. Her next vote or proposal finishes the admission too, because she enters the passphrase for it.
//! - She asked to join on another machine, and has restored that machine's backup here.
//! - She ran `djdns page accept` before djdns had ever run on this machine.
//! - A founder listed her key in `djdns page create`, so she has never agreed to join. `djdns join` on a terminal works too.

use std::collections::BTreeSet;

use djdns_api::{
    control::calls,
    news::{ClubNews, NewsKind, NewsSection},
    text::display_domain,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
};
use djdns_governance::reason::Reason;
use djdns_os::clock;
use djdns_page::name::Name;

use super::{newcomer::POLL_INTERVAL, reminders::UnfinishedAdmission};
use crate::{
    Client, FoundingState, HostOptions, PresenceUpdate, Result,
    keys::{ring::Keyring, standing::is_in_sync},
    presence::HostingCause,
};

/// Checks for the end of the founding after the last friend is admitted. The founder proposes it a moment later (choice: 5 s).
const HANDOVER_POLLS: u32 = 10;

/// Checks for the sync with connected peers, which may still be taking the seal of the admission (choice: 3 s).
const SYNC_POLLS: u32 = 6;

/// The result of [`Client::finish_admissions`].
#[derive(Default)]
pub struct FinishedAdmissions {
    /// The pages that this machine now seals for the user.
    pub finished: Vec<Name>,
    /// The pages in which the user's seat is now lent, as she chose when joining.
    pub lent: Vec<Name>,
    /// The pages for which the user has to act, usually because her key has a passphrase.
    pub left: Vec<Name>,
}

impl Client {
    /// Finishes each admission whose key has no passphrase. Sends no request unless the user waits for an admission.
    pub fn finish_admissions(&mut self) -> FinishedAdmissions {
        let mut result = FinishedAdmissions::default();

        for (admission, is_due) in self.list_finishable_admissions() {
            let stored =
                Keyring::open(self).and_then(|ring| ring.find_by_public_key(&admission.key));
            let Ok(Some(stored)) = stored else { continue };

            let secret = stored.file.secret().filter(|_| is_due);
            let outcome = secret.map(|key| self.finish_admission(admission.page, &key, None));
            let pages = match outcome {
                Some(Ok(update)) if update.seat_lent_to.is_some() => &mut result.lent,
                Some(Ok(_)) => &mut result.finished,
                Some(Err(error)) => {
                    tracing::debug!(%error, "the admission is not finished");
                    &mut result.left
                }
                None => &mut result.left,
            };
            if !pages.contains(&admission.name) {
                pages.push(admission.name);
            }
        }

        result
    }

    /// The unfinished admissions, each with whether this machine may finish it unasked.
    fn list_finishable_admissions(&mut self) -> Vec<(UnfinishedAdmission, bool)> {
        let found = self.unfinished_admissions().unwrap_or_default();
        if found.is_empty() {
            return Vec::new();
        }

        let mut synced: BTreeSet<Id> = found
            .iter()
            .filter(|admission| admission.is_from_here)
            .map(|admission| admission.page)
            .collect();
        synced.retain(|page| self.wait_for_sync(*page));

        // The sync may have brought the presence of another machine.
        let admissions = self.unfinished_admissions().unwrap_or_default();
        let checked = admissions.into_iter().map(|admission| {
            let is_due = admission.is_from_here && synced.contains(&admission.page);
            (admission, is_due)
        });
        checked.collect()
    }

    /// Whether this machine has the newest statements of a page. Waits only while a peer is connected.
    pub(crate) fn wait_for_sync(&mut self, page: Id) -> bool {
        for _ in 0..SYNC_POLLS {
            let Ok(info) = self.page_info(&page.to_string()) else { return false };
            let others = info.summary.alongside.as_ref();
            if info.own_power >= info.quorum || others.is_some_and(is_in_sync) {
                return true;
            }
            if others.is_none_or(|others| others.peers <= others.silent + others.elsewhere) {
                return false;
            }
            clock::pause(POLL_INTERVAL);
        }
        false
    }

    /// Finishes what has waited for the passphrase of a key, which the user has just entered for another purpose.
    pub(crate) fn finish_admissions_with_key(&mut self, key: &SecretKey) {
        let stored = Keyring::open(self).and_then(|ring| ring.find_by_public_key(&key.public()));
        if !matches!(stored, Ok(Some(stored)) if stored.file.is_encrypted()) {
            return;
        }

        let mut finished = self.finish_replacements_with(Some(key)).unwrap_or_default();
        for (admission, is_due) in self.list_finishable_admissions() {
            if is_due
                && admission.key == key.public()
                && let Ok(update) = self.finish_admission(admission.page, key, None)
                && update.seat_lent_to.is_none()
            {
                finished.push(admission.name);
            }
        }

        for name in finished {
            self.show_note(format!(
                "this machine now makes changes of {} final for you",
                display_domain(&name)
            ));
        }
    }

    /// Signs a newcomer's first presence. Every admission that finishes by itself ends here.
    ///
    /// Without `name`, the newcomer has the name of her request, or else the name of her key.
    pub(crate) fn finish_admission(
        &mut self,
        page: Id,
        key: &SecretKey,
        name: Option<String>,
    ) -> Result<PresenceUpdate> {
        let page = page.to_string();
        self.wait_for_handover(&page)?;

        let options = HostOptions { name, ..HostOptions::default() };
        let (update, _) =
            self.set_sealing_node(&page, &options, None, key, HostingCause::Admission)?;
        Ok(update)
    }

    /// Lets the founder propose the end of a full founding, so that the last friend can approve it (G14).
    fn wait_for_handover(&mut self, page: &str) -> Result<()> {
        for _ in 0..HANDOVER_POLLS {
            let is_founding = self.page_info(page)?.find_founder().is_some();
            if !is_founding || self.founding_state(page)? != (FoundingState::Open { places: 0 }) {
                break;
            }
            clock::pause(POLL_INTERVAL);
        }
        Ok(())
    }

    /// Approves the rest of the batch that has admitted this key, if the earlier members' votes no longer suffice for it (G4).
    pub(crate) fn approve_fellow_newcomers(&mut self, page: &str, key: &SecretKey) -> Result<()> {
        let Some(batch) =
            self.call(calls::FindBatchToApprove { page: page.to_owned(), newcomer: key.public() })?
        else {
            return Ok(());
        };

        self.approve_by_ids(page, &[batch], &Reason::default(), key)?;
        self.show_note(format!(
            "you approved the other admissions of {}, which the members have accepted together with yours",
            batch.short()
        ));
        Ok(())
    }

    /// The recent admissions and removals of these keys. An admission that has just arrived is finished first, so that its
    /// notice asks for nothing.
    pub(crate) fn membership_news(&mut self, keys: &[PublicKey]) -> Result<Vec<ClubNews>> {
        let news = self.fetch_news(keys, &[NewsSection::Membership])?;

        let is_unfinished = news
            .iter()
            .flat_map(|club| &club.items)
            .any(|item| matches!(item.kind, NewsKind::Membership(event) if event.needs_machine()));
        if !is_unfinished {
            return Ok(news);
        }

        self.finish_admissions();
        let _ = self.finish_replacements_with(None);
        self.fetch_news(keys, &[NewsSection::Membership])
    }
}
