//! Files of the console that never change.

use djdns_base::features::FeatureList;

use super::hooks;

/// A file: its media type and its content.
pub(crate) type Asset = (&'static str, String);

/// The icon, in SVG.
pub const ICON: &str = include_str!("assets/icon.svg");

/// The shared components first, then the views.
fn join_styles(features: FeatureList) -> String {
    let views = [
        include_str!("assets/why.css"),
        include_str!("assets/start.css"),
        include_str!("assets/votes.css"),
        include_str!("assets/names.css"),
        include_str!("assets/lending.css"),
        include_str!("assets/dns.css"),
    ];
    let of_features = hooks::features(features).map(hooks::ConsoleFeature::style);
    [include_str!("assets/console.css")].into_iter().chain(of_features).chain(views).collect()
}

/// Each file after the first keeps its names in a block of its own.
fn join_scripts(features: FeatureList) -> String {
    let views = [include_str!("assets/names.js"), include_str!("assets/upload.js")];
    let of_features = hooks::features(features).map(hooks::ConsoleFeature::script);
    [include_str!("assets/console.js")].into_iter().chain(of_features).chain(views).collect()
}

/// The file with this name.
pub(crate) fn find_asset(features: FeatureList, name: &str) -> Option<Asset> {
    Some(match name {
        "console.css" => ("text/css; charset=utf-8", join_styles(features)),
        "console.js" => ("text/javascript; charset=utf-8", join_scripts(features)),
        "icon.svg" => ("image/svg+xml", ICON.to_owned()),
        _ => return None,
    })
}
