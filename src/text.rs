//! Turns the data of [`crate::api`] into sentences, for the command line, the console and MCP alike.

pub(crate) mod absence;
pub(crate) mod answer_source;
pub(crate) mod carry_over;
pub(crate) mod change;
mod confinement;
pub(crate) mod contested_key;
pub(crate) mod copied_home;
mod dnssec;
pub(crate) mod error;
pub(crate) mod founding;
pub(crate) mod grants;
mod history;
pub(crate) mod hooks;
pub(crate) mod increment;
pub(crate) mod links;
pub(crate) mod lookup;
pub(crate) mod machines;
pub(crate) mod member_batch;
pub(crate) mod missing_key;
pub(crate) mod name_lists;
pub(crate) mod newcomers;
pub(crate) mod news;
pub(crate) mod old_key;
pub(crate) mod omissions;
pub(crate) mod pages;
pub(crate) mod peers;
pub(crate) mod plain_text;
pub(crate) mod problem;
pub(crate) mod proposal;
pub(crate) mod public_names;
pub(crate) mod quorum;
pub(crate) mod reader_news;
pub(crate) mod record_kinds;
pub(crate) mod recovery;
pub(crate) mod report;
pub(crate) mod request;
pub(crate) mod review;
pub(crate) mod root_names;
pub(crate) mod seats;
pub(crate) mod sentence;
pub(crate) mod settings_file;
pub(crate) mod shell_word;
pub(crate) mod simulation;
mod space;
pub(crate) mod spelling;
pub(crate) mod successors;
pub(crate) mod trace;
pub(crate) mod tree;
pub(crate) mod trust;
pub(crate) mod undo;
pub(crate) mod uninstall;
pub(crate) mod user_files;
pub(crate) mod vote_flow;

/// A text with its first letter in upper case.
pub(crate) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// A domain name for people: without its final dot, and [as it is spelt](spelling::to_unicode_name). The root stays a dot.
pub(crate) fn display_domain(name: impl ToString) -> String {
    spelling::to_unicode_name(&display_domain_ascii(name))
}

/// [`display_domain`] with `xn--` labels, for programs, and for names that voters have to compare.
pub(crate) fn display_domain_ascii(name: impl ToString) -> String {
    let name = name.to_string();
    name.strip_suffix('.').filter(|bare| !bare.is_empty()).unwrap_or(&name).to_owned()
}

/// The name of a page within a sentence, where a single dot would be overlooked.
pub(crate) fn display_page_name(name: impl ToString) -> String {
    let name = display_domain(name);
    if name == "." { "the root page".to_owned() } else { name }
}

/// Cuts a long text, and adds its length.
pub(crate) fn truncate_with_length(text: String, chars: usize) -> String {
    match text.char_indices().nth(chars) {
        Some((at, _)) => format!("{}… ({} bytes)", &text[..at], text.len()),
        None => text,
    }
}
