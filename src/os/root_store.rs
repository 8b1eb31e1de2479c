//! The store of Windows for the root certificates that all users trust. Certificates are in DER.
//!
//! On other systems the store does not exist.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use unix::*;
#[cfg(windows)]
pub use windows::*;
