//! A feature lists each hook that it implements. The core finds a hook only in the constant `FEATURE`, so one that is missing there
//! would compile, and never be called.

use std::collections::BTreeSet;

use super::source::{Source, is_at, outside_tests};

/// Refuses each `impl Trait for Type` of a hook that no list has as `&Type as &dyn Trait`.
///
/// A trait is a hook if its name ends in `Feature`, or if a list has the trait or the type.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut listed = BTreeSet::new();
    let mut implemented = Vec::new();
    for source in outside_tests(sources).filter(|source| source.path.starts_with("src/features/")) {
        let tokens = &source.tokens;
        let mut is_in_list = false;
        for (at, token) in tokens.iter().enumerate() {
            is_in_list =
                is_at(tokens, at, &["const", "FEATURE"]) || (is_in_list && token.text != ";");
            let words = tokens[at..].iter().map(|token| token.text);

            if is_in_list && is_at(tokens, at + 1, &["as", "&", "dyn"]) {
                let hook = words.take_while(|word| *word != ")").last();
                listed.extend(hook.map(|hook| (token.text, hook)));
            } else if token.text == "impl" {
                // Both names may follow a path.
                let head: Vec<&str> = words.take_while(|word| *word != "{").collect();
                if let Some(pair) = head.windows(2).find(|pair| pair[1] == "for") {
                    implemented.push((&source.path, token.line, head[head.len() - 1], pair[0]));
                }
            }
        }
    }

    let mut refusals = Vec::new();
    for (path, line, part, name) in implemented {
        let is_hook = name.ends_with("Feature")
            || listed.iter().any(|&(other, hook)| other == part || hook == name);
        if is_hook && !listed.contains(&(part, name)) {
            refusals.push(format!("{path}:{line}: list `{part} as &dyn {name}` in FEATURE"));
        }
    }
    refusals
}

#[test]
fn a_hook_that_is_not_listed_is_refused() {
    let list = "const FEATURE: Feature = &[&(&A as &dyn NodeFeature), &(&b::B as &dyn c::Server)];";
    let count = |text: &str| {
        let list = Source::new("src/features/a/hooks.rs", list);
        check(&[list, Source::new("src/features/a/b.rs", text)]).len()
    };
    assert_eq!(count("impl NodeFeature for A {} impl c::Server for B {} impl Drop for C {}"), 0);
    assert_eq!(count("impl PeerFeature for C {}"), 1);
    assert_eq!(count("impl Names for A {}"), 1);
    assert_eq!(count("impl Server for C {}"), 1);
    assert_eq!(count("impl Names for A {} const B: &dyn Names = &A as &dyn Names;"), 1);
}
