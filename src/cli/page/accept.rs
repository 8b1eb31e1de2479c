//! `djdns page accept`: a new participant's consent (G4).

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{draft::PageSelector, text::shell_word::shell_quote};
use djdns_base::{key::Signature, util::pasted};
use djdns_client::{Acceptance, Result};
use djdns_governance::operation;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, args::SignerArgs, context::CommandContext, output};

/// Agree to become a member of a page.
///
/// Prints a code, and the line with which a member proposes you. The code is valid for this page and this key
/// only, and it is not secret. Once you are admitted and this machine has the page, it seals changes for you.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page accept ff.ct --as frank")]
#[command(add = prints::<AcceptJson>())]
pub(crate) struct AcceptCommand {
    /// The page: its whole id, or its name if the page is on this machine
    #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
    page: PageSelector,
    #[command(flatten)]
    author: SignerArgs,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct AcceptJson {
    page_id: String,
    key: String,
    acceptance: String,
}

impl AcceptCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let Acceptance { page, name, key: author, code } =
            context.accept_page(&self.page, self.author.key.as_deref())?;
        let called = name.map_or(self.page, |name| name.to_string());
        if context.json {
            let page_id = page.to_string();
            let key = author.to_string();
            return output::print_json(&AcceptJson { page_id, key, acceptance: code });
        }
        output::print(&format!("{code}\n"))?;
        context.show_note(format!("a participant of {called} proposes you with this line:"));
        let page = shell_quote(&called);
        context.suggest_command(&format!(
            "djdns propose {page} participant add {author} --acceptance {code}"
        ));
        Ok(())
    }
}

/// Reads an acceptance code. The node checks its key and page when it is used.
///
/// # Errors
/// If the text is not an acceptance code.
pub(crate) fn parse_acceptance_code(code: &str) -> Result<Signature, String> {
    operation::read_acceptance(&pasted::code(code)).ok_or_else(|| {
        format!("`{code}` is not an acceptance code: expected accept:… from `djdns page accept`")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_codes_are_read() {
        let signature = Signature(std::array::from_fn(|n| n as u8));
        let code = operation::write_acceptance(&signature);
        for text in crate::pasted_forms::list_forms(&code) {
            assert_eq!(parse_acceptance_code(&text).map(|read| read.0), Ok(signature.0), "{text}");
        }
        for wrong in ["", "accept:", &code[7..], &code[..code.len() - 2], &format!("{code}AA")] {
            assert!(parse_acceptance_code(wrong).is_err(), "{wrong}");
        }
    }
}
