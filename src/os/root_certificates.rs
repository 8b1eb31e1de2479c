//! The root certificates that this machine trusts. `SSL_CERT_FILE` and `SSL_CERT_DIR` replace them.

use rustls::pki_types::CertificateDer;

/// The certificates, and an error message for each certificate or file that is unusable.
type CertificatesAndErrors = (Vec<CertificateDer<'static>>, Vec<String>);

#[cfg(any(windows, all(target_os = "linux", not(feature = "portable"))))]
pub fn load() -> CertificatesAndErrors {
    let found = rustls_native_certs::load_native_certs();
    (found.certs, found.errors.iter().map(ToString::to_string).collect())
}

/// The keychain of macOS needs Apple's frameworks, so this reads the bundle that macOS has for LibreSSL.
#[cfg(not(any(windows, all(target_os = "linux", not(feature = "portable")))))]
pub fn load() -> CertificatesAndErrors {
    use std::{env, fs, path::PathBuf};

    use rustls::pki_types::pem::PemObject;

    let mut files: Vec<PathBuf> =
        env::var_os("SSL_CERT_FILE").into_iter().map(Into::into).collect();
    match env::var_os("SSL_CERT_DIR") {
        Some(directories) => {
            let entries = env::split_paths(&directories).flat_map(fs::read_dir).flatten().flatten();
            files.extend(entries.map(|entry| entry.path()).filter(|path| path.is_file()));
        }
        None if files.is_empty() => {
            let bundles = ["/etc/ssl/cert.pem", "/etc/ssl/certs/ca-certificates.crt"];
            files.extend(bundles.into_iter().map(PathBuf::from).find(|path| path.is_file()));
        }
        None => {}
    }
    let (mut certificates, mut errors) = CertificatesAndErrors::default();
    for file in files {
        let mut failed = |error| errors.push(format!("{}: {error}", file.display()));
        let Ok(sections) = CertificateDer::pem_file_iter(&file).map_err(&mut failed) else {
            continue;
        };
        certificates.extend(sections.map_while(|section| section.map_err(&mut failed).ok()));
    }
    (certificates, errors)
}
