//! Stores the many files that a client adds in one run.

use crate::{
    api::request::Failure,
    features::music::api::{ContentAnswer, ImportRequest, Stored},
    node::Node,
    store::content::{Incoming, StagedFileBatch},
};

/// The files that one connection is adding.
#[derive(Default)]
pub(crate) struct ImportSession {
    /// The file that is not complete yet.
    pub incoming: Option<Incoming>,
    batch: StagedFileBatch,
    /// The complete files of this import, stored or in the batch.
    count: u64,
    /// The files that the client has asked to commit.
    committed: u64,
}

impl ImportSession {
    /// Whether a further request of the client depends on what it has sent.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.incoming.is_some() || self.count > self.committed
    }

    /// Answers a request. After a failure the files that are not stored yet are removed.
    ///
    /// # Errors
    /// A [`Failure`] with a sentence for the user.
    pub(crate) fn handle(
        &mut self,
        node: &Node,
        request: ImportRequest,
    ) -> Result<ContentAnswer, Failure> {
        self.apply_request(node, request).inspect_err(|_| *self = ImportSession::default())
    }

    fn apply_request(
        &mut self,
        node: &Node,
        request: ImportRequest,
    ) -> Result<ContentAnswer, Failure> {
        let store = node.content()?;
        match request {
            ImportRequest::Part { file, is_first, is_last, bytes } => {
                if is_first && file == 0 {
                    *self = ImportSession::default();
                }
                if is_first {
                    self.incoming =
                        Some(store.add(node.new_log_nonce()).map_err(Failure::refused)?);
                }
                let incoming = self.incoming.take().filter(|_| file == self.count);
                let mut incoming = incoming.ok_or_else(interrupted_error)?;
                incoming.write(&bytes.0).map_err(Failure::refused)?;
                if !is_last {
                    self.incoming = Some(incoming);
                    return Ok(ContentAnswer::Done);
                }
                let staged = store.stage(&mut self.batch, incoming, node.now());
                let staged = staged.map_err(Failure::refused)?;
                self.count += 1;
                let size = staged.tree.size();
                let root = staged.tree.root();
                Ok(ContentAnswer::Stored(Stored { content: staged.content, size, root }))
            }
            ImportRequest::Commit { files } if files == self.count => {
                store.commit(&mut self.batch, node.now()).map_err(Failure::refused)?;
                self.committed = files;
                Ok(ContentAnswer::Done)
            }
            ImportRequest::Commit { .. } => Err(interrupted_error()),
        }
    }
}

/// Earlier files went to another connection, which took its batch with it.
fn interrupted_error() -> Failure {
    Failure::refused(
        "the connection to the daemon was interrupted while files were being stored\nRun the command again",
    )
}
