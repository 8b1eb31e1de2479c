//! Limits of music: files and tags, reviews, the Subsonic API, and what players save on this machine.
//!
//! Each saved file stays below `NOTE_BYTES_MAX` at these limits.

use std::time::Duration;

use djdns_base::limits::MIB;
use djdns_page::limits::ENTRY_BYTES_MAX;

/// Items in a list of albums or of random songs (the Subsonic API's own limit).
pub(crate) const PLAYER_LIST_ITEMS_MAX: usize = 500;
/// Bytes of the body of a request (choice: the ids of the longest playlist take 770 kB).
pub(crate) const PLAYER_FORM_BYTES_MAX: usize = MIB;
/// The same for a read-only server, which reads it before the password is checked (choice: it takes no playlists).
pub(crate) const PLAYER_READ_ONLY_FORM_BYTES_MAX: usize = 16 * 1024;
/// Requests that are worked on at a time (choice: a full sync of one player does not delay another player).
pub(crate) const PLAYER_WORKERS: usize = 4;
/// Players whose current song and random order are remembered (choice: a household has a tenth).
pub(crate) const PLAYER_SESSIONS_MAX: usize = 64;
/// How long a song counts as playing after it should have ended (choice: a short pause).
pub(crate) const PLAYER_PLAYING_GRACE: Duration = Duration::from_secs(300);
/// Songs, albums and artists with a star or a rating (choice: a file of 2 MB).
pub(crate) const PLAYER_STARS_MAX: usize = 50_000;
/// Songs with a play count. The least recently played song is dropped first (choice: a file of 2 MB).
pub(crate) const PLAYER_HISTORY_MAX: usize = 50_000;
/// Playlists (choice: more than a player's list can usefully show).
pub(crate) const PLAYER_PLAYLISTS_MAX: usize = 1000;
/// Songs in one playlist, or in the play queue (choice: a month of music).
pub(crate) const PLAYER_PLAYLIST_SONGS_MAX: usize = 10_000;
/// Songs in all playlists together (choice: 3.4 MB).
pub(crate) const PLAYER_PLAYLIST_ENTRIES_MAX: usize = 100_000;
/// Bookmarks (choice: one for each audio book of a large collection).
pub(crate) const PLAYER_BOOKMARKS_MAX: usize = 1000;
/// Bytes of the name of a playlist or of a player (choice: 66 characters in most scripts).
pub(crate) const PLAYER_NAME_BYTES_MAX: usize = 200;
/// Bytes of the comment on a playlist or a bookmark (choice: a short paragraph).
pub(crate) const PLAYER_COMMENT_BYTES_MAX: usize = 500;

/// Other files in the folder of an added file that are read to recognise its album (choice: twice a large box; a folder
/// with more is no album).
pub(crate) const MUSIC_FOLDER_FILES_MAX: usize = 5_000;
/// Values of one tag of a track, such as its artists (choice: more than the soloists of an opera).
pub(crate) const MUSIC_TAG_VALUES_MAX: usize = 32;
/// Bytes of texts and tags that are copied whole into the albums of one entry (choice: `track add` needs about half).
pub(crate) const MUSIC_ENTRY_COPIES_BYTES_MAX: usize = 2 * ENTRY_BYTES_MAX;
/// Words of a search that are compared (choice: more than an artist and a title have, and each costs a pass over the library).
pub(crate) const MUSIC_SEARCH_WORDS_MAX: usize = 32;
/// Folders within each other in which music is searched (choice: collections have five).
pub(crate) const MUSIC_FOLDER_DEPTH_MAX: usize = 32;
/// Bytes of a music file's tags or tables that are held in memory (choice: two of the largest pictures).
pub(crate) const MUSIC_TAGS_BYTES_MAX: u64 = 2 * CONTENT_PICTURE_BYTES_MAX as u64;
/// Songs of an album that can be played before voting (choice: a double album).
pub(crate) const REVIEW_SONGS_MAX: usize = 40;
/// The largest cover that is shown. Showing a proposal downloads it without a click (choice: a large photo).
pub(crate) const REVIEW_COVER_BYTES_MAX: u64 = 8 * MIB as u64;
/// The copies of each file that the keepers of a page aim at (choice: two are left while one is replaced).
pub(crate) const MUSIC_COPIES_DEFAULT: usize = 3;
/// Removed files of which a keeper takes no copy. The oldest entry is dropped first (choice: a thousand albums, in 740 kB).
pub(crate) const MUSIC_DECLINED_MAX: usize = 10_000;

/// How long a command waits until a peer has the content that it wants (choice: three rounds of questions).
pub(crate) const CONTENT_SOURCE_PATIENCE: Duration = Duration::from_secs(15);
/// Interval at which it is checked whether enough copies of a page's content exist (choice).
pub(crate) const CONTENT_COPIES_EVERY: Duration = Duration::from_secs(30);
/// The shortest pause between two such looks (choice: peers often come one after the other).
pub(crate) const CONTENT_COPIES_REST: Duration = Duration::from_secs(2);
/// How long a peer that left still counts as having its copies (choice: a restart takes less).
pub(crate) const CONTENT_GONE: Duration = Duration::from_secs(300);
/// Bytes of a picture of an album (choice: most have a tenth).
pub(crate) const CONTENT_PICTURE_BYTES_MAX: usize = 16 * MIB;
/// Connections of the content server at a time (choice: a few players, each with some).
pub(crate) const CONTENT_CONNECTIONS_MAX: usize = 64;
/// Silence after which the content server closes a connection (choice: a player that is paused opens another one).
pub(crate) const CONTENT_IDLE: Duration = Duration::from_secs(120);
