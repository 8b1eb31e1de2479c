//! Prints the result of trusting a page.

use djdns_api::text::{display_domain, shell_word::shell_quote};
use djdns_base::util::message::{message, step};
use djdns_client::{Result, TrustedPage};

use crate::{context::CommandContext, output};

/// Prints where the names come from now, and how to go back.
///
/// # Errors
/// When standard output cannot be written.
pub(crate) fn print_trusted_page(context: &CommandContext, trusted: &TrustedPage) -> Result<()> {
    let name = &trusted.name;
    let page = trusted.page;
    output::print(&match trusted.is_here() {
        true if !context.details => {
            format!("this machine now has the names of {}\n", display_domain(name))
        }
        false if !context.details => {
            format!(
                "{} has not arrived yet. Its names will resolve when it arrives\n",
                display_domain(name)
            )
        }
        true => format!("{name} and all names below it now come from the page {page}\n"),
        false => format!(
            "the page {name} has not arrived yet. Its names will resolve when it arrives\n\
             this machine now trusts {page}\n\
             "
        ),
    })?;
    if let Some(before) = &trusted.replaced {
        let way_back = match trusted.replaced_is_above {
            true => format!("djdns page forget {} --untrust", shell_quote(name)),
            false => format!("djdns page join {} {before} --replace", shell_quote(name)),
        };
        context.show_note(
            message!("until now these names came from the page {before}")
                .step(step!("To go back: "["{way_back}"])),
        );
    }
    Ok(())
}
