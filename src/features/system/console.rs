//! Finds out whether this machine's programs use djdns, and which line of commands would set that up as root.

use std::{env, net::SocketAddr, path::Path};

use crate::{
    client::{Client, SystemOptions, session::DEFAULT},
    console::{Machine, typed_line},
    os::{autostart, platform::Platform},
    page::name::Name,
};

/// The directories in which `sudo` finds a program on every distribution.
const ROOT_PATH: [&str; 2] = ["/usr/bin", "/usr/sbin"];

/// The set-up on which the commands depend.
struct Setup {
    platform: Platform,
    /// How root starts this program.
    program: String,
    /// The data directory, unless root finds it without help.
    data_dir: Option<String>,
    asks_djdns: bool,
    /// The daemon's DNS address, if it did not get port 53.
    other_port: Option<String>,
    has_resolved: bool,
    /// The command that restarts the daemon, if there is one.
    restart: Option<&'static str>,
    /// The labels of the user's pages that have no https yet.
    labels: Vec<String>,
}

/// `None` without a daemon, or if the machine's resolver is unknown.
pub fn machine(client: &mut Client) -> Option<Machine> {
    let status = client.status_of_any_version().ok()?;
    let (process, options) = (status.daemon?, SystemOptions::default());
    let system = client.system_status(&options).ok()?;
    let asks_djdns = system.asks(&status.dns)?;
    let has_port_53 =
        |address: &String| address.parse().is_ok_and(|address: SocketAddr| address.port() == 53);
    let other_port = status.dns.first().filter(|_| !status.dns.iter().any(has_port_53)).cloned();
    let (data_dir, from) = client.data_dir_from().ok()?;
    let labels = client.system_https_candidates(&options);
    // The administrator of Windows may be another user, who has another default.
    let names_dir = from != DEFAULT || Platform::CURRENT == Platform::Windows;
    let setup = Setup {
        platform: Platform::CURRENT,
        program: env::current_exe().ok()?.to_str()?.to_owned(),
        data_dir: names_dir.then(|| data_dir.display().to_string()),
        asks_djdns,
        other_port,
        has_resolved: system.has_resolved,
        restart: autostart::restart_command(process),
        labels: labels.iter().map(Name::to_host).collect(),
    };
    let mut https_labels = client.https_report().ok()?.map_or(Vec::new(), |report| report.labels);
    https_labels.retain(|label| asks_djdns && system.sends_label(label));
    let (root_line, needs_restart) = setup.line();
    Some(Machine { asks_djdns, https_labels, root_line, needs_restart })
}

impl Setup {
    /// The commands, which are empty if nothing is missing. With `true`, the user must restart the daemon, and more commands follow.
    fn line(&self) -> (String, bool) {
        let mut commands = Vec::new();
        match &self.other_port {
            // The service has its own port, and its routes follow the pages.
            _ if self.platform != Platform::Linux => {
                commands.extend((!self.asks_djdns).then(|| self.as_root(&["enable"])));
            }
            // Only the domains that are known now are sent to djdns, so a new page needs this command again.
            Some(address) if self.has_resolved && !(self.asks_djdns && self.labels.is_empty()) => {
                commands.push(self.as_root(&["enable", "--split", "--address", address]));
            }
            _ if self.asks_djdns => {}
            Some(_) => {
                let allow =
                    typed_line(&["sudo", "setcap", "cap_net_bind_service=+ep", &self.program]);
                let Some(restart) = self.restart else { return (allow, true) };
                commands.extend([allow, restart.to_owned(), self.as_root(&["enable"])]);
            }
            None => commands.push(self.as_root(&["enable"])),
        }
        // `system enable` asks about https itself, and its answer may be no.
        if commands.is_empty() && !self.labels.is_empty() {
            let labels = self.labels.iter().map(String::as_str);
            commands.push(self.as_root(&["https"].into_iter().chain(labels).collect::<Vec<_>>()));
        }
        (commands.join(" && "), false)
    }

    /// A subcommand of `djdns system`.
    fn as_root(&self, words: &[&str]) -> String {
        let program = Path::new(&self.program);
        let is_in_path = ROOT_PATH.iter().any(|dir| program == Path::new(dir).join("djdns"));
        let mut line = vec!["sudo", if is_in_path { "djdns" } else { &self.program }, "system"];
        line.extend(words);
        line.extend(self.data_dir.iter().flat_map(|dir| ["--data-dir", dir.as_str()]));
        if self.platform != Platform::Windows {
            return typed_line(&line);
        }
        // PowerShell takes typographic quotes for quotes too, and each kind is escaped by doubling.
        let escaped =
            |c| if "'\u{2018}\u{2019}\u{201a}\u{201b}".contains(c) { vec![c, c] } else { vec![c] };
        let word = |word: &&str| match word.chars().all(|c| c.is_ascii_alphabetic() || c == '-') {
            true => (*word).to_owned(),
            false => format!("'{}'", word.chars().flat_map(escaped).collect::<String>()),
        };
        format!("& {}", line[1..].iter().map(word).collect::<Vec<_>>().join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_for_root_fits_the_machine() {
        let check = |change: &dyn Fn(&mut Setup), expect: &str| {
            let mut setup = Setup {
                platform: Platform::Linux,
                program: "/usr/bin/djdns".to_owned(),
                data_dir: None,
                asks_djdns: false,
                other_port: Some("127.0.0.1:5300".to_owned()),
                has_resolved: false,
                restart: None,
                labels: vec!["ourclub".to_owned()],
            };
            change(&mut setup);
            let (line, needs_restart) = setup.line();
            assert_eq!(line.replace('\'', ""), expect);
            assert_eq!(needs_restart, line.contains("setcap") && !line.contains("&&"));
        };
        let allow = "sudo setcap cap_net_bind_service=+ep /usr/bin/djdns";
        let enable = "sudo djdns system enable";
        check(&|_| {}, allow);
        check(&|s| s.platform = Platform::MacOs, enable);
        check(
            &|s| {
                (s.platform, s.program) = (Platform::Windows, r"C:\a b.exe".into());
            },
            r"& C:\a b.exe system enable",
        );
        check(&|s| s.other_port = None, enable);
        check(&|s| s.restart = Some("again"), &format!("{allow} && again && {enable}"));
        let split = format!("{enable} --split --address 127.0.0.1:5300");
        check(&|s| s.has_resolved = true, &split);
        check(&|s| (s.has_resolved, s.asks_djdns) = (true, true), &split);
        check(&|s| (s.has_resolved, s.asks_djdns, s.labels) = (true, true, Vec::new()), "");
        check(
            &|s| {
                (s.asks_djdns, s.program, s.data_dir) =
                    (true, "/a/djdns".into(), Some("/d".into()));
            },
            "sudo /a/djdns system https ourclub --data-dir /d",
        );
    }
}
