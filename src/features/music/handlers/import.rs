//! Stores the files that a client adds: one file, or many files in one run.

use crate::{
    api::request::Failure,
    daemon::handlers::registry::Handlers,
    features::music::{api::Stored, calls},
    node::Node,
    store::content::{Incoming, StagedFileBatch},
};

/// The files that one connection is adding.
#[derive(Default)]
pub(crate) struct ImportSession {
    /// The file that is not complete yet.
    incoming: Option<Incoming>,
    batch: StagedFileBatch,
    /// The complete files of this import, stored or in the batch.
    count: u64,
    /// The files that the client has asked to commit.
    committed: u64,
}

pub(super) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::BeginFile| {
        let file = cx.node.content()?.add(cx.node.new_log_nonce()).map_err(Failure::refused)?;
        cx.session.features.incoming = Some(file);
        Ok(())
    });
    handlers.add(|cx, calls::AppendToFile { bytes }| {
        let mut file = cx.session.features.incoming.take().ok_or_else(no_file_error)?;
        file.write(&bytes.0).map_err(Failure::refused)?;
        cx.session.features.incoming = Some(file);
        Ok(())
    });
    handlers.add(|cx, calls::FinishFile| {
        let file = cx.session.features.incoming.take().ok_or_else(no_file_error)?;
        let stored = cx.node.content()?.finish(file, cx.node.now()).map_err(Failure::refused)?;
        Ok(Stored { content: stored.content, size: stored.tree.size(), root: stored.tree.root() })
    });
    handlers.add(|cx, part: calls::ImportFilePart| {
        cx.node.restore_disk_reserve();
        cx.session.features.run_step(|import| import.add_part(cx.node, part))
    });
    handlers.add(|cx, calls::CommitImport { files }| {
        cx.node.restore_disk_reserve();
        cx.session.features.run_step(|import| import.commit(cx.node, files))
    });
}

impl ImportSession {
    /// Whether a further call of the client depends on what it has sent.
    pub(crate) fn is_unfinished(&self) -> bool {
        self.incoming.is_some() || self.count > self.committed
    }

    /// Takes a step of an import. After a failure the files that are not stored yet are removed.
    fn run_step<T>(
        &mut self,
        step: impl FnOnce(&mut ImportSession) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        step(self).inspect_err(|_| *self = ImportSession::default())
    }

    fn add_part(
        &mut self,
        node: &Node,
        part: calls::ImportFilePart,
    ) -> Result<Option<Stored>, Failure> {
        let store = node.content()?;
        if part.is_first && part.file == 0 {
            *self = ImportSession::default();
        }
        if part.is_first {
            self.incoming = Some(store.add(node.new_log_nonce()).map_err(Failure::refused)?);
        }

        let incoming = self.incoming.take().filter(|_| part.file == self.count);
        let mut incoming = incoming.ok_or_else(interrupted_error)?;
        incoming.write(&part.bytes.0).map_err(Failure::refused)?;
        if !part.is_last {
            self.incoming = Some(incoming);
            return Ok(None);
        }

        let staged =
            store.stage(&mut self.batch, incoming, node.now()).map_err(Failure::refused)?;
        self.count += 1;
        Ok(Some(Stored {
            content: staged.content,
            size: staged.tree.size(),
            root: staged.tree.root(),
        }))
    }

    fn commit(&mut self, node: &Node, files: u64) -> Result<(), Failure> {
        if files != self.count {
            return Err(interrupted_error());
        }
        node.content()?.commit(&mut self.batch, node.now()).map_err(Failure::refused)?;
        self.committed = files;
        Ok(())
    }
}

/// Earlier files went to another connection, which took its batch with it.
fn interrupted_error() -> Failure {
    Failure::refused(
        "the connection to the daemon was interrupted while files were being stored\nRun the command again",
    )
}

fn no_file_error() -> Failure {
    Failure::refused(
        "the connection to the daemon was interrupted while a file was being stored\nRun the command again",
    )
}
