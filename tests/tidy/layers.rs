//! The source has nine layers. Between crates the compiler keeps them apart, and these rules do so inside a crate: a feature has
//! files on several layers, and `api` has three parts in an order. The modules of layer 0 import each other in one direction.
//!
//! [`super::purity`] checks what each layer may do.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{
    Module, Named, Source, crate_of, named, outside_tests, private, reexported, test_modules,
};

/// The crates and parts of each layer. A new one is listed here first.
const LAYERS: [&[&str]; 9] = [
    &["base", "page", "governance", "beacon", "sync", "content", "diagnostics", "features"],
    &["store", "sandbox", "os"],
    &["http", "network", "discovery"],
    &["dns", "api", "text", "control"],
    &["config", "clock", "random"],
    &["node"],
    &["peers", "datadir"],
    &["daemon"],
    &[
        "main",
        "library",
        "cli",
        "client",
        "console",
        "mcp",
        "simulation",
        "fuzzing",
        "hooks",
        "tests",
    ],
];

/// These import only those before them: plain data, its sentences, and the socket that carries it.
const ORDERED: [&str; 3] = ["api", "text", "control"];

/// The layer of a top-level module.
pub fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|modules| modules.contains(&module))
}

/// A path into a feature as the path that it would have in the core: `features::sites::node` is `node::sites`.
///
/// The pure parts of a feature keep their path. The parts of `api` and `os` that have a layer of their own lose their crate.
pub fn as_core(path: &[String]) -> Vec<&str> {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let (top, feature, rest): (&[&str], _, _) = match &path[..] {
        ["api", "text" | "control", ..] | ["os", "clock" | "random", ..] => {
            return path[1..].to_vec();
        }
        ["features", feature, "calls", rest @ ..] => (&["control", "calls"], feature, rest),
        ["features", feature, "handlers", rest @ ..] => (&["daemon", "handlers"], feature, rest),
        ["features", feature, part, rest @ ..]
            if *part != "library" && layer_of(part).is_some() =>
        {
            (&[*part], feature, rest)
        }
        _ => return path,
    };
    [top, &[*feature], rest].concat()
}

/// Refuses an import of a higher layer that the compiler allows, and a module without a layer.
pub fn check_imports(sources: &[Source]) -> Vec<String> {
    let modules = modules(sources);
    let rank = |part: &str| Some((layer_of(part)?, ORDERED.iter().position(|name| *name == part)));
    let mut refusals = BTreeSet::new();
    for source in outside_tests(sources) {
        let here = source.module();
        // The root's lib.rs has no layer.
        let Some(&from) = as_core(&here).first() else { continue };
        if layer_of(from).is_none() {
            refusals.insert(format!("{}: `{from}` has no layer: list it in LAYERS", source.path));
            continue;
        }
        let tokens = source.tokens_outside_tests();
        let reexports = reexported(&tokens, &here, &modules);
        for named in named(&tokens, &here, &modules) {
            let (first, target) = named.segments.split_first().expect("a path has a segment");
            if first == "crate"
                && (crate_of(target) == crate_of(&here) || here[0] == "features")
                // A crate's root may offer any of its items.
                && !(here == crate_of(&here) && reexports.contains(&named))
                && !is_plain_data(target)
                && let [to, ..] = as_core(target)[..]
                && rank(to) > rank(from)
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

/// Whether a path leads to what every layer may use: the limits of a crate, and the data of features that the core holds.
fn is_plain_data(path: &[String]) -> bool {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    matches!(
        path[..],
        [_, "limits", ..] | ["api", "features", ..] | ["config", "gateway", "public", ..]
    )
}

/// Refuses import cycles among the modules of layer 0. A private module counts as a part of the module
/// that declares it, and may import from it.
pub fn check_cycles(sources: &[Source]) -> Vec<String> {
    let modules = modules(sources);
    let tests = test_modules(sources);
    let pure = |module: &Module| {
        as_core(module).first().and_then(|name| layer_of(name)) == Some(0)
            && !tests.contains(module)
    };
    let parts = parts(sources);
    let mut imports: BTreeMap<Module, BTreeSet<Module>> = BTreeMap::new();
    for source in sources.iter().filter(|source| pure(&source.module())) {
        let here = source.module();
        let targets = named(&source.tokens_outside_tests(), &here, &modules);
        // `pub use self::history as past;` keeps the old path of a module and imports nothing.
        let is_child = |named: &&Named| {
            named.segments[1..].split_last().is_some_and(|(_, up)| up == here)
                && modules.contains(&named.segments[1..])
        };
        let targets = targets.iter().filter(|named| !is_child(named));
        let targets = targets.filter_map(|named| file_of(&named.segments, &modules));
        let here = whole(here.clone(), &parts);
        let targets = targets.map(|module| whole(module, &parts));
        let targets = targets.filter(|module| *module != here && pure(module));
        imports.entry(here.clone()).or_default().extend(targets);
    }
    cycle(&imports)
        .map(|cycle| format!("{cycle}: one of these must not import the next"))
        .into_iter()
        .collect()
}

/// The modules that only the one declaring them can name.
fn parts(sources: &[Source]) -> BTreeSet<Module> {
    let below = |source: &Source| {
        let parent = source.module();
        private(&source.tokens()).into_iter().map(move |child| [parent.clone(), child].concat())
    };
    sources.iter().flat_map(below).collect()
}

/// The module that this is a part of: itself, unless it is private.
fn whole(mut module: Module, parts: &BTreeSet<Module>) -> Module {
    while parts.contains(&module) {
        module.pop();
    }
    module
}

/// The file that a path leads to: its longest beginning that is a module.
fn file_of(segments: &[String], modules: &BTreeSet<Module>) -> Option<Module> {
    let ("crate", path) = segments.split_first().map(|(first, rest)| (first.as_str(), rest))?
    else {
        return None;
    };
    let prefixes = (1..=path.len()).rev().map(|len| path[..len].to_vec());
    prefixes.into_iter().find(|prefix| modules.contains(prefix))
}

/// The first cycle, as `a -> b -> a`.
fn cycle(imports: &BTreeMap<Module, BTreeSet<Module>>) -> Option<String> {
    let mut finished = BTreeSet::new();
    imports.keys().find_map(|start| descend(start, imports, &mut Vec::new(), &mut finished))
}

fn descend(
    module: &Module,
    imports: &BTreeMap<Module, BTreeSet<Module>>,
    trail: &mut Vec<Module>,
    finished: &mut BTreeSet<Module>,
) -> Option<String> {
    if let Some(first) = trail.iter().position(|passed| passed == module) {
        let cycle = trail[first..].iter().chain([module]);
        return Some(cycle.map(|module| module.join("::")).collect::<Vec<_>>().join(" -> "));
    }
    if finished.contains(module) {
        return None;
    }
    trail.push(module.clone());
    let next = imports.get(module).into_iter().flatten();
    let found = next.into_iter().find_map(|next| descend(next, imports, trail, finished));
    trail.pop();
    finished.insert(module.clone());
    found
}

pub fn modules(sources: &[Source]) -> BTreeSet<Module> {
    sources.iter().map(Source::module).filter(|module| !module.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sources(files: &[(&str, &str)]) -> Vec<Source> {
        files.iter().map(|(path, text)| Source::new(path, text)).collect()
    }

    #[track_caller]
    fn check_import(path: &str, text: &str, expect: Option<&str>) {
        let refusals = check_imports(&sources(&[(path, text), ("src/page.rs", "")]));
        match expect {
            None => assert_eq!(refusals, [""; 0], "{text}"),
            Some(part) => assert!(
                refusals.len() == 1 && refusals[0].contains(part),
                "{refusals:?} should hold one refusal with {part:?}"
            ),
        }
    }

    #[test]
    fn a_feature_imports_only_its_lower_layers() {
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
    }

    #[test]
    fn the_parts_of_api_have_an_order() {
        check_import("src/api/control.rs", "use crate::{report, text};", None);
        check_import("src/api/report.rs", "use crate::text;", Some("api imports text"));
        check_import("src/api/text.rs", "use crate::control;", Some("text imports control"));
    }

    #[test]
    fn a_module_without_a_layer_is_refused() {
        check_import("src/utils.rs", "", Some("`utils` has no layer"));
    }

    #[test]
    fn import_cycles_on_layer_0_are_refused() {
        let check = |name: &str, entry: &str, page: &str, expect: &[&str]| {
            let sources = sources(&[
                ("src/page/name.rs", name),
                ("src/page/entry.rs", entry),
                ("src/page.rs", page),
            ]);
            let refusals = check_cycles(&sources);
            let expect: Vec<String> = expect
                .iter()
                .map(|cycle| format!("{cycle}: one of these must not import the next"))
                .collect();
            assert_eq!(refusals, expect);
        };
        check("", "use super::name::Name;", "pub use name::Name; use entry::Entry;", &[]);
        check(
            "use crate::entry::Entry;",
            "use super::name::Name;",
            "",
            &["page::entry -> page::name -> page::entry"],
        );
        check("use crate::Page;", "", "use name::Name;", &["page -> page::name -> page"]);
        check("#[cfg(test)] mod tests { use crate::entry; }", "use super::name;", "", &[]);
        check("use crate::Page;", "", "mod name; use name::Name;", &[]);
        check(
            "use crate::entry::Entry;",
            "use super::Page;",
            "mod name; pub mod entry; use name::Name;",
            &["page -> page::entry -> page"],
        );
    }
}
