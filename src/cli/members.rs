//! What the commands that admit or remove many people share: lists in files, and the result.

use std::path::Path;

use djdns_api::text::{display_domain, shell_word::quote_page_name, truncate_with_length};
use djdns_base::{
    key::Signature,
    util::{
        message::{Message, message, step},
        plural::{join_displayed, to_strings},
        text_file,
    },
};
use djdns_client::{
    ClientError, Id, KeyRef, Result, input::InputLimit, parse, parse::normalize_typed_name,
    propose::members::ProposedMembers,
};
use djdns_governance::operation::NewParticipant;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    context::CommandContext,
    input,
    output::{self, TerminalStyle, sanitize},
    page::accept,
    sentences,
};

/// The most bytes of a list of people (choice: thousands of lines).
const LIST_FILE_BYTES_MAX: u64 = 1 << 20;

/// The most characters of a line that an error shows (choice: more than a key with its code).
const LINE_CHARS_MAX: usize = 400;

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct MemberProposalsJson {
    page: String,
    batch: Option<String>,
    /// One operation for each person.
    operations: Vec<String>,
}

/// The names of the command line, followed by the lines of a file.
pub(crate) fn append_names_from_file(
    mut names: Vec<String>,
    file: Option<&Path>,
) -> Result<Vec<String>> {
    if let Some(file) = file {
        let lines = read_lines(file)?;
        let is_header = |text: &str| {
            ["name", "names", "member", "members", "key"].contains(&text.to_lowercase().as_str())
        };
        let has_header = lines.len() > 1 && is_header(&normalize_typed_name(&lines[0].1));
        names.extend(
            lines.iter().skip(has_header.into()).map(|(_, line)| normalize_typed_name(line)),
        );
    }
    Ok(names)
}

/// The lines of a file with their numbers, without empty lines and comments.
fn read_lines(file: &Path) -> Result<Vec<(usize, String)>> {
    let limit = InputLimit {
        bytes: LIST_FILE_BYTES_MAX,
        of: "a list of people",
        remedy: || step!("Write one person on each line"),
    };
    let bytes = input::read(file, limit)?;
    let text = text_file::read(&bytes).map_err(|error| {
        ClientError::refused(format!("the list of people cannot be read: {error}"))
    })?;

    let mut lines = Vec::new();
    for (index, line) in text.lines().map(str::trim).enumerate() {
        // A spreadsheet saves an empty row as its separators.
        let is_empty = line.trim_matches([',', ';', '"', ' ', '\t']).is_empty();
        if !is_empty && !line.starts_with('#') {
            lines.push((index + 1, truncate_with_length(sanitize(line), LINE_CHARS_MAX)));
        }
    }

    if lines.is_empty() {
        return Err(ClientError::invalid(
            message!("the list of people is empty").step("Write one person on each line"),
        ));
    }
    Ok(lines)
}

/// The people of a file that has `KEY[=POWER] CODE` on each line.
pub(crate) fn read_newcomers(
    context: &mut CommandContext,
    file: &Path,
) -> Result<Vec<NewParticipant>> {
    let mut people = Vec::new();

    for (number, line) in read_lines(file)? {
        let at_line = |cause: Message| {
            ClientError::invalid(message!("line {number} of the list is not valid").then(cause))
        };
        let (key, power, acceptance) =
            parse_newcomer(&line).map_err(|cause| at_line(Message::new(cause)))?;
        let key = KeyRef::from(key).resolve(context).map_err(|error| at_line(error.message()))?;
        people.push(NewParticipant { key: key.raw(), power, acceptance });
    }

    Ok(people)
}

/// Reads `KEY[=POWER] CODE`, or the command that `djdns page accept` prints.
fn parse_newcomer(line: &str) -> Result<(String, u32, Signature), String> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let ([person, code] | [.., "add", person, "--acceptance", code]) = words[..] else {
        return Err("Write a key, a space, and the code from `djdns page accept`".to_owned());
    };

    let (key, power) = parse::parse_key_and_power(person)?;
    Ok((key, power, accept::parse_acceptance_code(code)?))
}

/// The line below a list of members that is cut. Empty for a whole list.
pub(crate) fn describe_unlisted(listed: usize, members: usize) -> String {
    if listed >= members {
        return String::new();
    }
    format!(
        "These {listed} of {members} members carry the most votes. --details lists all members\n"
    )
}

/// Prints the ids to vote on to standard output, and the proposal to standard error.
pub(crate) fn print_proposed_members(
    context: &mut CommandContext,
    page: &str,
    proposed: &ProposedMembers,
) -> Result<()> {
    if context.json {
        return output::print_json(&MemberProposalsJson {
            page: proposed.page.to_string(),
            batch: proposed.batch.map(|batch| batch.to_string()),
            operations: to_strings(&proposed.proposals),
        });
    }

    output::print(&(to_strings(&proposed.vote_on).join("\n") + "\n"))?;
    print_proposal_details(context, page, &proposed.vote_on)
}

/// Says what these proposals and batches do, and how the other members vote on them.
pub(crate) fn print_proposal_details(
    context: &mut CommandContext,
    page: &str,
    ids: &[Id],
) -> Result<()> {
    if context.quiet {
        return Ok(());
    }

    let known = context.load_key_names();
    let reviews = context.fetch_reviews(page, ids.iter().copied())?;
    let mut needs_votes = false;
    for review in ids.iter().filter_map(|id| reviews.get(*id)) {
        context
            .show_note(sentences::render_review(review, &known, TerminalStyle::plain()).trim_end());

        if let Some(votes) = &review.votes {
            context.show_note(format!("  {}", sanitize(&votes.line(known.reader()))));
            needs_votes |= !votes.is_accepted;
        }
    }

    if needs_votes {
        context.show_note(step!(
            "the other members approve all of this with "
            ["djdns vote {} {}", quote_page_name(page), join_displayed(ids.iter().map(Id::short), " ")]
        ));
    }
    Ok(())
}

/// Finishes the user's admissions. With `reminds`, also names the admissions that need her.
pub(crate) fn finish_admissions(context: &mut CommandContext, reminds: bool) {
    // A script may want to choose another node, so it has to ask for this step.
    let left = if context.json || context.quiet {
        context.pages_to_host().unwrap_or_default()
    } else {
        let admissions = context.finish_admissions();
        for page in &admissions.finished {
            context.show_note(format!(
                "you were admitted to {0}\nthis machine now makes changes of {0} final for you",
                display_domain(page)
            ));
        }
        for page in &admissions.lent {
            context.show_note(format!("you were admitted to {}", display_domain(page)));
        }
        admissions.left
    };

    for page in left.iter().filter(|_| reminds) {
        context.show_note(message!("note: you were admitted to {}", quote_page_name(page)).step(
            step!(
                "Run "
                ["djdns host {}", quote_page_name(page)]
                ", so that this machine makes its changes final for you"
            ),
        ));
    }
}

#[cfg(test)]
mod tests {
    use djdns_governance::operation::write_acceptance;

    use super::*;

    #[test]
    fn a_line_has_a_key_and_a_code() {
        let code = write_acceptance(&Signature([7; 64]));
        let read = |line: String| parse_newcomer(&line).ok().map(|(key, power, _)| (key, power));

        assert_eq!(read(format!("fay  {code}")), Some(("fay".to_owned(), 1)));
        assert_eq!(
            read(format!("djdns propose club participant add fay=2 --acceptance {code}")),
            Some(("fay".to_owned(), 2))
        );
        for wrong in ["fay".to_owned(), format!("fay=0 {code}"), format!("{code} fay")] {
            assert_eq!(read(wrong), None);
        }
    }
}
