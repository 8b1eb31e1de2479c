//! Filters the requests to a page, and decides many of them at once (G13, G15).

use djdns_api::petition::mark::TriageMark;
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::owners::owned_name_for_record;
use djdns_page::name::Owner;

use super::{Client, ClientError, Petition, Result, SignOptions, participant};

/// Which requests a moderator means. A request has to meet every condition.
#[derive(Clone, Debug, Default)]
pub struct RequestFilter {
    /// The first digits of ids. Empty: any request.
    pub ids: Vec<String>,
    pub mark: Option<TriageMark>,
    /// This name, or a name below it.
    pub name: Option<Owner>,
    pub author: Option<PublicKey>,
    /// A text in the names, the records or the words.
    pub text: String,
}

/// The result of deciding several requests.
#[derive(Default)]
pub struct DecisionReport {
    /// The batch of an approval.
    pub batch: Option<Id>,
    /// The proposals of an approval that are not in that batch.
    pub proposals: Vec<Id>,
    pub decided: Vec<Id>,
    /// The requests that are left out, each with the cause.
    pub failed: Vec<(Id, ClientError)>,
}

impl RequestFilter {
    pub fn matches(&self, request: &Petition) -> bool {
        let is_named = |top: &Owner| {
            let names = request.parts.iter().map(|part| &part.owner);
            let names =
                names.map(|name| owned_name_for_record(name).unwrap_or_else(|| name.clone()));
            names
                .flat_map(|name| std::iter::successors(Some(name), Owner::parent))
                .any(|ancestor| ancestor == *top)
        };
        let text = self.text.to_lowercase();
        let mut texts = request.diff.iter().chain([&request.message, &request.summary]);
        (self.ids.is_empty() || self.ids.iter().any(|prefix| has_id_prefix(request, prefix)))
            && self.mark.is_none_or(|mark| request.triage_mark() == Some(mark))
            && self.name.as_ref().is_none_or(is_named)
            && self.author.is_none_or(|author| request.author == author)
            && texts.any(|field| field.to_lowercase().contains(&text))
    }

    /// Checks that each id stands for exactly one of these requests.
    pub fn check_ids(&self, requests: &[Petition]) -> Result<()> {
        for prefix in &self.ids {
            match requests.iter().filter(|request| has_id_prefix(request, prefix)).count() {
                1 => {}
                0 => {
                    return Err(ClientError::not_found(
                        message!("no waiting request to this page has the id `{prefix}`")
                            .cause("Another member may have decided it")
                            .step("Leave it out")
                            .joined(". "),
                    ));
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
    pub fn includes_in_decision(&self, request: &Petition, is_approval: bool) -> bool {
        let is_named = !self.ids.is_empty() || self.mark.is_some();
        match request.triage_mark() {
            // The moderator has not read the parts that are still on their way.
            _ if is_approval && !request.is_whole => !self.ids.is_empty(),
            // A false seal would lead new readers to a former member's history (T9).
            Some(TriageMark::UnprovedSeal) if is_approval => !self.ids.is_empty(),
            Some(TriageMark::New | TriageMark::FromOwner | TriageMark::ProvedSeal) => true,
            Some(TriageMark::Join) => is_named,
            _ => is_named || !is_approval,
        }
    }
}

fn has_id_prefix(request: &Petition, prefix: &str) -> bool {
    request.id.has_hex_prefix(prefix)
        || request.parts.iter().any(|part| part.id.has_hex_prefix(prefix))
}

impl Client {
    /// Proposes requests as one batch, with the moderator's vote.
    pub fn approve_requests(
        &mut self,
        page: &str,
        ids: &[Id],
        options: &SignOptions,
    ) -> Result<DecisionReport> {
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let reason = options.reason.as_deref().unwrap_or_default();
        let grants = self.grant_requests(page, ids, &key, Some(reason))?;
        Ok(DecisionReport {
            batch: grants.batch,
            proposals: grants.proposals,
            ..DecisionReport::from_results(grants.results)
        })
    }

    /// Refuses requests with one reason.
    pub fn refuse_requests(
        &mut self,
        page: &str,
        ids: &[Id],
        options: &SignOptions,
    ) -> Result<DecisionReport> {
        let reason = options.reason.as_deref().unwrap_or_default();
        super::petition::check_reason(reason)?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let refuse = |id: &Id| (*id, self.refuse_petition_with_key(&id.to_string(), reason, &key));
        Ok(DecisionReport::from_results(ids.iter().map(refuse).collect()))
    }
}

impl DecisionReport {
    fn from_results<T>(results: Vec<(Id, Result<T>)>) -> DecisionReport {
        let mut all = DecisionReport::default();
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
    use djdns_api::{
        links::{CheckedLink, KnownSealChange, LinkCheck},
        petition::{PetitionState, RequestPart, mark::LinkRequestStatus},
    };
    use djdns_base::key::SecretKey;
    use djdns_governance::owners::AuthorRelation;
    use djdns_page::name::{Name, Owner};

    use super::*;

    /// A waiting request of the key with the seed `author`.
    fn waiting_request(id: u8, author: u8, name: &str, standing: AuthorRelation) -> Petition {
        let example = Petition::example(id, PetitionState::Waiting);
        let owner = Owner::parse(name, &example.page).unwrap();
        let parts = vec![RequestPart::new(example.id, owner.clone())];
        let author = SecretKey::from_seed(&[author; 32]).public();
        Petition { author, owner, parts, standing: Some(standing), ..example }
    }

    fn requests() -> [Petition; 4] {
        let owner = SecretKey::from_seed(&[2; 32]).public();
        [
            waiting_request(0xa1, 1, "blog", AuthorRelation::Free),
            waiting_request(0xa2, 2, "www.shop", AuthorRelation::FromOwner),
            waiting_request(0xb3, 3, "shop", AuthorRelation::NotFromOwner(owner)),
            waiting_request(0xb4, 3, "@", AuthorRelation::CannotBeOwned),
        ]
    }

    #[test]
    fn a_request_has_to_meet_every_condition() {
        let matching = |filter: RequestFilter| requests().map(|request| filter.matches(&request));
        let name = Owner::parse("shop", &Name::root()).ok();
        let author = Some(SecretKey::from_seed(&[3; 32]).public());
        let any = RequestFilter::default;
        assert_eq!(
            matching(RequestFilter { name: name.clone(), ..any() }),
            [false, true, true, false]
        );
        assert_eq!(matching(RequestFilter { name, author, ..any() }), [false, false, true, false]);
        assert_eq!(
            matching(RequestFilter { mark: Some(TriageMark::New), ..any() }),
            [true, false, false, false]
        );
        assert_eq!(matching(RequestFilter { text: "OUR".into(), ..any() }), [true; 4]);
        assert_eq!(matching(RequestFilter { text: "casino".into(), ..any() }), [false; 4]);
        let ids = |ids: &[&str]| RequestFilter {
            ids: ids.iter().map(|id| (*id).into()).collect(),
            ..any()
        };
        assert_eq!(matching(ids(&["a1", "b4"])), [true, false, false, true]);
        let checked = [&["a1", "b4"][..], &["a"], &["c"]]
            .map(|prefixes| ids(prefixes).check_ids(&requests()).is_ok());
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
            let example = waiting_request(0xa1, 1, "club", standing);
            Petition { checked_links: vec![link], link_standing, ..example }
        };
        let is_approved = |standing, seal, link_standing| {
            RequestFilter::default()
                .includes_in_decision(&request(standing, seal, link_standing), true)
        };
        let proved = Some(KnownSealChange::Proved);

        assert!(is_approved(stranger, proved, Some(LinkRequestStatus::FollowedSeal)));
        assert!(is_approved(owner, proved, None));
        assert!(!is_approved(stranger, proved, None));
        assert!(!is_approved(owner, proved, Some(LinkRequestStatus::Covered(Id::ZERO))));
        assert!(!is_approved(owner, None, Some(LinkRequestStatus::OwnerLeft)));
        assert!(!is_approved(owner, proved, Some(LinkRequestStatus::OwnerUnchecked)));

        for seal in [KnownSealChange::Unproved, KnownSealChange::Removed] {
            let risky = request(owner, Some(seal), None);
            let by_mark =
                RequestFilter { mark: Some(TriageMark::UnprovedSeal), ..RequestFilter::default() };
            let by_id = RequestFilter { ids: vec!["a1".into()], ..RequestFilter::default() };

            assert!(!RequestFilter::default().includes_in_decision(&risky, true));
            assert!(!by_mark.includes_in_decision(&risky, true));
            assert!(by_mark.includes_in_decision(&risky, false));
            assert!(by_id.includes_in_decision(&risky, true));
        }
    }

    #[test]
    fn approving_all_takes_nothing_from_a_person() {
        let included = |filter: RequestFilter, approves| {
            requests().map(|request| filter.includes_in_decision(&request, approves))
        };
        assert_eq!(included(RequestFilter::default(), true), [true, true, false, false]);
        assert_eq!(included(RequestFilter::default(), false), [true; 4]);
        assert_eq!(
            included(RequestFilter { ids: vec!["b".into()], ..RequestFilter::default() }, true),
            [true; 4]
        );
    }
}
