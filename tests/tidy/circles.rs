//! Files that import each other in a circle cannot be understood one by one.
//!
//! An import leads to the file that defines the item, through every `use` on the way. Imports of tests do
//! not count, nor does a file's use of the modules below it.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{Module, Named, Source, Usage, crate_of, outside_tests};

type Imports = BTreeMap<Module, BTreeSet<Module>>;

/// The items of other files that each file offers.
type Offered = BTreeMap<Module, Vec<Named>>;

/// Refuses every circle.
pub fn check(sources: &[Source]) -> Vec<String> {
    let imports = imports(sources);
    let reached: Imports =
        imports.keys().map(|file| (file.clone(), reach(file, &imports))).collect();
    let is_reached = |from: &Module, to: &Module| reached.get(from).is_some_and(|r| r.contains(to));
    let mut circles = BTreeSet::new();
    for (file, targets) in &reached {
        let back = targets.iter().filter(|target| is_reached(target, file));
        let circle: BTreeSet<&Module> = back.chain([file]).collect();
        if circle.len() > 1 {
            circles.insert(circle);
        }
    }
    let refusal = |circle: BTreeSet<&Module>| {
        let names = Vec::from_iter(circle.iter().map(|file| file.join("::"))).join(", ");
        format!("{} files import each other in a circle: {names}", circle.len())
    };
    circles.into_iter().map(refusal).collect()
}

/// The files that each file imports from.
fn imports(sources: &[Source]) -> Imports {
    let modules: BTreeSet<Module> = sources.iter().map(|source| source.module.clone()).collect();
    let offered_by = |source: &Source| (source.module.clone(), offered(source, sources));
    let offered = Offered::from_iter(sources.iter().map(offered_by));
    let mut imports = Imports::new();

    for source in outside_tests(sources) {
        let used = source.named.iter().filter(|named| named.usage != Usage::Reexport);
        let targets = used.filter_map(|named| defining(&named.segments, &modules, &offered));
        // The compiler refuses a circle between crates.
        let targets = targets.filter(|target| crate_of(target) == crate_of(&source.module));
        let targets = targets.filter(|target| !target.starts_with(&source.module));
        imports.insert(source.module.clone(), targets.collect());
    }
    imports
}

/// The items of other files that can be named by this file's path.
fn offered(source: &Source, sources: &[Source]) -> Vec<Named> {
    let mut paths = source.named.clone();
    paths.retain(|named| named.usage != Usage::Inline);

    for glob in paths.clone() {
        let [_, module @ .., last] = &glob.segments[..] else { continue };
        if last != "*" {
            continue;
        }
        let targets = sources.iter().filter(|other| other.module == module);
        for name in targets.flat_map(defined) {
            let mut item = glob.clone();
            item.segments[module.len() + 1] = name;
            paths.push(item);
        }
    }

    // An import with the name of the file's own item is renamed with `as`.
    let own = defined(source);
    paths.retain(|path| path.segments.last().is_some_and(|name| !own.contains(name)));
    paths
}

/// The names of the items that a file defines.
fn defined(source: &Source) -> BTreeSet<String> {
    const KINDS: [&str; 6] = ["struct", "enum", "trait", "type", "const", "fn"];
    let items = source.tokens.windows(2).filter(|pair| KINDS.contains(&pair[0].text));
    items.map(|pair| pair[1].text.to_owned()).collect()
}

/// The file that defines what a path names.
fn defining(path: &[String], modules: &BTreeSet<Module>, offered: &Offered) -> Option<Module> {
    let mut path = path.to_vec();
    // Each step follows one `use`; a real chain is much shorter.
    for _ in 0..8 {
        let ("crate", inside) = path.split_first().map(|(first, rest)| (first.as_str(), rest))?
        else {
            return None;
        };
        let len = (0..=inside.len()).rev().find(|len| modules.contains(&inside[..*len]))?;
        let (file, rest) = inside.split_at(len);
        let next = rest.first().and_then(|item| {
            let offered = offered.get(file)?;
            offered.iter().find(|named| named.segments.last() == Some(item))
        });
        match next {
            Some(next) if next.segments != path => {
                path = next.segments.iter().chain(&rest[1..]).cloned().collect();
            }
            _ => return Some(file.to_vec()),
        }
    }
    None
}

/// All files that a file imports from, directly or not.
fn reach(file: &Module, imports: &Imports) -> BTreeSet<Module> {
    let mut reached = BTreeSet::new();
    let mut open = vec![file];
    while let Some(file) = open.pop() {
        for target in imports.get(file).into_iter().flatten() {
            if reached.insert(target.clone()) {
                open.push(target);
            }
        }
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_files(files: &[(&str, &str)], expect: &[&str]) {
        let sources: Vec<Source> =
            files.iter().map(|(path, text)| Source::new(path, text)).collect();
        let refusal = |names: &&str| {
            format!("{} files import each other in a circle: {names}", names.split(", ").count())
        };
        assert_eq!(check(&sources), Vec::from_iter(expect.iter().map(refusal)));
    }

    #[test]
    fn a_circle_of_four_files_is_refused() {
        let [a, b, c] = [
            ("src/x/a.rs", "use super::b::B;"),
            ("src/x/b.rs", "use super::c::C;"),
            ("src/x/c.rs", "use crate::d::D;"),
        ];
        let root = ("src/x/lib.rs", "mod a; mod b; mod c; mod d; pub use a::A; use d::D;");
        check_files(&[root, a, b, c, ("src/x/d.rs", "")], &[]);
        let d = ("src/x/d.rs", "use crate::a::A;");
        check_files(&[root, a, b, c, d], &["x::a, x::b, x::c, x::d"]);
        // Through the re-export of the file above.
        let d = ("src/x/d.rs", "use super::A;");
        check_files(&[root, a, b, c, d], &["x::a, x::b, x::c, x::d"]);
        // Through a private import of the file above.
        let c_by_root = ("src/x/c.rs", "use super::D;");
        check_files(&[root, a, b, c_by_root, d], &["x::a, x::b, x::c, x::d"]);
        let d = ("src/x/d.rs", "#[cfg(test)] mod tests { use crate::a::A; }");
        check_files(&[root, a, b, c, d], &[]);
    }

    #[test]
    fn a_circle_of_two_files_is_refused() {
        let files = [("src/x/a/b.rs", "use crate::y::Y;"), ("src/x/y.rs", "use crate::a::b::B;")];
        check_files(&files, &["x::a::b, x::y"]);
        check_files(
            &[("src/x/a.rs", "use super::b;"), ("src/x/b.rs", "use super::a;")],
            &["x::a, x::b"],
        );
    }

    #[test]
    fn an_import_leads_through_a_glob() {
        let root = ("src/x/lib.rs", "mod a; pub use a::*; use crate::y::Y;");
        let y = ("src/x/y.rs", "use crate::A;");
        check_files(&[root, y, ("src/x/a.rs", "pub struct A;")], &[]);
        check_files(&[root, y, ("src/x/a.rs", "use crate::y::Y; pub struct A;")], &["x::a, x::y"]);
    }
}
