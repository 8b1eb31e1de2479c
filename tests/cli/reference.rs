//! Five pages of the reference are generated from the program and its source. These tests compare them, and with `DJDNS_BLESS=1` in
//! the environment they write them instead.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use crate::support::daemon::{Home, program};

mod commands;
pub mod json;
mod markdown;
mod metrics;
mod problems;
mod settings;

const BLESS_COMMAND: &str = "DJDNS_BLESS=1 cargo test --test cli reference";

fn repository_path(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(path)
}

/// Reads a file of the repository, without its unit tests.
fn read_source(path: &Path) -> String {
    let text = fs::read_to_string(path).unwrap_or_else(|error| panic!("{path:?}: {error}"));
    text.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned()
}

/// The text after the first `start`, up to the next `end`.
fn find_between<'a>(text: &'a str, start: &str, end: &str) -> Option<&'a str> {
    let (_, rest) = text.split_once(start)?;
    Some(rest.split_once(end)?.0)
}

/// The string literals of some code that has no escaped quotes.
fn find_literals(code: &str) -> impl Iterator<Item = &str> {
    code.split('"').skip(1).step_by(2)
}

/// The output of a command. No line is wrapped, and nothing comes from the user's environment.
fn run_command(home: &Home, arguments: &[&str]) -> String {
    let mut command = home.program(&program());
    let output = command.env("COLUMNS", "10000").args(arguments).output().expect("djdns starts");

    assert!(output.status.success(), "djdns {arguments:?} ended with {}", output.status);
    String::from_utf8(output.stdout).expect("the output is text")
}

/// The pages show the paths of Linux, so they are not compared with a program for another platform.
fn is_other_program() -> bool {
    env::var_os("DJDNS_TEST_PROGRAM").is_some()
}

fn check_page(name: &str, source: &str, body: &str) {
    let path = repository_path("docs/reference").join(name);
    let expected =
        format!("<!-- generated from {source} by `{BLESS_COMMAND}` -->\n\n{}\n", body.trim_end());
    if env::var_os("DJDNS_BLESS").is_some() {
        return fs::write(path, expected).expect("the page is written");
    }

    let page = fs::read_to_string(path).unwrap_or_default();
    let difference = expected.lines().zip(page.lines()).find(|(new, old)| new != old);
    let (new, old) = difference.unwrap_or_default();
    assert!(page == expected, "{name} is out of date. Run `{BLESS_COMMAND}`\n-{old}\n+{new}");
}

#[test]
fn the_page_of_commands_is_current() {
    if !is_other_program() {
        check_page("commands.md", "the help of each command", &commands::render_page());
    }
}

#[test]
fn the_page_of_settings_is_current() {
    if !is_other_program() {
        check_page("settings.md", "src/config/example.toml", &settings::render_page());
    }
}

#[test]
fn the_page_of_metrics_is_current() {
    check_page("metrics.md", metrics::SOURCE, &metrics::render_page());
}

#[test]
fn the_page_of_metrics_has_what_a_daemon_serves() {
    if !is_other_program() {
        metrics::check_against_daemon();
    }
}

#[test]
fn the_page_of_problems_is_current() {
    // Some steps differ between systems, and the page shows the steps for Linux.
    if cfg!(target_os = "linux") {
        check_page("problems.md", "a sample of each problem", &problems::render_page());
    }
}

#[test]
fn the_page_of_json_is_current() {
    if !is_other_program() {
        check_page("json.md", "the types that commands print", &json::render_page());
    }
}
