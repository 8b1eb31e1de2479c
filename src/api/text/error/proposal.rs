//! The messages of [`ProposalError`].

use djdns_base::util::message::{Message, message, step, to_message};

use crate::{
    error::proposal::ProposalError,
    text::{display_domain, shell_word::shell_quote, steps},
};

const NO_SUCH_PROPOSAL: &str = "no-such-proposal";

to_message!(ProposalError);

impl ProposalError {
    pub fn message(&self) -> Message {
        use ProposalError::*;
        match self {
            NoOperation { page, prefix } => {
                message!("no operation of {} starts with `{prefix}`", display_domain(page))
                    .step(step!(["djdns proposals {} --all", shell_quote(page)] " shows all"))
                    .joined(": ")
                    .with_code(NO_SUCH_PROPOSAL)
            }
            NotInHistory { page, prefix } => {
                message!("no operation or batch of {} starts with `{prefix}`", display_domain(page))
                    .step(step!(["djdns page history {}", shell_quote(page)] " shows all"))
                    .joined(": ")
                    .with_code(NO_SUCH_PROPOSAL)
            }
            InNoPage { prefix } => message!(
                "no proposal in your pages starts with `{prefix}`";
                "It may not have arrived yet, or be older than the history on this machine"
            )
            .step(step!(["djdns page history PAGE"] " shows that history"))
            .joined(". ")
            .with_code(NO_SUCH_PROPOSAL),
            NoBatch { page, prefix } => message!("`{prefix}` is an operation, not a batch")
                .step(step!(["djdns proposals {}", shell_quote(page)] " lists the batches"))
                .joined(". "),
            NotInEffect { page, operation, change } => {
                let operation = operation.short();
                message!("{operation} ({change}) has not taken effect, so there is nothing to undo")
                    .step(step!(
                        "To withdraw it, its author runs " ["djdns vote {} {operation} --withdraw", shell_quote(page)]
                        ". Other participants can vote with " {"--reject"}
                    ))
            }
            RecordsNotStored { page, owner, operation } => message!(
                "the records of `{owner}` before {} are not stored on this machine", operation.short();
                "The page was copied from a peer without its earlier history"
            )
            .step(step!(
                "Set the records with " ["djdns set {} TYPE DATA --page {}", shell_quote(owner), shell_quote(page)]
            )),
            NoPetition { prefix } => message!("no request here starts with `{prefix}`")
                .step(step!(["djdns requests PAGE --all"] " lists a page's requests"))
                .joined(". ")
                .with_code("no-such-request"),
            PetitionOutdated { page, owner, petition } => message!(
                "`{owner}` may have changed since the request was made, so nothing was proposed";
                "The request does not say which records it changes, and could remove newer records"
            )
            .step(step!(
                "Propose the change yourself, or ask for a new request. Then run "
                ["djdns requests {} {} --refuse --reason TEXT", page.short(), petition.short()]
            )),
            OtherName { page, name, its_name } => {
                message!("the page {} is {}, not {}", page.short(), display_domain(its_name), display_domain(name))
                    .step("Check the page's name and id")
            }
            NoPeersForRequest { page } => message!(
                "the page {} is not on this machine, and only a daemon with peers can fetch it",
                page.short()
            )
            .step(steps::start_daemon_with("Start one with "))
            .with_code("page-missing"),
            NotArrived { name, progress } => {
                message!("the page {} has not arrived: ", display_domain(name); "Nothing was requested")
                    .step(step!("Run this command again later, or " ["djdns connect"] " to one of the page's nodes first"))
                    .joined(". ")
                    .with_code("page-missing")
                    .because(progress.message())
            }
            NoBucket { page, owner } => message!(
                "the light copy of {} does not have the present records of `{owner}`, and no peer has sent them",
                display_domain(page);
                "Nothing was requested"
            )
            .step(step!(["djdns peers"] " shows whether a peer has the page"))
            .joined(". "),
            ManyLightPetitions { max } => message!("{max} requests from light copies are waiting for a decision")
                .step(step!(
                    "Wait until some are decided, or fetch the whole page with " ["djdns page follow PAGE --whole"]
                )),
            NotHosted { page } => message!("this node only seals the page, and keeps no requests for it")
                .step(step!("Its operator can change that: " ["djdns page follow {} --announce", page.short()])),
            PageRenewed { page, successor } => {
                message!("the participants renewed {}, as the page {}", display_domain(page), successor.short())
                    .step(step!(
                        "Ask a participant for a new invitation (" ["djdns page invite {}", shell_quote(page)]
                        "), and run " ["djdns join"] " with it"
                    ))
            }
        }
    }
}
