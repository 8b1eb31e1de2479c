//! A data directory with all features, for a program that serves its pages by itself.

use std::{path::Path, sync::Arc};

use arc_swap::ArcSwap;
use djdns_dns::View;

use crate::FEATURES;

/// An open data directory.
pub struct Node(Arc<djdns_node::Node>);

impl Node {
    /// Opens a data directory, and creates it if there is none. An empty one gets the demonstration. `holder` names this process
    /// to another one that tries to open the directory.
    ///
    /// # Errors
    /// When another process holds the directory, or the disk fails.
    pub fn open(
        data_dir: &Path,
        holder: &str,
        progress: &mut dyn FnMut(&str, u64, u64),
    ) -> anyhow::Result<Arc<Node>> {
        Ok(Arc::new(Node(djdns_node::Node::open(FEATURES, data_dir, holder, progress)?)))
    }

    /// The pages as DNS serves them.
    pub fn view(&self) -> &Arc<ArcSwap<View>> {
        self.0.view()
    }
}
