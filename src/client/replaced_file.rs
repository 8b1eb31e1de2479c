//! Decides whether a command's output may replace the file that the user has named.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

use djdns_base::util::message::message;

use crate::{
    Client, ClientError, Result, Risk,
    secrets::{SEARCH_CHUNK_BYTES, SecretKind, SecretSearch},
};

/// Whether a file with this beginning is an earlier output of the same command, which is replaced without a question.
pub type EarlierOutputFn<'a> = &'a dyn Fn(&[u8]) -> bool;

impl Client {
    /// Gets consent to replacing a regular file, unless it is empty or an earlier output. `yes`: the user has consented by the option.
    ///
    /// # Errors
    /// Without consent. Even with it, if the file has a key, belongs to the node, or cannot be read.
    pub fn check_replaceable(
        &self,
        path: &Path,
        is_earlier_output: EarlierOutputFn<'_>,
        yes: bool,
    ) -> Result<()> {
        let failed = |error: io::Error| ClientError::from_file_error("read", path, &error);
        // A link has the name and the place of its target.
        let real = path.canonicalize().map_err(failed)?;
        let mut head = Vec::new();
        let file = File::open(&real).map_err(failed)?;
        file.take(SEARCH_CHUNK_BYTES).read_to_end(&mut head).map_err(failed)?;
        if is_earlier_output(&head) {
            return Ok(());
        }

        let is_empty = head.is_empty();
        let name = real.file_name().unwrap_or_default().to_string_lossy();
        let secret = match SecretSearch::identify_file(&name, &head) {
            _ if self.is_file_of_node(&real) => Some(SecretKind::DataFile),
            Some(kind) => Some(kind),
            None => SecretSearch::for_client(self).find_key(&head),
        };
        if let Some(kind) = secret.filter(|kind| kind.is_key()) {
            return Err(ClientError::refused(
                message!("{} has {kind}, so it is not replaced", path.display())
                    .step("Name another file"),
            ));
        }

        let fact = format!("{} exists, and has other contents", path.display());
        self.require_consent(&Risk::new(fact, "Replace it?"), yes || is_empty)
    }

    fn is_file_of_node(&self, real: &Path) -> bool {
        let data_dir = self.data_dir().ok().and_then(|dir| dir.canonicalize().ok());
        let inside = data_dir.and_then(|dir| real.strip_prefix(dir).ok());
        let inside = inside.map(|path| path.to_string_lossy().replace('\\', "/"));
        inside.is_some_and(|path| djdns_datadir::files::is_declared(&path))
    }
}
