//! Keeps the login of a proxy out of a backup without keys, which other people may get.

use serde::Deserialize;
use toml::Spanned;

#[derive(Deserialize)]
struct Settings {
    peers: PeerSettings,
}

#[derive(Deserialize)]
struct PeerSettings {
    proxy: Spanned<String>,
}

/// The settings without the user and the password in `peers.proxy`. `None` if they have none.
pub(super) fn remove_proxy_login(text: &str) -> Option<String> {
    let proxy = toml::from_str::<Settings>(text).ok()?.peers.proxy;
    let (login, host) = proxy.get_ref().rsplit_once('@')?;
    let scheme = login.split_once("://").map_or("http", |(scheme, _)| scheme);

    let mut text = text.to_owned();
    text.replace_range(proxy.span(), &serde_json::to_string(&format!("{scheme}://{host}")).ok()?);
    Some(text)
}
