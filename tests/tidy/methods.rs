//! A method that a feature adds to a type of the core needs no import, so the rules for imports do not see its callers.
//!
//! This rule knows no types. It recognises a call if no function that the caller may use has the method's name, or if the
//! receiver is named after the type, as in `node.keeps()`, `Node::keeps`, and `self.keeps()` in `impl Node`.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use super::{
    features, layers,
    source::{Source, Token, is_at, item_end, named, outside_tests},
};

/// A file may call the methods that its own part and the parts before it add.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Core,
    Feature(usize),
    Wiring,
}

impl Part {
    fn of(module: &[String]) -> Part {
        match module.first().map(String::as_str) {
            Some("wiring") => Part::Wiring,
            _ => features::feature(module).map_or(Part::Core, Part::Feature),
        }
    }
}

/// A method that one part adds to a type of an earlier part.
struct Added<'a> {
    part: Part,
    type_name: &'a str,
    path: &'a str,
}

/// Refuses calls of methods that are added by a feature after the caller or by `wiring`.
pub fn check(sources: &[Source]) -> Vec<String> {
    let added = added_methods(sources);
    let first_parts = first_parts(sources);
    let mut refusals = Vec::new();

    // `os` calls the system's crates, whose methods have any names.
    for source in outside_tests(sources).filter(|source| !source.path.starts_with("src/os")) {
        let part = Part::of(&source.module());
        let tokens = source.tokens_outside_tests();
        let blocks = impl_blocks(&tokens);

        for (at, name) in tokens.iter().enumerate().skip(2) {
            let Some(methods) = added.get(name.text) else { continue };
            let is_call = is_at(&tokens, at - 1, &[".", name.text, "("]);
            if !is_call && tokens[at - 1].text != "::" {
                continue;
            }

            let block = blocks.iter().find(|(_, body)| body.contains(&at));
            let receiver = match (tokens[at - 2].text, block) {
                ("self" | "Self", Some((type_name, _))) => type_name,
                // The context of a command dereferences to its client.
                ("context", _) if source.path.contains("/cli") => "Client",
                ("daemon", _) if is_call => "DaemonHandle",
                (receiver, _) => receiver,
            };
            let is_receiver = |method: &Added<'_>| match is_call {
                true => receiver.eq_ignore_ascii_case(method.type_name),
                false => receiver == method.type_name,
            };
            let has_no_namesake = is_call && first_parts[name.text] > part;

            let mut later = methods.iter().filter(|method| method.part > part);
            if let Some(method) = later.find(|method| has_no_namesake || is_receiver(method)) {
                refusals.push(format!(
                    "{}:{}: calls `{}` of {}: declare a hook, and implement it in src/wiring",
                    source.path, name.line, name.text, method.path
                ));
            }
        }
    }
    refusals
}

/// The added methods, by name.
fn added_methods(sources: &[Source]) -> BTreeMap<&str, Vec<Added<'_>>> {
    let modules = layers::modules(sources);
    let mut added: BTreeMap<&str, Vec<Added<'_>>> = BTreeMap::new();

    for source in outside_tests(sources) {
        let part = Part::of(&source.module());
        let tokens = source.tokens_outside_tests();

        let mut imports = named(&tokens, &source.module(), &modules);
        imports.retain(|it| it.segments[0] == "crate" && Part::of(&it.segments[1..]) < part);
        let imported = BTreeSet::from_iter(imports.iter().flat_map(|it| it.segments.last()));

        for (type_name, body) in impl_blocks(&tokens) {
            if !imported.contains(&type_name.to_owned()) {
                continue;
            }
            for name in functions(&tokens[body]) {
                added.entry(name).or_default().push(Added { part, type_name, path: &source.path });
            }
        }
    }
    added
}

/// For each name of a function, the first part that has such a function.
fn first_parts(sources: &[Source]) -> BTreeMap<&str, Part> {
    let mut first_parts = BTreeMap::new();
    for source in outside_tests(sources) {
        let part = Part::of(&source.module());
        for name in functions(&source.tokens_outside_tests()) {
            let first = first_parts.entry(name).or_insert(part);
            *first = part.min(*first);
        }
    }
    first_parts
}

/// The names of all functions and methods.
fn functions<'a>(tokens: &[Token<'a>]) -> impl Iterator<Item = &'a str> {
    tokens.windows(2).filter(|pair| pair[0].text == "fn").map(|pair| pair[1].text)
}

/// The `impl` blocks without a trait, each as the name of its type and the place of its body.
fn impl_blocks<'a>(tokens: &[Token<'a>]) -> Vec<(&'a str, Range<usize>)> {
    let starts_item = |at: usize| at == 0 || ["}", ";", "]"].contains(&tokens[at - 1].text);
    let mut blocks = Vec::new();

    for at in (0..tokens.len()).filter(|at| tokens[*at].text == "impl" && starts_item(*at)) {
        let words = tokens[at..].iter().map(|token| token.text);
        let header = Vec::from_iter(words.take_while(|word| *word != "{"));
        if header.contains(&"for") {
            continue;
        }

        let is_type = |word: &&&str| word.len() > 1 && word.starts_with(char::is_uppercase);
        if let Some(type_name) = header.iter().find(is_type) {
            blocks.push((*type_name, at + header.len()..item_end(tokens, at)));
        }
    }
    blocks
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDS: &str = "use crate::node::Node; impl Node { pub fn keeps(&self) {} }";

    fn count(adder: &str, caller: &str, call: &str) -> usize {
        check(&[Source::new(adder, ADDS), Source::new(caller, call)]).len()
    }

    #[test]
    fn a_call_of_a_later_method_is_refused() {
        let call = "fn f() { api.get().keeps() }";
        let music = "src/features/music/node.rs";

        assert_eq!(count(music, "src/peers.rs", call), 1);
        assert_eq!(count(music, "src/features/web/peers.rs", call), 1);
        assert_eq!(count("src/wiring/node.rs", "src/peers.rs", call), 1);

        assert_eq!(count(music, "src/features/sites/node.rs", call), 0);
        assert_eq!(count(music, "src/wiring/peers.rs", call), 0);
        assert_eq!(count("src/node/keeps.rs", "src/peers.rs", call), 0);
    }

    #[test]
    fn the_receiver_tells_namesakes_apart() {
        let count = |call| {
            let text = format!("impl Rounds {{ fn keeps(&self) {{}} }} {call}");
            count("src/features/music/node.rs", "src/peers.rs", &text)
        };

        assert_eq!(count("fn f() { self.node.keeps() }"), 1);
        assert_eq!(count("fn f() { nodes.map(Node::keeps) }"), 1);
        assert_eq!(count("impl Node { fn f() { self.keeps() } }"), 1);

        assert_eq!(count("fn f() { rounds.keeps() }"), 0);
        assert_eq!(count("impl Rounds { fn f() { self.keeps() } }"), 0);
    }
}
