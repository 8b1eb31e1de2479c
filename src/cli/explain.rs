//! `djdns explain`: why a name is answered as it is, and what is still missing.

use clap::Args;

use super::{
    args,
    context::Context,
    output::{self, Paint, clean},
    proposals, resolve,
};
use crate::{
    client::{
        AnswerStatus, ClientError, ResponseCode, Result, review::Reviews, signing::Acquaintances,
    },
    control::plain_text::list_item,
    control::{report::Explanation, shell_word::typed},
    page::name::Name,
};

/// Explain why a name is answered as it is.
///
/// Shows whether the answer is final, who voted for it, how many votes are missing, and which page the
/// name comes from. An answer that is not final yet has enough votes, but another change of the same
/// name can still replace it. Contested means that several such changes compete.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns explain brickwindows.ff.ct")]
pub struct Explain {
    /// The domain name
    #[arg(value_parser = args::name)]
    name: Name,
}

impl Explain {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let explained = context.explain(&self.name)?;
        let explanation = &explained.report;
        if !context.json
            && let Some(web) = context.trace(&self.name).web
        {
            context.note(web.lines(&self.name.to_host()));
        }
        match context.json {
            true => output::print_json(explanation)?,
            false => Explain::show(context, explained.status, explanation)?,
        }
        let name = &explanation.name;
        if let (Some(page), Some(owner), Some(ResponseCode::NxDomain)) =
            (&explanation.page, &explanation.owner, &explained.code)
            && !context.json
        {
            context.note(format!(
                "to request this name from the participants of {0}: `djdns request {0} set {1} A ADDRESS`",
                page.name,
                typed(owner)
            ));
        }
        let rcode = &explanation.rcode;
        match explained.code {
            Some(ResponseCode::NoError) | None => Ok(()),
            Some(ResponseCode::NxDomain) => {
                Err(ClientError::not_found(format!("{name} does not exist (NXDOMAIN)")))
            }
            Some(_) => Err(ClientError::refused(format!("{name} cannot be resolved ({rcode})"))),
        }
    }

    fn show(context: &mut Context, status: AnswerStatus, explanation: &Explanation) -> Result<()> {
        let (paint, status) = match status {
            AnswerStatus::Final => (Paint::Good, "final"),
            AnswerStatus::NotFinal => (Paint::Notice, "not final yet"),
            AnswerStatus::Contested => (Paint::Notice, "contested"),
            AnswerStatus::NotFound => (Paint::Dim, "not found"),
            AnswerStatus::OutsidePages => (Paint::Dim, "outside the pages"),
            AnswerStatus::Unknown => (Paint::Dim, &*explanation.status),
        };
        let style = context.style;
        let status = style.paint(paint, status);
        let mut out = format!("{}: {status}\n", clean(&explanation.name));
        let known = Acquaintances::of(context);
        for sentence in &explanation.why {
            out += &list_item(&known.named(sentence));
        }
        if let Some(page) = &explanation.page {
            out += &resolve::proof_text(page, style);
        }
        if !explanation.operations.is_empty() {
            out += &proposals::render(&explanation.operations, &known, style, &Reviews::default());
        }
        context.print_paged(&out)
    }
}
