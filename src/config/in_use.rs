//! A marker beside the configuration file, which says that the setting `data-dir` has led to a node.
//!
//! A directory on a disk that is not mounted looks like a directory that was never set up. Only a file elsewhere can tell them
//! apart. Its lines are the configured path, the real path, by which a service may name the directory, the directory's place
//! on its disk, and the node's key.

use std::{
    fs,
    path::{self, Path, PathBuf},
};

use djdns_os::{file_system, volume};

use super::{Environment, data_dir_despite_errors, file, find_file};

/// The place of a directory whose file system has no identity. No directory is ever found to be there.
const UNKNOWN_LOCATION: &str = "unknown";

/// The marker of a configuration file.
pub fn marker_path(config_file: &Path) -> PathBuf {
    config_file.with_added_extension("in-use")
}

/// The marker for the setting `data-dir`. It need not exist.
pub struct DataDirMarker {
    pub path: PathBuf,
    configured: PathBuf,
}

/// What a marker says about the configured directory.
#[derive(Debug, PartialEq, Eq)]
pub struct DataDirUsage {
    /// The node's key, once it has had a page of its own.
    pub node: Option<String>,
}

impl DataDirMarker {
    /// `None` without the setting. Errors in other settings do not matter.
    pub fn find(named_file: Option<&Path>, env: Environment<'_>) -> Option<DataDirMarker> {
        let config_file = path::absolute(find_file(named_file, env)?).ok()?;
        let configured = data_dir_despite_errors(named_file, env)?;
        Some(DataDirMarker { path: marker_path(&config_file), configured })
    }

    /// Whether `dir` exists, and is the configured directory.
    pub fn is_for_dir(&self, dir: &Path) -> bool {
        let configured = self.configured.canonicalize().ok();
        configured.is_some() && configured == dir.canonicalize().ok()
    }

    /// Whether the directory's disk is known to be mounted. If its node is gone then, the user has deleted the node.
    pub fn is_disk_mounted(&self) -> bool {
        let Ok(text) = file::read_text(&self.path) else { return false };
        let mut lines = text.lines().skip(1);
        let Some((real, stored)) = lines.next().zip(lines.next()) else { return false };
        let real = Path::new(real);

        self.file_system_location(real).is_some_and(|place| place == stored)
            || self.matches_file_numbers(real, stored)
    }

    /// The file system that has a directory, or would get it, and the path there. `None` if the file system has no identity.
    ///
    /// The path shows a missing bind mount, which leaves the file system the same.
    fn file_system_location(&self, real: &Path) -> Option<String> {
        let nearest = real.ancestors().find(|dir| dir.exists())?;
        let missing_part = real.strip_prefix(nearest).ok()?;
        let nearest = nearest.canonicalize().ok()?;

        // The marker's own file system needs no identity: it is mounted whenever the marker can be read.
        let file_system = match self.shares_file_system(&nearest) {
            true => "own".to_owned(),
            false => format!("id:{}", volume::identity(&nearest)?),
        };
        let path = format_path_line(&volume::inner_path(&nearest).join(missing_part))?;
        Some(format!("{file_system} {path}"))
    }

    /// Reads a marker of version 0.8, which has the file numbers of the directories above `real` for a place.
    ///
    /// Other disks and pools have the same numbers, so these count only on the marker's own file system.
    fn matches_file_numbers(&self, real: &Path, numbers: &str) -> bool {
        for (dir, number) in real.ancestors().skip(1).zip(numbers.split_whitespace()) {
            if let Ok(found) = dir.metadata() {
                return number.parse() == Ok(file_system::file_number(&found))
                    && self.shares_file_system(dir);
            }
        }
        false
    }

    fn shares_file_system(&self, dir: &Path) -> bool {
        self.path.parent().is_some_and(|own| volume::is_same(own, dir))
    }

    /// `None` unless `dir` is the configured directory, and has had a node.
    pub fn read(&self, dir: &Path) -> Option<DataDirUsage> {
        let text = file::read_text(&self.path).ok()?;
        let mut lines = text.lines();
        let paths = [lines.next()?, lines.next()?];
        let node = lines.nth(1).map(str::to_owned);

        let is_current = paths[0] == format_path_line(&self.configured)?;
        let is_meant = paths.contains(&format_path_line(dir)?.as_str());
        (is_current && is_meant).then_some(DataDirUsage { node })
    }

    /// Records that the configured directory has a node.
    pub fn write(&self, usage: &DataDirUsage) {
        let Some(text) = self.format_contents(usage) else { return };
        if file::read_text(&self.path).is_ok_and(|stored| stored == text) {
            return;
        }

        // A service may be unable to write there. The next command of the file's owner can.
        if let Err(error) = fs::write(&self.path, text) {
            tracing::debug!(%error, "cannot write {}", self.path.display());
        }
    }

    fn format_contents(&self, usage: &DataDirUsage) -> Option<String> {
        // A marker in the directory would vanish with it.
        let real = self.configured.canonicalize().ok()?;
        if self.path.parent()?.canonicalize().ok()?.starts_with(&real) {
            return None;
        }

        let place = self.file_system_location(&real).unwrap_or_else(|| UNKNOWN_LOCATION.to_owned());
        let lines = [format_path_line(&self.configured)?, format_path_line(&real)?, place];
        Some(lines.iter().chain(&usage.node).flat_map(|line| [line.as_str(), "\n"]).collect())
    }
}

/// A path as a line of the marker has it.
fn format_path_line(dir: &Path) -> Option<String> {
    let plain: PathBuf = path::absolute(dir).ok()?.components().collect();
    Some(plain.display().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_configured_directory_is_remembered() {
        let top = tempfile::tempdir().unwrap();
        let [data, other, file] = ["data", "other", "djdns.toml"].map(|name| top.path().join(name));
        let marker_with = |text: &str| {
            fs::write(&file, text).unwrap();
            DataDirMarker::find(Some(&file), &|_| None).unwrap()
        };
        let usage = DataDirUsage { node: Some("key".to_owned()) };

        let marker = marker_with("data-dir = 'data'\nmistake =");
        fs::create_dir(&data).unwrap();
        assert_eq!(marker.read(&data), None);

        marker.write(&usage);
        fs::remove_dir(&data).unwrap();
        assert_eq!(marker.read(&data), Some(usage));
        assert_eq!(marker.read(&other), None);
        assert_eq!(marker_with("data-dir = 'other'").read(&data), None);
    }

    /// A marker in `top` that has recorded the directory `work/node`, and the real path of that directory.
    fn recorded(top: &Path) -> (DataDirMarker, PathBuf) {
        let configured = top.canonicalize().unwrap().join("work").join("node");
        fs::create_dir_all(&configured).unwrap();

        let marker =
            DataDirMarker { path: top.join("djdns.toml.in-use"), configured: configured.clone() };
        marker.write(&DataDirUsage { node: None });
        (marker, configured)
    }

    #[test]
    fn a_replaced_parent_is_no_missing_disk() {
        let top = tempfile::tempdir().unwrap();
        let (marker, _) = recorded(top.path());

        fs::rename(top.path().join("work"), top.path().join("old")).unwrap();
        assert!(marker.is_disk_mounted());
        fs::create_dir(top.path().join("work")).unwrap();
        assert!(marker.is_disk_mounted());
    }

    #[test]
    fn only_the_recorded_place_counts_as_mounted() {
        let top = tempfile::tempdir().unwrap();
        let (marker, dir) = recorded(top.path());
        let is_mounted_with = |place: &str| {
            fs::write(&marker.path, format!("{0}\n{0}\n{place}\n", dir.display())).unwrap();
            marker.is_disk_mounted()
        };

        let place = marker.file_system_location(&dir).unwrap();
        assert!(is_mounted_with(&place));
        assert!(!is_mounted_with(&place.replacen("own", "id:1", 1)));
        assert!(!is_mounted_with("own /elsewhere"));
        assert!(!is_mounted_with(UNKNOWN_LOCATION));

        // Markers of version 0.8.
        let number = file_system::file_number(&dir.parent().unwrap().metadata().unwrap());
        assert!(is_mounted_with(&number.to_string()));
        assert!(!is_mounted_with(&(number + 1).to_string()));
        assert!(!is_mounted_with(""));
    }
}
