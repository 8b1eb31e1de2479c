//! Validates an answer alias by alias, and keeps only the records that were checked.

use std::{pin::pin, sync::Arc};

use futures_util::future::join_all;
use tokio::time::timeout;

use super::{
    Bogus, Chain, Fault, Trust, Validator, Verdict,
    absence::Presence,
    budget::{Context, WorkBudget},
    chain::Goal,
    has_unknown_top, is_private,
    record_set::RecordSet,
    retry::Rejected,
    route::Route,
    steps::{Step, holder, split},
    zone::{Below, Verified, Zone},
};
use crate::{
    dns::{
        Rcode,
        forward::{
            CLIENT_TIMEOUT,
            cache::{Key, Rejection},
            flights::NoAnswer,
            network::Network,
            reply::{Kept, Record},
            secure::short_lived,
        },
        query_name::QueryName,
    },
    limits::{DNSSEC_BACKGROUND_TIMEOUT, DNSSEC_CHAINS_AT_ONCE, FORWARD_CHECK_TIMEOUT},
    page::record::RecordType,
    util::mutex::lock,
};

/// Why there is no validated answer.
enum Invalid {
    Bogus(Bogus),
    NoAnswer(NoAnswer),
}

impl Validator {
    /// Finds the upstreams that remove signatures, and verifies the root's keys.
    pub(crate) async fn probe(&self, network: &Network) {
        for upstream in network.default_upstreams() {
            self.probe_upstream(network, upstream).await;
        }
        let _ = self
            .zone_of(
                Route::upstreams(network, &WorkBudget::default()),
                &QueryName::ROOT,
                Goal::Signer,
                None,
            )
            .await;
    }

    /// The validated answer of the upstreams.
    pub(crate) async fn resolve(&self, network: &Network, key: &Key) -> Result<Kept, NoAnswer> {
        self.resolve_by(Route::upstreams(network, &WorkBudget::default()), key).await
    }

    /// Asks servers until an answer is secure, or proves to be unsigned.
    ///
    /// On a slow link this takes longer than a client waits, so that the client's next query finds the answer.
    pub(crate) async fn resolve_by(&self, route: Route<'_>, key: &Key) -> Result<Kept, NoAnswer> {
        let name = QueryName::read(&key.name).ok_or(NoAnswer::Upstreams)?;
        let qtype = RecordType(key.qtype);

        let mut validating = pin!(self.validated(route, &name, qtype));
        let result = match timeout(CLIENT_TIMEOUT, &mut validating).await {
            Ok(result) => result,
            Err(_) => {
                // Neither limit says anything about the name, so these errors are not cached.
                let _permit = self.background.try_acquire().map_err(|_| NoAnswer::OverBudget)?;
                let result = timeout(DNSSEC_BACKGROUND_TIMEOUT, validating).await;
                result.map_err(|_| NoAnswer::OverBudget)?
            }
        };

        match result {
            Ok(kept) if key.dnssec_ok || kept.referred_zone().is_some() => Ok(kept),
            Ok(kept) => Ok(without_proofs(kept, qtype)),
            // The validator itself remembers for a moment which keys are missing.
            Err(Invalid::Bogus(bogus)) if bogus.fault == Fault::Unanswered => {
                Err(NoAnswer::Unreachable)
            }
            Err(Invalid::Bogus(bogus)) => Err(NoAnswer::Bogus(Arc::new(Rejection {
                error: bogus.extended_error(),
                by: None,
            }))),
            Err(Invalid::NoAnswer(reason)) => Err(reason),
        }
    }

    /// Whether a rule keeps a name from being validated. A trust anchor within the rule's domain overrides that.
    pub(crate) fn is_ruled(&self, network: &Network, name: &[u8]) -> bool {
        let Some(name) = QueryName::read(name).filter(|name| network.has_rule(name)) else {
            return false;
        };
        let (label, Trust::Anchor(_)) = self.settings.closest(&name) else { return true };

        let zone = QueryName::read(name.suffix(label)).unwrap_or(QueryName::ROOT);
        zone.labels() == 0 || !network.has_rule(&zone) || network.has_other_servers(&zone, &name)
    }

    /// Whether a name is validated from a trust anchor below the root.
    pub(crate) fn has_own_anchor(&self, name: &QueryName) -> bool {
        matches!(self.settings.closest(name), (label, Trust::Anchor(_)) if label < name.labels())
    }

    /// Validates the address of a name again, and returns the zones that lead to the name.
    pub(crate) async fn explain(&self, network: &Network, name: &QueryName) -> Chain {
        let work = WorkBudget::default();
        let route = Route::upstreams(network, &work);
        let mut links = Vec::new();
        if self.is_ruled(network, name.wire()) {
            return Chain { links, verdict: Verdict::Ruled };
        }

        let result =
            timeout(FORWARD_CHECK_TIMEOUT, self.validated(route, name, RecordType::A)).await;
        let verdict = match result {
            Ok(Ok(kept)) if kept.authentic => Verdict::Secure,
            Ok(Ok(_)) if self.anchor(route, name).is_none() => Verdict::Exempt,
            Ok(Ok(_)) if self.may_be_unsigned(route, name).await == Ok(true) => Verdict::Private,
            Ok(Ok(_)) => Verdict::Insecure,
            Ok(Err(Invalid::Bogus(bogus))) => Verdict::Bogus(bogus),
            Ok(Err(Invalid::NoAnswer(_))) | Err(_) => Verdict::Unanswered,
        };

        if !matches!(verdict, Verdict::Private | Verdict::Unanswered) {
            let walk = self.zone_of(route, name, Goal::AnyName, Some(&mut links));
            let _ = timeout(FORWARD_CHECK_TIMEOUT, walk).await;
        }
        Chain { links, verdict }
    }

    async fn validated(
        &self,
        route: Route<'_>,
        name: &QueryName,
        qtype: RecordType,
    ) -> Result<Kept, Invalid> {
        let mut rejected = Rejected::default();
        let result = self.first_valid(route, name, qtype, &mut rejected).await;
        result.map_err(|reason| rejected.reason.map_or(Invalid::NoAnswer(reason), Invalid::Bogus))
    }

    async fn first_valid(
        &self,
        route: Route<'_>,
        name: &QueryName,
        qtype: RecordType,
        rejected: &mut Rejected,
    ) -> Result<Kept, NoAnswer> {
        let deadline = self.ticks.now() + route.query_lifetime();
        loop {
            let asking = route.ask(name, qtype, &rejected.servers);
            let (server, mut kept) = if rejected.servers.is_empty() {
                asking.await?
            } else {
                // The client gets the reason in time, even if the other servers are silent.
                let time_left = deadline.since(self.ticks.now());
                timeout(time_left, asking).await.unwrap_or(Err(NoAnswer::Upstreams))?
            };
            let block = kept.block();
            let opt = kept.take_opt();
            self.note_response(route, server, &kept);

            let mut result = Box::pin(self.check(route, name, qtype, &kept)).await;
            if let Err(Bogus { fault: Fault::UnknownKey(zone), .. }) = &result
                && self.forget(&route.cache_key(zone.wire()))
            {
                result = Box::pin(self.check(route, name, qtype, &kept)).await;
            }

            // No other upstream may resolve a blocked name. The records of the block are not given, since anyone can forge them.
            if let Some(error) = block.filter(|_| result.is_err()) {
                return Err(NoAnswer::Bogus(Arc::new(Rejection { error, by: Some(server) })));
            }
            if result.is_err() && route.work.is_spent() {
                rejected.reason = Some(Bogus::new(name.wire(), qtype, Fault::TooLarge));
                return Err(NoAnswer::OverBudget);
            }
            if route.is_upstreams() {
                let mut forgeries = lock(&self.forgeries);
                match &result {
                    Ok(valid) => forgeries.note_valid(server, name, qtype, valid),
                    Err(bogus) => forgeries.note_bogus(server, qtype, bogus, self.ticks.now()),
                }
            }

            match result {
                Ok(valid) => return Ok(valid.with_opt(opt)),
                // A machine needs these names to set its clock. A wrong clock also keeps an encrypted upstream from sending keys.
                // An unchecked referral would count for all names of its zone.
                Err(bogus)
                    if (bogus.is_of_dates() || bogus.fault == Fault::Unanswered)
                        && route.network.is_time_server(name)
                        && kept.referred_zone().is_none() =>
                {
                    return Ok(short_lived(kept));
                }
                Err(bogus) => self.reject(route, rejected, server, &kept, bogus).await,
            }
        }
    }

    /// Follows the aliases of a response. Returns the records on the way, with AD if all of them are secure.
    async fn check(
        &self,
        route: Route<'_>,
        asked: &QueryName,
        qtype: RecordType,
        kept: &Kept,
    ) -> Result<Kept, Bogus> {
        if let Some(cut) = kept.referred_zone().and_then(QueryName::read) {
            return Box::pin(self.check_referral(route, &cut, kept)).await;
        }
        // Signatures have no signature, and the root has no zone above it.
        if qtype == RecordType::RRSIG || (qtype == RecordType::DS && asked.labels() == 0) {
            return Ok(Kept { authentic: false, ..kept.clone() });
        }

        let steps = self.steps(route, asked, qtype, kept)?;
        let mut checked = Checked::new(kept, self.context(route));
        for group in steps.chunks(DNSSEC_CHAINS_AT_ONCE) {
            let mut walks = Vec::with_capacity(group.len());
            for step in group {
                walks.push(Box::pin(self.signer(route, step)));
            }

            let zones = join_all(walks).await;
            for (step, zone) in group.iter().zip(zones) {
                checked.add(step, zone?.as_deref())?;
            }
        }

        let negative = match steps.last() {
            Some(Step::Denial { .. } | Step::Dname(_, None)) | None => true,
            // An alias into another zone is the whole answer of a delegated server.
            Some(_) if !route.is_upstreams() => false,
            Some(Step::Records(set)) => ![set.rtype, RecordType::ANY].contains(&qtype),
            Some(Step::Dname(..)) => ![RecordType::CNAME, RecordType::ANY].contains(&qtype),
        };
        Ok(checked.into_kept(negative))
    }

    /// The steps of a response, up to a target that is asked for separately.
    fn steps<'r>(
        &self,
        route: Route<'_>,
        asked: &QueryName,
        qtype: RecordType,
        kept: &'r Kept,
    ) -> Result<Vec<Step<'r>>, Bogus> {
        let anchor_label =
            |name: &QueryName| self.anchor(route, name).map_or(name.labels(), |(top, _)| top);

        split(kept, asked, qtype, anchor_label, |alias: &QueryName, target: &QueryName| {
            route.serves(&holder(target, qtype))
                && !self.is_ruled(route.network, target.wire())
                && !route.network.has_other_servers(alias, target)
        })
    }

    /// Adds the verified DS records of the zone `cut` to a referral. It gets none if that zone is proved to be unsigned.
    async fn check_referral(
        &self,
        route: Route<'_>,
        cut: &QueryName,
        kept: &Kept,
    ) -> Result<Kept, Bogus> {
        if self.anchor(route, cut).is_none() {
            return Ok(kept.clone());
        }
        let parent = holder(cut, RecordType::DS);
        let Some(above) = self.zone_of(route, &parent, Goal::AnyName, None).await? else {
            return Ok(kept.clone());
        };

        let (below, ttl) = self.below(route, cut, &above, None).await?;
        let digests = match below {
            Below::Inside => return Err(Bogus::new(cut.wire(), RecordType::NS, Fault::Unsigned)),
            Below::Unsigned => Vec::new(),
            Below::Signed(digests) => digests,
        };

        let mut authority = kept.authority.to_vec();
        for record in &mut authority {
            record.ttl = record.ttl.min(ttl);
        }
        for digest in digests {
            let owner = cut.wire().into();
            authority.push(Record { owner, rtype: RecordType::DS, ttl, rdata: digest.into() });
        }
        Ok(Kept { authority: authority.into(), ..kept.clone() })
    }

    /// The zone that has to verify a step. `None` if the step needs no signature.
    async fn signer(&self, route: Route<'_>, step: &Step<'_>) -> Result<Option<Arc<Zone>>, Bogus> {
        let (name, rtype, signer) = step.subject();
        let holder = holder(name, rtype);
        let Some((top, _)) = self.anchor(route, &holder) else { return Ok(None) };

        // A zone above a trust anchor has no say below it.
        let anchor_len = holder.suffix(top).len();
        let signer = signer.filter(|zone| zone.len() >= anchor_len);

        let zone = match signer.and_then(QueryName::read) {
            Some(apex) => self.zone_of(route, &apex, Goal::Signer, None).await?,
            None if self.may_be_unsigned(route, name).await? => None,
            None => self.zone_of(route, &holder, Goal::AnyName, None).await?,
        };
        match zone {
            Some(zone) if Some(zone.name.wire()) != signer => {
                Err(Bogus::new(name.wire(), rtype, Fault::Unsigned))
            }
            zone => Ok(zone),
        }
    }

    /// Whether a name is private, and has no trust anchor of its own.
    async fn may_be_unsigned(&self, route: Route<'_>, name: &QueryName) -> Result<bool, Bogus> {
        if !route.is_upstreams() || self.settings.closest(name).0 != name.labels() {
            return Ok(false);
        }
        if is_private(name) || !has_unknown_top(name) {
            return Ok(is_private(name));
        }

        // The top-level domain may be newer than this program, so the root has to deny it.
        let top = QueryName::read(name.suffix(name.labels() - 1)).unwrap_or(QueryName::ROOT);
        let zone = Box::pin(self.zone_of(route, &top, Goal::AnyName, None)).await?;
        Ok(zone.is_none_or(|zone| zone.name.is_root()))
    }
}

/// The checked part of a response.
struct Checked<'r> {
    response: &'r Kept,
    context: Context<'r>,
    rcode: Rcode,
    answer: Vec<Record>,
    authority: Vec<Record>,
    is_secure: bool,
}

impl<'r> Checked<'r> {
    fn new(response: &'r Kept, context: Context<'r>) -> Checked<'r> {
        Checked {
            response,
            context,
            rcode: Rcode::NOERROR,
            answer: Vec::new(),
            authority: Vec::new(),
            is_secure: true,
        }
    }

    /// Verifies a step with its zone, if it needs one, and adds its records.
    fn add(&mut self, step: &Step<'_>, zone: Option<&Zone>) -> Result<(), Bogus> {
        self.is_secure &= zone.is_some();
        match step {
            Step::Records(set) => {
                self.add_records(set, zone)?;
            }
            // It is undefined where such a DNAME leads (RFC 4592 section 4.4).
            Step::Dname(set, _) if zone.is_some() && set.encloser().is_some() => {
                return Err(set.bogus(Fault::FromWildcard));
            }
            Step::Dname(set, alias) => {
                let ttl = self.add_records(set, zone)?;
                match alias {
                    Some(alias) => self.answer.push(Record { ttl, ..alias.clone() }),
                    None => self.rcode = Rcode::YXDOMAIN,
                }
            }
            Step::Denial { name, qtype, .. } => self.add_denial(name, *qtype, zone)?,
        }
        Ok(())
    }

    /// Returns the TTL of the set.
    fn add_records(&mut self, set: &RecordSet<'_>, zone: Option<&Zone>) -> Result<u32, Bogus> {
        let mut ttl = set.ttl();
        if let Some(zone) = zone {
            let verified = zone.verify(set, &self.response.authority, self.context)?;
            ttl = verified.ttl;
            self.add_proofs(verified);
        }

        self.answer.extend(set.copy(ttl));
        Ok(ttl)
    }

    fn add_denial(
        &mut self,
        name: &QueryName,
        qtype: RecordType,
        zone: Option<&Zone>,
    ) -> Result<(), Bogus> {
        let response = self.response;
        let Some(zone) = zone else {
            self.rcode = response.rcode;
            self.authority = response.authority.to_vec();
            return Ok(());
        };

        // The response code has no signature, so the proof decides it.
        let verified = zone.deny(name, qtype, response.rcode, &response.authority, self.context)?;
        self.rcode = match verified.presence {
            Presence::Absent => Rcode::NXDOMAIN,
            Presence::Open => response.rcode,
            _ => Rcode::NOERROR,
        };
        self.add_proofs(verified);
        Ok(())
    }

    fn add_proofs(&mut self, verified: Verified) {
        self.is_secure &= verified.presence != Presence::Open;
        for proof in verified.proofs {
            let is_same = |record: &Record| (&record.owner, &record.rdata) == (&proof.owner, &proof.rdata);
            if !self.authority.iter().any(is_same) {
                self.authority.push(proof);
            }
        }
    }

    fn into_kept(self, negative: bool) -> Kept {
        Kept {
            rcode: self.rcode,
            authentic: self.is_secure,
            answer: self.answer.into(),
            authority: self.authority.into(),
            negative,
            from: self.response.from.clone(),
        }
    }
}

/// Removes the records that only a client with DO gets (RFC 4035 section 3.2.1).
fn without_proofs(kept: Kept, qtype: RecordType) -> Kept {
    let is_plain = |record: &Record| record.rtype != RecordType::RRSIG || qtype == record.rtype;
    let answer = kept.answer.into_vec().into_iter().filter(is_plain).collect();
    let authority = kept.authority.into_vec().into_iter();
    let is_kept = |record: &Record| [RecordType::SOA, RecordType::OPT].contains(&record.rtype);
    let authority = authority.filter(is_kept).collect();
    Kept { answer, authority, ..kept }
}
