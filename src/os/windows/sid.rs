//! Security identifiers, which stand for users, groups and services, and the access tokens that hold them.

#![expect(unsafe_code, reason = "std has no access to tokens and accounts")]

use std::{
    fmt, io,
    os::windows::io::{AsHandle, AsRawHandle, BorrowedHandle, OwnedHandle},
    ptr,
    str::FromStr,
    sync::OnceLock,
};

use windows_sys::Win32::{
    Foundation::HANDLE,
    Security::{
        CheckTokenMembership, GetTokenInformation, LookupAccountSidW, PSID, TOKEN_QUERY,
        TOKEN_USER, TokenUser,
    },
    System::Threading::{
        GetCurrentProcess, OpenProcess, OpenProcessToken, PROCESS_QUERY_LIMITED_INFORMATION,
    },
};

use super::{check, from_wide, owned};

/// `SID_MAX_SUB_AUTHORITIES`.
const MAX_PARTS: usize = 15;

/// A security identifier, in the layout of Windows' `SID`. Its text, such as `S-1-5-18`, is valid in SDDL.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(C)]
pub struct Sid {
    revision: u8,
    count: u8,
    authority: [u8; 6],
    /// Zero after the first `count`.
    parts: [u32; MAX_PARTS],
}

impl Sid {
    /// `NT AUTHORITY\SYSTEM`.
    pub(crate) const SYSTEM: Sid = Sid::new(5, &[18]);
    /// `BUILTIN\Administrators`.
    pub(crate) const ADMINISTRATORS: Sid = Sid::new(5, &[32, 544]);

    /// Keeps at most [`MAX_PARTS`] parts.
    pub const fn new(authority: u8, given: &[u32]) -> Sid {
        let mut parts = [0; MAX_PARTS];
        let mut count = 0;
        while count < given.len() && count < MAX_PARTS {
            parts[count] = given[count];
            count += 1;
        }
        Sid { revision: 1, count: count as u8, authority: [0, 0, 0, 0, 0, authority], parts }
    }

    /// The account `NT SERVICE\<name>`. Windows derives it from the name, so the service need not exist yet.
    pub(crate) fn for_service(name: &str) -> Sid {
        let name: Vec<u8> = name.to_uppercase().encode_utf16().flat_map(u16::to_le_bytes).collect();
        let digest = sha1_smol::Sha1::from(name).digest().bytes();
        let words = digest.as_chunks::<4>().0.iter().map(|word| u32::from_le_bytes(*word));
        Sid::new(5, &[80].into_iter().chain(words).collect::<Vec<u32>>())
    }

    /// The user of this process.
    pub fn current() -> io::Result<Sid> {
        static CURRENT: OnceLock<Sid> = OnceLock::new();
        if let Some(known) = CURRENT.get() {
            return Ok(*known);
        }
        // SAFETY: the function has no preconditions, and its pseudo handle needs no closing.
        let token = token_of(unsafe { GetCurrentProcess() })?;
        let user = Sid::from_token(token.as_handle())?;
        Ok(*CURRENT.get_or_init(|| user))
    }

    /// The user of a process. Without administrator rights, Windows refuses this for processes of other accounts.
    pub(crate) fn for_process(id: u32) -> io::Result<Sid> {
        // SAFETY: the function takes no pointer, and returns null or a new handle.
        let process = unsafe { owned(OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, 0, id)) }?;
        Sid::from_token(token_of(process.as_raw_handle())?.as_handle())
    }

    /// The user of an access token that was opened with `TOKEN_QUERY`.
    pub(crate) fn from_token(token: BorrowedHandle<'_>) -> io::Result<Sid> {
        // Aligned for `TOKEN_USER`, and large enough for it and the longest SID.
        let mut buffer = [0_u64; 16];
        let size = size_of_val(&buffer) as u32;
        let mut needed = 0;
        let token = token.as_raw_handle();
        let out = buffer.as_mut_ptr();
        // SAFETY: the buffer has `size` bytes. On success it starts with a `TOKEN_USER` whose SID lies in the buffer.
        unsafe {
            check(GetTokenInformation(token, TokenUser, out.cast(), size, &mut needed))?;
            Ok(Sid::copy((*out.cast::<TOKEN_USER>()).User.Sid))
        }
    }

    /// Copies a SID that Windows returned.
    ///
    /// # Safety
    /// `sid` points to a valid SID.
    pub unsafe fn copy(sid: PSID) -> Sid {
        let from = sid.cast::<u8>();
        let mut copy = Sid::new(0, &[]);
        // SAFETY: a SID is 8 bytes, of which the second counts the 4-byte parts that follow. `Sid` has that layout.
        unsafe {
            let count = usize::from(*from.add(1)).min(MAX_PARTS);
            ptr::copy_nonoverlapping(from, (&raw mut copy).cast::<u8>(), 8 + 4 * count);
        }
        copy
    }

    /// For functions that only read a SID. It is valid while `self` is borrowed.
    pub fn as_ptr(&self) -> PSID {
        ptr::from_ref(self).cast_mut().cast()
    }

    /// The name of the account, as `DOMAIN\name`. It may ask a domain controller, so it is for messages only.
    pub fn name(&self) -> Option<String> {
        let mut name = [0_u16; 257];
        let mut domain = [0_u16; 257];
        let mut name_size = 257;
        let mut domain_size = 257;
        let mut kind = 0;
        // SAFETY: both buffers have the stated number of units.
        let found = unsafe {
            LookupAccountSidW(
                ptr::null(),
                self.as_ptr(),
                name.as_mut_ptr(),
                &mut name_size,
                domain.as_mut_ptr(),
                &mut domain_size,
                &mut kind,
            )
        };
        check(found).ok()?;
        let name = from_wide(&name);
        let domain = from_wide(&domain);
        Some(match domain.is_empty() {
            true => name.display().to_string(),
            false => format!("{}\\{}", domain.display(), name.display()),
        })
    }
}

/// Opens the access token of a process for reading.
fn token_of(process: HANDLE) -> io::Result<OwnedHandle> {
    let mut token = ptr::null_mut();
    // SAFETY: on success `token` is a new handle. Windows checks the handle of the process.
    unsafe {
        check(OpenProcessToken(process, TOKEN_QUERY, &mut token))?;
        owned(token)
    }
}

/// Whether this process has administrator rights. Under User Account Control that takes "Run as administrator".
pub fn is_elevated() -> bool {
    let group = Sid::ADMINISTRATORS;
    let mut is_member = 0;
    // SAFETY: a null token means the token of this thread, and both pointers outlive the call.
    let asked = unsafe { CheckTokenMembership(ptr::null_mut(), group.as_ptr(), &mut is_member) };
    asked != 0 && is_member != 0
}

impl fmt::Display for Sid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let authority = self.authority.iter().fold(0, |high, byte| high << 8 | u64::from(*byte));
        write!(f, "S-{}-{authority}", self.revision)?;
        self.parts.iter().take(self.count.into()).try_for_each(|part| write!(f, "-{part}"))
    }
}

impl fmt::Debug for Sid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for Sid {
    type Err = io::Error;

    fn from_str(text: &str) -> io::Result<Sid> {
        let parse = || {
            let (authority, parts) = text.strip_prefix("S-1-")?.split_once('-')?;
            let parts: Vec<u32> =
                parts.split('-').map(|part| part.parse().ok()).collect::<Option<_>>()?;
            (parts.len() <= MAX_PARTS).then_some(Sid::new(authority.parse().ok()?, &parts))
        };
        let problem = || format!("{text:?} is not a security identifier such as S-1-5-18");
        parse().ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, problem()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_has_the_sid_that_windows_derives() {
        let installer = "S-1-5-80-956008885-3418522649-1831038044-1853292631-2271478464";
        assert_eq!(Sid::for_service("TrustedInstaller").to_string(), installer);
        assert_eq!(installer.parse::<Sid>().unwrap(), Sid::for_service("trustedinstaller"));
    }

    #[test]
    fn other_text_is_not_a_sid() {
        let long = format!("S-1-5{}", "-1".repeat(16));
        for text in ["", "BA", "S-1-5", "S-1-5-", "S-1-5-18)(A;;FA;;;WD", &long] {
            assert!(text.parse::<Sid>().is_err(), "{text}");
        }
    }

    #[test]
    fn this_process_belongs_to_the_current_user() {
        let user = Sid::current().unwrap();
        assert_eq!(Sid::for_process(std::process::id()).unwrap(), user);
        assert!(user.name().is_some());
    }
}
