//! Turns the data of [`crate`] into sentences, for the command line, the console and MCP alike.

pub mod absence;
pub mod answer_source;
pub mod block;
pub mod carry_over;
pub mod change;
mod confinement;
pub(crate) mod contested_key;
pub mod copied_home;
mod dnssec;
pub mod error;
pub mod features;
pub mod founding;
pub mod grants;
pub mod history;
pub mod increment;
pub mod links;
pub mod local_names;
pub(crate) mod lookup;
pub mod machines;
pub mod member_batch;
mod memory;
pub mod missing_key;
pub mod name_lists;
pub mod newcomers;
pub mod news;
pub mod old_key;
pub mod omissions;
pub mod pages;
pub mod peers;
pub mod plain_text;
pub mod problem;
pub mod proposal;
pub mod public_names;
pub mod quorum;
pub mod reader_news;
pub mod record_kinds;
pub mod recovery;
pub(crate) mod report;
pub mod request;
pub mod review;
pub mod root_names;
pub mod seats;
pub mod sentence;
pub mod settings_file;
pub mod shell_word;
pub mod side_effect;
pub mod simulation;
mod space;
pub mod spelling;
pub mod steps;
pub mod successors;
pub(crate) mod trace;
pub mod tree;
pub mod trust;
pub mod undo;
pub mod uninstall;
pub mod user_files;
pub mod vote_flow;

/// A text with its first letter in upper case.
pub fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

/// A domain name for people: without its final dot, and [as it is spelt](spelling::to_unicode_name). The root stays a dot.
pub fn display_domain(name: impl ToString) -> String {
    spelling::to_unicode_name(&display_domain_ascii(name))
}

/// [`display_domain`] with `xn--` labels, for programs, and for names that voters have to compare.
pub fn display_domain_ascii(name: impl ToString) -> String {
    let name = name.to_string();
    name.strip_suffix('.').filter(|bare| !bare.is_empty()).unwrap_or(&name).to_owned()
}

/// The name of a page within a sentence, where a single dot would be overlooked.
pub fn display_page_name(name: impl ToString) -> String {
    let name = display_domain(name);
    if name == "." { "the root page".to_owned() } else { name }
}

/// Cuts a long text, and adds its length.
pub fn truncate_with_length(text: String, chars: usize) -> String {
    match text.char_indices().nth(chars) {
        Some((at, _)) => format!("{}… ({} bytes)", &text[..at], text.len()),
        None => text,
    }
}
