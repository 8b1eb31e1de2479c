//! The parts of its job that an action has left out.
//!
//! A command that has left something out does the rest, prints its result, and then fails. A program and the console get a warning.

use djdns_base::util::{
    message::{Message, ToMessage},
    mutex::lock,
};

use super::{Client, ClientError, Result};

impl Client {
    /// Reports that a part of the job is not done. The message names that part, and the way to go on.
    pub fn report_omission(&self, message: impl ToMessage) {
        match lock(&self.omissions).as_mut() {
            Some(omissions) => omissions.push(message.to_message()),
            None => self.warn(message),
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
        match omissions.into_iter().reduce(Message::then) {
            Some(all) => Err(ClientError::refused(all)),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_api::text::{omissions::describe_remaining_link, steps};
    use djdns_base::{
        features::FeatureList,
        util::message::{Step, message},
    };

    use super::*;
    use crate::Options;

    #[test]
    fn omissions_keep_their_steps_and_those_of_their_causes() {
        let client = Client::new(FeatureList::EMPTY, Options::default());
        client.collect_omissions();
        let cause = ClientError::refused(message!("no daemon runs").step(steps::start_daemon()));
        client.report_omission(describe_remaining_link(&cause));
        client.report_omission(message!("a line is left out").step(steps::see_status()));

        let all = client.require_whole_job().unwrap_err().message();
        assert_eq!(
            all.fact,
            "the name is released, but the page above was not changed: no daemon runs"
        );
        assert_eq!(Vec::from_iter(all.causes()), ["a line is left out"]);
        assert_eq!(
            Vec::from_iter(all.steps().filter_map(Step::command)),
            ["djdns serve", "djdns propose PAGE unlink LABEL", "djdns status"]
        );
        assert_eq!(all.steps().next(), Some(&steps::start_daemon()));
    }
}
