//! Lists the hierarchy of pages, and follows all pages below a name (N14).

use djdns_api::{
    control::calls::tree,
    text::tree::describe_omitted_pages,
    tree::{PageHierarchy, PageStorageState, TreeRow},
};

use crate::{Client, Result};

impl Client {
    /// The trusted pages with the pages below them, and the followed trees.
    pub fn fetch_page_hierarchy(&mut self) -> Result<PageHierarchy> {
        self.call(tree::ListHierarchy)
    }

    /// Says how many linked pages a list over all pages leaves out, if there are any.
    pub fn report_omitted_pages(&mut self) -> Result<()> {
        let pages = self.fetch_page_hierarchy()?.pages;
        let is_left_out = |row: &TreeRow| {
            row.depth > 0
                && matches!(row.storage, PageStorageState::Missing | PageStorageState::Light)
        };
        if let Some(first) = pages.iter().position(is_left_out)
            && let Some(top) = pages[..first].iter().rfind(|row| row.depth == 0)
        {
            self.show_note(describe_omitted_pages(
                "list",
                pages.iter().filter(|row| is_left_out(row)).count(),
                &top.name,
            ));
        }
        Ok(())
    }

    /// Keeps every page below a page. `None` keeps the tree's size limit, or sets the default. 0 removes the limit.
    pub fn follow_tree(&mut self, page: &str, max_size: Option<u64>) -> Result<PageHierarchy> {
        let bytes_max = max_size.map(|bytes| if bytes == 0 { u64::MAX } else { bytes });
        self.call(tree::FollowTree { page: page.to_owned(), bytes_max })
    }

    /// Stops following the tree at a page.
    pub fn unfollow_tree(&mut self, page: &str) -> Result<PageHierarchy> {
        self.call(tree::UnfollowTree { page: page.to_owned() })
    }
}
