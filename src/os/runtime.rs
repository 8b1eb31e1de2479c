//! The tokio runtime that all features share, and functions that spawn tasks off the DNS path.
//!
//! DNS has its own runtimes, so no query waits for these workers. A task must not block a worker: work that waits for the
//! disk or for the node's lock, or that computes for long, goes to [`spawn_blocking`].
//!
//! Futures and closures are boxed here, because tokio compiles its task code again for each type that it is given.

use std::{io, ops::Deref, thread};

use futures_util::future::BoxFuture;
use tokio::{
    runtime::{Builder, Handle, Runtime},
    sync::Semaphore,
    task::{JoinError, JoinHandle},
};

use crate::limits::{BLOCKING_THREAD_KEEP_ALIVE, SHARED_WORKERS_MAX};

/// The shared runtime. Dropping it cancels its tasks, and does not wait for blocking work.
pub struct SharedRuntime {
    runtime: Option<Runtime>,
    spawner: Spawner,
}

impl SharedRuntime {
    /// Starts the workers, which inherit the priority and the privileges of the calling thread.
    ///
    /// # Errors
    /// If the system cannot open a file.
    pub fn start() -> io::Result<SharedRuntime> {
        let processors = thread::available_parallelism().map_or(1, usize::from);
        let runtime = Builder::new_multi_thread()
            .worker_threads(processors.min(SHARED_WORKERS_MAX))
            .thread_name("shared")
            .thread_keep_alive(BLOCKING_THREAD_KEEP_ALIVE)
            .enable_all()
            .build()?;
        Ok(SharedRuntime { spawner: Spawner(runtime.handle().clone()), runtime: Some(runtime) })
    }

    pub fn spawner(&self) -> &Spawner {
        &self.spawner
    }
}

impl Drop for SharedRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// A handle to a runtime that boxes what it spawns.
#[derive(Clone)]
pub struct Spawner(Handle);

impl Spawner {
    /// The spawner of the current runtime. Panics outside of a runtime.
    pub fn current() -> Spawner {
        Spawner(Handle::current())
    }

    pub fn spawn<T: Send + 'static>(
        &self,
        future: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<T> {
        self.0.spawn::<BoxFuture<'static, T>>(Box::pin(future))
    }

    /// Runs `work` on a thread of the runtime's pool.
    ///
    /// A new thread of the pool inherits the priority and the processor of the caller. So DNS workers and threads of low
    /// priority notify a task instead of calling this.
    pub fn spawn_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> JoinHandle<T> {
        self.0.spawn_blocking::<Box<dyn FnOnce() -> T + Send>, T>(Box::new(work))
    }
}

impl Deref for Spawner {
    type Target = Handle;

    fn deref(&self) -> &Handle {
        &self.0
    }
}

/// [`Spawner::spawn`] on the current runtime.
pub fn spawn<T: Send + 'static>(future: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
    Spawner::current().spawn(future)
}

/// [`Spawner::spawn_blocking`] on the current runtime.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    Spawner::current().spawn_blocking(work)
}

/// [`spawn_blocking`] for the work of a request, which holds a permit of `limit` until it ends.
///
/// The work continues if its client disconnects. Without a limit, such work could fill the pool that seals and updates need.
pub async fn spawn_blocking_with_permit<T: Send + 'static>(
    limit: &'static Semaphore,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, JoinError> {
    let permit = limit.acquire().await;
    spawn_blocking(move || {
        let _permit = permit;
        work()
    })
    .await
}

/// A task that is cancelled when this is dropped.
pub struct AbortOnDropTask<T>(pub JoinHandle<T>);

impl<T> Drop for AbortOnDropTask<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// The message of a panic.
pub fn panic_message(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("no message")
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, time::Duration};

    use super::*;

    #[tokio::test]
    async fn abandoned_work_keeps_its_permit() {
        static LIMIT: Semaphore = Semaphore::const_new(1);
        let (finish, finished) = mpsc::channel::<()>();
        let work = spawn_blocking_with_permit(&LIMIT, move || finished.recv());
        assert!(tokio::time::timeout(Duration::from_millis(20), work).await.is_err());
        assert_eq!(LIMIT.available_permits(), 0);
        drop(finish);
        assert_eq!(spawn_blocking_with_permit(&LIMIT, || 7).await.unwrap(), 7);
    }
}
