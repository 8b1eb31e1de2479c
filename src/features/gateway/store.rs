//! The files of the gateway in a data directory.

use crate::store::files::files;

files! {
    VISITED = "visited" Cache Framed(*b"djdnsvi1"), Never, "the page of each visited site";
}
