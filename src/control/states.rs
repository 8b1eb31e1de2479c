//! States that reports carry as one word. The program itself compares variants, not words.

/// Declares an enum with one word per variant. `parse` returns `None` for words of newer versions.
macro_rules! states {
    ($(#[$about:meta])* $name:ident { $($(#[$is:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $name { $($(#[$is])* $variant,)+ }

        impl $name {
            /// The state with this word.
            pub fn parse(word: &str) -> Option<$name> {
                match word {
                    $($word => Some($name::$variant),)+
                    _ => None,
                }
            }
        }

        impl From<$name> for String {
            fn from(state: $name) -> String {
                match state { $($name::$variant => $word,)+ }.to_owned()
            }
        }
    };
}
pub(crate) use states;

states! {
    /// The result of importing a bundle, in [`Carried::outcome`](super::report::Carried).
    CarryOutcome {
        /// The page was missing.
        New = "new",
        /// The page was extended.
        Newer = "newer",
        /// The bundle has nothing new.
        Nothing = "nothing",
        /// The bundle contradicts the stored page and was not applied (T4).
        Fork = "fork",
    }
}

states! {
    /// The state of an operation, in [`OperationReport::state`](super::report::OperationReport).
    OperationState {
        Open = "open",
        /// Open, but its author took the own approval back, and it has no other.
        Withdrawn = "withdrawn",
        Ratified = "ratified",
        Passed = "passed",
        Outvoted = "outvoted",
        Defeated = "defeated",
        Waiting = "waiting",
        Displaced = "displaced",
        Faulty = "faulty",
        Sealed = "sealed",
        Superseded = "superseded",
        Expired = "expired",
        Dropped = "dropped",
    }
}

/// The state of an operation in messages. People read `final` for what the protocol calls sealed.
pub fn state_text(state: &str) -> &str {
    match OperationState::parse(state) {
        Some(OperationState::Sealed) => "final",
        _ => state,
    }
}

states! {
    /// The state of a petition (G13), in [`PetitionReport::state`](super::report::PetitionReport).
    PetitionState {
        OnItsWay = "on its way",
        NotTaken = "not taken",
        Waiting = "waiting",
        TakenUp = "taken up",
        Refused = "refused",
        Expired = "expired",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{governance::State, id::Id, sync::outbox::SentFate};

    #[test]
    fn every_reported_word_is_a_state() {
        let id = Id::ZERO;
        let open = [State::Open, State::Ratified, State::Passed, State::Outvoted(id)];
        let lost = [State::Defeated, State::Waiting, State::Displaced(id)];
        for state in open.iter().chain(&lost) {
            assert!(OperationState::parse(state.word()).is_some(), "{state:?}");
        }
        let sent = [SentFate::OnItsWay, SentFate::NotTaken(String::new()), SentFate::Waiting];
        for fate in sent.iter().chain(&[SentFate::TakenUp(id), SentFate::Expired]) {
            assert!(PetitionState::parse(fate.word()).is_some(), "{fate:?}");
        }
        assert_eq!(String::from(CarryOutcome::Newer), "newer");
        assert_eq!(CarryOutcome::parse("from the future"), None);
    }
}
