//! Names in the commands that messages suggest, quoted for a shell.
//!
//! A name may have any octet, which it shows as `\032`. A shell would take the backslash away.
//!
//! In PowerShell 7, a suggested word with double quotes needs `$PSNativeCommandArgumentPassing = 'Legacy'`.

use djdns_os::platform::Platform;

use crate::text::display_domain;

/// The characters that PowerShell takes for a single quote.
const POWERSHELL_QUOTES: &str = "'‘’‚‛";

/// Writes a word as a user types it in a shell: as it is, or in single quotes. On Windows the shell is Windows PowerShell 5.1.
pub fn shell_quote(word: impl ToString) -> String {
    shell_quote_for(Platform::CURRENT, word.to_string())
}

fn shell_quote_for(platform: Platform, word: String) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "-_.,:=@%+/…".contains(letter);
    let is_plain = !word.is_empty() && word.chars().all(is_plain);
    if platform != Platform::Windows {
        // zsh, the shell of macOS, replaces `=name` with the path of a program.
        let is_plain = is_plain && !(platform == Platform::MacOs && word.starts_with('='));
        return if is_plain { word } else { format!("'{}'", word.replace('\'', r"'\''")) };
    }
    // `@` begins a variable, a comma makes a list, and a word like `-a.b` is split.
    let is_split = word.starts_with('-') && word.contains(['.', ':']);
    if is_plain && !word.starts_with('@') && !word.contains(',') && !is_split {
        return word;
    }
    let mut quoted = String::from("'");
    for letter in escape_for_powershell(word).chars() {
        quoted.extend(POWERSHELL_QUOTES.contains(letter).then_some(letter));
        quoted.push(letter);
    }
    quoted + "'"
}

/// PowerShell 5.1 copies a word into a program's command line without escapes, and only puts double quotes around a word with
/// spaces. That loses an empty word, inner quotes and a final backslash, so such a word gets the command line's own quoting.
fn escape_for_powershell(word: String) -> String {
    let loses_backslash = word.ends_with('\\') && word.contains(char::is_whitespace);
    if !word.is_empty() && !word.contains('"') && !loses_backslash {
        return word;
    }
    // A quote is doubled, because PowerShell would count `\"` as the end of the quoted part.
    let escaped = |part: &str| format!("{part}{}", &part[part.trim_end_matches('\\').len()..]);
    format!("\"{}\"", word.split('"').map(escaped).collect::<Vec<_>>().join("\"\""))
}

/// A page's name as people type it in a command: without the final dot.
pub fn quote_page_name(name: impl std::fmt::Display) -> String {
    shell_quote(display_domain(name))
}

/// The whole name of an entry of a page, as people type it in a command.
pub fn quote_full_name(owner: impl ToString, page: impl std::fmt::Display) -> String {
    let page = display_domain(page);
    match owner.to_string() {
        owner if owner == "@" => shell_quote(page),
        owner if page == "." => shell_quote(owner),
        owner => shell_quote(format!("{owner}.{page}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leading_equals_sign_is_quoted_for_zsh() {
        let typed = |word: &str| shell_quote_for(Platform::MacOs, word.to_owned());
        assert_eq!([typed("=ls"), typed("a=b")], ["'=ls'", "a=b"]);
    }

    #[test]
    fn words_that_a_shell_would_change_are_quoted() {
        let check =
            |word: &str, expect| assert_eq!(shell_quote_for(Platform::Linux, word.into()), expect);
        for plain in [".", "ff.ct.", "@", "_sip._tcp", "xn--bcher-kva", "3b1a7e", "did:key:z6Mk…"]
        {
            check(plain, plain);
        }
        check(r"x\032y.", r"'x\032y.'");
        check("*", "'*'");
        check("a$b;c", "'a$b;c'");
        check("it's", r"'it'\''s'");
        check("", "''");
    }

    #[test]
    fn powershell_passes_each_word_unchanged() {
        for (word, expect) in [
            ("ann@ff.ct", "ann@ff.ct"),
            ("--as", "--as"),
            ("@", "'@'"),
            ("a,b", "'a,b'"),
            ("-a.b", "'-a.b'"),
            (r"C:\a b", r"'C:\a b'"),
            ("it's ’;x", "'it''s ’’;x'"),
            ("", r#"'""'"#),
            (r#""a b""#, r#"'"""a b"""'"#),
            (r#"a\"b"#, r#"'"a\\""b"'"#),
            (r"C:\a b\", r#"'"C:\a b\\"'"#),
        ] {
            assert_eq!(shell_quote_for(Platform::Windows, word.to_owned()), expect);
        }
    }
}
