//! Serves released clients, by translating their requests and the answers.
//!
//! A connection that begins with [`InternalRequest::Hello`] has a client of version 0.5 or later. Its requests pass unchanged.
//! Every client gets only the variants that its version knows.

use std::sync::Arc;

use super::{answers, lookup, peers, proposals, review, status, versions};
use crate::{
    api::{
        decisions::ProposalRequest,
        internal::InternalRequest,
        request::{Answer, Failure, Request},
    },
    control::server::{Session, Takeover},
    daemon::handlers::session::NodeSession,
    node::{Node, Progress},
};

/// Starts a session that handles requests of the control socket in this process. It works without a daemon; while
/// [`serve`](super::serve::serve) runs for the node, it also reports on that daemon.
pub fn session(node: &Arc<Node>) -> Box<dyn Session> {
    with_released_requests(Box::new(NodeSession::in_process(node)))
}

/// Lets a session that responds with data serve released clients too.
pub(crate) fn with_released_requests(inner: Box<dyn Session>) -> Box<dyn Session> {
    Box::new(CompatSession { inner, version: None })
}

struct CompatSession {
    inner: Box<dyn Session>,
    /// The client's version, if it has sent one.
    version: Option<String>,
}

impl Session for CompatSession {
    fn set_user(&mut self, user: u32) {
        self.inner.set_user(user);
    }

    fn is_transferring(&self) -> bool {
        self.inner.is_transferring()
    }

    fn takeover(&mut self) -> Option<Takeover> {
        self.inner.takeover()
    }

    fn handle(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        if let Request::Internal(InternalRequest::Hello { version }) = &request {
            self.version = Some(version.clone());
        }

        let answer = match request {
            request if self.version.is_some() => self.inner.handle(request, progress)?,
            Request::AsData(request) => self.translate(*request, progress)?,
            request => answers::with_sentences(self.translate(request, progress)?)?,
        };
        Ok(versions::downgrade(answer, self.version.as_deref().unwrap_or(versions::WITHOUT_HELLO)))
    }
}

impl CompatSession {
    /// Handles a released request by the request that has replaced it.
    fn translate(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        let convert: fn(Answer) -> Answer = match &request {
            Request::Review(request) if !review::accepts_data(request) => review::with_sentences,
            Request::Problems
            | Request::PeerList
            | Request::Lookup { .. }
            | Request::Reasons { .. }
            | Request::Decisions(_) => std::convert::identity,
            _ => released_report,
        };

        self.inner.handle(successor(request), progress).map(convert)
    }
}

/// The request that has the data for a released request.
fn successor(request: Request) -> Request {
    use Request::*;
    match request {
        Status => Problems,
        Peers => PeerList,
        Resolve { name, rtype, offline } => Lookup { name, rtype, offline },
        Explain { name } => Reasons { name },
        Review(request) => Internal(InternalRequest::Review(review::request(request))),
        Proposals { page, all, after } => Decisions(ProposalRequest::List { page, all, after }),
        Proposal { page, prefix } => Decisions(ProposalRequest::Find { page, prefix }),
        Batch { page, prefix } => Decisions(ProposalRequest::Batch { page, prefix }),
        Inbox { key } => Decisions(ProposalRequest::Inbox { key }),
        Ask { petition } => Decisions(ProposalRequest::Ask { petition }),
        Refuse { refusal } => Decisions(ProposalRequest::Refuse { refusal }),
        Petition { prefix } => Decisions(ProposalRequest::Petition { prefix }),
        Petitions { page, all } => Decisions(ProposalRequest::Petitions { page, all }),
        OwnPetitions => Decisions(ProposalRequest::OwnPetitions),
        request => request,
    }
}

/// The released report in place of the data of a [`successor`].
fn released_report(answer: Answer) -> Answer {
    match answer {
        Answer::Problems(data) => Answer::Status(status::report(*data)),
        Answer::PeerList(data) => Answer::Peers(Box::new(peers::list(*data))),
        Answer::Lookup(data) => Answer::Resolved(lookup::resolution(*data)),
        Answer::Reasons(data) => Answer::Explained(lookup::explanation(*data)),
        Answer::Decisions(data) => proposals::answer(data),
        answer => answer,
    }
}
