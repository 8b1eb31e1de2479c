//! Lends a participant's seat with her vote, and takes it back (G6, S2).

pub mod planned;

use std::cmp::Reverse;

use djdns_api::{
    control::calls,
    draft::Draft,
    problem::{InternalProblem, Problem},
    seats::{
        DepartureForecast, DepartureKind, NodeActivity, NodePower, SeatLoanPreview, SeatOverview,
        SeatProblem,
    },
    text::seats as text,
};
use djdns_base::{
    key::PublicKey,
    util::{message::Message, people::DisplayNames},
};
use djdns_governance::{limits::PRESENCE_BEACONS_MAX, presence::Presence};
use djdns_page::name::Name;

use super::update::assign_sealing_node;
use crate::{
    Client, ClientError, NoteKind, Result, Risk, Silent, gone_machines,
    keys::ring::Keyring,
    machine_list::{add_this_machine, own_node_key},
    participant, signing,
    signing::KeyNames,
};

/// The loan of a seat, after its checks.
pub(super) struct SeatLoan {
    pub delegate: PublicKey,
    pub target: NodePower,
}

impl SeatLoan {
    /// Names the delegate's node in a presence. This machine stays one of the lender's machines.
    pub(crate) fn apply(&self, draft: &Draft, presence: &mut Presence) -> Result<()> {
        add_this_machine(draft, presence);
        assign_sealing_node(draft, presence, self.target.node.raw(), false)?;
        presence.set_seat_lent_to(Some(self.delegate.raw()));

        if presence.beacons.len() > PRESENCE_BEACONS_MAX {
            return Err(ClientError::refused(text::explain_machine_list_full()));
        }
        Ok(())
    }
}

/// What the user chooses to lend her seat with.
#[derive(Clone, Copy)]
pub enum SeatControl {
    /// `--seat`.
    Flag,
    /// A checkbox of the console's form.
    Checkbox,
}

impl SeatControl {
    /// Gives a note whose step names `--seat` the step of this control.
    pub(super) fn adapt(self, note: Message) -> Message {
        match self {
            SeatControl::Flag => note,
            SeatControl::Checkbox => Message::new(note.fact)
                .step("To lend your seat with the vote, lend again and check “Lend my seat too”"),
        }
    }
}

/// The member who is to leave, as the user has named her.
#[derive(Clone, Copy)]
pub enum LeavingMember<'a> {
    /// By the name in the page.
    Member(&'a str),
    Key(&'a str),
    /// Several members who leave together.
    Several(&'a [PublicKey]),
    /// The user, with the name of the signing key.
    User(Option<&'a str>),
}

/// The delegate who gets the seat, which is whole: the first with the largest share.
pub fn pick_seat_delegate(to: &[(PublicKey, u16)]) -> Option<PublicKey> {
    to.iter().min_by_key(|(_, share)| Reverse(*share)).map(|(delegate, _)| *delegate)
}

/// Names this node in place of the delegate's node. Returns `false` if S2 does not allow that yet.
pub(super) fn take_seat_back(draft: &Draft, presence: &mut Presence) -> Result<bool> {
    if draft.unsealed_node.is_some() {
        return Ok(false);
    }

    let node = own_node_key(draft)?;
    presence.set_seat_lent_to(None);
    add_this_machine(draft, presence);
    assign_sealing_node(draft, presence, node, false)?;
    Ok(true)
}

impl Client {
    /// Which node would get the lender's seat, and how much power it would sign for.
    pub fn preview_seat_loan(
        &mut self,
        page: &str,
        lender: PublicKey,
        delegate: PublicKey,
    ) -> Result<SeatLoanPreview> {
        self.call(calls::seats::PreviewSeatLoan { page: page.to_owned(), lender, delegate })
    }

    /// Where the seats of a page are, with the user's loans.
    pub fn seat_overview(&mut self, page: &str) -> Result<SeatOverview> {
        let (keys, _) = Keyring::open(self).and_then(|ring| ring.load_all()).unwrap_or_default();
        let own = keys.iter().map(|key| key.file.public()).collect();
        self.call(calls::seats::ListSeats { page: page.to_owned(), own })
    }

    /// The user's seats that need attention.
    pub fn seat_problems(&mut self) -> Vec<Problem> {
        let mut problems = self.failed_loan_problems();
        let on_gone_machines = gone_machines::find_seat_problems(self);
        let is_reported = |page: &Name| {
            on_gone_machines.iter().any(|problem| matches!(problem, SeatProblem::OnGoneMachine { page: other, .. } if other == page))
        };
        let awaiting = self
            .drafts_awaiting_previous_signer()
            .unwrap_or_default()
            .into_iter()
            .filter(|(draft, _)| !is_reported(&draft.name));
        problems.extend(awaiting.map(|(draft, activity)| match draft.machine_handing_over() {
            _ if activity == NodeActivity::Withholding => {
                SeatProblem::OldMachineWithholds { page: draft.name }
            }
            Some(_) => SeatProblem::AwaitsOldMachine { page: draft.name },
            None => SeatProblem::AwaitsOtherMachine { page: draft.name },
        }));
        problems.extend(on_gone_machines);

        for page in self.pages_with_lent_seat() {
            // The page may have been forgotten.
            let Ok(overview) = self.seat_overview(&page.to_string()) else { continue };
            problems.extend(overview.own.iter().filter_map(|loan| {
                let page = overview.page.clone();
                Some(SeatProblem::Own { page, delegate: loan.delegate, trouble: loan.trouble? })
            }));
        }

        problems
            .into_iter()
            .map(|problem| InternalProblem::Seats(Box::new(problem)).into())
            .collect()
    }

    /// The drafts of the pages in which a seat of the user is on its way here, from a machine that does not sign.
    fn drafts_awaiting_previous_signer(&mut self) -> Result<Vec<(Draft, NodeActivity)>> {
        let mut drafts = Vec::new();
        for key in self.readable_keys() {
            let authors = self
                .list_clubs_of_key(&key)?
                .iter()
                .map(|page| (page.to_string(), key.raw()))
                .collect();
            for draft in self.call(calls::PrepareDrafts { authors })?.into_iter().flatten() {
                let Some(node) = draft.previous_signer() else { continue };
                // Without peers, the old machine may be on.
                if self.connections(&DisplayNames::unnamed())?.is_none() {
                    continue;
                }

                let page = draft.page.to_string();
                let activity = self.call(calls::seats::AssessNode { page, node })?;
                if activity != NodeActivity::Signing {
                    drafts.push((draft, activity));
                }
            }
        }
        Ok(drafts)
    }

    /// What would remain if a member left, or lent to these delegates. `None` if nothing is lent to her.
    pub fn forecast_departure(
        &mut self,
        page: &str,
        member: PublicKey,
        lends_to: Option<&[(PublicKey, u16)]>,
    ) -> Result<Option<Box<DepartureForecast>>> {
        self.call(calls::seats::PreviewDeparture {
            page: page.to_owned(),
            members: vec![member],
            lends_to: lends_to.map(<[_]>::to_vec),
            loss: DepartureKind::Members,
        })
    }

    /// The preview of a member's new key, or without a member of this machine's end. Errors are left to the action.
    pub fn preview_key_or_machine_loss(
        &mut self,
        page: &str,
        member: Option<PublicKey>,
    ) -> Option<Message> {
        let loss = if member.is_some() { DepartureKind::Keys } else { DepartureKind::Machine };
        let departure = self
            .call(calls::seats::PreviewDeparture {
                page: page.to_owned(),
                members: Vec::from_iter(member),
                lends_to: None,
                loss,
            })
            .ok()??;
        Some(djdns_api::text::seats::describe_departure(&departure, KeyNames::load(self).people()))
    }

    /// Gets consent to a departure after which the page may lack votes or seats. `preview` says what would remain.
    pub fn confirm_departure(&self, preview: Option<Message>, is_given: bool) -> Result<()> {
        let Some(preview) = preview else { return Ok(()) };
        if is_given {
            self.show_note_of_kind(NoteKind::Result, &preview);
        }
        self.require_consent(&Risk::new(preview, text::DEPARTURE_QUESTION), is_given)
    }

    /// The previews of a new key in all clubs: for the named key, or else for all keys of the user.
    pub fn preview_new_key(&mut self, name: Option<&str>) -> Option<Message> {
        let keys = match name {
            Some(_) => vec![signing::signer_public_key(self, name).ok()?],
            None => self.keys().ok()?.iter().map(|identity| identity.key).collect(),
        };

        let mut previews = Vec::new();
        for (_, page) in self.own_clubs().ok()? {
            for key in &keys {
                previews.extend(self.preview_key_or_machine_loss(&page, Some(*key)));
            }
        }
        previews.into_iter().reduce(Message::then)
    }

    /// [`Client::forecast_departure`] before a removal. Errors are left to the removal, which meets them too.
    pub fn forecast_removal(
        &mut self,
        page: &str,
        leaver: LeavingMember<'_>,
    ) -> Option<Box<DepartureForecast>> {
        let mut client = self.new_sharing_connection().with_ui(Silent);
        let member = match leaver {
            LeavingMember::Several(members) => {
                return client
                    .call(calls::seats::PreviewDeparture {
                        page: page.to_owned(),
                        members: members.to_vec(),
                        lends_to: None,
                        loss: DepartureKind::Members,
                    })
                    .ok()?;
            }
            LeavingMember::Member(name) => client.find_member_by_name(page, name).ok()?,
            LeavingMember::Key(key) => {
                signing::resolve_key_with_demo_note(&mut client, key).ok()?
            }
            LeavingMember::User(None) => {
                match &participant::own_participant_keys(&mut client, page).ok()?[..] {
                    [only] => only.file.public(),
                    _ => return None,
                }
            }
            LeavingMember::User(key) => signing::signer_public_key(&mut client, key).ok()?,
        };
        client.forecast_departure(page, member, None).ok()?
    }

    /// Warns a delegate if seats are lent to a node that she has just given up.
    pub(crate) fn warn_of_borrowed_seats(&mut self, page: &str, node: PublicKey, is_lost: bool) {
        let Ok(overview) =
            self.call(calls::seats::ListSeats { page: page.to_owned(), own: Vec::new() })
        else {
            return;
        };

        let seats = overview.lenders.iter().filter(|(_, signer)| *signer == node.raw()).count();
        if seats > 0 {
            self.warn(text::warn_of_orphaned_seats(seats, &overview.page, is_lost));
        }
    }

    /// Checks the loan of a seat. Asks for consent if the loan needs it, unless `has_consent`.
    pub(super) fn check_seat_loan(
        &mut self,
        page: &str,
        lender: PublicKey,
        delegate: PublicKey,
        has_consent: bool,
    ) -> Result<SeatLoan> {
        let preview = self.preview_seat_loan(page, lender, delegate)?;
        let known = KeyNames::load(self);
        let Ok(target) = preview.target.clone() else {
            return Err(ClientError::refused(text::describe_loan_preview(
                &preview,
                known.people(),
            )));
        };

        if preview.needs_consent {
            let facts = text::describe_loan_preview(&preview, known.people())
                .step("Another delegate may sign for less");
            let risk = Risk::new(facts, "Lend your seat all the same?");
            self.require_consent(&risk.with_option("--allow-concentration"), has_consent)?;
        }
        Ok(SeatLoan { delegate, target })
    }

    /// Takes a lent seat back to this machine once the loan of the vote has ended. With a locked key, `status` asks for that.
    pub(super) fn reclaim_seat_if_loan_ended(
        &mut self,
        draft: &Draft,
        member: PublicKey,
    ) -> Result<()> {
        let is_due = draft.presence.as_ref().is_some_and(|presence| {
            presence.is_seat_lent()
                && presence.has_loan_ended(draft.seal_time)
                && draft.node.is_some_and(|node| presence.further_machines().contains(&node))
        });

        if is_due
            && draft.unsealed_node.is_none()
            && let Some(key) =
                Keyring::open(self)?.find_by_public_key(&member)?.and_then(|own| own.file.secret())
        {
            self.take_back_vote(&draft.page.to_string(), &key)?;
        }
        Ok(())
    }

    /// Says where a seat goes, and when the lender's machine may go off.
    pub(super) fn report_seat_loan(&mut self, loan: &SeatLoan, has_end: bool) {
        let known = KeyNames::load(self);
        self.show_note(text::describe_seat_lent(&loan.target, has_end, known.people()));
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::signing::tests::draft;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    #[test]
    fn the_first_largest_share_gets_the_seat() {
        let to = [(key(1), 2000), (key(2), 4000), (key(3), 4000)];
        assert_eq!(pick_seat_delegate(&to), Some(key(2)));
        assert_eq!(pick_seat_delegate(&[]), None);
    }

    /// S2: the delegate's node and the lender's node never both vote for the seat on one seal.
    #[test]
    fn a_seat_returns_only_after_its_loan_is_sealed() {
        let mut presence =
            Presence { node: vec![key(102).raw()], ..Presence::new(key(1).raw(), 1) };
        presence.set_seat_lent_to(Some(key(2).raw()));
        let here = Draft { node: Some(key(101).raw()), ..draft(1) };

        let unsealed = Draft { unsealed_node: Some(key(102).raw()), ..here.clone() };
        assert!(!take_seat_back(&unsealed, &mut presence).unwrap());
        assert!(presence.is_seat_lent());

        let sealed = Draft { sealed_node: Some(key(102).raw()), ..here };
        assert!(take_seat_back(&sealed, &mut presence).unwrap());
        assert_eq!(presence.own_node(), Some(key(101)));
        assert!(!presence.replaces_lost_node());
    }
}
