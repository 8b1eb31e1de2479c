//! The settings of features.

use crate::{
    config::{Config, ConfigError, SettingRow, door::HttpListen, hooks::ConfigHooks},
    features::{gateway, sites},
    hooks::Features,
    node::{Node, hooks::FeatureSettings},
};

/// The settings of features. They are no fields of [`Config`], which is released.
#[derive(Clone, Default)]
pub(crate) struct CombinedFeatureSettings {
    pub public: Option<gateway::public::PublicSettings>,
    sites: sites::config::SiteSettings,
    pub web: Option<HttpListen>,
}

impl CombinedFeatureSettings {
    fn parse(text: &str) -> Result<CombinedFeatureSettings, toml::de::Error> {
        let sites = sites::config::SiteSettings::parse(text)?;
        Ok(CombinedFeatureSettings {
            public: gateway::config::public::parse_section(text)?,
            sites,
            web: gateway::config::parse_web_setting(text)?,
        })
    }
}

impl FeatureSettings for CombinedFeatureSettings {
    fn load(config: &Config) -> Result<CombinedFeatureSettings, ConfigError> {
        config.load_settings(CombinedFeatureSettings::parse)
    }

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
    const NAMES: &[&str] = &[gateway::config::SETTING_NAME, gateway::config::public::SECTION];
    const GATEWAY_NAMES: &[&str] = &gateway::config::public::SETTING_NAMES;
    const CONTENT_NAMES: &[&str] = &sites::config::SETTING_NAMES;

    fn check_settings(text: &str) -> Result<(), toml::de::Error> {
        CombinedFeatureSettings::parse(text).map(drop)
    }
}
