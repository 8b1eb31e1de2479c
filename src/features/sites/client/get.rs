//! Copies a version of a site into a folder or a ZIP archive (W1).

use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
};

use djdns_api::{features::sites::SiteRefusal, text::plain_text::sanitize};
use djdns_base::{id::Id, util::message::message};
use djdns_client::{Client, ClientError, Result, parse};
use djdns_os::{clock, file_names, file_system, platform::Platform};
use djdns_page::{name::Name, rdata::SiteRecord};

use crate::{
    Manifest, SiteFile, SiteIndex, SitePart,
    api::{SiteVersion, VersionState, error::SiteActionError},
    calls,
    file_names::SafePathMapper,
    limits::SITE_COPY_FAILURES_MAX,
    zip::{file_options, reserve_archive},
};

/// The file beside the site's folder in an archive, which names missing and renamed files.
const NOTE_FILE: &str = "READ ME FIRST.txt";

/// The files that a copy of a site has, and lacks.
#[derive(Debug, Default, serde::Serialize, schemars::JsonSchema)]
pub(crate) struct SiteCopyReport {
    /// The number of copied files.
    pub files: usize,
    /// The files that no reachable machine has.
    pub missing: Vec<String>,
    /// The files whose names the system does not allow, each with its new path.
    pub renamed: Vec<(String, String)>,
}

impl SiteCopyReport {
    fn record_file(&mut self, path: &str, local: &str, is_whole: bool) {
        if !is_whole {
            return self.missing.push(path.to_owned());
        }
        self.files += 1;
        self.renamed.extend((path != local).then(|| (path.to_owned(), local.to_owned())));
    }

    /// A line for each missing or renamed file.
    pub(crate) fn warning_lines(&self) -> impl Iterator<Item = String> {
        let missing = self.missing.iter().map(|path| format!("missing: {path}"));
        let renamed = self.renamed.iter().map(|(old, new)| format!("renamed: {old} is now {new}"));
        missing.chain(renamed).map(|line| sanitize(&line))
    }
}

/// The versions of a site that this machine or other machines keep. The served version comes first.
pub(crate) fn available_site_versions(
    client: &mut Client,
    name: &Name,
) -> Result<Vec<SiteVersion>> {
    client.call(calls::ListSiteVersions { name: name.clone() })
}

/// [`available_site_versions`], but it is an error if there is none.
pub(crate) fn require_site_versions(client: &mut Client, name: &Name) -> Result<Vec<SiteVersion>> {
    let versions = available_site_versions(client, name)?;
    if versions.is_empty() {
        return Err(SiteActionError::NoVersions { name: name.clone() }.into());
    }
    Ok(versions)
}

/// The version whose id begins with these digits. By default the served version, or else the newest previous version.
pub(crate) fn find_site_version(
    client: &mut Client,
    name: &Name,
    id: Option<&str>,
) -> Result<SiteVersion> {
    let prefix = id.map(parse::parse_id_prefix).transpose().map_err(ClientError::invalid)?;
    let is_meant = |version: &SiteVersion| match &prefix {
        Some(prefix) => version.record.root.has_hex_prefix(prefix),
        None => matches!(version.state, VersionState::Served | VersionState::Previous),
    };
    require_site_versions(client, name)?.into_iter().find(is_meant).ok_or_else(|| {
        SiteActionError::NoSuchVersion { name: name.clone(), has_id: id.is_some() }.into()
    })
}

/// Writes the files of a version into a folder that is new or empty.
pub(crate) fn copy_site(
    client: &mut Client,
    record: SiteRecord,
    folder: &Path,
) -> Result<SiteCopyReport> {
    check_folder_empty(folder)?;
    let (mut parts, index) = SitePartReader::open(client, record)?;
    let allowed = |name: &str| sanitize_file_name(Platform::CURRENT, name);
    let mut names = SafePathMapper::new(&allowed, Platform::CURRENT != Platform::Linux);
    let mut copy = SiteCopyReport::default();
    let mut progress = parts.client.start_progress();
    let mut done = 0;
    for (path, file) in index.files() {
        let local = names.map_path(path);
        let target: PathBuf = folder.iter().chain(local.split('/').map(AsRef::as_ref)).collect();
        let failed = |error: io::Error| ClientError::from_file_error("written", &target, &error);
        fs::create_dir_all(target.parent().unwrap_or(folder)).map_err(failed)?;
        let mut out = fs::File::create_new(&target).map_err(failed)?;
        let copied =
            parts.copy_file(&index, file, &mut |bytes| out.write_all(bytes).map_err(failed));
        drop(out);
        if !matches!(copied, Ok(true)) {
            file_system::remove_file(&target).map_err(failed)?;
        }
        copy.record_file(path, &local, copied?);
        done += file.size;
        progress.update("copying", done, record.bytes);
    }
    if folder.is_dir() {
        file_system::sync_tree(folder)
            .map_err(|error| ClientError::from_file_error("written", folder, &error))?;
    }
    Ok(copy)
}

/// A ZIP archive with the files of a version in the folder `top`. Every system allows its names.
pub(crate) fn zip_site(
    client: &mut Client,
    record: SiteRecord,
    top: &str,
) -> Result<(Vec<u8>, SiteCopyReport)> {
    let (mut parts, index) = SitePartReader::open(client, record)?;
    let allowed = |name: &str| sanitize_file_name(Platform::Windows, name);
    let top = allowed(top);
    let mut names = SafePathMapper::new(&allowed, true);
    let sizes =
        index.files().map(|(path, file)| (top.len() + 1 + names.map_path(path).len(), file.size));
    let mut zip = reserve_archive(sizes).map_err(|_| SiteActionError::ArchiveTooLarge)?;
    let options = file_options(clock::now());
    let mut copy = SiteCopyReport::default();
    for (path, file) in index.files() {
        let local = names.map_path(path);
        // Taking a file back looks at all others in the archive, which is too slow for thousands of missing files.
        if let Some((part, _)) = index.locate_offset(file, 0)
            && parts.fetch_part(part)?.is_none()
        {
            copy.record_file(path, &local, false);
            continue;
        }

        zip.start_file(format!("{top}/{local}"), options).map_err(archive_error)?;
        let is_whole = parts
            .copy_file(&index, file, &mut |bytes| zip.write_all(bytes).map_err(archive_error))?;
        if !is_whole {
            zip.abort_file().map_err(archive_error)?;
        }
        copy.record_file(path, &local, is_whole);
    }
    let remarks: String = copy.warning_lines().map(|line| line + "\r\n").collect();
    if !remarks.is_empty() {
        let legend = "A file is missing if no machine that is on has it.\r\n\
                          A file is renamed if Windows or macOS does not allow its name.\r\n\r\n";
        zip.start_file(NOTE_FILE, options).map_err(archive_error)?;
        write!(zip, "{legend}{remarks}").map_err(archive_error)?;
    }
    Ok((zip.finish().map_err(archive_error)?.into_inner(), copy))
}

fn archive_error(error: impl std::fmt::Display) -> ClientError {
    ClientError::refused(sanitize(&format!("the archive cannot be written: {error}")))
}

fn check_folder_empty(folder: &Path) -> Result<()> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        entries => entries.map_err(|error| ClientError::from_file_error("used", folder, &error))?,
    };
    let mut names = entries.flatten().map(|entry| entry.file_name());
    if names.all(|name| file_system::is_file_manager_file(&name.to_string_lossy())) {
        return Ok(());
    }
    Err(ClientError::refused(
        message!("the folder {} is not empty, so nothing was copied", folder.display())
            .step("Name a new folder"),
    ))
}

/// A name that this system takes for a file in the current folder: not for a drive, a stream or a device.
fn sanitize_file_name(platform: Platform, name: &str) -> String {
    if file_names::refusal(platform, name).is_none() {
        return name.to_owned();
    }
    let name = name.replace(file_names::RESERVED_CHARACTERS, "_");
    let start = if file_names::device(&name).is_some() { "_" } else { "" };
    let end = if name.ends_with(['.', ' ']) { "_" } else { "" };
    format!("{start}{name}{end}")
}

fn invalid_site_error(refusal: SiteRefusal) -> ClientError {
    ClientError::refused(sanitize(&format!(
        "this version of the site is invalid\nCause: {refusal}"
    )))
}

/// Reads the parts of one version from the node.
struct SitePartReader<'c> {
    client: &'c mut Client,
    site: Id,
    /// The last part, which often has the next file too. Its bytes are `None` if it is missing.
    last: Option<(SitePart, Option<Vec<u8>>)>,
    /// The number of missing parts. Each makes the daemon wait for peers.
    failures: usize,
}

impl<'c> SitePartReader<'c> {
    fn open(client: &'c mut Client, record: SiteRecord) -> Result<(SitePartReader<'c>, SiteIndex)> {
        let mut parts = SitePartReader { client, site: record.root, last: None, failures: 0 };
        let manifest =
            parts.require_part(SitePart::for_manifest(&record).map_err(invalid_site_error)?)?;
        let manifest =
            Manifest::decode_and_check(&record, &manifest).map_err(invalid_site_error)?;
        let listed = manifest.index.iter().map(|part| parts.require_part(*part));
        let listed: Vec<Vec<u8>> = listed.collect::<Result<_>>()?;
        let listed: Vec<&[u8]> = listed.iter().map(Vec::as_slice).collect();
        Ok((
            parts,
            SiteIndex::decode_and_check(&record, &manifest, &listed).map_err(invalid_site_error)?,
        ))
    }

    fn fetch_part(&mut self, part: SitePart) -> Result<Option<&[u8]>> {
        if self.last.as_ref().is_none_or(|(last, _)| *last != part) {
            let fetch = self.failures < SITE_COPY_FAILURES_MAX;
            let bytes = self.client.call(calls::ReadSitePart {
                site: self.site,
                root: part.root,
                size: part.size,
                fetch,
            })?;
            let bytes =
                bytes.map(|bytes| bytes.0.to_vec()).filter(|bytes| part.matches_bytes(bytes));
            self.failures += usize::from(bytes.is_none());
            self.last = Some((part, bytes));
        }
        Ok(self.last.as_ref().and_then(|(_, bytes)| bytes.as_deref()))
    }

    /// A part without which no file can be found.
    fn require_part(&mut self, part: SitePart) -> Result<Vec<u8>> {
        if let Some(bytes) = self.fetch_part(part)? {
            return Ok(bytes.to_vec());
        }
        Err(SiteActionError::VersionMissing { daemon_runs: self.client.daemon_runs()? }.into())
    }

    /// Passes the bytes of a file to `write`. Returns false if a part is missing.
    fn copy_file(
        &mut self,
        index: &SiteIndex,
        file: &SiteFile,
        write: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<bool> {
        let mut offset = 0;
        while let Some((part, range)) = index.locate_offset(file, offset) {
            let Some(bytes) = self.fetch_part(part)?.map(|bytes| &bytes[range]) else {
                return Ok(false);
            };
            if !file.is_large() && Id::hash(&[bytes]) != file.hash {
                return Err(invalid_site_error(SiteRefusal::File));
            }
            write(bytes)?;
            offset += bytes.len() as u64;
        }
        Ok(true)
    }
}

/// The address of the preview of each version.
pub(crate) fn list_site_previews(client: &mut Client, name: &Name) -> Result<Vec<(Id, String)>> {
    client.call(calls::ListSitePreviews { name: name.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn windows_gets_no_drive_stream_or_device() {
        let names = ["C:", "a:b.txt", "nul", "CON.html", "con .", "a. ", "ok.txt"];
        let allowed = names.map(|name| sanitize_file_name(Platform::Windows, name));
        assert_eq!(allowed, ["C_", "a_b.txt", "_nul", "_CON.html", "_con ._", "a. _", "ok.txt"]);
        assert!(allowed.iter().all(|name| file_names::refusal(Platform::Windows, name).is_none()));
        assert_eq!(names.map(|name| sanitize_file_name(Platform::Linux, name)), names);
    }
}
