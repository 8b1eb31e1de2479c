//! The settings of features.

use std::net::SocketAddr;

use serde::Deserialize;

use crate::{
    config::{Config, SettingRow, door::HttpListen, hooks::ConfigHooks},
    features::{gateway, sites},
    hooks::Features,
    node::{Node, hooks::FeatureSettings},
};

/// The settings of all features.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct CombinedFeatureSettings {
    #[serde(rename = "gateway", deserialize_with = "gateway::config::public::deserialize_section")]
    pub public: Option<gateway::public::PublicSettings>,
    #[serde(skip)]
    pub sites: sites::config::SiteSettings,
    pub web: Option<HttpListen>,
}

impl FeatureSettings for CombinedFeatureSettings {
    fn apply(&self, node: &Node) -> Vec<&'static str> {
        let public = node.set_public_settings(self.public.as_ref()).then_some("gateway");
        // This also has the sites of a gateway's new pages fetched.
        let sites = node.set_site_settings(self.sites).then_some("the limits of sites");
        sites.into_iter().chain(public).collect()
    }

    fn settings_needing_restart(&self, at_start: &CombinedFeatureSettings) -> Vec<&'static str> {
        let [now, before] =
            [self, at_start].map(|settings| settings.public.as_ref().map(|public| public.listen));
        let web = (self.web != at_start.web).then_some(gateway::config::SETTING_NAME);
        web.into_iter().chain((now != before).then_some("gateway.listen")).collect()
    }

    fn top_level_rows(&self, config: &Config) -> Vec<SettingRow> {
        vec![gateway::config::setting_row(self.web, config.http.unwrap_or_default())]
    }

    fn content_rows(&self) -> Vec<SettingRow> {
        let public = gateway::config::public::setting_rows(self.public.as_ref());
        self.sites.setting_rows().into_iter().chain(public).collect()
    }
}

impl ConfigHooks for Features {
    type Settings = CombinedFeatureSettings;

    const NAMES: &[&str] = &[gateway::config::SETTING_NAME, gateway::config::public::SECTION];
    const GATEWAY_NAMES: &[&str] = &gateway::config::public::SETTING_NAMES;
    const CONTENT_NAMES: &[&str] = &sites::config::SETTING_NAMES;

    fn parse_settings(
        top: toml::Deserializer<'_>,
        content: toml::Deserializer<'_>,
    ) -> Result<CombinedFeatureSettings, toml::de::Error> {
        let sites = Deserialize::deserialize(content)?;
        Ok(CombinedFeatureSettings { sites, ..Deserialize::deserialize(top)? })
    }

    fn list_listeners(settings: &CombinedFeatureSettings) -> Vec<(&'static str, SocketAddr)> {
        let web = settings.web.and_then(HttpListen::address);
        let web = web.map(|address| (gateway::config::SETTING_NAME, address));
        let public = settings.public.as_ref().map(|public| ("gateway.listen", public.listen));
        web.into_iter().chain(public).collect()
    }
}
