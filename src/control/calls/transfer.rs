//! The calls about the ways on which pages leave a machine.

use crate::{
    api::{
        increment::IncrementReport,
        internal::{InternalAnswer, InternalRequest},
        problem::PeerProblem,
        transfer::{PageTransferAnswer, PageTransferRequest},
    },
    control::calls::declare_calls,
    id::Id,
    page::{entry::Rdata, name::Name},
};

declare_calls! {
    internal;
    cut_off() -> Option<PeerProblem>
        = InternalRequest::Transfer(PageTransferRequest::CutOff), InternalAnswer::Transfer(PageTransferAnswer::CutOff(problem)) => problem;
    host_addresses() -> Option<Vec<String>>
        = InternalRequest::Transfer(PageTransferRequest::HostAddresses),
          InternalAnswer::Transfer(PageTransferAnswer::HostAddresses(addresses)) => addresses;
    is_unsent(page: Id) -> bool
        = InternalRequest::Transfer(PageTransferRequest::IsUnsent(page)), InternalAnswer::Transfer(PageTransferAnswer::IsUnsent(is_unsent)) => is_unsent;
    branch(page: Id) -> (Vec<(Id, bool)>, Vec<Rdata>)
        = InternalRequest::Transfer(PageTransferRequest::Branch(page)), InternalAnswer::Transfer(PageTransferAnswer::Branch(links, signed)) => (links, signed);
    unproved_subpages(parent: Id, as_snapshots: bool) -> Vec<Name>
        = InternalRequest::Transfer(PageTransferRequest::UnprovedSubpages { parent, as_snapshots }),
          InternalAnswer::Transfer(PageTransferAnswer::UnprovedSubpages(names)) => names;
    follows_link(page: Id) -> bool
        = InternalRequest::Transfer(PageTransferRequest::FollowsLink(page)), InternalAnswer::Transfer(PageTransferAnswer::FollowsLink(follows)) => follows;
    note_in_tree(page: Id) -> ()
        = InternalRequest::Transfer(PageTransferRequest::NoteInTree(page)), InternalAnswer::Transfer(PageTransferAnswer::Added) => ();
    add_attestations(page: Id, signed: Vec<Rdata>) -> ()
        = InternalRequest::Transfer(PageTransferRequest::AddAttestations(page, signed)), InternalAnswer::Transfer(PageTransferAnswer::Added) => ();
    export_increment(page: &str, since: u64) -> (Rdata, IncrementReport)
        = InternalRequest::Transfer(PageTransferRequest::ExportIncrement(page.to_owned(), since)),
          InternalAnswer::Transfer(PageTransferAnswer::Exported(file, report)) => (file, *report);
    import_increment(file: &[u8]) -> IncrementReport
        = InternalRequest::Transfer(PageTransferRequest::ImportIncrement(Rdata(file.into()))),
          InternalAnswer::Transfer(PageTransferAnswer::Imported(report)) => *report;
}
