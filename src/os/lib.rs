//! Everything but the sandbox that differs between Linux, macOS and Windows, the real clock and randomness, the cryptography of TLS,
//! and the shared tokio runtime.
//!
//! It knows nothing of pages, DNS or peers.
//!
//! Each function is named for what its caller needs, and uses portable types. Where systems differ, a module has a submodule
//! for each variant.
//!
//! `tests/tidy` keeps `std::os`, rustix, libc, nix and the kernel's file systems out of all other crates but `sandbox`. Of the crates
//! below `node`, only `config` may read the [`clock`].
//!
//! | submodule | uses | is compiled for |
//! |---|---|---|
//! | `linux` | calls and files that only Linux has, such as `recvmmsg`, netlink and `/proc` | Linux |
//! | `portable` | the standard library and POSIX | macOS, Linux with the feature `portable`, and Windows where the standard library suffices |
//! | `unix` | POSIX, where Linux has nothing better | Linux and macOS |
//! | `macos` | libSystem. Apple's frameworks need Apple's SDK to link | macOS |
//! | `windows` | the Win32 API | Windows |
//!
//! The feature `portable` exists for testing (`tests/run --portable`). It is slower, and runs no agents' programs.
//!
//! - Outside `src/os`, branch on an `os::platform::Platform` argument instead of `#[cfg]`, so that Linux tests every system's logic.
//!   The hidden option `djdns system --root DIR` works on a scratch root, recognises macOS by its files, and runs
//!   that root's own `security`, `launchctl` and `ifconfig` for https.
//! - Refuse in one sentence what a system cannot do. A guard that a system cannot check must refuse, not allow. Never suggest a command
//!   that the system lacks.
//! - Windows may refuse to replace or remove an open file, or to rename its directory. Close the file first, and use
//!   `os::file_system`. `FakeDisk::with_windows_rules` enforces this in tests.
//! - Mind 32 bits, as `docs/internals/development.md` describes.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod autostart;
pub mod browser;
pub mod change_notices;
pub mod clock;
pub mod control_socket;
pub mod crypto_provider;
pub mod descriptors;
pub mod desktop;
#[cfg(unix)]
mod event;
pub mod file_names;
pub mod file_system;
pub mod firewall;
#[cfg(any(target_os = "macos", test))]
mod info_plist;
pub mod interfaces;
pub mod launchd;
pub mod launcher;
pub mod limits;
pub mod lock_file;
pub mod menu;
pub mod network_namespace;
pub mod nrpt;
pub mod open_files;
pub mod path_error;
pub mod pending_file;
pub mod permissions;
pub mod platform;
pub mod port_helper;
pub mod port_owner;
pub mod privileges;
pub mod process;
pub mod quic_socket;
pub mod random;
pub mod read_watch;
pub mod refused_sends;
pub mod resolver_settings;
pub mod root_certificates;
pub mod root_store;
pub mod runtime;
pub mod scheduling;
pub mod service_manager;
pub mod sessions;
pub mod signals;
mod socket_table;
pub mod sockets;
pub mod stdio;
#[cfg(any(target_os = "macos", test))]
mod sysctl;
pub mod systemd;
pub mod tcp_owner;
pub mod terminal;
pub mod udp;
pub mod udp_batch;
pub mod users;
pub mod volume;
pub mod waker;
#[cfg(windows)]
pub(crate) mod windows;
pub mod windows_services;
#[cfg(windows)]
mod winsock;
