//! `djdns::client` is a library: it parses no command line, prints nothing and reads no terminal.

use super::{
    layers,
    source::{Source, is_at, named, test_modules},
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

/// Refuses clap, the command line and printing in the client, and the command line in the console's server.
pub fn check(sources: &[Source]) -> Vec<String> {
    let (modules, tests) = (layers::modules(sources), test_modules(sources));
    let mut refusals = Vec::new();
    for source in sources.iter().filter(|source| !tests.contains(&source.module())) {
        let (here, tokens) = (source.module(), source.tokens_outside_tests());
        if here.first().is_none_or(|name| !["client", "console_server", "mcp"].contains(&&**name)) {
            continue;
        }
        let mut refuse = |line: usize, what: &str| {
            refusals.push(format!(
                "{}:{line}: `{what}` belongs to the command line: use `Ui`, or return data",
                source.path
            ));
        };
        for named in named(&tokens, &here, &modules) {
            let path: Vec<&str> = named.segments.iter().map(String::as_str).collect();
            let is_stream = matches!(path[..], ["io", stream] if STREAMS.contains(&stream));
            if is_stream || PATHS.iter().any(|begin| path.starts_with(begin)) {
                refuse(named.line, &path.join("::"));
            }
        }
        for (at, token) in tokens.iter().enumerate() {
            if MACROS.contains(&token.text) && is_at(&tokens, at + 1, &["!"]) {
                refuse(token.line, token.text);
            }
        }
    }
    refusals
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clap_and_printing_are_refused_in_the_client() {
        let count = |path: &str, text: &str| check(&[Source::new(path, text)]).len();
        for text in [
            "use clap::Args;",
            "use crate::cli::output;",
            "fn f() { println!(); }",
            "fn f() { io::stderr(); }",
        ] {
            assert_eq!(
                (count("src/client/vote.rs", text), count("src/cli/vote.rs", text)),
                (1, 0),
                "{text}"
            );
        }
        assert_eq!(
            count("src/client/vote.rs", "fn f() { command.stdout(null); let print = 1; }"),
            0
        );
    }
}
