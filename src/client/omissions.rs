//! The parts of its job that an action has left out.
//!
//! A command that has left something out does the rest, prints its result, and then fails. A program and the console get a warning.

use std::fmt::Display;

use djdns_base::util::{advice::Advice, mutex::lock};

use super::{Client, ClientError, Result};

impl Client {
    /// Reports that a part of the job is not done. The message names that part, and the way to go on.
    pub fn report_omission(&self, message: impl Display) {
        match lock(&self.omissions).as_mut() {
            Some(omissions) => omissions.push(message.to_string()),
            None => self.warn_with_remedy(Advice::quoting(message)),
        }
    }

    /// Keeps the omissions for [`Client::require_whole_job`].
    pub fn collect_omissions(&self) {
        *lock(&self.omissions) = Some(Vec::new());
    }

    pub fn has_omissions(&self) -> bool {
        lock(&self.omissions).as_ref().is_some_and(|omissions| !omissions.is_empty())
    }

    /// Ends the collection, for a dry run or a command that has failed anyway.
    pub fn warn_of_omissions(&self) {
        let omissions = lock(&self.omissions).take();
        for message in omissions.unwrap_or_default() {
            self.warn(message);
        }
    }

    /// Ends the collection.
    ///
    /// # Errors
    /// If anything was left out.
    pub fn require_whole_job(&self) -> Result<()> {
        let omissions = lock(&self.omissions).take().unwrap_or_default();
        if omissions.is_empty() { Ok(()) } else { Err(ClientError::refused(omissions.join("\n"))) }
    }
}
