//! The source has nine layers: a file imports from its own layer or from a lower one. Between crates, the compiler checks that too.
//!
//! On layers 2 and 3, only `api`, `text` and `control` import siblings, each the siblings before it. The modules of layer 0
//! import each other in one direction.
//! [`super::purity`] checks what each layer may do.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{Module, Named, Source, named, private, test_modules};

/// The top-level modules of each layer. A new one is listed here first.
pub const LAYERS: [&[&str]; 9] = [
    &["base", "limits", "hooks", "page", "governance", "beacon", "sync", "content", "features"],
    &["store", "os"],
    &["network", "discovery"],
    &["dns", "http", "api", "text", "control"],
    &["config", "demo", "clock", "random"],
    &["node"],
    &["peers"],
    &["daemon"],
    &["main", "cli", "client", "console", "mcp", "simulation", "fuzzing", "testing", "wiring"],
];

/// Tests from here on may import from higher layers: a test of the node looks at the answers for people.
const FREE_TESTS: usize = 5;

/// Layers whose modules do not import each other.
const APART: [usize; 2] = [2, 3];

/// The modules that may import the siblings before them: plain data, its sentences, and the socket that carries it.
const ORDERED: [&str; 3] = ["api", "text", "control"];

/// The layer of a top-level module.
pub fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|modules| modules.contains(&module))
}

/// A path into a feature as the path that it would have in the core: `features::sites::node` is `node::sites`.
///
/// The pure parts of a feature keep their path.
pub fn as_core(path: &[String]) -> Vec<&str> {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    let (top, feature, rest): (&[&str], _, _) = match &path[..] {
        ["features", feature, "calls", rest @ ..] => (&["control", "calls"], feature, rest),
        ["features", feature, "handlers", rest @ ..] => (&["daemon", "handlers"], feature, rest),
        ["features", feature, part, rest @ ..] if layer_of(part).is_some() => {
            (&[*part], feature, rest)
        }
        _ => return path,
    };
    [top, &[*feature], rest].concat()
}

/// Refuses imports from a higher layer or between siblings, and modules without a layer.
pub fn check_imports(sources: &[Source]) -> Vec<String> {
    let modules = modules(sources);
    let tests = test_modules(sources);
    let mut refusals = BTreeSet::new();
    for source in sources {
        let here = source.module();
        // lib.rs has no layer.
        let Some(&from) = as_core(&here).first() else { continue };
        let Some(layer) = layer_of(from) else {
            refusals.insert(format!("{}: `{from}` has no layer: list it in LAYERS", source.path));
            continue;
        };
        let tokens = match layer >= FREE_TESTS {
            true if tests.contains(&here) => continue,
            true => source.tokens_outside_tests(),
            false => source.tokens(),
        };
        for named in named(&tokens, &here, &modules) {
            if named.segments[0] == "crate"
                // Every layer may compare its numbers with those of another crate.
                && named.segments.get(2).is_none_or(|module| module != "limits")
                && let [to, ..] = as_core(&named.segments[1..])[..]
                && let Some(refusal) = refusal(from, to)
            {
                refusals.insert(format!("{}:{}: {refusal}", source.path, named.line));
            }
        }
    }
    refusals.into_iter().collect()
}

/// Why `from` may not import `to`; `from` has a layer.
fn refusal(from: &str, to: &str) -> Option<String> {
    let layer = layer_of(from)?;
    let position = |name| LAYERS[layer].iter().position(|module| *module == name);

    match layer_of(to) {
        None => Some(format!("`{from}` imports `{to}`, which has no layer: list it in LAYERS")),
        Some(above) if above > layer => Some(format!(
            "{from} (layer {layer}) imports {to} (layer {above}): \
             move the import up to layer {above}, or the imported item down to layer {layer}"
        )),
        Some(_) if to == "testing" && from != to => {
            Some("only other crates import `testing`".to_owned())
        }
        Some(_) if to == "wiring" && from != to => {
            Some("no module imports `wiring`: declare a hook".to_owned())
        }
        Some(_) if ORDERED.contains(&from) && position(to) < position(from) => None,
        Some(same) if same == layer && from != to && APART.contains(&layer) => Some(format!(
            "{from} imports {to}, its sibling on layer {layer}: \
             move what both need to layer {}, or connect them on layer 4",
            layer - 1
        )),
        Some(_) => None,
    }
}

/// Refuses a map in `docs/internals/layers.md` that differs from [`LAYERS`].
pub fn check_map(text: &str) -> Vec<String> {
    let mut drawn: [BTreeSet<&str>; 9] = Default::default();
    let mut layer = None;
    let is_layer = |line: &str| {
        let number = line.strip_prefix("layer ");
        number.is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    };
    let map = text.lines().skip_while(|line| !is_layer(line));
    for line in map.take_while(|line| !line.starts_with("```")) {
        let mut columns = line.split("  ").map(str::trim).filter(|column| !column.is_empty());
        let mut modules = columns.next().unwrap_or_default();
        if let Some(number) = modules.strip_prefix("layer ") {
            layer = number.parse::<usize>().ok();
            modules = columns.next().unwrap_or_default();
        }
        if let Some(layer) = layer.and_then(|layer| drawn.get_mut(layer)) {
            layer.extend(modules.split(',').map(str::trim).filter(|name| !name.is_empty()));
        }
    }
    let both = drawn.iter().zip(LAYERS).enumerate();
    both.filter(|(_, (drawn, modules))| **drawn != BTreeSet::from_iter(modules.iter().copied()))
        .map(|(layer, (drawn, modules))| {
            format!("layers.md: the map has {drawn:?} on layer {layer}, LAYERS has {modules:?}")
        })
        .collect()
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
    fn imports_from_own_and_lower_layers_pass() {
        check_import("src/dns/answer.rs", "use djdns::{page::Entry, store};", None);
        check_import("src/page/entry.rs", "use super::name; use djdns_base::key;", None);
        check_import("src/dns/answer.rs", "use crate::fast;", None);
        check_import("src/main.rs", "use crate::{cli, daemon};", None);
        check_import("src/lib.rs", "pub mod x; pub use crate::x::Y;", None);
    }

    #[test]
    fn imports_from_higher_layers_are_refused() {
        let upward = "src/page/entry.rs:2: page (layer 0) imports store (layer 1)";
        check_import("src/page/entry.rs", "\nuse djdns_store::Log;", Some(upward));
        check_import(
            "src/page/entry.rs",
            "\nuse djdns::{base::key, store::{Log, Index}};",
            Some(upward),
        );
        check_import("src/page/entry.rs", "\nfn f() { super::super::store::open() }", Some(upward));
        check_import(
            "src/page/entry.rs",
            "\nmod tests { use super::super::super::store; }",
            Some(upward),
        );
        check_import("src/features/a/store.rs", "use super::node;", Some("up to layer 5"));
        check_import("src/features/a/card.rs", "use crate::store;", Some("up to layer 1"));
        check_import("src/store.rs", "use djdns::daemon;", Some("up to layer 7"));
        check_import("src/node.rs", "use crate::daemon;", Some("node (layer 5) imports daemon"));
        check_import("src/node.rs", "#[cfg(test)] mod tests { use crate::daemon; }", None);
    }

    #[test]
    fn sibling_imports_on_layers_2_and_3_are_refused() {
        check_import("src/dns.rs", "use djdns::control;", Some("its sibling on layer 3"));
        check_import("src/api.rs", "use crate::text;", Some("its sibling on layer 3"));
        check_import("src/text.rs", "use crate::control;", Some("its sibling on layer 3"));
        check_import("src/control.rs", "use crate::{api, text};", None);
        check_import("src/cli.rs", "use crate::wiring;", Some("declare a hook"));
        check_import("src/network.rs", "use djdns_discovery;", Some("both need to layer 1"));
    }

    #[test]
    fn a_module_without_a_layer_is_refused() {
        check_import("src/utils.rs", "", Some("`utils` has no layer"));
        check_import("src/dns.rs", "use djdns::utils;", Some("`utils`, which has no layer"));
    }

    #[test]
    fn a_map_that_differs_from_the_layers_is_refused() {
        let row = |(n, modules): (usize, &&[&str])| {
            format!("layer {n}  {}  text\n", modules.join(",  a\n  "))
        };
        let map: String = LAYERS.iter().enumerate().map(row).collect();
        assert_eq!(check_map(&format!("Text.\n{map}```\nlayer 1  other\n")), [""; 0]);
        assert_eq!(check_map(&map.replace("cli,", ",")).len(), 1);
        assert_eq!(check_map(&map.replace("governance", "government")).len(), 1);
        assert_eq!(check_map("No map.").len(), LAYERS.len());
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
