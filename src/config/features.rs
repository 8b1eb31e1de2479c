//! The settings of features. They have a pass of the parser to themselves, because some stand in `[content]`.

use std::net::SocketAddr;

use serde::Deserialize;

use super::{Config, SettingRow, door::HttpListen, gateway, sites::SiteSettings, web};
use crate::gateway::public::PublicSettings;

/// The names of their settings and sections at the top of the file.
pub(super) const TOP_LEVEL_NAMES: [&str; 2] = [web::SETTING_NAME, gateway::SECTION];

/// The settings of all features.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub struct FeatureSettings {
    #[serde(rename = "gateway", deserialize_with = "gateway::deserialize_section")]
    pub public: Option<PublicSettings>,
    #[serde(skip)]
    pub sites: SiteSettings,
    pub web: Option<HttpListen>,
}

impl FeatureSettings {
    /// Parses the settings from the top of the file and from `[content]`.
    pub(super) fn parse(
        top: toml::Deserializer<'_>,
        content: toml::Deserializer<'_>,
    ) -> Result<FeatureSettings, toml::de::Error> {
        let sites = Deserialize::deserialize(content)?;
        Ok(FeatureSettings { sites, ..Deserialize::deserialize(top)? })
    }

    /// The configured addresses at which features serve clients, each with its setting.
    pub(super) fn list_listeners(&self) -> Vec<(&'static str, SocketAddr)> {
        let web = self.web.and_then(HttpListen::address);
        let web = web.map(|address| (web::SETTING_NAME, address));
        let public = self.public.as_ref().map(|public| ("gateway.listen", public.listen));
        web.into_iter().chain(public).collect()
    }

    /// The settings that have changed since the start, and need a restart.
    pub fn settings_needing_restart(&self, at_start: &FeatureSettings) -> Vec<&'static str> {
        let [now, before] =
            [self, at_start].map(|settings| settings.public.as_ref().map(|public| public.listen));
        let web = (self.web != at_start.web).then_some(web::SETTING_NAME);
        web.into_iter().chain((now != before).then_some("gateway.listen")).collect()
    }

    /// The rows of the settings at the top of the file.
    pub fn top_level_rows(&self, config: &Config) -> Vec<SettingRow> {
        vec![web::setting_row(self.web, config.http.unwrap_or_default())]
    }

    /// The rows of the settings in `[content]` and in the features' own sections.
    pub fn content_rows(&self) -> Vec<SettingRow> {
        let public = gateway::setting_rows(self.public.as_ref());
        self.sites.setting_rows().into_iter().chain(public).collect()
    }
}
