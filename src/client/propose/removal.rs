//! Removes a name together with the names below it.

use super::{
    apply::{self, DRAFT_OWNERS, ProposedBatch},
    diff::{Difference, Differing},
    entry,
};
use crate::{
    api::excerpt::{ExcerptOf, Subject},
    client::{Client, ClientError, ProposeOptions, Result, participant, signing},
    control::calls,
    page::name::Owner,
};

/// Names in one response (choice: few names have more below them).
const NAMES_ASKED: usize = 200;

impl Client {
    /// The names below a name, in canonical order. The page itself has none.
    pub(crate) fn names_below(&mut self, page: &str, name: &Owner) -> Result<Vec<Owner>> {
        let mut below: Vec<Owner> = Vec::new();
        let is_below = |other: &Owner| {
            std::iter::successors(other.parent(), Owner::parent).any(|above| above == *name)
        };
        let mut has_more = !name.is_apex();
        while has_more {
            // In canonical order, a name is followed by the names below it.
            let (after, known) = (Some(below.last().unwrap_or(name).clone()), below.len());
            let of =
                ExcerptOf { after, names: NAMES_ASKED, ..ExcerptOf::only(page, Subject::Overview) };
            let rows = self.call(calls::excerpt(of))?.names;
            below.extend(rows.into_iter().map(|row| row.owner).take_while(is_below));
            has_more = below.len() == known + NAMES_ASKED;
        }
        Ok(below)
    }

    /// Proposes one batch that deletes a name and all names below it.
    pub(crate) fn remove_with_below(
        &mut self,
        page: &str,
        name: &Owner,
        options: &ProposeOptions,
    ) -> Result<ProposedBatch> {
        if name.is_apex() {
            return Err(ClientError::invalid(
                "this would delete every name of the page. Give one of its names instead",
            ));
        }
        let key = participant::signer(self, page, options.key.as_deref())?;
        let mut names = self.names_below(page, name)?;
        names.push(name.clone());
        names.sort_unstable();
        let mut entries = Vec::new();
        for part in names.chunks(DRAFT_OWNERS) {
            let draft = signing::draft(self, page, &key.public(), part.to_vec(), 0)?;
            for (owner, (_, before)) in part.iter().zip(draft.entries) {
                if !before.is_empty() || names.len() == 1 {
                    let mut after = before.clone();
                    entry::delete(&mut after, None)?;
                    entries.push(Differing { owner: owner.clone(), before, after });
                }
            }
        }
        let (origin, difference) =
            (self.page_name(page)?, Difference { entries, ..Difference::default() });
        apply::offer(self, page, &origin, difference, Some(&key), options)
    }
}
