//! Stores the files that a client adds, singly or many in one run, and reads stored content.

use djdns_api::{content::AddedFile, control::calls::content as calls, failure::Failure};
use djdns_base::util::message::message;
use djdns_content::limits::CONTENT_PIECE_BYTES;
use djdns_node::Node;
use djdns_page::entry::Rdata;
use djdns_store::content::{IncomingFile, StagedFileBatch};

use super::{registry::Handlers, session_state::Transfer};

/// The files that one connection is adding.
#[derive(Default)]
struct ImportSession {
    /// The file that is not complete yet.
    incoming: Option<IncomingFile>,
    batch: StagedFileBatch,
    /// The complete files of this import, stored or in the batch.
    count: u64,
    /// The files that the client has asked to commit.
    committed: u64,
}

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::BeginFile| {
        let file = cx.node.content()?.add(cx.node.new_log_nonce())?;
        cx.session.transfer::<ImportSession>().incoming = Some(file);
        Ok(())
    });
    handlers.add(|cx, calls::AppendToFile { bytes }| {
        let mut file =
            cx.session.transfer::<ImportSession>().incoming.take().ok_or_else(no_file_error)?;
        file.write(&bytes.0)?;
        cx.session.transfer::<ImportSession>().incoming = Some(file);
        Ok(())
    });
    handlers.add(|cx, calls::FinishFile| {
        let file =
            cx.session.transfer::<ImportSession>().incoming.take().ok_or_else(no_file_error)?;
        let stored = cx.node.content()?.finish(file, cx.node.now())?;
        Ok(AddedFile {
            content: stored.content,
            size: stored.tree.size(),
            root: stored.tree.root(),
        })
    });
    handlers.add(|cx, part: calls::ImportFilePart| {
        cx.node.restore_disk_reserve();
        cx.session.transfer::<ImportSession>().run_step(|import| import.add_part(cx.node, part))
    });
    handlers.add(|cx, calls::CommitImport { files }| {
        cx.node.restore_disk_reserve();
        cx.session.transfer::<ImportSession>().run_step(|import| import.commit(cx.node, files))
    });
    handlers.add(|cx, calls::ReadContent { content, at }| {
        let piece = u32::try_from(at / CONTENT_PIECE_BYTES as u64).unwrap_or(u32::MAX);
        let bytes = cx.node.content()?.proved_piece(&content, piece, cx.node.now());
        let bytes = bytes?.unwrap_or_default();
        let from = ((at % CONTENT_PIECE_BYTES as u64) as usize).min(bytes.len());
        Ok(Rdata(bytes[from..].into()))
    });
}

impl Transfer for ImportSession {
    fn is_unfinished(&self) -> bool {
        self.incoming.is_some() || self.count > self.committed
    }
}

impl ImportSession {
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
    ) -> Result<Option<AddedFile>, Failure> {
        let store = node.content()?;
        if part.is_first && part.file == 0 {
            *self = ImportSession::default();
        }
        if part.is_first {
            self.incoming = Some(store.add(node.new_log_nonce())?);
        }

        let incoming = self.incoming.take().filter(|_| part.file == self.count);
        let mut incoming = incoming.ok_or_else(interrupted_error)?;
        incoming.write(&part.bytes.0)?;
        if !part.is_last {
            self.incoming = Some(incoming);
            return Ok(None);
        }

        let staged = store.stage(&mut self.batch, incoming, node.now())?;
        self.count += 1;
        Ok(Some(AddedFile {
            content: staged.content,
            size: staged.tree.size(),
            root: staged.tree.root(),
        }))
    }

    fn commit(&mut self, node: &Node, files: u64) -> Result<(), Failure> {
        if files != self.count {
            return Err(interrupted_error());
        }
        node.content()?.commit(&mut self.batch, node.now())?;
        self.committed = files;
        Ok(())
    }
}

/// Earlier files went to another connection, which took its batch with it.
fn interrupted_error() -> Failure {
    Failure::refused(
        message!("the connection to the daemon was interrupted while files were being stored")
            .step("Run the command again"),
    )
}

fn no_file_error() -> Failure {
    Failure::refused(
        message!("the connection to the daemon was interrupted while a file was being stored")
            .step("Run the command again"),
    )
}
