//! The role of a stored page on this machine: in use, replaced, or only a candidate (G16).

use djdns_base::id::Id;
use djdns_governance::Governance;
use djdns_page::Page;

use super::pages_towards;
use crate::Node;

/// What a stored page is to this machine. Every list and every advice goes by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageRole {
    Current,
    /// The user has switched to this renamed page, which has no seal yet. The club still decides on the old page.
    Leaving(Id),
    Replaced(Id),
    /// An endorsed successor that the user has not chosen. It is stored only to be compared.
    Candidate,
}

impl PageRole {
    pub fn is_current(self) -> bool {
        self == PageRole::Current
    }

    /// Whether the user is asked to vote there, and hears of decisions.
    pub fn is_user_asked_to_vote(self) -> bool {
        matches!(self, PageRole::Current | PageRole::Leaving(_))
    }

    pub fn successor(self) -> Option<Id> {
        match self {
            PageRole::Leaving(page) | PageRole::Replaced(page) => Some(page),
            PageRole::Current | PageRole::Candidate => None,
        }
    }
}

impl Node {
    pub fn page_role(&self, page: &Page) -> PageRole {
        let id = page.id();
        let Some(successor) =
            self.active_migration_target(&id).or_else(|| self.successor_page(page))
        else {
            return if self.unchosen_successors().contains(&id) {
                PageRole::Candidate
            } else {
                PageRole::Current
            };
        };

        match self.page(&successor) {
            Some(new) if new.page().height() == 0 && new.page().name() != page.name() => {
                PageRole::Leaving(successor)
            }
            _ => PageRole::Replaced(successor),
        }
    }

    /// The pages in use. Only these pages say who a member is.
    pub fn current_pages(&self) -> Vec<Governance> {
        let mut pages = self.pages();
        pages.retain(|page| self.page_role(page.page()).is_current());
        pages
    }

    /// The stored page that has replaced an old page here, so that nothing on the old page needs an answer.
    ///
    /// That is the successor that the user has switched to, or the page that the old page's name leads to now. A page of other
    /// people that only has the same name replaces nothing.
    fn successor_page(&self, old: &Page) -> Option<Id> {
        let state = self.lock_state();
        if let Some(id) =
            self.chosen_successor_locked(&state, old).filter(|id| state.page(id).is_some())
        {
            return Some(id);
        }

        let next = state.page(pages_towards(&state, old.name()).last()?)?.page();
        let is_other = next.id() != old.id() && next.name() == old.name();
        let is_endorsed = || {
            let endorsed = state.page(&old.id()).map_or_default(Governance::endorsed_successors);
            endorsed.iter().any(|successor| successor.page == next.id())
        };

        // A renewal of version 0.4 has no endorsements.
        (is_other && (is_renewal_of(old, next, self.now()) || is_endorsed())).then(|| next.id())
    }

    /// The name of a page for commands.
    ///
    /// Where that name leads to another page, it is the first digits of the page's id.
    pub fn name_selector(&self, page: &Page) -> String {
        let selected = self.select(&page.name().to_string());
        match selected.is_ok_and(|selected| selected.page().id() == page.id()) {
            true => page.name().to_string(),
            false => page.id().short(),
        }
    }
}

/// Whether only participants of the old page founded the next one, and later. A date after `now` shows no order.
pub(super) fn is_renewal_of(old: &Page, next: &Page, now: u64) -> bool {
    let mut founders = next.genesis().roster().iter();
    let created = old.genesis().raw().created;
    let is_later = next.genesis().raw().created > created || created > now;
    is_later && founders.all(|(key, power)| old.roster().power(key) == Some(power))
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_page::{
        genesis::{Parameters, RawGenesis},
        name::Name,
        roster_rows,
    };

    use super::*;

    #[test]
    fn only_participants_of_a_page_renew_it() {
        let page = |who: &[u8], created: u64| {
            let roster = who.iter().map(|n| (SecretKey::from_seed(&[*n; 32]).public(), 1));
            let name = Name::parse("club").unwrap();
            let raw = RawGenesis::new(
                name,
                roster_rows(roster),
                Parameters::default(),
                created,
                Id::ZERO,
            );
            Page::found(raw, []).unwrap().0
        };
        let old = page(&[1, 2, 3, 4, 5], 7);
        let check = |who: &[u8], created: u64, expect: bool| {
            assert_eq!(is_renewal_of(&old, &page(who, created), 9), expect, "{who:?} {created}");
        };
        check(&[1, 2, 3], 8, true);
        check(&[1, 2, 3], 6, false);
        check(&[1, 2, 6], 8, false);
        check(&[6], 8, false);
        assert!(is_renewal_of(&old, &page(&[1, 2, 3], 5), 6), "founded by a wrong clock");
    }
}
