//! Watches configuration files for changes, and notices when the machine slept.
//!
//! A new network, a VPN and a resume all show in these files. Their metadata is compared with that of the last check.
//! Where the system reports changes, a check follows each notice. Elsewhere the files are polled.

#![expect(clippy::disallowed_methods, reason = "notices a sleep by the real clock")]

use std::{
    fs, mem,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use djdns_base::util::sort::CompactSort;
use djdns_os::{
    change_notices::ChangeNotices, clock, file_system::FileVersion, platform::Platform,
};
use tokio::time::{sleep, timeout};

use super::{system_dns, system_files};

/// The polling interval (choice: a person hardly notices the delay on a new network).
pub(crate) const EVERY: Duration = Duration::from_secs(3);

/// The polling interval where the system reports changes (choice). It reports none on network file systems, or for an
/// intermediate symbolic link.
const FALLBACK_POLL_INTERVAL: Duration = Duration::from_secs(30);

/// The pause between a notice and the check (choice: the writer has finished, and few queries miss a new VPN).
const DEBOUNCE_DELAY: Duration = Duration::from_millis(250);

/// The least difference between wall clock and monotonic clock that counts as sleep.
///
/// The monotonic clock stops during sleep (clock_gettime(2)). Choice: no clock drifts that far in one
/// tick. Setting the clock looks like sleep, too, and only causes one more reading.
const SLEEP_CLOCK_GAP_MIN: Duration = Duration::from_secs(5);

/// The delay of a tick that counts as sleep on Windows (choice: longer than a busy machine holds up a check).
const SLEEP_TICK_DELAY_MIN: Duration = Duration::from_secs(15);

/// Watched files with their last metadata.
#[derive(Clone, Debug)]
pub struct Watch {
    root: PathBuf,
    paths: Vec<PathBuf>,
    seen: Vec<(PathBuf, Option<FileVersion>)>,
}

impl Watch {
    /// Watches these paths below `root`. They need not exist.
    pub fn new(root: &Path, paths: impl IntoIterator<Item = PathBuf>) -> Watch {
        let mut watch =
            Watch { root: root.to_owned(), paths: paths.into_iter().collect(), seen: Vec::new() };
        watch.seen = watch.read_file_versions();
        watch
    }

    /// Watches the files of [`system_dns`] and the hosts file.
    pub fn of_system(root: &Path) -> Watch {
        let places = system_dns::places().chain([system_files::HOSTS_FILE]);
        Watch::new(root, places.map(PathBuf::from))
    }

    /// Whether a file changed since the last call.
    pub fn changed(&mut self) -> bool {
        let now = self.read_file_versions();
        let changed = now != self.seen;
        self.seen = now;
        changed
    }

    /// Subscribes to changes of the paths, and of the files that the last check found. Returns whether that worked.
    fn subscribe(&self, notices: &ChangeNotices) -> bool {
        let named =
            self.paths.iter().map(|path| self.root.join(path.strip_prefix("/").unwrap_or(path)));
        let found = self.seen.iter().map(|(path, _)| path.clone());
        named.chain(found).all(|path| notices.add(&self.root, &path).is_ok())
    }

    fn read_file_versions(&self) -> Vec<(PathBuf, Option<FileVersion>)> {
        let mut seen = Vec::new();
        for path in &self.paths {
            let Some(at) = system_dns::place(&self.root, path) else { continue };
            let mut entries: Vec<PathBuf> = fs::read_dir(&at)
                .into_iter()
                .flatten()
                .filter_map(|entry| Some(entry.ok()?.path()))
                .collect();
            entries.sort_compact();
            seen.extend(entries.into_iter().chain([at]).map(|path| {
                let version =
                    fs::metadata(&path).ok().map(|file| FileVersion::from_metadata(&file));
                (path, version)
            }));
        }
        seen
    }
}

/// Notices a sleep between two ticks.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ticks {
    last: Option<(Duration, Duration)>,
}

impl Ticks {
    /// Whether the machine slept since the last tick. Takes the times of both clocks.
    pub(crate) fn slept(&mut self, monotonic: Duration, wall: Duration) -> bool {
        let last = self.last.replace((monotonic, wall));
        last.is_some_and(|(before_monotonic, before_wall)| {
            let awake = monotonic.saturating_sub(before_monotonic);
            wall.saturating_sub(before_wall) > awake + SLEEP_CLOCK_GAP_MIN
        })
    }

    /// Whether this tick is so late that the machine has slept. On Windows the monotonic clock keeps running during sleep, and
    /// during modern standby every clock does. Files are polled there, so the ticks are regular.
    fn is_late_from_sleep(&self, platform: Platform, monotonic: Duration) -> bool {
        platform == Platform::Windows
            && self
                .last
                .is_some_and(|(before, _)| monotonic > before + EVERY + SLEEP_TICK_DELAY_MIN)
    }

    /// Whether the wall clock was set back since the last tick.
    fn was_clock_set_back(&self, monotonic: Duration, wall: Duration) -> bool {
        self.last.is_some_and(|(before_monotonic, before_wall)| {
            let awake = monotonic.saturating_sub(before_monotonic);
            (before_wall + awake).saturating_sub(wall) > SLEEP_CLOCK_GAP_MIN
        })
    }
}

/// A change that `run` reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    /// A watched file changed, or the DNS servers of an adapter of Windows.
    pub files: bool,
    /// The machine slept, or its clock was set. Connections are dead and measurements are old.
    pub slept: bool,
}

/// Checks files, network adapters and the clock, and waits between the checks.
pub struct ConfigWatcher {
    watch: Watch,
    begin: Instant,
    ticks: Ticks,
    adapters: Option<String>,
    notices: Option<ChangeNotices>,
    /// The pause before the next check, unless a notice is awaited instead.
    pause: Option<Duration>,
}

impl ConfigWatcher {
    fn new(watch: Watch, notices: Option<ChangeNotices>) -> ConfigWatcher {
        let begin = Instant::now();
        let adapters = system_dns::read_adapter_servers(&watch.root);
        ConfigWatcher { watch, begin, ticks: Ticks::default(), adapters, notices, pause: None }
    }

    /// Uses the system's notices if it has any. Must be called within a runtime.
    pub fn with_change_notifications(watch: Watch) -> ConfigWatcher {
        let notices = ChangeNotices::subscribe()
            .inspect_err(|error| tracing::debug!("the system's files are polled: {error}"));
        ConfigWatcher::new(watch, notices.ok())
    }

    /// Returns the change since the last check. It waits for the disk.
    pub fn check_for_change(&mut self) -> Option<Change> {
        let ConfigWatcher { watch, ticks, notices, .. } = self;
        notices.iter().for_each(ChangeNotices::clear);
        let monotonic = self.begin.elapsed();
        let wall = Duration::from_millis(clock::milliseconds());
        let was_set_back = ticks.was_clock_set_back(monotonic, wall);
        let is_late = ticks.is_late_from_sleep(Platform::CURRENT, monotonic);
        let slept = ticks.slept(monotonic, wall) || was_set_back || is_late;
        let previous =
            mem::replace(&mut self.adapters, system_dns::read_adapter_servers(&watch.root));
        let files = watch.changed() || previous != self.adapters;
        self.pause = if notices.as_ref().is_some_and(|notices| watch.subscribe(notices)) {
            // A file may have changed before the subscription.
            (watch.read_file_versions() != watch.seen).then_some(DEBOUNCE_DELAY)
        } else {
            Some(EVERY)
        };
        (files || slept).then_some(Change { files, slept })
    }

    /// Waits until a file or the clock may have changed since the last check.
    pub async fn wait(&self) {
        if let Some(pause) = self.pause {
            sleep(pause).await;
        } else if let Some(notices) = &self.notices
            && timeout(FALLBACK_POLL_INTERVAL, notices.next()).await.is_ok()
        {
            sleep(DEBOUNCE_DELAY).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::system_dns::tests::machine;

    #[test]
    fn writing_replacing_and_removing_files_are_changes() {
        let root = machine(&[("/etc/resolv.conf", "nameserver 192.0.2.1\n")]);
        let mut watch = Watch::of_system(root.path());
        let at = |path: &str| root.path().join(path);
        assert!(!watch.changed());
        fs::write(at("etc/resolv.conf"), "nameserver 192.0.2.11\n").unwrap();
        assert!(watch.changed());
        assert!(!watch.changed());
        fs::write(at("etc/new"), "nameserver 192.0.2.12\n").unwrap();
        assert!(!watch.changed(), "this file is not watched");
        fs::rename(at("etc/new"), at("etc/resolv.conf")).unwrap();
        assert!(watch.changed());
        fs::create_dir_all(at("run/resolvconf/interface")).unwrap();
        assert!(watch.changed());
        fs::write(at("run/resolvconf/interface/tun0"), "").unwrap();
        assert!(watch.changed());
        fs::remove_file(at("run/resolvconf/interface/tun0")).unwrap();
        assert!(watch.changed());
        fs::write(at("etc/hosts"), "127.0.0.1 localhost\n").unwrap();
        assert!(watch.changed());
        assert!(!watch.changed());
    }

    #[cfg(unix)]
    #[test]
    fn a_link_to_another_file_is_a_change() {
        let root = machine(&[("/run/a", "x"), ("/run/b", "x"), ("/etc/hosts", "")]);
        let link = root.path().join("etc/resolv.conf");
        std::os::unix::fs::symlink("/run/a", &link).unwrap();
        let mut watch = Watch::of_system(root.path());
        fs::remove_file(&link).unwrap();
        std::os::unix::fs::symlink("/run/b", &link).unwrap();
        assert!(watch.changed());
    }

    #[cfg(unix)]
    #[test]
    fn each_change_causes_a_notice() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let _within = runtime.enter();
        let Ok(notices) = ChangeNotices::subscribe() else {
            let has_notices = cfg!(all(target_os = "linux", not(feature = "portable")));
            return assert!(!has_notices, "Linux reports changes");
        };
        let root = machine(&[("/var/lib/net/servers", "x"), ("/etc/hosts", "")]);
        let at = |path: &str| root.path().join(path);
        let mut watch = Watch::of_system(root.path());
        let mut check = |what: &str, change: &dyn Fn() -> std::io::Result<()>| {
            assert!(watch.subscribe(&notices));
            notices.clear();
            change().unwrap();
            let noticed = runtime.block_on(timeout(DEBOUNCE_DELAY, notices.next()));
            assert!(noticed.is_ok() && watch.changed(), "{what}");
        };
        check("a write", &|| fs::write(at("etc/hosts"), "127.0.0.1 localhost\n"));
        let link = || std::os::unix::fs::symlink("/var/lib/net/servers", at("etc/resolv.conf"));
        check("a new link", &link);
        check("a write to its target", &|| fs::write(at("var/lib/net/servers"), "xy"));
        check("a moved directory", &|| fs::rename(at("var/lib/net"), at("var/lib/old")));
        check("new directories", &|| fs::create_dir_all(at("run/resolvconf/interface")));
        check("a new file", &|| fs::write(at("run/resolvconf/interface/tun0"), ""));
        check("a removal", &|| fs::remove_file(at("etc/hosts")));
    }

    #[test]
    fn a_late_tick_means_sleep_on_windows() {
        let mut ticks = Ticks::default();
        let at = Duration::from_secs;
        assert!(!ticks.is_late_from_sleep(Platform::Windows, at(100)));
        ticks.slept(at(100), at(1000));
        let late =
            |platform| [103, 118, 119].map(|now| ticks.is_late_from_sleep(platform, at(now)));
        assert_eq!(late(Platform::Windows), [false, false, true]);
        assert_eq!(late(Platform::Linux), [false; 3]);
    }

    #[test]
    fn a_jump_of_the_wall_clock_means_sleep() {
        let mut ticks = Ticks::default();
        let mut check = |monotonic: u64, wall: u64, expect: bool| {
            let [monotonic, wall] = [monotonic, wall].map(Duration::from_secs);
            assert_eq!(ticks.slept(monotonic, wall), expect, "{monotonic:?} {wall:?}");
        };
        check(10, 1000, false);
        check(13, 1003, false);
        check(16, 4600, true);
        check(19, 4603, false);
        // A slow tick, then a clock that is set back.
        check(300, 4885, false);
        check(303, 100, false);
        let was_set_back = |(monotonic, wall)| {
            ticks.was_clock_set_back(Duration::from_secs(monotonic), Duration::from_secs(wall))
        };
        let later = [(303, 94), (303, 99), (333, 120), (333, 129)];
        assert_eq!(later.map(was_set_back), [true, false, true, false]);
    }
}
