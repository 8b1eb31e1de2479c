//! Follows CNAMEs that lead from pages to the public DNS, and back.
//!
//! An upstream resolver that answers `www.example. CNAME blog.ct.` also sends records for `blog.ct.`. Those
//! are replaced by the page's records, since an upstream resolver is not authoritative for pages or special
//! names.

mod recursion;

use std::{iter::successors, pin::Pin, time::Duration};

use tokio::time::{sleep, timeout_at};

pub(crate) use self::recursion::PageSource;
use self::recursion::Recursion;
use super::{
    Answer, Rcode, Resolver, View, Wanted,
    answer::{
        EDE_NO_REACHABLE_AUTHORITY, EDE_NOT_AUTHORITATIVE, EDE_OTHER, EDE_STALE,
        EDE_STALE_NXDOMAIN, Part,
    },
    lookup::CIRCLE,
    query_name::QueryName,
    referral::{Referral, alias},
};
use crate::{
    limits::{CNAME_CHAIN_MAX, FORWARD_DEADLINE, FORWARD_FAREWELL},
    page::record::RecordType,
};

/// How long all steps of one query may take.
const TIMEOUT: Duration = FORWARD_DEADLINE.saturating_sub(FORWARD_FAREWELL);

/// Whether other servers have the rest of an answer to a query for `asked`.
pub(crate) fn leads_out(answer: &Answer<'_>, asked: &QueryName) -> bool {
    answer.outside.is_some() || Referral::is_in(answer, asked)
}

/// Whether the aliases of an answer were followed until they led back to one of them.
pub(super) fn ends_in_loop(answer: &Answer<'_>, asked: &QueryName) -> bool {
    // A loop always has this error, so other answers cost nothing.
    if answer.errors.iter().all(|error| error.code != EDE_OTHER) {
        return false;
    }
    // Only a loop has more steps than the answer has record sets.
    let mut targets = successors(Some(*asked), |name| alias(answer, name, asked));
    targets.nth(answer.answer.len() + 1).is_some()
}

/// An answer in the making.
type Following<'a, 'v> = Pin<Box<dyn Future<Output = Answer<'v>> + Send + 'a>>;

/// Continues the answer `begun`, whose aliases lead out of the pages. `wanted` is the query.
pub(crate) fn follow<'a, 'v: 'a>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: Wanted,
    outside: &'a dyn Resolver,
    pages: Option<PageSource<'a>>,
) -> Following<'a, 'v> {
    // All steps share this timer's deadline.
    let deadline = sleep(TIMEOUT).deadline();
    let is_forwarded = begun.outside.is_some_and(|name| name.wire() == wanted.name.wire())
        && !Referral::is_in(&begun, &wanted.name);
    if !is_forwarded {
        return chase(view, begun, wanted, Recursion::new(outside, pages, deadline));
    }
    // Most names are in no page, and lead to none. Their future is small, and the resolver has a deadline.
    Box::pin(async move {
        let found = outside.resolve(wanted).await;
        let rest = {
            let mut chase = Chase::after(found, view, wanted, outside);
            if !leads_out(&chase.answer, &wanted.name) {
                return chase.finish();
            }
            chase.passed.push(wanted.name);
            Box::pin(chase.run(Recursion::new(outside, pages, deadline)))
        };
        rest.await
    })
}

/// Does the same as [`follow`] within the limits of a running query.
fn chase<'a, 'v: 'a>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: Wanted,
    recursion: Recursion<'a>,
) -> Following<'a, 'v> {
    let chase =
        Chase { view, wanted, outside: recursion.resolver, answer: begun, passed: Vec::new() };
    Box::pin(chase.run(recursion))
}

/// Does the same as [`follow`] with what the resolver knows. `None`: the rest of the answer needs waiting.
pub(super) fn follow_known<'v>(
    view: &'v View,
    begun: Answer<'v>,
    wanted: Wanted,
    outside: &dyn Resolver,
) -> Option<Answer<'v>> {
    let mut chase = Chase { view, wanted, outside, answer: begun, passed: Vec::new() };
    while let Some((name, referral)) = chase.next_step() {
        let next = Wanted { name, ..wanted };
        let zone = referral.as_ref().map(|referral| referral.zone.name);
        let found = match referral {
            Some(referral) => recursion::cached(view, &next, referral, outside)?,
            None => outside.at_once(&next)?,
        };

        chase.add(found, &name, zone.as_ref());
        if !leads_out(&chase.answer, &wanted.name) {
            break;
        }
        chase.passed.push(name);
    }
    Some(chase.finish())
}

/// Follows the aliases of an answer.
struct Chase<'v, 'o> {
    view: &'v View,
    /// The query.
    wanted: Wanted,
    outside: &'o dyn Resolver,
    answer: Answer<'v>,
    /// Names that were asked for.
    passed: Vec<QueryName>,
}

impl<'v, 'o> Chase<'v, 'o> {
    /// Begins with what the resolver found for a name that is in no page.
    fn after(
        found: Answer<'static>,
        view: &'v View,
        wanted: Wanted,
        outside: &'o dyn Resolver,
    ) -> Chase<'v, 'o> {
        let answer = Default::default();
        let passed = Default::default();
        let mut chase = Chase { view, wanted, outside, answer, passed };
        chase.add(found, &wanted.name, None);
        chase
    }

    /// The next name to resolve, with the referral to its servers if a page has one. `None` at the end.
    fn next_step(&mut self) -> Option<(QueryName, Option<Referral>)> {
        let answer = &mut self.answer;
        let referral = Referral::take(self.view, answer, &self.wanted.name);
        let name = referral.as_ref().map(|referral| referral.name).or(answer.outside.take())?;
        if self.passed.iter().any(|passed| passed.wire() == name.wire()) {
            answer.authentic = false;
            answer.add_error(EDE_OTHER, CIRCLE);
            return None;
        }
        if self.passed.len() >= CNAME_CHAIN_MAX {
            answer.authentic = false;
            answer.add_error(EDE_OTHER, "the chain of aliases (CNAME) is too long");
            return None;
        }
        Some((name, referral))
    }

    /// Takes the remaining steps, until the deadline.
    async fn run(mut self, recursion: Recursion<'o>) -> Answer<'v> {
        while let Some((name, referral)) = self.next_step() {
            let next = Wanted { name, ..self.wanted };
            let zone = referral.as_ref().map(|referral| referral.zone.name);
            let delegation;
            let seeking = match referral {
                None => self.outside.resolve(next),
                Some(referral) => {
                    delegation = recursion.start_delegation();
                    Box::pin(delegation.resolve(self.view, next, referral))
                }
            };

            let Ok(found) = timeout_at(recursion.deadline, seeking).await else {
                let text = "timeout while following aliases";
                return Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
            };
            self.add(found, &name, zone.as_ref());
            self.passed.push(name);
        }
        self.finish()
    }

    /// The answer, in which no name of the overrides or the hosts file is denied.
    ///
    /// Such a name is forwarded for types other than its addresses. NXDOMAIN holds for all types (RFC 2308 section 5), so
    /// a client's cache would deny the addresses too. It gets "no data" instead.
    fn finish(self) -> Answer<'v> {
        let Chase { view, wanted, mut answer, .. } = self;
        if answer.rcode != Rcode::NXDOMAIN {
            return answer;
        }
        let Some(aliases) = aliases_to_own_name(view, &answer, &wanted) else { return answer };

        keep_aliases(&mut answer, &wanted.name, &aliases);
        answer.authentic = false;
        for error in &mut answer.errors {
            if error.code == EDE_STALE_NXDOMAIN {
                error.code = EDE_STALE;
            }
        }
        answer
    }

    /// Adds what was found for `name`, by the servers of `zone` if they have no other.
    fn add(&mut self, mut found: Answer<'static>, name: &QueryName, zone: Option<&QueryName>) {
        let Wanted { name: asked, qtype, .. } = &self.wanted;
        let back = cut(self.view, &mut found, name, *qtype, self.outside, zone);
        found.add_hidden(self.view, name);
        let begun = std::mem::take(&mut self.answer);
        self.answer = match self.passed.is_empty() && name.wire() == asked.wire() {
            true => found,
            false => begun.followed_by(found, name),
        };
        let follows = ![RecordType::CNAME, RecordType::ANY].contains(qtype);
        let Some(target) = back.filter(|_| follows) else { return };
        if target.wire() == asked.wire() {
            return self.answer.add_error(EDE_OTHER, CIRCLE);
        }
        let mut said = Answer::look_up(self.view, &target, *qtype);
        // That error is for servers without a resolver. Here the next step forwards the target.
        said.errors.retain(|error| error.code != EDE_NOT_AUTHORITATIVE);
        let outside = said.outside;
        let was_authentic = self.answer.authentic && said.answer.is_empty();
        self.answer = std::mem::take(&mut self.answer).followed_by(said, &target);
        self.answer.outside = outside;

        // The pages have added no record, so the servers of the next step decide about AD.
        if was_authentic && leads_out(&self.answer, &self.wanted.name) {
            self.answer.authentic = true;
        }
    }
}

/// Removes an upstream resolver's records for names about which others are asked: pages, this machine, the servers of
/// a rule. `zone` is that of the server, if it has no other. Returns the first such name that an alias leads to, or the
/// last one if the server has not followed it.
fn cut(
    view: &View,
    found: &mut Answer<'static>,
    name: &QueryName,
    qtype: RecordType,
    resolver: &dyn Resolver,
    zone: Option<&QueryName>,
) -> Option<QueryName> {
    alias(found, name, name)?;
    let mut passed = vec![*name];
    let target = loop {
        let last = passed.last()?;
        let Some(target) = alias(found, last, name) else {
            // A server that does not recurse says the alias alone. Others add the SOA if there is nothing at its target.
            let is_whole = passed.len() == 1
                || found.rcode != Rcode::NOERROR
                || found.answer.iter().any(|part| part.rtype == qtype)
                || found.authority.iter().any(|part| part.rtype == RecordType::SOA);
            return passed.pop().filter(|_| !is_whole);
        };
        if passed.iter().any(|passed| passed.wire() == target.wire()) {
            found.add_error(EDE_OTHER, CIRCLE);
            return None;
        }
        // The servers of a zone know nothing about other names.
        let is_other = zone.is_some_and(|zone| target.cut_at(zone.wire()).is_none());
        let outside = Answer::look_up(view, &target, qtype).outside;
        if outside.is_none_or(|outside| outside.wire() != target.wire())
            || is_other
            || resolver.has_other_servers(last, &target)
        {
            break target;
        }
        passed.push(target);
    };
    keep_aliases(found, name, &passed);
    Some(target)
}

/// The names whose aliases lead from the queried name to the first name of the overrides or the hosts file. `None` if the
/// answer reaches no such name.
fn aliases_to_own_name(
    view: &View,
    answer: &Answer<'_>,
    wanted: &Wanted,
) -> Option<Vec<QueryName>> {
    // A page wins over the overrides, also where it denies a name.
    let is_forwarded = |name: &QueryName| {
        let outside = Answer::look_up(view, name, wanted.qtype).outside;
        outside.is_some_and(|outside| outside.wire() == name.wire())
    };

    let mut aliases = Vec::new();
    let mut name = wanted.name;
    // Only a loop has more steps than the answer has record sets.
    while aliases.len() <= answer.answer.len() {
        if view.own_names().has(name.wire()) && is_forwarded(&name) {
            return Some(aliases);
        }
        let target = alias(answer, &name, &wanted.name)?;
        aliases.push(name);
        name = target;
    }
    None
}

/// Reduces the answer for `asked` to the records of `aliases`. What it said about their target is dropped, also a denial
/// and its proof.
fn keep_aliases(answer: &mut Answer<'_>, asked: &QueryName, aliases: &[QueryName]) {
    let owner = |part: &Part<'_>| part.owner.clone().unwrap_or_else(|| asked.wire().into());
    answer.answer.retain(|part| {
        let owner = owner(part);
        // The alias itself, or one made by a DNAME above it.
        let is_signed_dname = |rdata: &[u8]| rdata.starts_with(&RecordType::DNAME.0.to_be_bytes());
        let is_dname = part.rtype == RecordType::DNAME
            || part.rtype == RecordType::RRSIG && part.iter().any(|record| is_signed_dname(record.rdata));
        aliases.iter().any(|name| name.cut_at(&owner).is_some_and(|label| label == 0 || is_dname))
    });
    answer.authority.clear();
    answer.rcode = Rcode::NOERROR;
}
