//! Job definitions for launchd, the service manager of macOS (launchd.plist(5)), and its command launchctl(1).

use std::{
    io,
    process::{Command, Stdio},
};

/// Without this key, launchd throttles the job's processor time and disk access, which delays DNS responses.
pub(crate) const INTERACTIVE: &str = "  <key>ProcessType</key>\n  <string>Interactive</string>\n";

pub const LAUNCHCTL: &str = "/bin/launchctl";

/// The file of a job that launchd loads when the machine starts.
pub fn daemon_file(label: &str) -> String {
    format!("/Library/LaunchDaemons/{label}.plist")
}

/// The property list for [`daemon_file`]. Without a user the job runs as root.
pub fn daemon_plist(label: &str, command: &[String], user: Option<&str>) -> String {
    let keys = |name| {
        format!("  <key>UserName</key>\n  <string>{}</string>\n{INTERACTIVE}", escape_xml(name))
    };
    plist(label, command, &user.map_or_default(keys))
}

/// Whether a job of the system has a process. `None` if the job is not loaded. Every user may ask.
pub fn is_running(label: &str) -> Option<bool> {
    let mut print = Command::new(LAUNCHCTL);
    print.args(["print", &format!("system/{label}")]).stdin(Stdio::null());
    let output = print.output().ok().filter(|output| output.status.success())?;
    Some(has_process(&String::from_utf8_lossy(&output.stdout)))
}

/// Whether the output of `launchctl print` shows a process.
pub fn has_process(state: &str) -> bool {
    state.lines().any(|line| line.trim_start().starts_with("pid = "))
}

/// The property list of a job that starts when it is loaded, and again after it fails. `more` is XML with further keys.
pub(crate) fn plist(label: &str, command: &[String], more: &str) -> String {
    let word = |word: &String| format!("    <string>{}</string>\n", escape_xml(word));
    let label = escape_xml(label);
    let words = command.iter().map(word).collect::<String>();
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">
<plist version="1.0">
<dict>
  <key>Label</key>
  <string>{label}</string>
  <key>ProgramArguments</key>
  <array>
{words}  </array>
  <key>RunAtLoad</key>
  <true/>
  <key>KeepAlive</key>
  <dict>
    <key>SuccessfulExit</key>
    <false/>
  </dict>
{more}</dict>
</plist>
"#
    )
}

/// A text as the content of an XML element.
pub(super) fn escape_xml(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Runs launchctl.
///
/// # Errors
/// Its error output, if it fails.
pub fn launchctl(arguments: &[&str]) -> io::Result<()> {
    let output = Command::new(LAUNCHCTL).args(arguments).stdin(Stdio::null()).output()?;
    match output.status.success() {
        true => Ok(()),
        false => Err(io::Error::other(String::from_utf8_lossy(&output.stderr).trim().to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_stay_text_in_a_property_list() {
        let text = plist("djdns", &["/R&B </string>/djdns".to_owned()], "");
        assert!(text.contains("    <string>/R&amp;B &lt;/string&gt;/djdns</string>\n  </array>"));
    }
}
