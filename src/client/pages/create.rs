//! Founds a page.
//!
//! The daemon founds and imports pages at a low priority, so that DNS responses stay fast. While other programs keep all processors busy,
//! even a small page can take many seconds.

use djdns_api::{
    control::calls,
    error::note::ActionNote,
    text::{display_domain, root_names},
};
use djdns_base::{id::Id, key::PublicKey, util::message::message};
use djdns_governance::founding;
use djdns_os::{clock, random};
use djdns_page::{
    entry::Rdata,
    genesis::{Genesis, Parameters, RawGenesis},
    icann,
    name::Name,
    roster_rows,
};

use crate::{
    Client, ClientError, Page, Result, ZoneFile,
    moved_names::MovedNames,
    pages::{lookup, stage, survival, survival::Survival, zone},
};

/// A page to be founded.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NewPage {
    /// The page's name.
    pub name: Name,
    /// The first participants, each with the weight of its vote.
    pub participants: Vec<(PublicKey, u32)>,
    /// The rules for votes and seals.
    pub parameters: Parameters,
    /// The first records.
    pub zone: Option<ZoneFile>,
}

impl NewPage {
    /// An empty page with default parameters. It needs at least one participant.
    pub fn new(name: Name) -> NewPage {
        NewPage { name, participants: Vec::new(), parameters: Parameters::default(), zone: None }
    }

    /// Adds a participant.
    #[must_use]
    pub fn participant(mut self, key: PublicKey, power: u32) -> NewPage {
        self.participants.push((key, power));
        self
    }
}

/// A page that was just founded.
#[derive(Clone, Debug)]
pub struct CreatedPage {
    /// The page.
    pub page: Page,
    /// How many lost keys and dishonest participants the page tolerates.
    pub survival: Survival,
    /// A warning with remedies, if one lost key would lock the page.
    pub warning: Option<String>,
}

impl Client {
    /// Founds a page, and creates the data directory if needed.
    pub fn create_page(&mut self, new: &NewPage) -> Result<CreatedPage> {
        self.create_page_with_slots(new, &|_| new.parameters.open_operations_max, None, false)
    }

    /// [`Client::create_page`] for a page that `parent` is to link. It starts with the names that the link will hide.
    pub fn create_subpage(&mut self, new: &NewPage, parent: &str) -> Result<CreatedPage> {
        self.allow_creating_data_dir();
        let moved = MovedNames::fetch(self, parent, &new.name)?;
        self.create_page_with_slots(
            new,
            &|_| new.parameters.open_operations_max,
            Some(&moved),
            false,
        )
    }

    /// [`Client::create_page`], where `slots` gives the slots of each participant for the number of names.
    pub(crate) fn create_page_with_slots(
        &mut self,
        new: &NewPage,
        slots: &dyn Fn(usize) -> u32,
        moved: Option<&MovedNames>,
        will_trust: bool,
    ) -> Result<CreatedPage> {
        self.allow_creating_data_dir();
        let NewPage { name, participants, parameters, zone } = new;
        parameters.check().map_err(ClientError::invalid)?;
        let mut keys = std::collections::HashSet::new();
        if let Some((key, _)) = participants.iter().find(|(key, _)| !keys.insert(key)) {
            return Err(ClientError::invalid(format!("the participant {key} is listed twice")));
        }
        let entries = zone.as_ref().map(|file| zone::initial_entries(self, file, name));
        let mut entries = entries.transpose()?.unwrap_or_default();
        if let Some(moved) = moved {
            moved.add_to_initial_entries(&mut entries)?;
        }
        let parameters =
            &Parameters { open_operations_max: slots(entries.len()), ..parameters.clone() };
        let genesis = build_genesis(name.clone(), participants.clone(), parameters.clone())?;
        let powers: Vec<u32> = participants.iter().map(|(_, power)| *power).collect();
        // A founder is alone only until the friends are admitted.
        let is_founding = founding::find_founder(participants.iter().copied()).is_some();
        let warning = survival::check_lock_risk(&powers, parameters).filter(|_| !is_founding);
        warn_of_same_name_pages(self, name)?;
        // Trusting the page gives its own warning.
        let is_due =
            |note: &ActionNote| !(will_trust && matches!(note, ActionNote::NameInPublicDns { .. }));
        if let Some(taken) = check_name_exists_outside(name).filter(is_due) {
            self.show_action_note(&taken);
        }
        let page = stage::upload_and_found(self, Rdata(genesis.encode().into()), entries)?;
        if let Some(warning) = &warning {
            self.warn(warning.clone());
        }

        let page = Page::from_summary(page);
        if name.is_root() {
            let public = self
                .call(calls::tree::ListUnservedRootNames { root: page.id, agrees: None })?
                .public;
            if !public.is_empty() {
                self.warn(root_names::warn_unserved_for_readers(&public));
            }
        }
        Ok(CreatedPage {
            page,
            survival: Survival::from_powers(powers, parameters),
            warning: warning.map(|warning| warning.to_text()),
        })
    }
}

/// Warns of other pages with this name, since only one of them can be linked.
fn warn_of_same_name_pages(client: &mut Client, name: &Name) -> Result<()> {
    let pages = lookup::list_all_pages(client)?;
    for other in pages.iter().filter(|page| page.name == *name && !page.demonstration) {
        let used = if other.linked { ", which is in use" } else { "" };
        client.warn(
            message!(
                "the name {} already has a page{used}: {}",
                display_domain(name),
                other.page_id
            )
            .cause(
                "This command founds another page with that name, and only one page can be linked",
            ),
        );
    }
    Ok(())
}

/// A warning if the name exists outside the pages: as `localhost`, or in the public DNS.
pub(super) fn check_name_exists_outside(name: &Name) -> Option<ActionNote> {
    let text = name.to_string();
    let top = text.trim_end_matches('.').rsplit('.').next()?;
    if top == "localhost" {
        return Some(ActionNote::NameNeverResolves { name: name.clone() });
    }
    icann::is_delegated(top.as_bytes())
        .then(|| ActionNote::NameInPublicDns { name: name.clone(), top: top.to_owned() })
}

/// The page's first statement, without the state root, which the node computes.
///
/// # Errors
/// If the participants or parameters are invalid, or the page could never seal.
pub(crate) fn build_genesis(
    name: Name,
    participants: Vec<(PublicKey, u32)>,
    parameters: Parameters,
) -> Result<Genesis> {
    let powers: Vec<u32> = participants.iter().map(|(_, power)| *power).collect();
    survival::check_first_seal_size(&powers, &parameters)?;

    let salt = Id::from_bytes(random::bytes());
    let raw = RawGenesis::new(name, roster_rows(participants), parameters, clock::now(), salt);
    Genesis::admit(raw).map_err(ClientError::refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_of_the_public_dns_gives_a_warning() {
        let check = |name: &str, expect: Option<&str>| {
            let note = check_name_exists_outside(&Name::parse(name).unwrap());
            let said = note.map(|note| {
                djdns_api::text::error::note::describe(&note, &PublicKey::stub).to_text()
            });
            assert_eq!(said.is_some(), expect.is_some(), "{name}: {said:?}");
            assert!(said.is_none_or(|said| said.contains(expect.unwrap_or_default())), "{name}");
        };
        check("com", Some("`allow-tld = [\"com\"]`"));
        check("club.com", Some("public club.com on"));
        check("localhost", Some("never resolves from a page"));
        check("a.localhost", Some("a.localhost never resolves"));
        for free in [".", "ourclub", "ct", "com.ct", "localhost.ct"] {
            check(free, None);
        }
    }
}
