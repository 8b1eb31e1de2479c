//! The files of the gateway in a data directory.

use crate::store::files::files;

files! {
    PASSES = "passes" Choice Framed(*b"djdnspa1"), Always, "the date of each member's newest pass";
    VISITED = "visited" Cache Framed(*b"djdnsvi1"), Never, "the page of each visited site";
}
