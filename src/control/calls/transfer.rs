//! The calls about the ways on which pages leave a machine.

use crate::{
    api::{
        increment::VisitReport,
        internal::{InternalAnswer, InternalRequest},
        problem::PeerProblem,
        transfer::{TransferAnswer, TransferRequest},
    },
    control::calls::declare_calls,
    id::Id,
    page::{entry::Rdata, name::Name},
};

declare_calls! {
    internal;
    cut_off() -> Option<PeerProblem>
        = InternalRequest::Transfer(TransferRequest::CutOff), InternalAnswer::Transfer(TransferAnswer::CutOff(problem)) => problem;
    host_addresses() -> Option<Vec<String>>
        = InternalRequest::Transfer(TransferRequest::HostAddresses),
          InternalAnswer::Transfer(TransferAnswer::HostAddresses(addresses)) => addresses;
    is_unsent(page: Id) -> bool
        = InternalRequest::Transfer(TransferRequest::IsUnsent(page)), InternalAnswer::Transfer(TransferAnswer::IsUnsent(is_unsent)) => is_unsent;
    branch(page: Id) -> (Vec<(Id, bool)>, Vec<Rdata>)
        = InternalRequest::Transfer(TransferRequest::Branch(page)), InternalAnswer::Transfer(TransferAnswer::Branch(links, signed)) => (links, signed);
    unproved_subpages(parent: Id, as_snapshots: bool) -> Vec<Name>
        = InternalRequest::Transfer(TransferRequest::UnprovedSubpages { parent, as_snapshots }),
          InternalAnswer::Transfer(TransferAnswer::UnprovedSubpages(names)) => names;
    follows_link(page: Id) -> bool
        = InternalRequest::Transfer(TransferRequest::FollowsLink(page)), InternalAnswer::Transfer(TransferAnswer::FollowsLink(follows)) => follows;
    note_in_tree(page: Id) -> ()
        = InternalRequest::Transfer(TransferRequest::NoteInTree(page)), InternalAnswer::Transfer(TransferAnswer::Added) => ();
    add_attestations(page: Id, signed: Vec<Rdata>) -> ()
        = InternalRequest::Transfer(TransferRequest::AddAttestations(page, signed)), InternalAnswer::Transfer(TransferAnswer::Added) => ();
    export_increment(page: &str, since: u64) -> (Rdata, VisitReport)
        = InternalRequest::Transfer(TransferRequest::ExportIncrement(page.to_owned(), since)),
          InternalAnswer::Transfer(TransferAnswer::Exported(file, report)) => (file, *report);
    import_increment(file: &[u8]) -> VisitReport
        = InternalRequest::Transfer(TransferRequest::ImportIncrement(Rdata(file.into()))),
          InternalAnswer::Transfer(TransferAnswer::Imported(report)) => *report;
}
