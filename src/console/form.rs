//! Shows a refused form again, with its input and with the error at its field.
//!
//! A view names each of its forms with [`Console::form_state`], puts [`FormState::render_form_name_field`] inside it, and takes the value and the error
//! of each field from the [`FormState`]. If no field shows the error, the frame shows it above the view.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use djdns_api::text::capitalize;
use djdns_base::util::message::Message;
use maud::{Html, html};

use super::{Console, FormFields, OwnKey, markup::render_sentence, message::MessageLayout, ui};

/// The field that has a question to which the user has said yes. A form can have several.
pub(super) const CONSENT_FIELD: &str = "consent";
/// The same for an offer to which the user has said no.
pub(super) const DECLINED_FIELD: &str = "declined";

/// The fields that are never sent back to the browser, with their labels.
const SECRET_FIELDS: [(&str, &str); 2] = [("passphrase", "Passphrase"), ("token", "Access token")];

/// A form that was submitted and refused.
#[derive(Debug)]
pub struct RefusedForm {
    input: FormFields,
    field: Option<String>,
    message: String,
    /// Whether the frame has to show the message, because a field cannot have a fold or a button.
    has_details: bool,
    is_shown: AtomicBool,
    /// The question of consent at which the action has stopped.
    question: Option<String>,
    /// Whether the action also goes on after a no.
    is_offer: bool,
    /// The secret fields that were filled in, with their labels.
    secrets: Vec<(&'static str, &'static str)>,
}

impl RefusedForm {
    /// Keeps the input, except secrets. `field` is the field that the error is about.
    pub fn new(input: &FormFields, field: Option<String>, message: &Message) -> RefusedForm {
        let mut secrets = SECRET_FIELDS.to_vec();
        secrets.retain(|(name, _)| !input.get_untrimmed(name).is_empty());
        let input = FormFields(
            input
                .0
                .iter()
                .filter(|(name, _)| SECRET_FIELDS.iter().all(|(secret, _)| name != secret))
                .cloned()
                .collect(),
        );
        let has_details =
            message.steps().any(|step| step.is_for_terminal() || step.action_data().is_some());
        // Errors are written to follow "error: ".
        let message = capitalize(&MessageLayout::new(message).to_text());
        RefusedForm {
            input,
            field,
            message,
            has_details,
            is_shown: AtomicBool::new(false),
            question: None,
            is_offer: false,
            secrets,
        }
    }

    /// Sets the question of consent at which the action has stopped. The frame then shows the message, and no field does.
    pub(crate) fn with_question(self, question: Option<String>, is_offer: bool) -> RefusedForm {
        RefusedForm { question, is_offer, ..self }
    }

    /// The open question, as a form that sends the same input again with the user's yes.
    pub(super) fn render_question(&self) -> Option<Html> {
        let question = self.question.as_deref()?;
        Some(html! {
            form .stack method="post" action="do" {
                @for (name, value) in &self.input.0 { input type="hidden" name=(name) value=(value); }
                p { strong { (render_sentence(question)) } }
                @for (name, label) in &self.secrets {
                    (ui::labelled_field(label, html! { input type="password" name=(name) autocomplete="off" required; }, "", ""))
                }
                div .buttons {
                    @if self.is_offer {
                        button name=(CONSENT_FIELD) value=(question) { "Yes" }
                        button .secondary name=(DECLINED_FIELD) value=(question) { "No, go on without" }
                    } @else {
                        button .danger name=(CONSENT_FIELD) value=(question) { "Yes, go on" }
                    }
                    button .secondary .needs-script type="button" data-dismiss-outcome { "Cancel" }
                }
            }
        })
    }

    /// Whether the view has shown the error at its field.
    pub(super) fn is_error_shown(&self) -> bool {
        self.is_shown.load(Ordering::Relaxed) && !self.has_details
    }
}

/// The state of one form of a view.
#[derive(Clone, Debug, Default)]
pub struct FormState {
    name: String,
    refused: Option<Arc<RefusedForm>>,
}

impl Console<'_> {
    /// The form with this name, which must be unique in its view.
    pub fn form_state(&self, name: &str) -> FormState {
        let refused = self.report.as_ref().and_then(|report| report.refused.clone());
        FormState {
            name: name.to_owned(),
            refused: refused.filter(|form| form.input.get("form") == name),
        }
    }

    /// The name of the form that was just refused.
    pub(super) fn refused_form_name(&self) -> Option<&str> {
        Some(self.report.as_ref()?.refused.as_ref()?.input.get("form"))
    }
}

impl FormState {
    /// The hidden field that tells the forms of a view apart.
    pub fn render_form_name_field(&self) -> Html {
        html! { input type="hidden" name="form" value=(self.name); }
    }

    /// Whether this form was refused. A fold around it must then be open.
    pub fn is_refused(&self) -> bool {
        self.refused.is_some()
    }

    /// All input of the refused form.
    pub(crate) fn input(&self) -> Option<&FormFields> {
        self.refused.as_ref().map(|form| &form.input)
    }

    /// The user's input in a field of the refused form, or else `default`.
    pub fn value_or<'a>(&'a self, field: &str, default: &'a str) -> &'a str {
        self.refused.as_ref().map_or(default, |form| form.input.get_untrimmed(field))
    }

    /// Whether the refused form had this value in one of the fields of this name.
    pub fn has_value(&self, field: &str, value: &str) -> bool {
        self.refused
            .as_ref()
            .is_some_and(|form| form.input.get_all(field).any(|sent| sent == value))
    }

    /// Whether the error is about this field. Unlike [`FormState::show_field_error`], this leaves the error to the frame.
    pub(crate) fn has_error_at(&self, field: &str) -> bool {
        self.refused.as_ref().is_some_and(|form| form.field.as_deref() == Some(field))
    }

    /// The error of a field. The caller must show it, because the frame then does not.
    pub(crate) fn show_field_error(&self, field: &str) -> Option<&str> {
        let is_here = |form: &&Arc<RefusedForm>| {
            form.field.as_deref() == Some(field) && form.question.is_none()
        };
        let form = self.refused.as_ref().filter(is_here)?;
        form.is_shown.store(true, Ordering::Relaxed);
        Some(&form.message)
    }

    /// A text field with its label, its value and its error.
    pub fn render_text_input(&self, input: TextInput<'_>) -> Html {
        let error = self.show_field_error(input.name);
        let control = html! {
            input name=(input.name) value=(self.value_or(input.name, input.value)) autocomplete="off"
                autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")];
        };
        ui::labelled_field(
            input.label,
            control,
            if error.is_some() { "" } else { input.hint },
            error.unwrap_or_default(),
        )
    }

    /// The fields that choose the signing key, and that take its passphrase.
    pub fn render_signing_fields(&self, keys: &[OwnKey]) -> Html {
        let locked: Vec<&str> =
            keys.iter().filter(|key| key.locked).map(|key| &*key.name).collect();
        html! {
            @match keys {
                [] => {}
                [key] => { input type="hidden" name="as" value=(key.name); }
                keys => (ui::labelled_field("Sign as", html! {
                    select name="as" {
                        @for key in keys { option value=(key.name) selected[self.value_or("as", "") == key.name] { (key.name) } }
                    }
                }, "", "")),
            }
            @if !locked.is_empty() {
                @let error = self.show_field_error("passphrase");
                (ui::labelled_field(&format!("Passphrase of {}", locked.join(" or ")), html! {
                    input type="password" name="passphrase" autocomplete="off" required[keys.len() == 1]
                        aria-invalid=[error.map(|_| "true")];
                }, "", error.unwrap_or_default()))
            }
        }
    }
}

/// A text field, for [`FormState::render_text_input`].
#[derive(Clone, Copy, Debug)]
pub struct TextInput<'a> {
    name: &'a str,
    label: &'a str,
    value: &'a str,
    hint: &'a str,
}

impl<'a> TextInput<'a> {
    pub fn new(name: &'a str, label: &'a str) -> TextInput<'a> {
        TextInput { name, label, value: "", hint: "" }
    }

    /// Sets the value that the field has at first.
    pub fn with_value(self, value: &'a str) -> TextInput<'a> {
        TextInput { value, ..self }
    }

    pub fn with_hint(self, hint: &'a str) -> TextInput<'a> {
        TextInput { hint, ..self }
    }
}
