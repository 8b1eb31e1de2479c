//! The machine's store `Root`. Unlike a user's store, an administrator changes it without a dialog.

#![expect(unsafe_code, reason = "std has no access to certificate stores")]

use std::{io, ptr, slice};

use windows_sys::{
    Win32::Security::Cryptography::{
        CERT_CONTEXT, CERT_STORE_ADD_USE_EXISTING, CERT_STORE_CTRL_COMMIT,
        CERT_STORE_PROV_SYSTEM_W, CERT_STORE_READONLY_FLAG, CERT_SYSTEM_STORE_LOCAL_MACHINE,
        CertAddEncodedCertificateToStore, CertCloseStore, CertControlStore,
        CertDeleteCertificateFromStore, CertEnumCertificatesInStore, CertFreeCertificateContext,
        CertOpenStore, HCERTSTORE, X509_ASN_ENCODING,
    },
    w,
};

use crate::windows::check;

/// Adds a certificate, unless the store has it.
pub fn add(certificate: &[u8]) -> io::Result<()> {
    let store = CertificateStore::open(0)?;
    let length = certificate.len() as u32;
    // SAFETY: the store is open, the certificate has this length, and the last argument may be null.
    check(unsafe {
        CertAddEncodedCertificateToStore(
            store.0,
            X509_ASN_ENCODING,
            certificate.as_ptr(),
            length,
            CERT_STORE_ADD_USE_EXISTING,
            ptr::null_mut(),
        )
    })
}

/// Removes a certificate, if the store has it.
pub fn remove(certificate: &[u8]) -> io::Result<()> {
    let store = CertificateStore::open(0)?;
    let Some(context) = store.find(certificate) else { return Ok(()) };
    // SAFETY: the context is valid, and the first function frees it. The store is open, and a commit takes no argument.
    unsafe {
        check(CertDeleteCertificateFromStore(context))?;
        // Windows has written the change already. Wine 8 would lose it.
        CertControlStore(store.0, 0, CERT_STORE_CTRL_COMMIT, ptr::null());
    }
    Ok(())
}

/// Whether the store has a certificate. Every user may ask.
pub fn has(certificate: &[u8]) -> bool {
    let Ok(store) = CertificateStore::open(CERT_STORE_READONLY_FLAG) else { return false };
    // SAFETY: the context is valid, and is not used again.
    store.find(certificate).map(|context| unsafe { CertFreeCertificateContext(context) }).is_some()
}

struct CertificateStore(HCERTSTORE);

impl CertificateStore {
    fn open(flags: u32) -> io::Result<CertificateStore> {
        let flags = CERT_SYSTEM_STORE_LOCAL_MACHINE | flags;
        let name = w!("Root");
        // SAFETY: this provider takes the name of a store, which ends with a NUL.
        let store = unsafe { CertOpenStore(CERT_STORE_PROV_SYSTEM_W, 0, 0, flags, name.cast()) };
        if store.is_null() { Err(io::Error::last_os_error()) } else { Ok(CertificateStore(store)) }
    }

    /// The context of the certificate with exactly these bytes. The caller has to free it.
    fn find(&self, certificate: &[u8]) -> Option<*const CERT_CONTEXT> {
        let mut context: *const CERT_CONTEXT = ptr::null();
        loop {
            // SAFETY: the store is open. The function frees the previous context, and returns null or a valid context.
            let bytes = unsafe {
                context = CertEnumCertificatesInStore(self.0, context);
                let found = context.as_ref()?;
                slice::from_raw_parts(found.pbCertEncoded, found.cbCertEncoded as usize)
            };
            if bytes == certificate {
                return Some(context);
            }
        }
    }
}

impl Drop for CertificateStore {
    fn drop(&mut self) {
        // SAFETY: the store is open, and is not used again.
        unsafe { CertCloseStore(self.0, 0) };
    }
}
