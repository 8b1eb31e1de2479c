//! The core names the features only through the list in `src/features.rs`.

use super::{
    layers,
    source::{Named, Source, named, outside_tests},
};

/// Files of the core that name a feature, with spaces between them. `control/request` lists the released requests.
pub const EXCEPTIONS: &str = "control/request";

/// Refuses a file of the core that names a feature, and an exception that is no longer needed.
pub fn check(sources: &[Source], exceptions: &str) -> Vec<String> {
    let modules = layers::modules(sources);
    let is_feature =
        |path: &[String]| path.len() > 2 && path[1] == "features" && modules.contains(&path[1..3]);
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        let here = source.module();
        let is_core = here.first().is_some_and(|top| top != "features" && top != "compat");
        let all = named(&source.tokens_outside_tests(), &here, &modules);
        let is_exception = exceptions.split(' ').any(|file| file == here.join("/"));
        match all.iter().find(|named| is_core && is_feature(&named.segments)) {
            Some(Named { line, .. }) if !is_exception => {
                refusals.push(format!("{}:{line}: use the list in src/features.rs", source.path));
            }
            None if is_exception => {
                refusals.push(format!("{}: remove it from EXCEPTIONS", source.path));
            }
            _ => {}
        }
    }
    refusals
}

#[test]
fn a_feature_in_the_core_is_refused() {
    let counts = |text| {
        let sources = [Source::new("src/node.rs", text), Source::new("src/features/a.rs", "")];
        ["", "node"].map(|exceptions| check(&sources, exceptions).len())
    };
    assert_eq!(counts("use crate::features::a::A;"), [1, 0]);
    assert_eq!(counts("use crate::features::State;"), [0, 1]);
}
