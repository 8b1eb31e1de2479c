//! Answers a name as [`LocalPolicy::decide`](crate::local::LocalPolicy) says: from a local name, or as blocked.
//!
//! Such an answer never has AD. An empty one has no SOA, so that clients do not keep it (RFC 2308 section 5).

use djdns_page::record::RecordType;

use super::LookupState;
use crate::{
    Rcode, Source,
    answer::{EDE_BLOCKED, Part},
    limits::OWN_NAME_TTL,
    local::{BLOCKED_TEXT, Entry, is_loopback_record},
    query_name::QueryName,
};

impl<'v> LookupState<'v> {
    /// Answers from an entry that decides the queried type. Returns the next name, if this one is an alias.
    pub(super) fn answer_local(&mut self, name: &QueryName, entry: Entry<'v>) -> Option<QueryName> {
        self.begin_local_answer();
        if let Some(label) = entry.dname_at {
            return self.follow_dname(name, label, entry.node, u32::MAX);
        }
        if self.leads_through_alias(entry.node) {
            return self.follow_alias(name, entry.node, u32::MAX);
        }

        let has_set = self.add_queried_set(name, entry.node, u32::MAX);
        if has_set && self.asker.is_other_machine && entry.is_from_hosts_file() {
            self.remove_loopback_addresses();
        }
        None
    }

    /// Answers with the address 0.0.0.0, or with the addresses of the entry that blocks the name.
    pub(super) fn answer_blocked(
        &mut self,
        name: &QueryName,
        entry: Option<Entry<'v>>,
    ) -> Option<QueryName> {
        self.begin_local_answer();
        self.answer.source = Source::Blocked;
        self.answer.add_extended_error(EDE_BLOCKED, BLOCKED_TEXT);

        if let Some(entry) = entry {
            self.add_queried_set(name, entry.node, u32::MAX);
        } else if matches!(self.qtype, RecordType::A | RecordType::ANY) {
            let address = Part::made(self.record_owner(name), RecordType::A, OWN_NAME_TTL, &[0; 4]);
            self.answer.answer.push(address);
        }
        None
    }

    /// Looks in the pages for a type that a local name leaves to them.
    ///
    /// A denial and an alias hold for all types, so a client's cache would use them in place of the local records.
    pub(super) fn look_up_behind_local_name(
        &mut self,
        name: &QueryName,
        entry: Entry<'v>,
    ) -> Option<QueryName> {
        let before = self.answer.clone();
        let target = self.look_up_in_pages(name);
        self.is_authentic = false;

        let is_hidden_alias = target.is_some() && entry.has_address();
        if !is_hidden_alias && self.answer.rcode != Rcode::NXDOMAIN {
            return target;
        }
        self.answer = before;
        self.begin_local_answer();
        None
    }

    fn begin_local_answer(&mut self) {
        self.is_authentic = false;
        self.asker.heeds_lists = false;
        if self.passed.is_empty() {
            self.answer.authoritative = true;
            self.answer.source = Source::Local;
            self.stale = None;
        }
    }

    /// Removes them from the set that was added last.
    fn remove_loopback_addresses(&mut self) {
        let Some(set) = self.answer.answer.pop() else { return };
        let owner = set.owner.as_deref();
        let kept = set.iter().filter(|record| !is_loopback_record(record));
        let parts = kept.map(|record| Part::made(owner, record.rtype, record.ttl, record.rdata));
        self.answer.answer.extend(parts);
    }
}
