//! The service control manager of Windows: installs and controls services, and runs this process as a service.
//!
//! Other systems have no such services. There the functions that change something fail as unsupported.

cfg_select! {
    unix => {
        mod unix;
        pub use unix::*;
    }
    windows => {
        mod windows;
        pub use windows::*;
    }
}

/// A service's access to a path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServicePathAccess {
    /// Use the path and everything below it.
    Full,
    /// Read the files directly in a directory.
    ReadFiles,
}
