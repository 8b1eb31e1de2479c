//! The calls about the successors of pages.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        successors::{
            RecordDifference, Succession, SuccessorAnswer, SuccessorDetailLevel, SuccessorRequest,
            TruncatedList,
        },
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
    time::Timestamp,
};

declare_calls! {
    internal;
    show(page: &str, keys: Vec<PublicKey>, detail: SuccessorDetailLevel) -> Succession
        = InternalRequest::Successors(SuccessorRequest::Show { page: page.into(), keys, detail }),
        InternalAnswer::Successors(SuccessorAnswer::Successions(mut all)) => all.pop()?;
    list(keys: Vec<PublicKey>, detail: SuccessorDetailLevel) -> Vec<Succession>
        = InternalRequest::Successors(SuccessorRequest::List { keys, detail }),
        InternalAnswer::Successors(SuccessorAnswer::Successions(all)) => all;
    unlisted() -> Vec<Id>
        = InternalRequest::Successors(SuccessorRequest::Unlisted),
        InternalAnswer::Successors(SuccessorAnswer::Unlisted(pages)) => pages;
    reader_news(keys: Vec<PublicKey>) -> Vec<crate::api::reader_news::SuccessorNews>
        = InternalRequest::Successors(SuccessorRequest::ReaderNews { keys }),
        InternalAnswer::Successors(SuccessorAnswer::ReaderNews(all)) => all;
    able_members(page: Id) -> Vec<PublicKey>
        = InternalRequest::Successors(SuccessorRequest::AbleMembers { page }),
        InternalAnswer::Successors(SuccessorAnswer::AbleMembers(members)) => members;
    /// Replies whether the successor is stored now.
    fetch(page: Id, successor: Id) -> bool
        = InternalRequest::Successors(SuccessorRequest::Fetch { page, successor }),
        InternalAnswer::Successors(SuccessorAnswer::Fetched(is_stored)) => is_stored;
    switch(page: Id, successor: Option<Id>) -> ()
        = InternalRequest::Successors(SuccessorRequest::Switch { page, successor }),
        InternalAnswer::Successors(SuccessorAnswer::Done) => ();
    decline(page: Id, successor: Id) -> ()
        = InternalRequest::Successors(SuccessorRequest::Decline { page, successor }),
        InternalAnswer::Successors(SuccessorAnswer::Done) => ();
    missed_changes(page: Id) -> TruncatedList<RecordDifference>
        = InternalRequest::Successors(SuccessorRequest::MissedChanges { page }),
        InternalAnswer::Successors(SuccessorAnswer::MissedChanges(changes)) => changes;
    dismiss_changes(page: Id) -> ()
        = InternalRequest::Successors(SuccessorRequest::DismissChanges { page }),
        InternalAnswer::Successors(SuccessorAnswer::Done) => ();
    last_heard(page: Id, members: Vec<PublicKey>) -> Vec<Option<Timestamp>>
        = InternalRequest::Successors(SuccessorRequest::LastHeard { page, members }),
        InternalAnswer::Successors(SuccessorAnswer::LastHeard(times)) => times;
    /// Replies whether the next seal of a page is so late that the page may be renewed.
    is_seal_overdue(page: Id) -> bool
        = InternalRequest::Successors(SuccessorRequest::IsSealOverdue { page }),
        InternalAnswer::Successors(SuccessorAnswer::IsSealOverdue(is_overdue)) => is_overdue;
    is_locked_by_silence(page: Id) -> bool
        = InternalRequest::Successors(SuccessorRequest::IsLockedBySilence { page }),
        InternalAnswer::Successors(SuccessorAnswer::IsLockedBySilence(is_locked)) => is_locked;
    /// Replies `None` until the daemon has listened for the page's nodes.
    inactive_members(page: Id) -> Option<Vec<PublicKey>>
        = InternalRequest::Successors(SuccessorRequest::InactiveMembers { page }),
        InternalAnswer::Successors(SuccessorAnswer::InactiveMembers(members)) => members;
    equal(page: Id, renewal: Id) -> Option<Id>
        = InternalRequest::Successors(SuccessorRequest::Equal { page, renewal }),
        InternalAnswer::Successors(SuccessorAnswer::Equal(successor)) => successor;
}
