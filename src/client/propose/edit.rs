//! Submits any edit of one name: as a proposal of a participant, or else as a petition.

use super::{entry::Sets, proposer::Proposer};
use crate::{
    api::excerpt::{ExcerptOf, Subject},
    client::{Client, ClientError, ProposeOptions, Result, participant, signing},
    control::calls,
    id::Id,
    page::name::{Name, Owner},
};

/// The result of submitting an edit.
pub(crate) enum Submitted {
    Proposal(Id),
    Petition(Id),
}

impl Client {
    /// The name of a page, in a time that does not grow with the page.
    pub(crate) fn page_name(&mut self, page: &str) -> Result<Name> {
        let report = self.call(calls::excerpt(ExcerptOf::only(page, Subject::Overview)))?.page;
        report
            .and_then(|report| Name::parse(&report.summary.name).ok())
            .ok_or(ClientError::UnexpectedResponse)
    }

    /// Proposes an edit of the records at `owner`, or requests it if the key is no participant. `edit` may run several times.
    pub(crate) fn propose_or_request(
        &mut self,
        page: &str,
        owner: &Owner,
        options: &ProposeOptions,
        edit: &dyn Fn(&mut Sets) -> Result<()>,
    ) -> Result<Submitted> {
        let key = participant::signer(self, page, options.key.as_deref())?;
        if !signing::drafted(self, page, &key.public(), Vec::new(), 0)?.takes_part {
            let message = options.reason.as_deref().unwrap_or_default();
            return Ok(Submitted::Petition(
                self.request_edit(page, owner.clone(), key, message, edit)?.id,
            ));
        }
        let proposer = Proposer::of(self, page, key, options.approval())?;
        let proposal = proposer.change_entry(self, owner.clone(), edit)?;
        Ok(Submitted::Proposal(proposal.id))
    }
}
