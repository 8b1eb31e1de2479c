//! Security descriptors: who owns an object, and who may use it.

#![expect(unsafe_code, reason = "std has no access to security descriptors")]

use std::{
    io,
    os::windows::io::{AsRawHandle, BorrowedHandle},
    ptr,
};

use windows_sys::Win32::{
    Foundation::LocalFree,
    Security::{
        Authorization::{
            ConvertStringSecurityDescriptorToSecurityDescriptorW, GetSecurityInfo, SDDL_REVISION_1,
            SE_KERNEL_OBJECT,
        },
        DACL_SECURITY_INFORMATION, GetSecurityDescriptorOwner, OWNER_SECURITY_INFORMATION,
        PSECURITY_DESCRIPTOR, SECURITY_ATTRIBUTES,
    },
};

use super::{Sid, check, check_code, wide};

/// A self-relative security descriptor that Windows allocated.
pub(crate) struct SecurityDescriptor(PSECURITY_DESCRIPTOR);

// SAFETY: the value owns its memory, which belongs to no thread.
unsafe impl Send for SecurityDescriptor {}
// SAFETY: nothing writes to the memory.
unsafe impl Sync for SecurityDescriptor {}

impl SecurityDescriptor {
    /// Parses the Security Descriptor Definition Language, such as `D:P(A;;FA;;;SY)`.
    pub(crate) fn from_sddl(sddl: &str) -> io::Result<SecurityDescriptor> {
        let text = wide(sddl)?;
        let mut descriptor = ptr::null_mut();
        // SAFETY: the text ends with a NUL, and the size may be null.
        check(unsafe {
            ConvertStringSecurityDescriptorToSecurityDescriptorW(
                text.as_ptr(),
                SDDL_REVISION_1,
                &mut descriptor,
                ptr::null_mut(),
            )
        })?;
        Ok(SecurityDescriptor(descriptor))
    }

    /// The owner and the access control list of a pipe or a file. The handle needs `READ_CONTROL`, which `GENERIC_READ` includes.
    pub(crate) fn from_handle(object: BorrowedHandle<'_>) -> io::Result<SecurityDescriptor> {
        let wanted = OWNER_SECURITY_INFORMATION | DACL_SECURITY_INFORMATION;
        let mut descriptor = ptr::null_mut();
        // SAFETY: the handle is open, and the pointers to the single parts may be null.
        check_code(unsafe {
            GetSecurityInfo(
                object.as_raw_handle(),
                SE_KERNEL_OBJECT,
                wanted,
                ptr::null_mut(),
                ptr::null_mut(),
                ptr::null_mut(),
                ptr::null_mut(),
                &mut descriptor,
            )
        })?;
        Ok(SecurityDescriptor(descriptor))
    }

    /// The owner. What an elevated process creates belongs to [`Sid::ADMINISTRATORS`], unless its SDDL names an owner.
    pub(crate) fn owner(&self) -> Option<Sid> {
        let mut owner = ptr::null_mut();
        let mut is_default = 0;
        // SAFETY: the descriptor is valid, and so is the owner in it unless it is null.
        unsafe {
            check(GetSecurityDescriptorOwner(self.0, &mut owner, &mut is_default)).ok()?;
            (!owner.is_null()).then(|| Sid::copy(owner))
        }
    }

    /// For a function that creates an object whose handle is not inherited. It is valid while `self` lives.
    pub(crate) fn attributes(&self) -> SECURITY_ATTRIBUTES {
        SECURITY_ATTRIBUTES {
            nLength: size_of::<SECURITY_ATTRIBUTES>() as u32,
            lpSecurityDescriptor: self.0,
            bInheritHandle: 0,
        }
    }

    /// For functions that only read a descriptor. It is valid while `self` lives.
    pub(crate) fn as_ptr(&self) -> PSECURITY_DESCRIPTOR {
        self.0
    }
}

impl Drop for SecurityDescriptor {
    fn drop(&mut self) {
        // SAFETY: Windows allocated it with `LocalAlloc`, and this value is its only owner.
        unsafe { LocalFree(self.0) };
    }
}
