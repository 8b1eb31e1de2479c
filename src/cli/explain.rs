//! `djdns explain`: why a name is answered as it is, and what is still missing.

use clap::Args;

use super::{
    args,
    context::Context,
    json,
    output::{Paint, clean},
    proposals, resolve,
};
use crate::{
    api::lookup::{Explained, Reason},
    client::{
        AnswerStatus, ClientError, ResponseCode, Result, hooks::ClientHooks, review::Reviews,
        signing::Acquaintances,
    },
    hooks::Features,
    page::{name::Name, record::RecordType},
    text::{answer_source, plain_text::list_item, shell_word::typed},
};

/// Explain why a name is answered as it is.
///
/// Shows whether the answer is final, who voted for it, how many votes are missing, and which page the
/// name comes from. An answer that is not final yet has enough votes, but another change of the same
/// name can still replace it. Contested means that several such changes compete.
///
/// For a name outside the pages, it queries the address, and shows whether an upstream resolver, the
/// network's resolver, the cache, an override or the hosts file answers or blocks it, and whether DNS64
/// makes its IPv6 addresses.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns explain brickwindows.ff.ct")]
pub struct Explain {
    /// The domain name
    #[arg(value_parser = args::name)]
    name: Name,
}

impl Explain {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let name = &self.name;
        let mut explained = context.explained(name)?;
        // Only a query shows which upstream resolver answers.
        if explained.status == AnswerStatus::OutsidePages && explained.code.is_none() {
            let lookup = context.look_up(name, RecordType::A, false)?;
            explained.reasons.push(Reason::Extended(answer_source::query_result(&lookup)));
        }

        if context.json {
            json::explained(&explained)?;
        } else {
            if let Some(web) = context.web_of(name)? {
                context.note(web.lines(&name.to_host()));
            }
            Explain::show(context, &explained)?;
            if let Explained {
                page: Some(page),
                owner: Some(owner),
                code: Some(ResponseCode::NxDomain),
                ..
            } = &explained
            {
                context.note(format!(
                    "to request this name from the participants of {0}: `djdns request {0} set {1} A ADDRESS`",
                    page.name,
                    typed(owner)
                ));
            }
        }
        if let Some(obstacle) =
            Features::machine_obstacle(&context.data_dir()?, name, explained.page.is_some())
        {
            context.warn(obstacle);
        }

        match explained.code {
            Some(ResponseCode::NoError) | None => Ok(()),
            Some(ResponseCode::NxDomain) => {
                Err(ClientError::not_found(format!("{name} does not exist (NXDOMAIN)")))
            }
            Some(code) => Err(ClientError::refused(format!("{name} cannot be resolved ({code})"))),
        }
    }

    fn show(context: &mut Context, explanation: &Explained) -> Result<()> {
        // Such as `localhost`.
        let is_built_in =
            explanation.page.is_none() && explanation.code == Some(ResponseCode::NoError);
        let (paint, status) = match explanation.status {
            AnswerStatus::Final => (Paint::Good, "final"),
            AnswerStatus::NotFinal => (Paint::Notice, "not final yet"),
            AnswerStatus::Contested => (Paint::Notice, "contested"),
            AnswerStatus::NotFound if is_built_in => (Paint::Dim, "built in"),
            AnswerStatus::NotFound => (Paint::Dim, "not found"),
            AnswerStatus::OutsidePages => (Paint::Dim, "outside the pages"),
            AnswerStatus::Unknown => (Paint::Dim, "unknown"),
        };
        let style = context.style;
        let status = style.paint(paint, status);
        let mut out = format!("{}: {status}\n", clean(&explanation.name.to_string()));
        let known = Acquaintances::of(context);
        for sentence in explanation.sentences(known.people()) {
            out += &list_item(&sentence);
        }
        if let Some(page) = &explanation.page {
            out += &resolve::page_text(page, style, false);
        }
        if !explanation.operations.is_empty() {
            out += &proposals::render(&explanation.operations, &known, style, &Reviews::default());
        }
        context.print_paged(&out)
    }
}
