//! Files of the console that never change.

/// A file: its media type and its content.
pub type Asset = (&'static str, &'static str);

/// The shared components first, then the views.
const STYLES: &str = concat!(
    include_str!("assets/console.css"),
    include_str!("assets/music.css"),
    include_str!("assets/why.css"),
    include_str!("assets/start.css"),
    include_str!("assets/votes.css"),
    include_str!("assets/names.css"),
);

/// Each file after the first keeps its names in a block of its own.
const SCRIPTS: &str = concat!(
    include_str!("assets/console.js"),
    include_str!("assets/music.js"),
    include_str!("assets/names.js"),
    include_str!("assets/upload.js"),
);

/// The file with this name.
pub fn asset(name: &str) -> Option<Asset> {
    Some(match name {
        "console.css" => ("text/css; charset=utf-8", STYLES),
        "console.js" => ("text/javascript; charset=utf-8", SCRIPTS),
        "icon.svg" => ("image/svg+xml", include_str!("assets/icon.svg")),
        _ => return None,
    })
}
