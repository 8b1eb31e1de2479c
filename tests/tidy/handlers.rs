//! Handlers ask the records of a page's past, and never read its log. A scan would make them slower as the page ages.

use super::{
    layers,
    source::{Source, is_at, outside_tests},
};

/// The members of `Node` that reach a log.
const LOG_READERS: [&str; 3] = ["store", "read_whole", "read_from"];

/// Refuses these members in the handlers of the core and of the features.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        if layers::as_core(&source.module)[0] != "handlers" {
            continue;
        }
        for (at, token) in source.tokens.iter().enumerate() {
            if LOG_READERS.iter().any(|reader| is_at(&source.tokens, at, &["node", ".", reader])) {
                let place = format!("{}:{}", source.path, token.line);
                refusals.push(format!("{place}: a handler reaches the store: ask `Node::records`"));
            }
        }
    }
    refusals
}

#[test]
fn a_handler_that_reaches_the_store_is_refused() {
    let count = |path: &str, text: &str| check(&[Source::new(path, text)]).len();
    let paths = ["src/handlers/a.rs", "src/features/sites/handlers.rs", "src/daemon/a.rs"];
    assert_eq!(paths.map(|path| count(path, "cx.node.store.read(page);")), [1, 1, 0]);
    assert_eq!(count(paths[0], "node.read_whole(page); node.records(page); flag.store(true);"), 1);
}
