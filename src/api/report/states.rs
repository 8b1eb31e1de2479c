//! States that reports carry as one word. The program itself compares variants, not words.

use crate::sync::How;

/// Declares an enum with one word per variant, or the words of an existing enum. `parse` returns `None` for words of newer versions.
macro_rules! states {
    ($(#[$about:meta])* $name:ident { $($(#[$is:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum $name { $($(#[$is])* $variant,)+ }

        $crate::api::report::states::states!(@words $name { $($variant = $word,)+ });
    };
    (@words $name:ident { $($variant:ident = $word:literal,)+ }) => {
        impl $name {
            /// The state with this word.
            #[allow(dead_code, reason = "the words of some enums are only written")]
            pub(crate) fn parse(word: &str) -> Option<$name> {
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
    /// The result of importing a bundle, in [`Carried::outcome`](super::Carried).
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
    /// A task whose progress a face shows in its own words.
    ProgressTask {
        Hashing = "hashing",
    }
}

// In `Peer::found`.
states!(@words How {
    Inbound = "inbound",
    Told = "told",
    Lan = "lan",
    Broadcast = "broadcast",
    Dht = "dht",
    Page = "page",
    Exchange = "exchange",
    Remembered = "remembered",
});

states! {
    /// How often a page is updated, in [`Following::pace`](super::Following) and in the file of follow settings.
    PaceKind {
        Live = "live",
        Every = "every",
        Paused = "paused",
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
