//! The answer to `djdns resolve`, with the pages that led to it and their proofs.

use djdns_api::{
    lookup::{
        AnswerNote, AnswerOrigin, AnswerRecord, AnswerStatus, ForwardTrace, LinkProofResult,
        LookupPathPage, LookupResult, ResponseCode,
    },
    text::{answer_source, change::diff::format_rdata},
};
use djdns_diagnostics::local_entry::StepOutcome;
use djdns_dns::{
    Answer, PageMeta, PageView, Rcode, Source, Trouble, View,
    answer::{ExtendedError, NOT_ASKED, Part},
    follow,
    follow::ServerPageFetcher,
    limits::MISS_PATIENCE,
    local::{Asker, BLOCKED_TEXT, Place},
    query_name::QueryName,
    referral::find_alias_target,
    service::OutsideQuery,
};
use djdns_governance::{Governance, operation::Register};
use djdns_node::{select::find_answering_page, side_effects::served::find_wildcard};
use djdns_page::{
    entry_key,
    name::{Name, Owner},
    record::RecordType,
};

use super::{Api, attestations, light};

/// Resolves a name as the DNS server does. With `offline`, only with the pages stored here.
pub fn resolve_name(api: Api<'_>, name: &Name, rtype: RecordType, offline: bool) -> LookupResult {
    let Some(path) = QueryName::read(name.wire()) else { unreachable!("a name is a path") };
    if !offline {
        fetch_missing_pages(api, &path, rtype);
    }
    let view = api.node.view().load_full();
    let answer = Answer::look_up_for(&view, &path, rtype, Asker::THIS_MACHINE);
    let running = api.daemon;
    let (answer, is_left) = match running {
        Some(running) if !offline && follow::continues_outside_pages(&answer, &path) => {
            let dnssec_ok = false;
            let checking_disabled = false;
            let wanted = OutsideQuery { name: path, qtype: rtype, dnssec_ok, checking_disabled };
            (running.follow_and_fetch_pages(&view, answer, wanted, page_source(api)), false)
        }
        _ => {
            let is_left = answer.outside.is_some();
            (answer, is_left)
        }
    };
    // The last note says why no upstream resolver is queried, so earlier notes need not mention it.
    let note = |error: &ExtendedError| match &*error.text {
        NOT_ASKED if is_left => AnswerNote::NoPage,
        BLOCKED_TEXT if answer.source == Source::Blocked => explain_block(&view, &answer, &path),
        text => AnswerNote::Extended(text.to_owned()),
    };
    let mut notes: Vec<AnswerNote> = answer.errors.iter().map(note).collect();
    notes.extend(is_left.then_some(if offline {
        AnswerNote::Offline
    } else {
        AnswerNote::NoDaemon
    }));
    let forwarded = report_forwarding(&answer);
    let pages = list_lookup_steps(api, &view, name);
    let doubt = pages.last().and_then(|page| light_copy_caveat(api, page, name, &answer));
    let may_be_absent = matches!(doubt, Some(AnswerNote::MayBeAbsent));
    notes.extend(doubt);
    let status = if may_be_absent || answer.answer.is_empty() && answer.rcode != Rcode::NOERROR {
        AnswerStatus::NotFound
    } else if forwarded.is_some() {
        AnswerStatus::OutsidePages
    } else if pages.iter().any(|step| step.operation.is_some())
        || has_non_final_entry(api, &view, &answer, name)
    {
        AnswerStatus::NotFinal
    } else {
        AnswerStatus::Final
    };
    LookupResult {
        name: name.clone(),
        rtype,
        code: to_response_code(answer.rcode),
        records: answer.answer.iter().flat_map(|part| to_answer_records(part, name)).collect(),
        status,
        forwarded,
        is_fresh: is_fresh(&answer),
        pages,
        referral: referral_name_servers(&answer),
        notes,
    }
}

/// Says what blocks the queried name, or the name at the end of its aliases.
fn explain_block(view: &View, answer: &Answer, asked: &QueryName) -> AnswerNote {
    let chain = std::iter::successors(Some(*asked), |name| find_alias_target(answer, name, asked));
    let blocked = chain.take(answer.answer.len() + 1).last().unwrap_or(*asked);
    let name = blocked.to_name();
    let subject =
        if blocked.wire() == asked.wire() { "the name".to_owned() } else { name.to_host() };

    let steps = view.local().explain(&blocked, Place::Outside);
    let step = steps.iter().find(|step| step.outcome == StepOutcome::Decides);
    let text = step.map(|step| answer_source::describe_step(&name, &subject, step));
    AnswerNote::Extended(text.unwrap_or_else(|| BLOCKED_TEXT.to_owned()))
}

/// What a light copy cannot know about a name without an entry, because it does not see the names below a name (N12).
pub(crate) fn light_copy_caveat(
    api: Api<'_>,
    page: &LookupPathPage,
    name: &Name,
    answer: &Answer,
) -> Option<AnswerNote> {
    let copy = api.node.light_copy(&page.page).filter(|_| page.is_light)?;
    let owner = name.relative_to(&page.name).ok()?;
    let has_entry =
        |owner: &Owner| owner.is_apex() || copy.sets(owner).is_some_and(|sets| !sets.is_empty());
    if copy.buckets.is_complete()
        || has_entry(&owner)
        || answer.rcode != Rcode::NOERROR
        || !answer.authoritative
    {
        return None;
    }
    if answer.answer.is_empty() {
        return Some(AnswerNote::MayBeAbsent);
    }
    let parent = owner.parent()?;
    let wildcard = Owner::from_wire(&[b"\x01*", parent.wire()].concat()).ok()?;
    let is_redirected = answer.answer.iter().any(|part| part.rtype == RecordType::DNAME);
    (!has_entry(&parent) && !has_entry(&wildcard) && !is_redirected)
        .then_some(AnswerNote::FarWildcard)
}

pub(crate) fn to_response_code(rcode: Rcode) -> ResponseCode {
    match rcode {
        Rcode::NOERROR => ResponseCode::NoError,
        Rcode::NXDOMAIN => ResponseCode::NxDomain,
        Rcode::SERVFAIL => ResponseCode::ServFail,
        other => ResponseCode::Other(other.to_string()),
    }
}

/// Whether the answer is up to date: no page that it depends on is stale (T6).
fn is_fresh(answer: &Answer) -> bool {
    match answer.source {
        Source::Page => !answer.errors.iter().any(ExtendedError::is_stale),
        source => {
            [Source::Local, Source::Blocked, Source::Cache, Source::Forwarded].contains(&source)
        }
    }
}

/// Fetches missing pages on the way to a name, and waits for them as a DNS query does.
pub(crate) fn fetch_missing_pages(api: Api<'_>, path: &QueryName, rtype: RecordType) {
    if let Some(peers) = api.peers() {
        peers.fetch_pages_sequentially(MISS_PATIENCE, &|view| {
            Answer::look_up(view, path, rtype).lacking
        });
    }
}

/// The peers, as a source of the pages that have the names of delegated servers.
pub(crate) fn page_source(api: Api<'_>) -> Option<ServerPageFetcher<'_>> {
    Some(ServerPageFetcher { fetch: api.peers()?, views: api.node.view() })
}

/// The upstream resolver or cache that answered, if the pages did not.
fn report_forwarding(answer: &Answer) -> Option<ForwardTrace> {
    let origin = match answer.source {
        Source::Nowhere | Source::Page | Source::Special => return None,
        Source::Local => AnswerOrigin::Override,
        Source::Blocked => AnswerOrigin::Blocked,
        Source::Cache => AnswerOrigin::Cache,
        Source::Forwarded => AnswerOrigin::Upstream,
        Source::Stale => AnswerOrigin::Expired,
        Source::Failed => AnswerOrigin::Failed,
    };
    Some(ForwardTrace {
        origin,
        by: answer.told.as_ref().map(|sent| (sent.by.to_string(), sent.age)),
    })
}

/// The name servers of a delegation, if the name is below one.
fn referral_name_servers(answer: &Answer) -> Vec<String> {
    let servers = answer.authority.iter().filter(|part| part.rtype == RecordType::NS);
    let names =
        servers.flat_map(Part::iter).map(|record| format_rdata(RecordType::NS, record.rdata));
    if answer.authoritative { Vec::new() } else { names.collect() }
}

fn to_answer_records<'a>(
    part: &'a Part<'_>,
    question: &Name,
) -> impl Iterator<Item = AnswerRecord> + use<'a> {
    let owner = part.owner.as_ref().and_then(|wire| Name::from_wire(wire).ok());
    let name = owner.unwrap_or_else(|| question.clone());
    part.iter().map(move |record| AnswerRecord {
        name: name.clone(),
        rtype: part.rtype,
        ttl: record.ttl,
        data: format_rdata(part.rtype, record.rdata),
    })
}

/// Whether any entry in the answer is not final.
fn has_non_final_entry(api: Api<'_>, view: &View, answer: &Answer, name: &Name) -> bool {
    let owners = answer.answer.iter().filter_map(|part| part.owner.as_ref());
    let names = owners.filter_map(|wire| Name::from_wire(wire).ok());
    let mut entries =
        names.chain([name.clone()]).filter_map(|name| find_answering_page(api.node, view, &name));
    entries.any(|(page, owner)| {
        !page.chain(&Register::Entry(find_answering_entry(view, &page, &owner))).is_empty()
    })
}

/// The entry that answers for an owner: a delegation or DNAME above it, its own, or the wildcard at
/// its closest encloser (RFC 4592 section 3.3.1).
pub(crate) fn find_answering_entry(view: &View, page: &Governance, owner: &Owner) -> Owner {
    let Some(names) = view.page(&page.page().id()) else { return owner.clone() };
    let above: Vec<Owner> = std::iter::successors(owner.parent(), Owner::parent).collect();
    let cuts = |above: &&Owner| {
        let node = names.node(above.wire());
        node.is_some_and(|node| node.is_delegation() || node.is_subtree_alias())
    };
    if let Some(cut) = above.iter().rev().find(cuts) {
        return cut.clone();
    }
    let is_deleted = || !page.chain(&Register::Entry(owner.clone())).is_empty();
    let wildcard = find_wildcard(names, owner).filter(|_| !is_deleted());
    wildcard.unwrap_or_else(|| owner.clone())
}

/// The pages on the way to a name, each with its proof.
pub(crate) fn list_lookup_steps(api: Api<'_>, view: &View, name: &Name) -> Vec<LookupPathPage> {
    let node = api.node;
    let walked = view.walk(name);
    let step = |(n, shown): (usize, &&PageView)| {
        let meta = shown.meta();
        let proof = verify_link_proof(api, meta, n.checked_sub(1).map(|n| walked[n].meta()));
        let next = walked.get(n + 1).map_or(name, |below| &below.meta().name);
        match node.page(&meta.id) {
            Some(page) => Some(build_page_step(api, view, &page, proof, next)),
            None => Some(light::build_lookup_step(api, &node.light_copy(&meta.id)?, proof)),
        }
    };
    walked.iter().enumerate().filter_map(step).collect()
}

fn build_page_step(
    api: Api<'_>,
    view: &View,
    governance: &Governance,
    proof: LinkProofResult,
    next: &Name,
) -> LookupPathPage {
    let page = governance.page();
    let owner =
        next.relative_to(page.name()).map(|owner| find_answering_entry(view, governance, &owner));
    let operation =
        owner.ok().and_then(|owner| governance.chain(&Register::Entry(owner)).last().copied());
    let picture = api.node.picture(governance);
    LookupPathPage {
        name: page.name().clone(),
        page: page.id(),
        is_light: false,
        height: page.height(),
        seal: page.seal(),
        strength_bp: picture.strength_bp,
        coherence_bp: picture.coherence_bp,
        stale: attestations::find_stale_reason(api, governance, &picture),
        forked: match view.trouble(&page.id()) {
            Some(Trouble::Forked(height)) => Some(height),
            _ => None,
        },
        proof,
        operation,
    }
}

/// Verifies the link to this page again (T2, P9).
fn verify_link_proof(api: Api<'_>, page: &PageMeta, above: Option<&PageMeta>) -> LinkProofResult {
    let Some(above) = above else { return LinkProofResult::Anchor };
    let parent = above.name.clone();
    // The view has only buckets that were verified on arrival.
    let Some(above) = api.node.page(&above.id) else { return LinkProofResult::InBucket { parent } };
    let Ok(owner) = page.name.relative_to(&parent) else {
        return LinkProofResult::NoParent { parent };
    };
    let (sets, is_soft) = above.ratified(&owner);
    if sets.page_link().map(|link| link.page) != Some(page.id) {
        return LinkProofResult::OtherPage { parent };
    }
    if is_soft {
        return LinkProofResult::NotFinal { parent };
    }
    let state = above.page().state();
    let state_root = above.page().state_root();
    let key = entry_key(&owner);
    match state.prove(&key).check(&state_root, &key, state.get(&key)) {
        Ok(()) => LinkProofResult::Final { parent, state_root },
        Err(refusal) => LinkProofResult::Refused { cause: refusal.to_string() },
    }
}
