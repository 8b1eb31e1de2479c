//! Decides whether any public name resolves, and whether a login page may be the reason.

use std::sync::Arc;

use djdns_api::{
    problem::{Problem, ProblemKind},
    public_names::PublicNamesProblem,
};
use djdns_dns::{
    Rcode, Upstream,
    forward::{ValidationFaults, pool::Server},
    limits::FORWARD_FAILURES_OUTAGE,
};
use djdns_os::interfaces::default_routes;

use super::{ClockReading, DaemonHandle, UpstreamSettings};

impl DaemonHandle {
    /// The problems of the upstream resolvers, the worst first.
    pub fn upstream_problems(&self) -> Vec<Problem> {
        let settings = self.upstreams_in_use();
        let faults = self.forward.validation_faults();
        let mut problems =
            diagnose_upstreams(&settings, &self.forward.upstreams(), &faults, ClockReading::read());

        if may_be_captive_portal(&settings, &problems)
            && self.forward.can_start_portal()
            && default_routes().iter().any(Option::is_some)
        {
            problems.insert(0, PublicNamesProblem::MayBePortal.into());
        }
        problems.extend(self.portal_mode().map(PublicNamesProblem::PortalMode).map(Problem::from));
        problems
    }

    /// Whether answers are validated by DNSSEC now.
    pub fn is_validating_dnssec(&self) -> bool {
        self.upstreams_in_use().validates
    }

    /// How many answers validation has refused in this network, if any.
    pub(super) fn refused_answers_problem(&self) -> Option<Problem> {
        let (count, ago) = self.forward.validation_faults().refused?;
        Some(PublicNamesProblem::AnswersRefused { count, ago }.into())
    }

    /// The configured upstreams, or their replacement in portal mode.
    pub(super) fn upstreams_in_use(&self) -> Arc<UpstreamSettings> {
        let configured = self.asked.load_full();
        let Some((defaults, _)) = self.forward.portal_mode_status() else { return configured };

        Arc::new(UpstreamSettings {
            defaults,
            from: "the network, in portal mode".to_owned(),
            no_upstream: None,
            is_protected: false,
            validates: false,
            ..UpstreamSettings::clone(&configured)
        })
    }
}

fn diagnose_upstreams(
    settings: &UpstreamSettings,
    servers: &[Server],
    faults: &ValidationFaults,
    clock: ClockReading,
) -> Vec<Problem> {
    let defaults: Vec<&Server> =
        servers.iter().filter(|server| settings.defaults.contains(&server.upstream)).collect();
    let mut problems = settings.problems(servers, clock);

    // A dead domain does not explain that not even the probes after a change of network were answered.
    if settings.is_protected && defaults.iter().all(|server| server.round_trip.is_none()) {
        let is_refused = defaults.iter().any(|server| server.refusal.is_some());
        for problem in &mut problems {
            if let ProblemKind::QueryUnanswered { outage } = problem.kind.clone() {
                *problem = Problem::new(ProblemKind::UpstreamsDown { outage, is_refused });
            }
        }
    }

    let is_invalid = |server: &&Server| faults.blames(&server.upstream);
    let is_useless = |server: &&Server| is_invalid(server) || server.trouble().is_some();
    let has_no_valid_answers = defaults.iter().any(is_invalid) && defaults.iter().all(is_useless);
    if has_no_valid_answers && !problems.iter().any(is_down) {
        problems.insert(0, PublicNamesProblem::NoValidAnswers.into());
    }

    if !problems.iter().any(is_outage) {
        problems.splice(0..0, detect_servfail_outage(&defaults));
    }

    problems.extend(list_validation_problems(faults, &settings.from));

    // Root keys that come without signatures say nothing about the trust anchor or the clock.
    let are_keys_unsigned = has_no_valid_answers && !faults.stripping.is_empty();
    if let Some(bogus) = faults.root_failure.as_ref().filter(|_| !are_keys_unsigned) {
        problems.push(Problem::new(ProblemKind::RootKeysRejected {
            cause: bogus.to_string(),
            is_of_dates: bogus.may_be_clock_error(),
        }));
    }
    problems
}

/// The problem if every upstream is down or fails every query. The pool counts that far only if different domains fail.
fn detect_servfail_outage(defaults: &[&Server]) -> Option<Problem> {
    if defaults.iter().any(|server| server.failures < FORWARD_FAILURES_OUTAGE) {
        return None;
    }

    let failing = defaults.iter().filter(|server| server.refusal == Some(Rcode::SERVFAIL));
    let upstreams: Vec<String> = failing.map(|server| server.upstream.to_string()).collect();
    (!upstreams.is_empty()).then(|| PublicNamesProblem::OnlyServfail { upstreams }.into())
}

/// One problem for each upstream whose answers fail validation.
fn list_validation_problems(faults: &ValidationFaults, source: &str) -> Vec<Problem> {
    let mut problems = Vec::new();
    for upstream in &faults.stripping {
        problems.push(Problem::new(ProblemKind::SignaturesStripped {
            upstream: upstream.to_string(),
            source: source.to_owned(),
        }));
    }

    let is_new = |upstream: &&Upstream| !faults.stripping.contains(upstream);
    for upstream in faults.forging.iter().filter(is_new) {
        problems.push(PublicNamesProblem::Forging { upstream: upstream.to_string() }.into());
    }
    for upstream in faults.keyless.iter().filter(is_new) {
        problems.push(PublicNamesProblem::KeysWithheld { upstream: upstream.to_string() }.into());
    }
    problems
}

/// Whether no public name resolves, in a way that a login page can cause. It cannot block an upstream on this machine.
fn may_be_captive_portal(settings: &UpstreamSettings, problems: &[Problem]) -> bool {
    let is_remote = |upstream: &Upstream| !upstream.address.ip().to_canonical().is_loopback();
    settings.defaults.iter().any(is_remote) && problems.iter().any(is_outage)
}

fn is_outage(problem: &Problem) -> bool {
    is_down(problem) || problem.as_public_names().is_some_and(PublicNamesProblem::is_outage)
}

fn is_down(problem: &Problem) -> bool {
    matches!(problem.kind, ProblemKind::UpstreamsDown { .. })
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use djdns_api::text::problem::summarize_health;
    use djdns_base::{
        time::{Tick, Timestamp},
        util::plural::join_displayed,
    };
    use djdns_dns::forward::{
        dnssec::{BogusError, ValidationFault},
        pool::Pool,
    };
    use djdns_page::{name::Name, record::RecordType};

    use super::*;

    const CUT_OFF: &str = "page names resolve, but other names do not";

    fn upstreams(texts: &[&str]) -> Vec<Upstream> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    /// The summary with all sentences, and whether it may be a portal.
    fn report(pool: &Pool, faults: &ValidationFaults) -> (String, bool) {
        let defaults = pool.servers().iter().map(|server| server.upstream.clone()).collect();
        let settings = UpstreamSettings { defaults, is_protected: true, ..Default::default() };
        let clock = ClockReading { now: Timestamp(1_800_000_000), ticks: Tick::START };

        let problems = diagnose_upstreams(&settings, pool.servers(), faults, clock);
        let text = format!("{}\n{}", summarize_health(&problems), join_displayed(&problems, "\n"));
        (text, may_be_captive_portal(&settings, &problems))
    }

    #[test]
    fn a_tls_outage_points_to_the_certificate() {
        let now = Timestamp(0);
        let upstreams = vec!["tls://192.0.2.1#dns.example".to_owned()];
        let outage = djdns_api::problem::Outage { upstreams, since: now, now, errors: Vec::new() };

        let problem = Problem::new(ProblemKind::UpstreamsDown { outage, is_refused: false });
        assert!(problem.to_string().contains("matches its certificate"), "{problem}");
    }

    #[test]
    fn upstreams_that_never_answered_are_an_outage() {
        let check = |upstream: &str, has_answered: bool| {
            let mut pool = Pool::new(upstreams(&[upstream]));
            if has_answered {
                pool.record_answer(0, Duration::from_millis(1), Duration::from_millis(1));
            }
            pool.failed(0, String::new(), 0);
            pool.failed(0, String::new(), 0);

            let (text, may_be_portal) = report(&pool, &ValidationFaults::default());
            (text.starts_with(CUT_OFF), may_be_portal)
        };

        assert_eq!(check("192.0.2.1", false), (true, true));
        assert_eq!(check("192.0.2.1", true), (false, false));
        assert_eq!(check("127.0.0.2", false), (true, false));
    }

    #[test]
    fn unsigned_root_keys_are_no_reason_to_update() {
        let pool = Pool::new(upstreams(&["192.0.2.1"]));
        let bogus = BogusError {
            name: Name::root(),
            rtype: RecordType::DNSKEY,
            fault: ValidationFault::NoTrustedKey,
        };
        let mut faults = ValidationFaults { root_failure: Some(bogus), ..Default::default() };
        let (text, may_be_portal) = report(&pool, &faults);
        assert!(text.starts_with(CUT_OFF) && text.contains("update djdns"), "{text}");
        assert!(!may_be_portal);

        faults.stripping = upstreams(&["192.0.2.1"]);
        let (text, may_be_portal) = report(&pool, &faults);
        assert!(text.starts_with(CUT_OFF) && !text.contains("update djdns"), "{text}");
        assert!(may_be_portal);
    }

    #[test]
    fn a_forger_beside_an_honest_upstream_is_a_warning() {
        let pool = Pool::new(upstreams(&["192.0.2.1", "192.0.2.2"]));
        let faults = ValidationFaults { forging: upstreams(&["192.0.2.1"]), ..Default::default() };

        let (text, may_be_portal) = report(&pool, &faults);
        assert!(text.starts_with("names resolve; "), "{text}");
        assert!(text.contains("192.0.2.1 has sent forged addresses"), "{text}");
        assert!(!may_be_portal);
    }
}
