//! Only the top of the program names features, and features depend on each other in one direction.

use super::{
    layers::{self, as_core},
    source::{Source, named, outside_tests},
};

/// A feature may import the features before it.
const ORDER: [&str; 8] =
    ["web", "updates", "music", "agents", "sites", "services", "gateway", "system"];

/// The modules that may name every feature.
const TOP: [&str; 3] = ["wiring", "testing", "fuzzing"];

/// The files that may name the plain data of features, because reports of the core contain that data.
pub const DATA_USERS: &[&str] = &[
    "api/change",
    "api/problem",
    "api/problem/internal",
    "api/sentence",
    "client",
    "client/status",
    "text/change/diff",
];

/// Refuses other imports of a feature, and an exception that is no longer needed.
pub fn check(sources: &[Source], data_users: &[&str]) -> Vec<String> {
    let modules = layers::modules(sources);
    let mut refusals = Vec::new();

    for source in outside_tests(sources) {
        let here = source.module();
        if here.first().is_some_and(|top| TOP.contains(&top.as_str())) {
            continue;
        }

        let mut imports = named(&source.tokens_outside_tests(), &here, &modules);
        imports.retain(|import| feature(&import.segments[1..]).is_some());
        let may_use_data = data_users.contains(&here.join("/").as_str());
        if may_use_data && imports.is_empty() {
            refusals.push(format!("{}: remove it from DATA_USERS", source.path));
        }

        for import in imports {
            let target = &import.segments[1..];
            let advice = match feature(&here) {
                Some(own) if feature(target) <= Some(own) => continue,
                Some(_) => "imports a later feature: move what both need to an earlier feature",
                None if may_use_data && matches!(as_core(target)[0], "api" | "features") => {
                    continue;
                }
                // The library exports the types of the features' methods.
                None if here == ["client"] && as_core(target)[0] == "client" => continue,
                None => "names a feature: declare a hook, and implement it in src/wiring",
            };
            refusals.push(format!("{}:{}: {advice}", source.path, import.line));
        }
    }
    refusals
}

/// The place in [`ORDER`] of the feature that a path leads into.
pub fn feature(path: &[String]) -> Option<usize> {
    let name = path.get(1).filter(|_| path[0] == "features")?;
    let place = ORDER.iter().position(|feature| feature == name);
    Some(place.unwrap_or_else(|| panic!("list the feature `{name}` in ORDER")))
}

#[test]
fn a_feature_in_the_core_is_refused() {
    let counts = |text| {
        let sources = [Source::new("src/node.rs", text)];
        [check(&sources, &[]).len(), check(&sources, &["node"]).len()]
    };
    assert_eq!(counts("use crate::features::sites::api::A;"), [1, 0]);
    assert_eq!(counts("use crate::features::sites::node::A;"), [1, 1]);
    assert_eq!(counts("use crate::hooks::Features;"), [0, 1]);
}

#[test]
fn an_import_of_a_later_feature_is_refused() {
    let count = |text| check(&[Source::new("src/features/sites/node.rs", text)], &[]).len();
    assert_eq!(count("use crate::features::web::A; use super::store;"), 0);
    assert_eq!(count("use crate::features::gateway::A;"), 1);
}
