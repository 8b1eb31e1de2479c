//! Tells a name, a file and a URL apart.
//!
//! A word that could be either a name or a file is never guessed: a mistyped `hosts.txt` would become a blocked name, and its list
//! would be missing. A final dot always means a name, and a slash a file.

use std::path::Path;

use djdns_api::block::BlockError;
use djdns_config::{block, block::ListSource, paths};
use djdns_page::{icann, name::Name};

use crate::{ClientError, Result, session::read_env_var};

/// The endings of names that are not in the public DNS, but are reserved or usual in private networks.
const PRIVATE_ENDINGS: [&str; 12] = [
    "alt",
    "corp",
    "example",
    "home",
    "internal",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "onion",
    "test",
];

#[derive(Debug, PartialEq, Eq)]
pub(super) enum EntryKind {
    Name(Name),
    List,
}

/// Reads a name that a person wants to block or allow. `*.ads.example` means `ads.example`, which includes the names below it.
pub fn parse_block_name(text: &str) -> Result<Name> {
    let text = text.trim();
    block::parse_name(text.strip_prefix("*.").unwrap_or(text)).map_err(ClientError::invalid)
}

/// Reads a URL, or a path that is relative to the working directory.
pub(super) fn parse_list_source(text: &str) -> Result<ListSource> {
    let source = ListSource::try_from(text.to_owned()).map_err(ClientError::invalid)?;
    Ok(source.resolve_path(&|path| paths::resolve(Path::new(""), path, &read_env_var)))
}

/// `is_file` says whether the working directory has a file of that name.
pub(super) fn classify(text: &str, is_file: bool) -> Result<EntryKind> {
    if text.contains(['/', '\\']) {
        return Ok(EntryKind::List);
    }

    let name = parse_block_name(text);
    let word = text.to_owned();
    match (name.as_ref().is_ok_and(has_known_ending), is_file) {
        _ if text.ends_with('.') => name.map(EntryKind::Name),
        (true, false) => name.map(EntryKind::Name),
        (false, true) => Ok(EntryKind::List),
        (true, true) => Err(BlockError::BothFileAndName { word }.into()),
        (false, false) => name.and(Err(BlockError::NeitherFileNorName { word }.into())),
    }
}

fn has_known_ending(name: &Name) -> bool {
    let is_known = |ending: &[u8]| {
        icann::is_delegated(ending) || PRIVATE_ENDINGS.iter().any(|own| own.as_bytes() == ending)
    };
    name.labels().count() > 1 && name.labels().next_back().is_some_and(is_known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ambiguous_word_is_refused() {
        let name = |text: &str| Some(EntryKind::Name(Name::parse(text).unwrap()));
        for (text, is_file, expect) in [
            ("Ads.Example.com", false, name("ads.example.com")),
            ("*.ads.example", false, name("ads.example")),
            ("hosts.txt", true, Some(EntryKind::List)),
            ("my list.txt", true, Some(EntryKind::List)),
            ("lists/ads.com", false, Some(EntryKind::List)),
            ("https://ads.example.com/", false, Some(EntryKind::List)),
            ("hosts.txt", false, None),
            ("hosts.txt.", false, name("hosts.txt")),
            ("com", false, None),
            ("zip.", false, name("zip")),
            ("ads.com", true, None),
            ("192.0.2.1", false, None),
            (".", false, None),
        ] {
            assert_eq!(classify(text, is_file).ok(), expect, "{text}");
        }
    }
}
