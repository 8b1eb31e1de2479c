//! Responds to requests about changes of people, and about a participant's own proposals.

mod more_votes;
pub(super) mod own_proposals;
mod redo;
mod reported;

use super::{Api, newcomers};
use crate::{
    api::{
        people::{PeopleAnswer, PeopleRequest},
        request::Failure,
    },
    key::{PublicKey, RawKey},
};

pub(super) fn handle(api: Api<'_>, request: PeopleRequest) -> Result<PeopleAnswer, Failure> {
    let key = |key: RawKey| PublicKey::admit(key).map_err(Failure::refused);
    Ok(match request {
        PeopleRequest::Setbacks { authors } => {
            let authors = authors.into_iter().map(key).collect::<Result<Vec<_>, _>>()?;
            PeopleAnswer::Setbacks(own_proposals::list_setbacks(api, &authors)?)
        }
        PeopleRequest::RosterParent { page, author, change, is_independent } => {
            let page = api.node.select(&page.to_string())?;
            PeopleAnswer::RosterParent(page.choose_roster_parent(
                &key(author)?,
                &change,
                is_independent,
            ))
        }
        PeopleRequest::Changes { page, id } => PeopleAnswer::Changes(redo::list_changes_to_redo(
            api.node,
            &api.node.select(&page.to_string())?,
            id,
        )?),
        PeopleRequest::NewcomerName { page, id } => {
            PeopleAnswer::NewcomerName(newcomers::find_name_in_log(api.node, &page, &id))
        }
    })
}
