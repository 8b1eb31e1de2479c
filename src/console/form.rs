//! Shows a refused form again, with its input and with the error at its field.
//!
//! A view names each of its forms with [`Console::form`], puts [`Form::marker`] inside it, and takes the value and the error
//! of each field from the [`Form`]. If no field shows the error, the frame shows it above the view.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use maud::{Markup, html};

use super::{Console, Fields, OwnKey, ui};
use crate::text::capitalize;

/// A form that was submitted and refused.
#[derive(Debug)]
pub(crate) struct RefusedForm {
    input: Fields,
    field: Option<&'static str>,
    message: String,
    is_shown: AtomicBool,
}

impl RefusedForm {
    /// Keeps the input, except secrets. `field` is the field that the error is about.
    pub(crate) fn new(input: &Fields, field: Option<&'static str>, message: &str) -> RefusedForm {
        let input = Fields(
            input
                .0
                .iter()
                .filter(|(name, _)| name != "passphrase" && name != "token")
                .cloned()
                .collect(),
        );
        // Errors are written to follow "error: ".
        let message = capitalize(message);
        RefusedForm { input, field, message, is_shown: AtomicBool::new(false) }
    }

    /// Whether the view has shown the error at its field.
    pub(super) fn is_shown(&self) -> bool {
        self.is_shown.load(Ordering::Relaxed)
    }
}

/// The state of one form of a view.
#[derive(Clone, Debug, Default)]
pub(crate) struct Form {
    name: String,
    refused: Option<Arc<RefusedForm>>,
}

impl Console<'_> {
    /// The form with this name, which must be unique in its view.
    pub(crate) fn form(&self, name: &str) -> Form {
        let refused = self.report.as_ref().and_then(|report| report.refused.clone());
        Form {
            name: name.to_owned(),
            refused: refused.filter(|form| form.input.get("form") == name),
        }
    }

    /// The name of the form that was just refused.
    pub(super) fn refused_form(&self) -> Option<&str> {
        Some(self.report.as_ref()?.refused.as_ref()?.input.get("form"))
    }
}

impl Form {
    /// The hidden field that tells the forms of a view apart.
    pub(crate) fn marker(&self) -> Markup {
        html! { input type="hidden" name="form" value=(self.name); }
    }

    /// Whether this form was refused. A fold around it must then be open.
    pub(crate) fn is_refused(&self) -> bool {
        self.refused.is_some()
    }

    /// The user's input in a field of the refused form, or else `default`.
    pub(crate) fn value<'a>(&'a self, field: &str, default: &'a str) -> &'a str {
        self.refused.as_ref().map_or(default, |form| form.input.exact(field))
    }

    /// Whether the refused form had this value in one of the fields of this name.
    pub(crate) fn has(&self, field: &str, value: &str) -> bool {
        self.refused.as_ref().is_some_and(|form| form.input.all(field).any(|sent| sent == value))
    }

    /// Whether the error is about this field. Unlike [`Form::error`], this leaves the error to the frame.
    pub(crate) fn is_about(&self, field: &str) -> bool {
        self.refused.as_ref().is_some_and(|form| form.field == Some(field))
    }

    /// The error of a field. The caller must show it, because the frame then does not.
    pub(crate) fn error(&self, field: &str) -> Option<&str> {
        let form = self.refused.as_ref().filter(|form| form.field == Some(field))?;
        form.is_shown.store(true, Ordering::Relaxed);
        Some(&form.message)
    }

    /// A text field with its label, its value and its error.
    pub(crate) fn input(&self, input: Input<'_>) -> Markup {
        let error = self.error(input.name);
        let control = html! {
            input name=(input.name) value=(self.value(input.name, input.value)) autocomplete="off"
                autocapitalize="none" spellcheck="false" aria-invalid=[error.map(|_| "true")];
        };
        ui::field(
            input.label,
            control,
            if error.is_some() { "" } else { input.hint },
            error.unwrap_or_default(),
        )
    }

    /// The fields that choose the signing key, and that take its passphrase.
    pub(crate) fn signature(&self, keys: &[OwnKey]) -> Markup {
        let locked: Vec<&str> =
            keys.iter().filter(|key| key.locked).map(|key| &*key.name).collect();
        html! {
            @match keys {
                [] => {}
                [key] => { input type="hidden" name="as" value=(key.name); }
                keys => (ui::field("Sign as", html! {
                    select name="as" {
                        @for key in keys { option value=(key.name) selected[self.value("as", "") == key.name] { (key.name) } }
                    }
                }, "", "")),
            }
            @if !locked.is_empty() {
                @let error = self.error("passphrase");
                (ui::field(&format!("Passphrase of {}", locked.join(" or ")), html! {
                    input type="password" name="passphrase" autocomplete="off" required[keys.len() == 1]
                        aria-invalid=[error.map(|_| "true")];
                }, "", error.unwrap_or_default()))
            }
        }
    }
}

/// A text field, for [`Form::input`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Input<'a> {
    name: &'a str,
    label: &'a str,
    value: &'a str,
    hint: &'a str,
}

impl<'a> Input<'a> {
    pub(crate) fn new(name: &'a str, label: &'a str) -> Input<'a> {
        Input { name, label, value: "", hint: "" }
    }

    /// Sets the value that the field has at first.
    pub(crate) fn value(self, value: &'a str) -> Input<'a> {
        Input { value, ..self }
    }

    pub(crate) fn hint(self, hint: &'a str) -> Input<'a> {
        Input { hint, ..self }
    }
}
