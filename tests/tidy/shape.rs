//! Files have a header, and a `mod` that leads to them.

use std::collections::{BTreeMap, BTreeSet};

use super::source::{Module, Source};

/// Refuses files without a header.
pub fn check_headers(sources: &[Source]) -> Vec<String> {
    let headless = sources.iter().filter(|source| !source.text.starts_with("//! "));
    headless.map(|source| format!("{}: no header (`//! `)", source.path)).collect()
}

/// Refuses `mod.rs`: modules are `foo.rs` and `foo/`. Only for `src`: in `tests`, `mod.rs` keeps Cargo from
/// taking a shared module for a test program.
pub fn check_no_mod_rs(sources: &[Source]) -> Vec<String> {
    let named_mod = sources.iter().filter(|source| source.path.ends_with("/mod.rs"));
    named_mod.map(|source| format!("{}: name it after its module", source.path)).collect()
}

/// Refuses files that no `mod` leads to. The fuzz targets are a crate of their own.
pub fn check_reachable(sources: &[Source]) -> Vec<String> {
    let ours = || sources.iter().filter(|source| !source.path.starts_with("tests/fuzz/"));
    let by_path = BTreeMap::from_iter(sources.iter().map(|source| (&source.path, source)));
    let mut reached: BTreeSet<&str> = BTreeSet::new();
    let mut open: Vec<&Source> = ours().filter(|source| is_root(&source.path)).collect();
    while let Some(source) = open.pop() {
        if !reached.insert(&source.path) {
            continue;
        }
        let children = source.children.iter().flat_map(|module| places(&source.path, module));
        let paths = children.chain(read_path_attributes(source));
        open.extend(paths.filter_map(|path| by_path.get(&path).copied()));
    }
    let dead = ours().filter(|source| !reached.contains(source.path.as_str()));
    dead.map(|source| format!("{}: dead, no `mod` leads to it", source.path)).collect()
}

/// Whether Cargo starts compiling at this file: `src/djdns/{lib,main,build}.rs`, `{lib,build}.rs` of a member, `tests/*.rs`, `benches/*.rs`
/// and `main.rs` in a directory of those.
fn is_root(path: &str) -> bool {
    match path.split('/').collect::<Vec<_>>()[..] {
        ["src", "djdns", file] => ["lib.rs", "main.rs", "build.rs"].contains(&file),
        ["src", "features", _, file] | ["src", _, file] => ["lib.rs", "build.rs"].contains(&file),
        ["tests" | "benches", _] => true,
        ["tests" | "benches", _, file] | ["benches", _, "src", file] => file == "main.rs",
        _ => false,
    }
}

/// The files that the `#[path = "…"]` lines of a file name.
fn read_path_attributes(source: &Source) -> Vec<String> {
    let mut paths = Vec::new();
    for line in source.text.lines().filter_map(|line| line.strip_prefix("#[path = \"")) {
        let mut parts = Vec::from_iter(source.path.split('/'));
        parts.pop();
        for part in line.trim_end_matches(['"', ']']).split('/') {
            if part == ".." {
                parts.pop();
            } else {
                parts.push(part);
            }
        }
        paths.push(parts.join("/"));
    }
    paths
}

/// Where the module that `path` declares may stand.
fn places(path: &str, module: &Module) -> [String; 2] {
    let stem = path.strip_suffix(".rs").unwrap_or(path);
    let own_directory = is_root(path) || stem.ends_with("/mod");
    let parent = stem.rsplit_once('/').map_or("", |(parent, _)| parent);
    let directory = if own_directory { parent } else { stem };
    let base = format!("{directory}/{}", module.join("/"));
    [format!("{base}.rs"), format!("{base}/mod.rs")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_without_a_header_is_refused() {
        let count = |text| check_headers(&[Source::new("src/x.rs", text)]).len();
        let texts = ["//! What it is.\nfn f() {}", "// What it is.", "use x;\n//! Too late.", ""];
        assert_eq!(texts.map(count), [0, 1, 1, 1]);
    }

    #[test]
    fn mod_rs_is_refused() {
        let count = |path| check_no_mod_rs(&[Source::new(path, "")]).len();
        assert_eq!(["src/page/mod.rs", "src/page.rs"].map(count), [1, 0]);
    }

    #[test]
    fn a_file_that_no_mod_leads_to_is_dead() {
        let check = |files: &[(&str, &str)], expect: &[&str]| {
            let sources: Vec<Source> =
                files.iter().map(|(path, text)| Source::new(path, text)).collect();
            let expect: Vec<String> =
                expect.iter().map(|path| format!("{path}: dead, no `mod` leads to it")).collect();
            assert_eq!(check_reachable(&sources), expect);
        };
        check(&[("src/x/lib.rs", "mod a;"), ("src/x/a.rs", "mod b;"), ("src/x/a/b.rs", "")], &[]);
        check(&[("src/x/lib.rs", "// mod a;"), ("src/x/a.rs", "")], &["src/x/a.rs"]);
        check(
            &[("src/x/lib.rs", "mod a;"), ("src/x/a.rs", ""), ("src/x/a/b.rs", "")],
            &["src/x/a/b.rs"],
        );
        let by_attribute = "#[path = \"../../tests/s/a.rs\"]\nmod a;";
        check(&[("src/x/lib.rs", by_attribute), ("tests/s/a.rs", "")], &[]);
        // A file that only a dead one declares is dead as well.
        let both = ["src/x/a.rs", "src/x/a/b.rs"];
        check(&[("src/x/lib.rs", ""), ("src/x/a.rs", "mod b;"), ("src/x/a/b.rs", "")], &both);
        check(
            &[
                ("tests/x.rs", "mod x { mod y; } mod s;"),
                ("tests/x/y.rs", ""),
                ("tests/s/mod.rs", "mod t;"),
                ("tests/s/t.rs", ""),
            ],
            &[],
        );
        check(
            &[("tests/x.rs", ""), ("tests/x/y.rs", ""), ("tests/fuzz/z/z.rs", "")],
            &["tests/x/y.rs"],
        );
    }
}
