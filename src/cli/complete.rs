//! Completes pages, names, members and the ids of proposals in a shell.
//!
//! The script of `djdns completions` runs this program for each Tab, with the command line as its arguments.

use std::{any::TypeId, env, ffi::OsStr, path::PathBuf};

use clap::{Arg, Command};
use clap_complete::{ArgValueCandidates, ArgValueCompleter, CompletionCandidate};
use djdns_api::text::display_domain_ascii;
use djdns_base::{features::FeatureList, id::Id, util::sort::CompactSort};
use djdns_client::{Client, Name, NamesOptions, Options, pages::lookup};
use djdns_config::paths;

use super::{args::TypedName, output::sanitize};

/// The environment variable by which the script requests completions. Its value is the name of the shell.
pub(crate) const COMPLETION_ENV_VAR: &str = "DJDNS_COMPLETE";

/// The commands whose argument is a name that does not exist yet.
const NAMING_COMMANDS: [&str; 3] = ["found", "create", "claim"];

/// The arguments that take a member, each after its command.
const MEMBER_ARGUMENTS: [(&str, &str); 4] =
    [("remove", "names"), ("show", "name"), ("delegate", "to"), ("renew", "without")];

/// The names of one page that are offered (choice: more than a screen shows. Another letter narrows them).
const NAMES_OFFERED_MAX: usize = 200;

/// Adds candidates to each argument that takes a page, a proposal, a name or a member, in a command and its subcommands.
pub(crate) fn with_candidates(features: FeatureList, command: Command) -> Command {
    add_candidates(features, command, "")
}

fn add_candidates(features: FeatureList, command: Command, parent: &str) -> Command {
    let owned_name = command.get_name().to_owned();
    let command_name = owned_name.as_str();
    let is_about_people = parent == "people" || !matches!(command_name, "remove" | "show");

    let complete = |arg: Arg| {
        let is_member =
            is_about_people && MEMBER_ARGUMENTS.contains(&(command_name, arg.get_id().as_str()));
        let value_type = arg.get_value_parser().type_id();
        let is_name = arg.is_positional()
            && (value_type == TypeId::of::<Name>() || value_type == TypeId::of::<TypedName>())
            && !NAMING_COMMANDS.contains(&command_name);

        match arg.get_value_names().and_then(<[_]>::first).map(clap::builder::Str::as_str) {
            Some("PAGE" | "CLUB") => arg.add(ArgValueCandidates::new(move || {
                complete_pages(&mut create_client(features, &command_line_words()))
            })),
            Some("PROPOSAL") => arg.add(ArgValueCandidates::new(move || {
                complete_proposals(features, &command_line_words())
            })),
            _ if is_member => {
                arg.add(ArgValueCandidates::new(move || members(features, &command_line_words())))
            }
            _ if is_name => {
                arg.add(ArgValueCompleter::new(move |typed: &OsStr| names(features, typed)))
            }
            _ => arg,
        }
    };
    command
        .mut_args(complete)
        .mut_subcommands(|below| add_candidates(features, below, command_name))
}

/// The words of the command line that is being completed, after the program's name.
fn command_line_words() -> Vec<String> {
    let words = env::args_os().skip_while(|word| word != "--").skip(2);
    words.map(|word| word.to_string_lossy().into_owned()).collect()
}

/// A client for the data directory that the command line names.
fn create_client(features: FeatureList, words: &[String]) -> Client {
    let path = |option| {
        let path = PathBuf::from(find_option_value(words, option)?);
        Some(paths::resolve("".as_ref(), &path, &|name| env::var_os(name)))
    };
    let data_dir = path("--data-dir");
    let config_file = path("--config");
    Client::new(features, Options { data_dir, config_file, ..Options::default() })
}

/// The value of an option. Bash splits `--option=value` into three words.
fn find_option_value<'a>(words: &'a [String], option: &str) -> Option<&'a str> {
    let mut rest = words.iter().skip_while(|word| word.split('=').next() != Some(option));
    match rest.next()?.split_once('=') {
        Some((_, value)) => Some(value),
        None => rest.find(|word| *word != "=").map(String::as_str),
    }
}

/// The names of the stored pages, as people type them.
fn page_names(client: &mut Client) -> Vec<String> {
    let Ok(pages) = lookup::list_current_pages(client) else { return Vec::new() };

    let mut names: Vec<String> =
        pages.iter().map(|page| display_domain_ascii(&page.name)).collect();
    names.sort_compact();
    names.dedup();
    names
}

fn complete_pages(client: &mut Client) -> Vec<CompletionCandidate> {
    page_names(client).into_iter().map(CompletionCandidate::new).collect()
}

/// The page that the command line names, or else the user's only club.
fn chosen_page(client: &mut Client, words: &[String]) -> Option<String> {
    let names = page_names(client);
    let is_page = |word: &&String| {
        names.iter().any(|name| word.strip_suffix('.') == Some(name) || *word == name)
    };
    client.resolve_club(words.iter().find(is_page).cloned()).ok()
}

/// The whole names in the user's pages that begin with the typed letters.
fn names(features: FeatureList, typed: &OsStr) -> Vec<CompletionCandidate> {
    let mut client = create_client(features, &command_line_words());
    let typed = typed.to_string_lossy().to_lowercase();
    let first_label = typed.split('.').next().unwrap_or_default();
    let options = NamesOptions::default().find(first_label).limit(NAMES_OFFERED_MAX);

    let mut names = Vec::new();
    for page in client.own_page_ids().unwrap_or_default() {
        let Ok(list) = client.names(&page, &options) else { continue };
        names.extend(list.names.iter().map(|listed| display_domain_ascii(&listed.name)));
    }
    names.retain(|name| name.starts_with(&typed));
    names.into_iter().map(CompletionCandidate::new).collect()
}

fn members(features: FeatureList, words: &[String]) -> Vec<CompletionCandidate> {
    let mut client = create_client(features, words);
    let Some(page) = chosen_page(&mut client, words) else { return Vec::new() };

    let names = client.member_names(&page).unwrap_or_default();
    names.iter().map(|name| CompletionCandidate::new(sanitize(name))).collect()
}

/// The open proposals of the chosen page, each with its summary.
fn complete_proposals(features: FeatureList, words: &[String]) -> Vec<CompletionCandidate> {
    let mut client = create_client(features, words);
    let Some(page) = chosen_page(&mut client, words) else { return Vec::new() };
    let Ok(open) = client.list_proposals_from_offset(&page, false, 0) else { return Vec::new() };
    let batches = open.batches.iter().map(|batch| (batch.id, "a batch of changes".to_owned()));
    let operations =
        open.proposals.iter().map(|proposal| (proposal.id, sanitize(&proposal.summary)));
    let candidate = |(id, summary): (Id, String)| {
        CompletionCandidate::new(id.short()).help(Some(summary.into()))
    };
    batches.chain(operations).map(candidate).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_option_is_read_as_each_shell_splits_it() {
        for line in ["vote --data-dir d ct", "vote --data-dir=d ct", "--data-dir = d vote"] {
            let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
            assert_eq!(
                (find_option_value(&words, "--data-dir"), find_option_value(&words, "--config")),
                (Some("d"), None)
            );
        }
    }
}
