//! The certificate for DNS over TLS, HTTPS and QUIC: the operator's files, or a self-signed one.
//!
//! Clients trust the self-signed certificate by its file, or by the pin of its key (RFC 7858
//! section 4.2). Both files are in the data directory. The certificate is made again before it
//! expires, and when a listening address is missing from it. Its key, and so the pin, stays the
//! same. A certificate that a wrong date displaced is kept, and returns when the clock is right.
//!
//! The operator's files are read again at a reload. With certbot, whose option `--reuse-key` keeps the pin, this script in
//! `/etc/letsencrypt/renewal-hooks/deploy/` renews them for the system service:
//!
//! ```sh
//! #!/bin/sh
//! install -o djdns -m 600 "$RENEWED_LINEAGE/fullchain.pem" "$RENEWED_LINEAGE/privkey.pem" /etc/djdns/
//! systemctl reload djdns
//! ```

use std::{
    borrow::Cow,
    io,
    net::IpAddr,
    path::{Path, PathBuf},
    sync::Mutex,
    time::Duration,
};

use data_encoding::BASE64;
use djdns_api::problem::DaemonProblem;
use djdns_base::{
    time::Timestamp,
    util::{mutex::lock, sort::CompactSort, text_file},
};
use djdns_config::{file, tls::CertificateFiles};
use djdns_dns::{Places, Tls, encrypted::TlsError};
use djdns_os::{
    crypto_provider::crypto_provider,
    pending_file::{CreateFileFn, PendingFile},
    permissions::{create_private, create_public, exposed_mode, private_step},
};
use rustls::{
    CertificateError, Error, InconsistentKeys, RootCertStore,
    client::{verify_server_cert_signed_by_trust_anchor, verify_server_name},
    pki_types::{
        CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, ServerName, UnixTime, pem::PemObject,
    },
    server::ParsedCertificate,
};
use sha2::{Digest, Sha256};

use crate::limits::{
    DNS_CERTIFICATE_AHEAD, DNS_CERTIFICATE_BEFORE, DNS_CERTIFICATE_FILE_BYTES_MAX,
    DNS_CERTIFICATE_LIFE, DNS_CERTIFICATE_TOLD,
};

/// The files of the self-signed certificate and its key, in the data directory.
const SELF_SIGNED_FILE: &str = "dns-cert.pem";
const SELF_SIGNED_KEY_FILE: &str = "dns-key.pem";
/// The certificate that was replaced last because the date was outside its validity.
const REPLACED_CERTIFICATE_FILE: &str = "dns-cert.previous.pem";

/// Why there is no usable certificate.
#[derive(Debug, thiserror::Error)]
pub enum CertificateFault {
    #[error("{0} cannot be read: {1}")]
    Unreadable(PathBuf, io::Error),
    #[error("{0} has no {1} in PEM (between lines of `-----BEGIN`)")]
    NoPem(PathBuf, &'static str),
    #[error(
        "{0} is encrypted with a passphrase, which djdns does not support\n\
             Decrypt the key with \
         `openssl pkey -in {0} -out NEW-FILE`"
    )]
    Locked(PathBuf),
    #[error(
        "{0} is not a usable certificate ({1})\n\
             Use an X.509 version 3 certificate. Every certificate with a subjectAltName has that version"
    )]
    NotTaken(PathBuf, Error),
    #[error("{1} is not the key of {0}")]
    KeyOfAnother(PathBuf, PathBuf),
    #[error("{0} and {1}: {2}")]
    Unfit(PathBuf, PathBuf, TlsError),
    #[error(
        "other users can read the key {0}\n\
             Run {command}.\n\
             If the key may have been read, remove it and {SELF_SIGNED_FILE}. Clients must then trust the new certificate",
        command = private_step(.0).to_text()
    )]
    Open(PathBuf),
    #[error(
        "{0} is not a key that djdns made\n\
             Remove it and {SELF_SIGNED_FILE}. Clients must then trust the new certificate"
    )]
    NoKey(PathBuf),
    #[error("cannot create a certificate: {0}")]
    Making(#[from] rcgen::Error),
    #[error("cannot write {0}: {1}")]
    Unwritable(PathBuf, io::Error),
}

/// The certificate in use.
pub struct Certificate {
    data_dir: PathBuf,
    places: Places,
    tls: Tls,
    shown: Mutex<CertificateInfo>,
    /// Why the last renewal failed.
    fault: Mutex<Option<DaemonProblem>>,
}

/// The facts about a certificate that clients need.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertificateInfo {
    pub file: PathBuf,
    /// SHA-256 of the public key, in base64 (RFC 7858 section 4.2).
    pub pin: String,
    /// Whether it is self-signed, so that clients must be configured to trust it.
    pub is_own: bool,
    /// The first and last second of its validity, since 1970 (UTC).
    pub begins: u64,
    pub ends: u64,
}

impl CertificateInfo {
    pub fn is_valid(&self, now: Timestamp) -> bool {
        (self.begins..=self.ends).contains(&now.0)
    }

    /// The problem if the certificate is not valid yet, has expired, or will expire soon.
    pub(crate) fn validity_problem(&self, now: Timestamp) -> Option<DaemonProblem> {
        let &CertificateInfo { ref file, begins, ends, is_own, .. } = self;
        let file = file.display().to_string();
        let begins = Timestamp(begins);
        let ends = Timestamp(ends);
        if begins > now {
            return Some(DaemonProblem::CertificateEarly { file, begins });
        }
        let is_due = !is_own && ends < now + DNS_CERTIFICATE_TOLD;
        is_due.then_some(DaemonProblem::CertificateExpiring { file, ends, is_expired: ends < now })
    }
}

/// A certificate chain with its key.
struct LoadedCertificate {
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    shown: CertificateInfo,
}

impl Certificate {
    /// Loads the operator's files or the self-signed certificate, which is created if it is
    /// missing.
    ///
    /// # Errors
    /// [`CertificateFault`].
    pub fn begin(
        data_dir: &Path,
        places: Places,
        files: Option<&CertificateFiles>,
        now: u64,
    ) -> Result<Certificate, CertificateFault> {
        let now = Timestamp(now);
        let (proof, fault) = load_or_generate_in_memory(data_dir, &places, files, now)?;
        let tls = Tls::new(&proof.chain, &proof.key);
        let tls = tls.map_err(|error| convert_tls_error(select_files(data_dir, files), error))?;
        proof.shown.validity_problem(now).iter().for_each(|words| tracing::warn!("{words}"));
        let data_dir = data_dir.to_owned();
        let shown = Mutex::new(proof.shown);
        let certificate = Certificate { data_dir, places, tls, shown, fault: Mutex::default() };
        certificate.note(fault.as_ref(), now.0);
        Ok(certificate)
    }

    /// Loads the files again, or renews the self-signed certificate if it is due. Returns whether
    /// the certificate changed.
    ///
    /// # Errors
    /// [`CertificateFault`]. The old certificate stays in use.
    pub fn refresh(
        &self,
        files: Option<&CertificateFiles>,
        now: u64,
    ) -> Result<bool, CertificateFault> {
        let now = Timestamp(now);
        let served = self.shown();
        // A certificate that cannot be stored is made only in place of one that clients refuse.
        let (LoadedCertificate { chain, key, shown }, fault) = match served.is_valid(now) {
            true => (load(&self.data_dir, &self.places, files, now)?, None),
            false => load_or_generate_in_memory(&self.data_dir, &self.places, files, now)?,
        };
        let replaced = self.tls.replace(&chain, &key);
        let is_other = replaced
            .map_err(|error| convert_tls_error(select_files(&self.data_dir, files), error))?;
        shown.validity_problem(now).iter().for_each(|words| tracing::warn!("{words}"));
        *lock(&self.shown) = shown;
        self.note(fault.as_ref(), now.0);
        Ok(is_other)
    }

    pub fn tls(&self) -> Tls {
        self.tls.clone()
    }

    /// The addresses of the encrypted listeners.
    pub fn places(&self) -> &Places {
        &self.places
    }

    /// Records why the renewal failed, for `djdns status`.
    pub fn note(&self, fault: Option<&CertificateFault>, now: u64) {
        let problem = |fault: &CertificateFault| DaemonProblem::CertificateNotRenewed {
            at: Timestamp(now),
            cause: fault.to_string(),
        };
        *lock(&self.fault) = fault.map(problem);
    }

    pub fn problems(&self, now: Timestamp) -> Vec<DaemonProblem> {
        let fault = lock(&self.fault).clone();
        fault.into_iter().chain(self.shown().validity_problem(now)).collect()
    }

    pub fn shown(&self) -> CertificateInfo {
        lock(&self.shown).clone()
    }
}

/// Like [`load`], but on a read-only file system or with a damaged key a due certificate is made in memory, and returned with that fault.
fn load_or_generate_in_memory(
    data_dir: &Path,
    places: &Places,
    files: Option<&CertificateFiles>,
    now: Timestamp,
) -> Result<(LoadedCertificate, Option<CertificateFault>), CertificateFault> {
    match load(data_dir, places, files, now) {
        Err(CertificateFault::Unwritable(path, error))
            if error.kind() == io::ErrorKind::ReadOnlyFilesystem =>
        {
            let unsaved = load_self_signed_read_only(
                &self_signed_files(data_dir),
                &list_subject_names(places),
                now,
            )?;
            Ok((unsaved, Some(CertificateFault::Unwritable(path, error))))
        }
        // The damaged key stays as it is, until `djdns repair`.
        Err(fault @ CertificateFault::NoKey(_)) if files.is_none() => Ok((
            load_self_signed_read_only(
                &self_signed_files(data_dir),
                &list_subject_names(places),
                now,
            )?,
            Some(fault),
        )),
        loaded => Ok((loaded?, None)),
    }
}

/// Checks the operator's files. Returns a warning about the validity, if there is one.
///
/// # Errors
/// [`CertificateFault`].
pub fn look(files: &CertificateFiles, now: u64) -> Result<Option<String>, CertificateFault> {
    let LoadedCertificate { chain, key, shown } = load_files(files)?;
    Tls::new(&chain, &key).map_err(|error| convert_tls_error(files.clone(), error))?;
    Ok(shown.validity_problem(Timestamp(now)).map(|problem| problem.to_string()))
}

fn convert_tls_error(
    CertificateFiles { certificate, key }: CertificateFiles,
    error: TlsError,
) -> CertificateFault {
    match error {
        TlsError::Unfit(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            CertificateFault::KeyOfAnother(certificate, key)
        }
        error => CertificateFault::Unfit(certificate, key, error),
    }
}

fn select_files(data_dir: &Path, files: Option<&CertificateFiles>) -> CertificateFiles {
    files.cloned().unwrap_or_else(|| self_signed_files(data_dir))
}

fn self_signed_files(data_dir: &Path) -> CertificateFiles {
    CertificateFiles {
        certificate: data_dir.join(SELF_SIGNED_FILE),
        key: data_dir.join(SELF_SIGNED_KEY_FILE),
    }
}

fn load(
    data_dir: &Path,
    places: &Places,
    files: Option<&CertificateFiles>,
    now: Timestamp,
) -> Result<LoadedCertificate, CertificateFault> {
    match files {
        Some(files) => load_files(files),
        None => load_self_signed(&self_signed_files(data_dir), &list_subject_names(places), now),
    }
}

/// Loads the operator's files.
fn load_files(files: &CertificateFiles) -> Result<LoadedCertificate, CertificateFault> {
    let chain = read_chain(&files.certificate)?;
    let key = read_private_key(&files.key)?;
    if let Some(error) =
        chain.first().and_then(|certificate| ParsedCertificate::try_from(certificate).err())
    {
        return Err(CertificateFault::NotTaken(files.certificate.clone(), error));
    }
    let shown = describe_certificate(&files.certificate, &chain, false);
    Ok(LoadedCertificate { chain, key, shown })
}

fn read_chain(path: &Path) -> Result<Vec<CertificateDer<'static>>, CertificateFault> {
    let text = read_file(path)?;
    let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let chain = chain.ok().filter(|chain| !chain.is_empty());
    chain.ok_or_else(|| CertificateFault::NoPem(path.to_owned(), "certificate"))
}

fn read_private_key(path: &Path) -> Result<PrivateKeyDer<'static>, CertificateFault> {
    let text = read_file(path)?;
    PrivateKeyDer::from_pem_slice(&text).map_err(|_| match is_key_encrypted(&text) {
        true => CertificateFault::Locked(path.to_owned()),
        false => CertificateFault::NoPem(path.to_owned(), "private key"),
    })
}

/// Whether a key is encrypted with a passphrase (RFC 7468 section 11, RFC 1421 section 4.6.1.1).
fn is_key_encrypted(text: &[u8]) -> bool {
    let text = String::from_utf8_lossy(text);
    text.contains("BEGIN ENCRYPTED PRIVATE KEY") || text.contains("Proc-Type: 4,ENCRYPTED")
}

fn read_file(path: &Path) -> Result<Vec<u8>, CertificateFault> {
    let bytes = file::read(path, DNS_CERTIFICATE_FILE_BYTES_MAX as u64);
    let bytes = bytes.map_err(|error| CertificateFault::Unreadable(path.to_owned(), error))?;
    match text_file::decode(&bytes) {
        Ok(Cow::Owned(text)) => Ok(text),
        // DER is refused later, by its name.
        Ok(Cow::Borrowed(_)) => Ok(bytes),
        Err(fault) => Err(CertificateFault::Unreadable(path.to_owned(), io::Error::other(fault))),
    }
}

fn describe_certificate(
    file: &Path,
    chain: &[CertificateDer<'_>],
    is_own: bool,
) -> CertificateInfo {
    let first = chain.first().and_then(|first| ParsedCertificate::try_from(first).ok());
    let key = first.map(|first| BASE64.encode(&Sha256::digest(first.subject_public_key_info())));
    let (begins, ends) = chain.first().map_or((0, NO_EXPIRY_TIMESTAMP), read_validity_period);
    CertificateInfo { file: file.to_owned(), pin: key.unwrap_or_default(), is_own, begins, ends }
}

/// Loads the self-signed certificate. It is made again if it is missing or does not fit, with the
/// same key.
fn load_self_signed(
    files: &CertificateFiles,
    names: &[String],
    now: Timestamp,
) -> Result<LoadedCertificate, CertificateFault> {
    let is_there = |path: &Path| path.try_exists().unwrap_or(true);
    let pair = if is_there(&files.key) {
        load_self_signed_key(&files.key)?
    } else {
        generate_key(&files.key)?
    };
    let chain = match read_chain(&files.certificate).ok() {
        Some(chain) if is_reusable(&chain, &pair, names, now) => chain,
        stored => {
            vec![renew_self_signed(&files.certificate, stored.as_deref(), &pair, names, now)?]
        }
    };
    Ok(wrap_self_signed(files, chain, &pair))
}

/// Replaces the stored certificate by the displaced one if that fits again, or else by a new one.
///
/// A machine without a clock battery starts with a wrong date every time, and clients may trust the exact file.
fn renew_self_signed(
    path: &Path,
    stored: Option<&[CertificateDer<'static>]>,
    pair: &rcgen::KeyPair,
    names: &[String],
    now: Timestamp,
) -> Result<CertificateDer<'static>, CertificateFault> {
    let displaced = path.with_file_name(REPLACED_CERTIFICATE_FILE);
    let earlier = read_chain(&displaced).ok().filter(|chain| is_reusable(chain, pair, names, now));
    let certificate = match earlier.and_then(|mut chain| chain.pop()) {
        Some(earlier) => earlier,
        None => generate_self_signed(pair, names, now)?,
    };
    if let Some([stored]) = stored
        && validate_at(stored, now).is_err()
    {
        write_atomically(&displaced, &encode_pem("CERTIFICATE", stored), create_public)?;
    }
    write_atomically(path, &encode_pem("CERTIFICATE", &certificate), create_public)?;
    tracing::info!(file = %path.display(), "a certificate was made for DoT, DoH and DoQ");
    Ok(certificate)
}

/// The self-signed certificate of a read-only directory: the stored one while it is valid, or else one in memory.
fn load_self_signed_read_only(
    files: &CertificateFiles,
    names: &[String],
    now: Timestamp,
) -> Result<LoadedCertificate, CertificateFault> {
    let pair = load_self_signed_key(&files.key).or_else(|_| rcgen::KeyPair::generate())?;
    let chain = match read_chain(&files.certificate).as_deref() {
        Ok([stored]) if matches_key(stored, &pair) && validate_at(stored, now).is_ok() => {
            stored.clone()
        }
        _ => generate_self_signed(&pair, names, now)?,
    };
    Ok(wrap_self_signed(files, vec![chain], &pair))
}

fn wrap_self_signed(
    files: &CertificateFiles,
    chain: Vec<CertificateDer<'static>>,
    pair: &rcgen::KeyPair,
) -> LoadedCertificate {
    let shown = describe_certificate(&files.certificate, &chain, true);
    LoadedCertificate { chain, key: PrivateKeyDer::Pkcs8(pair.serialize_der().into()), shown }
}

fn load_self_signed_key(path: &Path) -> Result<rcgen::KeyPair, CertificateFault> {
    let unreadable = |error| CertificateFault::Unreadable(path.to_owned(), error);
    if exposed_mode(path).map_err(unreadable)?.is_some() {
        return Err(CertificateFault::Open(path.to_owned()));
    }
    let pair = read_private_key(path).ok().and_then(|key| rcgen::KeyPair::try_from(&key).ok());
    pair.ok_or_else(|| CertificateFault::NoKey(path.to_owned()))
}

fn generate_key(path: &Path) -> Result<rcgen::KeyPair, CertificateFault> {
    let pair = rcgen::KeyPair::generate()?;
    let der = PrivatePkcs8KeyDer::from(pair.serialize_der());
    write_atomically(path, &encode_pem("PRIVATE KEY", der.secret_pkcs8_der()), create_private)?;
    Ok(pair)
}

/// Makes a self-signed certificate for these names.
fn generate_self_signed(
    pair: &rcgen::KeyPair,
    names: &[String],
    now: Timestamp,
) -> Result<CertificateDer<'static>, CertificateFault> {
    let moment = |seconds: u64| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
    let mut params = rcgen::CertificateParams::new(names)?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(rcgen::DnType::CommonName, "djdns");
    let begins = (now - DNS_CERTIFICATE_BEFORE).0;
    params.not_before = moment(begins);
    // The last second belongs to the validity (RFC 5280 section 4.1.2.5).
    let ends = begins.saturating_add(DNS_CERTIFICATE_LIFE.as_secs() - 1);
    params.not_after = moment(ends.min(NO_EXPIRY_TIMESTAMP));
    // Every certificate of an issuer has another serial number (RFC 5280 section 4.1.2.2).
    params.serial_number = Some(now.0.into());
    params.is_ca = rcgen::IsCa::ExplicitNoCa;
    params.key_usages = vec![rcgen::KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![rcgen::ExtendedKeyUsagePurpose::ServerAuth];
    Ok(params.self_signed(pair)?.der().clone())
}

/// The end of the year 9999, which stands for no expiry (RFC 5280 section 4.1.2.5).
const NO_EXPIRY_TIMESTAMP: u64 = 253_402_300_799;

/// Whether a self-signed certificate has this key and all these names, and stays valid for a while.
fn is_reusable(
    chain: &[CertificateDer<'_>],
    pair: &rcgen::KeyPair,
    names: &[String],
    now: Timestamp,
) -> bool {
    let [certificate] = chain else { return false };
    let Ok(parsed) = ParsedCertificate::try_from(certificate) else { return false };
    let later = now + DNS_CERTIFICATE_AHEAD;
    let holds = [now, later].into_iter().all(|time| validate_at(certificate, time).is_ok());
    let is_for = |name: &String| {
        let name = ServerName::try_from(name.as_str());
        name.is_ok_and(|name| verify_server_name(&parsed, &name).is_ok())
    };
    matches_key(certificate, pair) && holds && names.iter().all(is_for)
}

pub fn matches_key(certificate: &CertificateDer<'_>, pair: &rcgen::KeyPair) -> bool {
    let parsed = ParsedCertificate::try_from(certificate);
    parsed.is_ok_and(|parsed| parsed.subject_public_key_info().ends_with(pair.public_key_raw()))
}

/// Validates a certificate at a time, as a client that trusts it does.
fn validate_at(certificate: &CertificateDer<'_>, time: Timestamp) -> Result<(), Error> {
    let parsed = ParsedCertificate::try_from(certificate)?;
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone().into_owned())?;
    let time = UnixTime::since_unix_epoch(Duration::from_secs(time.0));
    let known = crypto_provider().signature_verification_algorithms;
    verify_server_cert_signed_by_trust_anchor(&parsed, &roots, &[], time, known.all)
}

/// The first and last second of the validity. They are read from the errors of rustls for a time
/// before and after.
fn read_validity_period(certificate: &CertificateDer<'_>) -> (u64, u64) {
    use CertificateError::{ExpiredContext, NotValidYetContext};
    let begins = match validate_at(certificate, Timestamp::EPOCH) {
        Err(Error::InvalidCertificate(NotValidYetContext { not_before, .. })) => not_before,
        _ => UnixTime::since_unix_epoch(Duration::ZERO),
    };
    let ends = match validate_at(certificate, Timestamp(NO_EXPIRY_TIMESTAMP)) {
        Err(Error::InvalidCertificate(ExpiredContext { not_after, .. })) => not_after,
        _ => UnixTime::since_unix_epoch(Duration::from_secs(NO_EXPIRY_TIMESTAMP)),
    };
    (begins.as_secs(), ends.as_secs())
}

/// The names in the certificate: localhost and every address that is listened on.
fn list_subject_names(places: &Places) -> Vec<String> {
    let loopback = [IpAddr::V4([127, 0, 0, 1].into()), IpAddr::V6(1u128.to_be_bytes().into())];
    let mut addresses = loopback.to_vec();
    for address in places.all().map(|place| place.ip()) {
        match address.is_unspecified() {
            true => addresses.extend(machine_addresses(address)),
            false => addresses.push(address),
        }
    }
    addresses[loopback.len()..].sort_compact();
    let mut seen = Vec::new();
    addresses.retain(|address| !seen.contains(address) && (seen.push(*address), true).1);
    let addresses = addresses.into_iter().map(|address| address.to_string());
    ["localhost".to_owned()].into_iter().chain(addresses).collect()
}

/// The addresses of this machine, for `0.0.0.0` or `[::]`.
pub fn machine_addresses(all: IpAddr) -> Vec<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    let of_others = interfaces
        .iter()
        .filter(|interface| !interface.is_loopback() && !interface.is_link_local());
    let addresses = of_others.map(if_addrs::Interface::ip);
    addresses.filter(|address| address.is_ipv4() == all.is_ipv4()).take(ADDRESSES_MAX).collect()
}

/// The largest number of this machine's addresses in a certificate (choice: only routers have
/// more).
const ADDRESSES_MAX: usize = 16;

/// Encodes DER as PEM (RFC 7468).
pub fn encode_pem(label: &str, der: &[u8]) -> String {
    let text = BASE64.encode(der);
    let mut out = format!("-----BEGIN {label}-----\n");
    for line in text.as_bytes().chunks(64) {
        out.extend(line.iter().map(|byte| char::from(*byte)));
        out.push('\n');
    }
    out + &format!("-----END {label}-----\n")
}

/// Replaces a file in one step. The store removes what an interrupted start has left.
fn write_atomically(path: &Path, text: &str, create: CreateFileFn) -> Result<(), CertificateFault> {
    PendingFile::stage(path, text.as_bytes(), create)
        .and_then(|pending| pending.finish_replacing())
        .map_err(|error| CertificateFault::Unwritable(path.to_owned(), error))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use djdns_os::permissions;

    use super::*;

    const NOW: u64 = 1_800_000_000;
    const DAY: u64 = 86_400;

    fn places(dot: &str) -> Places {
        Places { dot: vec![dot.parse().unwrap()], ..Places::default() }
    }

    fn begin(dir: &Path, dot: &str, now: u64) -> Result<Certificate, CertificateFault> {
        Certificate::begin(dir, places(dot), None, now)
    }

    fn stored(dir: &Path) -> Vec<u8> {
        fs::read(dir.join(SELF_SIGNED_FILE)).unwrap()
    }

    #[test]
    fn a_renewed_certificate_keeps_its_key() {
        let dir = tempfile::tempdir().unwrap();
        let first = begin(dir.path(), "127.0.0.1:853", NOW).unwrap();
        assert!(permissions::is_private(&dir.path().join(SELF_SIGNED_KEY_FILE)));
        let text = stored(dir.path());
        let pin = first.shown().pin;
        assert_eq!(BASE64.decode(pin.as_bytes()).unwrap().len(), 32);
        let life = DNS_CERTIFICATE_LIFE - DNS_CERTIFICATE_BEFORE - DNS_CERTIFICATE_AHEAD;
        let last = NOW + life.as_secs() - 1;
        let same = begin(dir.path(), "127.0.0.1:853", last).unwrap();
        assert_eq!((stored(dir.path()), same.shown().pin), (text.clone(), pin.clone()));
        assert!(!first.refresh(None, last).unwrap(), "nothing to be done");
        assert!(first.refresh(None, last + 1).unwrap(), "it is made again");
        assert_ne!(stored(dir.path()), text);
        assert_eq!(first.shown().pin, pin);
        let text = stored(dir.path());
        begin(dir.path(), "192.0.2.1:853", last + 1).unwrap();
        assert_ne!(stored(dir.path()), text, "another address is listened on");
        let [certificate] = &read_chain(&dir.path().join(SELF_SIGNED_FILE)).unwrap()[..] else {
            panic!()
        };
        assert!(
            validate_at(certificate, Timestamp(last + 2 - DAY)).is_ok(),
            "for a clock that is behind"
        );
        let begins = last + 1 - DNS_CERTIFICATE_BEFORE.as_secs();
        assert!(
            validate_at(certificate, Timestamp(begins)).is_ok()
                && validate_at(certificate, Timestamp(begins - 1)).is_err()
        );
        // Apple counts both the first and the last second.
        let ends = begins + DNS_CERTIFICATE_LIFE.as_secs() - 1;
        assert_eq!(read_validity_period(certificate), (begins, ends));
        assert!(
            validate_at(certificate, Timestamp(ends)).is_ok()
                && validate_at(certificate, Timestamp(ends + 1)).is_err()
        );
    }

    #[test]
    fn a_certificate_returns_after_a_wrong_date() {
        let dir = tempfile::tempdir().unwrap();
        begin(dir.path(), "127.0.0.1:853", NOW).unwrap();
        let trusted = stored(dir.path());
        for wrong in [60, NOW + 15_000 * DAY] {
            let certificate = begin(dir.path(), "127.0.0.1:853", wrong).unwrap();
            assert_ne!(stored(dir.path()), trusted);
            assert!(certificate.refresh(None, NOW + DAY).unwrap());
            assert_eq!(stored(dir.path()), trusted, "{wrong}");
        }
    }

    #[test]
    fn a_read_only_directory_has_a_certificate() {
        let dir = tempfile::tempdir().unwrap();
        let files = self_signed_files(dir.path());
        let load = |now| {
            load_self_signed_read_only(&files, &["localhost".to_owned()], Timestamp(now))
                .unwrap()
                .shown
        };
        assert!(load(NOW).ends > NOW && !files.key.exists());
        let saved = begin(dir.path(), "127.0.0.1:853", NOW).unwrap().shown();
        assert_eq!(load(saved.ends), saved, "it is due, but valid");
        let unsaved = load(saved.ends + 1);
        assert!(unsaved.ends > saved.ends && unsaved.pin == saved.pin);
    }

    #[test]
    fn names_are_localhost_and_listening_addresses() {
        let check = |dot: &str, expect: &[&str]| {
            let found = list_subject_names(&places(dot));
            assert_eq!(found, [&["localhost", "127.0.0.1", "::1"], expect].concat());
        };
        check("127.0.0.1:853", &[]);
        check("192.0.2.1:853", &["192.0.2.1"]);
        check("[2001:db8::1]:853", &["2001:db8::1"]);
        assert!(list_subject_names(&places("0.0.0.0:853")).iter().all(|name| name != "0.0.0.0"));
    }

    #[test]
    fn readable_and_invalid_keys_are_not_used() {
        let dir = tempfile::tempdir().unwrap();
        begin(dir.path(), "127.0.0.1:853", NOW).unwrap();
        let key = dir.path().join(SELF_SIGNED_KEY_FILE);
        let said = || begin(dir.path(), "127.0.0.1:853", NOW).err().unwrap().to_string();
        permissions::make_public(&key).unwrap();
        assert!(said().contains("other users can read the key"), "{}", said());
        fs::remove_file(&key).unwrap();
        create_private(&key).unwrap();
        fs::write(&key, "x").unwrap();
        assert!(begin(dir.path(), "127.0.0.1:853", NOW).is_ok(), "damage does not stop DNS");
        assert_eq!(fs::read(&key).unwrap(), b"x");
        fs::remove_file(&key).unwrap();
        let text = stored(dir.path());
        begin(dir.path(), "127.0.0.1:853", NOW).unwrap();
        assert_ne!(stored(dir.path()), text, "the certificate was of another key");
        fs::write(dir.path().join(SELF_SIGNED_FILE), "half").unwrap();
        assert!(begin(dir.path(), "127.0.0.1:853", NOW).is_ok(), "it is made again");
    }

    #[test]
    fn an_expiring_certificate_is_reported_in_time() {
        let dir = tempfile::tempdir().unwrap();
        let files = self_signed_files(dir.path());
        let pair = generate_key(&files.key).unwrap();
        let above = rcgen::KeyPair::generate().unwrap();
        let params = rcgen::CertificateParams::new(vec!["ca.example".to_owned()]).unwrap();
        let issuer = rcgen::Issuer::new(params, above);
        let mut params = rcgen::CertificateParams::new(vec!["dns.example".to_owned()]).unwrap();
        let date = |seconds| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds);
        (params.not_before, params.not_after) = (date(NOW - 90 * DAY), date(NOW));
        let certificate = params.signed_by(&pair, &issuer).unwrap();
        write_atomically(
            &files.certificate,
            &encode_pem("CERTIFICATE", certificate.der()),
            create_public,
        )
        .unwrap();
        let said = |now| look(&files, now).unwrap().unwrap_or_default();
        let early = NOW - DNS_CERTIFICATE_TOLD.as_secs();
        assert_eq!(said(early), "");
        assert!(said(early + 1).contains("cert.pem expires at 2027-01-15"), "{}", said(early + 1));
        assert!(said(NOW).contains("clients refuse it then\nRenew it"), "{}", said(NOW));
        assert!(said(NOW + 1).contains("expired at 2027-01-15"), "{}", said(NOW + 1));
        assert_eq!(said(NOW - 90 * DAY), "");
        let before = said(NOW - 90 * DAY - 1);
        assert!(
            before.contains("is not valid before 2026-10-17") && before.contains("clock"),
            "{before}"
        );
    }

    #[test]
    fn invalid_new_files_leave_the_certificate_in_use() {
        let dir = tempfile::tempdir().unwrap();
        let mine = tempfile::tempdir().unwrap();
        let files = self_signed_files(mine.path());
        load_self_signed(&files, &["dns.example".to_owned()], Timestamp(NOW)).unwrap();
        let place = places("127.0.0.1:853");
        let used = Certificate::begin(dir.path(), place.clone(), Some(&files), NOW).unwrap();
        let shown = used.shown();
        assert_eq!((&shown.file, shown.is_own), (&files.certificate, false));
        assert!(!dir.path().join(SELF_SIGNED_KEY_FILE).exists());
        assert!(!used.refresh(Some(&files), NOW).unwrap());
        let check = |file: &Path, text: &str, expect: &str| {
            let old = fs::read(file).unwrap();
            fs::write(file, text).unwrap();
            let fault = used.refresh(Some(&files), NOW).unwrap_err();
            assert!(fault.to_string().contains(expect), "{fault}");
            used.note(Some(&fault), NOW);
            fs::write(file, old).unwrap();
            assert_eq!(used.shown(), shown);
            assert!(
                used.problems(Timestamp(NOW))
                    .iter()
                    .any(|problem| problem.to_string().contains(expect))
            );
            used.refresh(Some(&files), NOW).unwrap();
            assert_eq!(used.problems(Timestamp(NOW)), []);
        };
        check(&files.certificate, "x", "has no certificate in PEM");
        check(&files.key, "x", "has no private key in PEM");
        let other = encode_pem("PRIVATE KEY", &rcgen::KeyPair::generate().unwrap().serialize_der());
        let said = format!("{} is not the key of", files.key.display());
        check(&files.key, &other, &said);
        let locked = other.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
        check(&files.key, &locked, "is encrypted with a passphrase");
        check(&files.certificate, &encode_pem("CERTIFICATE", b"none"), "not a usable certificate");
        check(&files.certificate, &"x".repeat(100_000), "longer than");
        fs::remove_file(&files.key).unwrap();
        load_self_signed(&files, &["dns.example".to_owned()], Timestamp(NOW)).unwrap();
        assert!(used.refresh(Some(&files), NOW).unwrap());
        assert_ne!(used.shown().pin, shown.pin);
        fs::remove_file(&files.key).unwrap();
        let said = used.refresh(Some(&files), NOW).unwrap_err().to_string();
        assert!(said.contains("dns-key.pem cannot be read"), "{said}");
    }
}
