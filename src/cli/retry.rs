//! `djdns retry`: proposes a failed proposal again. Also such proposals in the JSON of other commands.

use crate::{
    json::{contract::prints, proposals::ProposalJson},
    members::MemberProposalsJson,
    propose::batch::ProposedBatchJson,
};
use clap::Args;
use djdns_api::people::{ProposalSetback, ProposalWithSetback};
use djdns_base::util::{
    message::{message, step},
    plural::to_strings,
};
use djdns_client::{ClientError, Result, propose::retry::RetryOutcome, signing::KeyNames};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    args,
    context::CommandContext,
    output::TerminalStyle,
    proposals::cards::TerminalCardRenderer,
    propose::{self, batch},
};

/// Propose again what was dropped, rejected or has expired.
///
/// `djdns status` and `djdns inbox` list your failed proposals, each with the reason. The new proposal does what you
/// meant, with the club's present members, names and albums. It follows a name that has been renamed. A change that replaced
/// records replaces them again. Removing newer records needs consent. An addition or a deletion keeps the records that other
/// members have added. The proposal has your vote, and the other members vote again. A batch is proposed again as a whole,
/// without the changes that are in effect.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns retry\n  djdns retry 4c5d6e7f")]
#[command(add = prints::<ProposalJson>().or::<ProposedBatchJson>("for a batch").or::<MemberProposalsJson>("for several people"))]
pub(crate) struct RetryCommand {
    /// The proposal: the first six or more digits of its id [default: your only failed proposal]
    #[arg(value_name = "ID", value_parser = args::parse_id_prefix)]
    id: Option<String>,
    /// Only the proposals of this key [default: all of your keys]
    #[arg(long = "as", value_name = "KEY")]
    author: Option<String>,
    /// Replace the newer records of other members without asking
    #[arg(long)]
    yes: bool,
}

impl RetryCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let mut failed = context.list_setbacks(self.author.as_deref())?;
        let id = self.id.as_ref().map(|id| context.resolve_request_id(id));
        failed.retain(|own| own.can_retry() && id.as_ref().is_none_or(|id| own.has_id_prefix(id)));
        let own = match (&failed[..], &self.id) {
            ([own], _) => own,
            ([], None) => return Err(ClientError::not_found("you have no failed proposal")),
            ([], Some(id)) => {
                return Err(ClientError::not_found(
                    message!("you have no failed proposal {id}")
                        .step(step!(["djdns inbox"] " lists your failed proposals")),
                ));
            }
            _ => {
                let known = KeyNames::load(context);
                let cards = TerminalCardRenderer::new(&known, TerminalStyle::plain());
                let list: String = failed.iter().map(|own| cards.render_setback(own)).collect();
                return Err(ClientError::invalid(
                    message!("several of your proposals have failed").cause(list.trim_end()),
                ));
            }
        };
        if !own.is_retry_useful() {
            context.warn(
                message!(
                    "{} is still open, so its rejections count, and no member is asked again",
                    own.change.id.short()
                )
                .cause("A member who has rejected it can change her vote"),
            );
        }
        match context.retry_proposal(own, self.author.as_deref(), self.yes)? {
            RetryOutcome::Operation(operation) => {
                propose::print_proposal(context, &own.page.short(), &operation)
            }
            RetryOutcome::Members(proposed) => {
                super::members::print_proposed_members(context, &own.page.short(), &proposed)
            }
            RetryOutcome::Batch(proposed) => batch::show(context, &proposed, false),
        }
    }
}

/// A report in JSON, with the user's setbacks as a further field.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "{T}", description = "")]
pub(crate) struct ReportWithSetbacks<T> {
    #[serde(flatten)]
    report: T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    setbacks: Vec<SetbackJson>,
}

impl<T> ReportWithSetbacks<T> {
    pub(crate) fn new(report: T, setbacks: &[ProposalWithSetback]) -> ReportWithSetbacks<T> {
        ReportWithSetbacks {
            report,
            setbacks: setbacks.iter().map(SetbackJson::from_proposal).collect(),
        }
    }
}

/// A setback in JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SetbackJson {
    page_id: String,
    id: String,
    reason: ProposalSetback,
    /// The id of the other proposal.
    cause: Option<String>,
    can_retry: bool,
    /// The first operations of a batch that have the setback.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    operations: Vec<String>,
}

impl SetbackJson {
    fn from_proposal(own: &ProposalWithSetback) -> SetbackJson {
        SetbackJson {
            page_id: own.page.to_string(),
            id: own.change.id.to_string(),
            reason: own.setback,
            cause: own.cause.as_ref().map(|cause| cause.id.to_string()),
            can_retry: own.can_retry(),
            operations: to_strings(&own.parts.set_back),
        }
    }
}
