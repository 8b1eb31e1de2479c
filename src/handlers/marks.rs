//! Marks waiting requests for moderators: how each author stands to the name, and who else has requested it (G15).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use djdns_api::{
    failure::Failure,
    petition::{Petition, PetitionState, mark::RelatedRequest},
};
use djdns_base::{id::Id, time::Timestamp, util::sort::CompactSort};
use djdns_governance::{
    Governance,
    owners::{OwnerRegistry, owned_name_for_record},
    petition,
};
use djdns_node::{
    Node,
    petitions::{inbox, zone_sender},
};
use djdns_page::name::Owner;

/// The related requests that are named with a request (choice: a line).
const RELATED_REQUESTS_MAX: usize = 5;

/// Adds the marks to the waiting requests for records, and moves the requests for one name together.
pub(crate) fn annotate_requests(
    node: &Node,
    page: &Governance,
    mut requests: Vec<Petition>,
    now: Timestamp,
) -> Result<Vec<Petition>, Failure> {
    if !requests.iter().any(is_marked) {
        return Ok(requests);
    }
    let rows = inbox::list_rows(node, &page.page().id(), true, now)?;
    let signed: HashMap<_, _> = rows.iter().map(|row| (row.petition.id(), &row.petition)).collect();
    let parts =
        requests.iter().filter(|request| is_marked(request)).flat_map(|request| &request.parts);
    let registry = OwnerRegistry::load_for_names(page, parts.map(|part| &part.owner));
    let job = zone_sender::last_granted_author(page, &rows);
    for request in requests.iter_mut().filter(|request| is_marked(request)) {
        let mut parts = request.parts.iter().filter_map(|part| signed.get(&part.id).copied());
        request.standing = registry.relation_for_request(parts.clone());
        request.rejected_in = parts.find_map(|part| find_defeated_proposal(&registry, part));
        request.zone_sender =
            request.is_zone_file.then(|| zone_sender::classify_sender(request.author, job));
    }
    Ok(group_related_requests(requests))
}

/// The defeated proposal that makes the change of a petition.
fn find_defeated_proposal(registry: &OwnerRegistry, petition: &petition::Petition) -> Option<Id> {
    let asking = petition.asking();
    let sets = petition.message().edit?.apply(&asking.sets, registry.record_sets(&asking.owner));
    registry.find_defeated_grant(&asking.owner, &sets, &petition.author())
}

fn is_marked(request: &Petition) -> bool {
    request.state == PetitionState::Waiting && request.joins_as.is_none()
}

/// Relates the requests for the same name, or for names above each other, and lists them after the earliest of them.
fn group_related_requests(mut requests: Vec<Petition>) -> Vec<Petition> {
    let mut by_name: BTreeMap<Owner, Vec<usize>> = BTreeMap::new();
    for (at, request) in requests.iter().enumerate().filter(|(_, request)| is_marked(request)) {
        for part in &request.parts {
            let name = owned_name_for_record(&part.owner).unwrap_or_else(|| part.owner.clone());
            by_name.entry(name).or_default().push(at);
        }
    }
    // A few requests of one name stand for all of them, so that a flood for one name takes linear time.
    let mut related = vec![BTreeSet::new(); requests.len()];
    let hubs: BTreeMap<&Owner, Vec<usize>> = by_name
        .iter()
        .map(|(name, all)| {
            let other = all.iter().find(|at| requests[**at].author != requests[all[0]].author);
            (name, all.iter().take(RELATED_REQUESTS_MAX + 1).chain(other).copied().collect())
        })
        .collect();
    for (name, all) in &by_name {
        let above = std::iter::successors(name.parent(), Owner::parent)
            .filter(|ancestor| !ancestor.is_apex());
        for top in above.chain([name.clone()]).filter(|top| by_name.contains_key(top)) {
            for (many, few) in [(all, &hubs[&top]), (&by_name[&top], &hubs[name])] {
                for (one, other) in many
                    .iter()
                    .flat_map(|position| few.iter().map(move |other| (*position, *other)))
                {
                    related[one].insert(other);
                    related[other].insert(one);
                }
            }
        }
    }
    let mut first = vec![usize::MAX; requests.len()];
    for at in 0..requests.len() {
        let mut pending = vec![at];
        while let Some(next) = pending.pop() {
            if first[next] == usize::MAX {
                first[next] = at;
                pending.extend(&related[next]);
            }
        }
        let others =
            related[at].iter().filter(|other| **other != at).map(|other| &requests[*other]);
        let mut others: Vec<RelatedRequest> = others
            .map(|request| RelatedRequest { id: request.id, author: request.author })
            .collect();
        others.sort_compact_by_key(|other| other.author == requests[at].author);
        others.truncate(RELATED_REQUESTS_MAX);
        requests[at].related = others;
    }
    let mut ordered: Vec<(usize, Petition)> = first.into_iter().zip(requests).collect();
    ordered.sort_compact_by_key(|(first, _)| *first);
    ordered.into_iter().map(|(_, request)| request).collect()
}

#[cfg(test)]
mod tests {
    use djdns_api::petition::{PetitionState, RequestPart, mark::TriageMark};
    use djdns_base::key::SecretKey;
    use djdns_governance::owners::AuthorRelation;
    use djdns_page::name::Owner;

    use super::*;

    fn arranged(requests: &[(u8, &str)]) -> Vec<(u8, Option<TriageMark>)> {
        let request = |((author, name), id): (&(u8, &str), u8)| {
            let example = Petition::example(id, PetitionState::Waiting);
            let owner = Owner::parse(name, &example.page).unwrap();
            let parts = vec![RequestPart::new(example.id, owner.clone())];
            let author = SecretKey::from_seed(&[*author; 32]).public();
            Petition { author, owner, parts, standing: Some(AuthorRelation::Free), ..example }
        };
        let requests = group_related_requests(requests.iter().zip(0..).map(request).collect());
        assert!(requests.iter().all(|request| request.related.len() <= RELATED_REQUESTS_MAX));
        requests.iter().map(|request| (request.id.as_bytes()[0], request.triage_mark())).collect()
    }

    #[test]
    fn requests_for_one_name_are_listed_together() {
        let new = Some(TriageMark::New);
        let contested = Some(TriageMark::Contested);
        let requests = [
            (1, "shop"),
            (2, "a.users"),
            (3, "blog"),
            (4, "www.shop"),
            (5, "b.users"),
            (3, "blog"),
            (6, "@"),
        ];
        let expect =
            [(0, contested), (3, contested), (1, new), (2, new), (5, new), (4, new), (6, new)];
        assert_eq!(arranged(&requests), expect);
    }

    #[test]
    fn many_requests_of_one_key_hide_no_rival() {
        let mut requests = vec![(1, "shop"); 20];
        requests.push((2, "shop"));
        assert!(arranged(&requests).iter().all(|(_, mark)| *mark == Some(TriageMark::Contested)));
    }
}
