//! Reads and formats the policy file of Firefox on Linux.

use djdns_api::limits::TEXT_FILE_BYTES_MAX;
use djdns_config::file;
use serde_json::{Value, json};

use crate::client::files::{FileContent, FilesystemRoot, PathEntry};

/// The one policy file of Firefox, which djdns shares with the administrator.
pub(crate) const FIREFOX_POLICIES: &str = "/etc/firefox/policies/policies.json";

/// Firefox reads these policies only while [`FIREFOX_POLICIES`] does not exist.
const FIREFOX_DEFAULTS: [&str; 5] = [
    "/usr/lib/firefox-esr/distribution/policies.json",
    "/usr/lib/firefox/distribution/policies.json",
    "/usr/lib64/firefox/distribution/policies.json",
    "/opt/firefox/distribution/policies.json",
    "/usr/local/lib/firefox/distribution/policies.json",
];

/// Any of these paths shows that Firefox is installed.
const FIREFOX_INSTALL_PATHS: [&str; 8] = [
    "/etc/firefox",
    "/usr/bin/firefox",
    "/usr/bin/firefox-esr",
    "/usr/lib/firefox",
    "/usr/lib/firefox-esr",
    "/usr/local/bin/firefox",
    "/opt/firefox",
    "/snap/firefox",
];

pub(crate) fn has_firefox(root: &FilesystemRoot) -> bool {
    FIREFOX_INSTALL_PATHS.iter().any(|path| root.exists(path))
}

/// The policies that Firefox uses while its policy file is `thing`. `None` if they are not JSON.
pub(crate) fn effective_policies(root: &FilesystemRoot, thing: &PathEntry) -> Option<Value> {
    let parse = |text: &str| match text.trim_start_matches('\u{feff}').trim() {
        "" => Some(json!({})),
        text => serde_json::from_str(text).ok(),
    };
    match thing {
        PathEntry::File { content, .. } => parse(&String::from_utf8(content.bytes()).ok()?),
        PathEntry::Symlink { target } => {
            let target = std::path::Path::new(FIREFOX_POLICIES).with_file_name(target.to_string());
            parse(&read_text(root, target.to_str()?).unwrap_or_default())
        }
        PathEntry::Absent => {
            let default = FIREFOX_DEFAULTS.iter().find_map(|path| parse(&read_text(root, path)?));
            Some(default.unwrap_or_else(|| json!({})))
        }
    }
}

/// A file with these policies, and the mode and owner of the file that it replaces.
pub(crate) fn build_replacement_file(old: &PathEntry, policies: &Value) -> PathEntry {
    let text = format!("{policies:#}\n");
    match old {
        PathEntry::File { mode, owner, .. } => {
            PathEntry::File { content: FileContent::Text(text), mode: *mode, owner: *owner }
        }
        _ => PathEntry::from_text(text),
    }
}

/// The text of a file. Follows symbolic links.
pub(crate) fn read_text(root: &FilesystemRoot, path: &str) -> Option<String> {
    let bytes = file::read(&root.real_path(path), TEXT_FILE_BYTES_MAX).ok()?;
    Some(String::from_utf8_lossy_owned(bytes))
}
