//! Lets a task sleep until a file, the mounts or the wall clock may have changed. Other systems than Linux have to poll.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
mod portable;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use self::linux::ChangeNotices;
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub use self::portable::ChangeNotices;
