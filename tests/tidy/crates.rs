//! Each crate of the workspace is small, opens with its paragraph of the architecture, and is tested by `cargo test`.

use super::source::Source;

/// The most lines of a crate, with its tests (choice: such a crate compiles within 2 GiB).
const LINES_MAX: usize = 50_000;

/// Checks each folder below `src` that has a `lib.rs`. `manifest` is the root's `Cargo.toml`.
pub fn check(sources: &[Source], architecture: &str, manifest: &str) -> Vec<String> {
    let architecture = join_words(architecture);
    let mut refusals = Vec::new();
    for root in sources {
        let folder = root.path.strip_suffix("/lib.rs").filter(|folder| *folder != "src/djdns");
        let Some(folder) = folder else { continue };

        let prefix = format!("{folder}/");
        let own = sources.iter().filter(|source| source.path.starts_with(&prefix));
        let lines: usize = own.map(|source| source.text.lines().count()).sum();
        if lines > LINES_MAX {
            refusals.push(format!("{folder} has {lines} lines: split it"));
        }

        // The first two paragraphs are the crate's job, and what it must not know.
        let opening: String = root.text.split_inclusive("//!\n").take(2).collect();
        let opening = opening.lines().map_while(|line| line.strip_prefix("//!"));
        if !architecture.contains(&join_words(&opening.collect::<Vec<_>>().join(" "))) {
            refusals.push(format!("{}: architecture.md lacks its first two paragraphs", root.path));
        }

        if !manifest.contains(&format!("    \"{folder}\",\n")) {
            refusals
                .push(format!("{folder}: list it in `default-members`, or its tests do not run"));
        }
    }
    refusals
}

fn join_words(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_large_undescribed_or_unlisted_crate_is_refused() {
    let root =
        || Source::new("src/a/lib.rs", "//! A job.\n//!\n//! No\n//! clock.\n//!\n//! More.\n");
    let count = |lines: usize, architecture, manifest| {
        let sources = [root(), Source::new("src/a/b.rs", &"\n".repeat(lines))];
        check(&sources, architecture, manifest).len()
    };
    let listed = "    \"src/a\",\n";
    assert_eq!(count(1, "**a.** A job. No clock.", listed), 0);
    assert_eq!(count(LINES_MAX, "A job. No clock.", listed), 1);
    assert_eq!(count(1, "A job. No files.", listed), 1);
    assert_eq!(count(1, "A job. No clock.", ""), 1);
}
