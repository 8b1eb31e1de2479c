//! Arguments that several commands share, and their parsers.

use std::{
    any::TypeId,
    convert::Infallible,
    env,
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
};

use clap::{
    Arg, Args, Command,
    builder::{PathBufValueParser, TypedValueParser},
};
pub(crate) use djdns_client::parse::parse_key_and_power;
pub use djdns_client::parse::{
    format_duration, parse_duration, parse_id_prefix, parse_name, parse_page_selector,
};
use djdns_config::paths;
pub use djdns_config::size::{size, size_words};
use djdns_governance::known_seal::{KnownSeal, ParseKnownSealError};
use djdns_page::{
    name::{Name, NameRefusal},
    rdata,
};

/// The letters of the short options that every command has.
const GLOBAL_SHORT_OPTIONS: &[u8] = b"hqv";

/// The options that can stand before the command, and whose value is no command.
const GLOBAL_OPTIONS_WITH_VALUE: [&str; 2] = ["--data-dir", "--config"];

/// The identity that signs.
#[derive(Args, Clone, Default)]
pub struct SignerArgs {
    /// The key that signs: its name, its did:key, or demo:alice [default: your only key that is a member]
    #[arg(id = "signing-key", long = "as", value_name = "KEY", global = true)]
    pub key: Option<String>,
}

/// Makes every path argument of a command and its subcommands expand `~` and variables.
pub(crate) fn expand_paths(command: Command) -> Command {
    let expand = |path: PathBuf| paths::resolve(Path::new(""), &path, &|name| env::var_os(name));
    let expanding = |arg: Arg| match arg.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
        true => arg.value_parser(PathBufValueParser::new().map(expand)),
        false => arg,
    };
    command.mut_args(expanding).mut_subcommands(expand_paths)
}

/// A name that is whole, or relative to a page that another argument names.
#[derive(Clone)]
pub(super) struct TypedName {
    pub text: String,
    /// The text, read as a whole name.
    pub whole: Name,
}

pub(super) fn parse_typed_name(text: &str) -> Result<TypedName, NameRefusal> {
    Ok(TypedName { text: text.to_owned(), whole: parse_name(text)? })
}

/// Reads seconds, or `1h30m`.
///
/// # Errors
/// A sentence.
pub(super) fn parse_ttl(text: &str) -> Result<u32, String> {
    rdata::seconds(text.as_bytes())
        .ok_or_else(|| format!("`{text}` is not a time: expected seconds, or units as in 1h30m"))
}

/// Splits `NAME=VALUE`.
///
/// # Errors
/// A sentence.
pub(crate) fn parse_assignment(text: &str) -> Result<(String, String), String> {
    let (name, value) =
        text.split_once('=').ok_or_else(|| format!("`{text}` has no value: write NAME=VALUE"))?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Splits `KEY=POWER`.
///
/// # Errors
/// A sentence.
pub(crate) fn parse_key_with_power(text: &str) -> Result<(String, u32), String> {
    if text.contains('=') {
        parse_key_and_power(text)
    } else {
        Err(format!("`{text}` has no `=POWER`"))
    }
}

/// Marks data of records that begins with a minus sign, as in `set @ TXT v=spf1 mx -all`, so that it is not read as
/// an option. The mark is an octet that no argument can have; [`parse_record_data_word`] removes it.
pub(crate) fn escape_record_data(arguments: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let mut arguments: Vec<OsString> = arguments.collect();
    let is = |words: &[&str], argument: &OsString| words.iter().any(|word| argument == word);
    let is_command = |at: &usize| {
        !arguments[*at].as_encoded_bytes().starts_with(b"-")
            && !is(&GLOBAL_OPTIONS_WITH_VALUE, &arguments[at - 1])
    };
    let verb = (1..arguments.len()).find(is_command).and_then(|command| {
        if arguments[command] == "request" {
            return (command..arguments.len()).find(|at| is(&["set", "add"], &arguments[*at]));
        }
        is(&["set", "add", "delete"], &arguments[command]).then_some(command)
    });
    let Some(verb) = verb else { return arguments };

    // The name and the type stand before the data.
    for at in verb + 3..arguments.len() {
        let bytes = arguments[at].as_encoded_bytes();
        if bytes == b"--" {
            break;
        }
        let is_data = bytes.len() > 1
            && bytes[0] == b'-'
            && bytes[1..].iter().any(|letter| !GLOBAL_SHORT_OPTIONS.contains(letter))
            && bytes[1] != b'-'
            && !may_take_value(arguments[at - 1].as_encoded_bytes());
        if is_data {
            let mut marked = OsString::from("\0");
            marked.push(&arguments[at]);
            arguments[at] = marked;
        }
    }
    arguments
}

/// Joins an option that takes a free text with a text that begins with a minus sign, as in `--reason "-1, too early"`.
///
/// clap's `allow_hyphen_values` would also take the next option for the text, if the text is forgotten.
pub(super) fn attach_texts(command: &Command, arguments: Vec<OsString>) -> Vec<OsString> {
    let mut attached: Vec<OsString> = Vec::new();
    let mut rest = arguments.into_iter();

    for argument in rest.by_ref() {
        let ends_options = argument == "--";
        match attached.last_mut() {
            Some(option) if is_text_with_minus(&argument) && takes_text(command, option) => {
                option.push("=");
                option.push(argument);
            }
            _ => attached.push(argument),
        }
        if ends_options {
            break;
        }
    }
    attached.extend(rest);
    attached
}

fn is_text_with_minus(argument: &OsStr) -> bool {
    let Some(rest) = argument.as_encoded_bytes().strip_prefix(b"-") else { return false };
    let name = rest.split(|byte| *byte == b'=').next().unwrap_or_default();
    let is_option = match name.strip_prefix(b"-") {
        Some(long) => long.iter().all(|byte| byte.is_ascii_lowercase() || *byte == b'-'),
        None => name.iter().all(|letter| GLOBAL_SHORT_OPTIONS.contains(letter)),
    };
    !is_option
}

/// Whether a command, or one of its subcommands, has this option with the value `TEXT`.
fn takes_text(command: &Command, option: &OsStr) -> bool {
    let Some(long) = option.to_str().and_then(|text| text.strip_prefix("--")) else { return false };
    let is_text_option = |arg: &Arg| {
        arg.get_long() == Some(long) && arg.get_value_names().is_some_and(|names| names == ["TEXT"])
    };
    command.get_arguments().any(is_text_option)
        || command.get_subcommands().any(|below| takes_text(below, option))
}

/// Whether the argument after this one may be the value of an option.
fn may_take_value(argument: &[u8]) -> bool {
    argument.starts_with(b"--") && !argument.contains(&b'=')
}

/// A word of a record's data.
pub(crate) fn parse_record_data_word(text: &str) -> Result<String, Infallible> {
    Ok(text.strip_prefix('\0').unwrap_or(text).to_owned())
}

/// Reads `HEIGHT:SEAL`, or the word of an invitation.
pub(crate) fn parse_known_seal(text: &str) -> Result<KnownSeal, ParseKnownSealError> {
    KnownSeal::find(text)?.map_or_else(|| djdns_base::util::pasted::code(text).parse(), Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_power_is_a_whole_number_and_one_unless_given() {
        let check = |text: &str, expect: Option<(&str, u32)>| {
            let expect = expect.map(|(key, power)| (key.to_owned(), power));
            assert_eq!(parse_key_and_power(text).ok(), expect, "{text}");
        };
        check("alice", Some(("alice", 1)));
        check("did:key:z6Mk=3", Some(("did:key:z6Mk", 3)));
        check("alice=0", None);
        check("alice=2147483646", Some(("alice", 2_147_483_646)));
        check("alice=2147483647", Some(("alice", 2_147_483_647)));
        check("alice=2147483648", None);
        assert!(parse_key_and_power("alice=99999999999").unwrap_err().contains("1 to 2147483647"));
        check("alice=-1", None);
        check("alice=", None);
        assert!(parse_key_with_power("alice").is_err());
    }

    #[test]
    fn spans_and_sizes_are_written_as_they_are_read() {
        for text in ["1s", "90s", "30m", "6h", "1d", "400d"] {
            assert_eq!(format_duration(parse_duration(text).unwrap().as_secs()), text);
        }
        assert_eq!(format_duration(60), "1m");
        assert_eq!(
            (parse_duration("2 weeks"), parse_duration("5 min"), size("1.5 GB")),
            (parse_duration("14d"), parse_duration("5m"), size("1536M"))
        );
        for text in ["", "5", "0s", "-1s", "1y", "1 month", "99999999999d"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
        for text in ["1K", "500M", "3G", "7T"] {
            assert_eq!(size_words(size(text).unwrap()), text);
        }
        assert_eq!((size("1000"), size_words(1000)), (Ok(1000), "1000 bytes".to_owned()));
        assert_eq!(
            (size("1000 bytes"), size("1_000"), size("2 kib")),
            (Ok(1000), Ok(1000), Ok(2048))
        );
        assert_eq!((size("1024"), size("none")), (Ok(1024), Ok(0)));
        for text in ["", "0", "K", "-1", "+1", "1.5", "1.2.3G", "99999999T"] {
            assert!(size(text).is_err(), "{text}");
        }
    }
}
