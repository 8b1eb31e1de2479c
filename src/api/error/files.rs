//! Turns the errors of files into errors of the client.

use std::{io, path::Path};

use djdns_os::path_error;
use djdns_store::StoreError;

use super::{action::ActionError, client::ClientError};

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
        ClientError::refused(explain_data_dir_error(&error).unwrap_or_else(|| format!("{error:#}")))
    }
}

/// Explains an error about a path in the data directory, if its cause can be found. Added context is advice.
fn explain_data_dir_error(error: &anyhow::Error) -> Option<String> {
    let (path, source, advice) = match error.downcast_ref::<StoreError>()? {
        StoreError::Io { path, source, .. } => {
            (path, source, "Correct that, or choose another --data-dir")
        }
        StoreError::NotAllowed { path, source } => {
            (path, source, "The directory has to belong to the user that runs djdns")
        }
        _ => return None,
    };
    let cause = path_error::cause(path, source)?;
    let advice = match error.chain().next().filter(|outer| !outer.is::<StoreError>()) {
        Some(client) => client.to_string(),
        None => advice.to_owned(),
    };
    Some(ActionError::DataDirUnusable { cause, advice: Some(advice) }.to_string())
}
