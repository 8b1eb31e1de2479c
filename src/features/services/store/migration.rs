//! Brings the file `services` of versions up to 0.9 to format 10.
//!
//! There, a share without options is a plain line: its page id, its port, `public` or `participants`, and its name.

use djdns_api::features::services::share::Share;
use djdns_base::id::Id;
use djdns_page::name::Name;
use djdns_store::{Store, files::SERVICES, migrate::MigrationStep};

use crate::share::encode_share;

pub(crate) const ENCODE_PLAIN_SHARES: MigrationStep =
    MigrationStep { format: 10, subject: "shared services", run: encode_plain_shares };

fn encode_plain_shares(store: &Store) -> anyhow::Result<()> {
    let stored = store.load_for_migration(SERVICES)?;
    let convert_line = |line: &str| match parse_plain_share(line) {
        Some(share) => encode_share(&share),
        None => format!("{line}\n"),
    };
    let converted: String = String::from_utf8_lossy(&stored).lines().map(convert_line).collect();
    if converted.as_bytes() != *stored {
        store.save_migrated(SERVICES, converted.as_bytes());
    }
    Ok(())
}

fn parse_plain_share(line: &str) -> Option<Share> {
    let mut words = line.splitn(4, ' ');
    let page = Id::from_hex(words.next()?)?;
    let port = words.next()?.parse().ok()?;
    let is_public = words.next()? == "public";
    let name = Name::parse(words.next()?).ok()?;
    Some(Share { page, is_public, ..Share::of_port(name, port) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::share::parse_shares;

    const PAGE: Id = Id::from_bytes([1; 32]);

    #[test]
    fn plain_shares_keep_their_visitors() {
        let share =
            |name, port| Share { page: PAGE, ..Share::of_port(Name::parse(name).unwrap(), port) };
        let films = share("films.club", 8096);
        let notes = Share { is_public: true, ..share("notes.club", 80) };
        let wiki = Share { is_unchecked: true, ..share("wiki.club", 81) };
        let others = encode_share(&wiki) + "lifetime AAAA\n";
        let old =
            format!("{PAGE} 8096 participants films.club.\n{PAGE} 80 public notes.club.\n{others}");

        let new = ENCODE_PLAIN_SHARES.convert(SERVICES, old.as_bytes());
        assert!(new.ends_with(others.as_bytes()));
        assert_eq!(Vec::from_iter(parse_shares(&new).into_values()), [wiki, films, notes]);
    }
}
