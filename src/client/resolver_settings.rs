//! The settings of the resolver that the console's forms change: the upstreams and the query log.

use djdns_api::{control::calls, status::UpstreamStatus};
use djdns_base::util::plural::to_strings;
use djdns_config::{edit::SettingName, settings::Origin};
use djdns_dns::Upstream;
use djdns_os::privileges;

use super::{Client, ClientError, Result, settings_file::SettingsFile};

/// Whether this user is the account of the daemon, or root. The daemon's group only uses the resolver.
pub fn is_resolver_owner(client: &mut Client) -> Result<bool> {
    if client.daemon_runs()? {
        return client.call(calls::IsOperator);
    }
    Ok(privileges::is_root() || !client.location()?.is_foreign_service())
}

/// The upstreams that the settings name. Empty if djdns uses those of the system.
pub fn read_chosen_upstreams(client: &Client) -> Result<Vec<String>> {
    Ok(to_strings(&client.config()?.upstreams))
}

/// Whether an option or a variable of the daemon names the upstreams, so that the settings do not count.
pub fn are_upstreams_fixed(upstreams: &UpstreamStatus) -> bool {
    upstreams.from == Origin::Arguments.to_string() || upstreams.from.starts_with('$')
}

/// Saves these upstreams, or with none returns to those of the system. Returns whether a daemon has read the settings.
pub fn choose_upstreams(client: &mut Client, upstreams: &[&str]) -> Result<bool> {
    // Checked here, because the error of the file would name a line that the user has never seen.
    for upstream in upstreams {
        upstream.parse::<Upstream>().map_err(ClientError::invalid)?;
    }
    let list = toml::Value::from(upstreams.to_vec()).to_string();
    change_setting(client, "upstreams", (!upstreams.is_empty()).then_some(list.as_str()))
}

/// Turns the query log on, or turns it off and erases it. Returns whether a daemon has read the settings.
pub fn set_query_log(client: &mut Client, is_on: bool) -> Result<bool> {
    change_setting(client, "query-log", is_on.then_some("true"))
}

fn change_setting(client: &mut Client, name: &str, value: Option<&str>) -> Result<bool> {
    let file = SettingsFile::open(&client.config_path()?)?;
    file.apply_changes(client, &[(SettingName::new_unchecked(name), value)])?;
    client.apply_settings()
}
