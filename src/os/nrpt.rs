//! The Name Resolution Policy Table of Windows: rules in the registry that send names to other nameservers (MS-GPNRPT).
//!
//! On other systems the table does not exist.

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

/// A local rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NrptRule {
    /// The name of its registry key.
    pub key: String,
    /// `.example` is the names below `example`, and `a.example` is one name.
    pub namespaces: Vec<String>,
    /// IP addresses, separated by semicolons. The port is always 53.
    pub servers: String,
}
