//! Says why a statement is not submitted.

use djdns_base::util::{
    message::{Step, message, step},
    people::{DisplayNames, DisplayWithNames},
};
use djdns_governance::{Fault, Refusal, RosterChangeRefusal};

use crate::{error::submit::SubmitError, failure::Failure};

impl SubmitError {
    pub fn to_failure(&self, people: &DisplayNames) -> Failure {
        let fact = match self {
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
        };
        Failure::refused(message!("{fact}").step(self.step()))
    }

    fn step(&self) -> Option<Step> {
        use RosterChangeRefusal::TakesNoPart;
        match self {
            SubmitError::Refused(Refusal::PastVersion(_) | Refusal::JoinedLater(_)) => {
                Some("Propose the change again".into())
            }
            SubmitError::Refused(Refusal::UnknownDelegate(_) | Refusal::Roster(TakesNoPart(_)))
            | SubmitError::Faulty(Fault::Roster(TakesNoPart(_))) => {
                Some(step!(["djdns page participants PAGE"] " lists the participants"))
            }
            _ => None,
        }
    }
}
