//! Users from the list of profiles in the registry.

use super::User;
use crate::windows::{Sid, expanded};

const PROFILES: &str = r"SOFTWARE\Microsoft\Windows NT\CurrentVersion\ProfileList";

/// The user of this process. If Windows does not report it, it is the null SID, which no account has.
pub fn effective_id() -> Sid {
    Sid::current().unwrap_or(Sid::new(0, &[0]))
}

/// All users who have logged on to this machine. Each has the name of their profile directory.
pub fn all() -> Vec<User> {
    let Ok(profiles) = windows_registry::LOCAL_MACHINE.open(PROFILES) else { return Vec::new() };
    let user = |id: String| {
        let home = expanded(&profiles.open(&id).ok()?.get_string("ProfileImagePath").ok()?)?;
        let name = home.file_name()?.to_string_lossy().into_owned();
        Some(User { name, id: id.parse().ok()?, home })
    };
    profiles.keys().map(|ids| ids.filter_map(user).collect()).unwrap_or_default()
}

/// The name of a user for messages.
pub(crate) fn name(id: Sid) -> String {
    format!("user {}", id.name().unwrap_or_else(|| id.to_string()))
}
