//! Looks up a query in the pages of a view (RFC 1034 section 4.3.2).
//!
//! The result depends on the view and the query alone: there is no clock, no lock and no socket.

use std::borrow::Cow;

use djdns_base::{id::Id, limits::PAGES_MEMORY_MAX};
use djdns_page::{apex, limits::NEGATIVE_TTL, name::Name, record::RecordType};

use super::{
    additional,
    answer::{
        Answer, EDE_INVALID_TYPE, EDE_NOT_AUTHORITATIVE, EDE_NOT_READY, EDE_NOT_SUPPORTED,
        EDE_OTHER, EDE_STALE, EDE_STALE_NXDOMAIN, EDE_SYNTHESIZED, MissingPage, NOT_ASKED, NXNAME,
        Part, Rcode, STALE_PAGE_TEXT,
    },
    forward::loops,
    local::{Asker, Place, Verdict},
    packed_name::PackedName,
    query::{Fault, Query},
    query_name::QueryName,
    source::Source,
    special::{self, Local},
    suffix,
    view::{AuthoritativePage, Authority, PageProvenance, PageView, Trouble, View},
};
use crate::limits::CNAME_CHAIN_MAX;

mod light;
mod local;

impl<'v> Answer<'v> {
    /// Answers a query of a program on this machine, also a malformed one.
    pub fn of(view: &'v View, query: &Query<'_>) -> Answer<'v> {
        Answer::of_asker(view, query, Asker::THIS_MACHINE)
    }

    /// Answers a query, also a malformed one.
    pub(crate) fn of_asker(view: &'v View, query: &Query<'_>, asker: Asker) -> Answer<'v> {
        let question = match (query.fault, &query.question) {
            (None, Some(question)) => question,
            (fault, _) => return Answer::for_query_fault(fault.unwrap_or(Fault::Questions)),
        };
        if !question.includes_class_in() {
            let text = "only class IN is served";
            return Answer::failed(Rcode::REFUSED, EDE_NOT_AUTHORITATIVE, text);
        }
        match question.qtype {
            NXNAME => Answer::failed(Rcode::FORMERR, EDE_INVALID_TYPE, "NXNAME cannot be queried"),
            RecordType::AXFR | RecordType::IXFR => Answer::failed(
                Rcode::REFUSED,
                EDE_NOT_SUPPORTED,
                "this server does no zone transfers",
            ),
            qtype if !qtype.is_data() && qtype != RecordType::ANY => Answer::failed(
                Rcode::NOTIMP,
                EDE_INVALID_TYPE,
                "this record type cannot be queried",
            ),
            qtype => {
                let mut answer = Answer::look_up_for(view, &question.path, qtype, asker);
                if !query.edns.is_some_and(|edns| edns.dnssec_ok) {
                    // The DS of a referral is only for validating resolvers (RFC 4035 section 3.1).
                    answer.authority.retain(|part| part.rtype != RecordType::DS);
                }
                answer
            }
        }
    }

    fn for_query_fault(fault: Fault) -> Answer<'v> {
        let code = match fault {
            Fault::Opcode | Fault::Version => EDE_NOT_SUPPORTED,
            Fault::Form | Fault::Questions | Fault::Option => EDE_OTHER,
        };
        Answer::failed(fault.rcode(), code, fault.text())
    }

    /// Looks up a name for the daemon itself, which gets the pages' own records, and heeds no list.
    pub fn look_up(view: &'v View, name: &QueryName, qtype: RecordType) -> Answer<'v> {
        Answer::look_up_for(view, name, qtype, Asker::default())
    }

    /// Looks up a name in the pages and the local names: RFC 1034 section 4.3.2, repeated for each alias.
    pub fn look_up_for(
        view: &'v View,
        name: &QueryName,
        qtype: RecordType,
        asker: Asker,
    ) -> Answer<'v> {
        let mut search = LookupState {
            view,
            qtype,
            asker,
            answer: Answer::default(),
            passed: Vec::new(),
            stale: None,
            is_authentic: true,
        };
        let mut next = search.look_up_name(name);
        // No list blocks a page's name, not even by the names behind its aliases or of its delegation.
        search.asker.heeds_lists &= search.answer.source != Source::Page;
        while let Some(target) = next {
            if search.passed.iter().any(|passed| passed.wire() == target.wire())
                || target.wire() == name.wire()
            {
                search.answer.add_extended_error(EDE_OTHER, ALIAS_LOOP_TEXT);
                break;
            }
            if search.passed.len() >= CNAME_CHAIN_MAX {
                search
                    .answer
                    .add_extended_error(EDE_OTHER, "the chain of aliases (CNAME) is too long");
                break;
            }
            search.passed.push(target);
            next = search.look_up_name(&target);
        }
        search.is_authentic &= next.is_none();
        search.finish()
    }

    /// Adds an extended error to a failed answer from the public DNS when a page has the same name.
    pub(super) fn add_hidden_name_error(&mut self, view: &View, name: &QueryName) {
        if ![Rcode::SERVFAIL, Rcode::NXDOMAIN].contains(&self.rcode) {
            return;
        }
        if let Some(words) = describe_hidden_name(view, name) {
            self.add_extended_error(EDE_NOT_AUTHORITATIVE, words);
        }
    }
}

/// Text of the extended error for aliases that lead back to one of them.
pub(super) const ALIAS_LOOP_TEXT: &str = "the aliases form a loop";

/// The extended error for a name that a page has, but that is resolved in the public DNS.
fn describe_hidden_name(view: &View, name: &QueryName) -> Option<String> {
    view.hides_root_page_name(name).then(|| {
        let name = name.to_name();
        format!(
            "{name} belongs to the public DNS (ICANN). The page's answer is at {name}djdns.alt."
        )
    })
}

/// Names that this machine gives itself and a page has as well: the page answers them.
pub fn local_names_shadowed_by_pages(view: &View) -> Vec<Name> {
    let names = view.local().names().owners_below_pages().filter_map(QueryName::read);
    let is_page = |name: &QueryName| {
        // The first check is much faster, and rules out the names of a blocklist.
        !matches!(view.find_authority(name, RecordType::A), Authority::Nowhere)
            && Answer::look_up(view, name, RecordType::A).source == Source::Page
    };
    names.filter(is_page).map(|name| name.to_name()).collect()
}

/// Whether a page answers a domain without delegating it, so that a forwarding rule does not count for it.
pub fn is_answered_by_page(view: &View, domain: &Name) -> bool {
    let answer = Answer::look_up(view, &QueryName::from(domain), RecordType::A);
    answer.source == Source::Page && answer.authoritative
}

/// A lookup in progress.
struct LookupState<'v> {
    view: &'v View,
    qtype: RecordType,
    asker: Asker,
    answer: Answer<'v>,
    /// Targets of the aliases followed so far.
    passed: Vec<QueryName>,
    /// The first page on the way that may be outdated.
    stale: Option<&'v PageView>,
    /// Whether every step so far had an authentic answer from a page (T8).
    is_authentic: bool,
}

/// Position of a name in a page.
struct PagePosition<'v, 'n> {
    page: &'v PageView,
    name: &'n QueryName,
    /// Index of the label at which the page's name begins.
    cut: usize,
    /// Upper limit for TTLs, in seconds.
    ttl_max: u32,
}

impl<'v> LookupState<'v> {
    /// Looks up one name. Returns the next name, if this one is an alias.
    fn look_up_name(&mut self, name: &QueryName) -> Option<QueryName> {
        if loops::is_probe(name) {
            self.mark_for_forwarding(name);
            return None;
        }
        match self.view.local().decide(name, self.qtype, Place::InPage, self.asker) {
            Verdict::Local(entry) if entry.decides(self.qtype) => self.answer_local(name, entry),
            Verdict::Local(entry) => self.look_up_behind_local_name(name, entry),
            Verdict::Blocked(entry) => self.answer_blocked(name, entry),
            Verdict::Passed | Verdict::Untouched => self.look_up_in_pages(name),
        }
    }

    fn look_up_in_pages(&mut self, name: &QueryName) -> Option<QueryName> {
        let first = self.passed.is_empty();
        match self.view.find_authority(name, self.qtype) {
            Authority::Page(AuthoritativePage { page, cut, ttl_max, .. }) => {
                let at = PagePosition { page, name, cut, ttl_max };
                if first {
                    self.answer.authoritative = true;
                    // Only the built-in page of `localhost.` has no id.
                    let made = page.meta().id == Id::ZERO;
                    self.answer.source = if made { Source::Special } else { Source::Page };
                }
                self.is_authentic &= page.is_answer_authentic(name, cut, ttl_max);
                if !page.meta().fresh {
                    self.stale = self.stale.or(Some(page));
                }
                if page.is_light_copy() {
                    self.descend_light_copy(&at)
                } else {
                    self.descend_labels(&at)
                }
            }
            Authority::Missing(label, id, trouble) => {
                let real = suffix::strip(name).unwrap_or(*name);
                let page = QueryName::read(real.suffix(label)).map(|path| path.to_name());
                self.answer_missing_page(page, id, trouble);
                None
            }
            Authority::Nowhere => self.answer_outside_pages(name),
        }
    }

    /// Answers SERVFAIL, since the authoritative page is not held here.
    fn answer_missing_page(&mut self, name: Option<Name>, id: Id, trouble: Option<Trouble>) {
        let words = name.as_ref().map_or_else(String::new, Name::to_string);
        let (code, text) = match trouble {
            Some(Trouble::Damaged) if PAGES_MEMORY_MAX.is_some() => (
                EDE_OTHER,
                format!("page {words} is too large for this server, or its copy is damaged"),
            ),
            Some(Trouble::Damaged) => {
                (EDE_OTHER, format!("the copy of page {words} on this server is damaged"))
            }
            _ => (EDE_NOT_READY, format!("page {words} is not downloaded yet")),
        };
        self.answer = Answer::failed(Rcode::SERVFAIL, code, text);
        self.answer.source = Source::Page;
        let is_damaged = trouble == Some(Trouble::Damaged);
        self.answer.lacking =
            name.filter(|_| !is_damaged).map(|name| MissingPage { page: id, name });
        self.stale = None;
    }

    /// Answers a name that is in no page. An alias that leads here is still a valid answer.
    fn answer_outside_pages(&mut self, name: &QueryName) -> Option<QueryName> {
        if let Some(real) = suffix::strip(name) {
            // Names below the suffix are never forwarded.
            let zone = name.suffix(real.labels());
            self.answer.add_extended_error(EDE_SYNTHESIZED, "no page has this name");
            self.answer_special_name(name, zone, Rcode::NXDOMAIN, None);
            return None;
        }

        let verdict = self.view.local().decide(name, self.qtype, Place::Outside, self.asker);
        // What the user has chosen beats the lists, also behind the name's aliases.
        self.asker.heeds_lists &= matches!(verdict, Verdict::Untouched);
        match verdict {
            Verdict::Local(entry) if entry.decides(self.qtype) => self.answer_local(name, entry),
            Verdict::Blocked(entry) => self.answer_blocked(name, entry),
            _ => {
                self.deny_or_forward(name, matches!(verdict, Verdict::Local(_)));
                None
            }
        }
    }

    /// Leaves a name to the upstreams, unless it must not reach them. A local name exists, if on this machine alone.
    fn deny_or_forward(&mut self, name: &QueryName, is_local: bool) {
        let unless_own = |rcode| if is_local { Rcode::NOERROR } else { rcode };
        if self.view.local().is_hosts_file_pending() {
            let text = "the hosts file is still being loaded";
            self.answer = Answer::failed(Rcode::SERVFAIL, EDE_NOT_READY, text);
            self.stale = None;
        } else if let Some(local) = self.view.special_names().look_up(name, self.qtype)
            && !self.view.is_in_network_zone(name)
        {
            let Local { zone, rcode, record, why } = local;
            if record.is_none() {
                self.answer.add_extended_error(EDE_SYNTHESIZED, why);
            }
            self.answer_special_name(name, name.suffix(zone), unless_own(rcode), record);
        } else if self.view.is_page_name_with_search_domain(name, self.qtype) {
            let text =
                "this is a page's name with a search domain appended, so it is not forwarded";
            self.answer.add_extended_error(EDE_SYNTHESIZED, text);
            self.answer_special_name(name, name.wire(), unless_own(Rcode::NXDOMAIN), None);
        } else if let Some(rcode) = self.view.deny_name_beside_subpage(name) {
            let text = "no trusted page has this name, which needs the root page of its hierarchy";
            self.answer.add_extended_error(EDE_SYNTHESIZED, text);
            self.answer_special_name(name, name.wire(), unless_own(rcode), None);
        } else if self.view.may_be_private(name) && !self.view.is_reserved_for_network(name) {
            let text = "the file `anchors` with the trusted pages is damaged or missing";
            self.answer = Answer::failed(Rcode::SERVFAIL, EDE_NOT_READY, text);
            self.stale = None;
        } else {
            self.mark_for_forwarding(name);
        }
    }

    /// Marks the name for forwarding, and prepares REFUSED for servers without a resolver.
    fn mark_for_forwarding(&mut self, name: &QueryName) {
        if self.passed.is_empty() {
            let text = match describe_hidden_name(self.view, name) {
                Some(words) => words.into(),
                None => Cow::Borrowed(NOT_ASKED),
            };
            self.answer = Answer::failed(Rcode::REFUSED, EDE_NOT_AUTHORITATIVE, text);
            self.stale = None;
        }
        self.answer.outside = Some(*name);
    }

    /// Answers a special name, without any page. The zone's SOA limits how long a negative answer may be
    /// cached (RFC 2308).
    fn answer_special_name(
        &mut self,
        name: &QueryName,
        zone: &[u8],
        rcode: Rcode,
        record: Option<(RecordType, Vec<u8>)>,
    ) {
        self.is_authentic = false;
        if self.passed.is_empty() {
            self.answer.authoritative = true;
            self.answer.source = Source::Special;
            self.stale = None;
        }
        self.answer.rcode = rcode;
        let ttl = NEGATIVE_TTL.as_secs() as u32;
        if let Some((rtype, rdata)) = record {
            self.answer.answer.push(Part::made(self.record_owner(name), rtype, ttl, &rdata));
            return;
        }
        let owner = if zone == name.wire() { self.record_owner(name) } else { Some(zone) };
        self.answer.authority.push(Part::made(owner, RecordType::SOA, ttl, &special::soa()));
    }

    /// Step 3: goes down the page label by label, to the name, a zone cut, or a missing label.
    fn descend_labels(&mut self, at: &PagePosition<'v, '_>) -> Option<QueryName> {
        let PagePosition { page, name, cut, .. } = *at;
        if cut == 0 {
            self.answer_queried_type(at, page.node(b""));
            return None;
        }
        for label in (0..cut).rev() {
            let Some(node) = page.node(name.owner(label, cut)) else {
                return self.try_wildcard(at, label + 1);
            };
            // The parent answers for a DS at the cut (RFC 4035 section 3.1.4.1).
            if node.is_delegation() && !(label == 0 && self.qtype == RecordType::DS) {
                self.answer_with_referral(at, label, node);
                return None;
            }
            if label > 0 && node.is_subtree_alias() {
                return self.follow_dname(at.name, label, node, at.ttl_max);
            }
            if label == 0 {
                return self.answer_matched_name(at, node);
            }
        }
        None
    }

    /// Step 3a: the name exists, or a wildcard matches it.
    fn answer_matched_name(
        &mut self,
        at: &PagePosition<'v, '_>,
        node: PackedName<'v>,
    ) -> Option<QueryName> {
        if self.leads_through_alias(node) {
            return self.follow_alias(at.name, node, at.ttl_max);
        }
        self.answer_queried_type(at, Some(node));
        None
    }

    fn leads_through_alias(&self, node: PackedName<'v>) -> bool {
        node.is_alias() && ![RecordType::CNAME, RecordType::ANY].contains(&self.qtype)
    }

    /// Adds the alias of a name, and returns its target.
    fn follow_alias(
        &mut self,
        name: &QueryName,
        node: PackedName<'v>,
        ttl_max: u32,
    ) -> Option<QueryName> {
        let alias = node.get(RecordType::CNAME)?;
        let target = QueryName::read(alias.iter().next()?.rdata)?;
        self.answer.answer.push(Part::held(self.record_owner(name), alias, ttl_max));
        Some(target)
    }

    /// Answers with the records of the queried type at an existing name, or with NODATA.
    fn answer_queried_type(&mut self, at: &PagePosition<'v, '_>, node: Option<PackedName<'v>>) {
        let found = node.is_some_and(|node| self.add_queried_set(at.name, node, at.ttl_max));
        let made = !found && at.cut == 0 && self.answer_apex_soa_or_ns(at);
        if !found && !made {
            self.answer_negative(at, Rcode::NOERROR);
        }
        if !found {
            self.forward_root_dnskey(at);
        }
    }

    /// Adds the records of the queried type, and returns whether there are any. ANY gets the smallest set (RFC 8482 section 4.1).
    fn add_queried_set(&mut self, name: &QueryName, node: PackedName<'v>, ttl_max: u32) -> bool {
        let set = match self.qtype {
            RecordType::ANY => node.sets().min_by_key(|set| set.records.len()),
            qtype => node.get(qtype),
        };
        let Some(set) = set else { return false };

        self.answer.answer.push(Part::held(self.record_owner(name), set, ttl_max));
        if self.qtype != RecordType::ANY {
            additional::add_target_addresses(self.view, &mut self.answer, set, name);
        }
        true
    }

    /// Forwards a query for the root's DNSKEY, whose keys belong to the public root. A validating stub
    /// resolver that has them as trust anchor asks for them first (RFC 8109 section 3), and would reject
    /// every other answer without them. The root's NS and SOA are forwarded too, unless the user has chosen a root page.
    fn forward_root_dnskey(&mut self, at: &PagePosition<'v, '_>) {
        let is_root = at.name.labels() == 0 && at.page.meta().name.is_root();
        let is_public = match self.qtype {
            RecordType::NS | RecordType::SOA => {
                at.page.provenance() == PageProvenance::Demonstration
            }
            qtype => qtype == RecordType::DNSKEY,
        };
        if is_root && is_public && self.passed.is_empty() {
            self.answer.outside = Some(*at.name);
        }
    }

    /// Answers with the SOA or NS that every page has at its apex.
    fn answer_apex_soa_or_ns(&mut self, at: &PagePosition<'v, '_>) -> bool {
        let rdata = match self.qtype {
            RecordType::SOA => apex::soa_rdata(at.page.meta().serial).to_vec(),
            RecordType::NS | RecordType::ANY => apex::ns_rdata(),
            _ => return false,
        };
        let rtype = if self.qtype == RecordType::SOA { RecordType::SOA } else { RecordType::NS };
        let mut part = Part::made(self.record_owner(at.name), rtype, apex::MADE_TTL, &rdata);
        part.ttl_max = at.ttl_max;
        self.answer.answer.push(part);
        true
    }

    /// Step 3b: answers with a referral, and with glue from this page (RFC 1034 section 4.3.2).
    fn answer_with_referral(
        &mut self,
        at: &PagePosition<'v, '_>,
        label: usize,
        node: PackedName<'v>,
    ) {
        self.is_authentic = false;
        if self.passed.is_empty() {
            self.answer.authoritative = false;
        }
        let Some(servers) = node.get(RecordType::NS) else { return };
        let cut = at.name.suffix(label);
        let owner = if label == 0 { self.record_owner(at.name) } else { Some(cut) };
        self.answer.authority.push(Part::held(owner, servers, at.ttl_max));
        if let Some(signer) = node.get(RecordType::DS) {
            self.answer.authority.push(Part::held(owner, signer, at.ttl_max));
        }
        // Name servers are named without the suffix, and so is the zone cut above them.
        let real = suffix::strip(at.name).unwrap_or(*at.name);
        additional::add_glue(&mut self.answer, at.page, at.ttl_max, servers, real.suffix(label));
    }

    /// Follows a DNAME above the name. The answer also has a CNAME, for resolvers that do not know DNAME (RFC
    /// 6672 section 3).
    fn follow_dname(
        &mut self,
        name: &QueryName,
        label: usize,
        node: PackedName<'v>,
        ttl_max: u32,
    ) -> Option<QueryName> {
        let set = node.get(RecordType::DNAME)?;
        let record = set.iter().next()?;
        self.answer.answer.push(Part::held(Some(name.suffix(label)), set, ttl_max));
        let Some(target) = name.graft(label, record.rdata) else {
            self.answer.rcode = Rcode::YXDOMAIN;
            self.answer.add_extended_error(EDE_OTHER, "the name is too long after a DNAME");
            return None;
        };
        let owner = self.record_owner(name);
        let ttl = record.ttl.min(ttl_max);
        self.answer.answer.push(Part::made(owner, RecordType::CNAME, ttl, target.wire()));
        (self.qtype != RecordType::CNAME).then_some(target)
    }

    /// Step 3c: the name does not exist. Its closest encloser begins at label `encloser` (RFC 4592 section
    /// 3.3.1).
    fn try_wildcard(&mut self, at: &PagePosition<'v, '_>, encloser: usize) -> Option<QueryName> {
        let owner = [b"\x01*", at.name.owner(encloser, at.cut)].concat();
        if let Some(node) = at.page.node(&owner) {
            return self.answer_matched_name(at, node);
        }
        // A top-level domain that is missing from the root page may exist in the public DNS, so there is no NXDOMAIN.
        if at.page.meta().name.is_root() && encloser == at.cut && suffix::strip(at.name).is_none() {
            return self.answer_outside_pages(at.name);
        }
        self.answer_negative(at, Rcode::NXDOMAIN);
        None
    }

    /// Answers NXDOMAIN or NODATA. The SOA limits how long that may be cached (RFC 2308).
    fn answer_negative(&mut self, at: &PagePosition<'v, '_>, rcode: Rcode) {
        self.answer.rcode = rcode;
        let name = at.name.suffix(at.cut);
        let owner = if at.cut == 0 { self.record_owner(at.name) } else { Some(name) };
        let minimum = NEGATIVE_TTL.as_secs() as u32;
        let ttl = minimum.min(apex::MADE_TTL).min(at.page.meta().absence_ttl).min(at.ttl_max);
        let rdata = apex::soa_rdata(at.page.meta().serial);
        self.answer.authority.push(Part::made(owner, RecordType::SOA, ttl, &rdata));
    }

    /// The owner name of a record: `None`, the queried name, until an alias was followed.
    fn record_owner<'n>(&self, name: &'n QueryName) -> Option<&'n [u8]> {
        (!self.passed.is_empty()).then(|| name.wire())
    }

    fn finish(mut self) -> Answer<'v> {
        let is_answer = [Rcode::NOERROR, Rcode::NXDOMAIN].contains(&self.answer.rcode);
        self.answer.authentic = self.is_authentic && is_answer;
        self.answer.asker = self.asker;
        if let Some(page) = self.stale {
            let code = match self.answer.rcode {
                Rcode::NXDOMAIN => EDE_STALE_NXDOMAIN,
                _ => EDE_STALE,
            };
            self.answer.add_extended_error(code, self.describe_staleness(page));
        }
        self.answer
    }

    /// Why a page may be outdated (T4, T6).
    fn describe_staleness(&self, page: &PageView) -> Cow<'static, str> {
        match self.view.trouble(&page.meta().id) {
            Some(Trouble::Forked(height)) => {
                let name = &page.meta().name;
                format!("{name} is forked: two seals of height {height} contradict each other")
                    .into()
            }
            Some(Trouble::Damaged) => {
                format!("the copy of page {} on this server is being repaired", page.meta().name)
                    .into()
            }
            None => STALE_PAGE_TEXT.into(),
        }
    }
}
