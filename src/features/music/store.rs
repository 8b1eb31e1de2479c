//! The files of music in a data directory, besides the content store.

use crate::store::files::files;

files! {
    PLAYER_PASSWORD = "player-password" Secret Password, WithKeys, "the password for music players";
    KEEPS = "keeps" Choice Framed(*b"djdnske1"), Always, "the pages whose music is kept";
    UNLISTED_COPIES = "unlisted-copies" Cache Framed(*b"djdnsuc1"), Never, "since when no page lists each kept music file";
    "player-stars" Choice Framed(*b"djdnspl1"), Always, "the stars of players";
    "player-history" Choice Framed(*b"djdnspl1"), Always, "the play counts";
    "player-playlists" Choice Framed(*b"djdnspl1"), Always, "the playlists";
    "player-queue" Choice Framed(*b"djdnspl1"), Always, "the play queue";
}
