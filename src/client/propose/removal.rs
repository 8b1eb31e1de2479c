//! Removes a name together with the names below it.

use djdns_api::{
    control::calls,
    excerpt::{ExcerptQuery, ExcerptSubject},
};
use djdns_base::util::{message::message, sort::CompactSort};
use djdns_page::name::Owner;

use super::{
    batch::ProposedBatch,
    entry,
    plan::{EditPlan, NameEdit},
};
use crate::{Client, ClientError, ProposeOptions, Result};

/// Names in one response (choice: few names have more below them).
const NAMES_PER_REQUEST: usize = 200;

impl Client {
    /// The names below a name, in canonical order. The page itself has none.
    pub fn names_below(&mut self, page: &str, name: &Owner) -> Result<Vec<Owner>> {
        let mut below: Vec<Owner> = Vec::new();
        let mut has_more = !name.is_apex();
        while has_more {
            // In canonical order, a name is followed by the names below it.
            let after = Some(below.last().unwrap_or(name).clone());
            let known = below.len();
            let of = ExcerptQuery {
                after,
                names: NAMES_PER_REQUEST,
                ..ExcerptQuery::only(page, ExcerptSubject::Overview)
            };
            let rows = self.call(calls::ReadExcerpt { query: of })?.names;
            below.extend(
                rows.into_iter().map(|row| row.owner).take_while(|other| is_below(other, name)),
            );
            has_more = below.len() == known + NAMES_PER_REQUEST;
        }
        Ok(below)
    }

    /// Proposes one batch that deletes a name and all names below it.
    pub fn remove_name_recursively(
        &mut self,
        page: &str,
        name: &Owner,
        options: &ProposeOptions,
    ) -> Result<ProposedBatch> {
        if name.is_apex() {
            return Err(ClientError::invalid(
                message!("this would delete every name of the page")
                    .step("Give one of its names instead")
                    .joined(". "),
            ));
        }

        let plan = EditPlan::for_page(self, page, options)?;
        self.remove_name_by_plan(&plan, name)
    }

    /// [`Client::remove_name_recursively`] in the page of a plan.
    pub(crate) fn remove_name_by_plan(
        &mut self,
        plan: &EditPlan,
        name: &Owner,
    ) -> Result<ProposedBatch> {
        let mut names = served_or_open_names_below(self, plan, name)?;
        names.push(name.clone());
        names.sort_compact();

        let delete = |sets: &mut entry::EntryRecordSets| match sets.is_empty() {
            true => Ok(()),
            false => entry::delete_records(sets, None),
        };
        let edits: Vec<NameEdit<'_>> =
            names.into_iter().map(|owner| NameEdit::new(owner, delete)).collect();
        plan.change_names(self, &edits)
    }
}

/// The names below a name that are served, or have an open change of the plan's author. They are sorted.
pub(super) fn served_or_open_names_below(
    client: &mut Client,
    plan: &EditPlan,
    name: &Owner,
) -> Result<Vec<Owner>> {
    let mut names = client.names_below(&plan.page.selector, name)?;
    names.extend(
        plan.names_with_open_changes(client)?.into_iter().filter(|open| is_below(open, name)),
    );
    names.sort_compact();
    names.dedup();
    Ok(names)
}

pub(super) fn is_below(name: &Owner, top: &Owner) -> bool {
    std::iter::successors(name.parent(), Owner::parent).any(|above| above == *top)
}
