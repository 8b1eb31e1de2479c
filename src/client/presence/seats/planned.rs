//! Remembers a newcomer's choice to lend her vote and seat, until her first presence is signed (G6).
//!
//! The first presence has to name the delegate's node: a second node could be named only after a seal (S2). The file `loans` in
//! the key directory has one line for each choice. A line that outlasts the first presence is a loan that has failed.

use djdns_api::{draft::Draft, seats::SeatProblem, user_files::UserFile};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::{limits::BASIS_POINTS, presence::Presence};
use djdns_os::clock;

use super::SeatLoan;
use crate::{
    Client, ClientError, Result, presence::HostingCause, signing, user_files::lock::UserFilesLock,
};

/// The most choices that are remembered (choice: as many as requests to join).
const PLANNED_LOANS_MAX: usize = 64;
/// Seconds after which a choice is forgotten (choice: a newcomer may open her laptop months after the admission).
const PLAN_LIFETIME_SECS: u64 = 365 * 86_400;
/// The longest name of a delegate (choice: more than a key).
const DELEGATE_CHARS_MAX: usize = 100;

/// A newcomer's choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoanChoice {
    /// A member's name or key. It is looked up after the admission, because the page may not have arrived.
    pub delegate: String,
    pub allow_concentration: bool,
}

impl LoanChoice {
    /// # Errors
    /// If `delegate` can be neither a name nor a key.
    pub fn new(delegate: &str, allow_concentration: bool) -> Result<LoanChoice> {
        let delegate = delegate.trim();
        let is_valid = (1..=DELEGATE_CHARS_MAX).contains(&delegate.chars().count())
            && !delegate.contains(char::is_control);
        if !is_valid {
            return Err(ClientError::invalid("the delegate has to be a member's name or key"));
        }

        Ok(LoanChoice { delegate: delegate.to_owned(), allow_concentration })
    }
}

/// A line of the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PlannedLoanRow {
    page: Id,
    key: PublicKey,
    chosen: u64,
    choice: LoanChoice,
}

impl PlannedLoanRow {
    pub(crate) fn parse(line: &str) -> Option<PlannedLoanRow> {
        let mut words = line.splitn(5, ' ');
        let page = Id::from_hex(words.next()?)?;
        let key = PublicKey::parse(words.next()?).ok()?;
        let chosen = words.next()?.parse().ok()?;
        let allow_concentration = words.next()?.parse().ok()?;

        let choice = LoanChoice::new(words.next()?, allow_concentration).ok()?;
        Some(PlannedLoanRow { page, key, chosen, choice })
    }

    fn to_line(&self) -> String {
        let PlannedLoanRow { page, key, chosen, choice } = self;
        format!("{page} {key} {chosen} {} {}\n", choice.allow_concentration, choice.delegate)
    }
}

/// The loan in a newcomer's first presence.
pub(in crate::presence) struct FirstLoan {
    page: Id,
    delegate: PublicKey,
    /// `None` if only the vote can be lent.
    seat: Option<SeatLoan>,
}

impl FirstLoan {
    /// Lends the vote. Returns whether the seat is lent too, so that the presence has its node.
    pub(crate) fn apply(&self, draft: &Draft, presence: &mut Presence) -> Result<bool> {
        presence.away = vec![(self.delegate.raw(), BASIS_POINTS)];

        let Some(seat) = &self.seat else { return Ok(false) };
        seat.apply(draft, presence).map(|()| true)
    }
}

impl Client {
    /// Remembers what a newcomer has chosen with her request to join. It replaces an earlier choice.
    pub fn save_planned_loan(
        &self,
        page: Id,
        key: PublicKey,
        choice: Option<LoanChoice>,
    ) -> Result<()> {
        let new = choice.map(|choice| PlannedLoanRow { page, key, chosen: clock::now(), choice });
        let changed = || {
            let before = self.planned_loans();
            let others = before.iter().filter(|row| (row.page, row.key) != (page, key));
            let rows: Vec<PlannedLoanRow> =
                new.iter().chain(others).take(PLANNED_LOANS_MAX).cloned().collect();
            (rows != before).then_some(rows)
        };

        // Most calls change nothing, and need no lock.
        if changed().is_none() {
            return Ok(());
        }
        let _lock = UserFilesLock::acquire_or_explain(&self.key_dir()?)?;
        let Some(rows) = changed() else { return Ok(()) };
        let text: String = rows.iter().map(PlannedLoanRow::to_line).collect();
        self.write_user_file(UserFile::Loans, text.as_bytes())
    }

    /// The loan that a key's first presence has to make. Her later choice of a machine ends the plan.
    ///
    /// A loan that cannot be made is a warning, because the page needs the newcomer's node all the more.
    pub(in crate::presence) fn prepare_first_loan(
        &mut self,
        page: &str,
        key: PublicKey,
        names_node: bool,
        cause: HostingCause,
    ) -> Result<Option<FirstLoan>> {
        let rows = self.planned_loans();
        if rows.iter().all(|row| row.key != key) {
            return Ok(None);
        }

        let draft = signing::fetch_participant_draft(self, page, &key, Vec::new(), 0)?;
        let Some(row) = rows.iter().find(|row| (row.page, row.key) == (draft.page, key)) else {
            return Ok(None);
        };
        if names_node || has_node(&draft) {
            if cause == HostingCause::Choice {
                self.save_planned_loan(draft.page, key, None)?;
            }
            return Ok(None);
        }

        let delegate = match self.find_member_by_name(page, &row.choice.delegate) {
            Ok(delegate) if delegate != key => delegate,
            Ok(_) => return Ok(None),
            Err(error) => {
                self.warn(
                    message!("your vote and your seat are not lent: ").because(error.message()),
                );
                return Ok(None);
            }
        };
        let seat = self.check_seat_loan(page, key, delegate, row.choice.allow_concentration);
        let seat = seat.inspect_err(|error| {
            self.warn(message!("only your vote is lent: ").because(error.message()));
        });
        Ok(Some(FirstLoan { page: draft.page, delegate, seat: seat.ok() }))
    }

    /// Ends the plan after the first presence has lent the seat.
    pub(in crate::presence) fn finish_first_loan(
        &mut self,
        loan: &FirstLoan,
        key: PublicKey,
    ) -> Result<()> {
        if let Some(seat) = &loan.seat {
            self.save_planned_loan(loan.page, key, None)?;
            self.report_seat_loan(seat, false);
        }
        Ok(())
    }

    /// The choices that a first presence could not carry out.
    pub(super) fn failed_loan_problems(&mut self) -> Vec<SeatProblem> {
        let mut problems = Vec::new();

        for PlannedLoanRow { page, key, choice, .. } in self.planned_loans() {
            if let Ok(draft) =
                signing::fetch_draft_unchecked(self, &page.to_string(), &key, Vec::new(), 0)
                && draft.presence.as_ref().is_some_and(|own| own.own_node().is_some())
            {
                problems.push(SeatProblem::NotLent { page: draft.name, delegate: choice.delegate });
            }
        }

        problems
    }

    /// The rows of the file, newest first.
    fn planned_loans(&self) -> Vec<PlannedLoanRow> {
        let bytes = self.read_user_file(UserFile::Loans);
        let text = String::from_utf8_lossy(&bytes);

        let rows = text.lines().filter_map(PlannedLoanRow::parse).take(PLANNED_LOANS_MAX);
        rows.filter(|row| clock::now() <= row.chosen.saturating_add(PLAN_LIFETIME_SECS)).collect()
    }
}

fn has_node(draft: &Draft) -> bool {
    draft.presence.as_ref().is_some_and(|own| !own.node.is_empty())
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn a_choice_is_read_back() {
        let row = PlannedLoanRow {
            page: Id::hash(&[b"page"]),
            key: SecretKey::from_seed(&[1; 32]).public(),
            chosen: 7,
            choice: LoanChoice::new(" Zoë O'Neil ", true).unwrap(),
        };
        assert_eq!(PlannedLoanRow::parse(row.to_line().trim_end()), Some(row));

        for wrong in ["", " ", "ann\nben", &"x".repeat(DELEGATE_CHARS_MAX + 1)] {
            assert!(LoanChoice::new(wrong, false).is_err(), "{wrong:?}");
        }
    }
}
