//! Keeps a folder from exposing more than its owner means to publish (W1).
//!
//! A file is published only if she names it when it has a secret, cannot be searched for secrets, or is more private than the start
//! page. Dropping the access rules of another web server needs her consent.

use std::{
    io::{self, Read},
    path::{Path, PathBuf},
};

use djdns_api::text::plain_text::sanitize;
use djdns_base::util::{
    message::{Message, message},
    text_file,
};
use djdns_client::{Client, ClientError, Result, Risk, secrets::SecretSearch};
use djdns_os::{file_system, permissions};

use super::{
    access_rules,
    folder::SiteFolder,
    secret_search::{Exposure, SiteSearch},
};
use crate::{
    limits::{SITE_NOTE_ITEMS_MAX, SITE_SEARCHED_FILE_BYTES_MAX},
    paths::{self, PathLookup},
    text::add_exposure_steps,
};

/// Who may read a file on this machine.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Readers {
    Owner,
    Group,
    Everyone,
}

/// Refuses the files that may be secret, except the `allowed` files. In an allowed folder, only a secret that is found counts.
pub(super) fn refuse_exposed_files(
    client: &Client,
    folder: &SiteFolder,
    allowed: &[PathBuf],
) -> Result<()> {
    let spellings = allowed.iter().flat_map(|path| [folder.dir.join(path), path.clone()]);
    let allowed: Vec<PathBuf> = spellings.filter_map(|path| path.canonicalize().ok()).collect();
    let search = SiteSearch::new(SecretSearch::for_client(client), folder.bytes);
    let intended = find_intended_readers(folder);

    let mut found = Vec::new();
    for file in &folder.files {
        let path = folder.dir.join(&file.path);
        let failed = |error: io::Error| ClientError::from_file_error("read", &path, &error);
        let real = path.canonicalize().map_err(failed)?;
        if allowed.contains(&real) {
            continue;
        }

        let mut opened = file_system::open_without_blocking(&path).map_err(failed)?;
        let exposure = search.search_file(&file.path, &mut opened).map_err(failed)?.or_else(|| {
            (find_readers(&folder.dir, &file.path) < intended).then_some(Exposure::Private)
        });
        let is_in_allowed_folder = allowed.iter().any(|allowed| real.starts_with(allowed));
        if let Some(exposure) = exposure
            && (matches!(exposure, Exposure::Secret(_)) || !is_in_allowed_folder)
        {
            found.push(format!("{} {exposure}", file.path));
        }
    }
    if found.is_empty() {
        return Ok(());
    }

    Err(ClientError::refused(add_exposure_steps(
        message!("the folder has files that may be secret, so nothing was published")
            .cause("Everybody who has the page could read them, even before the vote:")
            .cause(format_lines(&found).trim_end()),
    )))
}

/// The readers of the start page, or else of the least private file. A strict umask makes all files private, and marks none as secret.
fn find_intended_readers(folder: &SiteFolder) -> Readers {
    let find = |path: &str| folder.files.iter().find(|file| file.path == path);
    if let Some(PathLookup::File(_, page)) = paths::look_up_file("", &find) {
        return find_readers(&folder.dir, &page.path);
    }
    let all = folder.files.iter().map(|file| find_readers(&folder.dir, &file.path));
    all.max().unwrap_or(Readers::Owner)
}

/// Who may read a file of the site, as far as the file and its folders below `dir` decide that.
fn find_readers(dir: &Path, path: &str) -> Readers {
    let steps = Path::new(path).ancestors().filter(|step| !step.as_os_str().is_empty());
    let readers = steps.map(|step| {
        let step = dir.join(step);
        if permissions::is_private(&step) {
            Readers::Owner
        } else if step.metadata().is_ok_and(|step| permissions::mode(&step) & 0o005 == 0) {
            Readers::Group
        } else {
            Readers::Everyone
        }
    });
    readers.min().unwrap_or(Readers::Everyone)
}

/// Describes the access rules that the folder has for another web server. `None` if it has none.
fn describe_access_rules(folder: &SiteFolder) -> Result<Option<Message>> {
    let published = folder.files.iter().map(|file| &file.path);
    let all = folder.left_out.iter().map(|file| &file.path).chain(published);

    let mut rules = Vec::new();
    for name in all.filter(|name| access_rules::is_rule_file(name)) {
        let path = folder.dir.join(name);
        if !path.is_file() {
            continue;
        }
        let mut bytes = Vec::new();
        file_system::open_without_blocking(&path)
            .and_then(|file| file.take(SITE_SEARCHED_FILE_BYTES_MAX).read_to_end(&mut bytes))
            .map_err(|error| ClientError::from_file_error("read", &path, &error))?;

        // The line itself may have a password.
        let line = access_rules::find_access_rule(name, &text_file::read_lossy(&bytes));
        rules.extend(line.map(|line| format!("{name}, line {line}")));
    }

    Ok((!rules.is_empty()).then(|| {
        message!("the folder has access rules, which djdns cannot enforce")
            .cause("Everybody who has the page could read the files that these rules protect:")
            .cause(format_lines(&rules).trim_end())
            .step("To keep such files private, move them out of the folder")
    }))
}

/// Gets consent to dropping the folder's access rules. A dry run only warns of them.
pub(super) fn confirm_dropped_rules(
    client: &Client,
    folder: &SiteFolder,
    options: &super::PublishOptions,
) -> Result<()> {
    let Some(facts) = describe_access_rules(folder)? else { return Ok(()) };
    if options.dry_run {
        client.warn(facts);
        return Ok(());
    }
    client.require_consent(&Risk::new(facts, "Publish all files without these rules?"), options.yes)
}

/// An indented line for each of the first items.
fn format_lines(items: &[String]) -> String {
    let first = items.iter().take(SITE_NOTE_ITEMS_MAX);
    let mut text: String = first.map(|item| format!("  {}\n", sanitize(item))).collect();
    if items.len() > SITE_NOTE_ITEMS_MAX {
        text += &format!("  and {} more\n", items.len() - SITE_NOTE_ITEMS_MAX);
    }
    text
}
