//! `djdns::client` is a library: it parses no command line, prints nothing and reads no terminal. The faces reach the node
//! through it.

use super::{
    layers,
    source::{Source, is_at, outside_tests},
};

/// Paths of the command line and of the terminal.
const PATHS: [&[&str]; 11] = [
    &["clap"],
    &["clap_complete"],
    &["indicatif"],
    &["crate", "cli"],
    &["crate", "os", "stdio"],
    &["crate", "os", "terminal"],
    &["std", "io", "stdin"],
    &["std", "io", "stdout"],
    &["std", "io", "stderr"],
    &["std", "env", "args"],
    &["std", "process", "exit"],
];

/// Macros that print.
const MACROS: [&str; 4] = ["print", "println", "eprint", "eprintln"];

/// Functions of the standard streams, whatever their module is called where they are used.
const STREAMS: [&str; 3] = ["stdin", "stdout", "stderr"];

const PRINTS: &str = "belongs to the command line: use `Ui`, or return data";
const RAW: &str =
    "bypasses the client: declare a call in `control::calls`, and send it in a method of `Client`";

/// Whether a module may not name a path, because that bypasses the client.
fn is_raw(here: &[&str], path: &[&str]) -> bool {
    here[0] != "client" && matches!(path, ["crate", "control", "calls" | "client", ..])
}

/// Refuses calls in the faces. Refuses clap, the command line and printing outside `cli`.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        let module = layers::as_core(&source.module);
        if !matches!(module[..], ["client" | "cli" | "console" | "mcp", ..]) {
            continue;
        }
        let may_print = module[0] == "cli";
        let mut refuse = |line: usize, what: &str, why: &str| {
            refusals.push(format!("{}:{line}: `{what}` {why}", source.path));
        };
        for named in &source.named {
            let path =
                [vec![named.segments[0].as_str()], layers::as_core(&named.segments[1..])].concat();
            let is_stream = matches!(path[..], ["io", stream] if STREAMS.contains(&stream));
            if is_raw(&module, &path) {
                refuse(named.line, &path.join("::"), RAW);
            } else if !may_print && (is_stream || PATHS.iter().any(|begin| path.starts_with(begin)))
            {
                refuse(named.line, &path.join("::"), PRINTS);
            }
        }
        for (at, token) in source.tokens.iter().enumerate() {
            if !may_print && MACROS.contains(&token.text) && is_at(&source.tokens, at + 1, &["!"]) {
                refuse(token.line, token.text, PRINTS);
            }
        }
    }
    refusals
}

#[test]
fn printing_and_calls_are_refused() {
    let count = |path: &str, text: &str| check(&[Source::new(path, text)]).len();
    for text in ["use clap::Args;", "println!();", "io::stderr();"] {
        assert_eq!(
            ["src/client/a.rs", "src/cli/a.rs"].map(|path| count(path, text)),
            [1, 0],
            "{text}"
        );
    }
    assert_eq!(count("src/client/a.rs", "command.stdout(null); let print = 1;"), 0);
    let counts =
        |text| ["client", "console", "mcp"].map(|top| count(&format!("src/{top}/a.rs"), text));
    assert_eq!(counts("use djdns_api::control::client::Client;"), [0, 1, 1]);
    assert_eq!(counts("use djdns_api::control::calls;"), [0, 1, 1]);
}
