//! Filters the requests to a page, and decides many of them at once (G13, G15).

use super::{Client, ClientError, Petition, Result, SignOptions, participant};
use crate::{
    api::petition::mark::Mark, governance::owners::owned_name_for_record, id::Id, key::PublicKey,
    page::name::Owner,
};

/// Which requests a moderator means. A request has to meet every condition.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    /// The first digits of ids. Empty: any request.
    pub ids: Vec<String>,
    pub mark: Option<Mark>,
    /// This name, or a name below it.
    pub name: Option<Owner>,
    pub author: Option<PublicKey>,
    /// A text in the names, the records or the words.
    pub text: String,
}

/// The result of deciding several requests.
#[derive(Default)]
pub(crate) struct Decided {
    /// The batch of an approval.
    pub batch: Option<Id>,
    /// The proposals of an approval that are not in that batch.
    pub proposals: Vec<Id>,
    pub decided: Vec<Id>,
    /// The requests that are left out, each with the cause.
    pub failed: Vec<(Id, ClientError)>,
}

impl Filter {
    pub(crate) fn matches(&self, request: &Petition) -> bool {
        let is_named = |top: &Owner| {
            let names = request.parts.iter().map(|part| &part.owner);
            let names = names.map(|name| owned_name_for_record(name).unwrap_or_else(|| name.clone()));
            names.flat_map(|name| std::iter::successors(Some(name), Owner::parent)).any(|ancestor| ancestor == *top)
        };
        let text = self.text.to_lowercase();
        let mut texts = request.diff.iter().chain([&request.message, &request.summary]);
        (self.ids.is_empty() || self.ids.iter().any(|prefix| has_prefix(request, prefix)))
            && self.mark.is_none_or(|mark| request.mark() == Some(mark))
            && self.name.as_ref().is_none_or(is_named)
            && self.author.is_none_or(|author| request.author == author)
            && texts.any(|field| field.to_lowercase().contains(&text))
    }

    /// Checks that each id stands for exactly one of these requests.
    pub(crate) fn check_ids(&self, requests: &[Petition]) -> Result<()> {
        for prefix in &self.ids {
            match requests.iter().filter(|request| has_prefix(request, prefix)).count() {
                1 => {}
                0 => {
                    return Err(ClientError::not_found(format!(
                        "no waiting request to this page has the id `{prefix}`\n\
                         Another member may have decided it. Leave it out"
                    )));
                }
                count => {
                    return Err(ClientError::refused(format!(
                        "`{prefix}` matches {count} requests: give more digits"
                    )));
                }
            }
        }
        Ok(())
    }

    /// Whether a decision on many requests includes a matching request.
    ///
    /// A request that could take something from a person is approved only if the moderator names its id or its mark.
    pub(crate) fn includes(&self, request: &Petition, is_approval: bool) -> bool {
        let is_named = !self.ids.is_empty() || self.mark.is_some();
        match request.mark() {
            // The moderator has not read the parts that are still on their way.
            _ if is_approval && !request.is_whole => !self.ids.is_empty(),
            // A false seal would lead new readers to a former member's history (T9).
            Some(Mark::UnprovedSeal) if is_approval => !self.ids.is_empty(),
            Some(Mark::New | Mark::FromOwner | Mark::ProvedSeal) => true,
            Some(Mark::Join) => is_named,
            _ => is_named || !is_approval,
        }
    }
}

fn has_prefix(request: &Petition, prefix: &str) -> bool {
    request.id.has_hex_prefix(prefix) || request.parts.iter().any(|part| part.id.has_hex_prefix(prefix))
}

impl Client {
    /// Proposes requests as one batch, with the moderator's vote.
    pub(crate) fn approve_requests(
        &mut self,
        page: &str,
        ids: &[Id],
        options: &SignOptions,
    ) -> Result<Decided> {
        let key = participant::signer(self, page, options.key.as_deref())?;
        let reason = options.reason.as_deref().unwrap_or_default();
        let grants = self.grant_requests(page, ids, &key, Some(reason))?;
        Ok(Decided {
            batch: grants.batch,
            proposals: grants.proposals,
            ..Decided::of(grants.results)
        })
    }

    /// Refuses requests with one reason.
    pub(crate) fn refuse_requests(
        &mut self,
        page: &str,
        ids: &[Id],
        options: &SignOptions,
    ) -> Result<Decided> {
        let reason = options.reason.as_deref().unwrap_or_default();
        super::petition::check_reason(reason)?;
        let key = participant::signer(self, page, options.key.as_deref())?;
        let refuse = |id: &Id| (*id, self.refuse_petition_with(&id.to_string(), reason, &key));
        Ok(Decided::of(ids.iter().map(refuse).collect()))
    }
}

impl Decided {
    fn of<T>(results: Vec<(Id, Result<T>)>) -> Decided {
        let mut all = Decided::default();
        for (id, result) in results {
            match result {
                Ok(_) => all.decided.push(id),
                Err(error) => all.failed.push((id, error)),
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        api::{
            links::{CheckedLink, LinkCheck, SealChange},
            petition::mark::LinkStanding,
        },
        governance::owners::AuthorRelation,
        key::SecretKey,
        page::name::Name,
    };

    fn requests() -> [Petition; 4] {
        let owner = SecretKey::from_seed(&[2; 32]).public();
        [
            Petition::example_for(0xa1, 1, "blog", AuthorRelation::Free),
            Petition::example_for(0xa2, 2, "www.shop", AuthorRelation::FromOwner),
            Petition::example_for(0xb3, 3, "shop", AuthorRelation::NotFromOwner(owner)),
            Petition::example_for(0xb4, 3, "@", AuthorRelation::CannotBeOwned),
        ]
    }

    #[test]
    fn a_request_has_to_meet_every_condition() {
        let matching = |filter: Filter| requests().map(|request| filter.matches(&request));
        let name = Owner::parse("shop", &Name::root()).ok();
        let author = Some(SecretKey::from_seed(&[3; 32]).public());
        let any = Filter::default;
        assert_eq!(matching(Filter { name: name.clone(), ..any() }), [false, true, true, false]);
        assert_eq!(matching(Filter { name, author, ..any() }), [false, false, true, false]);
        assert_eq!(
            matching(Filter { mark: Some(Mark::New), ..any() }),
            [true, false, false, false]
        );
        assert_eq!(matching(Filter { text: "OUR".into(), ..any() }), [true; 4]);
        assert_eq!(matching(Filter { text: "casino".into(), ..any() }), [false; 4]);
        let ids =
            |ids: &[&str]| Filter { ids: ids.iter().map(|id| (*id).into()).collect(), ..any() };
        assert_eq!(matching(ids(&["a1", "b4"])), [true, false, false, true]);
        let checked =
            [&["a1", "b4"][..], &["a"], &["c"]].map(|prefixes| ids(prefixes).check_ids(&requests()).is_ok());
        assert_eq!(checked, [true, false, false]);
    }

    #[test]
    fn approving_all_only_moves_a_link_forward() {
        let stranger = AuthorRelation::NotFromOwner(SecretKey::from_seed(&[2; 32]).public());
        let owner = AuthorRelation::FromOwner;
        let request = |standing, seal, link_standing| {
            let check = LinkCheck::Passed;
            let link =
                CheckedLink { name: Name::root(), page: Id::ZERO, check, replaces: None, seal };
            let example = Petition::example_for(0xa1, 1, "club", standing);
            Petition { checked_links: vec![link], link_standing, ..example }
        };
        let is_approved = |standing, seal, link_standing| {
            Filter::default().includes(&request(standing, seal, link_standing), true)
        };
        let proved = Some(SealChange::Proved);

        assert!(is_approved(stranger, proved, Some(LinkStanding::FollowedSeal)));
        assert!(is_approved(owner, proved, None));
        assert!(!is_approved(stranger, proved, None));
        assert!(!is_approved(owner, proved, Some(LinkStanding::Covered(Id::ZERO))));
        assert!(!is_approved(owner, None, Some(LinkStanding::OwnerLeft)));
        assert!(!is_approved(owner, proved, Some(LinkStanding::OwnerUnchecked)));

        for seal in [SealChange::Unproved, SealChange::Removed] {
            let risky = request(owner, Some(seal), None);
            let by_mark = Filter { mark: Some(Mark::UnprovedSeal), ..Filter::default() };
            let by_id = Filter { ids: vec!["a1".into()], ..Filter::default() };

            assert!(!Filter::default().includes(&risky, true));
            assert!(!by_mark.includes(&risky, true));
            assert!(by_mark.includes(&risky, false));
            assert!(by_id.includes(&risky, true));
        }
    }

    #[test]
    fn approving_all_takes_nothing_from_a_person() {
        let included =
            |filter: Filter, approves| requests().map(|request| filter.includes(&request, approves));
        assert_eq!(included(Filter::default(), true), [true, true, false, false]);
        assert_eq!(included(Filter::default(), false), [true; 4]);
        assert_eq!(
            included(Filter { ids: vec!["b".into()], ..Filter::default() }, true),
            [true; 4]
        );
    }
}
