//! Validates an answer alias by alias, and keeps only the records that were checked.

use std::{pin::pin, sync::Arc};

use djdns_base::util::mutex::lock;
use djdns_page::record::RecordType;
use futures_util::future::join_all;
use tokio::time::timeout;

use super::{
    BogusError, DomainTrust, TrustChain, ValidationFault, ValidationVerdict, Validator,
    absence::ProvenExistence,
    budget::{VerifyContext, WorkBudget},
    chain::WalkGoal,
    has_unknown_tld, is_private_name,
    record_set::SignedRecordSet,
    retry::BogusResponses,
    route::ValidationRoute,
    steps::{AnswerStep, name_in_owning_zone, split_at_aliases},
    zone::{DelegationStatus, VerifiedRecords, VerifiedZone},
};
use crate::{
    Rcode,
    forward::{
        CLIENT_TIMEOUT,
        cache::{FailureReason, Key},
        flights::NoAnswerReason,
        network::ForwardingState,
        reply::{KeptResponse, Record},
        secure::limit_ttl_and_trust,
    },
    limits::{DNSSEC_BACKGROUND_TIMEOUT, DNSSEC_PARALLEL_CHAINS_MAX, FORWARD_CHECK_TIMEOUT},
    query_name::QueryName,
};

/// Why there is no validated answer.
enum ValidationFailure {
    Bogus(BogusError),
    NoAnswer(NoAnswerReason),
}

impl Validator {
    /// Finds the upstreams that remove signatures, and verifies the root's keys.
    pub(crate) async fn probe_upstreams(&self, network: &ForwardingState) {
        for upstream in network.default_upstreams() {
            self.probe_upstream(network, upstream).await;
        }
        let _ = self
            .find_signed_zone(
                ValidationRoute::for_upstreams(network, &WorkBudget::default()),
                &QueryName::ROOT,
                WalkGoal::Signer,
                None,
            )
            .await;
    }

    /// The validated answer of the upstreams.
    pub(crate) async fn resolve(
        &self,
        network: &ForwardingState,
        key: &Key,
    ) -> Result<KeptResponse, NoAnswerReason> {
        self.resolve_via_route(ValidationRoute::for_upstreams(network, &WorkBudget::default()), key)
            .await
    }

    /// Asks servers until an answer is secure, or proves to be unsigned.
    ///
    /// On a slow link this takes longer than a client waits, so that the client's next query finds the answer.
    pub(crate) async fn resolve_via_route(
        &self,
        route: ValidationRoute<'_>,
        key: &Key,
    ) -> Result<KeptResponse, NoAnswerReason> {
        let name = QueryName::read(&key.name).ok_or(NoAnswerReason::Upstreams)?;
        let qtype = RecordType(key.qtype);

        let mut validating = pin!(self.query_and_validate(route, &name, qtype));
        let result = match timeout(CLIENT_TIMEOUT, &mut validating).await {
            Ok(result) => result,
            Err(_) => {
                // Neither limit says anything about the name, so these errors are not cached.
                let _permit =
                    self.background.try_acquire().map_err(|_| NoAnswerReason::OverBudget)?;
                let result = timeout(DNSSEC_BACKGROUND_TIMEOUT, validating).await;
                result.map_err(|_| NoAnswerReason::OverBudget)?
            }
        };

        match result {
            Ok(kept) if key.dnssec_ok || kept.referred_zone().is_some() => Ok(kept),
            Ok(kept) => Ok(strip_dnssec_records(kept, qtype)),
            // The validator itself remembers for a moment which keys are missing.
            Err(ValidationFailure::Bogus(bogus)) if bogus.fault == ValidationFault::Unanswered => {
                Err(NoAnswerReason::Unreachable)
            }
            Err(ValidationFailure::Bogus(bogus)) => {
                Err(NoAnswerReason::Bogus(Arc::new(FailureReason {
                    error: bogus.extended_error(),
                    by: None,
                })))
            }
            Err(ValidationFailure::NoAnswer(reason)) => Err(reason),
        }
    }

    /// Whether a rule keeps a name from being validated. A trust anchor within the rule's domain overrides that.
    pub(crate) fn is_exempt_by_rule(&self, network: &ForwardingState, name: &[u8]) -> bool {
        let Some(name) = QueryName::read(name).filter(|name| network.has_rule(name)) else {
            return false;
        };
        let (label, DomainTrust::Anchor(_)) = self.settings.find_closest_trust_setting(&name)
        else {
            return true;
        };

        let zone = QueryName::read(name.suffix(label)).unwrap_or(QueryName::ROOT);
        zone.labels() == 0
            || !network.has_rule(&zone)
            || network.uses_different_resolvers(&zone, &name)
    }

    /// Whether a name is validated from a trust anchor below the root.
    pub(crate) fn has_own_anchor(&self, name: &QueryName) -> bool {
        matches!(self.settings.find_closest_trust_setting(name), (label, DomainTrust::Anchor(_)) if label < name.labels())
    }

    /// Validates the address of a name again, and returns the zones that lead to the name.
    pub(crate) async fn trace_chain_of_trust(
        &self,
        network: &ForwardingState,
        name: &QueryName,
    ) -> TrustChain {
        let work = WorkBudget::default();
        let route = ValidationRoute::for_upstreams(network, &work);
        let mut links = Vec::new();
        if self.is_exempt_by_rule(network, name.wire()) {
            return TrustChain { links, verdict: ValidationVerdict::Ruled };
        }

        let result =
            timeout(FORWARD_CHECK_TIMEOUT, self.query_and_validate(route, name, RecordType::A))
                .await;
        let verdict = match result {
            Ok(Ok(kept)) if kept.authentic => ValidationVerdict::Secure,
            Ok(Ok(_)) if self.find_trust_anchor(route, name).is_none() => ValidationVerdict::Exempt,
            Ok(Ok(_)) if self.may_be_unsigned(route, name).await == Ok(true) => {
                ValidationVerdict::Private
            }
            Ok(Ok(_)) => ValidationVerdict::Insecure,
            Ok(Err(ValidationFailure::Bogus(bogus))) => ValidationVerdict::Bogus(bogus),
            Ok(Err(ValidationFailure::NoAnswer(_))) | Err(_) => ValidationVerdict::Unanswered,
        };

        if !matches!(verdict, ValidationVerdict::Private | ValidationVerdict::Unanswered) {
            let walk = self.find_signed_zone(route, name, WalkGoal::AnyName, Some(&mut links));
            let _ = timeout(FORWARD_CHECK_TIMEOUT, walk).await;
        }
        TrustChain { links, verdict }
    }

    async fn query_and_validate(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        qtype: RecordType,
    ) -> Result<KeptResponse, ValidationFailure> {
        let mut rejected = BogusResponses::default();
        let result = self.query_until_valid(route, name, qtype, &mut rejected).await;
        result.map_err(|reason| {
            rejected.reason.map_or(ValidationFailure::NoAnswer(reason), ValidationFailure::Bogus)
        })
    }

    async fn query_until_valid(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
        qtype: RecordType,
        rejected: &mut BogusResponses,
    ) -> Result<KeptResponse, NoAnswerReason> {
        let deadline = self.ticks.now() + route.query_timeout();
        loop {
            let asking = route.query_with_signatures(name, qtype, &rejected.servers);
            let (server, mut kept) = if rejected.servers.is_empty() {
                asking.await?
            } else {
                // The client gets the reason in time, even if the other servers are silent.
                let time_left = deadline.since(self.ticks.now());
                timeout(time_left, asking).await.unwrap_or(Err(NoAnswerReason::Upstreams))?
            };
            let block = kept.blocking_error();
            let error_options = std::mem::take(&mut kept.error_options);
            self.record_response(route, server, &kept);

            let mut result = Box::pin(self.validate_response(route, name, qtype, &kept)).await;
            if let Err(BogusError { fault: ValidationFault::UnknownKey(zone), .. }) = &result
                && self.forget_zone_keys(&route.cache_key(zone.wire()))
            {
                result = Box::pin(self.validate_response(route, name, qtype, &kept)).await;
            }

            // No other upstream may resolve a blocked name. The records of the block are not given, since anyone can forge them.
            if let Some(error) = block.filter(|_| result.is_err()) {
                return Err(NoAnswerReason::Bogus(Arc::new(FailureReason {
                    error,
                    by: Some(server),
                })));
            }
            if result.is_err() && route.work.is_exhausted() {
                rejected.reason =
                    Some(BogusError::new(name.wire(), qtype, ValidationFault::TooLarge));
                return Err(NoAnswerReason::OverBudget);
            }
            if route.goes_to_upstreams() {
                let mut forgeries = lock(&self.forgeries);
                match &result {
                    Ok(valid) => forgeries.record_valid_answer(server, name, qtype, valid),
                    Err(bogus) => {
                        forgeries.record_bogus_answer(server, qtype, bogus, self.ticks.now());
                    }
                }
            }

            match result {
                Ok(valid) => return Ok(KeptResponse { error_options, ..valid }),
                // A machine needs these names to set its clock. A wrong clock also keeps an encrypted upstream from sending keys.
                // An unchecked referral would count for all names of its zone.
                Err(bogus)
                    if (bogus.may_be_clock_error()
                        || bogus.fault == ValidationFault::Unanswered)
                        && route.network.is_time_server(name)
                        && kept.referred_zone().is_none() =>
                {
                    return Ok(limit_ttl_and_trust(kept));
                }
                Err(bogus) => {
                    self.record_bogus_response(route, rejected, server, &kept, bogus).await;
                }
            }
        }
    }

    /// Follows the aliases of a response. Returns the records on the way, with AD if all of them are secure.
    async fn validate_response(
        &self,
        route: ValidationRoute<'_>,
        asked: &QueryName,
        qtype: RecordType,
        kept: &KeptResponse,
    ) -> Result<KeptResponse, BogusError> {
        if let Some(cut) = kept.referred_zone().and_then(QueryName::read) {
            return Box::pin(self.validate_referral(route, &cut, kept)).await;
        }
        // Signatures have no signature, and the root has no zone above it.
        if qtype == RecordType::RRSIG || (qtype == RecordType::DS && asked.labels() == 0) {
            return Ok(KeptResponse { authentic: false, ..kept.clone() });
        }

        let steps = self.split_into_steps(route, asked, qtype, kept)?;
        let mut checked = ValidatedResponse::new(kept, self.verify_context(route));
        for group in steps.chunks(DNSSEC_PARALLEL_CHAINS_MAX) {
            let mut walks = Vec::with_capacity(group.len());
            for step in group {
                walks.push(Box::pin(self.find_signing_zone(route, step)));
            }

            let zones = join_all(walks).await;
            for (step, zone) in group.iter().zip(zones) {
                checked.verify_and_add_step(step, zone?.as_deref())?;
            }
        }

        let negative = match steps.last() {
            Some(AnswerStep::Denial { .. } | AnswerStep::Dname(_, None)) | None => true,
            // An alias into another zone is the whole answer of a delegated server.
            Some(_) if !route.goes_to_upstreams() => false,
            Some(AnswerStep::Records(set)) => ![set.rtype, RecordType::ANY].contains(&qtype),
            Some(AnswerStep::Dname(..)) => ![RecordType::CNAME, RecordType::ANY].contains(&qtype),
        };
        Ok(checked.into_cached_answer(negative))
    }

    /// The steps of a response, up to a target that is asked for separately.
    fn split_into_steps<'r>(
        &self,
        route: ValidationRoute<'_>,
        asked: &QueryName,
        qtype: RecordType,
        kept: &'r KeptResponse,
    ) -> Result<Vec<AnswerStep<'r>>, BogusError> {
        let anchor_label = |name: &QueryName| {
            self.find_trust_anchor(route, name).map_or(name.labels(), |(top, _)| top)
        };

        split_at_aliases(
            kept,
            asked,
            qtype,
            anchor_label,
            |alias: &QueryName, target: &QueryName| {
                route.can_answer_for(&name_in_owning_zone(target, qtype))
                    && !self.is_exempt_by_rule(route.network, target.wire())
                    && !route.network.uses_different_resolvers(alias, target)
            },
        )
    }

    /// Adds the verified DS records of the zone `cut` to a referral. It gets none if that zone is proved to be unsigned.
    async fn validate_referral(
        &self,
        route: ValidationRoute<'_>,
        cut: &QueryName,
        kept: &KeptResponse,
    ) -> Result<KeptResponse, BogusError> {
        if self.find_trust_anchor(route, cut).is_none() {
            return Ok(kept.clone());
        }
        let parent = name_in_owning_zone(cut, RecordType::DS);
        let Some(above) = self.find_signed_zone(route, &parent, WalkGoal::AnyName, None).await?
        else {
            return Ok(kept.clone());
        };

        let (below, ttl) = self.query_delegation_status(route, cut, &above, None).await?;
        let digests = match below {
            DelegationStatus::Inside => {
                return Err(BogusError::new(cut.wire(), RecordType::NS, ValidationFault::Unsigned));
            }
            DelegationStatus::Unsigned => Vec::new(),
            DelegationStatus::Signed(digests) => digests,
        };

        let mut authority = kept.authority.to_vec();
        for record in &mut authority {
            record.ttl = record.ttl.min(ttl);
        }
        for digest in digests {
            let owner = cut.wire().into();
            authority.push(Record { owner, rtype: RecordType::DS, ttl, rdata: digest.into() });
        }
        Ok(KeptResponse { authority: authority.into(), ..kept.clone() })
    }

    /// The zone that has to verify a step. `None` if the step needs no signature.
    async fn find_signing_zone(
        &self,
        route: ValidationRoute<'_>,
        step: &AnswerStep<'_>,
    ) -> Result<Option<Arc<VerifiedZone>>, BogusError> {
        let (name, rtype, signer) = step.name_type_and_signer();
        let holder = name_in_owning_zone(name, rtype);
        let Some((top, _)) = self.find_trust_anchor(route, &holder) else { return Ok(None) };

        // A zone above a trust anchor has no say below it.
        let anchor_len = holder.suffix(top).len();
        let signer = signer.filter(|zone| zone.len() >= anchor_len);

        let zone = match signer.and_then(QueryName::read) {
            Some(apex) => self.find_signed_zone(route, &apex, WalkGoal::Signer, None).await?,
            None if self.may_be_unsigned(route, name).await? => None,
            None => self.find_signed_zone(route, &holder, WalkGoal::AnyName, None).await?,
        };
        match zone {
            Some(zone) if Some(zone.name.wire()) != signer => {
                Err(BogusError::new(name.wire(), rtype, ValidationFault::Unsigned))
            }
            zone => Ok(zone),
        }
    }

    /// Whether a name is private, and has no trust anchor of its own.
    async fn may_be_unsigned(
        &self,
        route: ValidationRoute<'_>,
        name: &QueryName,
    ) -> Result<bool, BogusError> {
        if !route.goes_to_upstreams()
            || self.settings.find_closest_trust_setting(name).0 != name.labels()
        {
            return Ok(false);
        }
        if is_private_name(name) || !has_unknown_tld(name) {
            return Ok(is_private_name(name));
        }

        // The top-level domain may be newer than this program, so the root has to deny it.
        let top = QueryName::read(name.suffix(name.labels() - 1)).unwrap_or(QueryName::ROOT);
        let zone = Box::pin(self.find_signed_zone(route, &top, WalkGoal::AnyName, None)).await?;
        Ok(zone.is_none_or(|zone| zone.name.is_root()))
    }
}

/// The checked part of a response.
struct ValidatedResponse<'r> {
    response: &'r KeptResponse,
    context: VerifyContext<'r>,
    rcode: Rcode,
    answer: Vec<Record>,
    authority: Vec<Record>,
    is_secure: bool,
}

impl<'r> ValidatedResponse<'r> {
    fn new(response: &'r KeptResponse, context: VerifyContext<'r>) -> ValidatedResponse<'r> {
        ValidatedResponse {
            response,
            context,
            rcode: Rcode::NOERROR,
            answer: Vec::new(),
            authority: Vec::new(),
            is_secure: true,
        }
    }

    /// Verifies a step with its zone, if it needs one, and adds its records.
    fn verify_and_add_step(
        &mut self,
        step: &AnswerStep<'_>,
        zone: Option<&VerifiedZone>,
    ) -> Result<(), BogusError> {
        self.is_secure &= zone.is_some();
        match step {
            AnswerStep::Records(set) => {
                self.add_records(set, zone)?;
            }
            // It is undefined where such a DNAME leads (RFC 4592 section 4.4).
            AnswerStep::Dname(set, _)
                if zone.is_some() && set.wildcard_encloser_label().is_some() =>
            {
                return Err(set.to_bogus_error(ValidationFault::FromWildcard));
            }
            AnswerStep::Dname(set, alias) => {
                let ttl = self.add_records(set, zone)?;
                match alias {
                    Some(alias) => self.answer.push(Record { ttl, ..alias.clone() }),
                    None => self.rcode = Rcode::YXDOMAIN,
                }
            }
            AnswerStep::Denial { name, qtype, .. } => self.add_denial(name, *qtype, zone)?,
        }
        Ok(())
    }

    /// Returns the TTL of the set.
    fn add_records(
        &mut self,
        set: &SignedRecordSet<'_>,
        zone: Option<&VerifiedZone>,
    ) -> Result<u32, BogusError> {
        let mut ttl = set.ttl();
        if let Some(zone) = zone {
            let verified = zone.verify_record_set(set, &self.response.authority, self.context)?;
            ttl = verified.ttl;
            self.add_proofs(verified);
        }

        self.answer.extend(set.copy_with_max_ttl(ttl));
        Ok(ttl)
    }

    fn add_denial(
        &mut self,
        name: &QueryName,
        qtype: RecordType,
        zone: Option<&VerifiedZone>,
    ) -> Result<(), BogusError> {
        let response = self.response;
        let Some(zone) = zone else {
            self.rcode = response.rcode;
            self.authority = response.authority.to_vec();
            return Ok(());
        };

        // The response code has no signature, so the proof decides it.
        let verified =
            zone.verify_denial(name, qtype, response.rcode, &response.authority, self.context)?;
        self.rcode = match verified.presence {
            ProvenExistence::Absent => Rcode::NXDOMAIN,
            ProvenExistence::Open => response.rcode,
            _ => Rcode::NOERROR,
        };
        self.add_proofs(verified);
        Ok(())
    }

    fn add_proofs(&mut self, verified: VerifiedRecords) {
        self.is_secure &= verified.presence != ProvenExistence::Open;
        for proof in verified.proofs {
            let is_same =
                |record: &Record| (&record.owner, &record.rdata) == (&proof.owner, &proof.rdata);
            if !self.authority.iter().any(is_same) {
                self.authority.push(proof);
            }
        }
    }

    fn into_cached_answer(self, negative: bool) -> KeptResponse {
        KeptResponse {
            rcode: self.rcode,
            authentic: self.is_secure,
            answer: self.answer.into(),
            authority: self.authority.into(),
            error_options: Box::default(),
            negative,
            from: self.response.from.clone(),
        }
    }
}

/// Removes the records that only a client with DO gets (RFC 4035 section 3.2.1).
fn strip_dnssec_records(kept: KeptResponse, qtype: RecordType) -> KeptResponse {
    let is_plain = |record: &Record| record.rtype != RecordType::RRSIG || qtype == record.rtype;
    let answer = kept.answer.into_vec().into_iter().filter(is_plain).collect();
    let authority = kept.authority.into_vec().into_iter();
    let authority = authority.filter(|record| record.rtype == RecordType::SOA).collect();
    KeptResponse { answer, authority, ..kept }
}
