//! Decides, from the list of grants, what an old key or a stolen machine can still do.

use djdns_api::{
    grants::{AccessGrant, GrantFilter, GrantHolder, GrantPage, GrantedRight, RevocationMethod},
    light::LightCopyReport,
    old_key::OldKeyProblem,
    text::{display_domain, plain_text::sanitize, spelling::to_unicode_name},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::machines::is_same_name;
use djdns_page::{codec, name::Name};

use super::{MachineListing, PossiblyStolenItem, ROWS_MAX, RetiredKey, SuspectKind};
use crate::{Client, ClientError, Result, key_prefix, keys::recovery};

/// The most problems that are listed for one old key (choice: one screen).
const PROBLEMS_MAX: usize = 20;

/// What the user says about her machines and names.
#[derive(Clone, Debug, Default)]
pub struct TheftAnswers {
    /// Names of machines, first letters of their keys, or domain names.
    pub stolen: Vec<String>,
    pub kept: Vec<String>,
    /// Whether to ask about the rest.
    pub asks: bool,
}

/// What one machine knows of an old key's person.
pub(crate) struct OldKeyAudit {
    pub grants: Vec<AccessGrant>,
    /// The pages that the user has chosen, and in which the old key takes part.
    pub old_clubs: Vec<Id>,
    /// The same for the new key.
    pub new_clubs: Vec<Id>,
    pub this_node: Option<PublicKey>,
    /// Whether this machine's name keys came from a backup, so that another machine has them too.
    pub is_restored: bool,
    /// The number of grants beyond the end of the list.
    pub unlisted: usize,
    /// The light copies that the user has chosen.
    pub light_copies: Vec<GrantPage>,
}

impl OldKeyAudit {
    /// Whether a person to whom a grant belongs lists the machine that holds it.
    fn is_machine_listed_by_owner(&self, grant: &AccessGrant) -> bool {
        self.grants.iter().any(|listed| {
            matches!(listed.right, GrantedRight::Machine { .. })
                && listed.holder == grant.holder
                && listed.people.iter().any(|person| grant.people.contains(person))
        })
    }

    /// The machine or name on which a grant depends.
    fn suspect_for_grant(&self, grant: &AccessGrant) -> Option<SuspectKind> {
        match (&grant.right, grant.holder) {
            (GrantedRight::ClaimedName { subpage, .. }, GrantHolder::Node(node))
                if self.is_restored && Some(node) == self.this_node =>
            {
                Some(SuspectKind::Subpage(*subpage))
            }
            (_, GrantHolder::Node(node)) => Some(SuspectKind::Machine(node)),
            (GrantedRight::ClaimedName { subpage, .. }, GrantHolder::Unknown) => {
                Some(SuspectKind::Subpage(*subpage))
            }
            (GrantedRight::Agent { name }, GrantHolder::Unknown) => {
                Some(SuspectKind::Agent(name.clone()))
            }
            _ => None,
        }
    }
}

impl RetiredKey {
    /// Adds the machines and names that belong to the old key. `lost` are the machines that the user has called lost.
    pub(crate) fn add_suspects(&mut self, review: &OldKeyAudit, lost: &[PublicKey]) {
        self.suspects.retain(|suspect| match suspect.subject {
            // An agent's name may be used again.
            SuspectKind::Agent(_) => {
                review.grants.iter().any(|grant| suspect.holds_grant(review, grant))
            }
            SuspectKind::LightCopy(id) => review.light_copies.iter().any(|page| page.id == id),
            SuspectKind::Machine(_) | SuspectKind::Subpage(_) => true,
        });
        for page in &review.light_copies {
            self.add_suspect(SuspectKind::LightCopy(page.id), display_domain(&page.name), None);
        }

        let old = self.old;
        for grant in review.grants.iter().filter(|grant| grant.people.contains(&old)) {
            let Some((subject, page)) = review.suspect_for_grant(grant).zip(grant.page.as_ref())
            else {
                continue;
            };
            let listing = match &grant.right {
                GrantedRight::Machine { .. } if !review.old_clubs.contains(&page.id) => continue,
                GrantedRight::Machine { name, is_sealing } => Some(MachineListing {
                    page: page.id,
                    name: name.clone(),
                    is_sealing: *is_sealing,
                }),
                _ => None,
            };
            let label = match (&listing, &subject) {
                (Some(MachineListing { name: Some(name), .. }), _) => Some(name.clone()),
                (Some(_), SuspectKind::Machine(node)) => Some(node.stub()),
                _ => recorded_name(grant).map(display_domain),
            };
            let Some(label) = label else { continue };

            self.add_suspect(subject, label, listing);
        }

        // Once the key is replaced, the names of a lost machine may be found for the first time.
        let lost_holders = review.grants.iter().filter_map(|grant| match grant.holder {
            GrantHolder::Node(node) if lost.contains(&node) => Some((node, recorded_name(grant)?)),
            _ => None,
        });
        for (node, name) in lost_holders {
            self.add_suspect(SuspectKind::Machine(node), display_domain(name), None);
        }

        for suspect in self.suspects.iter_mut().filter(|suspect| suspect.is_stolen.is_none()) {
            suspect.is_stolen = match suspect.subject {
                SuspectKind::Machine(node) if Some(node) == review.this_node => Some(false),
                SuspectKind::Machine(node) if lost.contains(&node) => Some(true),
                _ => None,
            };
        }
    }

    fn add_suspect(
        &mut self,
        subject: SuspectKind,
        label: String,
        listing: Option<MachineListing>,
    ) {
        let is_known = self.suspects.iter().any(|known| known.subject == subject);
        if !is_known && self.suspects.len() < ROWS_MAX {
            self.suspects.push(PossiblyStolenItem {
                subject: subject.clone(),
                label: label.clone(),
                is_listed: false,
                is_stolen: None,
                listings: Vec::new(),
            });
        }

        let suspect = self.suspects.iter_mut().find(|known| known.subject == subject);
        let Some((suspect, listing)) = suspect.zip(listing) else { return };
        if !std::mem::replace(&mut suspect.is_listed, true) {
            suspect.label = label;
        }
        // The first listing counts, because a thief can change it later.
        if suspect.listings.iter().all(|known| known.page != listing.page)
            && suspect.listings.len() < ROWS_MAX
        {
            suspect.listings.push(listing);
        }
    }

    /// Whether the user has yet to answer about a suspect. An answer about a machine covers its names.
    fn needs_answer(&self, review: &OldKeyAudit, suspect: &PossiblyStolenItem) -> bool {
        let is_open = |grant: &AccessGrant| {
            let is_answered = |other: &PossiblyStolenItem| {
                other.is_stolen.is_some() && other.holds_grant(review, grant)
            };
            recorded_name(grant).is_some() && !self.suspects.iter().any(is_answered)
        };

        suspect.is_stolen.is_none()
            && (suspect.is_listed
                || review
                    .grants
                    .iter()
                    .any(|grant| suspect.holds_grant(review, grant) && is_open(grant)))
    }

    /// Whether the user has said that the holder of a grant was stolen.
    fn is_holder_stolen(&self, review: &OldKeyAudit, grant: &AccessGrant) -> bool {
        self.suspects
            .iter()
            .any(|suspect| suspect.is_stolen == Some(true) && suspect.holds_grant(review, grant))
    }

    /// The grants that the old key and the stolen machines still have.
    pub(crate) fn remaining_grants<'r>(&self, review: &'r OldKeyAudit) -> Vec<&'r AccessGrant> {
        let remains = |grant: &&AccessGrant| {
            let is_in = |clubs: &[Id]| {
                grant.page.as_ref().is_some_and(|grant_page| clubs.contains(&grant_page.id))
            };
            let is_own = grant.people.iter().any(|key| [self.old, self.new].contains(key));

            match (&grant.right, grant.holder) {
                (GrantedRight::Vote { .. }, holder) => {
                    holder == GrantHolder::Key(self.old) && is_in(&review.old_clubs)
                }
                // Such a name follows the vote on its page.
                (GrantedRight::ClaimedName { .. }, GrantHolder::Key(_)) => false,
                // Only the lenders can move their seats, and they have a notice of their own.
                (GrantedRight::BorrowedSeats { .. }, _) => false,
                (_, GrantHolder::Key(key)) => key == self.old,
                (GrantedRight::Machine { .. }, _) => {
                    is_own
                        && (is_in(&review.old_clubs) || is_in(&review.new_clubs))
                        && self.is_holder_stolen(review, grant)
                }
                (GrantedRight::ClaimedName { .. }, _) if grant.page.is_none() => false,
                // Anyone can list another member's machine, and call it stolen.
                _ if !is_own && (grant.is_sure || review.is_machine_listed_by_owner(grant)) => {
                    false
                }
                _ => self.is_holder_stolen(review, grant),
            }
        };

        review.grants.iter().filter(remains).collect()
    }

    /// Identifies an attempt to end a grant. A proposal ends with its author's seat, so the new key tries again.
    pub(crate) fn attempt_id(&self, review: &OldKeyAudit, grant: &AccessGrant) -> Id {
        let page = grant.page.as_ref().map(|page| page.id);
        let has_new_seat = page.is_some_and(|page| review.new_clubs.contains(&page));
        let kind = grant.right.revocation_method() as u8;
        let is_agent = matches!(grant.right, GrantedRight::Agent { .. });

        let name = recorded_name(grant);
        Id::hash(&[&codec::encode(&(page, has_new_seat, kind, is_agent, name, grant.holder))])
    }

    /// Everything that is left to do.
    pub(crate) fn problems(&self, review: &OldKeyAudit) -> Vec<OldKeyProblem> {
        let mut problems = Vec::new();

        for grant in self.remaining_grants(review) {
            let is_begun = self.attempts.contains(&(self.attempt_id(review, grant), true));
            problems.push(OldKeyProblem::Remains { grant: Box::new(grant.clone()), is_begun });
        }

        for suspect in &self.suspects {
            let is_listed = |page: Id| {
                review.grants.iter().any(|grant| {
                    matches!(grant.right, GrantedRight::Machine { .. })
                        && grant.page.as_ref().is_some_and(|grant_page| grant_page.id == page)
                        && grant.people.contains(&self.new)
                        && suspect.holds_grant(review, grant)
                })
            };
            let is_due = |listing: &MachineListing| {
                listing.name.is_some()
                    && review.new_clubs.contains(&listing.page)
                    && !is_listed(listing.page)
            };
            if suspect.is_stolen == Some(false) && suspect.listings.iter().any(is_due) {
                problems.push(OldKeyProblem::NotListed { machine: suspect.label.clone() });
            }

            if suspect.is_stolen != Some(false) {
                let mut pages = review.light_copies.iter();
                let page = pages.find(|page| suspect.subject == SuspectKind::LightCopy(page.id));
                problems.extend(page.map(|page| OldKeyProblem::Unsearched(page.name.clone())));
            }

            if self.needs_answer(review, suspect) {
                problems.push(OldKeyProblem::Undecided {
                    selector: self.suspect_selector(suspect),
                    is_listed: suspect.is_listed,
                    names: suspect.names(review),
                });
            }
        }

        let more = problems.len().saturating_sub(PROBLEMS_MAX) + review.unlisted;
        problems.truncate(PROBLEMS_MAX);
        if more > 0 {
            problems.push(OldKeyProblem::More(more));
        }
        if self.needs_backup {
            problems.push(OldKeyProblem::NoBackup);
        }
        problems
    }

    /// A text that selects only this suspect.
    fn suspect_selector(&self, suspect: &PossiblyStolenItem) -> String {
        let namesakes = self.suspects.iter().filter(|other| other.matches_name(&suspect.label));

        match suspect.subject {
            SuspectKind::Machine(node) if namesakes.count() > 1 => node.short_form(),
            _ => suspect.label.clone(),
        }
    }

    /// Applies the user's answers.
    ///
    /// # Errors
    /// If an answer selects no machine or name, or several machines, or calls this machine stolen.
    pub(crate) fn apply_answers(
        &mut self,
        review: &OldKeyAudit,
        answers: &TheftAnswers,
    ) -> Result<()> {
        for (texts, is_stolen) in [(&answers.kept, false), (&answers.stolen, true)] {
            for text in texts {
                self.record_answer(review, text, is_stolen)?;
            }
        }
        Ok(())
    }

    fn record_answer(&mut self, review: &OldKeyAudit, text: &str, is_stolen: bool) -> Result<()> {
        let shown = sanitize(text);
        let this = review.this_node.map(SuspectKind::Machine);
        let is_other = |suspect: &&PossiblyStolenItem| Some(&suspect.subject) != this.as_ref();
        let others = || self.suspects.iter().filter(is_other);

        let named: Vec<&PossiblyStolenItem> =
            others().filter(|suspect| suspect.matches_name(text)).collect();
        let choices = |suspects: &[&PossiblyStolenItem]| -> String {
            let selectors =
                suspects.iter().take(PROBLEMS_MAX).map(|suspect| self.suspect_selector(suspect));
            sanitize(&selectors.collect::<Vec<_>>().join(", "))
        };
        if named.iter().filter(|suspect| suspect.is_listed).count() > 1 {
            return Err(ClientError::invalid(
                message!("several of your machines are called {shown}")
                    .step(format!("Choose one of these keys: {}", choices(&named))),
            ));
        }
        if named.is_empty() {
            let all: Vec<&PossiblyStolenItem> = others().collect();
            let remedy = match all[..] {
                [] => "No other machine is known here. Leave the option out".to_owned(),
                _ => format!("Choose among these: {}", choices(&all)),
            };
            return Err(ClientError::not_found(
                message!("none of your other machines or names is called `{shown}`").step(remedy),
            ));
        }

        // An answer about a light copy must not clear a stolen machine that has the page's name.
        let is_copy =
            |suspect: &PossiblyStolenItem| matches!(suspect.subject, SuspectKind::LightCopy(_));
        let clears_copy = !is_stolen
            && named.iter().any(|suspect| is_copy(suspect) && suspect.is_stolen != Some(false));
        let meant = named.iter().filter(|suspect| !clears_copy || is_copy(suspect));

        let subjects: Vec<SuspectKind> = meant.map(|suspect| suspect.subject.clone()).collect();
        for suspect in
            self.suspects.iter_mut().filter(|suspect| subjects.contains(&suspect.subject))
        {
            suspect.is_stolen = Some(is_stolen);
        }
        Ok(())
    }
}

impl PossiblyStolenItem {
    fn matches_name(&self, text: &str) -> bool {
        let has_key = match (&self.subject, key_prefix::parse_key_prefix(text)) {
            (SuspectKind::Machine(node), Some(prefix)) => node.short_form().starts_with(prefix),
            _ => false,
        };

        has_key
            || is_same_name(&self.label, &to_unicode_name(text.trim()))
            || self.label == display_domain(text)
    }

    fn holds_grant(&self, review: &OldKeyAudit, grant: &AccessGrant) -> bool {
        let is_page = matches!((&self.subject, &grant.right),
            (SuspectKind::Subpage(id), GrantedRight::ClaimedName { subpage, .. }) if id == subpage);

        is_page || review.suspect_for_grant(grant).as_ref() == Some(&self.subject)
    }

    /// The names that it holds.
    fn names(&self, review: &OldKeyAudit) -> Vec<Name> {
        let held = review.grants.iter().filter(|grant| self.holds_grant(review, grant));
        let mut names: Vec<Name> =
            held.filter_map(recorded_name).take(PROBLEMS_MAX).cloned().collect();
        names.dedup();
        names
    }
}

/// The name of a grant that a page records, and that a vote ends.
pub(super) fn recorded_name(grant: &AccessGrant) -> Option<&Name> {
    match &grant.right {
        GrantedRight::ClaimedName { name, .. }
        | GrantedRight::OwnedName { name }
        | GrantedRight::Service { name }
        | GrantedRight::Agent { name } => grant.page.as_ref().map(|_| name),
        _ => None,
    }
}

/// Whether djdns can propose or request the end of a grant.
pub(super) fn is_revocable_by_proposal(grant: &AccessGrant) -> bool {
    grant.right.revocation_method() != RevocationMethod::OnThisMachine
        && !matches!(grant.right, GrantedRight::Pass { .. })
}

fn first_line(error: &ClientError) -> String {
    error.message().fact
}

impl Client {
    /// Reads the grants of an old key's person, and adds their machines and names to its suspects.
    pub(crate) fn audit_retired_key(&mut self, key: &mut RetiredKey) -> Result<OldKeyAudit> {
        let lost = self.retired_keys().lost;
        let machines = key.suspects.iter().filter_map(|suspect| match suspect.subject {
            SuspectKind::Machine(node) => Some(node),
            _ => None,
        });
        let nodes = machines.chain(lost.iter().copied()).collect();
        let grants =
            self.list_grants(GrantFilter { page: None, keys: vec![key.old, key.new], nodes })?;

        let review = OldKeyAudit {
            grants: grants.listed,
            old_clubs: self.list_clubs_of_key(&key.old)?,
            new_clubs: if key.new == key.old {
                Vec::new()
            } else {
                self.list_clubs_of_key(&key.new)?
            },
            this_node: self.own_node_key(&key.old),
            is_restored: recovery::is_restored(self),
            unlisted: grants.unlisted,
            light_copies: self.chosen_light_copies()?,
        };
        key.add_suspects(&review, &lost);
        Ok(review)
    }

    /// Applies the user's answers, and asks for those that are missing.
    pub(crate) fn ask_about_suspects(
        &mut self,
        key: &mut RetiredKey,
        review: &OldKeyAudit,
        answers: &TheftAnswers,
    ) -> Result<()> {
        key.apply_answers(review, answers)?;
        if !answers.asks {
            return Ok(());
        }

        for at in 0..key.suspects.len() {
            if !key.needs_answer(review, &key.suspects[at]) {
                continue;
            }

            let suspect = &mut key.suspects[at];
            let label = sanitize(&suspect.label);
            suspect.is_stolen = Some(if suspect.is_listed {
                !self.confirm(&format!("Do you still have your machine {label}, and trust it?"))?
            } else {
                self.confirm(&format!("Was {label} on the stolen machine?"))?
            });
        }
        Ok(())
    }

    /// What is left to do for all of the user's old keys. A failure to find that out is a problem too.
    pub fn old_key_problems(&mut self) -> Vec<OldKeyProblem> {
        let mut problems = Vec::new();

        for mut key in self.retired_keys().keys {
            let found = self.retired_key_problems(&mut key).unwrap_or_else(|error| {
                vec![OldKeyProblem::Unchecked { cause: first_line(&error) }]
            });
            for problem in found {
                if !problems.contains(&problem) {
                    problems.push(problem);
                }
            }
        }

        problems
    }

    fn retired_key_problems(&mut self, key: &mut RetiredKey) -> Result<Vec<OldKeyProblem>> {
        let is_cleared = |page: &GrantPage| {
            let subject = SuspectKind::LightCopy(page.id);
            key.suspects
                .iter()
                .any(|suspect| suspect.subject == subject && suspect.is_stolen == Some(false))
        };
        if key.is_settled() && self.chosen_light_copies()?.iter().all(is_cleared) {
            return Ok(Vec::new());
        }

        let review = self.audit_retired_key(key)?;
        Ok(key.problems(&review))
    }

    /// The light copies that the user has joined or sent requests to. Copies that only a query brought are left out.
    fn chosen_light_copies(&mut self) -> Result<Vec<GrantPage>> {
        let reports = self.light_copy_reports(None)?;
        let chosen = reports.iter().filter(|report| report.light.chosen);

        let page = |LightCopyReport { summary, .. }: &LightCopyReport| GrantPage {
            name: summary.name.clone(),
            id: summary.page_id,
        };
        Ok(chosen.map(page).collect())
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    fn grant(right: GrantedRight, node: u8, person: u8) -> AccessGrant {
        let page = Some(GrantPage { name: Name::parse("club").unwrap(), id: Id::ZERO });
        let holder = GrantHolder::Node(key(node));
        AccessGrant { right, page, holder, people: vec![key(person)], is_sure: true }
    }

    fn machine(name: &str, node: u8) -> AccessGrant {
        grant(GrantedRight::Machine { name: Some(name.to_owned()), is_sealing: false }, node, 1)
    }

    fn service(node: u8, person: u8) -> AccessGrant {
        grant(GrantedRight::Service { name: Name::parse("nas.club").unwrap() }, node, person)
    }

    fn review(grants: Vec<AccessGrant>) -> OldKeyAudit {
        OldKeyAudit {
            grants,
            old_clubs: vec![Id::ZERO],
            new_clubs: Vec::new(),
            this_node: None,
            is_restored: false,
            unlisted: 0,
            light_copies: Vec::new(),
        }
    }

    fn with_stolen_laptop(review: &OldKeyAudit) -> RetiredKey {
        let mut retired = RetiredKey { new: key(2), ..RetiredKey::new(key(1)) };
        retired.add_suspects(review, &[]);

        let answers = TheftAnswers {
            stolen: vec!["Laptop".to_owned()],
            kept: vec!["desktop".to_owned()],
            ..Default::default()
        };
        retired.apply_answers(review, &answers).unwrap();
        retired
    }

    #[test]
    fn only_her_own_grants_on_the_stolen_machine_remain() {
        let laptop = machine("laptop", 10);
        let desktop = machine("desktop", 11);
        let review =
            review(vec![laptop.clone(), desktop, service(10, 1), service(11, 1), service(10, 3)]);

        assert_eq!(
            with_stolen_laptop(&review).remaining_grants(&review),
            [&laptop, &service(10, 1)]
        );
    }

    #[test]
    fn a_machine_of_another_member_keeps_her_grants() {
        let listed_by_thief = machine("laptop", 10);
        let listed_by_owner = AccessGrant { people: vec![key(3)], ..machine("server", 10) };
        let owners_service = AccessGrant { is_sure: false, ..service(10, 3) };
        let review = review(vec![
            listed_by_thief.clone(),
            listed_by_owner,
            owners_service,
            machine("desktop", 11),
        ]);

        assert_eq!(with_stolen_laptop(&review).remaining_grants(&review), [&listed_by_thief]);
    }

    #[test]
    fn a_machine_that_the_thief_adds_is_not_kept() {
        let mut review = review(vec![machine("laptop", 10), machine("desktop", 11)]);
        let mut retired = with_stolen_laptop(&review);

        review.grants.push(machine("thief", 12));
        retired.add_suspects(&review, &[]);

        let answers: Vec<_> = retired.suspects.iter().map(|suspect| suspect.is_stolen).collect();
        assert_eq!(answers, [Some(true), Some(false), None]);
    }
}
