//! Remembers why a service runs with its last good settings, and which file they stand for.
//!
//! While the copy is in use, [`Config::file`] is the copy's path, so settings that are parsed separately come from it too. The
//! released [`Config`] has no field for the original's path.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Mutex,
};

use super::Config;
use crate::{api::problem::ConfigFault, util::mutex::lock};

/// Why a daemon has started with its copy.
#[derive(Clone)]
pub(super) struct LastGoodFallback {
    /// The file of `--config`.
    pub named: Option<PathBuf>,
    pub original: PathBuf,
    pub fault: ConfigFault,
}

/// The paths of the copies that this process keeps, each with its fallback if it was needed.
static REGISTERED_COPIES: Mutex<BTreeMap<PathBuf, Option<LastGoodFallback>>> =
    Mutex::new(BTreeMap::new());

/// Records that this process keeps a copy.
pub(super) fn register_copy(copy: &Path, fallback: Option<LastGoodFallback>) {
    lock(&REGISTERED_COPIES).insert(copy.to_owned(), fallback);
}

pub(super) fn is_registered(copy: &Path) -> bool {
    lock(&REGISTERED_COPIES).contains_key(copy)
}

/// The fault of the original, if this configuration comes from the copy.
pub(crate) fn original_file_fault(config: &Config) -> Option<ConfigFault> {
    Some(find(config.file.as_deref()?)?.fault)
}

/// The file to give to [`Config::load`] for a reload. It is never the copy.
pub(crate) fn file_to_reload(config: &Config) -> Option<PathBuf> {
    let file = config.file.as_deref()?;

    find(file).map_or_else(|| Some(file.to_owned()), |fallback| fallback.named)
}

/// The file that a copy stands for. Any other file stands for itself.
pub(crate) fn original_path(file: &Path) -> PathBuf {
    find(file).map_or_else(|| file.to_owned(), |fallback| fallback.original)
}

fn find(file: &Path) -> Option<LastGoodFallback> {
    lock(&REGISTERED_COPIES).get(file)?.clone()
}
