//! Finds why a name has its answer, and what is missing until that is final.

use djdns_api::{
    lookup::{
        AnswerNote, AnswerReason, AnswerStatus, DnssecVerdict, LookupPathPage, NameExplanation,
    },
    problem::{FetchProgress, InternalProblem, Problem, ProblemKind},
    proposal::{Proposal as Reported, ProposalState},
    text::answer_source,
};
use djdns_diagnostics::local_entry::{DecisionStep, StepCause, StepOutcome};
use djdns_dns::{
    Answer, MissingPage, OutsideQuery, Rcode, Source,
    answer::NOT_ASKED,
    forward::{dnssec, dnssec::TrustChain},
    local::{Asker, Place},
    query_name::QueryName,
    referral::extract_delegation,
    suffix,
};
use djdns_governance::{Governance, Proposal, State, agenda::AgendaItem, operation::Register};
use djdns_node::{Node, recovery::forks, root_names, select::find_answering_page};
use djdns_page::{
    name::{Name, Owner},
    origin_version,
    record::RecordType,
};
use djdns_sync::error::SyncError;

use super::{
    Api, hooks, operations,
    quorum::{NodeAttendance, SeatAvailability},
    resolve::{
        fetch_missing_pages, find_answering_entry, light_copy_caveat, list_lookup_steps,
        page_source, to_response_code,
    },
    side_effects,
};
use djdns_daemon::handle::DaemonHandle;

/// Explains the answer for a name.
pub(crate) fn explain_name(api: Api<'_>, name: &Name) -> NameExplanation {
    let view = api.node.view().load_full();
    let path = QueryName::from(name);
    let is_in_page = Answer::look_up(&view, &path, RecordType::ANY).source == Source::Page;
    let answer = Answer::look_up_for(&view, &path, RecordType::ANY, Asker::THIS_MACHINE);
    let is_decided_here = matches!(answer.source, Source::Local | Source::Blocked);

    let mut steps =
        view.local().explain(&path, if is_in_page { Place::InPage } else { Place::Outside });
    // A rule that overrules nothing is named with its servers below, and `localhost` is built in.
    let is_plain =
        |step: &DecisionStep| matches!(step.cause, StepCause::Rule(_) | StepCause::NeededHost);
    if steps.iter().all(is_plain) || answer.source == Source::Special {
        steps.clear();
    }
    let describe =
        |step| AnswerReason::Extended(answer_source::describe_step(name, "the name", step));
    let mut reasons: Vec<AnswerReason> = steps.iter().map(describe).collect();

    if is_decided_here && !is_in_page {
        // Only a query shows the addresses of a name that has none here.
        let code = steps.iter().any(decides_addresses).then(|| to_response_code(answer.rcode));
        return NameExplanation { code, reasons, ..outside_pages(name) };
    }

    let mut explained = explain_pages(api, name);
    explain_delegation(api, &mut explained);
    explain_hidden_root_entry(api.node, &mut explained);
    explained.reasons.extend(explain_missing_consent(api, name));
    if is_decided_here {
        explained.code = Some(to_response_code(answer.rcode));
        reasons.push(AnswerReason::Extended(answer_source::PAGE_ELSEWHERE_MESSAGE.to_owned()));
    }
    explained.reasons.splice(0..0, reasons);
    explained
}

/// Whether a step that gives a local answer or a block says what the name's addresses are.
fn decides_addresses(step: &DecisionStep) -> bool {
    let gives_addresses = match &step.cause {
        StepCause::Entry(entry) => {
            let mut types = entry.records.iter().map(|record| record.rtype);
            entry.records.is_empty()
                || types.any(|rtype| {
                    matches!(rtype, RecordType::A | RecordType::AAAA | RecordType::PTR)
                })
        }
        _ => true,
    };
    step.outcome == StepOutcome::Decides && gives_addresses
}

/// The explanation of a name that no page answers, still without reasons.
fn outside_pages(name: &Name) -> NameExplanation {
    NameExplanation {
        name: name.clone(),
        page: None,
        owner: None,
        status: AnswerStatus::OutsidePages,
        code: None,
        reasons: Vec::new(),
        operations: Vec::new(),
    }
}

/// Says how to give consent, if that is all that keeps a name from the network's resolver.
fn explain_missing_consent(api: Api<'_>, name: &Name) -> Option<AnswerReason> {
    let name = QueryName::from(name);
    let reason = api.daemon?.explain_missing_consent(&name)?;

    let view = api.node.view().load();
    let would_be_forwarded = match Answer::look_up(&view, &name, RecordType::A).source {
        Source::Nowhere => true,
        // A special single label, such as `localhost`, belongs to no network.
        Source::Special => {
            name.labels() > 1 && !view.is_page_name_with_search_domain(&name, RecordType::A)
        }
        _ => false,
    };
    would_be_forwarded.then_some(reason)
}

/// Queries the servers of a delegation for the name's address, and adds the result.
fn explain_delegation(api: Api<'_>, explained: &mut NameExplanation) {
    let name = QueryName::from(&explained.name);
    let view = api.node.view().load_full();
    let begun = Answer::look_up(&view, &name, RecordType::A);
    let Some(daemon) = api.daemon else { return };
    let Some((zone, servers)) = extract_delegation(&begun, &name) else { return };

    let of_pages = begun.errors.clone();
    let wanted =
        OutsideQuery { name, qtype: RecordType::A, dnssec_ok: false, checking_disabled: false };
    let answer = daemon.follow_and_fetch_pages(&view, begun, wanted, page_source(api));
    if !has_answer(&answer) {
        explained.code = Some(to_response_code(answer.rcode));
    }

    let reasons = &mut explained.reasons;
    let told = answer.told.as_ref().filter(|_| answer.source != Source::Stale);
    reasons.push(AnswerReason::Delegated {
        zone: zone.to_name(),
        servers: servers.iter().map(QueryName::to_name).collect(),
        response: told.map(|told| (told.by.to_string(), to_response_code(answer.rcode))),
    });
    let errors = answer.errors.iter().filter(|error| !of_pages.contains(error));
    reasons.extend(errors.map(|error| AnswerReason::Extended(error.text.to_string())));
    if let Some((server, name)) = daemon.find_out_of_zone_answer(&name) {
        reasons.push(AnswerReason::ForeignRecords { server: server.to_string(), name });
    }
}

/// Says first if the root page has an entry for the name that is not served.
fn explain_hidden_root_entry(node: &Node, explained: &mut NameExplanation) {
    let name = QueryName::from(&explained.name);
    if !node.view().load().hides_root_page_name(&name) {
        return;
    }

    let Some(root) = node.anchors().get(&Name::root()).copied() else { return };
    let mut names = node.view().load().entries_in_public_domains(&root);
    names.retain(|entry| explained.name.is_at_or_below(entry));
    let Some(entry) = names.first() else { return };
    let problem =
        Problem::from(if root_names::find_unserved_entries(node, root).offered.contains(entry) {
            InternalProblem::ReverseNamesOffered { names }
        } else {
            InternalProblem::RootNamesHidden { names }
        });
    explained.reasons.insert(0, AnswerReason::Problem(problem));
}

/// Explains what the pages answer, or that they leave the name to the upstream resolvers.
fn explain_pages(api: Api<'_>, name: &Name) -> NameExplanation {
    let node = api.node;
    let Some(path) = QueryName::read(name.wire()) else { unreachable!("a name is a path") };
    let mut view = node.view().load_full();
    let lacking = Answer::look_up(&view, &path, RecordType::ANY).lacking;
    if lacking.is_some_and(|_| !view.walk(name).is_empty()) {
        fetch_missing_pages(api, &path, RecordType::ANY);
        view = node.view().load_full();
    }
    let answer = Answer::look_up(&view, &path, RecordType::ANY);
    let errors = answer.errors.iter().map(|error| match &*error.text {
        NOT_ASKED if api.daemon.is_none() => {
            AnswerReason::Extended(answer_source::NO_DAEMON_MESSAGE.to_owned())
        }
        text => AnswerReason::Extended(text.to_owned()),
    });
    let outside = outside_pages(name);
    if let Some(reasons) = explain_upstream_answer(api, &answer, &path) {
        return NameExplanation { reasons, ..outside };
    }
    let mut way = list_lookup_steps(api, &view, &outside.name);
    let page = way.pop();
    let code = Some(to_response_code(answer.rcode));
    let mut explained = NameExplanation { page, code, status: AnswerStatus::NotFound, ..outside };
    if let Some(light) = explained.page.as_ref().filter(|page| page.is_light && has_answer(&answer))
    {
        let has_records = !answer.answer.is_empty() || !answer.authoritative;
        let first = AnswerReason::LightCopy { page: light.name.clone(), has_records };
        let status = if has_records { AnswerStatus::Final } else { AnswerStatus::NotFound };
        let doubt = light_copy_caveat(api, light, &explained.name, &answer);
        let wildcard =
            matches!(doubt, Some(AnswerNote::FarWildcard)).then_some(AnswerReason::FarWildcard);
        return NameExplanation {
            status,
            reasons: [first].into_iter().chain(wildcard).chain(errors).collect(),
            ..explained
        };
    }
    // The extended error says why a special name is denied. No entry of the root page is missing.
    let is_special = answer.source == Source::Special
        && !answer.errors.is_empty()
        && suffix::strip(&path).is_none();
    let place = find_answering_page(node, &view, &explained.name)
        .filter(|_| has_answer(&answer) && !is_special);
    let Some((governance, owner)) = place else {
        let missing =
            answer.lacking.as_ref().and_then(|lacking| explain_missing_page(api, lacking));
        return NameExplanation { reasons: errors.chain(missing).collect(), ..explained };
    };
    let source = find_answering_entry(&view, &governance, &owner);
    if source != owner {
        let page = governance.page().name().clone();
        explained.reasons.push(AnswerReason::Inherited { page, owner: source.clone() });
    }
    explain_entry(api, &governance, source, &mut explained);
    explained.reasons.extend(side_effects::explain_blocked_wildcard(&view, &governance, &owner));
    explain_ancestor_pages(node, &way, &mut explained);

    let is_made_up = governance.page().is_demonstration();
    if is_made_up || way.iter().any(|step| djdns_demo::is_demo_page(&step.page)) {
        explained.reasons.push(AnswerReason::Demonstration { is_only_link: !is_made_up });
    }
    explained
}

/// Why a link does not lead to its page.
fn explain_missing_page(
    api: Api<'_>,
    MissingPage { page, name }: &MissingPage,
) -> Option<AnswerReason> {
    api.node.parent_of(name, page)?;

    let stored_as = api.node.lock_state().page_name(page).cloned();
    let progress = match stored_as {
        None => api.peers().map(|peers| peers.fetch_progress(page)),
        Some(stored_as) if stored_as == *name => return None,
        Some(stored_as) => {
            let cause = SyncError::OtherName { name: &stored_as, linked_as: name }.to_string();
            Some(FetchProgress::Failed { cause, is_retried: false })
        }
    };
    let missing = InternalProblem::LinkedPageMissing { page: *page, name: name.clone(), progress };
    Some(AnswerReason::Problem(missing.into()))
}

/// Adds the state of an entry, the operations that concern it, and what their seal waits for.
fn explain_entry(api: Api<'_>, page: &Governance, owner: Owner, explained: &mut NameExplanation) {
    let on = |register: Register| {
        page.proposals().filter(move |proposal| proposal.operation().change.register() == register)
    };
    let entry = || on(Register::Entry(owner.clone()));
    let attendance = NodeAttendance::collect(api);
    let seats = SeatAvailability::new(page, &attendance);
    let report = |proposal: &Proposal| operations::report_open_operation(page, &seats, proposal);
    let mut operations: Vec<Reported> = entry().map(report).collect();

    // A damaged log must not keep a name from being explained. The authors are then named in place of the requesters.
    _ = super::review::requesters::add_to_reports(api, page, &mut [], &mut operations);

    // Each report knows only its own operation.
    for operation in &mut operations {
        let batch = operation.batch.and_then(|batch| AgendaItem::find(page, &batch));
        operation.is_stranded |= batch.is_some_and(|batch| batch.is_stranded());
    }

    let is_contested = entry().any(|proposal| matches!(page.state(proposal), State::Outvoted(_)));
    let (status, reason) = entry_state(page, owner.clone(), is_contested);
    let is_live = |operation: &Reported| {
        matches!(operation.state, ProposalState::Open | ProposalState::Passed)
    };
    let of_entry = operations.len();
    operations.extend(on(Register::Roster).map(report).filter(is_live));
    let reasons = &mut explained.reasons;
    reasons.push(reason);
    reasons.extend((0..operations.len()).map(|index| AnswerReason::Operation {
        index,
        roster_of: (index >= of_entry).then(|| page.page().name().clone()),
    }));
    if operations.iter().any(|operation| operation.state.awaits_seal()) {
        let node = api.node;
        let id = page.page().id();
        let seal = if seats.can_reach_quorum() {
            seats.seal_progress(page).map(ProblemKind::SealPending)
        } else {
            Some(ProblemKind::SealBlocked(Box::new(seats.list_unable_signers(page))))
        };
        let here = forks::missing_chosen_seal_problem(page, &node.decisions(&id))
            .or_else(|| node.seal_held_back_problem(&id));
        reasons.extend(seal.map(Problem::new).into_iter().chain(here).map(AnswerReason::Problem));
    }
    hooks::add_proposal_details(
        api,
        operations.iter_mut().map(|operation| (page, operation)).collect(),
    );
    (explained.status, explained.owner, explained.operations) = (status, Some(owner), operations);
}

fn entry_state(
    governance: &Governance,
    owner: Owner,
    is_contested: bool,
) -> (AnswerStatus, AnswerReason) {
    let (sets, is_soft) = governance.ratified(&owner);
    let sealed = governance.page();
    let page = sealed.name().clone();
    if is_contested {
        (AnswerStatus::Contested, AnswerReason::Contested { page, owner })
    } else if is_soft {
        let ttl_max = sealed.parameters().soft_ttl_max;
        (AnswerStatus::NotFinal, AnswerReason::NotFinal { page, owner, ttl_max })
    } else if sets.is_empty() {
        (AnswerStatus::NotFound, AnswerReason::NoEntry { page, owner })
    } else {
        let set_by = Some(sealed.version(&owner))
            .filter(|version| *version != origin_version(&sealed.id(), &owner));
        (AnswerStatus::Final, AnswerReason::Final { page, owner, set_by })
    }
}

/// Adds the forks, stale pages and links that are not final. `way` has the pages above the answering page.
fn explain_ancestor_pages(node: &Node, way: &[LookupPathPage], explained: &mut NameExplanation) {
    let NameExplanation { page, reasons, status, .. } = explained;
    let steps = way.iter().chain(page.as_ref());
    let is_on_way = |problem: &Problem| matches!(problem.kind, ProblemKind::PageForked { page, .. } if steps.clone().any(|step| step.page == page));
    reasons.extend(node.fork_problems().into_iter().filter(is_on_way).map(AnswerReason::Problem));
    let stale = |step: &LookupPathPage| {
        Some(AnswerReason::Stale { page: step.name.clone(), reason: step.stale.clone()? })
    };
    reasons.extend(steps.filter(|step| step.forked.is_none()).filter_map(stale));
    for step in way.iter().filter(|step| step.operation.is_some()) {
        reasons.push(AnswerReason::LinkNotFinal { page: step.name.clone() });
        if *status == AnswerStatus::Final {
            *status = AnswerStatus::NotFinal;
        }
    }
}

/// Explains that upstream resolvers answer a name, or returns `None` if the pages do.
fn explain_upstream_answer(
    api: Api<'_>,
    answer: &Answer,
    path: &QueryName,
) -> Option<Vec<AnswerReason>> {
    answer.outside.filter(|outside| outside.wire() == path.wire() && !has_answer(answer))?;
    let daemon = api.daemon?;
    let mut reasons = Vec::from_iter(explain_unlinked_page(api.node, path));
    if let Some(home) = daemon.explain_home_name(path) {
        reasons.push(home);
        return Some(reasons);
    }

    reasons.push(explain_chosen_upstreams(daemon, &path.to_name())?);
    reasons.extend(daemon.fetch_dnssec_chain(path).map(explain_dnssec_chain));
    reasons.extend(daemon.explain_dns64(path));
    reasons.extend(daemon.upstream_problems().into_iter().map(AnswerReason::Problem));
    Some(reasons)
}

/// The upstream resolvers of the closest rule, or else the default resolvers. `None` if there are none.
fn explain_chosen_upstreams(daemon: &DaemonHandle, name: &Name) -> Option<AnswerReason> {
    let all = daemon.upstreams();
    let above = all.rules.iter().filter(|rule| name.is_at_or_below(&rule.domain));

    let (upstreams, from) = match above.max_by_key(|rule| rule.domain.wire().len()) {
        Some(rule) => (rule.upstreams.clone(), format!("the rule for {}", rule.domain)),
        None => (all.defaults.clone(), all.from.clone()),
    };
    (!upstreams.is_empty()).then_some(AnswerReason::Upstreams { upstreams, from })
}

fn explain_dnssec_chain(TrustChain { links, verdict }: TrustChain) -> AnswerReason {
    let verdict = match verdict {
        dnssec::ValidationVerdict::Secure => DnssecVerdict::Secure,
        dnssec::ValidationVerdict::Insecure => DnssecVerdict::Insecure,
        dnssec::ValidationVerdict::Ruled => DnssecVerdict::Ruled,
        dnssec::ValidationVerdict::Exempt => DnssecVerdict::Exempt,
        dnssec::ValidationVerdict::Private => DnssecVerdict::Private,
        dnssec::ValidationVerdict::Bogus(bogus) => {
            DnssecVerdict::Bogus { cause: bogus.to_string() }
        }
        dnssec::ValidationVerdict::Unanswered => DnssecVerdict::Unanswered,
    };
    AnswerReason::Dnssec {
        verdict,
        zones: links.into_iter().map(|link| (link.zone, link.keys)).collect(),
    }
}

/// A stored page that would answer the name if a link led to it.
fn explain_unlinked_page(node: &Node, path: &QueryName) -> Option<AnswerReason> {
    let mut pages = node.pages();
    pages.retain(|page| !page.page().is_demonstration());
    let above = pages.iter().filter(|page| path.cut_at(page.page().name().wire()).is_some());
    let page = above.max_by_key(|page| page.page().name().wire().len())?.page();
    (!page.name().is_root() && !node.is_linked(page))
        .then(|| AnswerReason::Unlinked { page: page.name().clone(), id: page.id() })
}

/// Whether the pages answer the name, even with NXDOMAIN.
fn has_answer(answer: &Answer) -> bool {
    [Rcode::NOERROR, Rcode::NXDOMAIN, Rcode::YXDOMAIN].contains(&answer.rcode)
}
