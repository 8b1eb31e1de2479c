//! Names in the commands that messages suggest, quoted for a shell.
//!
//! A name may have any octet, which it shows as `\032`. A shell would take the backslash away.

use crate::{os::platform::Platform, text::bare};

/// A single quote inside single quotes. On Windows the shell is PowerShell.
const QUOTE: &str = match Platform::CURRENT {
    Platform::Linux | Platform::MacOs => r"'\''",
    Platform::Windows => "''",
};

/// Writes a word as a user types it in a shell: as it is, or in single quotes.
pub(crate) fn typed(word: impl ToString) -> String {
    let word = word.to_string();
    let is_plain = |letter: char| letter.is_alphanumeric() || "-_.,:=@%+/…".contains(letter);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word,
        false => format!("'{}'", word.replace('\'', QUOTE)),
    }
}

/// A page's name as people type it in a command: without the final dot.
pub(crate) fn typed_page(name: impl std::fmt::Display) -> String {
    typed(bare(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_that_a_shell_would_change_are_quoted() {
        for plain in [".", "ff.ct.", "@", "_sip._tcp", "xn--bcher-kva", "3b1a7e", "did:key:z6Mk…"]
        {
            assert_eq!(typed(plain), plain);
        }
        let check = |word: &str, expect: &str| assert_eq!(typed(word), expect);
        check(r"x\032y.", r"'x\032y.'");
        check("*", "'*'");
        check("a$b;c", "'a$b;c'");
        check("it's", if cfg!(windows) { "'it''s'" } else { r"'it'\''s'" });
        check("", "''");
    }
}
