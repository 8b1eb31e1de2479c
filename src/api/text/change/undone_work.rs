//! Names the work of other people that a proposal undoes.

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Step, step},
        plural::singular_or_plural,
        sort::CompactSort,
    },
};
use djdns_page::name::Name;

use super::{domain_name_part, quote_user_text};
use crate::{
    change::UndoneWork,
    limits::{REVIEW_PEOPLE_MAX, REVIEW_VALUES_MAX},
    sentence::{RichText, SentencePart},
    text::{
        sentence::{format_number_with_noun, words},
        shell_word::quote_page_name,
    },
};

/// The people that the first line of a warning names (choice: the line stays short).
const HEADLINE_PEOPLE_MAX: usize = 2;

/// "ben and cleo".
pub fn format_authors(undone: &[UndoneWork]) -> RichText {
    let authors = authors(undone);
    let named = authors.iter().take(HEADLINE_PEOPLE_MAX);
    let named = named.map(|key| RichText::from(SentencePart::Person(*key)));
    RichText::list(named, authors.len().saturating_sub(HEADLINE_PEOPLE_MAX), "and")
}

fn authors(undone: &[UndoneWork]) -> Vec<PublicKey> {
    let mut authors: Vec<PublicKey> = Vec::new();
    for work in undone {
        if !authors.contains(&work.author) {
            authors.push(work.author);
        }
    }
    authors
}

/// "ben's changes of www.ourclub and wiki.ourclub", for each author.
pub fn describe_by_author(page: &Name, undone: &[UndoneWork]) -> Vec<RichText> {
    let authors = authors(undone);

    let mut texts = Vec::new();
    for author in authors.iter().take(REVIEW_PEOPLE_MAX) {
        let mut own: Vec<&UndoneWork> =
            undone.iter().filter(|work| work.author == *author).collect();
        own.sort_compact_by_cached_key(|work| work.owner.to_string());

        let places =
            own.iter().take(REVIEW_VALUES_MAX).map(|work| describe_name_or_files(page, work));
        texts.push(words![
            SentencePart::Possessive(*author),
            singular_or_plural(own.len(), " change of ", " changes of "),
            RichText::list(places, own.len().saturating_sub(REVIEW_VALUES_MAX), "and")
        ]);
    }
    if authors.len() > REVIEW_PEOPLE_MAX {
        let more = format_number_with_noun(authors.len() - REVIEW_PEOPLE_MAX, "more member");
        texts.push(words!["the changes of ", more]);
    }
    texts
}

/// What the author of a zone file can do about undone work.
pub fn zone_file_remedy(page: &str) -> Step {
    step!(
        "If the file is an older copy, add that work to it. "
        ["djdns page export {}", quote_page_name(page)]
        " prints the served records"
    )
}

/// The name, or the files of its site.
fn describe_name_or_files(page: &Name, work: &UndoneWork) -> RichText {
    let name = domain_name_part(page, &work.owner);
    if work.files.is_empty() {
        return name.into();
    }

    let files = RichText::list(
        work.files.iter().map(|path| quote_user_text(&format!("/{path}"))),
        work.more_files,
        "and",
    );
    words![files, " at ", name]
}
