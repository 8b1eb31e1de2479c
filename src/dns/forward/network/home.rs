//! Queries to the resolvers of the home network. Their answers are not validated, and never have AD.

use std::{
    borrow::Cow,
    sync::atomic::{AtomicU32, Ordering},
};

use djdns_base::util::{mutex::lock, plural::to_strings};
use djdns_page::record::RecordType;
use tokio::time::timeout;

use super::{ForwardingState, question_for_key};
use crate::{
    Rcode, Special, Upstream, Upstreams,
    forward::{
        Ambient,
        cache::Key,
        exchange::Question,
        flights::NoAnswerReason,
        home::{HomeResolvers, HomeZones},
        policy::QueryPurpose,
        reply::KeptResponse,
        servers::{ServerSet, UpstreamProtocol},
    },
    limits::{HOME_FAILURES_BEFORE_REPORT, HOME_RESOLVER_TIMEOUT},
    query_name::QueryName,
};

/// The home's zones and resolvers in one network.
pub(super) struct HomeResolverState {
    zones: HomeZones,
    /// Whether the home's names take another way than public names.
    is_separate: bool,
    nearby: ResolverGroup,
    announced: ResolverGroup,
    loopback: ResolverGroup,
    /// All of the network's resolvers that may be asked. A mobile network has them at public addresses.
    for_dns64: ResolverGroup,
}

/// Resolvers that are expected to give the same answers.
struct ResolverGroup {
    resolvers: Vec<Upstream>,
    servers: ServerSet,
    /// Consecutive queries without a response.
    failures: AtomicU32,
}

impl HomeResolverState {
    pub(crate) fn new(
        upstreams: &Upstreams,
        protocol: impl Fn(&Upstream) -> UpstreamProtocol,
        ambient: Ambient,
    ) -> HomeResolverState {
        let group = |resolvers: Vec<Upstream>| ResolverGroup {
            servers: ServerSet::new(&resolvers, &protocol, ambient).with_settings(upstreams),
            resolvers,
            failures: AtomicU32::new(0),
        };

        let resolvers = upstreams.home_resolvers();
        let are_defaults = resolvers.announced.is_empty() && resolvers.nearby == upstreams.usual();
        let is_separate = resolvers.has_any() && !are_defaults;

        let HomeResolvers { nearby, announced, loopback } = resolvers;
        HomeResolverState {
            zones: HomeZones::new(&upstreams.home),
            is_separate,
            nearby: group(nearby),
            announced: group(announced),
            loopback: group(loopback),
            for_dns64: group(upstreams.allowed_network_resolvers()),
        }
    }

    /// The groups that are asked for a name, in order.
    fn groups_for_name(&self, name: &QueryName) -> Vec<&ResolverGroup> {
        let mut groups = vec![&self.nearby, &self.announced];
        if Special::default().look_up(name, RecordType::A).is_none() {
            groups.push(&self.loopback);
        }

        groups.retain(|group| !group.resolvers.is_empty());
        groups
    }
}

impl ResolverGroup {
    async fn query_resolvers(&self, question: &Question) -> Option<KeptResponse> {
        let order = self.servers.query_order();
        let response = timeout(
            HOME_RESOLVER_TIMEOUT,
            self.servers.query_until_answered(&order, question, QueryPurpose::Lookup),
        )
        .await;
        let response = response.unwrap_or(Err(NoAnswerReason::Timeout));

        if matches!(response, Ok(_) | Err(NoAnswerReason::BareRefusal(_))) || self.has_refused() {
            self.failures.store(0, Ordering::Relaxed);
        } else {
            self.failures.fetch_add(1, Ordering::Relaxed);
        }

        let (_, kept) = response.ok()?;
        kept.is_answer().then_some(KeptResponse { authentic: false, ..kept })
    }

    fn has_refused(&self) -> bool {
        lock(&self.servers.pool).servers().iter().any(|server| server.refusal.is_some())
    }
}

impl ForwardingState {
    /// Whether a name goes to the resolvers of the home network instead of the default upstreams.
    pub(super) fn is_home_name(&self, name: &QueryName) -> bool {
        self.home.is_separate && self.is_in_home_zone(name)
    }

    /// Answers of the home's resolvers are not validated, so they must not get a name that has its own trust anchor.
    fn is_in_home_zone(&self, name: &QueryName) -> bool {
        self.home.zones.contains(name)
            && !self.has_rule(name)
            && self.validator.as_ref().is_none_or(|validator| !validator.has_own_anchor(name))
    }

    /// Whether the answer to a question may be private to this network.
    pub(super) fn is_private_to_network(&self, key: &Key) -> bool {
        QueryName::read(key.name_without_scope())
            .is_some_and(|name| self.home.zones.contains(&name))
    }

    /// Whether the resolvers of the home network get a question.
    pub(super) fn is_home_question(&self, key: &Key) -> bool {
        if !self.home.is_separate {
            return false;
        }
        let Some(name) = QueryName::read(&key.name) else { return false };

        // A client that validates needs the public proof that the home's domain is unsigned (RFC 8375 section 4).
        let has_public_parent = name.labels() == 1 || name.wire() == b"\x04home\x04arpa\0";
        let is_proof = key.qtype == RecordType::DS.0 && has_public_parent;
        !is_proof && self.is_in_home_zone(&name)
    }

    /// Asks one group after the other, until a group knows the name.
    pub(super) async fn query_home_resolvers(
        &self,
        key: &Key,
    ) -> Result<KeptResponse, NoAnswerReason> {
        let name = QueryName::read(&key.name).ok_or(NoAnswerReason::Upstreams)?;
        let question = question_for_key(key);

        let mut denial = None;
        let mut has_failed = false;
        for group in self.home.groups_for_name(&name) {
            match group.query_resolvers(&question).await {
                Some(kept) if kept.rcode != Rcode::NXDOMAIN => return Ok(kept),
                Some(kept) => denial = Some(kept),
                None => has_failed = true,
            }
        }

        let mut denial = denial.ok_or(NoAnswerReason::Upstreams)?;
        if has_failed {
            // The silent resolver may know the name. A denial without an SOA is not cached.
            denial.authority = Box::default();
            denial.error_options = Box::default();
        }
        Ok(denial)
    }

    /// Why a name of the home has no answer.
    pub(super) fn home_failure_text(&self, name: &QueryName) -> Cow<'static, str> {
        let resolvers = to_strings(self.home_resolvers(name)).join(", ");
        format!("no resolver of this network answers for this name: {resolvers}").into()
    }

    /// The resolvers that get a name instead of the default upstreams, in order. Empty for all other names.
    pub(crate) fn home_resolvers(&self, name: &QueryName) -> Vec<Upstream> {
        if !self.is_home_name(name) {
            return Vec::new();
        }
        self.home
            .groups_for_name(name)
            .into_iter()
            .flat_map(|group| group.resolvers.clone())
            .collect()
    }

    /// The network's resolvers that are not asked until the user agrees.
    pub(crate) fn resolvers_needing_consent(&self) -> Vec<Upstream> {
        self.upstreams.resolvers_awaiting_consent()
    }

    /// The resolvers that would get this name with the user's consent.
    pub(crate) fn resolvers_needing_consent_for(&self, name: &QueryName) -> Vec<Upstream> {
        if !self.is_in_home_zone(name) {
            return Vec::new();
        }

        let mut resolvers = self.resolvers_needing_consent();
        resolvers.retain(|resolver| self.upstreams.home.nearby.contains(resolver));
        resolvers
    }

    /// The network's resolvers, if they do not respond to queries for the home's names.
    pub(crate) fn unresponsive_home_resolvers(&self) -> Vec<Upstream> {
        let group = &self.home.announced;
        let is_silent = group.failures.load(Ordering::Relaxed) >= HOME_FAILURES_BEFORE_REPORT;
        if is_silent { group.resolvers.clone() } else { Vec::new() }
    }

    /// Asks the network's resolvers that are no upstreams. `None` if there is none to ask, or no response.
    pub(crate) async fn query_dns64_resolvers(&self, question: &Question) -> Option<KeptResponse> {
        self.home.for_dns64.query_resolvers(question).await
    }

    /// Whether [`ForwardingState::query_dns64_resolvers`] has a resolver to ask.
    pub(crate) fn has_resolver_for_dns64(&self) -> bool {
        !self.home.for_dns64.resolvers.is_empty()
    }
}
