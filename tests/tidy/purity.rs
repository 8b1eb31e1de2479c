//! The crates below `node` read no clock and no randomness. Those that do not depend on `os` have no files or sockets either.
//!
//! Tests inside `src` may use a clock; the code that they test may not.

use super::{
    layers::{Access, as_core},
    source::{Source, is_at, outside_tests},
};

/// Crates and words of ambient randomness. A seed is an argument.
const RANDOMNESS: [&str; 6] =
    ["rand", "from_os_rng", "getrandom", "thread_rng", "OsRng", "fastrand"];

/// What pure code does not have: files, sockets, threads, processes, an async runtime.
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

/// Refuses what the [`Access`] of a file does not allow.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        // A crate's helpers for the tests of other crates, and its build script.
        let is_exempt = source.path.ends_with("/testing.rs") || source.path == "src/base/build.rs";
        let access = Access::of(as_core(&source.module)[0]);
        if is_exempt || access == Access::Everything {
            continue;
        }

        let mut refuse = |line: usize, what: &str| {
            refusals.push(format!("{}:{line}: this file may not use {what}", source.path));
        };
        for named in &source.named {
            let path: Vec<&str> = named.segments.iter().map(String::as_str).collect();
            let is_clock = (path.len() > 1 && path.last() == Some(&"now"))
                || path.windows(2).any(|pair| pair == ["os", "clock"]);
            if path.windows(2).any(|pair| pair == ["os", "random"]) {
                refuse(named.line, "randomness; pass a seed in");
            }
            if is_clock {
                refuse(named.line, &format!("a clock: `{}`; pass the time in", path.join("::")));
            }
            if access == Access::Pure && OUTSIDE_WORLD.iter().any(|begin| path.starts_with(begin)) {
                refuse(named.line, &format!("`{}`: it decides, a driver acts", path.join("::")));
            }
        }
        for (at, token) in source.tokens.iter().enumerate() {
            if token.text == "." && is_at(&source.tokens, at + 1, &["elapsed", "("]) {
                refuse(token.line, "a clock: `elapsed`; pass the time in");
            }
            if RANDOMNESS.contains(&token.text) {
                refuse(token.line, &format!("randomness: `{}`; pass a seed in", token.text));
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
    fn a_clock_is_refused_below_node() {
        check_pure("src/page/x.rs", "fn f() { std::time::Instant::now() }", 1);
        check_pure(
            "src/store/lib.rs",
            "use std::time::SystemTime; fn f() { SystemTime::now() }",
            1,
        );
        check_pure("src/dns/lib.rs", "fn f() { tokio::time::Instant::now().elapsed() }", 2);
        check_pure("src/dns/lib.rs", "let clock = Instant::now;", 1);
        check_pure("src/store/lib.rs", "use djdns_os::{clock, permissions};", 1);
        check_pure("src/dns/lib.rs", "fn f() { djdns_os::clock::ticks() }", 1);
        check_pure("src/os/udp.rs", "use super::clock;", 1);
        check_pure("src/os/clock.rs", "let clock = Instant::now;", 0);
        check_pure("src/daemon/lib.rs", "let clock = Instant::now;", 0);
        check_pure("src/page/x.rs", "fn f(now: Instant) { g(now, self.now) }", 0);
        check_pure("src/page/x.rs", "#[cfg(test)] mod tests { fn f() { Instant::now() } }", 0);
    }

    #[test]
    fn a_file_of_tests_may_use_a_clock() {
        let tests = || Source::new("src/store/tests.rs", "fn f() { Instant::now() }");
        let count = |store| check(&[Source::new("src/store/lib.rs", store), tests()]).len();
        assert_eq!(["#[cfg(test)] mod tests;", "mod tests;"].map(count), [0, 1]);
    }

    #[test]
    fn randomness_is_refused_below_node() {
        check_pure("src/base/key.rs", "use rand::Rng;", 1);
        check_pure("src/base/key.rs", "getrandom::fill(&mut seed)", 1);
        check_pure("src/network/lib.rs", "thread_rng()", 1);
        check_pure("src/network/lib.rs", "use djdns_os::random;", 1);
        check_pure("src/cli/key.rs", "getrandom::fill(&mut seed)", 0);
        check_pure("src/base/key.rs", "let random = operand;", 0);
    }

    #[test]
    fn the_outside_world_is_refused_in_pure_code() {
        check_pure("src/page/x.rs", "use std::fs;", 1);
        check_pure("src/page/x.rs", "use std::{fmt, fs::File, io::Read};", 1);
        check_pure("src/features/sites/layout.rs", "use std::fs;", 1);
        check_pure("src/features/sites/store.rs", "use std::fs;", 0);
        check_pure("src/sync/lib.rs", "tokio::spawn(x)", 1);
        check_pure("src/sync/lib.rs", "use std::net::{IpAddr, UdpSocket};", 1);
        check_pure("src/store/lib.rs", "use std::fs; use tokio::sync;", 0);
        check_pure("src/page/x.rs", "// std::fs::read\nlet x = \"tokio::spawn\";", 0);
    }
}
