//! The users who are signed in to the sessions of Windows. Other systems have no such sessions.
//!
//! The daemon's account may not query another user's session, so the privileged service writes a list for it. A line has a
//! session's number, the start time of its oldest process, and its user. Windows gives a number out again after a sign-out. So
//! a line counts only while that process runs, and a list that is out of date admits no visitor.

#[cfg(windows)]
mod windows;

#[cfg(windows)]
pub(super) use self::windows::user_of;
#[cfg(windows)]
pub use self::windows::{list, signed_in};

/// The name of the list in the services' directory, which only administrators can write.
pub const FILE: &str = "sessions";

#[cfg(unix)]
pub fn signed_in() -> Vec<(u32, super::users::UserId)> {
    Vec::new()
}

#[cfg(unix)]
pub fn list() -> std::io::Result<String> {
    Ok(String::new())
}

/// The user whom a list has for a session. `start_times` are those of the session's present processes.
#[cfg(any(windows, test))]
fn listed_user<'a>(list: &'a str, session: u32, start_times: &[u64]) -> Option<&'a str> {
    for line in list.split_inclusive('\n') {
        // The beginning of a SID can be another user's SID.
        let fields: Vec<&str> = line.strip_suffix('\n')?.split(' ').collect();
        let [number, started, user] = fields[..] else { return None };

        if number.parse() == Ok(session) {
            return start_times.contains(&started.parse().ok()?).then_some(user);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIST: &str = "1 100 S-1-5-21-1001\n2 200 S-1-5-21-1002\n";

    #[test]
    fn a_session_has_its_listed_user() {
        assert_eq!(listed_user(LIST, 2, &[200, 250]), Some("S-1-5-21-1002"));
        assert_eq!(listed_user(LIST, 3, &[100, 200]), None);
    }

    #[test]
    fn a_reused_session_number_has_no_user() {
        assert_eq!(listed_user(LIST, 1, &[300, 350]), None);
    }

    #[test]
    fn a_damaged_list_has_no_user() {
        for list in ["", "1 100 S-1-5-21-100", "1 S-1-5-21-1001\n", "1 x S-1-5-21-1001\n"] {
            assert_eq!(listed_user(list, 1, &[100]), None, "{list}");
        }
    }
}
