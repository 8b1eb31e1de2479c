//! What is known about a page whose log gives no state.

use djdns_api::{
    draft::PageSelector,
    page::PageDamage,
    report::{PageSummary, UNKNOWN_NAME},
};
use djdns_base::id::Id;
use djdns_page::name::Name;

/// A damaged page, and what is wrong with it.
#[derive(Clone)]
pub struct DamagedPage {
    pub page: Id,
    pub name: Option<Name>,
    pub(super) demonstration: bool,
    pub(super) is_repairable: bool,
    pub(super) what: PageDamage,
    /// The fault, its place, and what to do.
    pub sentence: String,
}

impl DamagedPage {
    /// The page's row in the list of pages.
    pub fn row(&self) -> PageSummary {
        PageSummary {
            demonstration: self.demonstration,
            damaged: Some(self.what.clone()),
            ..PageSummary::new(self.name.clone(), self.page)
        }
    }

    /// The fault, if the log may be replaced by a copy of the page from a peer or a bundle.
    pub(in crate::recovery) fn repairable_fault(&self) -> Option<String> {
        let PageDamage::Unreadable { fault } = &self.what else { return None };
        self.is_repairable.then(|| fault.clone())
    }

    /// The page's name, if it is known.
    pub fn title(&self) -> String {
        self.name.as_ref().map_or_else(|| UNKNOWN_NAME.to_owned(), ToString::to_string)
    }

    /// Whether `selector` names this page.
    pub fn is_meant(&self, selector: &PageSelector) -> bool {
        let name = Name::parse(selector).ok();
        may_be_id_prefix(selector) && self.page.has_hex_prefix(selector)
            || name.is_some() && self.name == name
    }
}

/// Whether the selector may be the start of a page id: six hexadecimal digits or more.
pub(crate) fn may_be_id_prefix(selector: &PageSelector) -> bool {
    selector.len() >= 6 && selector.bytes().all(|byte| byte.is_ascii_hexdigit())
}
