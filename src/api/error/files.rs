//! Turns the errors of files and of other libraries into messages and errors of the client.

use std::{error::Error, io, path::Path};

use djdns_base::util::message::{Message, Step, step};
use djdns_os::path_error;
use djdns_store::{StoreError, content::ContentError};

use super::{action::ActionError, client::ClientError, seal::SealError};
use crate::failure::Failure;

impl ClientError {
    #[doc(hidden)]
    pub fn from_file_error(action: &str, path: &Path, error: &io::Error) -> ClientError {
        let cause = path_error::cause(path, error).unwrap_or_else(|| error.to_string());
        let action = action.to_owned();
        let path = path.to_owned();
        ClientError::File { action, path, io_kind: error.kind(), cause }
    }
}

impl From<anyhow::Error> for ClientError {
    fn from(error: anyhow::Error) -> ClientError {
        ClientError::refused(
            explain_data_dir_error(&error).unwrap_or_else(|| describe_chain(&*error)),
        )
    }
}

impl From<ContentError> for Failure {
    fn from(error: ContentError) -> Failure {
        Failure::refused(error.message())
    }
}

/// An error with its sources, as one message that has the steps of each.
pub fn describe_chain(error: &(dyn Error + 'static)) -> Message {
    let message = if let Some(failure) = error.downcast_ref::<Failure>() {
        failure.message()
    } else if let Some(error) = error.downcast_ref::<ClientError>() {
        error.message()
    } else if let Some(error) = error.downcast_ref::<StoreError>() {
        error.message()
    } else if let Some(error) = error.downcast_ref::<ContentError>() {
        error.message()
    } else if let Some(error) = error.downcast_ref::<SealError>() {
        error.message()
    } else {
        Message::new(error.to_string())
    };

    let Some(source) = error.source().map(describe_chain) else { return message };
    if message.parts().next().is_none() {
        message.and(": ").because(source)
    } else {
        message.cause(source.to_text()).joined(": ")
    }
}

fn explain_data_dir_error(error: &anyhow::Error) -> Option<Message> {
    let (path, source, remedy) = match error.downcast_ref::<StoreError>()? {
        StoreError::Io { path, source, .. } => {
            (path, source, step!("Correct that, or choose another " {"--data-dir"}))
        }
        StoreError::NotAllowed { path, source } => {
            (path, source, Step::from("The directory has to belong to the user that runs djdns"))
        }
        _ => return None,
    };
    let cause = path_error::cause(path, source)?;
    let context = error.chain().next().filter(|outer| !outer.is::<StoreError>());
    let remedy = context.map_or(remedy, |context| context.to_string().into());
    Some(ActionError::DataDirUnusable { cause, remedy: Some(remedy) }.message())
}
