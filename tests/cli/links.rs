//! Every link in the documents, and every mention of a document in the source, leads to a file and a heading.

use std::{
    fs,
    path::{Path, PathBuf},
};

/// The files in a folder and below it, or the file itself. Symbolic links are left out.
pub fn files(path: &Path) -> Vec<PathBuf> {
    if path.is_symlink() {
        return Vec::new();
    }
    let Ok(entries) = fs::read_dir(path) else { return vec![path.to_owned()] };
    entries.flat_map(|entry| files(&entry.expect("a directory entry is read").path())).collect()
}

/// The lines of a document outside its fenced code blocks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    text.split("\n```").step_by(2).flat_map(str::lines)
}

/// The anchor that GitHub gives a heading.
fn anchor(heading: &str) -> String {
    let heading = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
    heading.chars().filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter)).collect()
}

/// Whether a link in `document` leads to a file, and to a heading in that file.
fn leads_somewhere(document: &Path, link: &str) -> bool {
    let (file, wanted) = link.split_once('#').unwrap_or((link, ""));
    let target = if file.is_empty() { document.to_owned() } else { document.with_file_name(file) };
    let has_heading =
        |text: String| prose(&text).any(|line| line.starts_with('#') && anchor(line) == wanted);
    target.exists() && (wanted.is_empty() || fs::read_to_string(&target).is_ok_and(has_heading))
}

/// The targets of the links and pictures in a document, except other hosts.
fn links(text: &str) -> impl Iterator<Item = &str> {
    let targets = prose(text).flat_map(|line| line.split("](").skip(1));
    targets.filter_map(|rest| Some(rest.split_once(')')?.0)).filter(|link| !link.contains(':'))
}

/// The paths of documents that a comment or a message names, from the top of the project.
fn mentions(text: &str) -> impl Iterator<Item = &str> {
    let is_in_path = |letter: char| letter.is_alphanumeric() || "/-_.#".contains(letter);
    let words = text.split(move |letter| !is_in_path(letter));
    let paths = words.filter_map(|word| Some(word[word.find("docs/")?..].trim_end_matches('.')));
    paths.filter(|path| path.contains(".md"))
}

#[test]
fn links_lead_to_files_and_headings() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let places = "README.md CHANGELOG.md CONTRIBUTING.md Cargo.toml .ci .github benches docs examples packaging pages src systemd tests";
    let (mut count, mut broken) = (0, Vec::new());
    for file in places.split(' ').flat_map(|place| files(&root.join(place))) {
        // Its sample sites have a folder `docs` of their own.
        if file.ends_with("tests/suites/generators/sites.py") {
            continue;
        }
        let Ok(text) = fs::read_to_string(&file) else { continue };
        let (from, found): (_, Vec<_>) = if file.extension().is_some_and(|ending| ending == "md") {
            (file.clone(), links(&text).collect())
        } else {
            (root.join("README.md"), mentions(&text).collect())
        };
        count += found.len();
        let wrong = found.into_iter().filter(|link| !leads_somewhere(&from, link));
        broken.extend(wrong.map(|link| format!("{}: {link}", file.display())));
    }
    assert!(broken.is_empty(), "these links lead nowhere:\n{}", broken.join("\n"));
    assert!(count > 100, "{count} links were checked");
    assert!(!leads_somewhere(&root.join("README.md"), "#no-such-heading"));
}
