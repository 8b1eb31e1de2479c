//! The one rule of consent.
//!
//! A step that can lose or expose something asks at a terminal and in the console. Elsewhere it needs `--yes`, and fails without it.
//! `--json` and `-q` are no consent. A step that is safe asks nothing.

use std::{fmt::Display, sync::atomic::Ordering};

use djdns_base::util::{
    message::{Message, Step, ToMessage, message, step},
    mutex::lock,
};

use super::{
    Client, ClientError, QuestionKind, Result,
    ui::{Silent, Ui},
};

/// What a step can lose or expose, in words for the user.
pub struct Risk {
    facts: Message,
    question: String,
    option: &'static str,
}

impl Risk {
    /// The fact of `facts` says what is at stake. Its causes have details, and its steps a safer way if there is one.
    ///
    /// The console recognises an answer by its `question`, so two risks of one action need different questions.
    pub fn new(facts: impl ToMessage, question: impl Display) -> Risk {
        Risk { facts: facts.to_message(), question: question.to_string(), option: "--yes" }
    }

    /// Names the option that gives consent, for a command in which that is not `--yes`.
    pub fn with_option(self, option: &'static str) -> Risk {
        Risk { option, ..self }
    }
}

impl Client {
    /// Gets the user's consent to a step that can lose or expose something. `is_given`: the user has consented by the option.
    ///
    /// Call it before anything is changed.
    ///
    /// # Errors
    /// [`ClientError::NoConsent`] if the user declines, or cannot be asked.
    pub fn require_consent(&self, risk: &Risk, is_given: bool) -> Result<()> {
        let Risk { facts, question, option } = risk;
        if is_given {
            return Ok(());
        }

        let message = if let Some(deferred) = &self.deferred_consent {
            if deferred.agreed.contains(question) {
                return Ok(());
            }
            *lock(&deferred.open_question) = Some(question.clone());
            facts.clone()
        } else if !self.ui().can_confirm() {
            let anyway = Step::from("To go on anyway, ").and(self.describe_consent_option(option));
            facts.clone().cause("Nothing was changed").step(anyway).joined(". ")
        } else if self.confirm(&format!("{}\n{question}", facts.to_text()))? {
            return Ok(());
        } else {
            message!("nothing was changed")
        };
        Err(ClientError::explained(message, |message| ClientError::NoConsent { message }))
    }

    fn describe_consent_option(&self, option: &str) -> Step {
        // A program with its own `Ui` may have another way than the option.
        let own_way = self.ui().how_to_replace();
        if option == "--replace" && own_way != Silent.how_to_replace() {
            return own_way.into();
        }
        step!("add " {"{option}"})
    }

    /// Whether [`Client::offer`] reaches a person, at a terminal or in the console.
    pub(crate) fn can_offer(&self) -> bool {
        self.deferred_consent.is_some() || self.may_ask(QuestionKind::Optional)
    }

    /// Asks whether the user wants a further step. The action goes on with either answer. Call it before anything is changed.
    ///
    /// # Errors
    /// [`ClientError::NoConsent`] in the console, until the user has answered.
    pub(crate) fn offer(&self, facts: impl ToMessage, question: &str) -> Result<bool> {
        let facts = facts.to_message();
        let Some(deferred) = &self.deferred_consent else {
            return self.confirm(&format!("{}\n{question}", facts.to_text()));
        };
        if deferred.declined.iter().any(|declined| declined == question) {
            return Ok(false);
        }

        let answer = self.require_consent(&Risk::new(facts, question), false);
        deferred.is_offer.store(answer.is_err(), Ordering::Relaxed);
        answer.map(|()| true)
    }

    /// [`Client::require_consent`] for a step without which the action goes on. The console leaves such a step out.
    pub(crate) fn has_consent(&self, risk: &Risk, is_given: bool) -> Result<bool> {
        match self.require_consent(risk, is_given) {
            Ok(()) => Ok(true),
            Err(error) if matches!(error.variant(), ClientError::NoConsent { .. }) => {
                if let Some(deferred) = &self.deferred_consent {
                    *lock(&deferred.open_question) = None;
                }
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{DeferredConsent, Options, OutputMode};

    /// A user at a terminal, who always gives this reply.
    struct User(bool);

    impl Ui for User {
        fn can_confirm(&self) -> bool {
            true
        }

        fn confirm(&self, question: &str) -> Result<bool> {
            assert_eq!(question, "this is the last copy\nDelete it?");
            Ok(self.0)
        }
    }

    fn last_copy() -> Risk {
        Risk::new("this is the last copy", "Delete it?")
    }

    #[test]
    fn a_script_needs_the_option() {
        let client = Client::new(djdns_base::features::FeatureList::EMPTY, Options::default());
        assert!(client.has_consent(&last_copy(), true).unwrap());
        assert_eq!(
            client.require_consent(&last_copy(), false).unwrap_err().to_string(),
            "this is the last copy\nNothing was changed. To go on anyway, add --yes"
        );
    }

    #[test]
    fn a_terminal_is_asked_whatever_the_output() {
        for mode in [OutputMode::Text, OutputMode::Quiet, OutputMode::Json] {
            for reply in [false, true] {
                let mut client =
                    Client::new(djdns_base::features::FeatureList::EMPTY, Options::default())
                        .with_ui(User(reply));
                client.output_mode = mode;
                assert_eq!(client.has_consent(&last_copy(), false).unwrap(), reply);
            }
        }
    }

    #[test]
    fn a_deferred_answer_covers_only_its_question() {
        let mut client = Client::new(djdns_base::features::FeatureList::EMPTY, Options::default());
        let agreed = vec!["Delete it?".to_owned()];
        client.deferred_consent = Some(DeferredConsent { agreed, ..DeferredConsent::default() });
        client.require_consent(&last_copy(), false).unwrap();

        let error = client.require_consent(&Risk::new("it has no login", "Share it?"), false);
        assert_eq!(error.unwrap_err().to_string(), "it has no login");
        let deferred = client.deferred_consent.unwrap();
        assert_eq!(lock(&deferred.open_question).as_deref(), Some("Share it?"));
    }
}
