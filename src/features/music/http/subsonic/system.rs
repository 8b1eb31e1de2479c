//! The calls about the server and its user, and the calls for features that djdns does not have.

use super::{
    auth::USER,
    call::Call,
    query::{Handled, MUSIC_FOLDER, Refusal},
    writer::Writer,
};

const EXTENSIONS: [&str; 4] =
    ["apiKeyAuthentication", "formPost", "indexBasedQueue", "topSongsByArtistId"];

/// The user's permissions. `commentRole` covers ratings, and `coverArtRole` means changing covers.
const ROLES: [(&str, bool); 12] = [
    ("adminRole", false),
    ("settingsRole", false),
    ("downloadRole", true),
    ("uploadRole", false),
    ("playlistRole", true),
    ("coverArtRole", false),
    ("commentRole", true),
    ("podcastRole", false),
    ("streamRole", true),
    ("jukeboxRole", false),
    ("shareRole", false),
    ("videoConversionRole", false),
];

/// The permissions that a read-only server does not grant.
const SAVING_ROLES: [&str; 2] = ["playlistRole", "commentRole"];

pub(super) fn extensions(out: &mut Writer) {
    out.list("openSubsonicExtensions", EXTENSIONS, |out, name| {
        out.text("name", name).one_number("versions", 1);
    });
}

pub(super) fn license(out: &mut Writer) -> Handled {
    out.object("license", |out| {
        out.flag("valid", true);
    });
    Ok(())
}

pub(super) fn token_info(out: &mut Writer) -> Handled {
    out.object("tokenInfo", |out| {
        out.text("username", USER);
    });
    Ok(())
}

/// Refuses a `username` other than the only user's.
pub(super) fn check_user(call: &Call<'_>) -> Handled {
    match call.query.given("username") {
        None | Some(USER) => Ok(()),
        Some(_) => Err(Refusal::not_found("user")),
    }
}

pub(super) fn user(call: &Call<'_>, out: &mut Writer) -> Handled {
    check_user(call)?;
    out.object("user", |out| write_user(call, out));
    Ok(())
}

pub(super) fn users(call: &Call<'_>, out: &mut Writer) -> Handled {
    out.object("users", |out| out.list("user", [()], |out, ()| write_user(call, out)));
    Ok(())
}

fn write_user(call: &Call<'_>, out: &mut Writer) {
    let may_save = !call.state.is_read_only;
    // Some players report plays only if scrobbling is enabled. The plays stay on this machine.
    out.text("username", USER).flag("scrobblingEnabled", may_save);
    for (role, is_granted) in ROLES {
        out.flag(role, is_granted && (may_save || !SAVING_ROLES.contains(&role)));
    }
    out.one_number("folder", MUSIC_FOLDER);
}

/// The library follows the pages, so there is never anything to scan.
pub(super) fn scan_status(call: &Call<'_>, out: &mut Writer) -> Handled {
    out.object("scanStatus", |out| {
        out.flag("scanning", false).long("count", call.index.songs.len() as u64);
    });
    Ok(())
}

/// A list of something that djdns does not have is empty, a single item is not found, and a change is forbidden.
pub(super) fn absent(method: &str, call: &Call<'_>, out: &mut Writer) -> Handled {
    let mut empty = |object: &str, list: &str| out.object(object, |out| out.empty_list(list));
    let not_found = |parameter: &str, what: &str| -> Handled {
        call.query.required(parameter)?;
        Err(Refusal::not_found(what))
    };
    match method {
        "getPodcasts" if call.query.given("id").is_some() => return not_found("id", "podcast"),
        "getPodcasts" => empty("podcasts", "channel"),
        "getNewestPodcasts" => empty("newestPodcasts", "episode"),
        "getInternetRadioStations" => empty("internetRadioStations", "internetRadioStation"),
        "getShares" => empty("shares", "share"),
        "getChatMessages" => empty("chatMessages", "chatMessage"),
        "getVideos" => empty("videos", "video"),
        "getLyrics" => out.object("lyrics", |out| out.value("")),
        "getLyricsBySongId" => {
            call.song("id")?;
            empty("lyricsList", "structuredLyrics");
        }
        "getSonicSimilarTracks" => {
            call.song("id")?;
            out.empty_list("sonicMatch");
        }
        "findSonicPath" => {
            call.song("startSongId").and(call.song("endSongId"))?;
            out.empty_list("sonicMatch");
        }
        "getPodcastEpisode" => return not_found("id", "podcast episode"),
        "getVideoInfo" | "getCaptions" | "hls" | "hls.m3u8" => return not_found("id", "video"),
        "getAvatar" => return not_found("username", "avatar"),
        _ => return Err(unsupported(method)),
    }
    Ok(())
}

fn unsupported(method: &str) -> Refusal {
    Refusal::forbidden(match method {
        "createUser" | "updateUser" | "deleteUser" => "djdns has only one user for players",
        "changePassword" => "Change the password in the file player-password of djdns",
        "createShare" | "updateShare" | "deleteShare" => "djdns has no public shares",
        "createPodcastChannel"
        | "deletePodcastChannel"
        | "deletePodcastEpisode"
        | "downloadPodcastEpisode"
        | "refreshPodcasts" => "djdns has no podcasts",
        "createInternetRadioStation"
        | "updateInternetRadioStation"
        | "deleteInternetRadioStation" => "djdns has no radio stations",
        "addChatMessage" => "djdns has no chat",
        "jukeboxControl" => "djdns has no jukebox",
        "getTranscodeDecision" | "getTranscodeStream" => {
            return Refusal::other("djdns does not transcode. Use stream");
        }
        _ => return Refusal::other("This method is not supported"),
    })
}
