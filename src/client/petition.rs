//! Petitions: requests to a page by people who are not its participants (G13).

mod changes;
pub mod equal_grants;
pub mod objections;
mod withdrawal;
pub mod zone;

use changes::EntryEditStep;
pub use changes::RequestedChange;
use djdns_api::{
    control::calls,
    error::{action::ActionError, plan::PlanError, proposal::ProposalError},
    failure::Failure,
    limits::{JOIN_LOOKED_EVERY, JOIN_PATIENCE},
    links::NewLink,
    page::FetchState,
    petition::{PetitionOrigin, RequestDraft},
    text::{display_domain, shell_word::shell_quote},
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    limits::MEETING_PUNCH_DURATION,
    util::message::message,
};
use djdns_governance::{
    limits::PETITION_AHEAD_MAX,
    owners::owner_record_name,
    petition::{
        Petition as SignedPetition, Refusal, RefusalBody, message::RequestMessage, request,
        request::RequestedEntry,
    },
    reason::Reason,
};
use djdns_os::clock;
use djdns_page::{
    entry::Rdata,
    name::{Name, Owner},
};

use super::{
    Change, Client, ClientError, Petition, PetitionList, ProposeOptions, Result, demo_names,
    dht_entry, parse,
    propose::{
        entry::EntryRecordSets,
        plan::{EditPlan, RequestEdit, side_effects},
    },
    sign_options, signing,
};

/// Options of [`Client::request`].
#[derive(Clone, Debug, Default)]
pub struct RequestOptions {
    /// The signing key: its name, its `did:key`, or `demo:alice`. Default: the user's only key.
    pub key: Option<String>,
    /// A message for the page's participants.
    pub message: String,
}

impl Client {
    /// Sends a petition for a change of names to a page in which the key is not a participant.
    pub fn request(
        &mut self,
        page: &str,
        change: &Change,
        options: &RequestOptions,
    ) -> Result<Petition> {
        self.request_changes(page, &[RequestedChange::Change(change.clone())], options)
    }

    /// Sends one request for several changes, with one petition for each name that they change.
    pub fn request_changes(
        &mut self,
        page: &str,
        requested: &[RequestedChange],
        options: &RequestOptions,
    ) -> Result<Petition> {
        let key = demo_names::unlock_applicant(self, options.key.as_deref(), Some(page))?;
        let draft = self.draft_request(page, &key, Vec::new())?;
        let steps = changes::group_steps_by_name(self, &draft, &key, requested)?;
        let options = ProposeOptions::default().reason(&options.message);
        let plan = EditPlan::with_key(self, page, &key, &options)?;
        if let Some(wanted) = self.draft_link_change(page, &draft.name, &key, &steps)? {
            return plan.request_link_change(self, wanted);
        }
        changes::check_records(self, &plan, &steps)?;

        let author = key.public();
        let owners: Vec<Owner> = steps.iter().map(|(owner, _)| owner.clone()).collect();
        let mut functions = Vec::new();
        for ((owner, steps), served) in steps.iter().zip(plan.fetch_records(self, &owners)?) {
            functions.push(move |sets: &mut EntryRecordSets| {
                changes::apply_steps(sets, &author, owner, &served, steps)
            });
        }

        let mut edits = Vec::new();
        for ((owner, steps), edit) in steps.iter().zip(&functions) {
            let adds = steps.iter().all(|step| matches!(step, EntryEditStep::Add(..)));
            edits.push(RequestEdit { owner: owner.clone(), edit, adds });
        }
        plan.send_request(self, &edits)
    }

    /// The request, if the only step replaces or removes a link.
    fn draft_link_change(
        &mut self,
        page: &str,
        page_name: &Name,
        key: &SecretKey,
        steps: &[(Owner, Vec<EntryEditStep>)],
    ) -> Result<Option<RequestedEntry>> {
        let [(name, steps)] = steps else { return Ok(None) };
        let [step @ (EntryEditStep::Link(_) | EntryEditStep::Relink(_))] = &steps[..] else {
            return Ok(None);
        };

        let names = [name.clone()].into_iter().chain(owner_record_name(name, page_name)).collect();
        let draft = self.draft_request(page, key, names)?;
        let seen = draft.entries.first().ok_or(ClientError::UnexpectedResponse)?;
        let record = draft.entries.get(1).cloned().unwrap_or_default();

        changes::build_link_change(&key.public(), name, seen, &record, step)
    }

    /// The present records of the names that a request is to change.
    ///
    /// # Errors
    /// [`ClientError::AlreadyParticipant`], or if the page or these records are not on this machine.
    pub(crate) fn draft_request(
        &mut self,
        page: &str,
        key: &SecretKey,
        owners: Vec<Owner>,
    ) -> Result<RequestDraft> {
        self.draft_request_of(page, key.public(), owners)
    }

    /// [`Client::draft_request`] for a key that may be locked.
    pub(crate) fn draft_request_of(
        &mut self,
        page: &str,
        key: PublicKey,
        owners: Vec<Owner>,
    ) -> Result<RequestDraft> {
        let draft = self.call(calls::PrepareRequestDraft {
            page: page.to_owned(),
            author: key.raw(),
            owners,
        })?;
        if draft.takes_part {
            return Err(ClientError::AlreadyParticipant {
                key: key.to_string(),
                page: draft.name.to_string(),
                command_page: shell_quote(page).to_string(),
            });
        }
        Ok(draft)
    }

    /// Signs and submits the petitions of a request. `wanted` is not empty.
    pub(crate) fn sign_and_submit_request(
        &mut self,
        draft: &RequestDraft,
        key: &SecretKey,
        message: &RequestMessage,
        wanted: &[RequestedEntry],
    ) -> Result<Petition> {
        let petitions = self.sign_request(draft, key, message, wanted)?;
        self.submit_petitions(draft, &petitions)
    }

    /// Checks the subpages that a request links, and signs its petitions. `wanted` is not empty.
    pub(crate) fn sign_request(
        &mut self,
        draft: &RequestDraft,
        key: &SecretKey,
        message: &RequestMessage,
        wanted: &[RequestedEntry],
    ) -> Result<Vec<SignedPetition>> {
        let links = wanted
            .iter()
            .filter_map(|entry| NewLink::in_records(&draft.name, &entry.owner, &entry.sets));
        self.check_links(&draft.page.to_string(), links.collect())?;

        // Of an owner's requests only a newer one counts (G13). A date from a wrong clock is not followed.
        let now = clock::wall_clock_now();
        let next = draft.newest.next();
        let created = if next < now + PETITION_AHEAD_MAX { now.max(next) } else { now };
        request::sign_petitions(&draft.page, key, created.0, message, wanted)
            .map_err(|refusal| ClientError::refused(format!("the request is not valid: {refusal}")))
    }

    /// Submits the signed petitions of a request.
    pub(crate) fn submit_petitions(
        &mut self,
        draft: &RequestDraft,
        petitions: &[SignedPetition],
    ) -> Result<Petition> {
        let parts = petitions.iter().map(|petition| Rdata(petition.bytes().into())).collect();
        let report = self.call(calls::SendRequest { parts })?;
        side_effects::report_side_effects(self, &report.side_effects);

        if draft.is_demonstration {
            let page = display_domain(&draft.name);
            self.show_hint(format!(
                "`{page}` is a page of the demonstration, so this request stays on this machine"
            ));
        } else if report.origin == PetitionOrigin::Sent && !self.daemon_runs()? {
            self.warn(PlanError::NotSent);
        }
        Ok(report)
    }

    /// Fetches a page for requests, as a light copy, and waits up to a minute for it. The page is not trusted for its name.
    pub fn fetch_page_for_request(&mut self, name: &Name, page: Id) -> Result<()> {
        let time_limit = MEETING_PUNCH_DURATION.saturating_sub(JOIN_PATIENCE);
        let gives_up_at = clock::monotonic_now() + time_limit;
        loop {
            let is_searching =
                self.daemon_runs()? && dht_entry::permit_dht(self, Some(page), false);
            let joining = self.call(calls::FetchForRequest { name: name.clone(), page })?;
            let Some(joining) = joining.filter(|joining| joining.state() != FetchState::Fetched)
            else {
                return Ok(());
            };
            let is_expected = is_searching || joining.state() == FetchState::Fetching;
            if !is_expected || clock::monotonic_now() >= gives_up_at {
                let name = name.clone();
                let progress = Box::new(joining);
                return Err(Failure::from(ProposalError::NotArrived { name, progress }).into());
            }
            clock::pause(JOIN_LOOKED_EVERY);
        }
    }

    /// Refuses a petition, as a participant of its page. `id` is its id, or the first six or more digits.
    ///
    /// If the members already vote on admitting its author, this is a vote against that.
    pub fn refuse_petition(
        &mut self,
        id: &str,
        reason: &str,
        key: Option<&str>,
    ) -> Result<Petition> {
        check_reason(reason)?;
        let key = signing::unlock_signer(self, key)?;
        self.refuse_petition_with_key(id, reason, &key)
    }

    /// [`Client::refuse_petition`] with an unlocked key.
    pub fn refuse_petition_with_key(
        &mut self,
        id: &str,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Petition> {
        check_reason(reason)?;
        let report = self.petition(id)?;
        if report.joins_as.is_some() {
            self.check_may_admit(&report.page_id.to_string(), &key.public())?;
        }
        if let Some(rejected) = self.reject_admission(&report, reason, key)? {
            return Ok(rejected);
        }

        let mut refusals = Vec::new();
        for part in &report.parts {
            let refusing = RefusalBody {
                participant: key.public().raw(),
                petition: part.id,
                words: signing::write_reason(&Reason::new(reason))?,
            };
            let refusal = Refusal::sign(&report.page_id, &refusing, key).map_err(|refusal| {
                ClientError::refused(format!("the request cannot be refused: {refusal}"))
            })?;
            refusals.push(Rdata(refusal.bytes().into()));
        }
        let refused = self.call(calls::RefuseRequest { refusals })?;
        // The node may notice the proposal only now.
        Ok(self.reject_admission(&refused, reason, key)?.unwrap_or(refused))
    }

    /// Lists the waiting petitions to a page. With `all`, also the decided and expired petitions.
    pub fn petitions(&mut self, page: &str, all: bool) -> Result<PetitionList> {
        self.call(calls::ListPetitions { page: page.to_owned(), all })
    }

    /// Lists the petitions that were made on this machine.
    pub fn own_petitions(&mut self) -> Result<Vec<Petition>> {
        self.call(calls::ListOwnPetitions)
    }

    /// Finds a petition by its id, or the first six or more digits.
    pub fn petition(&mut self, id: &str) -> Result<Petition> {
        Ok(self.fetch_verified_parts(id)?.0)
    }

    /// Finds a request by the id of any part, and verifies the signatures of all parts.
    ///
    /// # Errors
    /// If a part is missing, or the parts do not fit together.
    pub(crate) fn fetch_verified_request(
        &mut self,
        id: &str,
    ) -> Result<(Petition, Vec<SignedPetition>)> {
        let (report, parts) = self.fetch_verified_parts(id)?;
        let mut requests = request::group_petitions(parts, |part| part).into_iter();
        match (requests.next(), requests.next()) {
            (Some(request), None) if request.is_whole => Ok((report, request.parts)),
            _ => {
                Err(ActionError::IncompleteRequest { page: report.page_id, request: report.id }
                    .into())
            }
        }
    }

    /// Finds a request, and verifies its author's signature of its first part.
    pub(super) fn fetch_verified_petition(
        &mut self,
        id: &str,
    ) -> Result<(Petition, SignedPetition)> {
        let (report, parts) = self.fetch_verified_parts(id)?;
        Ok((report, parts.into_iter().next().ok_or(ClientError::UnexpectedResponse)?))
    }

    fn fetch_verified_parts(&mut self, id: &str) -> Result<(Petition, Vec<SignedPetition>)> {
        let prefix = parse::parse_id_prefix(id).map_err(ClientError::invalid)?;
        let (report, parts) = self.call(calls::FindPetition { prefix })?;
        let parts: Result<Vec<SignedPetition>, _> =
            parts.iter().map(|part| SignedPetition::admit(&part.0)).collect();
        let parts = parts.map_err(|refusal| {
            ClientError::refused(format!("the request {} is not valid: {refusal}", report.id))
        })?;
        Ok((report, parts))
    }
}

pub(super) fn check_reason(reason: &str) -> Result<()> {
    match reason.trim().is_empty() {
        true => Err(ClientError::invalid(
            message!("the reason is empty")
                .step("Give a reason for the request's author to read")
                .joined(". "),
        )),
        false => sign_options::check_words(reason),
    }
}

/// Parses a whole page id.
pub fn parse_page_id(text: &str) -> Result<Id, String> {
    Id::from_hex(text)
        .ok_or_else(|| format!("`{text}` is not a page id: expected 64 digits 0-9 a-f"))
}
