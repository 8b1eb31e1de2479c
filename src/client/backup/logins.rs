//! Keeps the logins of a proxy and of blocklists out of a backup without keys, which other people may get.

use serde::Deserialize;
use toml::Spanned;
use url::Url;

#[derive(Deserialize)]
struct Settings {
    peers: PeerSettings,
}

#[derive(Deserialize)]
struct PeerSettings {
    proxy: Spanned<String>,
}

#[derive(Deserialize)]
struct SettingsWithLists {
    block: ListSettings,
}

#[derive(Deserialize)]
struct ListSettings {
    lists: Vec<Spanned<String>>,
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

/// The settings without the users and the passwords in `block.lists`. `None` if they have none.
pub(super) fn remove_list_logins(text: &str) -> Option<String> {
    let lists = toml::from_str::<SettingsWithLists>(text).ok()?.block.lists;

    // From the end, so that the earlier places stay right.
    let mut changed = text.to_owned();
    for list in lists.iter().rev() {
        let Ok(original) = Url::parse(list.get_ref()) else { continue };
        let mut url = original.clone();
        if url.set_password(None).and(url.set_username("")).is_ok() && url != original {
            changed.replace_range(list.span(), &serde_json::to_string(url.as_str()).ok()?);
        }
    }
    (changed != text).then_some(changed)
}
