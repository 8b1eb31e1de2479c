//! Reads the rules of a version, and searches it for other hosts. Both happen once, when they are first needed (W2).

use std::sync::Arc;

use djdns_api::features::sites::{ExternalHosts, SITE_FINDINGS_LISTED_MAX, SiteError};
use djdns_os::{runtime, runtime::spawn_blocking};
use tokio::{sync::OnceCell, task::coop::consume_budget, time::timeout};

use super::OpenSite;
use crate::{
    SiteFile, SiteIndex,
    hosts::HostSearch,
    limits::{
        SITE_HOST_SCAN_TIMEOUT, SITE_RULES_BYTES_MAX, SITE_SEARCHED_BYTES_MAX,
        SITE_SEARCHED_FILE_BYTES_MAX,
    },
    references,
    rules::{HEADERS_FILE, REDIRECTS_FILE, SiteRules},
};

#[derive(Default)]
pub(super) struct LazyRulesAndHosts {
    rules: OnceCell<SiteRules>,
    hosts: OnceCell<ExternalHosts>,
}

/// About how many bytes of memory the contents of a version can take. Short rules take many times their text.
pub(super) fn estimate_memory_bytes(index: &SiteIndex) -> usize {
    let files = [REDIRECTS_FILE, HEADERS_FILE].into_iter().filter_map(|name| index.find(name));
    let text: u64 = files.map(|file| file.size.min(SITE_RULES_BYTES_MAX as u64)).sum();
    32 * text as usize + 3 * SITE_FINDINGS_LISTED_MAX * 256
}

impl OpenSite {
    /// The rules, if they have been read.
    pub fn cached_rules(&self) -> Option<&SiteRules> {
        self.contents.rules.get()
    }

    /// Reads the rules, and fetches them if necessary.
    pub async fn load_rules(&self) -> Result<&SiteRules, SiteError> {
        let read = || async {
            let redirects = self.read_rule_file(REDIRECTS_FILE).await?;
            let headers = self.read_rule_file(HEADERS_FILE).await?;
            Ok(SiteRules::parse(&redirects, &headers, &mut |_| {}))
        };
        self.contents.rules.get_or_try_init(read).await
    }

    async fn read_rule_file(&self, name: &str) -> Result<Vec<u8>, SiteError> {
        let Some(file) = self.index.find(name) else { return Ok(Vec::new()) };
        self.read_file_prefix(&file, SITE_RULES_BYTES_MAX + 1).await
    }

    /// The hosts that the files mention. `None` if files are missing.
    ///
    /// The search outlasts an impatient caller for a while, so that the next look at the proposal finds its result.
    pub(crate) async fn mentioned_hosts(self: Arc<Self>) -> Option<ExternalHosts> {
        if let Some(hosts) = self.contents.hosts.get() {
            return Some(hosts.clone());
        }
        let search = runtime::spawn(async move {
            let hosts = self.contents.hosts.get_or_try_init(|| self.scan_for_hosts());
            timeout(SITE_HOST_SCAN_TIMEOUT, hosts).await.ok()?.ok().cloned()
        });
        search.await.ok().flatten()
    }

    async fn scan_for_hosts(&self) -> Result<ExternalHosts, SiteError> {
        let mut search = HostSearch::default();
        // A small file costs its whole part, and a compressed file its unpacked text.
        let mut fetched = 0;
        let mut searched = 0;
        let mut last = None;
        let rules = self.load_rules().await?;
        let files: Vec<(&str, &SiteFile)> = self.index.files().collect();
        for (path, file) in files {
            // A site can have many files and many rules.
            consume_budget().await;
            let path = rules.path_with_served_extension(path);
            if !references::is_text(&path) {
                continue;
            }
            let Some((part, _)) = self.index.locate_offset(file, 0) else { continue };
            if fetched.max(searched) >= SITE_SEARCHED_BYTES_MAX
                || file.size > SITE_SEARCHED_FILE_BYTES_MAX
            {
                search.unsearched_files += 1;
                continue;
            }
            if last.replace(part) != Some(part) {
                fetched += file.size.max(part.size.into());
            }
            let bytes = match self.read_file_prefix(file, usize::MAX).await {
                Err(SiteError::Invalid(_)) => {
                    search.unsearched_files += 1;
                    continue;
                }
                bytes => bytes?,
            };
            let added = spawn_blocking(move || {
                let text = references::extract_text(&path, &bytes);
                match &text {
                    Some(text) => search.scan_file(&path, text),
                    None => search.unsearched_files += 1,
                }
                (search, text.map_or(SITE_SEARCHED_FILE_BYTES_MAX, |text| text.len() as u64))
            });
            let (continued, length) = added.await.map_err(|_| SiteError::shutting_down())?;
            (search, searched) = (continued, searched + length);
        }
        Ok(search.finish())
    }

    /// At most `max` bytes of a file.
    pub(super) async fn read_file_prefix(
        &self,
        file: &SiteFile,
        max: usize,
    ) -> Result<Vec<u8>, SiteError> {
        let mut bytes = Vec::new();
        loop {
            let (offset, rest) = (bytes.len() as u64, max - bytes.len());
            let more = match self.read_stored_range(file, offset, rest).await? {
                Some(more) => more,
                None if rest == 0 => return Ok(bytes),
                None => Box::pin(self.fetch_range(file, offset, rest, offset > 0)).await?,
            };
            if more.is_empty() {
                return Ok(bytes);
            }
            bytes.extend_from_slice(&more);
        }
    }
}
