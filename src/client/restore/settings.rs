//! Adapts the settings in a backup to the system that restores them.

use djdns_config::paths;
use djdns_os::platform::Platform;
use serde::Deserialize;
use toml::Spanned;

/// The settings that are paths.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct PathSettings {
    data_dir: Option<Spanned<String>>,
    tls_cert: Option<String>,
    tls_key: Option<String>,
    transfer: TransferPathSettings,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct TransferPathSettings {
    secret_file: Option<String>,
}

/// The settings, with a data directory of another system turned into a comment, and notes for the user.
///
/// Other paths stay: without its certificate or secret, the daemon would silently serve something else than before.
pub(super) fn adapt_to_platform(platform: Platform, text: &str) -> (String, Vec<String>) {
    let written: PathSettings = toml::from_str(text).unwrap_or_default();
    let is_foreign = |path: &String| paths::is_for_other_platform(platform, path);
    let mut text = text.to_owned();
    let mut notes = Vec::new();
    if let Some(dir) = written.data_dir.filter(|dir| is_foreign(dir.get_ref())) {
        let start = text[..dir.span().start].rfind('\n').map_or(0, |at| at + 1);
        let setting = start..dir.span().end;
        let comment = format!("# {}", text[setting.clone()].replace('\n', "\n# "));
        text.replace_range(setting, &comment);
        notes.push(format!(
            "the setting `data-dir` is now a comment, because {} is not a path of {platform}",
            dir.get_ref()
        ));
    }
    let files = [written.tls_cert, written.tls_key, written.transfer.secret_file];
    notes.extend(files.into_iter().flatten().filter(is_foreign).map(|path| {
        format!(
            "the settings refer to {path}, which is not a path of {platform}\n\
             Copy that file to this machine, and change the setting"
        )
    }));
    (text, notes)
}

#[cfg(test)]
mod tests {
    use djdns_config::Config;

    use super::*;

    #[test]
    fn a_data_directory_of_another_system_is_not_used() {
        for dir in [r"'D:\djdns'", "'''\r\nD:\\djdns''' # mine"] {
            let text =
                format!("hosts = false\r\ndata-dir = {dir}\r\ntls-key = 'C:/k'\r\ntls-cert = 'c'");
            assert_eq!(adapt_to_platform(Platform::Windows, &text), (text.clone(), Vec::new()));
            let (adapted, notes) = adapt_to_platform(Platform::Linux, &text);
            let config = Config::parse(&adapted).unwrap();
            assert_eq!((config.data_dir, config.hosts), (None, Some(false)));
            assert_eq!(config.tls_key, Some("C:/k".into()));
            assert!(
                notes.len() == 2 && notes[0].contains(r"D:\djdns") && notes[1].contains("C:/k")
            );
        }
        assert_eq!(adapt_to_platform(Platform::Linux, "no toml").0, "no toml");
    }
}
