//! The one value for a failure, a warning and a problem: a code, a fact, causes and steps.
//!
//! Each face shows the steps in its own way, so only a step may name a command or an option.
//! [`Message`] has no `Display`: text that is made from it has lost the steps.

use std::fmt::{self, Display};

use serde::{Deserialize, Serialize};

/// The first word of this program's commands.
const PROGRAM: &str = "djdns";

/// What has happened, why, and what the user can do.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// What has happened, in one line.
    pub fact: String,
    // Boxed, because a message is the error of most results.
    details: Option<Box<Details>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Details {
    code: Option<String>,
    /// Each part with the text that precedes it in a terminal.
    parts: Vec<(String, Part)>,
}

/// A part of a message after its fact.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Part {
    /// A reason, a consequence or a list.
    Cause(String),
    Step(Step),
}

/// One thing that the user can do, as a sentence with commands, as an action of the console, or as both.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    pieces: Vec<Piece>,
    action: Option<StepAction>,
}

/// A piece of a step's sentence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Piece {
    Words(String),
    /// A command line, or options to add to one. It is printed in backticks.
    Command(String),
    /// An option that is printed without backticks.
    Option(String),
}

/// An action that the console can perform. Its type belongs to a higher crate, so it is kept serialized.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepAction(pub String);

/// Formats a [`Message`] from a fact, and optionally a cause: `message!("{name} is lost"; "The disk has {}", fault)`.
#[macro_export]
macro_rules! message {
    ($fact:literal $(, $argument:expr)*; $($cause:tt)+) => {
        $crate::util::message::Message::new(format!($fact $(, $argument)*)).cause(format!($($cause)+))
    };
    ($($fact:tt)+) => {
        $crate::util::message::Message::new(format!($($fact)+))
    };
}
pub use message;

/// Formats a [`Step`] from pieces, each of which is a format string.
///
/// Words are `"text"` or `("text {}", argument)`. A command is `["djdns vote {}", id]`, and a bare option is `{"--as"}`.
#[macro_export]
macro_rules! step {
    (@piece [$($command:tt)+]) => { $crate::util::message::Piece::Command(format!($($command)+)) };
    (@piece {$($option:tt)+}) => { $crate::util::message::Piece::Option(format!($($option)+)) };
    (@piece ($($words:tt)+)) => { $crate::util::message::Piece::Words(format!($($words)+)) };
    (@piece $words:literal) => { $crate::util::message::Piece::Words(format!($words)) };
    ($($piece:tt)+) => {
        $crate::util::message::Step::from_pieces(vec![$($crate::step!(@piece $piece)),+])
    };
}
pub use step;

/// Whatever can be shown as a message. Any text is a mere fact.
pub trait ToMessage {
    /// The whole message.
    fn to_message(&self) -> Message;
}

impl<T: Display + ?Sized> ToMessage for T {
    fn to_message(&self) -> Message {
        Message::new(self.to_string())
    }
}

impl ToMessage for Message {
    fn to_message(&self) -> Message {
        self.clone()
    }
}

impl ToMessage for &Message {
    fn to_message(&self) -> Message {
        Message::clone(self)
    }
}

/// A hint that only says what to do is a message without a fact.
impl ToMessage for Step {
    fn to_message(&self) -> Message {
        Message::default().step(self.clone())
    }
}

/// Implements [`ToMessage`] with the type's method `message`. Such a type cannot have `Display`, so it always keeps its steps.
#[macro_export]
macro_rules! to_message {
    ($type:ty) => {
        impl $crate::util::message::ToMessage for $type {
            fn to_message(&self) -> $crate::util::message::Message {
                self.message()
            }
        }

        impl $crate::util::message::ToMessage for &$type {
            fn to_message(&self) -> $crate::util::message::Message {
                self.message()
            }
        }
    };
}
pub use to_message;

/// Implements `Display` with the type's method `message`, for a documented type or a `std::error::Error`.
///
/// Pass on `value.message()`, because the value itself counts as a mere fact.
#[macro_export]
macro_rules! display_message {
    ($type:ty $(, $argument:expr)?) => {
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(&self.message($($argument)?).to_text())
            }
        }
    };
}
pub use display_message;

impl Message {
    pub fn new(fact: impl Into<String>) -> Message {
        Message { fact: fact.into(), details: None }
    }

    /// Adds a reason, a consequence or a list, on a new line. An empty text adds nothing.
    pub fn cause(self, text: impl Into<String>) -> Message {
        self.with_part(Part::Cause(text.into()))
    }

    /// Adds a step, on a new line. `None` adds nothing.
    pub fn step(self, step: impl Into<Step>) -> Message {
        self.with_part(Part::Step(step.into()))
    }

    fn with_part(mut self, part: Part) -> Message {
        self.details().parts.push(("\n".to_owned(), part));
        self
    }

    fn details(&mut self) -> &mut Details {
        self.details.get_or_insert_default()
    }

    /// Keeps the part that was just added on the previous line of a terminal, after `joint`.
    pub fn joined(mut self, joint: &str) -> Message {
        if let Some((last_joint, _)) = self.details().parts.last_mut() {
            joint.clone_into(last_joint);
        }
        self
    }

    /// Continues the last line.
    pub fn and(mut self, words: &str) -> Message {
        let mut parts = self.details.iter_mut().flat_map(|details| &mut details.parts);
        match parts.rfind(|(_, part)| part.has_text()) {
            Some((_, Part::Cause(cause))) => cause.push_str(words),
            Some((_, Part::Step(step))) => step.pieces.push(Piece::Words(words.to_owned())),
            None => self.fact.push_str(words),
        }
        self
    }

    /// Continues the fact with the fact of `inner`, whose causes and steps come first.
    pub fn because(self, inner: impl ToMessage) -> Message {
        self.continue_with(inner.to_message())
    }

    fn continue_with(mut self, inner: Message) -> Message {
        self.fact += &inner.fact;
        if let Some(inner) = inner.details {
            let details = self.details();
            details.code = details.code.take().or(inner.code);
            details.parts.splice(..0, inner.parts);
        }
        self
    }

    /// Appends another message, whose fact becomes a cause.
    pub fn then(self, other: impl ToMessage) -> Message {
        self.append(other.to_message())
    }

    fn append(self, other: Message) -> Message {
        let mut message = self.cause(other.fact);
        if let Some(other) = other.details {
            message.details().parts.extend(other.parts);
        }
        message
    }

    /// Sets the word by which programs know this message, such as `no-daemon`.
    pub fn with_code(mut self, code: &str) -> Message {
        self.details().code = Some(code.to_owned());
        self
    }

    pub fn code(&self) -> Option<&str> {
        self.details.as_ref()?.code.as_deref()
    }

    /// The causes and the steps in order, each with the text that precedes it in a terminal.
    pub fn parts(&self) -> impl Iterator<Item = (&str, &Part)> {
        let parts = self.details.iter().flat_map(|details| &details.parts);
        parts.filter(|(_, part)| !part.is_empty()).map(|(joint, part)| (joint.as_str(), part))
    }

    pub fn causes(&self) -> impl Iterator<Item = &str> {
        self.parts().filter_map(|(_, part)| match part {
            Part::Cause(cause) => Some(cause.as_str()),
            Part::Step(_) => None,
        })
    }

    pub fn steps(&self) -> impl Iterator<Item = &Step> {
        self.parts().filter_map(|(_, part)| match part {
            Part::Cause(_) => None,
            Part::Step(step) => Some(step),
        })
    }

    /// The text for a terminal or a log.
    pub fn to_text(&self) -> String {
        self.to_text_for(PROGRAM)
    }

    /// [`Message::to_text`] for a shell that finds djdns as `program`.
    pub fn to_text_for(&self, program: &str) -> String {
        let mut text = self.fact.clone();
        for (joint, part) in self.parts().filter(|(_, part)| part.has_text()) {
            // A message may consist of steps alone.
            if !text.is_empty() {
                text += joint;
            }
            match part {
                Part::Cause(cause) => text += cause,
                Part::Step(step) => text += &step.to_text_for(program),
            }
        }
        text
    }

    /// The message with every text in it rewritten.
    pub fn map_texts(mut self, rewrite: &dyn Fn(&str) -> String) -> Message {
        self.fact = rewrite(&self.fact);
        for (_, part) in self.details.iter_mut().flat_map(|details| &mut details.parts) {
            match part {
                Part::Cause(cause) => *cause = rewrite(cause),
                Part::Step(step) => {
                    for Piece::Words(text) | Piece::Command(text) | Piece::Option(text) in
                        &mut step.pieces
                    {
                        *text = rewrite(text);
                    }
                }
            }
        }
        self
    }

    /// The text of the causes and the steps.
    pub fn remedy_text(&self) -> String {
        Message { fact: String::new(), details: self.details.clone() }.to_text()
    }
}

impl From<String> for Message {
    fn from(fact: String) -> Message {
        Message::new(fact)
    }
}

impl From<&str> for Message {
    fn from(fact: &str) -> Message {
        Message::new(fact)
    }
}

impl Part {
    fn has_text(&self) -> bool {
        match self {
            Part::Cause(cause) => !cause.is_empty(),
            Part::Step(step) => step.pieces.iter().any(|piece| !piece.text().is_empty()),
        }
    }

    fn is_empty(&self) -> bool {
        !self.has_text() && !matches!(self, Part::Step(Step { action: Some(_), .. }))
    }
}

impl Step {
    /// The constructor of [`step!`].
    pub fn from_pieces(pieces: Vec<Piece>) -> Step {
        Step { pieces, action: None }
    }

    /// A step without words, which only the console shows.
    pub fn button(action: impl Into<StepAction>) -> Step {
        Step::default().action(action)
    }

    /// Names the action with which the console performs this step.
    pub fn action(self, action: impl Into<StepAction>) -> Step {
        Step { action: Some(action.into()), ..self }
    }

    /// Continues the sentence.
    pub fn and(mut self, more: impl Into<Step>) -> Step {
        let more = more.into();
        self.pieces.extend(more.pieces);
        self.action = self.action.or(more.action);
        self
    }

    pub fn pieces(&self) -> &[Piece] {
        &self.pieces
    }

    pub fn action_data(&self) -> Option<&StepAction> {
        self.action.as_ref()
    }

    /// The command lines in the sentence. Options that are to be added to a command do not count.
    pub fn commands(&self) -> impl Iterator<Item = &str> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Command(command) if !command.starts_with('-') => Some(command.as_str()),
            _ => None,
        })
    }

    /// The first of [`Step::commands`].
    pub fn command(&self) -> Option<&str> {
        self.commands().next()
    }

    /// Whether the sentence names a command or an option.
    pub fn is_for_terminal(&self) -> bool {
        self.pieces.iter().any(|piece| !matches!(piece, Piece::Words(_)))
    }

    /// The sentence, with its commands in backticks.
    pub fn to_text(&self) -> String {
        self.to_text_for(PROGRAM)
    }

    fn to_text_for(&self, program: &str) -> String {
        let text = fmt::from_fn(|f| {
            self.pieces.iter().try_for_each(|piece| match piece {
                Piece::Command(command) => write!(f, "`{}`", name_program(command, program)),
                Piece::Words(text) | Piece::Option(text) => f.write_str(text),
            })
        });
        text.to_string()
    }
}

/// A command line for a shell that finds djdns as `program`.
pub fn name_program(command: &str, program: &str) -> String {
    match command.split_once(' ') {
        Some((PROGRAM, arguments)) => format!("{program} {arguments}"),
        _ => command.to_owned(),
    }
}

impl From<String> for Step {
    fn from(words: String) -> Step {
        Step::from_pieces(vec![Piece::Words(words)])
    }
}

impl From<&str> for Step {
    fn from(words: &str) -> Step {
        Step::from(words.to_owned())
    }
}

impl From<Option<Step>> for Step {
    fn from(step: Option<Step>) -> Step {
        step.unwrap_or_default()
    }
}

impl Piece {
    pub fn text(&self) -> &str {
        let (Piece::Words(text) | Piece::Command(text) | Piece::Option(text)) = self;
        text
    }
}

#[cfg(test)]
mod tests {
    use super::{Message, Step, StepAction};

    #[test]
    fn parts_keep_their_order_and_their_lines() {
        let page = "club";
        let said = message!("{page} has {} peers", 0; "All are off")
            .step(step!(["djdns peers"] " lists them"))
            .joined(". ")
            .step(None::<Step>)
            .joined(": ")
            .step(Step::button(StepAction("open".into())))
            .step(step!(("Or run {}", "it") " with " {"--as"} " and " ["--page {page}"]))
            .and(" again");

        assert_eq!(
            said.to_text(),
            "club has 0 peers\nAll are off. `djdns peers` lists them\nOr run it with --as and `--page club` again"
        );
        assert_eq!(said.causes().collect::<Vec<_>>(), ["All are off"]);
        let commands: Vec<_> = said.steps().map(Step::command).collect();
        assert_eq!(commands, [Some("djdns peers"), None, None]);
    }

    #[test]
    fn an_inner_message_keeps_its_steps_and_its_code() {
        let inner = message!("no key").step("Restore it").with_code("no-key");
        let said = message!("no peers: ").step("Restart").because(&inner);

        assert_eq!(said.fact, "no peers: no key");
        assert_eq!(said.remedy_text(), "Restore it\nRestart");
        assert_eq!(said.code(), Some("no-key"));
        assert_eq!(Message::new("a").then(inner).to_text(), "a\nno key\nRestore it");
    }

    #[test]
    fn only_a_command_gets_the_path_of_the_program() {
        let said = message!("she wrote “`djdns stop`”").step(step!("Run "["djdns status"]));
        assert_eq!(said.to_text_for("./djdns"), "she wrote “`djdns stop`”\nRun `./djdns status`");
    }
}
