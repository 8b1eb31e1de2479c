//! Only `src/os` and `src/sandbox` depend on the operating system, so that a port changes two directories.
//!
//! Tests inside `src` are exempt.

use super::source::{Source, outside_tests};

/// Crates and modules that only some systems have.
const PATHS: [&[&str]; 7] = [
    &["std", "os"],
    &["rustix"],
    &["libc"],
    &["nix"],
    &["tokio", "io", "unix"],
    &["tokio", "net", "unix"],
    &["tokio", "signal", "unix"],
];

/// Types of tokio and methods of socket2 that only some systems have.
const WORDS: [&str; 7] = [
    "UnixDatagram",
    "UnixListener",
    "UnixSocket",
    "UnixStream",
    "set_freebind_v4",
    "set_freebind_v6",
    "set_reuse_port",
];

/// Files and directories through which programs talk to the kernel.
const KERNEL_FILES: [&str; 4] = ["/proc", "/sys", "/dev/tty", "/dev/stdin"];

/// Refuses code outside `src/os` that depends on the operating system.
pub fn check(sources: &[Source]) -> Vec<String> {
    let mut refusals = Vec::new();
    for source in outside_tests(sources) {
        let (here, tokens) = (&source.module, &source.tokens);
        let is_os = here.first().is_some_and(|name| name == "os" || name == "sandbox");
        let mut refuse = |line: usize, what: &str, why: &str| {
            refusals.push(format!("{}:{line}: `{what}` {why}", source.path));
        };
        let not_portable = "depends on the operating system: call a function of src/os";
        for named in &source.named {
            let path: Vec<&str> = named.segments.iter().map(String::as_str).collect();
            if !is_os && PATHS.iter().any(|begin| path.starts_with(begin)) {
                refuse(named.line, &path.join("::"), not_portable);
            }
        }
        if is_os {
            continue;
        }
        for token in tokens.iter().filter(|token| WORDS.contains(&token.text)) {
            refuse(token.line, token.text, not_portable);
        }
        for (literals, line) in source.literals_outside_tests().lines().zip(1..) {
            if let Some(file) = KERNEL_FILES.iter().find(|file| has_path(literals, file)) {
                refuse(line, file, not_portable);
            }
        }
    }
    refusals
}

/// Whether a text has an absolute path that begins with these components.
fn has_path(text: &str, path: &str) -> bool {
    text.match_indices(path).any(|(at, _)| {
        !text[..at].ends_with(char::is_alphanumeric)
            && !text[at + path.len()..].starts_with(char::is_alphanumeric)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check_file(path: &str, text: &str, expect: usize) {
        let refusals = check(&[Source::new(path, text)]);
        assert_eq!(refusals.len(), expect, "{path}: {text}: {refusals:?}");
    }

    #[test]
    fn system_interfaces_are_refused_outside_os() {
        for text in [
            "use std::{fs, os::unix::fs::MetadataExt};",
            "fn f() { rustix::process::geteuid() }",
            "const A: i32 = libc::AF_INET;",
            "fn f() { nix::cmsg_space!(u8) }",
            "use tokio::{signal::unix::signal, time};",
            "use tokio::net; fn f(stream: net::UnixStream) {}",
            "fn f() { socket.set_freebind_v4(true) }",
            r#"fn f() { read("/proc") }"#,
            r#"fn f() { format!("/proc/{pid}/stat") }"#,
            r#"fn f() { format!("{root}/sys/class/net") }"#,
            r#"const TTY: &str = "/dev/tty";"#,
        ] {
            check_file("src/store.rs", text, 1);
            check_file("src/os/files.rs", text, 0);
            check_file("src/store.rs", &format!("#[cfg(test)]\nmod tests {{\n{text}\n}}"), 0);
            check_file("src/store.rs", &format!("#[cfg(test)]\nmod tests {{}}\n{text}"), 1);
        }
    }

    #[test]
    fn portable_code_and_comments_pass() {
        for text in [
            "use djdns_os::{self, users}; fn f() { os::users::real_id() }",
            "// Unlike std::os and /proc.",
            r#"const PATHS: [&str; 3] = ["/etc/systemd", "/system", "/process"];"#,
            r#"const ROUTE: &str = "/api/proc";"#,
        ] {
            check_file("src/store.rs", text, 0);
        }
    }

    #[test]
    fn a_file_of_tests_may_use_the_system() {
        let refusals = |store: &str| {
            let tests = Source::new("src/store/tests.rs", "use std::os::fd::AsFd;");
            check(&[Source::new("src/store.rs", store), tests]).len()
        };
        assert_eq!((refusals("#[cfg(test)] mod tests;"), refusals("mod tests;")), (0, 1));
    }
}
