//! Describes a page that is too large for the memory.

use std::fmt;

use djdns_base::limits::TOO_LARGE_MESSAGE;

use crate::{failure::Failure, memory::PageTooLargeError};

impl fmt::Display for PageTooLargeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the page is {TOO_LARGE_MESSAGE}\n{}", self.memory_limit())
    }
}

impl From<PageTooLargeError> for Failure {
    fn from(refusal: PageTooLargeError) -> Failure {
        Failure::refused(refusal)
    }
}
