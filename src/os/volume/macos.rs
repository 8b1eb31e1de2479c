//! The volumes of macOS, from statfs(2) and getattrlist(2).

use std::path::Path;

use data_encoding::HEXLOWER;
use rustix::fs::statfs;

/// The system's own types for disks. A FUSE volume can claim to be local, so `MNT_LOCAL` says too little.
const LOCAL_TYPES: [&[u8]; 4] = [b"apfs\0", b"hfs\0", b"exfat\0", b"msdos\0"];

/// What getattrlist(2) returns for `ATTR_VOL_UUID`.
#[derive(Default)]
#[repr(C)]
struct UuidAttribute {
    _length: u32,
    uuid: [u8; 16],
}

/// The volume's UUID. Its `f_fsid` is the number of its device, which the next disk can get.
#[expect(unsafe_code, reason = "no library has getattrlist(2)")]
pub(super) fn identity(dir: &Path) -> Option<String> {
    let volume = statfs(dir).ok()?;
    let kind = volume.f_fstypename.map(i8::cast_unsigned);
    if !LOCAL_TYPES.iter().any(|local| kind.starts_with(local)) {
        return None;
    }

    let mut request = libc::attrlist {
        bitmapcount: libc::ATTR_BIT_MAP_COUNT,
        reserved: 0,
        commonattr: 0,
        volattr: libc::ATTR_VOL_INFO | libc::ATTR_VOL_UUID,
        dirattr: 0,
        fileattr: 0,
        forkattr: 0,
    };
    let mut reply = UuidAttribute::default();
    // SAFETY: the mount point ends with a NUL, and the buffer has the stated size.
    let status = unsafe {
        libc::getattrlist(
            volume.f_mntonname.as_ptr(),
            (&raw mut request).cast(),
            (&raw mut reply).cast(),
            size_of::<UuidAttribute>(),
            0,
        )
    };
    (status == 0 && reply.uuid != [0; 16]).then(|| HEXLOWER.encode(&reply.uuid))
}
