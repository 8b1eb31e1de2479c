//! Says why a statement is not submitted.

use djdns_base::util::people::{DisplayNames, DisplayWithNames};

use crate::{error::submit::SubmitError, failure::Failure};

impl SubmitError {
    pub fn to_failure(&self, people: &DisplayNames) -> Failure {
        Failure::refused(match self {
            SubmitError::Refused(refusal) => refusal.to_string_with_names(people),
            SubmitError::Faulty(fault) => {
                format!(
                    "this proposed change can never take effect: {}",
                    fault.to_string_with_names(people)
                )
            }
            SubmitError::SamePower(key, power) => {
                format!("{} has the power {power} already", people.person(key))
            }
        })
    }
}
