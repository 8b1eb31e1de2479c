//! Follows CNAMEs that lead from pages to the public DNS, and back.
//!
//! An upstream resolver that answers `www.example. CNAME blog.ct.` also sends records for `blog.ct.`. Those
//! are replaced by the page's records, since an upstream resolver is not authoritative for pages or special
//! names.

mod recursion;

use std::{iter::successors, pin::Pin, time::Duration};

use djdns_page::record::RecordType;
use tokio::time::{sleep, timeout_at};

use self::recursion::RecursionContext;
pub use self::recursion::ServerPageFetcher;
use super::{
    Answer, OutsideQuery, Rcode, Resolver, View,
    answer::{
        EDE_NO_REACHABLE_AUTHORITY, EDE_NOT_AUTHORITATIVE, EDE_OTHER, EDE_STALE,
        EDE_STALE_NXDOMAIN, Part,
    },
    local::{Asker, Place, Verdict},
    lookup::ALIAS_LOOP_TEXT,
    query_name::QueryName,
    referral::{Referral, find_alias_target},
};
use crate::limits::{CNAME_CHAIN_MAX, FORWARD_DEADLINE, FORWARD_FAREWELL};

/// How long all steps of one query may take.
const QUERY_TIMEOUT: Duration = FORWARD_DEADLINE.saturating_sub(FORWARD_FAREWELL);

/// Whether other servers have the rest of an answer to a query for `asked`.
pub fn continues_outside_pages(answer: &Answer<'_>, asked: &QueryName) -> bool {
    answer.outside.is_some() || Referral::is_in_answer(answer, asked)
}

/// Whether the aliases of an answer were followed until they led back to one of them.
pub(super) fn ends_in_loop(answer: &Answer<'_>, asked: &QueryName) -> bool {
    // A loop always has this error, so other answers cost nothing.
    if answer.errors.iter().all(|error| error.code != EDE_OTHER) {
        return false;
    }
    // Only a loop has more steps than the answer has record sets.
    let mut targets = successors(Some(*asked), |name| find_alias_target(answer, name, asked));
    targets.nth(answer.answer.len() + 1).is_some()
}

/// An answer in the making.
type AnswerFuture<'a, 'v> = Pin<Box<dyn Future<Output = Answer<'v>> + Send + 'a>>;

/// Continues the answer `begun`, whose aliases lead out of the pages. `wanted` is the query.
pub fn follow_aliases<'a, 'v: 'a>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: OutsideQuery,
    outside: &'a dyn Resolver,
    pages: Option<ServerPageFetcher<'a>>,
) -> AnswerFuture<'a, 'v> {
    // All steps share this timer's deadline.
    let deadline = sleep(QUERY_TIMEOUT).deadline();
    let is_forwarded = begun.outside.is_some_and(|name| name.wire() == wanted.name.wire())
        && !Referral::is_in_answer(&begun, &wanted.name);
    if !is_forwarded {
        return follow_aliases_within_limits(
            view,
            begun,
            wanted,
            RecursionContext::new(outside, pages, deadline),
        );
    }
    // Most names are in no page, and lead to none. Their future is small, and the resolver has a deadline.
    let asker = begun.asker;
    Box::pin(async move {
        let found = outside.resolve(wanted).await;
        let rest = {
            let mut chase =
                AliasFollower::from_upstream_answer(found, view, wanted, asker, outside);
            if !continues_outside_pages(&chase.answer, &wanted.name) {
                return chase.finish();
            }
            chase.passed.push(wanted.name);
            Box::pin(chase.run(RecursionContext::new(outside, pages, deadline)))
        };
        rest.await
    })
}

/// Does the same as [`follow_aliases`] within the limits of a running query.
fn follow_aliases_within_limits<'a, 'v: 'a>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: OutsideQuery,
    recursion: RecursionContext<'a>,
) -> AnswerFuture<'a, 'v> {
    let chase = AliasFollower {
        view,
        wanted,
        asker: begun.asker,
        outside: recursion.resolver,
        answer: begun,
        passed: Vec::new(),
    };
    Box::pin(chase.run(recursion))
}

/// Does the same as [`follow_aliases`] with what the resolver knows. `None`: the rest of the answer needs waiting.
pub(super) fn follow_cached_aliases<'v>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: OutsideQuery,
    outside: &dyn Resolver,
) -> Option<Answer<'v>> {
    let asker = begun.asker;
    let mut chase =
        AliasFollower { view, wanted, asker, outside, answer: begun, passed: Vec::new() };
    while let Some((name, referral)) = chase.next_name_to_resolve() {
        let next = OutsideQuery { name, ..wanted };
        let zone = referral.as_ref().map(|referral| referral.zone.name);
        let found = match referral {
            Some(referral) => recursion::resolve_from_cache(view, &next, referral, outside)?,
            None => outside.at_once(&next)?,
        };

        chase.add_step_answer(found, &name, zone.as_ref());
        if !continues_outside_pages(&chase.answer, &wanted.name) {
            break;
        }
        chase.passed.push(name);
    }
    Some(chase.finish())
}

/// Follows the aliases of an answer.
struct AliasFollower<'v, 'o> {
    view: &'v View,
    /// The query.
    wanted: OutsideQuery,
    asker: Asker,
    outside: &'o dyn Resolver,
    answer: Answer<'v>,
    /// Names that were asked for.
    passed: Vec<QueryName>,
}

impl<'v, 'o> AliasFollower<'v, 'o> {
    /// Begins with what the resolver found for a name that is in no page.
    fn from_upstream_answer(
        found: Answer<'static>,
        view: &'v View,
        wanted: OutsideQuery,
        asker: Asker,
        outside: &'o dyn Resolver,
    ) -> AliasFollower<'v, 'o> {
        let answer = Default::default();
        let passed = Default::default();
        let mut chase = AliasFollower { view, wanted, asker, outside, answer, passed };
        chase.add_step_answer(found, &wanted.name, None);
        chase
    }

    /// The next name to resolve, with the referral to its servers if a page has one. `None` at the end.
    fn next_name_to_resolve(&mut self) -> Option<(QueryName, Option<Referral>)> {
        let answer = &mut self.answer;
        let referral = Referral::take_from_answer(self.view, answer, &self.wanted.name);
        let name = referral.as_ref().map(|referral| referral.name).or(answer.outside.take())?;
        if self.passed.iter().any(|passed| passed.wire() == name.wire()) {
            answer.authentic = false;
            answer.add_extended_error(EDE_OTHER, ALIAS_LOOP_TEXT);
            return None;
        }
        if self.passed.len() >= CNAME_CHAIN_MAX {
            answer.authentic = false;
            answer.add_extended_error(EDE_OTHER, "the chain of aliases (CNAME) is too long");
            return None;
        }
        Some((name, referral))
    }

    /// Takes the remaining steps, until the deadline.
    async fn run(mut self, recursion: RecursionContext<'o>) -> Answer<'v> {
        while let Some((name, referral)) = self.next_name_to_resolve() {
            let next = OutsideQuery { name, ..self.wanted };
            let zone = referral.as_ref().map(|referral| referral.zone.name);
            let delegation;
            let seeking = match referral {
                None => self.outside.resolve(next),
                Some(referral) => {
                    delegation = recursion.with_delegation_deadline();
                    Box::pin(delegation.follow_referral(self.view, next, referral))
                }
            };

            let Ok(found) = timeout_at(recursion.deadline, seeking).await else {
                let text = "timeout while following aliases";
                return Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
            };
            self.add_step_answer(found, &name, zone.as_ref());
            self.passed.push(name);
        }
        self.finish()
    }

    /// The answer, in which no local name is denied, and none with an address has an alias.
    ///
    /// Such a name is forwarded for the types that it does not have. NXDOMAIN and an alias hold for all types (RFC 2308
    /// section 5), so a client's cache would use them in place of the local records. It gets "no data" instead.
    fn finish(self) -> Answer<'v> {
        let AliasFollower { view, wanted, asker, mut answer, .. } = self;
        // Its owner has not signed what this machine makes of a local name.
        let verdict = || view.local().decide(&wanted.name, wanted.qtype, Place::Outside, asker);
        answer.authentic = answer.authentic && !matches!(verdict(), Verdict::Local(_));

        let has_alias = answer.answer.iter().any(|part| part.rtype == RecordType::CNAME);
        if answer.rcode != Rcode::NXDOMAIN && !has_alias {
            return answer;
        }
        let Some(aliases) = aliases_to_contradicted_name(view, &answer, &wanted, asker) else {
            return answer;
        };

        retain_only_aliases(&mut answer, &wanted.name, &aliases);
        answer.authentic = false;
        for error in &mut answer.errors {
            if error.code == EDE_STALE_NXDOMAIN {
                error.code = EDE_STALE;
            }
        }
        answer
    }

    /// Adds what was found for `name`, by the servers of `zone` if they have no other.
    fn add_step_answer(
        &mut self,
        mut found: Answer<'static>,
        name: &QueryName,
        zone: Option<&QueryName>,
    ) {
        let OutsideQuery { name: asked, qtype, .. } = &self.wanted;
        let step = OutsideQuery { name: *name, ..self.wanted };
        let back =
            strip_foreign_records(self.view, &mut found, &step, self.asker, self.outside, zone);
        found.add_hidden_name_error(self.view, name);
        let begun = std::mem::take(&mut self.answer);
        self.answer = match self.passed.is_empty() && name.wire() == asked.wire() {
            true => found,
            false => begun.followed_by(found, name),
        };
        let follows = ![RecordType::CNAME, RecordType::ANY].contains(qtype);
        let Some(target) = back.filter(|_| follows) else { return };
        if target.wire() == asked.wire() {
            return self.answer.add_extended_error(EDE_OTHER, ALIAS_LOOP_TEXT);
        }
        let mut said = Answer::look_up_for(self.view, &target, *qtype, self.asker);
        // That error is for servers without a resolver. Here the next step forwards the target.
        said.errors.retain(|error| error.code != EDE_NOT_AUTHORITATIVE);
        let outside = said.outside;
        self.asker = said.asker;
        let was_authentic = self.answer.authentic && said.answer.is_empty();
        self.answer = std::mem::take(&mut self.answer).followed_by(said, &target);
        self.answer.outside = outside;

        // The pages have added no record, so the servers of the next step decide about AD.
        if was_authentic && continues_outside_pages(&self.answer, &self.wanted.name) {
            self.answer.authentic = true;
        }
    }
}

/// Removes an upstream resolver's records for names about which others are asked: pages, this machine, the servers of
/// a rule. `zone` is that of the server, if it has no other. Returns the first such name that an alias leads to, or the
/// last one if the server has not followed it.
fn strip_foreign_records(
    view: &View,
    found: &mut Answer<'static>,
    &OutsideQuery { ref name, qtype, .. }: &OutsideQuery,
    mut asker: Asker,
    resolver: &dyn Resolver,
    zone: Option<&QueryName>,
) -> Option<QueryName> {
    find_alias_target(found, name, name)?;
    let mut passed = vec![*name];
    let target = loop {
        let last = passed.last()?;
        let Some(target) = find_alias_target(found, last, name) else {
            // A server that does not recurse says the alias alone. Others add the SOA if there is nothing at its target.
            let is_whole = passed.len() == 1
                || found.rcode != Rcode::NOERROR
                || found.answer.iter().any(|part| part.rtype == qtype)
                || found.authority.iter().any(|part| part.rtype == RecordType::SOA);
            return passed.pop().filter(|_| !is_whole);
        };
        if passed.iter().any(|passed| passed.wire() == target.wire()) {
            found.add_extended_error(EDE_OTHER, ALIAS_LOOP_TEXT);
            return None;
        }
        // The servers of a zone know nothing about other names.
        let is_other = zone.is_some_and(|zone| target.cut_at(zone.wire()).is_none());
        let here = Answer::look_up_for(view, &target, qtype, asker);
        asker = here.asker;
        if here.outside.is_none_or(|outside| outside.wire() != target.wire())
            || is_other
            || resolver.has_other_servers(last, &target)
        {
            break target;
        }
        passed.push(target);
    };
    retain_only_aliases(found, name, &passed);
    Some(target)
}

/// The names whose aliases lead from the queried name to the first local name that other servers deny, or give an alias in
/// place of its address. `None` if the answer reaches no such name.
fn aliases_to_contradicted_name(
    view: &View,
    answer: &Answer<'_>,
    wanted: &OutsideQuery,
    asker: Asker,
) -> Option<Vec<QueryName>> {
    // The lookup has dealt with the names that a page answers.
    let is_forwarded = |name: &QueryName| {
        let outside = Answer::look_up_for(view, name, wanted.qtype, asker).outside;
        outside.is_some_and(|outside| outside.wire() == name.wire())
    };

    let mut aliases = Vec::new();
    let mut name = wanted.name;
    // Only a loop has more steps than the answer has record sets.
    while aliases.len() <= answer.answer.len() {
        let target = find_alias_target(answer, &name, &wanted.name);
        if let Verdict::Local(entry) =
            view.local().decide(&name, wanted.qtype, Place::Outside, asker)
            && (answer.rcode == Rcode::NXDOMAIN || target.is_some() && entry.has_address())
            && is_forwarded(&name)
        {
            return Some(aliases);
        }
        aliases.push(name);
        name = target?;
    }
    None
}

/// Reduces the answer for `asked` to the records of `aliases`. What it said about their target is dropped, also a denial
/// and its proof.
fn retain_only_aliases(answer: &mut Answer<'_>, asked: &QueryName, aliases: &[QueryName]) {
    let owner = |part: &Part<'_>| part.owner.clone().unwrap_or_else(|| asked.wire().into());
    answer.answer.retain(|part| {
        let owner = owner(part);
        // The alias itself, or one made by a DNAME above it.
        let is_signed_dname = |rdata: &[u8]| rdata.starts_with(&RecordType::DNAME.0.to_be_bytes());
        let is_dname = part.rtype == RecordType::DNAME
            || part.rtype == RecordType::RRSIG
                && part.iter().any(|record| is_signed_dname(record.rdata));
        aliases.iter().any(|name| name.cut_at(&owner).is_some_and(|label| label == 0 || is_dname))
    });
    answer.authority.clear();
    answer.rcode = Rcode::NOERROR;
}
