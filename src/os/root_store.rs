//! The store of Windows for the root certificates that all users trust. Certificates are in DER.
//!
//! On other systems the store does not exist.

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
