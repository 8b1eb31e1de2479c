//! The sentences of [`ProposalError`].

use std::fmt::{self, Display, Formatter};

use crate::{error::proposal::ProposalError, text::shell_word::shell_quote};

impl Display for ProposalError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use ProposalError::*;
        match self {
            NoOperation { page, prefix } => write!(
                f,
                "no operation of {page} starts with `{prefix}`: `djdns proposals {} --all` shows all",
                shell_quote(page)
            ),
            NotInHistory { page, prefix } => write!(
                f,
                "no operation or batch of {page} starts with `{prefix}`: `djdns page history {}` shows all",
                shell_quote(page)
            ),
            InNoPage { prefix } => write!(
                f,
                "no proposal in your pages starts with `{prefix}`\n\
                 It may not have arrived yet, or be older than the history on this machine. `djdns page history PAGE` shows that history"
            ),
            NoBatch { page, prefix } => write!(
                f,
                "`{prefix}` is an operation, not a batch. `djdns proposals {}` lists the batches",
                shell_quote(page)
            ),
            NotInEffect { page, operation, change } => write!(
                f,
                "{0} ({change}) has not taken effect, so there is nothing to undo\n\
                 To withdraw it, its author runs `djdns vote {1} {0} --withdraw`. Other participants can vote with \
                 --reject",
                operation.short(),
                shell_quote(page)
            ),
            RecordsNotStored { page, owner, operation } => write!(
                f,
                "the records of `{owner}` before {} are not stored on this machine\n\
                 The page was copied from a peer without its earlier history\n\
                 Set the records with `djdns set {} TYPE DATA --page {}`",
                operation.short(),
                shell_quote(owner),
                shell_quote(page)
            ),
            NoPetition { prefix } => write!(
                f,
                "no request here starts with `{prefix}`. `djdns requests PAGE --all` lists a page's requests"
            ),
            PetitionOutdated { page, owner, petition } => write!(
                f,
                "`{owner}` may have changed since the request was made, so nothing was proposed\n\
                 The request does not say which records it changes, and could remove newer records\n\
                 Propose the change yourself, or ask for a new request. Then run `djdns requests {} {} --refuse --reason TEXT`",
                page.short(),
                petition.short()
            ),
            OtherName { page, name, its_name } => write!(
                f,
                "the page {} is {its_name}, not {name}\nCheck the page's name and id",
                page.short()
            ),
            NoPeersForRequest { page } => write!(
                f,
                "the page {} is not on this machine, and only a daemon with peers can fetch it\n\
                 Start one with `djdns serve`",
                page.short()
            ),
            NotArrived { name, progress } => write!(
                f,
                "the page {name} has not arrived: {progress}\n\
                 Nothing was requested. Run this command again later, or `djdns connect` to one of the page's nodes first"
            ),
            NoBucket { page, owner } => write!(
                f,
                "the light copy of {page} does not have the present records of `{owner}`, and no peer has sent them\n\
                 Nothing was requested. `djdns peers` shows whether a peer has the page"
            ),
            ManyLightPetitions { max } => write!(
                f,
                "{max} requests from light copies are waiting for a decision\n\
                 Wait until some are decided, or fetch the whole page with `djdns page follow PAGE --whole`"
            ),
            NotHosted { page } => write!(
                f,
                "this node only seals the page, and keeps no requests for it\n\
                 Its operator can change that: `djdns page follow {} --announce`",
                page.short()
            ),
            PageRenewed { page, successor } => write!(
                f,
                "the participants renewed {page}, as the page {}\n\
                 Ask a participant for a new invitation (`djdns page invite {}`), and run `djdns join` with it",
                successor.short(),
                shell_quote(page)
            ),
        }
    }
}
