//! Notices about files (inotify(7)), mounts (proc_pid_mounts(5)) and the wall clock (timerfd_create(2)).

use std::{
    fs::File,
    io,
    os::fd::{AsFd, OwnedFd},
    path::Path,
};

use nix::sys::{
    time::TimeSpec,
    timerfd::{ClockId, Expiration, TimerFd, TimerFlags, TimerSetTimeFlags},
};
use rustix::{
    fs::inotify::{self, CreateFlags, WatchFlags},
    io::{Errno, read},
};
use tokio::io::{Interest, unix::AsyncFd};

/// A subscription to changes of some paths, of the mounts and of the wall clock.
pub struct ChangeNotices {
    files: NoticeSource,
    mounts: NoticeSource,
    /// The kernel cancels this timer when the clock is set, and when the machine resumes from sleep.
    clock: NoticeSource,
}

/// A descriptor that is registered with the runtime, and the readiness that means a notice.
struct NoticeSource(AsyncFd<OwnedFd>, Interest);

impl NoticeSource {
    #[expect(unsafe_code, reason = "tokio has no safe way to register a descriptor")]
    fn new(descriptor: OwnedFd, interest: Interest) -> io::Result<NoticeSource> {
        // SAFETY: the descriptor is owned, so it stays open and the same for as long as it is registered.
        Ok(NoticeSource(
            unsafe { AsyncFd::register_with_interest(descriptor, interest) }?,
            interest,
        ))
    }

    async fn ready(&self) {
        // It fails only when the runtime shuts down.
        let _ = self.0.ready(self.1).await;
    }

    fn clear_ready(&self) {
        let _ = self.0.try_io(self.1, |_| Err::<(), _>(io::ErrorKind::WouldBlock.into()));
    }
}

impl ChangeNotices {
    /// Subscribes to the mounts and the clock, in the current tokio runtime.
    ///
    /// # Errors
    /// If a limit of the user is reached, or if a sandbox forbids it.
    pub fn subscribe() -> io::Result<ChangeNotices> {
        let flags = TimerFlags::TFD_CLOEXEC | TimerFlags::TFD_NONBLOCK;
        let clock = TimerFd::new(ClockId::CLOCK_REALTIME, flags)?;
        // Changes of the clock are still reported after the timer expires in 2038.
        clock.set(
            Expiration::OneShot(TimeSpec::new(0x7fff_ffff, 0)),
            TimerSetTimeFlags::TFD_TIMER_ABSTIME | TimerSetTimeFlags::TFD_TIMER_CANCEL_ON_SET,
        )?;
        let files = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK)?;
        Ok(ChangeNotices {
            files: NoticeSource::new(files, Interest::READABLE)?,
            mounts: NoticeSource::new(File::open("/proc/self/mounts")?.into(), Interest::PRIORITY)?,
            clock: NoticeSource::new(clock.as_fd().try_clone_to_owned()?, Interest::READABLE)?,
        })
    }

    /// Subscribes to what is at a path now, and to the entries of the directories from `root` down to it. The path need not
    /// exist. After a notice it has to be added again.
    ///
    /// # Errors
    /// If a limit of the user is reached.
    pub fn add(&self, root: &Path, path: &Path) -> io::Result<()> {
        let entries = WatchFlags::CREATE | WatchFlags::DELETE | WatchFlags::MOVE;
        let content = entries | WatchFlags::MODIFY | WatchFlags::ATTRIB;
        let above: Vec<&Path> =
            path.ancestors().skip(1).take_while(|above| above.starts_with(root)).collect();
        // From the top down, so that a directory that is created meanwhile causes a notice.
        let watches = above.into_iter().rev().map(|directory| (directory, entries));
        // A masked file is a link to /dev/null, which every process writes to.
        let is_device = || path.metadata().is_ok_and(|found| !found.is_file() && !found.is_dir());
        for (path, flags) in watches.chain([(path, content)].into_iter().filter(|_| !is_device())) {
            match inotify::add_watch(&self.files.0, path, flags | WatchFlags::MASK_ADD) {
                Ok(_) | Err(Errno::ACCESS) => {}
                Err(Errno::NOENT | Errno::NOTDIR | Errno::LOOP) => break,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Waits for a notice.
    pub async fn next(&self) {
        tokio::select! {
            () = self.files.ready() => {}
            () = self.mounts.ready() => {}
            () = self.clock.ready() => {}
        }
    }

    /// Discards the notices so far.
    pub fn clear(&self) {
        /// Reads that empty the kernel's default queue of 16,384 events. New events must not keep the caller here.
        const READS_MAX: usize = 1024;
        [&self.files, &self.mounts, &self.clock].into_iter().for_each(NoticeSource::clear_ready);
        let mut buffer = [0; 8192];
        let _ = read(&self.clock.0, &mut buffer);
        for _ in 0..READS_MAX {
            if read(&self.files.0, &mut buffer).is_err() {
                break;
            }
        }
    }
}
