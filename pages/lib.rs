//! The demonstration: its zone files, bundles and site as the program embeds them, and its keys and ids.
//!
//! It does not know whether a node stores or serves these pages.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod identities;

pub use identities::{NAMES, bundles, is_demo_page, is_root, key, participants};

/// Name, source and bundle of each page. Subpages come before the page that links to them.
const PAGES: [(&str, &str, &[u8]); 4] = [
    ("music.ct.", include_str!("music.ct.zone"), include_bytes!("music.ct.bundle")),
    ("ff.ct.", include_str!("ff.ct.zone"), include_bytes!("ff.ct.bundle")),
    ("ct.", include_str!("ct.zone"), include_bytes!("ct.bundle")),
    (".", include_str!("root.zone"), include_bytes!("root.bundle")),
];

/// The paths and bytes of the site `hello`, sorted by path. Stored roots have their hash, so they must not change.
pub const HELLO_FILES: [(&str, &[u8]); 2] = [
    ("index.html", include_bytes!("hello/index.html")),
    ("style.css", include_bytes!("hello/style.css")),
];
