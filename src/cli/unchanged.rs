//! Reports that the goal of `set`, `add` or `delete` holds already. That is a success, so that a script can run twice.

use djdns_client::Result;

use crate::{context::CommandContext, output};

pub(crate) const NOTHING_TO_SET: &str = "already has exactly these records";
pub(crate) const NOTHING_TO_DELETE: &str = "has no such records";

pub(crate) fn show_unchanged(context: &CommandContext, name: &str, fact: &str) -> Result<()> {
    context.show_note(format!("`{name}` {fact}. Nothing was changed"));
    if context.json { output::print_json(&()) } else { Ok(()) }
}
