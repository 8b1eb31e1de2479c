//! A wrong clock for a whole process: a small C library, preloaded before the system's.
//!
//! The C compiler `cc`, which links Rust programs too, builds it.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{self, Command},
    sync::LazyLock,
};

use super::tools::tool;

/// The library, built once for each test program.
static LIBRARY: LazyLock<PathBuf> = LazyLock::new(|| {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let (library, new) = (folder.join("clock.so"), folder.join(format!("{}.so", process::id())));
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/support/clock.c");
    let mut compiler = Command::new(tool("cc"));
    compiler.args(["-shared", "-fPIC", "-O1", "-o"]).arg(&new).arg(source);
    let built = compiler.output().expect("the C compiler starts");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    // Another test program may be using the old one, or building its own.
    fs::rename(&new, &library).expect("it was built there");
    library
});

/// A clock that can be set while processes use it.
pub struct Clock(PathBuf);

impl Clock {
    /// A clock that is `seconds` ahead. This file says so, as text.
    pub fn new(file: PathBuf, seconds: i64) -> Clock {
        let clock = Clock(file);
        clock.set(seconds);
        clock
    }

    /// A clock that always shows this time, in seconds since 1970.
    pub fn stopped(file: PathBuf, time: i64) -> Clock {
        fs::write(&file, format!("{time}=")).expect("the folder is there");
        Clock(file)
    }

    /// Sets it to `seconds` ahead.
    pub fn set(&self, seconds: i64) {
        fs::write(&self.0, seconds.to_string()).expect("the folder is there");
    }

    /// The variables with which a command uses it.
    pub fn environment(&self) -> [(&'static str, &Path); 2] {
        [("LD_PRELOAD", &LIBRARY), ("DJDNS_TEST_CLOCK", &self.0)]
    }
}
