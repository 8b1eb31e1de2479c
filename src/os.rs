//! Everything that depends on the operating system: Linux, macOS or Windows.
//!
//! Each function is named for what its caller needs, and uses portable types. Where systems differ, a module has a submodule
//! for each variant.
//!
//! `tests/tidy` keeps `std::os`, rustix, libc, nix and the kernel's file systems out of all other modules. This module
//! imports only layer 0, and only layer 4 and above may read its [`clock`].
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

pub(crate) mod autostart;
pub(crate) mod browser;
pub(crate) mod change_notices;
pub(crate) mod clock;
pub(crate) mod confinement;
pub(crate) mod control_socket;
pub(crate) mod descriptors;
pub(crate) mod desktop;
#[cfg(unix)]
mod event;
pub(crate) mod file_names;
pub(crate) mod file_system;
pub(crate) mod firewall;
#[cfg(any(target_os = "macos", test))]
mod info_plist;
pub(crate) mod interfaces;
pub(crate) mod launchd;
pub(crate) mod launcher;
pub(crate) mod menu;
pub(crate) mod network_namespace;
pub(crate) mod nrpt;
pub(crate) mod open_files;
pub(crate) mod path_error;
pub(crate) mod pending_file;
pub(crate) mod permissions;
pub(crate) mod platform;
pub(crate) mod port_helper;
pub(crate) mod port_owner;
pub(crate) mod privileges;
pub(crate) mod process;
pub(crate) mod quic_socket;
pub(crate) mod read_watch;
pub(crate) mod refused_sends;
pub(crate) mod resolver_settings;
pub(crate) mod root_certificates;
pub(crate) mod root_store;
pub(crate) mod scheduling;
pub(crate) mod service_manager;
pub(crate) mod sessions;
pub(crate) mod signals;
mod socket_table;
pub(crate) mod sockets;
pub(crate) mod stdio;
#[cfg(any(target_os = "macos", test))]
mod sysctl;
pub(crate) mod systemd;
pub(crate) mod tcp_owner;
pub(crate) mod terminal;
pub(crate) mod udp;
pub(crate) mod udp_batch;
pub(crate) mod users;
pub(crate) mod volume;
pub(crate) mod waker;
#[cfg(windows)]
pub(crate) mod windows;
pub(crate) mod windows_services;
#[cfg(windows)]
mod winsock;
