//! The system calls that create files with an access control list, and that read and change the list.

#![expect(unsafe_code, reason = "std has no access to access control lists")]

use std::{
    fs::{File, OpenOptions},
    io,
    os::windows::{
        fs::OpenOptionsExt,
        io::{AsHandle, AsRawHandle},
    },
    path::{self, Path},
    ptr,
};

use windows_sys::Win32::{
    Foundation::LocalFree,
    Security::{
        ACCESS_ALLOWED_ACE, ACE_HEADER, ACL,
        Authorization::{
            EXPLICIT_ACCESS_W, GRANT_ACCESS, NO_MULTIPLE_TRUSTEE, REVOKE_ACCESS, SE_FILE_OBJECT,
            SetEntriesInAclW, SetSecurityInfo, TRUSTEE_IS_SID, TRUSTEE_IS_UNKNOWN, TRUSTEE_W,
        },
        DACL_SECURITY_INFORMATION, GetAce, GetSecurityDescriptorControl, GetSecurityDescriptorDacl,
        INHERIT_ONLY_ACE, INHERITED_ACE, NO_INHERITANCE, NO_PROPAGATE_INHERIT_ACE,
        OBJECT_INHERIT_ACE, PROTECTED_DACL_SECURITY_INFORMATION, SE_DACL_PROTECTED,
        SUB_CONTAINERS_AND_OBJECTS_INHERIT, UNPROTECTED_DACL_SECURITY_INFORMATION,
    },
    Storage::FileSystem::{
        CREATE_NEW, CreateDirectoryW, CreateFileW, FILE_ALL_ACCESS, FILE_FLAG_BACKUP_SEMANTICS,
        FILE_FLAG_OPEN_REPARSE_POINT, FILE_GENERIC_READ, FILE_SHARE_DELETE, FILE_SHARE_READ,
        FILE_SHARE_WRITE, GetVolumeInformationByHandleW, READ_CONTROL, WRITE_DAC,
    },
    System::SystemServices::{
        ACCESS_ALLOWED_ACE_TYPE, ACCESS_ALLOWED_CALLBACK_ACE_TYPE, FILE_PERSISTENT_ACLS,
    },
};

use crate::{
    file_names,
    platform::Platform,
    windows::{SecurityDescriptor, Sid, check, check_code, owned, wide},
};

/// The group of all users.
pub(super) const EVERYONE: Sid = Sid::new(1, &[0]);

/// The access that one entry of a list grants.
#[derive(Clone, Copy)]
pub(super) struct AclGrant {
    rights: u32,
    /// How the entry is inherited.
    flags: u32,
}

impl AclGrant {
    pub(super) const FULL: AclGrant = AclGrant { rights: FILE_ALL_ACCESS, flags: NO_INHERITANCE };
    /// For a directory and everything below it.
    pub(super) const FULL_BELOW: AclGrant =
        AclGrant { flags: SUB_CONTAINERS_AND_OBJECTS_INHERIT, ..AclGrant::FULL };
    pub(super) const READ: AclGrant = AclGrant { rights: FILE_GENERIC_READ, flags: NO_INHERITANCE };
    /// For the files directly in a directory, but not for the directory itself.
    pub(super) const READ_FILES: AclGrant = AclGrant {
        flags: OBJECT_INHERIT_ACE | NO_PROPAGATE_INHERIT_ACE | INHERIT_ONLY_ACE,
        ..AclGrant::READ
    };

    fn includes(self, other: AclGrant) -> bool {
        self.rights & other.rights == other.rights && self.flags & !INHERITED_ACE == other.flags
    }
}

/// Opens a file or a directory with exactly these rights.
pub(super) fn open(path: &Path, rights: u32) -> io::Result<File> {
    OpenOptions::new().access_mode(rights).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path)
}

/// Creates a file that has its access control list from the first moment. It must not exist. Without a descriptor it inherits.
pub(super) fn create_file(
    path: &Path,
    rights: u32,
    descriptor: Option<&SecurityDescriptor>,
) -> io::Result<File> {
    let path = new_path(path)?;
    let sharing = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;
    let attributes = descriptor.map(SecurityDescriptor::attributes);
    let attributes = attributes.as_ref().map_or(ptr::null(), ptr::from_ref);
    // A dangling link counts as an existing file.
    let flags = FILE_FLAG_OPEN_REPARSE_POINT;
    // SAFETY: the path ends with a NUL, and the descriptor outlives the call. The result is invalid or a new handle.
    let handle = unsafe {
        let no_template = ptr::null_mut();
        owned(CreateFileW(
            path.as_ptr(),
            rights,
            sharing,
            attributes,
            CREATE_NEW,
            flags,
            no_template,
        ))
    };
    handle.map(File::from)
}

/// As [`create_file`], for a directory.
pub(super) fn create_dir(path: &Path, descriptor: Option<&SecurityDescriptor>) -> io::Result<()> {
    let path = new_path(path)?;
    let attributes = descriptor.map(SecurityDescriptor::attributes);
    let attributes = attributes.as_ref().map_or(ptr::null(), ptr::from_ref);
    // SAFETY: the path ends with a NUL, and the descriptor outlives the call.
    check(unsafe { CreateDirectoryW(path.as_ptr(), attributes) })
}

/// The path of a new file for a system call. Refuses a name that would open a device, or a stream of another file.
fn new_path(path: &Path) -> io::Result<Vec<u16>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if let Some(reason) = file_names::refusal(Platform::Windows, &name) {
        return Err(io::Error::new(io::ErrorKind::InvalidFilename, reason));
    }
    let path = path::absolute(path)?;
    match path.to_str().and_then(file_names::verbatim) {
        Some(verbatim) => wide(verbatim),
        None => wide(path),
    }
}

/// Whether the file system of an open file has access control lists. FAT and exFAT have none.
pub(super) fn is_supported(file: &File) -> io::Result<bool> {
    let none = ptr::null_mut::<u32>();
    let mut flags = 0;
    // SAFETY: the handle is open, and all results but the flags may be null.
    check(unsafe {
        let handle = file.as_raw_handle();
        let no_text = ptr::null_mut();
        GetVolumeInformationByHandleW(handle, no_text, 0, none, none, &mut flags, no_text, 0)
    })?;
    Ok(flags & FILE_PERSISTENT_ACLS != 0)
}

/// The owner and the access control list of a file or directory.
pub(super) struct FileSecurity(SecurityDescriptor);

impl FileSecurity {
    pub(super) fn read(path: &Path) -> io::Result<FileSecurity> {
        SecurityDescriptor::from_handle(open(path, READ_CONTROL)?.as_handle()).map(FileSecurity)
    }

    pub(super) fn owner(&self) -> Option<Sid> {
        self.0.owner()
    }

    /// The accounts that are granted any of these rights. Entries that deny access are not subtracted.
    pub(super) fn admitted(&self, rights: u32) -> io::Result<Vec<Sid>> {
        let applies =
            |grant: &AclGrant| grant.flags & INHERIT_ONLY_ACE == 0 && grant.rights & rights != 0;
        Ok(self
            .entries()?
            .into_iter()
            .filter(|entry| applies(&entry.1))
            .map(|entry| entry.0)
            .collect())
    }

    /// The entries that grant access.
    fn entries(&self) -> io::Result<Vec<(Sid, AclGrant)>> {
        let list = self.list()?;
        if list.is_null() {
            return Ok(vec![(EVERYONE, AclGrant::FULL)]);
        }
        let mut entries = Vec::new();
        // SAFETY: the list lies in the descriptor. Each entry starts with a header, and an entry of these two types continues
        // with a mask and a SID.
        unsafe {
            for index in 0..(*list).AceCount {
                let mut entry = ptr::null_mut();
                check(GetAce(list, index.into(), &mut entry))?;
                let header = *entry.cast::<ACE_HEADER>();
                let entry = entry.cast::<ACCESS_ALLOWED_ACE>();
                let grants = [ACCESS_ALLOWED_ACE_TYPE, ACCESS_ALLOWED_CALLBACK_ACE_TYPE];
                if grants.contains(&u32::from(header.AceType)) {
                    let grant = AclGrant { rights: (*entry).Mask, flags: header.AceFlags.into() };
                    entries.push((Sid::copy((&raw mut (*entry).SidStart).cast()), grant));
                }
            }
        }
        Ok(entries)
    }

    /// Null if there is no list, which admits everyone. It is valid while `self` lives.
    fn list(&self) -> io::Result<*mut ACL> {
        let mut is_present = 0;
        let mut list = ptr::null_mut();
        let mut is_default = 0;
        // SAFETY: the descriptor is valid.
        check(unsafe {
            GetSecurityDescriptorDacl(self.0.as_ptr(), &mut is_present, &mut list, &mut is_default)
        })?;
        Ok(if is_present == 0 { ptr::null_mut() } else { list })
    }

    /// Whether the list inherits nothing from the directory.
    fn is_protected(&self) -> io::Result<bool> {
        let mut control = 0;
        let mut revision = 0;
        // SAFETY: the descriptor is valid.
        check(unsafe {
            GetSecurityDescriptorControl(self.0.as_ptr(), &mut control, &mut revision)
        })?;
        Ok(control & SE_DACL_PROTECTED != 0)
    }
}

/// Replaces the access control list with a protected list.
pub(super) fn replace(path: &Path, sddl: &str) -> io::Result<()> {
    let new = FileSecurity(SecurityDescriptor::from_sddl(sddl)?);
    let file = open(path, READ_CONTROL | WRITE_DAC)?;
    // SAFETY: the list lies in `new`.
    unsafe { write(&file, new.list()?, true) }
}

/// Adds an entry for an account to one file or directory. `None` removes the entries of the account. Does not follow a link.
pub(super) fn set_grant(path: &Path, account: Sid, grant: Option<AclGrant>) -> io::Result<()> {
    let file = OpenOptions::new()
        .access_mode(READ_CONTROL | WRITE_DAC)
        .custom_flags(FILE_FLAG_BACKUP_SEMANTICS | FILE_FLAG_OPEN_REPARSE_POINT)
        .open(path)?;
    let old = FileSecurity(SecurityDescriptor::from_handle(file.as_handle())?);
    let list = old.list()?;
    let is_protected = old.is_protected()?;
    let mut present = old.entries()?.into_iter().filter(|entry| entry.0 == account);
    let is_done = match grant {
        Some(grant) => present.any(|entry| entry.1.includes(grant)),
        None => present.next().is_none(),
    };
    // Without a list everyone has access. A list with one entry would lock out the user.
    if is_done || list.is_null() {
        return Ok(());
    }
    let entry = EXPLICIT_ACCESS_W {
        grfAccessPermissions: grant.map_or(0, |grant| grant.rights),
        grfAccessMode: if grant.is_some() { GRANT_ACCESS } else { REVOKE_ACCESS },
        grfInheritance: grant.map_or(NO_INHERITANCE, |grant| grant.flags),
        Trustee: TRUSTEE_W {
            pMultipleTrustee: ptr::null_mut(),
            MultipleTrusteeOperation: NO_MULTIPLE_TRUSTEE,
            TrusteeForm: TRUSTEE_IS_SID,
            TrusteeType: TRUSTEE_IS_UNKNOWN,
            ptstrName: account.as_ptr().cast(),
        },
    };
    let mut new = ptr::null_mut();
    // SAFETY: `old` and `account` outlive the calls. Windows allocates the new list, which is freed once.
    unsafe {
        check_code(SetEntriesInAclW(1, &entry, list, &mut new))?;
        // A null list would admit everyone.
        let written = match new.is_null() {
            true => Err(io::Error::other("no account would have access")),
            false => write(&file, new, is_protected),
        };
        LocalFree(new.cast());
        written
    }
}

/// Windows passes the list of a directory on to the files in it that are not protected.
///
/// # Safety
/// `list` is a valid access control list.
unsafe fn write(file: &File, list: *const ACL, is_protected: bool) -> io::Result<()> {
    let what = DACL_SECURITY_INFORMATION
        | match is_protected {
            true => PROTECTED_DACL_SECURITY_INFORMATION,
            false => UNPROTECTED_DACL_SECURITY_INFORMATION,
        };
    let handle = file.as_raw_handle();
    let same = ptr::null_mut();
    // SAFETY: the handle is open, and the caller guarantees the list.
    check_code(unsafe {
        SetSecurityInfo(handle, SE_FILE_OBJECT, what, same, same, list, ptr::null())
    })
}
