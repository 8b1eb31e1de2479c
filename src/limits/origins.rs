//! Limits of web names, and of the gateway's connections to services and origins (W5).

/// Web names in a list (choice: more do not help a reader).
pub(crate) const WEB_NAMES_LISTED_MAX: usize = 1000;
/// Names that are searched for such a list, in all pages together (choice: about a tenth of a second).
pub(crate) const WEB_NAMES_SEARCHED_MAX: usize = 2_000_000;
/// Seconds that an answer with the gateway's address may be cached (choice: `system https --off` takes effect soon).
pub(crate) const GATEWAY_ANSWER_TTL: u32 = 10;
