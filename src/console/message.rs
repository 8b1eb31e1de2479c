//! Shows a message: its fact, its causes, and the steps that need no terminal.
//!
//! The first step with a command or an option goes into a fold. All that follows it goes there too, because it may refer to that step.

use djdns_base::util::message::{Message, Part};
use maud::{Html, html};

use super::{
    markup::{StatusTone, render_sentence, sentence_case},
    ui::{collapsible, notice},
};

/// The sentences of a message, in their order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MessageLayout {
    pub in_sight: Vec<String>,
    pub for_terminal: Vec<String>,
}

impl MessageLayout {
    pub(crate) fn new(message: &Message) -> MessageLayout {
        let mut sentences =
            Vec::from_iter((!message.fact.is_empty()).then(|| message.fact.clone()));
        let mut first_for_terminal = None;
        let mut follows_step = false;

        for (joint, part) in message.parts() {
            let (text, is_step, is_for_terminal) = match part {
                Part::Cause(cause) => (cause.clone(), false, false),
                Part::Step(step) => (step.to_text(), true, step.is_for_terminal()),
            };
            if text.is_empty() {
                continue;
            }

            // A joint such as ", or " continues a sentence. A fact or a cause still stays apart from a command.
            let continues = !joint.contains(['\n', '.']) && (follows_step || !is_for_terminal);
            match sentences.last_mut().filter(|_| continues) {
                Some(last) => last.extend([joint, text.as_str()]),
                None => sentences.push(text),
            }
            if is_for_terminal {
                first_for_terminal.get_or_insert(sentences.len() - 1);
            }
            follows_step = is_step;
        }

        let for_terminal = sentences.split_off(first_for_terminal.unwrap_or(sentences.len()));
        MessageLayout { in_sight: sentences, for_terminal }
    }

    /// The lines that are in sight, for a place that has no fold.
    pub(crate) fn to_text(&self) -> String {
        self.in_sight.join("\n")
    }
}

/// A clause with a capital and a full stop. A name at its beginning keeps its case, and an item of a list stays as it is.
fn to_full_sentence(clause: &str) -> String {
    match clause {
        _ if clause.starts_with(' ') => clause.trim_start().trim_start_matches("- ").to_owned(),
        _ if let Some(item) = clause.strip_prefix("* ") => item.to_owned(),
        _ if clause.ends_with([':', '?', '…']) => sentence_case(clause),
        _ => sentence_case(clause.trim_end_matches('.')) + ".",
    }
}

/// Each line of a text as a paragraph.
pub fn render_text(text: &str) -> Html {
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    html! { @for line in lines { p { (render_sentence(&to_full_sentence(line))) } } }
}

/// Empty without steps.
pub(crate) fn render_terminal_fold(steps: &[String]) -> Html {
    html! { @if !steps.is_empty() { (collapsible("Steps in a terminal", render_text(&steps.join("\n")))) } }
}

/// A message without buttons, which may therefore stand inside a form.
pub fn render_message(message: &Message) -> Html {
    render_with_buttons(message, html! {})
}

pub(crate) fn render_with_buttons(message: &Message, buttons: Html) -> Html {
    let layout = MessageLayout::new(message);
    html! { (render_text(&layout.to_text())) (buttons) (render_terminal_fold(&layout.for_terminal)) }
}

/// [`render_message`] in a box.
pub(crate) fn render_notice(tone: StatusTone, message: &Message) -> Html {
    notice(tone, "", render_message(message))
}

#[cfg(test)]
mod tests {
    use djdns_base::util::message::{message, step};

    use super::*;

    #[track_caller]
    fn check(message: &Message, in_sight: &[&str], for_terminal: &[&str]) {
        let layout = MessageLayout::new(message);
        assert_eq!(layout.in_sight, in_sight);
        assert_eq!(layout.for_terminal, for_terminal);
    }

    #[test]
    fn no_step_is_shown_without_the_step_before() {
        let message = message!("the page is a copy"; "It takes no changes")
            .step("Ask a member")
            .step(step!("Or run "["djdns page switch"]))
            .step("Then make your change there");
        check(
            &message,
            &["the page is a copy", "It takes no changes", "Ask a member"],
            &["Or run `djdns page switch`", "Then make your change there"],
        );
    }

    #[test]
    fn a_sentence_of_steps_stays_whole() {
        let fact = || message!("DNS is not served");
        check(
            &fact().step(step!(["djdns serve"])).joined(": "),
            &["DNS is not served"],
            &["`djdns serve`"],
        );
        check(
            &fact().step("Wait").step(step!("add " {"--now"})).joined(", or "),
            &["DNS is not served"],
            &["Wait, or add --now"],
        );
    }

    #[test]
    fn words_that_look_like_a_command_stay_in_their_place() {
        let words = "You proposed the text “Use --fast. Or `djdns stop`. <b>”";
        check(&words.into(), &[words], &[]);
        assert!(render_message(&words.into()).into_string().contains("&lt;b&gt;"));
    }
}
