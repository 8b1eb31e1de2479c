//! Formats values for messages.

/// The first eight digits of an id.
pub(crate) fn abbreviate_id(id: &str) -> String {
    id.chars().take(8).collect()
}
