//! The file of shared services in a data directory (W4).

pub(crate) mod migration;

use crate::store::files::files;

files! {
    SERVICES = "services" Choice Framed(*b"djdnssv1"), Always, "the shared services";
}
