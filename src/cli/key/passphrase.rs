//! Passphrases: from `$DJDNS_PASSPHRASE`, or typed on the terminal without being shown.

use djdns_base::util::message::message;
use djdns_client::{ClientError, Result, session::read_env_var};
use djdns_os::terminal;
use zeroize::Zeroizing;

/// A new passphrase, asked for twice.
///
/// # Errors
/// When the two differ, it is empty, or there is no terminal to ask on.
pub(crate) fn prompt_new_passphrase(key: &str) -> Result<Zeroizing<String>> {
    if let Some(phrase) = from_environment()? {
        return Ok(phrase);
    }
    let first = prompt_hidden(&format!("New passphrase for `{key}`: "))?;
    if first.is_empty() {
        return Err(ClientError::refused("the passphrase is empty. No key was saved"));
    }
    if first != prompt_hidden("Repeat the passphrase: ")? {
        return Err(ClientError::refused("the passphrases differ. No key was saved"));
    }
    Ok(first)
}

/// The passphrase of a key.
///
/// # Errors
/// When there is no terminal to ask on.
pub(crate) fn prompt_key_passphrase(key: &str) -> Result<Zeroizing<String>> {
    match from_environment()? {
        Some(phrase) => Ok(phrase),
        None => prompt_hidden(&format!("Passphrase of `{key}`: ")),
    }
}

fn from_environment() -> Result<Option<Zeroizing<String>>> {
    let Some(phrase) = read_env_var("DJDNS_PASSPHRASE").filter(|phrase| !phrase.is_empty()) else {
        return Ok(None);
    };
    let text = phrase
        .into_string()
        .map_err(|_| ClientError::refused("$DJDNS_PASSPHRASE is not valid UTF-8"))?;
    Ok(Some(Zeroizing::new(text)))
}

/// Asks on the terminal itself, since standard input may be a list of ids.
fn prompt_hidden(prompt: &str) -> Result<Zeroizing<String>> {
    let no_terminal = |_| {
        ClientError::refused(
            message!("this key needs a passphrase, and there is no terminal for the prompt")
                .step("Set $DJDNS_PASSPHRASE")
                .joined(". "),
        )
    };
    let tty = terminal::open().map_err(no_terminal)?;
    terminal::read_hidden(&tty, prompt)
        .map_err(|error| ClientError::refused(format!("cannot read the passphrase: {error}")))
}
