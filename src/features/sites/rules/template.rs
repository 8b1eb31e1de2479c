//! The grammar of placeholders, which is the same for the path and the target of a rule.
//!
//! A placeholder is a colon and a name: a letter or `_`, and then letters, digits and `_`. So `:slug.html` is `:slug` and `.html`, and
//! `12:30` is text. A colon inside a word, as in `Help:Contents`, is text too, unless the other side of the rule has that name.

use super::IgnoredRuleReason;

/// Text with placeholders.
#[derive(Debug)]
pub(super) struct Template {
    /// The text before the first placeholder.
    pub start: Box<str>,
    pub placeholders: Box<[Placeholder]>,
}

#[derive(Debug)]
pub(super) struct Placeholder {
    pub name: Box<str>,
    /// The text up to the next placeholder.
    pub following: Box<str>,
}

/// Whether the other side of a rule has a name.
pub(super) type HasNameFn<'a> = &'a dyn Fn(&str) -> bool;

impl Template {
    /// `convert` escapes or decodes the text between the placeholders, so `%3A` is always text.
    pub(super) fn parse(
        text: &str,
        other_side_has: HasNameFn<'_>,
        convert: &dyn Fn(&str) -> Result<Box<str>, IgnoredRuleReason>,
    ) -> Result<Template, IgnoredRuleReason> {
        let mut names = Vec::new();
        let mut texts = Vec::new();
        let mut end = 0;
        for (colon, name) in find_names(text) {
            let before = &text[end..colon];
            if !before.ends_with(char::is_alphanumeric) || other_side_has(name) {
                texts.push(convert(before)?);
                names.push(name);
                end = colon + 1 + name.len();
            }
        }
        texts.push(convert(&text[end..])?);

        let start = texts.remove(0);
        let placeholders = names.into_iter().zip(texts);
        let placeholders =
            placeholders.map(|(name, following)| Placeholder { name: name.into(), following });
        Ok(Template { start, placeholders: placeholders.collect() })
    }
}

/// Each name that follows a colon, with the position of the colon.
pub(super) fn find_names(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices(':').filter_map(|(colon, _)| {
        let name = text[colon + 1..].split(|c: char| !c.is_alphanumeric() && c != '_').next()?;
        name.starts_with(|c: char| c.is_alphabetic() || c == '_').then_some((colon, name))
    })
}
