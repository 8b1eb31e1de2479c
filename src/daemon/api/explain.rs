//! The answer to `djdns explain`: why a name has its answer, and what is missing until it is final.

use super::{
    Api, operations,
    quorum::{Attendance, Seats},
    resolve::{source, steps},
};
use crate::{
    control::{
        report::{Explanation, OperationReport},
        shell_word::typed,
        states::{NameStatus, OperationState},
    },
    dns::{Answer, Rcode, query_name::QueryName},
    governance::{Governance, Proposal, State, operation::Register},
    id::Id,
    node::{Node, select::locate},
    page::{
        name::{Name, Owner},
        origin_version,
        record::RecordType,
    },
};

/// Explains the answer for a name.
pub fn explain(api: Api<'_>, name: &Name) -> Explanation {
    let node = api.node;
    let view = node.view().load_full();
    let Some(path) = QueryName::read(name.wire()) else { unreachable!("a name is a path") };
    let answer = Answer::look_up(&view, &path, RecordType::ANY);
    if let Some(why) = upstream_answer(api, &answer, &path) {
        let (status, rcode) = (NameStatus::Outside.into(), String::new());
        let (name, page, operations) = (name.to_string(), None, Vec::new());
        return Explanation { name, page, owner: None, status, rcode, why, operations };
    }
    let mut way = steps(api, &view, name);
    let page = way.pop();
    let last = view.walk(name).last().map(|last| last.meta().clone());
    if let Some(light) = last.filter(|last| view.is_light(&last.id) && has_answer(&answer)) {
        let has_records = !answer.answer.is_empty() || !answer.authoritative;
        let status = if has_records { NameStatus::Sealed } else { NameStatus::None }.into();
        let what =
            if has_records { "the answer is final" } else { "there are no records for this name" };
        let mut why = vec![format!(
            "{what} in the newest seal of {}\n\
             This is a light copy, which has no open proposals. `djdns page follow {} --whole` fetches them",
            light.name,
            typed(&light.name)
        )];
        why.extend(answer.errors.iter().map(|error| error.text.to_string()));
        let (name, rcode) = (name.to_string(), answer.rcode.to_string());
        return Explanation { name, page, owner: None, status, rcode, why, operations: vec![] };
    }
    let Some((governance, owner)) = locate(node, &view, name).filter(|_| has_answer(&answer))
    else {
        let why = answer.errors.iter().map(|error| error.text.to_string()).collect();
        let (status, rcode) = (NameStatus::None.into(), answer.rcode.to_string());
        let name = name.to_string();
        return Explanation { name, page, owner: None, status, rcode, why, operations: vec![] };
    };
    let source = source(&view, &governance, &owner);
    let register = Register::Entry(source.clone());
    let on = |register: &Register| -> Vec<&Proposal> {
        governance.proposals().filter(|p| p.operation().change.register() == *register).collect()
    };
    let (on_it, on_roster) = (on(&register), on(&Register::Roster));
    let states: Vec<State> = on_it.iter().map(|proposal| governance.state(proposal)).collect();
    let attendance = Attendance::of(api);
    let seats = Seats::of(&governance, &attendance);
    let report = |proposal: &&Proposal| operations::operation(&governance, &seats, proposal);
    let mut operations: Vec<OperationReport> = on_it.iter().map(report).collect();
    let own = status(&governance, &source, &states);
    let mut why = why(&governance, &owner, &source, own, &operations);
    let is_live = |report: &OperationReport| {
        let state = OperationState::parse(&report.state);
        matches!(state, Some(OperationState::Open | OperationState::Passed))
    };
    let roster: Vec<OperationReport> = on_roster.iter().map(report).filter(is_live).collect();
    why.extend(roster.iter().map(|operation| {
        let name = governance.page().name();
        format!("proposed change to the participants of {name}: {}", state_sentence(operation))
    }));
    operations.extend(roster);
    let is_waiting = operations.iter().any(operations::is_waiting);
    if is_waiting && !seats.are_enough() {
        why.push(seats.missing(&governance));
    } else if is_waiting {
        why.extend(seats.progress(&governance));
    }
    if is_waiting {
        why.extend(operations::unsealed(node, &governance));
    }
    let forked = node.forked();
    let is_on_way = |id: &Id| view.walk(name).iter().any(|page| page.meta().id == *id);
    why.extend(forked.into_iter().filter(|(id, _)| is_on_way(id)).map(|(_, words)| words));
    let steps = way.iter().chain(&page).filter(|step| step.forked.is_none());
    why.extend(steps.filter_map(|step| {
        let stale = step.stale.as_ref()?;
        Some(format!("{} may be out of date: {stale}", step.name))
    }));
    let soft_links = way.iter().filter(|step| step.operation.is_some());
    why.extend(
        soft_links
            .map(|step| format!("the link from {} to the next page is not final yet", step.name)),
    );
    let is_led_softly =
        own == NameStatus::Sealed && way.iter().any(|step| step.operation.is_some());
    Explanation {
        name: name.to_string(),
        page,
        owner: Some(source.to_string()),
        status: if is_led_softly { NameStatus::Soft } else { own }.into(),
        rcode: answer.rcode.to_string(),
        why,
        operations,
    }
}

/// Explains that upstream resolvers answer a name, or returns `None` if the pages do.
fn upstream_answer(api: Api<'_>, answer: &Answer, path: &QueryName) -> Option<Vec<String>> {
    answer.outside.filter(|outside| outside.wire() == path.wire() && !has_answer(answer))?;
    let forwarding = api.daemon?.forwarding();
    let asked = match &forwarding.usual[..] {
        [] => return None,
        upstreams => upstreams.join(", "),
    };
    let mut why: Vec<String> = unlinked_page(api.node, path).into_iter().collect();
    why.push(format!(
        "no page has this name, so queries go to the upstream resolvers: {asked} (from {})\n\
         `djdns resolve NAME --trace` queries them",
        forwarding.from
    ));
    why.extend(forwarding.troubles);
    Some(why)
}

/// Suggests joining a stored page that would answer the name if a link led to it.
fn unlinked_page(node: &Node, path: &QueryName) -> Option<String> {
    let pages = node.pages();
    let above = pages.iter().filter(|page| path.cut_at(page.page().name().wire()).is_some());
    let page = above.max_by_key(|page| page.page().name().wire().len())?.page();
    if page.name().is_root() || node.is_linked(page) {
        return None;
    }
    let (name, id) = (page.name(), page.id().short());
    Some(format!(
        "the page {name} ({id}) is stored here, but no page links to it\n\
         Use it on this machine with `djdns page join {} {id}`",
        typed(name)
    ))
}

/// Whether the pages answer the name, even with NXDOMAIN.
fn has_answer(answer: &Answer) -> bool {
    [Rcode::NOERROR, Rcode::NXDOMAIN, Rcode::YXDOMAIN].contains(&answer.rcode)
}

fn status(page: &Governance, owner: &Owner, states: &[State]) -> NameStatus {
    let is_contested = states.iter().any(|state| matches!(state, State::Outvoted(_)));
    let (sets, is_soft) = page.ratified(owner);
    match (is_contested, is_soft, sets.is_empty()) {
        (true, ..) => NameStatus::Contested,
        (_, true, _) => NameStatus::Soft,
        (_, _, false) => NameStatus::Sealed,
        _ => NameStatus::None,
    }
}

fn why(
    page: &Governance,
    owner: &Owner,
    source: &Owner,
    status: NameStatus,
    operations: &[OperationReport],
) -> Vec<String> {
    let name = page.page().name();
    let mut why = Vec::new();
    if source != owner {
        let what = if source.is_wildcard() { "wildcard" } else { "delegation or DNAME at" };
        why.push(format!("the {what} `{source}` of {name} provides the answer for this name"));
    }
    why.push(match status {
        NameStatus::Sealed => final_entry(page, source),
        NameStatus::Soft => format!(
            "the entry `{source}` of {name} has enough ballots, but is not final yet\n\
             A change with more power can replace it, so answers are cached for at most {} s",
            page.page().parameters().soft_ttl_max
        ),
        NameStatus::Contested => format!(
            "several changes of the entry `{source}` of {name} have enough ballots\n\
             The change with the most approving power is served. In a tie, the smaller id wins"
        ),
        NameStatus::None | NameStatus::Outside => format!("{name} has no entry `{source}`"),
    });
    why.extend(operations.iter().map(state_sentence));
    why
}

/// The state of an operation, as a sentence.
fn state_sentence(operation: &OperationReport) -> String {
    let OperationReport { id, change, state, reason, .. } = operation;
    format!("{} ({change}): {state}: {reason}", &id[..8])
}

/// Which operation set a final entry.
fn final_entry(page: &Governance, owner: &Owner) -> String {
    let name = page.page().name();
    let version = page.page().version(owner);
    if version == origin_version(&page.page().id(), owner) {
        return format!(
            "the entry `{owner}` of {name} is final, and unchanged since the page was founded"
        );
    }
    format!("the entry `{owner}` of {name} is final. The operation {} set it", version.short())
}
