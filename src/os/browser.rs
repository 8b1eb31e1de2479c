//! Whether the user's browser finds the names below `localhost`, at which the gateway serves sites.
//!
//! Chromium, Firefox and GLib resolve these names themselves (RFC 6761 section 6.3). Safari asks the system, which resolves them
//! only since macOS 26 (WebKit bug 160504).

use std::{env, fs, path::Path, process::Command, sync::LazyLock, time::Duration};

use serde_json::Value;

use super::{platform::Platform, process::output_within};

/// Time for a program that names or starts a browser (choice: it takes a moment, and the user waits).
const TIMEOUT: Duration = Duration::from_secs(10);

const SAFARI: &str = "com.apple.safari";

/// Parts of the ids of browsers that resolve the names themselves.
const SELF_RESOLVING_BROWSERS: [&str; 11] = [
    "chrom",
    "firefox",
    "edge",
    "brave",
    "vivaldi",
    "opera",
    "thebrowser",
    "librewolf",
    "floorp",
    "epiphany",
    "falkon",
];

/// Browsers to try in place of Safari: the bundle id, and the name.
const SAFARI_ALTERNATIVES: [(&str, &str); 4] = [
    ("org.mozilla.firefox", "Firefox"),
    ("com.google.Chrome", "Chrome"),
    ("com.microsoft.edgemac", "Edge"),
    ("com.brave.Browser", "Brave"),
];

/// Whether a browser finds the names below `localhost`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LocalhostSupport {
    Yes,
    /// It is Safari, before macOS 26.
    No,
    Unknown,
}

/// Whether the user's default browser finds these names.
pub fn default_finds_localhost() -> LocalhostSupport {
    let id = match Platform::CURRENT {
        // Edge has replaced Internet Explorer, which did not.
        Platform::Windows => return LocalhostSupport::Yes,
        Platform::MacOs if !has_old_safari() => return LocalhostSupport::Yes,
        Platform::MacOs => parse_default_browser_id(&read_launch_services()),
        Platform::Linux => {
            let query = ["query", "default", "x-scheme-handler/http"];
            output_within(Command::new("xdg-mime").args(query), TIMEOUT).unwrap_or_default()
        }
    };
    finds_localhost(&id)
}

/// Whether this machine has a Safari that does not find these names.
pub fn has_old_safari() -> bool {
    static IS_OLD: LazyLock<bool> = LazyLock::new(|| {
        let version = || fs::read_to_string("/System/Library/CoreServices/SystemVersion.plist");
        Platform::CURRENT == Platform::MacOs && is_before_macos_26(&version().unwrap_or_default())
    });
    *IS_OLD
}

/// Opens an address on macOS in the first installed browser that finds these names. Returns the browser's name.
pub fn open_in_alternative_browser(address: &str) -> Option<&'static str> {
    let opens = |id| {
        output_within(Command::new("/usr/bin/open").args(["-b", id, address]), TIMEOUT).is_ok()
    };
    SAFARI_ALTERNATIVES.into_iter().find(|(id, _)| opens(*id)).map(|(_, name)| name)
}

fn finds_localhost(id: &str) -> LocalhostSupport {
    match id.to_ascii_lowercase() {
        id if id.starts_with(SAFARI) => LocalhostSupport::No,
        id if SELF_RESOLVING_BROWSERS.iter().any(|part| id.contains(part)) => LocalhostSupport::Yes,
        _ => LocalhostSupport::Unknown,
    }
}

/// The user's choices of applications, as JSON. Empty if the user has made none.
fn read_launch_services() -> String {
    let file = "Library/Preferences/com.apple.LaunchServices/com.apple.launchservices.secure.plist";
    let mut plutil = Command::new("/usr/bin/plutil");
    plutil.args(["-extract", "LSHandlers", "json", "-o", "-"]);
    plutil.arg(Path::new(&env::var_os("HOME").unwrap_or_default()).join(file));
    output_within(&mut plutil, TIMEOUT).unwrap_or_default()
}

/// The bundle id of the browser in the [`read_launch_services`].
fn parse_default_browser_id(handlers: &str) -> String {
    let handlers: Vec<Value> = serde_json::from_str(handlers).unwrap_or_default();
    let http = handlers.iter().find(|handler| handler["LSHandlerURLScheme"] == "http");
    http.and_then(|handler| handler["LSHandlerRoleAll"].as_str()).unwrap_or(SAFARI).to_owned()
}

/// Reads SystemVersion.plist. Version 26 follows 15, and calls itself 16 to programs that were built for earlier versions.
fn is_before_macos_26(plist: &str) -> bool {
    let major = || {
        let (_, version) =
            plist.split_once("<key>ProductVersion</key>")?.1.split_once("<string>")?;
        version.split(['.', '<']).next()?.parse::<u32>().ok()
    };
    major().is_none_or(|major| major < 16)
}

#[cfg(test)]
mod tests {
    use super::{LocalhostSupport::*, *};

    #[test]
    fn safari_is_the_default_until_the_user_chooses() {
        let chosen = r#"[{"LSHandlerURLScheme":"mailto","LSHandlerRoleAll":"com.google.chrome"},
            {"LSHandlerRoleAll":"org.mozilla.firefox","LSHandlerURLScheme":"http"}]"#;
        assert_eq!(parse_default_browser_id(chosen), "org.mozilla.firefox");
        for handlers in ["", "[]", "[7]", &chosen.replace("\"http\"", "\"ftp\"")] {
            assert_eq!(finds_localhost(&parse_default_browser_id(handlers)), No, "{handlers}");
        }
    }

    #[test]
    fn browsers_are_known_by_their_ids() {
        let ids = [
            "firefox-esr.desktop\n",
            "com.google.Chrome",
            "com.apple.SafariTechnologyPreview",
            "w3m.desktop",
            "",
        ];
        assert_eq!(ids.map(finds_localhost), [Yes, Yes, No, Unknown, Unknown]);
    }

    #[test]
    fn macos_26_is_also_known_as_16() {
        let is_old = |version: &str| {
            is_before_macos_26(&format!(
                "<key>ProductUserVisibleVersion</key>\n<string>99</string>\n<key>ProductVersion</key>\n\t<string>{version}</string>"
            ))
        };
        assert_eq!(
            ["10.16", "15.6.1", "?", "16.0", "26", "27.1"].map(is_old),
            [true, true, true, false, false, false]
        );
    }
}
