//! Interface for downloading a page while a query waits for it (N2).
//!
//! A query waits at most as long as a stub resolver does. Names in pages that are held here never wait.

use std::{future::Future, pin::Pin};

pub use super::answer::MissingPage;

/// Resolves to true when the page has arrived, and to false when it will not arrive soon.
pub type FetchFuture<'a> = Pin<Box<dyn Future<Output = bool> + Send + 'a>>;

/// Downloads missing pages.
pub trait Fetch: Send + Sync {
    /// Whether the page can be expected soon, and another query may wait for it. Calling this also requests
    /// the page.
    fn is_worth_waiting(&self, lacking: &MissingPage) -> bool;

    /// Waits until the page has arrived or will not arrive soon. The download goes on when the waiting query
    /// gives up.
    fn wait(&self, lacking: MissingPage) -> FetchFuture<'_>;
}
