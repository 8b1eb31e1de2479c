//! Old paths of the library.

pub(crate) mod paths;
