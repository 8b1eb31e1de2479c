//! The answer to `djdns resolve`, with the pages that led to it and their proofs.

use super::{Api, attestations, light};
use crate::{
    control::report::{AnswerRow, ForwardedStep, PageStep, Resolution},
    dns::{
        Answer, PageMeta, PageView, Rcode, Source, Trouble, View,
        answer::{ExtendedError, NOT_ASKED, Part},
        follow,
        query_name::QueryName,
        service::Wanted,
    },
    governance::{Governance, operation::Register},
    limits::{MISS_PAGES_ON_THE_WAY_MAX, MISS_PATIENCE},
    node::select::locate,
    page::{
        entry_key,
        name::{Name, Owner},
        record::RecordType,
    },
    system,
    text::change::diff::data_text,
};

/// Resolves a name as the DNS server does. With `offline`, only with the pages stored here.
pub fn resolve(api: Api<'_>, name: &Name, rtype: RecordType, offline: bool) -> Resolution {
    let Some(path) = QueryName::read(name.wire()) else { unreachable!("a name is a path") };
    if !offline {
        fetch(api, &path, rtype);
    }
    let view = api.node.view().load_full();
    let answer = Answer::look_up(&view, &path, rtype);
    let running = api.daemon;
    let (answer, is_left) = match running {
        Some(running) if !offline && follow::leads_out(&answer, &path) => {
            let (dnssec_ok, checking_disabled) = (false, false);
            let wanted = Wanted { name: path, qtype: rtype, dnssec_ok, checking_disabled };
            (running.follow(&view, answer, wanted), false)
        }
        _ => {
            let is_left = answer.outside.is_some();
            (answer, is_left)
        }
    };
    let answers: Vec<AnswerRow> = answer.answer.iter().flat_map(|part| rows(part, name)).collect();
    // The last note says why no upstream resolver is queried, so earlier notes need not mention it.
    let text = |error: &ExtendedError| match &*error.text {
        NOT_ASKED if is_left => "no page has this name".to_owned(),
        text => text.to_owned(),
    };
    let mut notes: Vec<String> = answer.errors.iter().map(text).collect();
    if is_left {
        notes.push(match offline {
            true => "`--offline` does not query upstream resolvers".to_owned(),
            false => "only a running daemon queries upstream resolvers (`djdns serve`)".to_owned(),
        });
    }
    let forwarded = forwarded(&answer);
    let status = match forwarded {
        Some(_) if answer.answer.is_empty() && answer.rcode != Rcode::NOERROR => "none",
        Some(_) => "forwarded",
        None => status(api, &view, &answer, name),
    };
    Resolution {
        name: name.to_string(),
        rtype: rtype.to_string(),
        rcode: answer.rcode.to_string(),
        status: status.to_owned(),
        fresh: is_fresh(&answer),
        forwarded,
        pages: steps(api, &view, name),
        referral: referral(&answer),
        notes,
        answers,
    }
}

/// Whether the answer is up to date: no page that it depends on is stale (T6).
fn is_fresh(answer: &Answer) -> bool {
    match answer.source {
        Source::Page => !answer.errors.iter().any(ExtendedError::is_stale),
        source => [Source::Override, Source::Cache, Source::Forwarded].contains(&source),
    }
}

/// Fetches missing pages on the way to a name, and waits for them as a DNS query does.
pub(super) fn fetch(api: Api<'_>, path: &QueryName, rtype: RecordType) {
    let node = api.node;
    let Some(peers) = api.peers() else { return };
    let begun = system::ticks();
    let is_over = || system::ticks() - begun >= MISS_PATIENCE.as_millis() as u64;
    for _ in 0..MISS_PAGES_ON_THE_WAY_MAX {
        let view = node.view().load_full();
        let lacking = Answer::look_up(&view, path, rtype).lacking;
        if is_over() || !lacking.is_some_and(|lacking| peers.fetch_now(&lacking)) {
            return;
        }
    }
}

/// The upstream resolver or cache that answered, if the pages did not.
fn forwarded(answer: &Answer) -> Option<ForwardedStep> {
    let is_local = [Source::Nowhere, Source::Page, Source::Special].contains(&answer.source);
    (!is_local).then(|| ForwardedStep {
        source: answer.source.word().to_owned(),
        upstream: answer.told.as_ref().map(|origin| origin.by.to_string()),
        age: answer.told.as_ref().map(|origin| origin.age),
    })
}

/// The name servers of a delegation, if the name is below one.
fn referral(answer: &Answer) -> Vec<String> {
    let servers = answer.authority.iter().filter(|part| part.rtype == RecordType::NS);
    let names = servers.flat_map(Part::iter).map(|record| data_text(RecordType::NS, record.rdata));
    if answer.authoritative { Vec::new() } else { names.collect() }
}

fn rows<'a>(part: &'a Part<'_>, question: &Name) -> impl Iterator<Item = AnswerRow> + use<'a> {
    let owner = part.owner.as_ref().and_then(|wire| Name::from_wire(wire).ok());
    let name = owner.as_ref().unwrap_or(question).to_string();
    part.iter().map(move |record| AnswerRow {
        name: name.clone(),
        rtype: part.rtype.to_string(),
        ttl: record.ttl,
        data: data_text(part.rtype, record.rdata),
    })
}

/// `soft` if any entry that the answer depends on is not final.
fn status(api: Api<'_>, view: &View, answer: &Answer, name: &Name) -> &'static str {
    let node = api.node;
    if answer.answer.is_empty() && answer.rcode != Rcode::NOERROR {
        return "none";
    }
    let owners = answer.answer.iter().filter_map(|part| part.owner.as_ref());
    let names = owners.filter_map(|wire| Name::from_wire(wire).ok());
    let is_soft = |name: &Name| {
        locate(node, view, name).is_some_and(|(page, owner)| {
            let source = source(view, &page, &owner);
            !page.chain(&Register::Entry(source)).is_empty()
        })
    };
    let way_is_soft = steps(api, view, name).iter().any(|step| step.operation.is_some());
    if way_is_soft || names.chain([name.clone()]).any(|name| is_soft(&name)) {
        "soft"
    } else {
        "sealed"
    }
}

/// The entry that answers for an owner: a delegation or DNAME above it, its own, or the wildcard at
/// its closest encloser (RFC 4592 section 3.3.1).
pub fn source(view: &View, page: &Governance, owner: &Owner) -> Owner {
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
    if names.node(owner.wire()).is_some() || is_deleted() {
        return owner.clone();
    }
    let encloser = above.into_iter().find(|a| a.is_apex() || names.node(a.wire()).is_some());
    let wildcard = encloser
        .and_then(|encloser| Owner::from_wire(&[b"\x01*", encloser.wire()].concat()).ok())
        .filter(|wildcard| names.node(wildcard.wire()).is_some());
    wildcard.unwrap_or_else(|| owner.clone())
}

/// The pages on the way to a name, each with its proof.
pub fn steps(api: Api<'_>, view: &View, name: &Name) -> Vec<PageStep> {
    let node = api.node;
    let walked = view.walk(name);
    let step = |(n, shown): (usize, &&PageView)| {
        let meta = shown.meta();
        let proof = proof(api, meta, n.checked_sub(1).map(|n| walked[n].meta()));
        let proof = proof.unwrap_or_else(|why| format!("NOT PROVED: {why}"));
        let next = walked.get(n + 1).map_or(name, |below| &below.meta().name);
        match node.page(&meta.id) {
            Some(page) => Some(page_step(api, view, &page, proof, next)),
            None => Some(light::step(api, &node.light_copy(&meta.id)?, &proof)),
        }
    };
    walked.iter().enumerate().filter_map(step).collect()
}

fn page_step(
    api: Api<'_>,
    view: &View,
    governance: &Governance,
    proof: String,
    next: &Name,
) -> PageStep {
    let page = governance.page();
    let owner = next.relative_to(page.name()).map(|owner| source(view, governance, &owner));
    let operation = owner.ok().and_then(|owner| {
        governance.chain(&Register::Entry(owner)).last().map(ToString::to_string)
    });
    let picture = api.node.picture(governance);
    PageStep {
        name: page.name().to_string(),
        page_id: page.id().to_string(),
        height: page.height(),
        seal: page.seal().to_string(),
        strength_bp: picture.strength_bp,
        coherence_bp: picture.coherence_bp,
        stale: attestations::stale(api, governance, &picture),
        forked: match view.trouble(&page.id()) {
            Some(Trouble::Forked(height)) => Some(height),
            _ => None,
        },
        proof,
        operation,
    }
}

/// The pages on the way to a name whose links cannot be verified.
pub(super) fn unproved(api: Api<'_>, view: &View, name: &Name) -> Vec<crate::id::Id> {
    let walked = view.walk(name);
    let links = walked.windows(2).map(|pair| (pair[0].meta(), pair[1].meta()));
    links
        .filter(|(above, page)| proof(api, page, Some(above)).is_err())
        .map(|(_, page)| page.id)
        .collect()
}

/// Verifies the link to this page again, and describes the proof or the fault (T2, P9).
fn proof(api: Api<'_>, page: &PageMeta, above: Option<&PageMeta>) -> Result<String, String> {
    let Some(above) = above else {
        return Ok("anchor: trusted on this machine".to_owned());
    };
    // The view has only buckets that were verified on arrival.
    let Some(above) = api.node.page(&above.id) else {
        return Ok(format!("linked by {}, in a verified bucket of its light copy", above.name));
    };
    let Ok(owner) = page.name.relative_to(above.page().name()) else {
        return Err(format!("{} is not a parent of this page", above.page().name()));
    };
    let (sets, is_soft) = above.ratified(&owner);
    if sets.page_link().map(|link| link.page) != Some(page.id) {
        return Err(format!("{} links to another page", above.page().name()));
    }
    if is_soft {
        return Ok(format!("linked by {}, ratified, not sealed yet", above.page().name()));
    }
    let state = above.page().state();
    let key = entry_key(&owner);
    match state.prove(&key).check(&above.page().state_root(), &key, state.get(&key)) {
        Ok(()) => Ok(format!(
            "linked by {}, proved against its state root {}",
            above.page().name(),
            above.page().state_root().short()
        )),
        Err(refusal) => Err(refusal.to_string()),
    }
}
