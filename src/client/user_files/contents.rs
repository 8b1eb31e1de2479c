//! Checks the contents of the user's files, and takes the files of a backup.

use djdns_api::user_files::UserFile;
use djdns_base::{id::Id, util::text_file};
use djdns_governance::owners::rule::AutoApprovalLog;

use super::lock::UserFilesLock;
use crate::{
    Client, Result,
    founding::reminders::JoinReminder,
    grants::pending::PendingRemoval,
    keys::{copies, known, people, people::AddressBook, retired::RetiredKeys, ring::Keyring},
    notices::settings::NoticeSettings,
    presence::merge,
    seats::planned,
    timeline::{folders, seen},
    user_files::{is_damaged, read_file},
};

/// Whether all of these bytes can be read as this file.
pub(crate) fn is_intact(file: UserFile, bytes: &[u8]) -> bool {
    let has_rows = |is_row: fn(&str) -> bool| {
        let is_fine = |line: &str| line.trim().is_empty() || is_row(line);
        text_file::read(bytes).is_ok_and(|text| text.lines().all(is_fine))
    };
    match file {
        UserFile::People => has_rows(|line| people::parse_row(line).is_some()),
        UserFile::KnownKeys => has_rows(|line| known::KnownKeyRow::parse(line).is_some()),
        UserFile::Joining => has_rows(|line| JoinReminder::parse(line).is_some()),
        UserFile::Loans => has_rows(|line| planned::PlannedLoanRow::parse(line).is_some()),
        UserFile::Recovery => copies::parse_recovery_state(bytes).is_some(),
        UserFile::Retired => RetiredKeys::parse(bytes).is_some(),
        UserFile::RetiredMark => bytes.is_empty(),
        UserFile::Presences => merge::is_file_intact(bytes),
        UserFile::Removals => has_rows(|line| PendingRemoval::parse(line).is_some()),
        UserFile::Approvals => has_rows(AutoApprovalLog::is_valid_line),
        UserFile::Seen => has_rows(|line| seen::parse_line(line).is_some()),
        UserFile::Folders => has_rows(|line| folders::parse_line(line).is_some()),
        UserFile::NoticeSettings => NoticeSettings::parse(bytes).is_some(),
        UserFile::Dismissed | UserFile::SentNotices(_) => {
            has_rows(|line| Id::from_hex(line).is_some())
        }
    }
}

impl Client {
    /// Takes a lost file from a backup. A list that was written again since the loss gets its earlier rows back.
    pub(crate) fn repair_user_file(&self, file: UserFile, bytes: &[u8]) -> Result<()> {
        self.restore_user_file(file, bytes)?;
        if !matches!(
            file,
            UserFile::Joining | UserFile::Loans | UserFile::Removals | UserFile::Approvals
        ) {
            return Ok(());
        }

        let _lock = UserFilesLock::acquire_or_explain(&self.key_dir()?)?;
        let present = String::from_utf8_lossy_owned(self.read_user_file(file));
        let known: std::collections::HashSet<&str> = present.lines().collect();
        let mut merged = String::new();
        for row in String::from_utf8_lossy(bytes).lines().filter(|row| !known.contains(row)) {
            merged += &format!("{row}\n");
        }
        self.write_user_file(file, (merged + &present).as_bytes())
    }

    /// Takes a file of a backup, after its keys. What this machine has stays as it is.
    pub(crate) fn restore_user_file(&self, file: UserFile, bytes: &[u8]) -> Result<()> {
        let dir = self.key_dir()?;
        match file {
            UserFile::People => {
                AddressBook::open(self)?.merge_from_backup(&String::from_utf8_lossy(bytes))
            }
            // Restoring a key has just written this file.
            UserFile::Recovery => copies::store_recovery_state(self, |state| {
                state.merge(copies::parse_recovery_state(bytes).unwrap_or_default());
            }),
            UserFile::Retired if !self.retired_keys().keys.is_empty() => {
                self.add_retired_keys(RetiredKeys::parse(bytes).unwrap_or_default())
            }
            _ if file.is_backed_up() && is_intact(file, bytes) => {
                let lock = UserFilesLock::acquire_or_explain(&dir)?;
                if !read_file(file, &dir).is_empty() && !is_damaged(file, &dir) {
                    return Ok(());
                }
                self.write_user_file(file, bytes)?;
                drop(lock);

                // A key that comes from a backup needs no new backup.
                if file == UserFile::Retired {
                    self.record_key_backup(&Keyring::open(self)?.names()?);
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
