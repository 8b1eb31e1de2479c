//! The steps from one https setup to another on Windows and macOS, as data. Reads and writes nothing.
//!
//! The file of a root is written before the system trusts the root, and is removed afterwards. The settings name an address for
//! as long as the machine may have it. So the files always show what is left to undo, also after an interruption.

use std::net::Ipv4Addr;

use djdns_base::util::sort::CompactSort;
use djdns_gateway::daemon::https::{
    authority::LabelAuthority,
    settings::{DIR_NAME, HttpsSettings, SETTINGS_NAME},
};

use crate::{api::SystemAdvice, client::service::plan::ServiceFileLayout};

/// What a machine has. Keys and roots are listed by [`LabelAuthority::file_stem`].
#[derive(Clone, Debug, Default)]
pub(crate) struct CurrentHttpsState {
    /// `None` if they are missing or damaged.
    pub settings: Option<HttpsSettings>,
    /// The address that the machine may have.
    pub address: Option<Ipv4Addr>,
    pub has_ports: bool,
    pub keys: Vec<String>,
    pub roots: Vec<String>,
    /// The roots that the system trusts.
    pub trusted: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum HttpsSetupStep {
    Trust(LabelAuthority),
    /// Restores the file of a root, by which the root is removed.
    WriteRoot(LabelAuthority),
    WriteKey(String),
    Save(HttpsSettings),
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
pub(crate) fn plan_steps(
    present: &CurrentHttpsState,
    wanted: Option<&HttpsSettings>,
) -> Vec<HttpsSetupStep> {
    let is_lost = |authority: &&LabelAuthority| {
        !present.roots.contains(&authority.file_stem())
            && wanted.is_none_or(|wanted| !wanted.authorities.contains(authority))
    };
    let lost: Vec<&LabelAuthority> = present.authorities().iter().filter(is_lost).collect();
    let mut restored = present.clone();
    restored.roots.extend(lost.iter().map(|authority| authority.file_stem()));
    lost.into_iter()
        .cloned()
        .map(HttpsSetupStep::WriteRoot)
        .chain(plan_setting_changes(&restored, wanted))
        .collect()
}

/// The steps that turn labels off. They do not restore the root of another label, which the user may have removed on purpose.
pub(crate) fn plan_removal(
    present: &CurrentHttpsState,
    kept: Option<&HttpsSettings>,
) -> Vec<HttpsSetupStep> {
    let mut steps = plan_steps(present, kept);
    steps.retain(|step| !matches!(step, HttpsSetupStep::Trust(_)));
    steps
}

fn plan_setting_changes(
    present: &CurrentHttpsState,
    wanted: Option<&HttpsSettings>,
) -> Vec<HttpsSetupStep> {
    let Some(wanted) = wanted else {
        let mut steps = Vec::from_iter(present.keys.iter().cloned().map(HttpsSetupStep::RemoveKey));
        steps.extend(present.address.map(HttpsSetupStep::ClosePorts));
        steps.extend(present.address.map(|_| HttpsSetupStep::RemoveSettings));
        steps.extend(present.roots.iter().cloned().map(HttpsSetupStep::Distrust));
        steps.push(HttpsSetupStep::RemoveDir);
        return steps;
    };
    let untrusted = wanted
        .authorities
        .iter()
        .filter(|authority| !present.trusted.contains(&authority.file_stem()));
    let mut steps = Vec::from_iter(untrusted.cloned().map(HttpsSetupStep::Trust));
    let new =
        wanted.authorities.iter().filter(|authority| !present.authorities().contains(authority));
    steps.extend(new.map(|authority| HttpsSetupStep::WriteKey(authority.file_stem())));
    let moved_from = present.address.filter(|address| *address != wanted.address);
    steps.extend(moved_from.map(HttpsSetupStep::ClosePorts));
    steps.extend(
        (present.settings.as_ref() != Some(wanted)).then(|| HttpsSetupStep::Save(wanted.clone())),
    );
    if moved_from.is_some() || !present.has_ports {
        steps.push(HttpsSetupStep::OpenPorts(wanted.address));
    }
    steps.extend(present.plan_unused_removal(&wanted.authorities));
    steps
}

/// Removes what a failed change has added before it saved its settings.
pub(crate) fn plan_cleanup(present: &CurrentHttpsState) -> Vec<HttpsSetupStep> {
    match &present.settings {
        Some(settings) => present.plan_unused_removal(&settings.authorities),
        None => plan_steps(present, None),
    }
}

impl CurrentHttpsState {
    fn authorities(&self) -> &[LabelAuthority] {
        self.settings.as_ref().map_or(&[], |settings| &settings.authorities)
    }

    /// Removes the keys and roots of all other authorities.
    fn plan_unused_removal(&self, used: &[LabelAuthority]) -> Vec<HttpsSetupStep> {
        let is_unused =
            |name: &&String| !used.iter().any(|authority| authority.file_stem() == **name);
        let keys = self.keys.iter().filter(is_unused).cloned().map(HttpsSetupStep::RemoveKey);
        keys.chain(self.roots.iter().filter(is_unused).cloned().map(HttpsSetupStep::Distrust))
            .collect()
    }

    /// The settings without these labels, or without all labels. Also returns the labels that lose their roots.
    pub(crate) fn settings_without_labels(
        &self,
        labels: &[String],
    ) -> (Option<HttpsSettings>, Vec<String>) {
        let kept = self.settings.clone().map(|mut kept| {
            kept.authorities
                .retain(|authority| !labels.is_empty() && !labels.contains(&authority.label));
            kept
        });
        let kept = kept.filter(|kept| !kept.authorities.is_empty());
        let of_files = self.roots.iter().filter_map(|name| Some(name.rsplit_once('-')?.0));
        let of_settings = self.authorities().iter().map(|authority| authority.label.as_str());
        let mut removed: Vec<String> = of_files.chain(of_settings).map(str::to_owned).collect();
        removed.retain(|label| kept.as_ref().is_none_or(|kept| !kept.labels().contains(label)));
        removed.sort_compact();
        removed.dedup();
        (kept, removed)
    }

    /// Why the setup is not whole.
    pub(crate) fn diagnose_incomplete_setup(&self) -> Option<SystemAdvice> {
        let labels = self.settings.as_ref().map_or(Vec::new(), HttpsSettings::labels);
        let lacks = |names: &[String]| {
            self.authorities().iter().any(|authority| !names.contains(&authority.file_stem()))
        };
        if !plan_cleanup(self).is_empty() {
            Some(SystemAdvice::HttpsInterrupted { labels })
        } else if lacks(&self.keys) || lacks(&self.roots) {
            Some(SystemAdvice::HttpsFilesRemoved { labels })
        } else if lacks(&self.trusted) {
            Some(SystemAdvice::HttpsUntrusted { labels })
        } else {
            (!self.has_ports).then_some(SystemAdvice::HttpsPortsMissing { labels })
        }
    }
}

impl HttpsSetupStep {
    /// The step as an imperative, for `--dry-run` and for errors.
    pub(crate) fn describe(&self, layout: &ServiceFileLayout) -> String {
        let dir = ServiceFileLayout { home: layout.file_path(DIR_NAME), ..layout.clone() };
        match self {
            HttpsSetupStep::Trust(one) => {
                format!("trust a root that can sign only names below {}", one.label)
            }
            HttpsSetupStep::WriteRoot(one) => {
                format!("write {}.crt", dir.file_path(&one.file_stem()))
            }
            HttpsSetupStep::WriteKey(name) => format!("write {}.key", dir.file_path(name)),
            HttpsSetupStep::Save(_) => format!("write {}", dir.file_path(SETTINGS_NAME)),
            HttpsSetupStep::OpenPorts(address) => {
                format!("add the loopback address {address} for the service")
            }
            HttpsSetupStep::ClosePorts(address) => format!("remove the loopback address {address}"),
            HttpsSetupStep::RemoveKey(name) => format!("remove {}.key", dir.file_path(name)),
            HttpsSetupStep::RemoveSettings => format!("remove {}", dir.file_path(SETTINGS_NAME)),
            HttpsSetupStep::Distrust(name) => {
                format!("remove the root {name} from the trusted roots")
            }
            HttpsSetupStep::RemoveDir => format!("remove {}", dir.home),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{HttpsSetupStep::*, *};

    const ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 53);

    fn settings(names: &[&str]) -> HttpsSettings {
        let authority = |name: &&str| {
            let (label, id) = name.rsplit_once('-').unwrap();
            let root = String::new();
            let intermediate = String::new();
            LabelAuthority {
                label: label.into(),
                id: id.into(),
                expires: Default::default(),
                root,
                intermediate,
            }
        };
        let authorities = names.iter().map(authority).collect();
        HttpsSettings {
            address: ADDRESS,
            is_redirected: false,
            keeps_addresses: false,
            data_dir: "/data".into(),
            owner: (501, 20),
            authorities,
        }
    }

    fn whole(names: &[&str]) -> CurrentHttpsState {
        let files: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        CurrentHttpsState {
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
        assert_eq!(plan_steps(&present, present.settings.as_ref()), []);
        let old = "our-club-1".to_owned();
        let name = "our-club-2".to_owned();
        let trust = Trust(new.authorities[0].clone());
        assert_eq!(
            plan_steps(&present, Some(&new)),
            [trust, WriteKey(name), Save(new), RemoveKey(old.clone()), Distrust(old)]
        );
    }

    #[test]
    fn the_settings_name_the_address_while_it_exists() {
        let address = Ipv4Addr::new(198, 18, 0, 54);
        let moved = HttpsSettings { address, ..settings(&["ct-1"]) };
        assert_eq!(
            plan_steps(&whole(&["ct-1"]), Some(&moved)),
            [ClosePorts(ADDRESS), Save(moved), OpenPorts(address)]
        );
        let name = || "ct-1".to_owned();
        assert_eq!(
            plan_steps(&whole(&["ct-1"]), None),
            [RemoveKey(name()), ClosePorts(ADDRESS), RemoveSettings, Distrust(name()), RemoveDir]
        );
    }

    #[test]
    fn turning_a_label_off_installs_no_root() {
        let mut present = whole(&["ct-1", "our-club-2"]);
        present.trusted.clear();
        let kept = settings(&["our-club-2"]);
        let name = || "ct-1".to_owned();
        let steps = plan_removal(&present, Some(&kept));
        assert_eq!(steps, [Save(kept), RemoveKey(name()), Distrust(name())]);
    }

    #[test]
    fn a_root_without_settings_is_found_and_removed() {
        let mut present = whole(&["ct-1", "our-club-2"]);
        assert!(present.diagnose_incomplete_setup().is_none());
        present.settings = Some(settings(&["ct-1"]));
        assert!(matches!(
            present.diagnose_incomplete_setup(),
            Some(SystemAdvice::HttpsInterrupted { .. })
        ));
        let (kept, removed) = present.settings_without_labels(&["our-club".to_owned()]);
        assert_eq!((kept, removed), (present.settings.clone(), vec!["our-club".to_owned()]));
        assert_eq!(
            present.settings_without_labels(&[]),
            (None, vec!["ct".to_owned(), "our-club".to_owned()])
        );
    }
}
