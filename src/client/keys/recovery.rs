//! Recognizes a user who probably has an identity key elsewhere, and should import it instead of creating a new key.

use std::{fs::File, path::Path};

use djdns_api::{
    control::calls,
    report::{Member, PageSummary, StorageReason},
};
use djdns_base::key::PublicKey;

use crate::{Client, ClientError, Result};

/// An empty file in a data directory whose pages came from a backup.
const RESTORED_MARKER_FILE: &str = "restored";
/// The most pages that are searched for hosted participants (choice: people are in a few pages).
const PAGES_MAX: usize = 20;

/// Records that the client's data directory was restored from a backup, unless it has only the demonstration.
///
/// # Errors
/// If the node cannot be reached, or the file cannot be written.
pub(crate) fn mark_restored(client: &mut Client, data_dir: &Path) -> Result<()> {
    if list_non_demo_pages(client)?.is_empty() {
        return Ok(());
    }
    let path = data_dir.join(RESTORED_MARKER_FILE);
    File::create(&path)
        .map(drop)
        .map_err(|error| ClientError::from_file_error("written", &path, &error))
}

/// Whether the pages of the client's data directory came from a backup.
pub(super) fn is_restored(client: &Client) -> bool {
    client.data_dir().is_ok_and(|dir| dir.join(RESTORED_MARKER_FILE).exists())
}

/// Whether a key seems to be missing from `own`: the data directory was restored and there is no key at all, or the node
/// hosts a participant whose key is not here.
pub(super) fn is_key_elsewhere(client: &mut Client, own: &[PublicKey]) -> bool {
    if is_restored(client) && own.is_empty() {
        return true;
    }
    let pages = list_non_demo_pages(client).unwrap_or_default();
    let Some(node) = pages.first().and_then(|_| client.node_key()) else { return false };
    let kept =
        pages.into_iter().filter(|page| page.kept.is_none_or(StorageReason::is_users_choice));
    kept.take(PAGES_MAX).any(|page| {
        let Ok(info) = client.page_info(&page.page_id.to_string()) else { return false };
        let Ok(seats) = client.seat_overview(&page.page_id.to_string()) else { return false };
        let mut hosted =
            info.roster.iter().filter(|participant| is_hosted_without_key(participant, node, own));
        hosted.any(|participant| !seats.is_lender(&participant.key, participant.node))
    })
}

/// The stored pages without the demonstration.
fn list_non_demo_pages(client: &mut Client) -> Result<Vec<PageSummary>> {
    let pages = client.call(calls::ListPages)?;
    Ok(pages.into_iter().filter(|page| !page.demonstration).collect())
}

fn is_hosted_without_key(participant: &Member, node: PublicKey, own: &[PublicKey]) -> bool {
    // Demonstration keys need no file.
    let demo = djdns_demo::participants().map(|(_, key)| key);
    participant.uses_node(node) && own.iter().copied().chain(demo).all(|key| key != participant.key)
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::Options;

    fn client(home: &Path) -> Client {
        Client::new(
            djdns_base::features::FeatureList::EMPTY,
            Options::default().data_dir(home.join("data")).key_dir(home.join("keys")),
        )
    }

    #[test]
    fn after_a_restore_the_advice_is_to_import() {
        let home = tempfile::tempdir().unwrap();
        let mut client = client(home.path());
        let data = home.path().join("data");
        let first_command = |client: &Client, name| {
            let message = client.key(name).unwrap_err().to_string();
            let import = message.find("key import").unwrap();
            let new = message.find("key new").unwrap();
            if import < new { "import" } else { "new" }
        };
        assert_eq!(first_command(&client, None), "new");
        assert!(!data.exists(), "advice creates no data directory");

        // The client keeps the directory locked while the advice is chosen.
        client.allow_creating_data_dir();
        mark_restored(&mut client, &data).unwrap();
        assert_eq!(first_command(&client, None), "new", "the demonstration needs no key");

        File::create(data.join(RESTORED_MARKER_FILE)).unwrap();
        assert_eq!([None, Some("ann")].map(|name| first_command(&client, name)), ["import"; 2]);
        client.new_key("ann", None).unwrap();
        assert_eq!(first_command(&client, Some("anne")), "new");
    }

    #[test]
    fn a_hosted_participant_has_a_key_somewhere() {
        let [ann, here, there] =
            [77, 78, 79].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let participant = |key, node| Member { node: Some(node), ..Member::example(key) };
        assert!(is_hosted_without_key(&participant(ann, here), here, &[]));
        assert!(!is_hosted_without_key(&participant(ann, here), here, &[ann]));
        assert!(!is_hosted_without_key(&participant(ann, there), here, &[]));
        let alice = djdns_demo::key("alice").unwrap().public();
        assert!(!is_hosted_without_key(&participant(alice, here), here, &[]));
    }
}
