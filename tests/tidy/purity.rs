//! Lower layers have no clock, randomness, files or sockets, and no file has unfinished work.
//!
//! Tests inside `src` may use a clock; the code that they test may not.

use super::{
    layers,
    source::{Source, is_at, named, outside_tests},
};

/// Crates and words of ambient randomness. A seed comes from layer 4.
const RANDOMNESS: [&str; 6] =
    ["rand", "from_os_rng", "getrandom", "thread_rng", "OsRng", "fastrand"];

/// What layer 0 does not have: files, sockets, threads, processes, an async runtime.
const OUTSIDE_WORLD: [&[&str]; 11] = [
    &["std", "fs"],
    &["std", "env"],
    &["std", "process"],
    &["std", "thread"],
    &["std", "os"],
    &["std", "net", "UdpSocket"],
    &["std", "net", "TcpStream"],
    &["std", "net", "TcpListener"],
    &["tokio"],
    &["rustix"],
    &["socket2"],
];

/// Macros of unfinished work and of debugging.
const UNDONE: [&str; 3] = ["todo", "unimplemented", "dbg"];

/// Refuses clocks and randomness below layer 4, and the outside world on layer 0.
pub fn check(sources: &[Source]) -> Vec<String> {
    let modules = layers::modules(sources);
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        let here = source.module();
        // A crate's helpers for the tests of other crates, and its build script.
        if here.last().is_some_and(|name| name == "testing") || source.path == "src/base/build.rs" {
            continue;
        }
        let Some(layer) = layers::as_core(&here).first().and_then(|name| layers::layer_of(name))
        else {
            continue;
        };
        let tokens = source.tokens_outside_tests();
        let mut refuse = |line: usize, what: &str| {
            refusals.push(format!("{}:{line}: layer {layer} has no {what}", source.path));
        };
        for named in named(&tokens, &here, &modules) {
            let path: Vec<&str> = named.segments.iter().map(String::as_str).collect();
            let is_clock = (path.len() > 1 && path.last() == Some(&"now"))
                || path.windows(2).any(|pair| pair == ["os", "clock"]);
            if layer < 4 && path.windows(2).any(|pair| pair == ["os", "random"]) {
                refuse(named.line, "randomness; pass a seed in");
            }
            if layer < 4 && is_clock {
                refuse(named.line, &format!("clock: `{}`; pass the time in", path.join("::")));
            }
            if layer == 0 && OUTSIDE_WORLD.iter().any(|begin| path.starts_with(begin)) {
                refuse(named.line, &format!("`{}`: it decides, a driver acts", path.join("::")));
            }
        }
        for (at, token) in tokens.iter().enumerate() {
            if layer < 4 && is_at(&tokens, at, &[".", "elapsed", "("]) {
                refuse(token.line, "clock: `elapsed`; pass the time in");
            }
            if layer < 4 && RANDOMNESS.contains(&token.text) {
                refuse(token.line, &format!("randomness: `{}`; pass a seed in", token.text));
            }
        }
    }
    refusals
}

/// The suites of `tests/run` that run ignored tests.
const SUITES: [&str; 5] = ["heavy", "timed", "servers", "namespaces", "slow"];

/// Whether the `ignore` attribute on this line has a reason that ends with a suite, by which `tests/run` finds the test.
fn names_suite(source: &Source, line: usize) -> bool {
    let line = source.text.lines().nth(line - 1).unwrap_or_default();
    SUITES.iter().any(|suite| line.contains(&format!(": tests/run {suite}\"]")))
}

/// Refuses unfinished work, and tests that no suite runs.
pub fn check_left_undone(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in sources {
        let tokens = source.tokens();
        let mut attribute_depth = 0usize;
        for (at, token) in tokens.iter().enumerate() {
            let open = is_at(&tokens, at, &["#", "["]) || is_at(&tokens, at, &["#", "!", "["]);
            match token.text {
                "#" if open && attribute_depth == 0 => attribute_depth = 1,
                "[" if attribute_depth > 0 => attribute_depth += 1,
                // The first bracket counted twice, so an attribute ends at depth 1.
                "]" if attribute_depth > 0 => {
                    attribute_depth -= if attribute_depth == 2 { 2 } else { 1 };
                }
                "ignore" if attribute_depth > 0 && !names_suite(source, token.line) => {
                    refusals.push(format!(
                        "{}:{}: no suite runs this test. End its reason with `: tests/run SUITE`",
                        source.path, token.line
                    ));
                }
                word if UNDONE.contains(&word) && is_at(&tokens, at + 1, &["!"]) => {
                    refusals.push(format!("{}:{}: `{word}!`", source.path, token.line));
                }
                _ => {}
            }
        }
    }
    refusals
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_pure(path: &str, text: &str, expect: usize) {
        let refusals = check(&[Source::new(path, text)]);
        assert_eq!(refusals.len(), expect, "{path}: {text}: {refusals:?}");
    }

    #[test]
    fn a_clock_is_refused_below_layer_4() {
        check_pure("src/page/x.rs", "fn f() { std::time::Instant::now() }", 1);
        check_pure("src/store.rs", "use std::time::SystemTime; fn f() { SystemTime::now() }", 1);
        check_pure("src/dns.rs", "fn f() { tokio::time::Instant::now().elapsed() }", 2);
        check_pure("src/dns.rs", "let clock = Instant::now;", 1);
        check_pure("src/store.rs", "use djdns_os::{clock, permissions};", 1);
        check_pure("src/dns.rs", "fn f() { djdns_os::clock::ticks() }", 1);
        check_pure("src/os/udp.rs", "use super::clock;", 1);
        check_pure("src/os/clock.rs", "let clock = Instant::now;", 0);
        check_pure("src/daemon.rs", "let clock = Instant::now;", 0);
        check_pure("src/page/x.rs", "fn f(now: Instant) { g(now, self.now) }", 0);
        check_pure("src/page/x.rs", "#[cfg(test)] mod tests { fn f() { Instant::now() } }", 0);
    }

    #[test]
    fn a_file_of_tests_may_use_a_clock() {
        let tests = Source::new("src/store/tests.rs", "fn f() { Instant::now() }");
        let count = |store| check(&[Source::new("src/store.rs", store), tests.clone()]).len();
        assert_eq!(["#[cfg(test)] mod tests;", "mod tests;"].map(count), [0, 1]);
    }

    #[test]
    fn randomness_is_refused_below_layer_4() {
        check_pure("src/base/key.rs", "use rand::Rng;", 1);
        check_pure("src/base/key.rs", "getrandom::fill(&mut seed)", 1);
        check_pure("src/network.rs", "thread_rng()", 1);
        check_pure("src/network.rs", "use djdns_os::random;", 1);
        check_pure("src/cli/key.rs", "getrandom::fill(&mut seed)", 0);
        check_pure("src/base/key.rs", "let random = operand;", 0);
    }

    #[test]
    fn the_outside_world_is_refused_on_layer_0() {
        check_pure("src/page/x.rs", "use std::fs;", 1);
        check_pure("src/page/x.rs", "use std::{fmt, fs::File, io::Read};", 1);
        check_pure("src/sync.rs", "tokio::spawn(x)", 1);
        check_pure("src/sync.rs", "use std::net::{IpAddr, UdpSocket};", 1);
        check_pure("src/store.rs", "use std::fs; use tokio::sync;", 0);
        check_pure("src/page/x.rs", "// std::fs::read\nlet x = \"tokio::spawn\";", 0);
    }

    #[test]
    fn undone_work_and_skipped_tests_are_refused() {
        let check = |text: &str, expect: usize| {
            let refusals = check_left_undone(&[Source::new("src/x.rs", text)]);
            assert_eq!(refusals.len(), expect, "{text}: {refusals:?}");
        };
        check("fn f() { todo !() }", 1);
        check("fn f() { unimplemented !(\"x\") }", 1);
        check("fn f() { dbg !(x) }", 1);
        check("#[test] # [ignore] fn f() {}", 1);
        check("#[test] # [ignore = \"slow\"] fn f() {}", 1);
        check("#[test] # [ignore = \"why: tests/run other\"] fn f() {}", 1);
        check("#[test] # [ignore = \"why: tests/run slow\"] fn f() {}", 0);
        check("#[cfg_attr(slow, ignore)] fn f() {}", 1);
        check("#[derive(A)] struct X { ignore: [u8; 2] } fn f(todo: u8) { ignore }", 0);
        check("#[x = y[0]] fn ignore() {} // todo !()", 0);
    }
}
