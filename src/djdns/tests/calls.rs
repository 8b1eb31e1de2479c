//! Compares the declared calls with the handlers.

use std::{fs, path::Path};

use djdns_handlers::registry::Handlers;

use crate::FEATURES;

/// Adds the names of the calls that the files below a folder declare.
fn collect_declared_calls(path: &Path, names: &mut Vec<String>) {
    if path.is_dir() {
        for entry in fs::read_dir(path).unwrap() {
            collect_declared_calls(&entry.unwrap().path(), names);
        }
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        let text = fs::read_to_string(path).unwrap();
        let lines = text.lines().skip_while(|line| *line != "declare_calls! {").skip(1);
        let words = lines.filter_map(|line| line.strip_prefix("    ")?.split(' ').next());
        names.extend(words.filter(|word| word.starts_with(char::is_uppercase)).map(Into::into));
    }
}

#[test]
fn each_call_has_one_handler() {
    let mut declared = Vec::new();
    collect_declared_calls(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut declared);
    declared.sort();

    let mut handled: Vec<&str> = Handlers::new(FEATURES).names().collect();
    handled.sort_unstable();
    assert_eq!(declared, handled);
}
