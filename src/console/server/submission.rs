//! A submitted form: its fields, its equivalent command, and why it may be refused.

use std::{
    any::Any,
    sync::{Arc, Mutex},
};

use djdns_base::util::message::{Message, ToMessage};
use djdns_client::{
    Client, ClientError, Id, Name, NoteKind, Passphrase, ProposeOptions, SecretText, SignOptions,
    parse,
};

use super::{
    command_line::{CommandLine, abbreviate_if_id},
    uploads::Upload,
};
use crate::{FormFields, build_url};

/// The action of a valid form. It returns the result in plain sentences, one on each line.
pub(crate) type FormAction =
    Box<dyn FnOnce(&mut Client, &mut FormSubmission<'_>) -> Result<String, FormRefusal>>;

/// A form as one part of the console has parsed it. `None`: the form's `act` belongs to another part.
pub type FormParseResult = Result<Option<FormAction>, FormRefusal>;

/// Accepts a form.
pub fn accept_with_action(
    run: impl FnOnce(&mut Client, &mut FormSubmission<'_>) -> Result<String, FormRefusal> + 'static,
) -> FormParseResult {
    Ok(Some(Box::new(run)))
}

/// Why a form was refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormRefusal {
    /// The field that the user must correct, if the error is about one field.
    pub field: Option<&'static str>,
    /// The prefix of the field's name, in a form that has several rows with the same fields.
    pub row: String,
    pub message: Message,
}

impl FormRefusal {
    /// An error of the whole form.
    pub fn new(message: impl ToMessage) -> FormRefusal {
        FormRefusal { field: None, row: String::new(), message: message.to_message() }
    }

    /// An error that is shown at a field.
    pub fn for_field(field: &'static str, message: impl ToMessage) -> FormRefusal {
        FormRefusal { field: Some(field), ..FormRefusal::new(message) }
    }

    /// Shows the error in the row whose fields have this prefix.
    pub fn in_row(self, prefix: &str) -> FormRefusal {
        FormRefusal { row: prefix.to_owned(), ..self }
    }

    /// Shows the error at this field, unless it has a field.
    pub fn with_default_field(self, field: &'static str) -> FormRefusal {
        FormRefusal { field: self.field.or(Some(field)), ..self }
    }
}

impl From<ClientError> for FormRefusal {
    fn from(error: ClientError) -> FormRefusal {
        match error {
            ClientError::WrongPassphrase { .. } => {
                FormRefusal::for_field("passphrase", "the passphrase is wrong")
            }
            error => FormRefusal::new(error.message()),
        }
    }
}

/// Assigns an error to a field: `parse::share(text).at("percent")?`.
pub trait FieldErrorExt<T> {
    fn at_field(self, field: &'static str) -> Result<T, FormRefusal>;
}

impl<T, E: ToMessage + Any> FieldErrorExt<T> for Result<T, E> {
    fn at_field(self, field: &'static str) -> Result<T, FormRefusal> {
        self.map_err(|error| {
            // A client's error has `Display`, which would turn its steps into words.
            let of_client = (&error as &dyn Any).downcast_ref::<ClientError>();
            FormRefusal::for_field(
                field,
                of_client.map_or_else(|| error.to_message(), ClientError::message),
            )
        })
    }
}

/// A submitted form. It has no `Debug`, because it may hold a passphrase.
pub struct FormSubmission<'f> {
    pub fields: &'f FormFields,
    /// Seconds since 1970.
    pub now: u64,
    /// The equivalent command. The options for the fields `as` and `reason` are added to it.
    pub command: CommandLine,
    /// The option of the command that takes the field `reason`.
    pub reason_option: &'static str,
    /// The relative address to show after the action. By default, the view of the field `page`.
    pub back: String,
    /// Whether the browser stays in the form's view, in place of `back`.
    pub stays_in_view: bool,
    /// A page and its invitation, if the console is to complete a request to join in the background.
    pub accepted_invitation: Option<(Id, String)>,
    /// The recovery code that the next view shows.
    pub recovery_code: Option<SecretText>,
    /// The link with a pass that the next view shows.
    pub pass_link: Option<SecretText>,
    /// The folder that the field `upload` names.
    pub upload: Option<Arc<Upload>>,
    /// The client's remarks, which are shown with the result.
    pub notes: Arc<Mutex<Vec<(NoteKind, Message)>>>,
    /// Whether only warnings and a summary of the notes stay in sight.
    pub folds_notes: bool,
}

impl<'f> FormSubmission<'f> {
    pub fn new(fields: &'f FormFields, now: u64) -> FormSubmission<'f> {
        let back = build_url("page", &[("id", fields.get("page"))]);
        FormSubmission {
            fields,
            now,
            command: CommandLine::default(),
            reason_option: "reason",
            back,
            stays_in_view: false,
            accepted_invitation: None,
            recovery_code: None,
            pass_link: None,
            upload: None,
            notes: Arc::default(),
            folds_notes: false,
        }
    }

    /// A field without blanks around it, or an empty text.
    pub fn get(&self, name: &str) -> &'f str {
        self.fields.get(name)
    }

    pub fn optional_field(&self, name: &str) -> Option<String> {
        Some(self.get(name)).filter(|value| !value.is_empty()).map(str::to_owned)
    }

    pub fn required_field(&self, name: &'static str) -> Result<String, FormRefusal> {
        self.optional_field(name)
            .ok_or_else(|| FormRefusal::for_field(name, format!("the field `{name}` is empty")))
    }

    /// Whether a checkbox is checked.
    pub fn is_checked(&self, name: &str) -> bool {
        self.get(name) == "on"
    }

    /// A field that may hold a full id, as short as commands accept it.
    pub fn abbreviated_field(&self, name: &str) -> String {
        abbreviate_if_id(self.get(name))
    }

    /// The field `page`: a page's name or id.
    pub fn page_field(&self) -> Result<String, FormRefusal> {
        parse::parse_page_selector(&self.required_field("page")?).at_field("page")
    }

    /// The field `name` as a domain name.
    pub fn domain_name_field(&self) -> Result<Name, FormRefusal> {
        parse::parse_name(&self.required_field("name")?).at_field("name")
    }

    /// The name of the signing key.
    pub fn signing_key_name(&self) -> Option<String> {
        self.optional_field("as")
    }

    /// The reason for a vote or refusal, or the message of a request.
    pub fn reason(&self) -> Option<String> {
        self.optional_field("reason")
    }

    pub(crate) fn passphrase(&self) -> Option<Passphrase> {
        let text = Some(self.fields.get_untrimmed("passphrase")).filter(|text| !text.is_empty());
        text.map(|text| Passphrase::new(text.to_owned()))
    }

    pub(crate) fn sign_options(&self) -> SignOptions {
        SignOptions { key: self.signing_key_name(), reason: self.reason() }
    }

    pub fn propose_options(&self) -> ProposeOptions {
        ProposeOptions {
            key: self.signing_key_name(),
            reason: self.reason(),
            ..ProposeOptions::default()
        }
    }

    /// The equivalent command, as it is typed in a shell. Empty if the action has none.
    pub(crate) fn command_text(&self) -> String {
        if self.command == CommandLine::default() {
            return String::new();
        }
        let mut command = self.command.clone();
        command
            .add_option("as", self.get("as"))
            .add_option(self.reason_option, self.get("reason"))
            .to_shell_line()
    }
}
