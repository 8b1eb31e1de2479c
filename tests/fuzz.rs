//! Runs every fuzz target without libFuzzer, over its seeds and a fixed sequence of small changes to them.
//! This keeps the targets working; libFuzzer does the searching.

mod fuzz {
    pub mod bodies;
    pub mod seeds;
}

use std::{
    env, fs, panic,
    path::{Path, PathBuf},
};

use fuzz::{
    bodies::TARGETS,
    seeds::{Chance, seeds},
};

/// Changed inputs for each target (choice: a second or two in all).
const ROUNDS: usize = 20_000;
/// Changes of one input, at most.
const CHANGES_MAX: u64 = 4;

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn no_target_panics_on_seeds_and_small_changes() {
    for (n, (name, body)) in TARGETS.iter().enumerate() {
        let seeds = seeds(name);
        assert!(!seeds.is_empty(), "{name} has no seeds");
        seeds.iter().for_each(|seed| run(name, *body, seed));
        let mut chance = Chance::new(n as u64);
        for _ in 0..ROUNDS {
            let mut input = chance.pick(&seeds).clone();
            for _ in 0..=chance.below(CHANGES_MAX) {
                chance.change(&mut input, &seeds);
            }
            run(name, *body, &input);
        }
    }
}

/// Runs one input, and prints it if the target panics.
fn run(name: &str, body: fn(&[u8]), input: &[u8]) {
    if panic::catch_unwind(|| body(input)).is_err() {
        panic!("{name} fails on {}", data_encoding::HEXLOWER.encode(input));
    }
}

/// Writes the seeds as a libFuzzer corpus, and runs each target on its files. The corpus is kept if
/// `DJDNS_FUZZ_SEEDS=DIR` names a directory for it.
#[test]
fn every_target_runs_on_its_written_corpus() {
    let temporary = tempfile::tempdir().unwrap();
    let root = env::var_os("DJDNS_FUZZ_SEEDS").map_or(temporary.path().to_owned(), PathBuf::from);
    for (name, body) in TARGETS {
        let folder = root.join(name);
        fs::create_dir_all(&folder).unwrap();
        for (n, seed) in seeds(name).iter().enumerate() {
            let file = folder.join(n.to_string());
            fs::write(&file, seed).unwrap();
            run(name, body, &fs::read(&file).unwrap());
        }
        assert!(folder.join("0").is_file(), "{name} has an empty corpus");
    }
}

/// libFuzzer searches only the targets that have a source file and a `[[bin]]` entry.
#[test]
fn every_target_has_a_libfuzzer_program() {
    let fuzz = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fuzz");
    let manifest = fs::read_to_string(fuzz.join("../../.fuzz/Cargo.toml")).unwrap();
    for (name, _) in TARGETS {
        let path = format!("fuzz_targets/{name}.rs");
        assert!(manifest.contains(&path), ".fuzz/Cargo.toml does not list {path}");
        assert!(fs::read_to_string(fuzz.join(&path)).unwrap().contains(name), "{path}");
    }
    let private = manifest.matches("fuzz_targets/private/").count();
    assert_eq!(manifest.matches("\n[[bin]]").count() - private, TARGETS.len());
}
