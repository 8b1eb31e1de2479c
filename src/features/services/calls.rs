//! The calls about shared services.

use super::{
    api::{ServiceRequest, ShareReport},
    share::Share,
    visit::Visit,
};
use crate::{
    api::request::{Answer, Request},
    control::calls::declare_calls,
    key::PublicKey,
    page::name::Name,
};

declare_calls! {
    within Request::Service, Answer::Services;
    prepare(share: Share) -> ShareReport = ServiceRequest::Prepare(share), mut shares => shares.pop()?;
    share(share: Share, proposer: Option<PublicKey>, visit: Option<Visit>) -> ShareReport
        = ServiceRequest::Share { share, proposer, visit }, mut shares => shares.pop()?;
    unshare(name: Name) -> ShareReport = ServiceRequest::Unshare { name }, mut shares => shares.pop()?;
    list() -> Vec<ShareReport> = ServiceRequest::List, shares => shares;
    try_shares(name: Option<Name>) -> Vec<ShareReport> = ServiceRequest::Try { name }, shares => shares;
    pipe(name: Name) -> () = ServiceRequest::Pipe { name }, _ => ();
}
