//! How each page is followed: live, periodically or not, and with which limits (N8).
//!
//! The settings are kept as a text, with one line for each page that differs from [`USUAL`]:
//!
//! ```text
//! <page id> every 3600 bytes 500000000 rate -
//! ```
//! [`djdns_sync`] applies them.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, OnceLock},
    time::Duration,
};

use djdns_api::{
    error::page::PageError, failure::Failure, limits::FOLLOW_POLICIES_MAX, page::WishChange,
    problem::StorageProblem, report::FollowReport,
};
use djdns_base::{
    id::Id,
    util::{
        message::{message, step},
        mutex::lock,
    },
};
use djdns_page::name::Name;
use djdns_store::{Store, StoreError, files};
use djdns_sync::{FollowPolicy, Pace};

use super::{Node, sentence};
use crate::limits::{FOLLOW_EVERY_MAX, FOLLOW_EVERY_MIN};

/// How a page is followed without settings of its own.
pub(crate) const USUAL: FollowPolicy =
    FollowPolicy { pace: Pace::Live, bytes_max: None, bytes_per_second_max: None };

/// The settings of all pages, kept on disk.
#[derive(Default)]
pub struct FollowPolicies {
    /// By page; [`USUAL`] where there is none.
    rows: Mutex<BTreeMap<Id, FollowPolicy>>,
    listener: OnceLock<FollowPolicyListener>,
}

/// Receives every change of a page's settings. It must not block.
type FollowPolicyListener = Box<dyn Fn(&Id, FollowPolicy) + Send + Sync>;

impl FollowPolicies {
    /// Reads the stored settings. If they are damaged, returns [`USUAL`] for every page and the
    /// problem.
    ///
    /// # Errors
    /// Disk errors.
    pub fn load(store: &Store) -> Result<(FollowPolicies, Option<StorageProblem>), StoreError> {
        let (rows, warning) = match parse_policies(&store.load(files::FOLLOW_POLICIES)) {
            Ok(rows) => (rows, None),
            Err(line) => {
                store.quarantine_file(files::FOLLOW_POLICIES)?;
                (BTreeMap::new(), Some(StorageProblem::FollowSettingsDamaged { line }))
            }
        };
        Ok((FollowPolicies { rows: Mutex::new(rows), listener: OnceLock::new() }, warning))
    }

    /// How a page is followed.
    pub fn for_page(&self, page: &Id) -> FollowPolicy {
        self.lock_rows().get(page).copied().unwrap_or(USUAL)
    }

    /// Every page with settings of its own.
    pub fn all(&self) -> Vec<(Id, FollowPolicy)> {
        self.lock_rows().iter().map(|(page, policy)| (*page, *policy)).collect()
    }

    /// Calls `listener` at every change from here on. Only the first call of this function counts.
    pub fn listen(&self, listener: impl Fn(&Id, FollowPolicy) + Send + Sync + 'static) {
        let _ = self.listener.set(Box::new(listener));
    }

    fn lock_rows(&self) -> MutexGuard<'_, BTreeMap<Id, FollowPolicy>> {
        lock(&self.rows)
    }

    /// Stores the settings of a page, and notifies the listener.
    pub fn set(&self, store: &Store, page: &Id, policy: FollowPolicy) -> Result<(), Failure> {
        let mut rows = self.lock_rows();
        let mut changed = rows.clone();
        match policy {
            USUAL => _ = changed.remove(page),
            policy => _ = changed.insert(*page, policy),
        }
        if changed.len() > FOLLOW_POLICIES_MAX {
            return Err(PageError::TooManyPolicies.into());
        }
        store.save(files::FOLLOW_POLICIES, &encode_policies(&changed)).map_err(sentence)?;
        *rows = changed;
        self.notify(page, policy);
        Ok(())
    }

    fn notify(&self, page: &Id, policy: FollowPolicy) {
        if let Some(listener) = self.listener.get() {
            listener(page, policy);
        }
    }
}

impl Node {
    /// Copies a page's settings to a page that has none. Returns whether anything changed.
    pub fn copy_follow_policy(&self, from: &Id, to: &Id) -> Result<bool, Failure> {
        let policy = self.follow_policies.for_page(from);
        if policy == USUAL || self.follow_policies.for_page(to) != USUAL {
            return Ok(false);
        }

        self.follow_policies.set(&self.store, to, policy).map(|()| true)
    }
}

/// Changes how a page is followed, or only reports it. A page that is not held yet is named by its
/// whole id.
///
/// # Errors
/// [`Failure`].
pub fn follow(node: &Node, selector: &str, change: &WishChange) -> Result<FollowReport, Failure> {
    let (id, name) = resolve_page_selector(node, selector)?;
    if let Some(Pace::Every(every)) = change.pace
        && !(FOLLOW_EVERY_MIN..=FOLLOW_EVERY_MAX).contains(&every)
    {
        return Err(Failure::refused(message!("the interval is {} s to {} days, not {} s", FOLLOW_EVERY_MIN.as_secs(), FOLLOW_EVERY_MAX.as_secs() / 86_400, every.as_secs()).step(step!("Use " ["--live"] " for immediate updates, or " ["--paused"] " for no updates"))));
    }
    let before = node.follow_policies.for_page(&id);
    let policy = apply_policy_change(before, change);
    if policy != before {
        node.follow_policies.set(&node.store, &id, policy)?;
        node.on_page_choice_changed(&id);
    }
    if policy.bytes_max != before.bytes_max {
        node.unmark_light_copy_as_too_large(&id)?;
    }
    if let Some(yes) = change.announce {
        // The DHT gets the announcement when the whole page has arrived.
        if yes && node.has_light_copy(&id) && node.light_choice(&id) != Some(false) {
            return Err(Failure::refused(
                message!("a light copy serves no peers, so it is never announced")
                    .step(step!("Add " {"--whole"} " to fetch and announce the whole page")),
            ));
        }
        if yes && node.page(&id).is_some_and(|page| page.page().is_demonstration()) {
            return Err(Failure::refused(
                "this is a demonstration page. Its keys are public, so it is never announced",
            ));
        }
        node.announce(&id, yes)?;
        node.follow_policies.notify(&id, policy);
    }
    Ok(FollowReport::new(name, id, policy, node.is_announced(&id)))
}

/// The page that `page follow` names, with its name if it is stored whole or as a light copy.
///
/// # Errors
/// [`Failure`] if the selector is neither a stored page nor a whole page id.
pub fn resolve_page_selector(node: &Node, selector: &str) -> Result<(Id, Option<Name>), Failure> {
    let failure = match node.select(&selector.to_owned()) {
        Ok(page) => return Ok((page.page().id(), Some(page.page().name().clone()))),
        Err(failure) => failure,
    };
    match node.select_light_copy(selector) {
        Some(copy) => Ok((copy.id(), Some(copy.name))),
        None => Ok((Id::from_hex(selector).ok_or(failure)?, None)),
    }
}

fn apply_policy_change(before: FollowPolicy, change: &WishChange) -> FollowPolicy {
    // Zero removes a limit.
    let limit = |before: Option<u64>, change: Option<u64>| match change {
        None => before,
        Some(0) => None,
        Some(limit) => Some(limit),
    };
    FollowPolicy {
        pace: change.pace.unwrap_or(before.pace),
        bytes_max: limit(before.bytes_max, change.bytes_max),
        bytes_per_second_max: limit(before.bytes_per_second_max, change.bytes_per_second_max),
    }
}

fn pace_to_text(pace: Pace) -> (&'static str, Option<u64>) {
    match pace {
        Pace::Live => ("live", None),
        Pace::Every(every) => ("every", Some(every.as_secs())),
        Pace::Paused => ("paused", None),
    }
}

fn encode_policies(rows: &BTreeMap<Id, FollowPolicy>) -> Vec<u8> {
    let number = |number: Option<u64>| number.map_or("-".to_owned(), |number| number.to_string());
    let line = |(page, policy): (&Id, &FollowPolicy)| {
        let (pace, every) = pace_to_text(policy.pace);
        let size = number(policy.bytes_max);
        let rate = number(policy.bytes_per_second_max);
        format!("{page} {pace} {} bytes {size} rate {rate}\n", number(every))
    };
    rows.iter().map(line).collect::<String>().into_bytes()
}

/// Reads the lines that [`encode_policies`] wrote.
///
/// # Errors
/// The number of the first invalid line.
fn parse_policies(bytes: &[u8]) -> Result<BTreeMap<Id, FollowPolicy>, usize> {
    let text = str::from_utf8(bytes).map_err(|_| 1usize)?;
    text.lines().enumerate().map(|(n, line)| parse_row(line).ok_or(n + 1)).collect()
}

fn parse_row(line: &str) -> Option<(Id, FollowPolicy)> {
    let words: Vec<&str> = line.split(' ').collect();
    let [page, pace, every, "bytes", size, "rate", rate] = words[..] else { return None };
    let number = |text: &str| match text {
        "-" => Some(None),
        digits => digits.parse::<u64>().ok().map(Some),
    };
    let pace = match (pace, number(every)?) {
        ("live", None) => Pace::Live,
        ("paused", None) => Pace::Paused,
        ("every", Some(seconds)) => Pace::Every(Duration::from_secs(seconds)),
        _ => return None,
    };
    let bytes_max = number(size)?;
    let bytes_per_second_max = number(rate)?;
    Some((Id::from_hex(page)?, FollowPolicy { pace, bytes_max, bytes_per_second_max }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// N8 accepts: live, periodic and paused following, with limits and without.
    /// N8 refuses: invalid lines.
    #[test]
    fn settings_are_read_back_and_a_bad_line_is_named() {
        let every = Pace::Every(Duration::from_secs(3600));
        let rows: BTreeMap<Id, FollowPolicy> = [
            ("a", FollowPolicy { pace: every, bytes_max: Some(500), bytes_per_second_max: None }),
            ("b", FollowPolicy { pace: Pace::Paused, ..USUAL }),
            ("c", FollowPolicy { bytes_per_second_max: Some(u64::MAX), ..USUAL }),
        ]
        .map(|(name, policy)| (Id::hash(&[name.as_bytes()]), policy))
        .into();
        assert_eq!(parse_policies(&encode_policies(&rows)), Ok(rows));
        assert_eq!(parse_policies(b""), Ok(BTreeMap::new()));
        let page = Id::ZERO;
        for line in [
            "nonsense".to_owned(),
            format!("{page} live 5 bytes - rate -"),
            format!("{page} every - bytes - rate -"),
            format!("{page} sometimes - bytes - rate -"),
            format!("{page} live - bytes x rate -"),
            format!("{page} live - bytes - rate - more"),
        ] {
            assert_eq!(
                parse_policies(format!("{page} live - bytes - rate -\n{line}").as_bytes()),
                Err(2)
            );
        }
    }

    #[test]
    fn a_change_leaves_what_it_does_not_name() {
        let before =
            FollowPolicy { pace: Pace::Paused, bytes_max: Some(5), bytes_per_second_max: Some(6) };
        let check = |change: WishChange, expect: FollowPolicy| {
            assert_eq!(apply_policy_change(before, &change), expect);
        };
        let none = WishChange::default;
        check(none(), before);
        check(
            WishChange { pace: Some(Pace::Live), ..none() },
            FollowPolicy { pace: Pace::Live, ..before },
        );
        check(
            WishChange { bytes_max: Some(0), ..none() },
            FollowPolicy { bytes_max: None, ..before },
        );
        check(
            WishChange { bytes_max: Some(9), ..none() },
            FollowPolicy { bytes_max: Some(9), ..before },
        );
    }
}
