//! Signs and submits one change of participants, parameters or links (Track 2), with the proposer's approval.

use djdns_api::{
    control::{calls, calls::people},
    draft::{Draft, PageSelector},
    report::effect::fingerprint,
};
use djdns_base::{id::Id, key::SecretKey, util::message::message};
use djdns_governance::{
    ballot::Choice,
    operation::{Change, RosterChange, Track},
    owners::owner_record_name,
    reason::Reason,
    statement::Statement,
};
use djdns_page::name::{Name, Owner};

use super::{base, entry, open_already, plan::EditPlan, track2};
use crate::{
    Client, ClientError, Proposal, ProposalState, ProposeOptions, Result,
    sign_options::check_words, signing,
};

/// A page and the identity that proposes there.
#[derive(Clone)]
pub(crate) struct Proposer {
    pub page: PageSelector,
    pub name: Name,
    pub key: SecretKey,
    /// The reason of the proposer's approval; `None` if the proposer does not vote.
    pub approval: Option<Reason>,
    /// The request to join that the operation takes up.
    pub petition: Option<Id>,
    /// Whether a change of the roster builds only on changes that have their votes.
    pub is_independent: bool,
}

impl Proposer {
    /// The author of a plan.
    pub(crate) fn from_plan(plan: &EditPlan) -> Result<Proposer> {
        let key = plan.key().ok_or_else(|| {
            ClientError::refused(
                "a claimed name has only records, and no members or rules to change",
            )
        })?;
        Ok(Proposer {
            page: plan.page.selector.clone(),
            name: plan.page.name.clone(),
            key: key.clone(),
            approval: plan.approval_reason(),
            petition: None,
            is_independent: false,
        })
    }

    pub(crate) fn new(
        client: &mut Client,
        page: &str,
        key: SecretKey,
        approval: Option<Reason>,
    ) -> Result<Proposer> {
        if let Some(reason) = &approval {
            check_words(&reason.words)?;
        }
        let name =
            signing::fetch_participant_draft(client, page, &key.public(), Vec::new(), 0)?.name;
        Ok(Proposer {
            page: page.to_owned(),
            name,
            key,
            approval,
            petition: None,
            is_independent: false,
        })
    }

    /// Proposes another subpage, or none, for a linked name.
    pub(crate) fn propose_relink(
        &self,
        client: &mut Client,
        owner: Owner,
        subpage: Vec<Id>,
    ) -> Result<Proposal> {
        let owners = vec![owner.clone()];
        let proposal = self.propose_track2(client, &owners, &|draft| {
            track2::build_relink_change(draft, owner.clone(), subpage.clone())
        })?;

        // Until the seal, a withdrawn vote can still keep the link.
        if subpage.is_empty()
            && proposal.state == ProposalState::Sealed
            && proposal.author == self.key.public()
            && let Err(error) = self.delete_owner_record(client, &owner)
        {
            client.warn(
                message!("the record of the former owner of `{owner}` stays: ")
                    .because(error.message()),
            );
        }
        Ok(proposal)
    }

    /// Deletes the record of an unlinked name's owner. This only tidies up, because the record no longer counts (G15).
    fn delete_owner_record(&self, client: &mut Client, name: &Owner) -> Result<()> {
        let Some(record) = owner_record_name(name, &self.name) else { return Ok(()) };

        let clear = |sets: &mut entry::EntryRecordSets| {
            sets.clear();
            Ok(())
        };
        match self.to_edit_plan(client)?.change_name(client, &record, &clear) {
            Ok(_) | Err(ClientError::Unchanged { .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Proposes a change of participants, on top of the changes that are expected to become final before it.
    pub(crate) fn propose_roster_change(
        &self,
        client: &mut Client,
        change: &RosterChange,
    ) -> Result<Proposal> {
        self.propose_track2(client, &[], &|draft| {
            Ok(track2::build_roster_change(draft, change.clone()))
        })
    }

    /// The plan for changes of names with the same key and vote.
    pub(crate) fn to_edit_plan(&self, client: &mut Client) -> Result<EditPlan> {
        let options = ProposeOptions {
            reason: self.approval.as_ref().map(|reason| reason.words.clone()),
            no_vote: self.approval.is_none(),
            ..ProposeOptions::default()
        };
        let mut plan = EditPlan::with_key(client, &self.page, &self.key, &options)?;
        plan.marks = self.approval.as_ref().map_or_default(|reason| reason.marks.clone());
        Ok(plan)
    }

    /// Causes a seal first if the newest seal is old, or if withdrawn operations have the wanted slots.
    pub(crate) fn seal_first_if_needed(
        &self,
        client: &mut Client,
        slots: usize,
        track: Track,
    ) -> Result<()> {
        let draft = signing::fetch_draft_unchecked(
            client,
            &self.page,
            &self.key.public(),
            Vec::new(),
            slots,
        )?;
        if !base::seal_if_base_is_old(client, &self.key, &draft, track)?
            && draft.slots.len() < slots
        {
            base::seal_to_free_slots(client, &self.key, &draft)?;
        }
        Ok(())
    }

    /// Signs and submits one operation with the proposer's approval, or approves an equal operation that is open.
    pub(crate) fn propose_track2(
        &self,
        client: &mut Client,
        owners: &[Owner],
        build: &dyn Fn(&Draft) -> Result<Change>,
    ) -> Result<Proposal> {
        let author = self.key.public();

        // A petition needs an operation of its own, so that its author can follow the result.
        if self.petition.is_none() && !self.is_independent {
            let change = build(&signing::fetch_participant_draft(
                client,
                &self.page,
                &author,
                owners.to_vec(),
                0,
            )?)?;
            let equal = client.call(calls::FindEqualOperations {
                page: self.page.clone(),
                changes: vec![fingerprint(&change)],
            })?;
            if let [Some(id)] = equal.operations[..] {
                let approval = self.approval.clone();
                open_already::approve_equal_proposal(
                    client,
                    &self.page,
                    &self.key,
                    approval,
                    &[],
                    false,
                    id,
                )?;
                return client.fetch_proposal(&self.page, id);
            }
        }

        self.seal_first_if_needed(client, 1, Track::Two)?;
        let made = signing::build_and_submit_for_petition(client, self.petition, &mut |client| {
            let draft =
                signing::fetch_participant_draft(client, &self.page, &author, owners.to_vec(), 1)?;
            let mut change = build(&draft)?;
            if let Change::SetRoster(set) = &mut change {
                let call = people::ChooseRosterParent {
                    page: draft.page,
                    author: author.raw(),
                    change: set.change.clone(),
                    is_independent: self.is_independent,
                };
                set.parent = client.call(call)?;
            }

            let slot = draft.slots.first().copied().unwrap_or_default();
            let mut statements = vec![signing::sign_operation(&draft, &self.key, slot, change)?];
            if let Some(reason) = &self.approval {
                let ids = vec![statements[0].id()];
                statements.extend(signing::sign_ballots(
                    &draft,
                    &self.key,
                    ids,
                    Choice::Approve,
                    reason,
                )?);
            }
            Ok(statements)
        })?;
        client.fetch_proposal(&self.page, made.first().map_or_default(Statement::id))
    }
}
