//! Proposes changes of a page, with the proposer's own approval.

pub mod apply;
mod base;
pub mod batch;
pub mod batch_size;
pub(super) mod change;
pub mod diff;
pub mod entry;
pub mod everyday;
pub(crate) mod from_petition;
pub mod hosts;
pub mod members;
mod open_already;
pub mod plan;
pub(super) mod proposer;
mod removal;
pub mod rename;
pub mod retry;
pub mod revert;
pub mod revision;
mod target_page;
mod track2;
pub mod typed;

use djdns_api::{
    error::action::ActionError,
    excerpt::{ExcerptQuery, ExcerptSubject},
};
use djdns_base::{id::Id, key::SecretKey};
use djdns_governance::{
    operation::{NewParticipant, Power, Replacement, RosterChange},
    reason::Reason,
};
use djdns_page::{
    name::{Name, Owner},
    record::PageLink,
};

use self::{
    change::{Change, NewRecord},
    plan::{EditPlan, side_effects},
    proposer::Proposer,
};
use super::{
    Client, ClientError, Proposal, ProposeOptions, Result, SignOptions, grants::ends,
    moved_names::MovedNames, participant,
};

impl Client {
    /// Proposes a change of a page. If an equal proposal is open, approves and returns that proposal instead.
    pub fn propose(
        &mut self,
        page: &str,
        change: &Change,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        let plan = EditPlan::for_page(self, page, options)?;
        submit_change(self, plan, change)
    }

    /// [`Client::propose`] with an unlocked key. It signs no vote, also if an equal proposal is open.
    pub fn propose_without_vote(
        &mut self,
        page: &str,
        change: &Change,
        key: &SecretKey,
    ) -> Result<Proposal> {
        let options = ProposeOptions { no_vote: true, ..ProposeOptions::default() };
        let plan = EditPlan::with_key(self, page, key, &options)?;
        submit_change(self, plan, change)
    }

    /// Proposes exactly what a petition requests. `id` is the petition's id, or its first six or more digits.
    pub fn propose_petition(
        &mut self,
        page: &str,
        id: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        self.propose_petition_with_key(page, id, options, &key)
    }

    /// [`Client::propose_petition`] with an unlocked key, which replaces `options.key`.
    pub fn propose_petition_with_key(
        &mut self,
        page: &str,
        id: &str,
        options: &ProposeOptions,
        key: &SecretKey,
    ) -> Result<Proposal> {
        Ok(self.propose_petition_as_batch(page, id, options, key)?.0)
    }

    /// [`Client::propose_petition_with_key`], and the batch if the request changes several names.
    pub fn propose_petition_as_batch(
        &mut self,
        page: &str,
        id: &str,
        options: &ProposeOptions,
        key: &SecretKey,
    ) -> Result<(Proposal, Option<batch::ProposedBatch>)> {
        let proposer = Proposer::new(self, page, key.clone(), options.approval_reason())?;
        let (proposal, batch) = from_petition::propose_requested_change(self, proposer, id)?;
        if proposal.track == 2 {
            self.close_founding_if_full(page, key)?;
        }
        Ok((proposal, batch))
    }

    /// Proposes to remove the signing participant from a page, and approves that.
    pub fn leave(&mut self, page: &str, options: &SignOptions) -> Result<Proposal> {
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let reason = Reason::new(options.reason.as_deref().unwrap_or_default());
        let proposer = Proposer::new(self, page, key, Some(reason))?;
        if self.page_summary(&proposer.page)?.participants == 1 {
            return Err(
                ActionError::OnlyParticipant { name: proposer.name, page: proposer.page }.into()
            );
        }
        let gone = RosterChange::Remove(proposer.key.public().raw());
        proposer.propose_roster_change(self, &gone)
    }

    /// Proposes and approves a link from `owner` to a subpage.
    pub fn propose_link_with_key(
        &mut self,
        page: &str,
        owner: Owner,
        subpage: Id,
        key: &SecretKey,
    ) -> Result<Proposal> {
        let plan = EditPlan::with_key(self, page, key, &ProposeOptions::default())?;
        propose_link(self, &plan, &owner, &subpage.to_string())
    }

    /// The name of a page, in a time that does not grow with the page.
    pub fn page_name(&mut self, page: &str) -> Result<Name> {
        let excerpt =
            self.fetch_page_excerpt(ExcerptQuery::only(page, ExcerptSubject::Overview))?;
        let overview = excerpt.page.ok_or(ClientError::UnexpectedResponse)?;
        Ok(overview.summary.name)
    }
}

/// Makes and checks the link at `owner`. `subpage` is an invitation, a page id or its first digits.
fn build_checked_link(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    subpage: &str,
) -> Result<PageLink> {
    let name = owner.at(&plan.page.name).map_err(ClientError::invalid)?;
    let link = client.build_link(&plan.page.selector, name, subpage)?;

    client.check_links(&plan.page.selector, vec![link.clone()])?;
    Ok(link.into())
}

/// Proposes a link, after the subpage has got the names that the link hides.
fn propose_link(
    client: &mut Client,
    plan: &EditPlan,
    owner: &Owner,
    subpage: &str,
) -> Result<Proposal> {
    let link = build_checked_link(client, plan, owner, subpage)?;
    let name = owner.at(&plan.page.name).map_err(ClientError::invalid)?;
    let moved = MovedNames::fetch(client, &plan.page.selector, &name)?;

    // An author who casts no vote, such as an assistant, decides nothing in the subpage either.
    let has_moved = if plan.options.no_vote {
        moved.check_subpage(client, link.page)?
    } else {
        moved.add_to_subpage(client, link.page, plan.key())?
    };
    plan.change_name(client, owner, &|sets| entry::link_in_place_of_moved(sets, &link, has_moved))
}

/// Turns a change into an operation, and submits it.
pub(super) fn submit_change(
    client: &mut Client,
    mut plan: EditPlan,
    change: &Change,
) -> Result<Proposal> {
    if let Change::Add(record) = change {
        plan.added_types.push(record.rtype);
    }

    let plan = &plan;
    plan.require_vote(client)?;
    let page = &plan.page.name;

    match change {
        Change::Set(record) | Change::Add(record) => {
            let NewRecord { name, rtype, data, ttl } = record;
            let owner = entry::parse_owner_with_hint(client, page, name)?;
            let data = typed::parse_checked_record(client, plan, &owner, *rtype, data)?;
            typed::check_link_and_beacons(client, plan, &owner, *rtype, &data)?;

            let edit = if matches!(change, Change::Set(_)) {
                entry::set_record
            } else {
                entry::add_record
            };
            side_effects::change_name_with_offer(client, plan, &owner, &|sets| {
                edit(sets, *rtype, *ttl, data.clone())
            })
        }
        Change::Delete { name, rtype } => {
            let owner = entry::parse_owner_with_hint(client, page, name)?;
            plan.change_name(client, &owner, &|sets| entry::delete_records(sets, *rtype))
        }
        Change::Link { label, subpage } => {
            let owner = entry::parse_owner_with_hint(client, page, label)?;
            propose_link(client, plan, &owner, subpage)
        }
        Change::Relink { label, subpage } => {
            let owner = entry::parse_owner_with_hint(client, page, label)?;
            let link = build_checked_link(client, plan, &owner, subpage)?;
            Proposer::from_plan(plan)?.propose_relink(client, owner, vec![link.page])
        }
        Change::Unlink { label } => {
            let owner = entry::parse_owner_with_hint(client, page, label)?;
            let removal = [(&owner, &Vec::new())];
            let side_effects =
                side_effects::find_side_effects(client, plan.page.id, removal, Vec::new())?;
            let proposal = Proposer::from_plan(plan)?.propose_relink(client, owner, Vec::new())?;
            side_effects::report_side_effects(client, &side_effects);
            Ok(Proposal { side_effects, ..proposal })
        }
        Change::Parameters(values) => {
            Proposer::from_plan(plan)?
                .propose_track2(client, &[], &|draft| track2::build_parameter_change(draft, values))
        }
        Change::AddParticipant { key, power, acceptance } => {
            let key = key.resolve(client)?.raw();
            let acceptance = track2::parse_acceptance_code(acceptance)?;
            Proposer::from_plan(plan)?.propose_roster_change(
                client,
                &RosterChange::Add(NewParticipant { key, power: *power, acceptance }),
            )
        }
        Change::RemoveParticipant { key } => {
            let member = key.resolve(client)?;
            let proposer = ends::prepare_removals(
                client,
                Proposer::from_plan(plan)?,
                &[member],
                plan.options.keep_grants,
            )?;
            let removal =
                proposer.propose_roster_change(client, &RosterChange::Remove(member.raw()))?;
            let signer = proposer.key.public();
            let approved = (removal.author != signer).then_some(removal.id).into_iter().collect();
            client.record_removals(
                plan.page.id,
                &proposer,
                &[(member, removal.id)],
                &approved,
                plan.options.keep_grants,
            )?;
            Ok(removal)
        }
        Change::SetPower { key, power } => {
            let key = key.resolve(client)?.raw();
            Proposer::from_plan(plan)?.propose_roster_change(
                client,
                &RosterChange::SetPower(Power { key, power: *power }),
            )
        }
        Change::ReplaceParticipant { old, new, acceptance } => {
            let old = old.resolve(client)?.raw();
            let new = new.resolve(client)?.raw();
            let acceptance = track2::parse_acceptance_code(acceptance)?;
            Proposer::from_plan(plan)?.propose_roster_change(
                client,
                &RosterChange::Replace(Replacement { old, new, acceptance }),
            )
        }
    }
}
