//! Passes two options to the linker of the optimised program, which Cargo's profiles cannot express.
//!
//! `cargo install` reads no `.cargo/config.toml` from a download, so they are here.

use std::{env, fs, path::PathBuf, process::Command};

/// The first option merges identical functions, and needs lld, gold or mold. The second packs the relocations, and needs glibc 2.36.
const OPTIONS: [&str; 2] = ["-Wl,--icf=all", "-Wl,-z,pack-relative-relocs"];

fn main() {
    println!("cargo::rerun-if-changed=src/djdns/build.rs");

    // Only a program for this machine can be tried here.
    let target = variable("TARGET");
    if variable("OPT_LEVEL") == "0" || target != variable("HOST") || !target.ends_with("linux-gnu")
    {
        return;
    }

    for option in OPTIONS {
        if links_and_runs(option) {
            println!("cargo::rustc-link-arg-bins={option}");
        }
    }
}

/// Whether an empty program starts, if the user's linker makes it with this option.
fn links_and_runs(option: &str) -> bool {
    let program = PathBuf::from(variable("OUT_DIR")).join("empty");
    let source = program.with_extension("rs");
    fs::write(&source, "fn main() {}").expect("cargo has made this folder");

    let mut rustc = Command::new(variable("RUSTC"));
    rustc.arg(&source).arg("-o").arg(&program).arg(format!("-Clink-arg={option}"));
    rustc.args(variable("CARGO_ENCODED_RUSTFLAGS").split_terminator('\x1f'));
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));

    let succeeds = |mut command: Command| command.output().is_ok_and(|run| run.status.success());
    succeeds(rustc) && succeeds(Command::new(program))
}

fn variable(name: &str) -> String {
    env::var(name).expect("cargo sets this variable")
}
