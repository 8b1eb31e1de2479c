//! Decides who answers a name: a local name, a block, a page, or other servers.
//!
//! [`LocalPolicy::decide`] is the only place where that is decided. It goes from the name up to its top-level domain, so the
//! most specific of the user's choices wins. At one domain the order is:
//!
//! 1. the name's records, or a wildcard or DNAME for the names below the domain;
//! 2. an exception;
//! 3. a block, which is also an entry with the address 0.0.0.0 or `::`;
//! 4. a forwarding rule.
//!
//! The lists count only if the user has chosen nothing. In a page nothing counts but an exact name that is written as records.

mod builder;
mod names;
#[cfg(test)]
mod tests;

use std::{net::IpAddr, ops::ControlFlow, sync::Arc};

pub use builder::{LocalNamesBuilder, Precedence};
use djdns_diagnostics::local_entry::{DecisionStep, StepCause, StepOutcome};
use djdns_page::{name::Name, record::RecordType};
pub use names::LocalNames;
pub(crate) use names::{Entry, is_loopback_record};

use crate::{
    block::{BlockTable, ListMatch},
    query_name::QueryName,
};

/// The text of the extended error for a blocked name. It names no list, because any client may ask.
pub const BLOCKED_TEXT: &str = "blocked by this resolver";

/// Who asks for a name, as far as the answer depends on it. The default is the daemon itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Asker {
    /// A loopback address would lead it to itself.
    pub(crate) is_other_machine: bool,
    /// Otherwise it gets the pages' own records, as a secondary or the public does.
    pub(crate) gets_local_page_names: bool,
    pub(crate) heeds_lists: bool,
}

impl Asker {
    /// A program on this machine.
    pub const THIS_MACHINE: Asker =
        Asker { is_other_machine: false, gets_local_page_names: true, heeds_lists: true };

    /// A DNS client. Another machine that wants no recursion asks a public nameserver, and not the home's resolver.
    pub(crate) fn of_client(address: IpAddr, wants_recursion: bool, is_signed: bool) -> Asker {
        let is_other_machine = !address.to_canonical().is_loopback();
        let is_at_home = !is_signed && (wants_recursion || !is_other_machine);
        Asker { is_other_machine, gets_local_page_names: is_at_home, heeds_lists: true }
    }
}

/// Whether a page would answer a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    InPage,
    Outside,
}

/// Who answers a name.
#[derive(Clone, Copy)]
pub(crate) enum Verdict<'v> {
    /// A local name, for the types that it decides.
    Local(Entry<'v>),
    /// Nobody: the name is blocked. An entry has the addresses to answer with.
    Blocked(Option<Entry<'v>>),
    /// Its page or other servers, and no list blocks the names behind its aliases.
    Passed,
    /// Its page or other servers. Nothing of this machine covers it.
    Untouched,
}

impl Verdict<'_> {
    /// Whether it is a local name without an address that lacks this type. A block or a wildcard above it then still counts.
    fn leaves_open(self, qtype: RecordType) -> bool {
        matches!(self, Verdict::Local(entry) if !entry.has_address() && !entry.decides(qtype))
    }
}

/// Something that covers a name. A number is the label at which its domain begins.
#[derive(Clone, Copy)]
enum Match<'v> {
    Entry(Entry<'v>),
    Exception(usize),
    Block(usize),
    Rule(usize),
    NeededHost,
    List(ListMatch),
}

/// All that this machine's user has chosen about names, and her lists. Cheap to clone.
#[derive(Clone, Default)]
pub struct LocalPolicy {
    names: Arc<LocalNames>,
    lists: Arc<BlockTable>,
    /// A copy from `names`, which the fast path reads for each query.
    has_page_names: bool,
    is_paused: bool,
    /// Whether the names of the hosts file are still missing from `names`.
    awaits_hosts: bool,
    /// Grows with each change, which ends the responses that workers have stored.
    version: u64,
}

impl LocalPolicy {
    /// Replaces the local names and the user's other choices.
    pub fn set_names(&mut self, names: Arc<LocalNames>) {
        self.has_page_names = names.has_page_names();
        self.names = names;
        self.awaits_hosts = false;
        self.version += 1;
    }

    /// Holds back names outside the pages until [`LocalPolicy::set_names`], because the hosts file may have them.
    pub fn await_hosts_file(&mut self) {
        self.awaits_hosts = true;
    }

    /// Replaces the blocklists.
    pub fn set_lists(&mut self, lists: Arc<BlockTable>) {
        self.lists = lists;
        self.version += 1;
    }

    /// Suspends all blocks, or ends that.
    pub fn set_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
        self.version += 1;
    }

    pub fn names(&self) -> &LocalNames {
        &self.names
    }

    pub(crate) fn is_hosts_file_pending(&self) -> bool {
        self.awaits_hosts
    }

    pub(crate) fn version(&self) -> u64 {
        self.version
    }

    /// Whether a local name takes the place of a page's name for some askers.
    #[inline]
    pub(crate) fn may_replace_page_name(&self, name: &QueryName) -> bool {
        self.has_page_names && self.names.wins_over_pages(name)
    }

    /// Decides who answers a name and a type.
    pub(crate) fn decide(
        &self,
        name: &QueryName,
        qtype: RecordType,
        place: Place,
        mut asker: Asker,
    ) -> Verdict<'_> {
        if place == Place::InPage && !self.may_replace_page_name(name) {
            return Verdict::Untouched;
        }

        let mut otherwise = Verdict::Untouched;
        let decided =
            self.visit_matches(name, asker, &mut |found| match self.apply(found, place, asker) {
                Ok(verdict) if verdict.leaves_open(qtype) => {
                    (otherwise, asker.heeds_lists) = (verdict, false);
                    ControlFlow::Continue(())
                }
                Ok(Verdict::Passed) if matches!(otherwise, Verdict::Local(_)) => {
                    ControlFlow::Break(otherwise)
                }
                Ok(verdict) => ControlFlow::Break(verdict),
                Err(_) => ControlFlow::Continue(()),
            });
        decided.break_value().unwrap_or(otherwise)
    }

    /// The steps by which the name's address is decided for a program on this machine, and what they overrule.
    pub fn explain(&self, name: &QueryName, place: Place) -> Vec<DecisionStep> {
        let mut steps = Vec::new();
        let mut asker = Asker::THIS_MACHINE;
        let mut is_decided = false;
        let _ = self.visit_matches(name, asker, &mut |found| {
            let outcome = match self.apply(found, place, asker) {
                _ if is_decided => StepOutcome::Overruled,
                Ok(verdict) => {
                    (is_decided, asker.heeds_lists) = (!verdict.leaves_open(RecordType::A), false);
                    StepOutcome::Decides
                }
                Err(skipped) => skipped,
            };
            steps.push(DecisionStep { cause: self.describe(found, name), outcome });
            ControlFlow::Continue(())
        });
        steps
    }

    /// Visits all that covers a name, in the order of precedence.
    fn visit_matches<'v>(
        &'v self,
        name: &QueryName,
        asker: Asker,
        visit: &mut dyn FnMut(Match<'v>) -> ControlFlow<Verdict<'v>>,
    ) -> ControlFlow<Verdict<'v>> {
        let mut is_needed = false;
        for label in 0..name.labels() {
            let marks = self.names.marks(name.suffix(label));
            let entry = self.names.find_entry(name, label, marks);
            if let Some(entry) = entry.filter(|entry| !entry.blocks(asker.is_other_machine)) {
                visit(Match::Entry(entry))?;
            }
            if marks.is_allowed {
                visit(Match::Exception(label))?;
            }
            if let Some(entry) = entry.filter(|entry| entry.blocks(asker.is_other_machine)) {
                visit(Match::Entry(entry))?;
            }
            if marks.is_blocked {
                visit(Match::Block(label))?;
            }
            if marks.has_rule {
                visit(Match::Rule(label))?;
            }
            is_needed |= label == 0 && marks.is_needed_host;
        }

        if is_needed {
            visit(Match::NeededHost)?;
        }
        // An entry of the hosts file would beat the lists.
        match self.lists.find(name).filter(|_| !self.awaits_hosts) {
            Some(listed) => visit(Match::List(listed)),
            None => ControlFlow::Continue(()),
        }
    }

    /// The verdict that a match gives, or why it is skipped.
    fn apply<'v>(
        &self,
        found: Match<'v>,
        place: Place,
        asker: Asker,
    ) -> Result<Verdict<'v>, StepOutcome> {
        let wins_over_pages = matches!(found, Match::Entry(entry) if entry.wins_over_pages());
        if place == Place::InPage && !(wins_over_pages && asker.gets_local_page_names) {
            return Err(StepOutcome::LosesToPage);
        }

        let verdict = match found {
            Match::Entry(entry) if entry.is_block() => Verdict::Blocked(Some(entry)),
            // In a hosts file, a loopback address is either this machine's own, or the older way to block a name.
            Match::Entry(entry) if asker.is_other_machine && entry.has_only_loopback_of_hosts() => {
                if entry.is_machine_name() {
                    return Err(StepOutcome::NotForAsker);
                }
                Verdict::Blocked(None)
            }
            Match::Entry(entry) => Verdict::Local(entry),
            Match::Exception(_) | Match::Rule(_) | Match::NeededHost => Verdict::Passed,
            Match::Block(_) => Verdict::Blocked(None),
            Match::List(_) if !asker.heeds_lists => return Err(StepOutcome::NotForAsker),
            Match::List(listed) if listed.is_exception => Verdict::Passed,
            Match::List(_) => Verdict::Blocked(None),
        };
        if self.is_paused && matches!(verdict, Verdict::Blocked(_)) {
            return Err(StepOutcome::Paused);
        }
        Ok(verdict)
    }

    fn describe(&self, found: Match<'_>, name: &QueryName) -> StepCause {
        let domain = |label| Name::from_wire(name.suffix(label)).unwrap_or_else(|_| Name::root());
        match found {
            Match::Entry(entry) => StepCause::Entry(entry.to_report()),
            Match::Exception(label) => StepCause::Exception(domain(label)),
            Match::Block(label) => StepCause::Block(domain(label)),
            Match::Rule(label) => StepCause::Rule(domain(label)),
            Match::NeededHost => StepCause::NeededHost,
            Match::List(listed) => StepCause::List {
                source: self.lists.source(listed.list).to_owned(),
                listed: domain(listed.label),
                is_exception: listed.is_exception,
            },
        }
    }
}
