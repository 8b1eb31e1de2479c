//! Lets one command at a time read, change and replace a file in the key directory.

use std::{
    fs::{File, TryLockError},
    io::{self, ErrorKind},
    path::Path,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

use djdns_api::user_files::LOCK_FILE;
use djdns_base::util::mutex;
use djdns_os::{clock, file_system, permissions};

use crate::{Client, ClientError, Result};

/// Attempts to get the lock, and the pause between them (choice: 30 s, for many commands that each sync a slow disk).
const LOCK_ATTEMPTS_MAX: usize = 3000;
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(10);

/// Keeps the threads of this process apart, also on a file system without locks.
static THREAD_LOCK: Mutex<()> = Mutex::new(());

/// Held from reading a file until it is replaced. Do not take it twice, and wait for neither the node nor the user meanwhile.
pub struct UserFilesLock {
    _file: Option<File>,
    _threads: MutexGuard<'static, ()>,
}

impl UserFilesLock {
    /// Waits for the lock of a key directory, which is created if it is missing.
    ///
    /// # Errors
    /// If another process does not release the lock.
    pub fn acquire(dir: &Path) -> io::Result<UserFilesLock> {
        let _threads = mutex::lock(&THREAD_LOCK);

        let path = dir.join(LOCK_FILE);
        let mut options = permissions::private_options();
        options.read(true).write(true).create(true).truncate(false);
        let opened = permissions::create_private_dirs(dir)
            .and_then(|()| file_system::retry_while_busy(&path, || options.open(&path)));
        // If the directory cannot be written, the change reports that.
        let Ok(file) = opened else { return Ok(UserFilesLock { _file: None, _threads }) };

        for _ in 0..LOCK_ATTEMPTS_MAX {
            match file_system::try_lock(&file) {
                Err(TryLockError::WouldBlock) => clock::pause(LOCK_RETRY_DELAY),
                // Not every file system has locks.
                _ => return Ok(UserFilesLock { _file: Some(file), _threads }),
            }
        }
        Err(io::Error::new(ErrorKind::TimedOut, "another djdns command does not release it"))
    }

    /// [`UserFilesLock::acquire`] with the error for the user.
    pub(crate) fn acquire_or_explain(dir: &Path) -> Result<UserFilesLock> {
        UserFilesLock::acquire(dir)
            .map_err(|error| ClientError::from_file_error("locked", &dir.join(LOCK_FILE), &error))
    }
}

impl Client {
    /// The lock for a change beside another action, which a failure must not end.
    pub(crate) fn try_to_lock_user_files(&self) -> Option<UserFilesLock> {
        let locked = self.key_dir().and_then(|dir| UserFilesLock::acquire_or_explain(&dir));
        locked.inspect_err(|error| tracing::debug!("{error}")).ok()
    }
}
