//! Tells voters what a link to a subpage grants, and how they can take it back (U1).

use crate::{
    control::{
        names::DIFF_NOTE,
        shell_word::{typed, typed_page},
    },
    governance::Governance,
    page::{entry::RecordSets, name::Owner},
};

/// Lines for the diff of a change that gives an entry these records. Empty unless the change creates a link.
pub(super) fn notes(page: &Governance, owner: &Owner, after: &RecordSets) -> Vec<String> {
    let is_new_link = after.page_link().is_some() && page.ratified(owner).0.page_link().is_none();
    let Some(name) = owner.at(page.page().name()).ok().filter(|_| is_new_link) else {
        return Vec::new();
    };
    let percent = f64::from(page.page().parameters().track2_bp) / 100.0;
    let (name, page, label) = (typed_page(name), typed_page(page.page().name()), typed(owner));
    vec![
        format!(
            "{DIFF_NOTE}this grants {name} and all names below it to the owner of that subpage"
        ),
        format!("{DIFF_NOTE}the owner then changes these names without a vote of {page}"),
        format!(
            "{DIFF_NOTE}to take them back, with {percent} % of the votes: `djdns propose {page} unlink {label}`"
        ),
    ]
}
