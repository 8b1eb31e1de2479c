//! The special rights of this process, and dropping the rights that answering DNS does not need.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;
#[cfg(windows)]
mod windows;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::give_up;
#[cfg(windows)]
pub use windows::give_up;

#[cfg(windows)]
pub use super::windows::is_elevated as is_root;

/// Whether [`give_up`] takes from root the access to the files of other users.
pub const CAN_RESTRICT_ROOT: bool = cfg!(all(target_os = "linux", not(feature = "portable")));

/// Whether the process runs as root.
#[cfg(unix)]
pub fn is_root() -> bool {
    super::users::effective_id() == super::users::ROOT
}

/// The installed program that asks for a password at the terminal, and then runs its arguments as root.
pub fn find_elevation_program() -> Option<&'static str> {
    let tools = ["sudo", "doas", "run0", "pkexec"];
    tools.into_iter().find(|tool| cfg!(unix) && super::process::is_in_path(tool))
}

/// POSIX has no privileges apart from the user: an ordinary user has none to drop, and root keeps them all.
#[cfg(all(unix, any(not(target_os = "linux"), feature = "portable")))]
pub fn give_up() -> std::io::Result<()> {
    Ok(())
}
