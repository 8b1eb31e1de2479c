//! Files of the console that never change.

use std::sync::LazyLock;

use super::hooks::ViewHooks;
use crate::hooks::Features;

/// A file: its media type and its content.
pub(crate) type Asset = (&'static str, &'static str);

/// The icon, in SVG.
pub(crate) const ICON: &str = include_str!("assets/icon.svg");

/// The shared components first, then the views.
static STYLES: LazyLock<String> = LazyLock::new(|| {
    let views = [
        include_str!("assets/why.css"),
        include_str!("assets/start.css"),
        include_str!("assets/votes.css"),
        include_str!("assets/names.css"),
        include_str!("assets/lending.css"),
    ];
    [&[include_str!("assets/console.css")][..], Features::STYLES, &views].concat().concat()
});

/// Each file after the first keeps its names in a block of its own.
static SCRIPTS: LazyLock<String> = LazyLock::new(|| {
    let views = [include_str!("assets/names.js"), include_str!("assets/upload.js")];
    [&[include_str!("assets/console.js")][..], Features::SCRIPTS, &views].concat().concat()
});

/// The file with this name.
pub(crate) fn find_asset(name: &str) -> Option<Asset> {
    Some(match name {
        "console.css" => ("text/css; charset=utf-8", STYLES.as_str()),
        "console.js" => ("text/javascript; charset=utf-8", SCRIPTS.as_str()),
        "icon.svg" => ("image/svg+xml", ICON),
        _ => return None,
    })
}
