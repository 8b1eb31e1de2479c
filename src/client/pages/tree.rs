//! Lists the hierarchy of pages, and follows all pages below a name (N14).

use crate::{
    api::tree::{Hierarchy, TreeRequest},
    client::{Client, Result},
    control::calls::tree,
};

impl Client {
    /// The trusted pages with the pages below them, and the followed trees.
    pub(crate) fn hierarchy(&mut self) -> Result<Hierarchy> {
        self.call(tree::tree(TreeRequest::List))
    }

    /// Keeps every page below a page. `None` keeps the tree's size limit, or sets the default. 0 removes the limit.
    pub(crate) fn follow_tree(&mut self, page: &str, max_size: Option<u64>) -> Result<Hierarchy> {
        let bytes_max = max_size.map(|bytes| if bytes == 0 { u64::MAX } else { bytes });
        let request = TreeRequest::Follow { page: page.to_owned(), bytes_max };
        self.call(tree::tree(request))
    }

    /// Stops following the tree at a page.
    pub(crate) fn unfollow_tree(&mut self, page: &str) -> Result<Hierarchy> {
        let request = TreeRequest::Unfollow { page: page.to_owned() };
        self.call(tree::tree(request))
    }
}
