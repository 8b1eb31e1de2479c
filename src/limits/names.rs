//! Limits of claimed names, of names that follow an address, and of subpages that hosts keep.

/// Name keys of one node (choice: a home has a few names; each costs a page and its seals).
pub(crate) const NAME_KEYS_MAX: usize = 256;
/// Names of one page that follow this machine's addresses (choice: more names are aliases).
pub(crate) const FOLLOWED_NAMES_MAX: usize = 16;
