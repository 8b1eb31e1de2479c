//! Finds what a member holds, and what of it outlasts a removal.

use std::collections::BTreeMap;

use djdns_api::{
    control::calls::grants as calls,
    grants::{
        AccessGrant, GrantFilter, GrantList, GrantProblem, GrantedRight, LEFTOVER_GRANTS_DAYS,
        MemberGrants, RemovedMemberGrants, RevocationMethod, SEARCHED_PAGE_SIZE_MAX,
    },
    problem::{InternalProblem, Problem},
};
use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::{
    Governance, Proposal, State,
    ballot::Choice,
    operation::{Change, Register},
    presence::Presence,
};
use djdns_node::{Node, state::FormerMember, submit::held_ballots};

use super::{Api, grants, registry::Handlers, survey::NodeSurvey};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListGrants { filter }| Ok(grants::list_grants(cx.api, &filter)));
    handlers.add(|cx, calls::ListMemberGrants { page, member }| {
        Ok(find_holdings(cx.api, &cx.node.select(&page)?, member))
    });
    handlers.add(|cx, calls::ListRemovedMemberGrants { page }| {
        Ok(list_removed_members_grants(cx.api, &cx.node.select(&page)?))
    });
    handlers.add(|cx, calls::SelectEndedProposals { page, mut proposals }| {
        // A page that is missing may come back, as during a repair.
        let page = cx.node.page(&page);
        proposals.retain(|id| page.as_ref().is_some_and(|page| page.proposal(id).is_none()));
        Ok(proposals)
    });
    handlers.add(|cx, calls::ListUnendedGrants { page, member, signer }| {
        // A daemon would publish the signer's approvals only within the next second.
        held_ballots::release_due(cx.node);

        let holdings = find_holdings(cx.api, &cx.node.select(&page.to_string())?, member);
        let is_approved = |_: &Governance, end: &Proposal| {
            end.vote_by(&signer).is_some_and(|cast| cast.choice == Choice::Approve)
                && ends_name(end)
        };
        let mut grants = holdings.revocable_grants();
        grants.retain(|grant| {
            grant.is_sure && !holdings.takes_part && !has_proposal(cx.node, grant, is_approved)
        });
        Ok(grants)
    });
}

/// Whether an operation unlinks or deletes a name.
fn ends_name(proposal: &Proposal) -> bool {
    match &proposal.operation().change {
        Change::SetLink(link) => link.page.is_empty(),
        Change::SetEntry(set) => set.sets.is_empty(),
        Change::SetRoster(_) => false,
    }
}

/// What members would still hold after their removal.
#[derive(Default)]
pub(crate) struct LastingGrants {
    pub by_member: BTreeMap<RawKey, Vec<AccessGrant>>,
    /// Whether a page was too large to search, or had too many grants.
    pub is_incomplete: bool,
}

/// One search serves all members, because one vote can remove thousands.
pub(crate) fn list_grants_after_removal(
    api: Api<'_>,
    page: &Governance,
    members: &[RawKey],
) -> LastingGrants {
    let keys: Vec<PublicKey> =
        members.iter().filter_map(|key| PublicKey::admit(*key).ok()).collect();
    search_lasting_grants(api, page, keys, SEARCHED_PAGE_SIZE_MAX)
}

/// [`list_grants_after_removal`] in pages of any size.
pub(crate) fn list_all_lasting_grants(
    api: Api<'_>,
    page: &Governance,
    members: &[PublicKey],
) -> BTreeMap<RawKey, Vec<AccessGrant>> {
    search_lasting_grants(api, page, members.to_vec(), usize::MAX).by_member
}

fn search_lasting_grants(
    api: Api<'_>,
    page: &Governance,
    keys: Vec<PublicKey>,
    size_max: usize,
) -> LastingGrants {
    if keys.is_empty() {
        return LastingGrants::default();
    }

    let nodes = keys.iter().flat_map(|key| machines(api, page, key)).collect();
    let filter = build_grant_filter(api, page, keys.clone(), nodes);
    let found = grants::list_lasting(api, &filter, size_max);

    let mut by_member = BTreeMap::new();
    for key in keys.into_iter().filter(|_| !found.listed.is_empty()) {
        let of = build_grant_filter(api, page, vec![key], machines(api, page, &key));
        by_member.insert(
            key.raw(),
            select_member_grants(page, key, &of, &found).grants_surviving_removal(),
        );
    }
    LastingGrants { by_member, is_incomplete: found.has_skipped_page || found.unlisted > 0 }
}

/// A problem for each removed member who still holds something that this machine's user can end.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let mut problems = Vec::new();

    for page in survey.votable_pages() {
        let is_members = page.is_members_machine(&survey.node.key());

        for mut left in list_removed_members_grants(survey.api, page) {
            left.grants.retain(|grant| {
                is_members || grant.right.revocation_method() == RevocationMethod::OnThisMachine
            });
            if !left.grants.is_empty() {
                problems.push(InternalProblem::Grants(GrantProblem::Left(left)).into());
            }
        }
    }

    problems
}

fn find_holdings(api: Api<'_>, page: &Governance, member: PublicKey) -> MemberGrants {
    let of = build_grant_filter(api, page, vec![member], machines(api, page, &member));
    select_member_grants(page, member, &of, &grants::list_grants(api, &of))
}

/// The machines of a present or former member.
fn machines(api: Api<'_>, page: &Governance, member: &PublicKey) -> Vec<PublicKey> {
    let machines = if page.page().roster().power(member).is_some() {
        grants::presence_of(page, member).map(Presence::machines)
    } else {
        let mut former = api.node.former_members(page).into_iter();
        former.find(|former| former.key == *member).map(|former| former.machines)
    };
    machines.unwrap_or_default()
}

fn build_grant_filter(
    api: Api<'_>,
    page: &Governance,
    keys: Vec<PublicKey>,
    mut nodes: Vec<PublicKey>,
) -> GrantFilter {
    // Anyone can list this machine. Its user knows who has it.
    nodes.retain(|node| *node != api.node.key());
    GrantFilter { page: Some(page.page().id()), keys, nodes }
}

/// One member's part of the grants that a search has found. `of` selects the member and her machines.
fn select_member_grants(
    page: &Governance,
    member: PublicKey,
    of: &GrantFilter,
    found: &GrantList,
) -> MemberGrants {
    let is_hers = |grant: &&AccessGrant| {
        grant.people.contains(&member)
            || (matches!(grant.right, GrantedRight::Machine { .. }) && of.matches(grant))
    };
    let listed = found.listed.iter().filter(is_hers).cloned().collect();

    MemberGrants {
        page: grants::to_grant_page(page),
        member,
        takes_part: page.page().roster().power(&member).is_some(),
        grants: GrantList { listed, ..*found },
    }
}

/// What the members who were removed lately still hold.
fn list_removed_members_grants(api: Api<'_>, page: &Governance) -> Vec<RemovedMemberGrants> {
    let begin = api.node.now().saturating_sub(LEFTOVER_GRANTS_DAYS * 86_400);
    let renewed = api.node.migrated_from(&page.page().id()).map(|(_, since)| since.0);
    let is_recent = |former: &FormerMember| match former.height {
        Some(0) => renewed.is_some_and(|since| since >= begin),
        height => page.first_seal_since(begin).is_some_and(|first| Some(first.height) <= height),
    };

    let mut recent = api.node.former_members(page);
    recent.retain(is_recent);
    if recent.is_empty() {
        return Vec::new();
    }

    // One search serves all, because one vote can remove many members.
    let keys = recent.iter().map(|former| former.key).collect();
    let nodes = recent.iter().flat_map(|former| former.machines.iter().copied()).collect();
    let found = grants::list_grants_of_small_pages(
        api,
        &build_grant_filter(api, page, keys, nodes),
        SEARCHED_PAGE_SIZE_MAX,
    );

    let left = |former: FormerMember| {
        let of = build_grant_filter(api, page, vec![former.key], former.machines);
        let mut grants = select_member_grants(page, former.key, &of, &found).revocable_grants();
        // A link stays until the next seal, but needs nothing more.
        let has_passed =
            |page: &Governance, end: &Proposal| ends_name(end) && page.state(end) == State::Passed;
        grants.retain(|grant| !has_proposal(api.node, grant, has_passed));
        RemovedMemberGrants { page: page.page().name().clone(), member: former.key, grants }
    };
    recent.into_iter().map(left).filter(|left| !left.grants.is_empty()).collect()
}

/// Whether an open operation on the name of a grant fits.
pub(crate) fn has_proposal(
    node: &Node,
    grant: &AccessGrant,
    fits: impl Fn(&Governance, &Proposal) -> bool,
) -> bool {
    let Some((id, owner)) = grant.entry() else { return false };
    let Some(page) = node.page(&id) else { return false };
    page.proposals_on(&Register::Entry(owner)).any(|proposal| fits(&page, proposal))
}
