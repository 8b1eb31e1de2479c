//! Decides which page a command changes, if the user has not named it or her file names another.

use std::path::Path;

use djdns_api::{
    control::calls,
    error::plan::PlanError,
    lookup::ResponseCode,
    plan::PageToChange,
    text::{display_domain, record_kinds::explain_name_outside_pages},
};
use djdns_base::util::message::message;
use djdns_page::{
    name::{Name, Owner},
    record::RecordType,
    zonefile::DeclaredOrigin,
};

use crate::{Client, ClientError, ProposeOptions, Result};

impl Client {
    /// The name that the user means. A single label that is no top-level name yet is in the user's only club.
    pub fn qualify_with_club(&mut self, name: &Name) -> Name {
        let mut in_club = || {
            if name.labels().count() != 1 {
                return None;
            }
            if let Ok(page) = self.call(calls::plan::LocateName { name: name.clone() })
                && !djdns_demo::is_root(&page.id)
                && (!page.name.is_root() || !self.is_new_top_level_name(name))
            {
                return None;
            }
            let club = self.resolve_club(None).ok()?;
            name.relative_to(&Name::root()).ok()?.at(&self.page_name(&club).ok()?).ok()
        };
        in_club().unwrap_or_else(|| name.clone())
    }

    /// The page that answers for a name, and the name within that page.
    pub fn find_page_for_name(
        &mut self,
        name: &Name,
        options: &ProposeOptions,
    ) -> Result<(PageToChange, Owner)> {
        let name = self.qualify_with_club(name);
        let page = self.call(calls::plan::LocateName { name: name.clone() })?;
        if djdns_demo::is_root(&page.id) && options.key.is_none() {
            return Err(ClientError::not_found(explain_name_outside_pages(&name)));
        }

        let owner = name.relative_to(&page.name).map_err(ClientError::refused)?;
        Ok((page, owner))
    }

    /// Refuses to request a name of the root page whose ending does not exist. That is far more often a typing error than a wish.
    pub(super) fn refuse_new_top_level_name(&mut self, owner: &Owner) -> Result<()> {
        let name = owner.at(&Name::root()).map_err(ClientError::invalid)?;
        let top = std::iter::successors(Some(name.clone()), Name::parent)
            .find(|above| above.labels().count() == 1);
        let Some(top) = top.filter(|top| self.is_new_top_level_name(top)) else { return Ok(()) };

        Err(PlanError::NewTopLevelName { name, top }.into())
    }

    fn is_new_top_level_name(&mut self, top: &Name) -> bool {
        !self
            .look_up(top, RecordType::A, true)
            .is_ok_and(|found| found.code == ResponseCode::NoError)
    }

    /// The page for a file: the page that the user has named, the page whose zone the file is, or else her only page.
    pub fn choose_page_for_file(&mut self, named: Option<String>, text: &[u8]) -> Result<String> {
        if let Some(named) = named {
            return Ok(named);
        }

        let declared =
            DeclaredOrigin::find(text).and_then(|origin| self.find_page_at(origin.name()));
        let page = match declared.filter(|page| !djdns_demo::is_root(&page.id)) {
            Some(page) => page.selector,
            None => self.resolve_only_page(None)?,
        };
        let name = self.page_name(&page)?;
        self.show_note(format!("the file is for {}", display_domain(&name)));
        Ok(page)
    }

    /// Refuses a file that says it is the zone of another page.
    pub(super) fn check_file_is_for_page(
        &mut self,
        file: &Path,
        text: &[u8],
        page: &Name,
    ) -> Result<()> {
        let other = match DeclaredOrigin::find(text).filter(|origin| origin.name() != page) {
            Some(DeclaredOrigin::Soa(name)) => name,
            Some(DeclaredOrigin::Directive(name))
                if name.is_at_or_below(page) && self.find_page_at(&name).is_some() =>
            {
                name
            }
            _ => return Ok(()),
        };

        Err(ClientError::refused(
            message!(
                "{} is the zone of {}, and not of {}",
                file.display(),
                display_domain(&other),
                display_domain(page)
            )
            .cause("Nothing was changed")
            .step("Name that page instead, or correct the file's SOA record and $ORIGIN")
            .joined(". "),
        ))
    }

    /// The page that has exactly this name.
    fn find_page_at(&mut self, name: &Name) -> Option<PageToChange> {
        self.call(calls::plan::LocateName { name: name.clone() })
            .ok()
            .filter(|page| page.name == *name)
    }
}
