//! Keeps the demonstration's public keys out of real pages.
//!
//! `alice` is short for `demo:alice` if no local key has that name. But a real friend can be called Alice too, and anyone can sign with
//! the demonstration's keys. So where a key gets new rights, the short name counts only in a page that has such a member already.

use djdns_api::error::action::ActionError;
use djdns_base::key::{PublicKey, SecretKey};
use djdns_page::name::Name;

use super::{Client, Result, signing};

/// The key that `text` names, for a step that gives it rights in `page`, or outside any page.
///
/// # Errors
/// If the text names no key, or a public key that the user may not have meant.
pub fn resolve_grantee(client: &mut Client, text: &str, page: Option<&str>) -> Result<PublicKey> {
    let key = signing::resolve_public_key(client, text)?;
    if djdns_demo::key(text).is_some_and(|demo| demo.public() == key) {
        check_page_has_demo_member(client, text, page)?;
    }
    Ok(key)
}

/// [`resolve_grantee`] for a first member of a new page, which is judged by the page above it.
pub fn resolve_founder(client: &mut Client, text: &str, page: &Name) -> Result<PublicKey> {
    // Real clubs are founded below the demonstration's root too.
    let above = page.parent().filter(|above| !above.is_root()).map(|above| above.to_string());
    resolve_grantee(client, text, above.as_deref())
}

/// [`signing::unlock_signer`] for a step in which the signer asks for rights in `page`, or in a new page.
pub(crate) fn unlock_applicant(
    client: &mut Client,
    name: Option<&str>,
    page: Option<&str>,
) -> Result<SecretKey> {
    if let Some(name) = name.filter(|name| djdns_demo::key(name).is_some())
        && signing::find_stored_key(client, name)?.is_none()
    {
        check_page_has_demo_member(client, name, page)?;
    }
    signing::unlock_signer(client, name)
}

fn check_page_has_demo_member(client: &mut Client, name: &str, page: Option<&str>) -> Result<()> {
    let info = page.and_then(|page| client.page_info(page).ok());
    if info.is_some_and(|info| info.roster.iter().any(|member| signing::is_demo_key(&member.key))) {
        return Ok(());
    }
    Err(ActionError::DemoNameInRealPage { name: name.to_owned() }.into())
}
