//! Failures of linking a page.

use djdns_base::id::Id;
use djdns_page::name::Name;

use super::client::ClientError;
use crate::links::LinkDefect;

pub enum LinkError {
    /// The link can never work.
    Defective { name: Name, page: Id, defect: LinkDefect },
    /// A request has other changes besides the change of an existing link.
    ChangeNotAlone,
    /// A deletion of records would remove a link.
    RemovedByDeletion,
    /// The names that the link would hide are proposed in the subpage, and need votes there.
    NamesAwaitVotes { name: Name, proposals: Vec<Id> },
    /// The parent links another page for the name of a new page.
    Taken { name: Name, subpage: Id },
    /// No trusted page is directly above this name.
    NoParent { name: Name },
    /// A page above this name has not arrived.
    ParentUnavailable { name: Name },
}

impl From<LinkError> for ClientError {
    fn from(error: LinkError) -> ClientError {
        ClientError::refused(error)
    }
}
