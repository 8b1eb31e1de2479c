//! Decides which Windows accounts may use a private file. Accounts are SIDs as text, so that every system tests this.
//!
//! A private file has one user. SYSTEM and Administrators can use it too, like root on Unix, and so can the djdns service
//! if the file is in a directory that is shared with the service.

const SYSTEM: &str = "S-1-5-18";
const ADMINISTRATORS: &str = "S-1-5-32-544";
/// CREATOR OWNER and OWNER RIGHTS, which stand for the owner.
const OWNER: [&str; 2] = ["S-1-3-0", "S-1-3-4"];
/// Logon sessions, and the packages and capabilities of apps. An app gets only the access that its user has too.
const WITHOUT_USER: [&str; 2] = ["S-1-5-5-", "S-1-15-"];

/// The process that creates or checks a file.
pub(super) struct ProcessIdentity {
    pub user: String,
    /// The account of the djdns service.
    pub service: String,
    /// Whether it can use files of other users: it is elevated, or it is the service.
    pub acts_for_others: bool,
}

/// The owner of a file, and the accounts that its access control list admits.
#[derive(Default)]
pub(super) struct OwnerAndAccounts {
    pub owner: Option<String>,
    pub admitted: Vec<String>,
}

impl ProcessIdentity {
    /// Whether a file has at most one user.
    pub(super) fn is_private(&self, file: &OwnerAndAccounts) -> bool {
        match self.users(file)[..] {
            [] => true,
            [user] if user == self.user => true,
            // An ordinary process reaches the file of another account through a group, whose SID can look like a person's.
            [user] => {
                is_person(user) && (self.acts_for_others || file.owner.as_deref() == Some(user))
            }
            _ => false,
        }
    }

    /// The accounts for a new private file in a directory. The service and administrators create files for the directory's user.
    pub(super) fn for_new_file<'a>(&'a self, dir: &'a OwnerAndAccounts) -> Vec<&'a str> {
        let people: Vec<&str> =
            self.users(dir).into_iter().filter(|user| is_person(user)).collect();
        let owner = dir.owner.as_deref().filter(|owner| is_person(owner));
        let user = match people[..] {
            _ if !self.acts_for_others => None,
            [user] if self.is_private(dir) || !is_person(&self.user) => Some(user),
            _ => owner.filter(|_| !is_person(&self.user)),
        };
        let mut accounts = vec![user.unwrap_or(&self.user), SYSTEM, ADMINISTRATORS];
        if self.user == self.service || dir.admitted.contains(&self.service) {
            accounts.push(&self.service);
        }
        distinct(accounts)
    }

    /// The accounts for a new file that is only for the user of this process.
    pub(super) fn for_personal_file(&self) -> Vec<&str> {
        distinct(vec![&self.user, SYSTEM, ADMINISTRATORS])
    }

    /// The admitted people and groups, without the accounts that every private file may have.
    fn users<'a>(&self, file: &'a OwnerAndAccounts) -> Vec<&'a str> {
        let is_user = |account: &&str| {
            ![SYSTEM, ADMINISTRATORS, self.service.as_str()].contains(account)
                && !OWNER.contains(account)
                && !WITHOUT_USER.iter().any(|prefix| account.starts_with(prefix))
        };
        distinct(file.admitted.iter().map(String::as_str).filter(is_user).collect())
    }
}

fn distinct(mut accounts: Vec<&str>) -> Vec<&str> {
    accounts.sort();
    accounts.dedup();
    accounts
}

/// Whether an account can be a person: of this machine or a domain, of Microsoft Entra ID, or of a Samba server. Below the
/// relative id 1000, all but the built-in Administrator are groups or shared accounts.
pub(super) fn is_person(account: &str) -> bool {
    let relative_id = account.rsplit('-').next().and_then(|id| id.parse::<u32>().ok());
    account.starts_with("S-1-5-21-") && relative_id.is_some_and(|id| id == 500 || id >= 1000)
        || account.starts_with("S-1-12-1-")
        || account.starts_with("S-1-22-1-")
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: &str = "S-1-5-21-1-2-3-1001";
    const BEN: &str = "S-1-5-21-1-2-3-1002";
    const SERVICE: &str = "S-1-5-80-1-2-3-4-5";
    const USERS: &str = "S-1-5-32-545";
    const DOMAIN_USERS: &str = "S-1-5-21-1-2-3-513";

    fn process(user: &str, acts_for_others: bool) -> ProcessIdentity {
        ProcessIdentity { user: user.to_owned(), service: SERVICE.to_owned(), acts_for_others }
    }

    fn access(owner: &str, others: &[&str]) -> OwnerAndAccounts {
        let admitted = [SYSTEM, ADMINISTRATORS].iter().chain(others).map(|sid| (*sid).to_owned());
        OwnerAndAccounts { owner: Some(owner.to_owned()), admitted: admitted.collect() }
    }

    #[test]
    fn a_private_file_has_one_user() {
        let ann = process(ANN, false);
        let service = process(SERVICE, true);
        let check = |owner, others: &[&str], expect: [bool; 2]| {
            let file = access(owner, others);
            assert_eq!([ann.is_private(&file), service.is_private(&file)], expect, "{others:?}");
        };
        check(ANN, &[ANN, ANN], [true, true]);
        check(SERVICE, &[ANN, SERVICE], [true, true]);
        check(ADMINISTRATORS, &[ANN, "S-1-3-4", "S-1-15-3-1", "S-1-5-5-0-7"], [true, true]);
        check(ANN, &[ANN, BEN], [false, false]);
        check(ANN, &[ANN, "S-1-5-80-9-9-9-9-9"], [false, false]);
        // Ann reads it, so the account is a group.
        check(ANN, &[BEN], [false, true]);
        for group in ["S-1-1-0", "S-1-5-11", USERS, DOMAIN_USERS] {
            check(ANN, &[ANN, group], [false, false]);
            check(group, &[group], [false, false]);
        }
    }

    #[test]
    fn a_new_file_is_for_the_user_of_its_directory() {
        let check = |process: ProcessIdentity, dir: OwnerAndAccounts, expect: &[&str]| {
            let expect = distinct([&[SYSTEM, ADMINISTRATORS][..], expect].concat());
            assert_eq!(process.for_new_file(&dir), expect);
            assert!(process.is_private(&access(&process.user, &expect)));
        };
        check(process(ANN, false), access(ANN, &[ANN, USERS]), &[ANN]);
        check(process(ANN, false), access(BEN, &[BEN]), &[ANN]);
        check(process(ANN, false), OwnerAndAccounts::default(), &[ANN]);
        check(process(ANN, false), access(ANN, &[ANN, SERVICE]), &[ANN, SERVICE]);
        check(process(SERVICE, true), access(ADMINISTRATORS, &[ANN, SERVICE]), &[ANN, SERVICE]);
        check(process(SERVICE, true), access(ANN, &[USERS, SERVICE]), &[ANN, SERVICE]);
        check(process(SERVICE, true), access(ADMINISTRATORS, &[USERS]), &[SERVICE]);
        check(process(BEN, true), access(ANN, &[ANN, SERVICE]), &[ANN, SERVICE]);
        check(process(BEN, true), access(ANN, &[ANN, USERS]), &[BEN]);
        assert_eq!(process(BEN, true).for_personal_file(), [SYSTEM, BEN, ADMINISTRATORS]);
    }
}
