//! Sends files to the node's content store.

use std::{io::Read, path::Path};

use djdns_api::{
    content::AddedFile,
    control::calls::content::{CommitImport, ImportFilePart},
};
use djdns_base::util::{message::message, plural::format_exact_byte_size};
use djdns_client::{Client, ClientError, Result};
use djdns_content::{
    limits::{CONTENT_BYTES_MAX, CONTENT_PIECE_BYTES},
    tree::Digester,
};
use djdns_os::file_system;
use djdns_page::entry::Rdata;

/// Bytes that are sent to the node in one request.
const PART_BYTES: u64 = 4 * CONTENT_PIECE_BYTES as u64;

/// Stores many files, over one connection. They are on disk when [`FileImporter::finish`] returns.
pub(crate) struct FileImporter {
    dry_run: bool,
    /// The files that have been sent.
    files: u64,
}

impl FileImporter {
    /// With `dry_run`, files are only hashed.
    pub(crate) fn new(dry_run: bool) -> FileImporter {
        FileImporter { dry_run, files: 0 }
    }

    /// Stores a file, and reports the progress of a large file.
    pub(crate) fn import_file(&mut self, client: &mut Client, path: &Path) -> Result<AddedFile> {
        let failed = |error: std::io::Error| ClientError::from_file_error("read", path, &error);
        let mut file = file_system::open_without_blocking(path).map_err(failed)?;
        let size = file.metadata().map_err(failed)?.len();
        if size > CONTENT_BYTES_MAX {
            let path = path.display();
            let most = format_exact_byte_size(CONTENT_BYTES_MAX);
            return Err(ClientError::refused(
                message!("{path} is too large"; "The limit for a track is {most}"),
            ));
        }
        self.send_stream(client, &mut file, size, path)
    }

    /// Stores bytes, such as a picture.
    pub(crate) fn import_bytes(
        &mut self,
        client: &mut Client,
        mut bytes: &[u8],
    ) -> Result<AddedFile> {
        let size = bytes.len() as u64;
        self.send_stream(client, &mut bytes, size, Path::new("a picture"))
    }

    /// Waits until all files are on disk.
    pub(crate) fn finish(self, client: &mut Client) -> Result<()> {
        match self.files {
            0 => Ok(()),
            files => client.call(CommitImport { files }),
        }
    }

    fn send_stream(
        &mut self,
        client: &mut Client,
        from: &mut dyn Read,
        size: u64,
        name: &Path,
    ) -> Result<AddedFile> {
        let mut digester = Digester::default();
        let mut progress = client.start_progress();
        let mut at = 0;
        loop {
            let is_last = size - at <= PART_BYTES;
            let length = (size - at).min(PART_BYTES);
            let mut part = Vec::with_capacity(length as usize + 1);
            // One more byte shows whether the file has grown.
            let read = Read::take(&mut *from, length + u64::from(is_last)).read_to_end(&mut part);
            if read.map_err(|error| ClientError::from_file_error("read", name, &error))? as u64
                != length
            {
                return Err(ClientError::refused(format!(
                    "a file changed while it was read, so nothing was proposed: {}",
                    name.display()
                )));
            }
            if self.dry_run {
                digester.update(&part);
            } else if let Some(stored) = self.send_part(client, part, at == 0, is_last)? {
                return Ok(stored);
            }
            if is_last {
                break;
            }
            at += length;
            progress.update(if self.dry_run { "checking" } else { "storing" }, at, size);
        }
        let digested =
            digester.finish().ok_or_else(|| ClientError::refused("the file is empty"))?;
        let size = digested.tree.size();
        let root = digested.tree.root();
        Ok(AddedFile { content: digested.content, size, root })
    }

    /// Returns the file's hashes after its last part.
    fn send_part(
        &mut self,
        client: &mut Client,
        part: Vec<u8>,
        is_first: bool,
        is_last: bool,
    ) -> Result<Option<AddedFile>> {
        let file = self.files;
        let bytes = Rdata(part.into());
        match client.call(ImportFilePart { file, is_first, is_last, bytes }) {
            Ok(stored) if stored.is_some() == is_last => {
                self.files += u64::from(is_last);
                Ok(stored)
            }
            Ok(_) => Err(ClientError::UnexpectedResponse),
            Err(error) => Err(error),
        }
    }
}
