//! Remembers the question that a returning member has not answered yet, so that the console can ask it again.

use djdns_base::id::Id;
use djdns_os::permissions;
use djdns_page::name::Name;

pub use crate::keys::copies::{ReturnQuestion, UnfinishedReturn};
use crate::{Client, ClientError, Result, keys::copies};

/// The most clubs that are remembered (choice: as many as requests to join).
const RETURNS_MAX: usize = 64;

impl Client {
    /// Remembers a question, in place of an earlier question about the same club.
    pub fn remember_return(&self, page: Id, name: &Name, question: ReturnQuestion) -> Result<()> {
        let dir = self.key_dir()?;
        permissions::create_private_dirs(&dir)
            .map_err(|error| ClientError::from_file_error("created", &dir, &error))?;
        copies::store_recovery_state(self, |state| {
            state.returns.retain(|row| row.page != page);
            state.returns.insert(0, UnfinishedReturn { page, name: name.clone(), question });
            state.returns.truncate(RETURNS_MAX);
        })
    }

    pub fn forget_return(&self, page: Id) {
        copies::update_recovery_state(self, |state| state.returns.retain(|row| row.page != page));
    }

    /// The open questions, newest first.
    pub fn unfinished_returns(&self) -> Vec<UnfinishedReturn> {
        copies::read_recovery_state(self).returns
    }
}
