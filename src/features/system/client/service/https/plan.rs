//! The steps from one https setup to another on Windows and macOS, as data. Reads and writes nothing.
//!
//! The file of a root is written before the system trusts the root, and is removed afterwards. The settings name an address for
//! as long as the machine may have it. So the files always show what is left to undo, also after an interruption.

use std::net::Ipv4Addr;

use crate::{
    features::{
        gateway::daemon::https::{
            authority::Authority,
            settings::{DIR_NAME, SETTINGS_NAME, Settings},
        },
        system::{api::Advice, client::service::plan::Layout},
    },
    util::sort::Order as _,
};

/// What a machine has. Keys and roots are listed by [`Authority::name`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Present {
    /// `None` if they are missing or damaged.
    pub settings: Option<Settings>,
    /// The address that the machine may have.
    pub address: Option<Ipv4Addr>,
    pub has_ports: bool,
    pub keys: Vec<String>,
    pub roots: Vec<String>,
    /// The roots that the system trusts.
    pub trusted: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    Trust(Authority),
    /// Restores the file of a root, by which the root is removed.
    WriteRoot(Authority),
    WriteKey(String),
    Save(Settings),
    OpenPorts(Ipv4Addr),
    ClosePorts(Ipv4Addr),
    RemoveKey(String),
    RemoveSettings,
    Distrust(String),
    RemoveDir,
}

/// The steps that lead to these settings, or that turn https off.
///
/// A new root comes first, because the user may refuse it. An old root goes last: without its key it is harmless.
pub(crate) fn steps(present: &Present, wanted: Option<&Settings>) -> Vec<Step> {
    let is_lost = |authority: &&Authority| {
        !present.roots.contains(&authority.name())
            && wanted.is_none_or(|wanted| !wanted.authorities.contains(authority))
    };
    let lost: Vec<&Authority> = present.authorities().iter().filter(is_lost).collect();
    let mut restored = present.clone();
    restored.roots.extend(lost.iter().map(|authority| authority.name()));
    lost.into_iter().cloned().map(Step::WriteRoot).chain(changes(&restored, wanted)).collect()
}

/// The steps that turn labels off. They do not restore the root of another label, which the user may have removed on purpose.
pub(crate) fn removal(present: &Present, kept: Option<&Settings>) -> Vec<Step> {
    let mut steps = steps(present, kept);
    steps.retain(|step| !matches!(step, Step::Trust(_)));
    steps
}

fn changes(present: &Present, wanted: Option<&Settings>) -> Vec<Step> {
    let Some(wanted) = wanted else {
        let mut steps = Vec::from_iter(present.keys.iter().cloned().map(Step::RemoveKey));
        steps.extend(present.address.map(Step::ClosePorts));
        steps.extend(present.address.map(|_| Step::RemoveSettings));
        steps.extend(present.roots.iter().cloned().map(Step::Distrust));
        steps.push(Step::RemoveDir);
        return steps;
    };
    let untrusted = wanted.authorities.iter().filter(|authority| !present.trusted.contains(&authority.name()));
    let mut steps = Vec::from_iter(untrusted.cloned().map(Step::Trust));
    let new = wanted.authorities.iter().filter(|authority| !present.authorities().contains(authority));
    steps.extend(new.map(|authority| Step::WriteKey(authority.name())));
    let moved_from = present.address.filter(|address| *address != wanted.address);
    steps.extend(moved_from.map(Step::ClosePorts));
    steps.extend((present.settings.as_ref() != Some(wanted)).then(|| Step::Save(wanted.clone())));
    if moved_from.is_some() || !present.has_ports {
        steps.push(Step::OpenPorts(wanted.address));
    }
    steps.extend(present.unused(&wanted.authorities));
    steps
}

/// Removes what a failed change has added before it saved its settings.
pub(crate) fn remove_unused(present: &Present) -> Vec<Step> {
    match &present.settings {
        Some(settings) => present.unused(&settings.authorities),
        None => steps(present, None),
    }
}

impl Present {
    fn authorities(&self) -> &[Authority] {
        self.settings.as_ref().map_or(&[], |settings| &settings.authorities)
    }

    /// Removes the keys and roots of all other authorities.
    fn unused(&self, used: &[Authority]) -> Vec<Step> {
        let is_unused = |name: &&String| !used.iter().any(|authority| authority.name() == **name);
        let keys = self.keys.iter().filter(is_unused).cloned().map(Step::RemoveKey);
        keys.chain(self.roots.iter().filter(is_unused).cloned().map(Step::Distrust)).collect()
    }

    /// The settings without these labels, or without all labels. Also returns the labels that lose their roots.
    pub(crate) fn without(&self, labels: &[String]) -> (Option<Settings>, Vec<String>) {
        let kept = self.settings.clone().map(|mut kept| {
            kept.authorities.retain(|authority| !labels.is_empty() && !labels.contains(&authority.label));
            kept
        });
        let kept = kept.filter(|kept| !kept.authorities.is_empty());
        let of_files = self.roots.iter().filter_map(|name| Some(name.rsplit_once('-')?.0));
        let of_settings = self.authorities().iter().map(|authority| authority.label.as_str());
        let mut removed: Vec<String> = of_files.chain(of_settings).map(str::to_owned).collect();
        removed.retain(|label| kept.as_ref().is_none_or(|kept| !kept.labels().contains(label)));
        removed.order();
        removed.dedup();
        (kept, removed)
    }

    /// Why the setup is not whole.
    pub(crate) fn fault(&self) -> Option<Advice> {
        let labels = self.settings.as_ref().map_or(Vec::new(), Settings::labels);
        let lacks =
            |names: &[String]| self.authorities().iter().any(|authority| !names.contains(&authority.name()));
        if !remove_unused(self).is_empty() {
            Some(Advice::HttpsInterrupted { labels })
        } else if lacks(&self.keys) || lacks(&self.roots) {
            Some(Advice::HttpsFilesRemoved { labels })
        } else if lacks(&self.trusted) {
            Some(Advice::HttpsUntrusted { labels })
        } else {
            (!self.has_ports).then_some(Advice::HttpsPortsMissing { labels })
        }
    }
}

impl Step {
    /// The step as an imperative, for `--dry-run` and for errors.
    pub(crate) fn describe(&self, layout: &Layout) -> String {
        let dir = Layout { home: layout.file(DIR_NAME), ..layout.clone() };
        match self {
            Step::Trust(one) => {
                format!("trust a root that can sign only names below {}", one.label)
            }
            Step::WriteRoot(one) => format!("write {}.crt", dir.file(&one.name())),
            Step::WriteKey(name) => format!("write {}.key", dir.file(name)),
            Step::Save(_) => format!("write {}", dir.file(SETTINGS_NAME)),
            Step::OpenPorts(address) => {
                format!("add the loopback address {address} for the service")
            }
            Step::ClosePorts(address) => format!("remove the loopback address {address}"),
            Step::RemoveKey(name) => format!("remove {}.key", dir.file(name)),
            Step::RemoveSettings => format!("remove {}", dir.file(SETTINGS_NAME)),
            Step::Distrust(name) => format!("remove the root {name} from the trusted roots"),
            Step::RemoveDir => format!("remove {}", dir.home),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Step::*, *};

    const ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 53);

    fn settings(names: &[&str]) -> Settings {
        let authority = |name: &&str| {
            let (label, id) = name.rsplit_once('-').unwrap();
            let root = String::new();
            let intermediate = String::new();
            Authority {
                label: label.into(),
                id: id.into(),
                expires: Default::default(),
                root,
                intermediate,
            }
        };
        let authorities = names.iter().map(authority).collect();
        Settings {
            address: ADDRESS,
            is_redirected: false,
            keeps_addresses: false,
            data_dir: "/data".into(),
            owner: (501, 20),
            authorities,
        }
    }

    fn whole(names: &[&str]) -> Present {
        let files: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        Present {
            settings: Some(settings(names)),
            address: Some(ADDRESS),
            has_ports: true,
            keys: files.clone(),
            roots: files.clone(),
            trusted: files,
        }
    }

    #[test]
    fn a_root_is_renewed_before_the_old_root_goes() {
        let present = whole(&["our-club-1"]);
        let new = settings(&["our-club-2"]);
        assert_eq!(steps(&present, present.settings.as_ref()), []);
        let old = "our-club-1".to_owned();
        let name = "our-club-2".to_owned();
        let trust = Trust(new.authorities[0].clone());
        assert_eq!(
            steps(&present, Some(&new)),
            [trust, WriteKey(name), Save(new), RemoveKey(old.clone()), Distrust(old)]
        );
    }

    #[test]
    fn the_settings_name_the_address_while_it_exists() {
        let address = Ipv4Addr::new(198, 18, 0, 54);
        let moved = Settings { address, ..settings(&["ct-1"]) };
        assert_eq!(
            steps(&whole(&["ct-1"]), Some(&moved)),
            [ClosePorts(ADDRESS), Save(moved), OpenPorts(address)]
        );
        let name = || "ct-1".to_owned();
        assert_eq!(
            steps(&whole(&["ct-1"]), None),
            [RemoveKey(name()), ClosePorts(ADDRESS), RemoveSettings, Distrust(name()), RemoveDir]
        );
    }

    #[test]
    fn turning_a_label_off_installs_no_root() {
        let mut present = whole(&["ct-1", "our-club-2"]);
        present.trusted.clear();
        let kept = settings(&["our-club-2"]);
        let name = || "ct-1".to_owned();
        let steps = removal(&present, Some(&kept));
        assert_eq!(steps, [Save(kept), RemoveKey(name()), Distrust(name())]);
    }

    #[test]
    fn a_root_without_settings_is_found_and_removed() {
        let mut present = whole(&["ct-1", "our-club-2"]);
        assert!(present.fault().is_none());
        present.settings = Some(settings(&["ct-1"]));
        assert!(matches!(present.fault(), Some(Advice::HttpsInterrupted { .. })));
        let (kept, removed) = present.without(&["our-club".to_owned()]);
        assert_eq!((kept, removed), (present.settings.clone(), vec!["our-club".to_owned()]));
        assert_eq!(present.without(&[]), (None, vec!["ct".to_owned(), "our-club".to_owned()]));
    }
}
