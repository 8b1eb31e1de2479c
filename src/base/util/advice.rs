//! A message in two parts: what happened, and its cause and remedy. The console folds the second part away.

use std::fmt;

/// A fact and its remedy, which may be empty and may have several lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    pub fact: String,
    separator: &'static str,
    pub remedy: String,
}

/// Formats an [`Advice`]: `advice!("{name} is lost"; "Run {}", command)`.
#[macro_export]
macro_rules! advice {
    ($fact:literal $(, $argument:expr)* $(,)?) => {
        $crate::util::advice::Advice::from(format!($fact $(, $argument)*))
    };
    ($fact:literal $(, $argument:expr)*; $($remedy:tt)+) => {
        $crate::util::advice::Advice::new(format!($fact $(, $argument)*), format!($($remedy)+))
    };
}
pub use advice;

/// Implements `Display` with the type's method `advice`.
#[macro_export]
macro_rules! display_advice {
    ($type:ty $(, $argument:expr)?) => {
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(&self.advice($($argument)?), f)
            }
        }
    };
}
pub use display_advice;

impl Advice {
    pub fn new(fact: String, remedy: String) -> Advice {
        Advice { fact, separator: "\n", remedy }
    }

    /// An advice whose remedy follows on the same line.
    pub fn in_one_line(fact: String, remedy: String) -> Advice {
        Advice { fact, separator: ": ", remedy }
    }

    /// Reads a message that exists only as text: in a documented `String` field, or as the error of a lower layer.
    ///
    /// The first line of such a message says what happened.
    pub fn quoting(message: impl fmt::Display) -> Advice {
        let message = message.to_string();
        let (fact, remedy) = message.split_once('\n').unwrap_or((&message, ""));
        Advice::new(fact.to_owned(), remedy.to_owned())
    }

    /// Continues the fact with a cause. The remedy of the cause comes first.
    pub fn because(self, cause: Advice) -> Advice {
        Advice { fact: self.fact + &cause.fact, ..cause }.then(&self.remedy)
    }

    /// [`Advice::because`] with [`Advice::quoting`].
    pub fn quote(self, cause: impl fmt::Display) -> Advice {
        self.because(Advice::quoting(cause))
    }

    /// Adds lines to the remedy.
    pub fn then(mut self, lines: &str) -> Advice {
        if !self.remedy.is_empty() && !lines.is_empty() {
            self.remedy.push('\n');
        }
        self.remedy += lines;
        self
    }

    /// Continues the last line.
    pub fn and(mut self, words: &str) -> Advice {
        let last = if self.remedy.is_empty() { &mut self.fact } else { &mut self.remedy };
        last.push_str(words);
        self
    }
}

impl From<String> for Advice {
    fn from(fact: String) -> Advice {
        Advice::new(fact, String::new())
    }
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.remedy.is_empty() { "" } else { self.separator };
        f.pad(&format!("{}{separator}{}", self.fact, self.remedy))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_cause_joins_both_parts() {
        let said = advice!("no peers: "; "Restart").quote("no key\nRestore it").and(" djdns");
        assert_eq!((&*said.fact, &*said.remedy), ("no peers: no key", "Restore it\nRestart djdns"));
        assert_eq!(said.to_string(), "no peers: no key\nRestore it\nRestart djdns");
        assert_eq!(advice!("{} peers", 0).and(" yet").to_string(), "0 peers yet");
    }
}
