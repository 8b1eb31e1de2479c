//! Users and groups from passwd(5) and group(5).

use std::fs;

use super::User;

/// All users, except users of a directory service.
pub fn all() -> Vec<User> {
    let user = |line: &str| {
        let fields: Vec<&str> = line.split(':').collect();
        let [name, _, id, _, _, home, _] = fields[..] else { return None };
        Some(User { name: name.to_owned(), id: id.parse().ok()?, home: home.into() })
    };
    let accounts = fs::read("/etc/passwd").unwrap_or_default();
    String::from_utf8_lossy(&accounts).lines().filter_map(user).collect()
}

/// The ids of a user's groups, from passwd(5) and group(5). Groups of a directory service are not found.
pub(crate) fn groups(user: u32) -> Vec<u32> {
    let read = |path| String::from_utf8_lossy_owned(fs::read(path).unwrap_or_default());
    let accounts = read("/etc/passwd");
    let groups = read("/etc/group");
    let account = accounts.lines().find_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let [name, _, id, primary, ..] = fields[..] else { return None };
        (id.parse() == Ok(user)).then_some((name, primary))
    });
    let Some((name, primary)) = account else { return Vec::new() };
    let listed = groups.lines().filter_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let [_, _, id, members] = fields[..] else { return None };
        members.split(',').any(|member| member == name).then_some(id)
    });
    listed.chain([primary]).filter_map(|id| id.parse().ok()).collect()
}
