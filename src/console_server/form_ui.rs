//! The user interface of one submitted form.

use std::sync::{Arc, Mutex};

use super::uploads::Upload;
use crate::{
    client::{ClientError, Passphrase, Result, Ui},
    mutex::lock,
};

/// Supplies the form's passphrase and collects notes. It confirms nothing: consent is a checkbox of the form.
///
/// The passphrase is erased when the action's client is dropped.
pub struct FormUi {
    pub passphrase: Option<Passphrase>,
    pub notes: Arc<Mutex<Vec<String>>>,
    /// The upload whose browser shows the progress.
    pub upload: Option<Arc<Upload>>,
}

impl Ui for FormUi {
    fn passphrase(&self, key: &str) -> Result<Passphrase> {
        self.passphrase.clone().ok_or_else(|| ClientError::refused(passphrase_needed(key)))
    }

    fn note(&self, message: &str) {
        lock(&self.notes).push(message.to_owned());
    }

    fn progress(&self, task: &str, done: u64, total: u64) {
        if let Some(upload) = &self.upload {
            upload.report_progress(task, done, total);
        }
    }
}

/// The error for a form that has no passphrase for an encrypted key.
pub fn passphrase_needed(key: &str) -> String {
    format!("the key `{key}` has a passphrase. Enter it in the form")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_form_has_a_passphrase_and_confirms_nothing() {
        let notes: Arc<Mutex<Vec<String>>> = Arc::default();
        let ui = FormUi {
            passphrase: Some("secret".to_owned().into()),
            notes: notes.clone(),
            upload: None,
        };
        assert_eq!(ui.passphrase("ann").unwrap().as_str(), "secret");
        assert!(!ui.can_confirm() && !ui.confirm("Replace the page?").unwrap());
        ui.note("a warning");
        assert_eq!(*lock(&notes), ["a warning"]);
        let error = FormUi { passphrase: None, notes, upload: None }.passphrase("ann").unwrap_err();
        assert!(error.to_string().contains("`ann` has a passphrase"), "{error}");
    }
}
