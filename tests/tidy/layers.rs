//! The crates' dependencies are the only order of the source. Between crates the compiler keeps it, and this rule does so inside a
//! crate: each file of a feature stands at the place of a crate of the core, and `api` has three parts in an order.
//!
//! [`super::purity`] checks what each place may use.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use super::source::{self, FOLDERS, Source, Usage, crate_of, outside_tests};

/// The members that each crate's `Cargo.toml` names, without those for tests.
static DEPENDENCIES: LazyLock<BTreeMap<&str, Vec<String>>> = LazyLock::new(|| {
    let mut dependencies = BTreeMap::new();
    for (name, folder) in &*FOLDERS {
        let path = if name == "djdns" { "Cargo.toml" } else { &format!("{folder}/Cargo.toml") };
        dependencies.insert(name.as_str(), parse_dependencies(&source::read(path)));
    }
    dependencies
});

/// Each crate with itself and all that it depends on, directly or not.
static REACHED: LazyLock<BTreeMap<&str, BTreeSet<&str>>> = LazyLock::new(|| {
    let reach = |start: &'static str| {
        let mut reached = BTreeSet::new();
        let mut open = vec![start];
        while let Some(name) = open.pop() {
            if reached.insert(name) {
                open.extend(DEPENDENCIES.get(name).into_iter().flatten().map(String::as_str));
            }
        }
        (start, reached)
    };
    DEPENDENCIES.keys().copied().map(reach).collect()
});

/// These import only those before them: plain data, its sentences, and the socket that carries it.
const API_PARTS: [&str; 3] = ["api", "text", "control"];

fn parse_dependencies(manifest: &str) -> Vec<String> {
    let mut names = Vec::new();
    let mut is_wanted = false;
    for line in manifest.lines() {
        if line.starts_with('[') {
            is_wanted = line.ends_with("dependencies]") && !line.ends_with("dev-dependencies]");
        } else if is_wanted && let Some(rest) = line.strip_prefix("djdns-") {
            names.extend(rest.split(['.', ' ']).next().map(str::to_owned));
        }
    }
    names
}

/// Whether a place is this crate, or depends on it. A place is the first segment of [`as_core`].
pub fn reaches(place: &str, name: &str) -> bool {
    let place = if API_PARTS.contains(&place) { "api" } else { place };
    REACHED.get(place).is_some_and(|reached| reached.contains(name))
}

/// What the code at a place may use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// No clock, randomness, runtime, files or sockets.
    Pure,
    /// Files and sockets. The time and seeds are arguments.
    Io,
    Everything,
}

impl Access {
    pub fn of(place: &str) -> Access {
        // `config` watches the system's settings, and notices a sleep by the real clock.
        if reaches(place, "node") || ["config", "clock", "random"].contains(&place) {
            Access::Everything
        } else if reaches(place, "os") {
            Access::Io
        } else {
            Access::Pure
        }
    }
}

/// A path into a feature as the path that it would have in the core: `features::sites::node` is `node::sites`.
///
/// The pure files of a feature keep their path. The parts of `api` and `os` that have a place of their own lose their crate.
pub fn as_core(path: &[String]) -> Vec<&str> {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let is_core = |name: &str| FOLDERS.get(name).is_some_and(|folder| folder[4..] == *name);
    let (top, feature, rest): (&[&str], _, _) = match &path[..] {
        ["api", "text" | "control", ..] | ["os", "clock" | "random", ..] => {
            return path[1..].to_vec();
        }
        ["features", feature, "calls", rest @ ..] => (&["control", "calls"], feature, rest),
        ["features", feature, "hooks", rest @ ..] => (&["djdns"], feature, rest),
        ["features", feature, part, rest @ ..] if is_core(part) || API_PARTS.contains(part) => {
            (&[*part], feature, rest)
        }
        _ => return path,
    };
    [top, &[*feature], rest].concat()
}

/// Whether the place `to` depends on the place `from`, or may use more than it.
fn is_above(to: &str, from: &str) -> bool {
    // The network takes its WebSockets from a feature's HTTP server, though it uses the crate `http` itself.
    if (from, to) == ("http", "network") {
        return false;
    }

    // A feature's listeners and its handlers run side by side, and serve the same reports.
    if (from, to) == ("daemon", "handlers") {
        return false;
    }

    let position = |place| API_PARTS.iter().position(|part| *part == place);
    match (position(to), position(from)) {
        (Some(to), Some(from)) => to > from,
        (None, Some(_)) => reaches(to, "api") || Access::of(to) > Access::of(from),
        _ => to != from && reaches(to, from) || Access::of(to) > Access::of(from),
    }
}

/// Refuses an import from above that the compiler allows.
pub fn check_imports(sources: &[Source]) -> Vec<String> {
    let mut refusals = BTreeSet::new();
    for source in outside_tests(sources) {
        let here = &source.module[..];
        let from = as_core(here)[0];
        for named in &source.named {
            let (first, target) = named.segments.split_first().expect("a path has a segment");
            if first == "crate"
                && (crate_of(target) == crate_of(here) || here[0] == "features")
                // A crate's root may offer any of its items.
                && !(here == crate_of(here) && named.usage == Usage::Reexport)
                && !is_plain_data(target)
                && let [to, ..] = as_core(target)[..]
                && is_above(to, from)
            {
                refusals.insert(format!(
                    "{}:{}: {from} imports {to}, which is above it",
                    source.path, named.line
                ));
            }
        }
    }
    refusals.into_iter().collect()
}

/// Whether a path leads to what every file may use: the limits of a crate, and the data of features that the core holds.
fn is_plain_data(path: &[String]) -> bool {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    matches!(
        path[..],
        [_, "limits", ..]
            | [_, _, "limits", ..]
            | ["api", "features", ..]
            | ["config", "gateway", "public", ..]
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_import(path: &str, text: &str, expect: Option<&str>) {
        let refusals = check_imports(&[Source::new(path, text)]);
        match expect {
            None => assert_eq!(refusals, [""; 0], "{text}"),
            Some(part) => assert!(
                refusals.len() == 1 && refusals[0].contains(part),
                "{refusals:?} should hold one refusal with {part:?}"
            ),
        }
    }

    #[test]
    fn a_file_of_a_feature_imports_nothing_above_it() {
        check_import("src/features/sites/node.rs", "use crate::{layout, store};", None);
        check_import(
            "src/features/sites/node.rs",
            "#[cfg(test)] mod tests { use crate::cli; }",
            None,
        );
        check_import("src/features/sites/lib.rs", "pub use self::hooks::FEATURE;", None);
        check_import(
            "src/features/sites/store.rs",
            "\nuse super::node;",
            Some("store.rs:2: store imports node"),
        );
        check_import(
            "src/features/sites/node.rs",
            "use djdns_cli::output;",
            Some("node imports cli"),
        );
        check_import(
            "src/features/sites/layout.rs",
            "use crate::store;",
            Some("features imports store"),
        );
        check_import("src/features/sites/client.rs", "use crate::cli;", Some("client imports cli"));
        check_import("src/features/sites/http.rs", "use crate::node;", Some("http imports node"));
        check_import("src/features/sites/text.rs", "use crate::node;", Some("text imports node"));
        check_import("src/features/sites/cli.rs", "use crate::hooks;", Some("cli imports djdns"));
        check_import("src/features/sites/hooks.rs", "use crate::{cli, node};", None);
    }

    #[test]
    fn the_parts_of_api_have_an_order() {
        check_import("src/api/control.rs", "use crate::{report, text};", None);
        check_import("src/api/report.rs", "use crate::text;", Some("api imports text"));
        check_import("src/api/text.rs", "use crate::control;", Some("text imports control"));
    }

    #[test]
    fn only_the_dependencies_of_the_program_give_the_order() {
        let manifest = "[dependencies]\ndjdns-a.workspace = true\nserde.workspace = true\n\
            [dev-dependencies]\ndjdns-b.workspace = true\n\
            [target.'cfg(unix)'.dependencies]\ndjdns-c = { workspace = true }\n";
        assert_eq!(parse_dependencies(manifest), ["a", "c"]);
    }

    /// Fails if a new dependency would exempt one of these crates from the rules of purity.
    #[test]
    fn the_lower_crates_keep_their_access() {
        for name in ["base", "page", "governance", "history", "beacon", "sync", "content"] {
            assert_eq!(Access::of(name), Access::Pure, "{name}");
        }
        for name in ["os", "store", "network", "discovery", "dns", "http", "api"] {
            assert_eq!(Access::of(name), Access::Io, "{name}");
        }
    }
}
