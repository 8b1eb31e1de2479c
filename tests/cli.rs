//! Every `console` block of README.md, the docs and `tests/cli/*.md` prints what it shows. What a command prints with `--json`
//! also has to fit the manual's page of JSON.
//!
//! The blocks of a document run in order, with a data directory and keys of its own. `sh` is there for commands
//! that need the output of another. `~/clock` says by how many seconds their clock is ahead, so that no story
//! has to wait. `TRYCMD=overwrite cargo test --test cli` writes the output into the documents: read the diff.
//!
//! `DJDNS_TEST_PROGRAM` names another program, which has to be called `djdns`, and `DJDNS_DIFFERENCES` names the
//! lists of what that program does differently. `tests/suites/platforms/stories` sets both.

#![cfg(target_os = "linux")]

use std::{
    collections::VecDeque,
    fs, panic,
    path::{Path, PathBuf},
    sync::Mutex,
    thread,
};

use rustix::process::Signal;

mod cli {
    pub mod differences;
    pub mod links;
    pub mod recorded_json;
    pub mod reference;
}
mod support;

use cli::{differences::Differences, recorded_json};
use support::{clock::Clock, daemon::Home};

/// The documents that have a `console` block. `DJDNS_STORIES` chooses some, as in `music.md,undo.md`.
fn documents() -> VecDeque<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let files = |folder: &str| cli::links::files(&root.join(folder)).into_iter();
    let has_story = |path: &PathBuf| {
        let text = fs::read_to_string(path).expect("a document is text");
        text.lines().any(|line| line == "```console")
    };
    let chosen = std::env::var("DJDNS_STORIES").unwrap_or_default();
    let is_chosen =
        |path: &PathBuf| chosen.is_empty() || chosen.split(',').any(|name| path.ends_with(name));
    let documents: VecDeque<_> = files("docs")
        .chain(files("tests/cli"))
        .filter(|path| path.extension().is_some_and(|ending| ending == "md"))
        .chain([root.join("README.md")])
        .filter(has_story)
        .filter(is_chosen)
        .collect();
    assert!(!documents.is_empty(), "no document with a story is called {chosen}");
    documents
}

fn run(document: &Path, differences: &Differences) {
    let home = Home::new();
    let Some(document) = differences.apply(document, &home) else { return };
    // A daemon that starts and ends leaves the demonstration. Wine turns only SIGINT into a request to stop.
    let stopped = home.start().stop_with(Signal::INT);
    assert!(stopped.success(), "the daemon ended with {stopped}");
    let data_dir = home.data_dir();
    let at = |name: &str| data_dir.with_file_name(name);
    fs::create_dir(at("home")).expect("a home is made");
    let clock = Clock::new(at("home").join("clock"), 0);
    let cases = trycmd::TestCases::new();
    let path = format!("{}:{}", at("bin").display(), std::env::var("PATH").unwrap_or_default());
    cases.register_bin("djdns", recorded_json::write_recorder(&at("bin")));
    cases.register_bin("sh", Path::new("/bin/sh")).env("PATH", path);
    let folders =
        [("DJDNS_KEYS", at("keys")), ("XDG_CONFIG_HOME", at("config")), ("HOME", at("home"))];
    for (name, folder) in folders {
        cases.env(name, folder.display().to_string());
    }
    for (name, file) in clock.environment() {
        cases.env(name, file.display().to_string());
    }
    cases.env("DJDNS_DATA_DIR", data_dir.display().to_string());
    cases.env("COLUMNS", "100").env("NO_COLOR", "1").env("TZ", "UTC0").case(document).run();
    recorded_json::check_records(&at("bin"));
}

#[test]
fn documents_show_what_the_program_prints() {
    let differences = Differences::chosen();
    let (documents, failed) = (Mutex::new(documents()), Mutex::new(Vec::new()));
    let next = || documents.lock().expect("no document runs while it is locked").pop_front();
    let work = || {
        while let Some(document) = next() {
            // A difference panics. The other documents are still compared.
            if panic::catch_unwind(|| run(&document, &differences)).is_err() {
                failed.lock().expect("no document runs while it is locked").push(document);
            }
        }
    };
    thread::scope(|scope| {
        // Commands wait for disks and for each other longer than they compute.
        for _ in 0..2 * thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let failed = failed.into_inner().expect("no document runs while it is locked");
    assert!(failed.is_empty(), "these documents show something else: {failed:#?}");
}
