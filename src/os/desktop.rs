//! Shows a notice on the user's desktop.
//!
//! Other people write parts of a notice. So its text is always an argument or a variable, and never a part of a script.

use std::{process::Command, time::Duration};

use super::{
    platform::Platform,
    process::{detached, output_within},
    windows_services,
};

const APPLE_SCRIPT: [&str; 3] =
    ["on run argv", "display notification (item 2 of argv) with title (item 1 of argv)", "end run"];

/// Windows shows only the toasts of installed applications, so this script uses the id of PowerShell.
const TOAST_SCRIPT: &str = "$ErrorActionPreference = 'Stop'; \
    $manager = [Windows.UI.Notifications.ToastNotificationManager, Windows.UI.Notifications, ContentType = WindowsRuntime]; \
    $xml = $manager::GetTemplateContent([Windows.UI.Notifications.ToastTemplateType]::ToastText02); \
    $lines = $xml.GetElementsByTagName('text'); \
    $null = $lines.Item(0).AppendChild($xml.CreateTextNode($env:DJDNS_TITLE)); \
    $null = $lines.Item(1).AppendChild($xml.CreateTextNode($env:DJDNS_TEXT)); \
    $id = '{1AC14E77-02E7-4E5D-B744-2EB1AE5198B7}\\WindowsPowerShell\\v1.0\\powershell.exe'; \
    $manager::CreateToastNotifier($id).Show([Windows.UI.Notifications.ToastNotification]::new($xml))";

/// The desktop's variables for a process that systemd has started before the desktop. Empty for any other process.
pub fn session_variables() -> Vec<(String, String)> {
    const NAMES: [&str; 4] = ["DISPLAY", "WAYLAND_DISPLAY", "XAUTHORITY", "XDG_CURRENT_DESKTOP"];
    let has = |name: &str| std::env::var_os(name).is_some();
    if !has("INVOCATION_ID") || NAMES.into_iter().any(has) {
        return Vec::new();
    }

    let mut command = Command::new("systemctl");
    let output =
        output_within(command.args(["--user", "show-environment"]), Duration::from_secs(5));
    let output = output.unwrap_or_default();

    let variables = output.lines().filter_map(|line| line.split_once('='));
    let wanted = variables.filter(|(name, _)| NAMES.contains(name));
    wanted.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Whether the user has a desktop, also if it started after this process.
pub fn exists() -> bool {
    const DISPLAYS: [&str; 2] = ["DISPLAY", "WAYLAND_DISPLAY"];

    Platform::CURRENT != Platform::Linux
        || DISPLAYS.iter().any(|name| std::env::var_os(name).is_some())
        || session_variables().iter().any(|(name, _)| DISPLAYS.contains(&name.as_str()))
}

/// Commands that show a notice. The caller runs the first command that is installed.
pub fn notice_commands(platform: Platform, title: &str, text: &str) -> Vec<Command> {
    match platform {
        Platform::Linux => linux_commands(title, text),
        Platform::MacOs => {
            let mut osascript = detached("/usr/bin/osascript");
            osascript.args(APPLE_SCRIPT.into_iter().flat_map(|line| ["-e", line]));
            osascript.args(["--", title, text]);
            vec![osascript]
        }
        Platform::Windows => {
            let path = windows_services::system_program(r"WindowsPowerShell\v1.0\powershell");
            let mut powershell = detached(path.unwrap_or_else(|_| "powershell.exe".to_owned()));
            powershell.args(["-NoProfile", "-NonInteractive", "-Command", TOAST_SCRIPT]);
            powershell.env("DJDNS_TITLE", title).env("DJDNS_TEXT", text);
            vec![powershell]
        }
    }
}

/// The action that a click on the notice itself invokes. [`clickable_notice`] prints it.
pub const DEFAULT_CLICK_ACTION: &str = "default";

/// A command for Linux that shows a notice, and ends when the notice is clicked or closed.
pub fn clickable_notice(title: &str, text: &str) -> Command {
    let (title, text) = escape_markup(title, text);

    let mut notify_send = detached("notify-send");
    notify_send.args([
        "--app-name=djdns",
        &format!("--action={DEFAULT_CLICK_ACTION}=Open"),
        "--",
        &title,
        &text,
    ]);
    notify_send
}

/// Whether a notification server is running that reports clicks. On macOS and Windows only installed applications get them.
pub fn can_report_clicks() -> bool {
    Platform::CURRENT == Platform::Linux
        && output_within(&mut notification_dbus_command("GetCapabilities"), SERVICE_TIMEOUT)
            .is_ok_and(|capabilities| capabilities.contains("'actions'"))
}

/// The time for the notification server's response (choice: D-Bus may have to start it).
const SERVICE_TIMEOUT: Duration = Duration::from_secs(3);

fn notification_dbus_command(method: &str) -> Command {
    const SERVICE: &str = "org.freedesktop.Notifications";

    let mut gdbus = detached("gdbus");
    gdbus.args(["call", "--session", "--dest", SERVICE]);
    gdbus.args(["--object-path", "/org/freedesktop/Notifications", "--method"]);
    gdbus.arg(format!("{SERVICE}.{method}"));
    gdbus
}

/// Notification servers render markup in the text, and some also in the title.
fn escape_markup(title: &str, text: &str) -> (String, String) {
    let title = title.replace(['<', '>', '&'], "?");
    // Both programs expand escapes such as `\074`, which would bring the markup back.
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    (title, text.replace('\\', r"\\"))
}

fn linux_commands(title: &str, text: &str) -> Vec<Command> {
    let (title, text) = escape_markup(title, text);
    let mut notify_send = detached("notify-send");
    notify_send.args(["--app-name=djdns", "--", &title, &text]);
    let quoted = |text: &str| format!("'{}'", text.replace('\'', r"\'"));
    let mut gdbus = notification_dbus_command("Notify");
    gdbus.args(["'djdns'", "uint32 0", "''"]);
    gdbus.args([quoted(&title.replace('\\', r"\\")), quoted(&text)]);
    gdbus.args(["@as []", "@a{sv} {}", "int32 -1"]);
    vec![notify_send, gdbus]
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"<b>&</b> \074 ' " $(x)"#;

    fn arguments(command: &Command) -> Vec<&str> {
        command.get_args().map(|argument| argument.to_str().unwrap()).collect()
    }

    #[test]
    fn markup_and_escapes_stay_text_on_linux() {
        let commands = notice_commands(Platform::Linux, "<i>", TEXT);
        let escaped = r#"&lt;b&gt;&amp;&lt;/b&gt; \\074 ' " $(x)"#;
        assert_eq!(arguments(&commands[0])[1..], ["--", "?i?", escaped]);
        let quoted = r#"'&lt;b&gt;&amp;&lt;/b&gt; \\074 \' " $(x)'"#;
        assert!(arguments(&commands[1]).contains(&quoted));
    }

    #[test]
    fn the_text_is_no_part_of_a_script() {
        let mac = notice_commands(Platform::MacOs, "club", TEXT);
        assert_eq!(arguments(&mac[0])[6..], ["--", "club", TEXT]);
        let windows = notice_commands(Platform::Windows, "club", TEXT);
        assert_eq!(arguments(&windows[0]).last(), Some(&TOAST_SCRIPT));
        assert!(windows[0].get_envs().any(|(_, value)| value.is_some_and(|value| value == TEXT)));
    }
}
