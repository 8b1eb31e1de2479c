//! Reads the rules of a version, and searches it for other hosts. Both happen once, when they are first needed (W2).

use std::sync::Arc;

use tokio::{sync::OnceCell, task::coop::consume_budget, time::timeout};

use super::OpenSite;
use crate::{
    features::sites::{
        File, Index,
        api::SiteError,
        hosts::{HostSearch, Hosts},
        limits::{
            SITE_FINDINGS_LISTED, SITE_RULES_BYTES_MAX, SITE_SEARCH_TIME, SITE_SEARCHED_BYTES_MAX,
            SITE_SEARCHED_FILE_BYTES_MAX,
        },
        references,
        rules::{HEADERS, REDIRECTS, Rules},
    },
    runtime::{self, spawn_blocking},
};

#[derive(Default)]
pub(super) struct Contents {
    rules: OnceCell<Rules>,
    hosts: OnceCell<Hosts>,
}

/// About how many bytes of memory the contents of a version can take. Short rules take many times their text.
pub(super) fn memory(index: &Index) -> usize {
    let files = [REDIRECTS, HEADERS].into_iter().filter_map(|name| index.find(name));
    let text: u64 = files.map(|file| file.size.min(SITE_RULES_BYTES_MAX as u64)).sum();
    32 * text as usize + 3 * SITE_FINDINGS_LISTED * 256
}

impl OpenSite {
    /// The rules, if they have been read.
    pub(crate) fn known_rules(&self) -> Option<&Rules> {
        self.contents.rules.get()
    }

    /// Reads the rules, and fetches them if necessary.
    pub(crate) async fn rules(&self) -> Result<&Rules, SiteError> {
        let read = || async {
            let redirects = self.rule_file(REDIRECTS).await?;
            let headers = self.rule_file(HEADERS).await?;
            Ok(Rules::parse(&redirects, &headers, &mut |_| {}))
        };
        self.contents.rules.get_or_try_init(read).await
    }

    async fn rule_file(&self, name: &str) -> Result<Vec<u8>, SiteError> {
        let Some(file) = self.index.find(name) else { return Ok(Vec::new()) };
        self.beginning(&file, SITE_RULES_BYTES_MAX + 1).await
    }

    /// The hosts that the files mention. `None` if files are missing.
    ///
    /// The search outlasts an impatient caller for a while, so that the next look at the proposal finds its result.
    pub(crate) async fn hosts(self: Arc<Self>) -> Option<Hosts> {
        if let Some(hosts) = self.contents.hosts.get() {
            return Some(hosts.clone());
        }
        let search = runtime::spawn(async move {
            let hosts = self.contents.hosts.get_or_try_init(|| self.search());
            timeout(SITE_SEARCH_TIME, hosts).await.ok()?.ok().cloned()
        });
        search.await.ok().flatten()
    }

    async fn search(&self) -> Result<Hosts, SiteError> {
        let mut search = HostSearch::default();
        // A small file costs its whole part, and a compressed file its unpacked text.
        let mut fetched = 0;
        let mut searched = 0;
        let mut last = None;
        let rules = self.rules().await?;
        let files: Vec<(&str, &File)> = self.index.files().collect();
        for (path, file) in files {
            // A site can have many files and many rules.
            consume_budget().await;
            let path = rules.served_as(path);
            if !references::is_text(&path) {
                continue;
            }
            let Some((part, _)) = self.index.locate(file, 0) else { continue };
            if fetched.max(searched) >= SITE_SEARCHED_BYTES_MAX
                || !references::is_searchable(&path, file.size)
            {
                search.unsearched_files += 1;
                continue;
            }
            if last.replace(part) != Some(part) {
                fetched += file.size.max(part.size.into());
            }
            let bytes = match self.beginning(file, usize::MAX).await {
                Err(SiteError::Invalid(_)) => {
                    search.unsearched_files += 1;
                    continue;
                }
                bytes => bytes?,
            };
            let added = spawn_blocking(move || {
                let text = references::text_of(&path, &bytes);
                match &text {
                    Some(text) => search.add(&path, text),
                    None => search.unsearched_files += 1,
                }
                (search, text.map_or(SITE_SEARCHED_FILE_BYTES_MAX, |text| text.len() as u64))
            });
            let (continued, length) = added.await.map_err(|_| SiteError::stopping())?;
            (search, searched) = (continued, searched + length);
        }
        Ok(search.finish())
    }

    /// At most `max` bytes of a file.
    async fn beginning(&self, file: &File, max: usize) -> Result<Vec<u8>, SiteError> {
        let mut bytes = Vec::new();
        loop {
            let more = self.read(file, bytes.len() as u64, max - bytes.len()).await?;
            if more.is_empty() {
                return Ok(bytes);
            }
            bytes.extend_from_slice(&more);
        }
    }
}
