//! What the client needs from features.

use std::{
    net::SocketAddr,
    path::{Path, PathBuf},
};

use djdns_api::{
    features::gateway::HttpsReport, grants::AccessGrant, problem::Problem,
    uninstall::InstalledItemKind,
};
use djdns_base::{features::FeatureList, id::Id};
use djdns_page::{
    delta::EntryDelta,
    name::{Name, Owner},
};

use super::Client;
use crate::{
    Result, SecretText,
    options::SystemOptions,
    propose::plan::{EditPlan, NameEdit},
    secrets::SecretKind,
};

/// The part of a feature in the client's actions.
pub trait ClientFeature: Sync {
    /// The paths in a data directory that a backup saves besides the declared files. A daemon may be running.
    fn backup_paths(&self, _data_dir: &Path) -> Vec<String> {
        Vec::new()
    }

    /// The secrets that the feature keeps in a data directory, as it prints them. No site may have them. A daemon may be running.
    fn secrets(&self, _data_dir: &Path) -> Vec<(SecretKind, SecretText)> {
        Vec::new()
    }

    /// Refuses to start a daemon for a data directory if the feature runs one for it.
    fn check_may_serve(&self, _data_dir: &Path) -> Result<()> {
        Ok(())
    }

    /// Updates and restarts the service that the feature runs for the client's data directory. Returns false if there is none.
    fn restart_service(&self, _client: &mut Client, _program: &Path) -> Result<bool> {
        Ok(false)
    }

    /// The problems of a node that only a command can find, because the search may take seconds.
    fn machine_problems(&self, _data_dir: &Path) -> Option<Problem> {
        None
    }

    /// Whether `djdns system enable` has set up the node of this directory, on whichever port.
    fn is_nameserver(&self, _data_dir: &Path) -> bool {
        false
    }

    /// Why programs on this machine do not ask the node for a name.
    fn find_resolver_problem(
        &self,
        _data_dir: &Path,
        _name: &Name,
        _is_page: bool,
    ) -> Option<Problem> {
        None
    }

    /// Ends a grant that a setting of this machine gives to a key or a node. Returns false for any other grant.
    fn revoke_local_grant(&self, _client: &mut Client, _grant: &AccessGrant) -> Result<bool> {
        Ok(false)
    }

    /// Repeats what the edits of a failed proposal meant for the feature's records, and takes these records out of the edits.
    fn repeat_edits(
        &self,
        _client: &mut Client,
        _plan: &EditPlan,
        _edits: &mut [(Owner, EntryDelta)],
    ) -> Result<RepeatedEdits> {
        Ok(RepeatedEdits::default())
    }

    /// A function that returns the address to which notices about a club link.
    fn club_links(&self, _client: &mut Client) -> Result<Option<ClubUrlFn>> {
        Ok(None)
    }

    /// Whether the daemon is set up to serve names by https, even if it lacks the ports.
    fn has_https(&self, _client: &mut Client) -> Result<bool> {
        Ok(false)
    }

    /// What the feature has installed outside the user's directories.
    fn system_items(
        &self,
        _client: &Client,
        _options: &SystemOptions,
    ) -> Result<Vec<SystemInstalledItem>> {
        Ok(Vec::new())
    }

    /// Removes all of [`Self::system_items`].
    fn remove_system_items(&self, _client: &Client, _options: &SystemOptions) -> Result<()> {
        Ok(())
    }

    /// The address at which the daemon serves browsers, if it does.
    fn web_address(&self, _client: &mut Client) -> Result<Option<SocketAddr>> {
        Ok(None)
    }

    /// The daemon's report on https, if it has one.
    fn https_report(&self, _client: &mut Client) -> Result<Option<HttpsReport>> {
        Ok(None)
    }
}

/// Something that a feature has installed outside the user's directories.
pub struct SystemInstalledItem {
    pub kind: InstalledItemKind,
    /// The data directory of the daemon on which it depends, if that is recorded.
    pub data_dir: Option<PathBuf>,
    /// The addresses at which it expects that daemon to answer DNS.
    pub dns: Vec<SocketAddr>,
}

/// The part of a feature in a retry.
#[derive(Default)]
pub struct RepeatedEdits {
    pub edits: Vec<NameEdit<'static>>,
    /// The newer work of other members that the edits replace, in words.
    pub replaced: Vec<String>,
}

pub type ClubUrlFn = Box<dyn Fn(&Id) -> Option<String>>;

impl Client {
    pub fn features(&self) -> impl Iterator<Item = &'static dyn ClientFeature> + use<> {
        self.feature_list().parts()
    }

    /// Asks the features that have a part of the trait `T` in their order, until one has an answer or fails.
    pub fn ask_features<T: ?Sized + 'static, A>(
        &mut self,
        mut ask: impl FnMut(&T, &mut Client) -> Result<Option<A>>,
    ) -> Result<Option<A>> {
        self.feature_list()
            .parts::<T>()
            .find_map(|feature| ask(feature, self).transpose())
            .transpose()
    }

    /// [`Client::ask_features`] until one says yes.
    pub fn any_feature<T: ?Sized + 'static>(
        &mut self,
        mut ask: impl FnMut(&T, &mut Client) -> Result<bool>,
    ) -> Result<bool> {
        let answer =
            self.ask_features(|feature, client| Ok(ask(feature, client)?.then_some(())))?;
        Ok(answer.is_some())
    }

    /// See [`ClientFeature::check_may_serve`].
    pub fn check_may_serve(&self, data_dir: &Path) -> Result<()> {
        self.features().try_for_each(|feature| feature.check_may_serve(data_dir))
    }

    /// See [`ClientFeature::restart_service`].
    pub fn restart_service(&mut self, program: &Path) -> Result<bool> {
        self.any_feature::<dyn ClientFeature>(|feature, client| {
            feature.restart_service(client, program)
        })
    }

    /// See [`ClientFeature::machine_problems`].
    pub fn find_machine_problem(&self, data_dir: &Path) -> Option<Problem> {
        self.features().find_map(|feature| feature.machine_problems(data_dir))
    }

    /// See [`ClientFeature::revoke_local_grant`].
    pub(super) fn revoke_local_grant(&mut self, grant: &AccessGrant) -> Result<bool> {
        self.any_feature::<dyn ClientFeature>(|feature, client| {
            feature.revoke_local_grant(client, grant)
        })
    }

    /// What all features have installed outside the user's directories.
    pub(super) fn list_system_items(
        &self,
        options: &SystemOptions,
    ) -> Result<Vec<SystemInstalledItem>> {
        let mut items = Vec::new();
        for feature in self.features() {
            items.extend(feature.system_items(self, options)?);
        }
        Ok(items)
    }
}

/// The paths in a data directory that a backup saves for all features.
pub(super) fn list_backup_paths(features: FeatureList, data_dir: &Path) -> Vec<String> {
    features
        .parts::<dyn ClientFeature>()
        .flat_map(|feature| feature.backup_paths(data_dir))
        .collect()
}
