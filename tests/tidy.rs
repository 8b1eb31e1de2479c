//! Rules for the source itself: its order, purity, portability and headers, and a test for each rule of the protocol.
//!
//! Each rule is a function from text to a list of refusals, in a file of `tests/tidy` beside the bad examples
//! that it must refuse. The tests here apply it to the repository. No rule parses Rust in full: words and
//! paths are enough.

use std::sync::LazyLock;

mod tidy {
    pub mod circles;
    pub mod client;
    pub mod commands;
    pub mod crates;
    pub mod features;
    pub mod handlers;
    pub mod layers;
    pub mod messages;
    pub mod os;
    pub mod purity;
    pub mod rules;
    pub mod shape;
    pub mod source;
}

use tidy::{
    circles, client, commands, crates, features, handlers, layers, messages, os, purity, rules,
    shape,
    source::{self, Source},
};

/// All Rust files, with those of `src` first.
static ALL: LazyLock<Vec<Source>> =
    LazyLock::new(|| ["src", "tests", "benches"].into_iter().flat_map(source::read_tree).collect());
static SRC: LazyLock<&[Source]> =
    LazyLock::new(|| &ALL[..ALL.partition_point(|source| source.path.starts_with("src/"))]);

/// Fails with every refusal on a line of its own.
fn expect_none(refusals: Vec<String>) {
    assert!(refusals.is_empty(), "\n{}\n", refusals.join("\n"));
}

#[test]
fn imports_in_a_crate_follow_the_order_of_the_crates() {
    expect_none(layers::check_imports(&SRC));
}

#[test]
fn each_crate_is_small_described_and_tested() {
    let architecture = source::read("docs/internals/architecture.md");
    expect_none(crates::check(&SRC, &architecture, &source::read("Cargo.toml")));
}

#[test]
fn no_files_import_each_other_in_a_circle() {
    expect_none(circles::check(&SRC));
}

#[test]
fn pure_modules_have_no_clock_randomness_or_files() {
    expect_none(purity::check(&SRC));
}

#[test]
fn only_os_depends_on_the_operating_system() {
    expect_none(os::check(&SRC));
}

#[test]
fn files_have_a_header_and_the_name_of_their_module() {
    expect_none(shape::check_headers(&SRC));
    expect_none(shape::check_no_mod_rs(&SRC));
}

#[test]
fn the_client_has_no_clap_and_prints_nothing() {
    expect_none(client::check(&SRC));
}

#[test]
fn no_handler_reaches_the_store() {
    expect_none(handlers::check(&SRC));
}

#[test]
fn only_the_faces_and_text_spell_commands() {
    expect_none(commands::check(&SRC, commands::EXCEPTIONS));
}

#[test]
fn only_the_steps_of_a_message_have_commands() {
    expect_none(messages::check_commands(&SRC));
}

#[test]
fn the_manual_has_each_code_of_a_message() {
    let pages = ["docs/reference/scripts.md", "docs/reference/problems.md"].map(source::read);
    expect_none(messages::check_codes(&SRC, &pages.concat()));
}

#[test]
fn each_hook_of_a_feature_is_listed() {
    expect_none(features::check(&SRC));
}

#[test]
fn every_file_is_compiled() {
    expect_none(shape::check_reachable(&ALL));
}

#[test]
fn every_built_rule_is_indexed_and_tested_both_ways() {
    let protocol = source::read("src/protocol.md");
    let index = source::read("docs/internals/layers.md");
    expect_none(rules::check(&protocol, &index, &ALL));
}
