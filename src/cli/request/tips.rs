//! Names the right form when `djdns request` gets an unknown word in the place of its action.

use std::ffi::OsString;

use clap::{
    Command, CommandFactory,
    builder::StyledStr,
    error::{ContextKind, ContextValue, ErrorKind},
};

use crate::cli::Cli;

const APPROVE_TIP: &str = "to approve a request: `djdns requests PAGE ID --approve`";
const SET_TIP: &str = "to request a record: `djdns request PAGE set NAME TYPE DATA`";

/// Adds the tip to an error of the command line, if the error is about the action of `djdns request`.
pub(in crate::cli) fn add_tip(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    if !matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument) {
        return error;
    }
    let Some(tip) = find_tip(arguments) else { return error };

    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![StyledStr::from(tip)]));
    error
}

fn find_tip(arguments: &[OsString]) -> Option<&'static str> {
    let program = Cli::command();
    let actions = program.find_subcommand("request")?.clone();
    let accept_any_action = |request: Command| request.allow_external_subcommands(true);
    let lenient = program.mut_subcommand("request", accept_any_action);

    let matches = lenient.try_get_matches_from(arguments).ok()?;
    let request = matches.subcommand_matches("request")?;
    let action = request.subcommand_name()?;
    if actions.find_subcommand(action).is_some() {
        return None;
    }

    // In `request approve ID`, the word stands in the place of the page.
    let page = request.get_raw("page")?.next()?.to_str()?;
    let is_approval = [page, action].iter().any(|word| matches!(*word, "approve" | "accept"));
    Some(if is_approval { APPROVE_TIP } else { SET_TIP })
}
