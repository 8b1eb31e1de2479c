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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_has_one_word() {
        assert_eq!(String::from(CarryOutcome::Newer), "newer");
        assert_eq!(CarryOutcome::parse("from the future"), None);
    }
}
