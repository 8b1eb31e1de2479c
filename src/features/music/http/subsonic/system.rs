//! The calls about the server and its user, and the calls for features that djdns does not have.

use super::{
    auth::USER,
    call::SubsonicCall,
    query::{MUSIC_FOLDER_ID, SubsonicError, SubsonicResult},
    writer::SubsonicWriter,
};

const OPEN_SUBSONIC_EXTENSIONS: [&str; 4] =
    ["apiKeyAuthentication", "formPost", "indexBasedQueue", "topSongsByArtistId"];

/// The user's permissions. `commentRole` covers ratings, and `coverArtRole` means changing covers.
const USER_ROLES: [(&str, bool); 12] = [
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
const WRITE_ROLES: [&str; 2] = ["playlistRole", "commentRole"];

pub(super) fn write_extensions(out: &mut SubsonicWriter) {
    out.write_list("openSubsonicExtensions", OPEN_SUBSONIC_EXTENSIONS, |out, name| {
        out.write_text("name", name).write_single_number_list("versions", 1);
    });
}

pub(super) fn get_license(out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("license", |out| {
        out.write_bool("valid", true);
    });
    Ok(())
}

pub(super) fn get_token_info(out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("tokenInfo", |out| {
        out.write_text("username", USER);
    });
    Ok(())
}

/// Refuses a `username` other than the only user's.
pub(super) fn check_user(call: &SubsonicCall<'_>) -> SubsonicResult {
    match call.query.get_non_empty("username") {
        None | Some(USER) => Ok(()),
        Some(_) => Err(SubsonicError::not_found("user")),
    }
}

pub(super) fn get_user(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    check_user(call)?;
    out.write_object("user", |out| write_user(call, out));
    Ok(())
}

pub(super) fn get_users(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("users", |out| out.write_list("user", [()], |out, ()| write_user(call, out)));
    Ok(())
}

fn write_user(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) {
    let may_save = !call.state.is_read_only;
    // Some players report plays only if scrobbling is enabled. The plays stay on this machine.
    out.write_text("username", USER).write_bool("scrobblingEnabled", may_save);
    for (role, is_granted) in USER_ROLES {
        out.write_bool(role, is_granted && (may_save || !WRITE_ROLES.contains(&role)));
    }
    out.write_single_number_list("folder", MUSIC_FOLDER_ID);
}

/// The library follows the pages, so there is never anything to scan.
pub(super) fn get_scan_status(call: &SubsonicCall<'_>, out: &mut SubsonicWriter) -> SubsonicResult {
    out.write_object("scanStatus", |out| {
        out.write_bool("scanning", false).write_long("count", call.index.songs.len() as u64);
    });
    Ok(())
}

/// A list of something that djdns does not have is empty, a single item is not found, and a change is forbidden.
pub(super) fn handle_unsupported_feature(
    method: &str,
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    let mut empty =
        |object: &str, list: &str| out.write_object(object, |out| out.write_empty_list(list));
    let not_found = |parameter: &str, what: &str| -> SubsonicResult {
        call.query.required(parameter)?;
        Err(SubsonicError::not_found(what))
    };
    match method {
        "getPodcasts" if call.query.get_non_empty("id").is_some() => {
            return not_found("id", "podcast");
        }
        "getPodcasts" => empty("podcasts", "channel"),
        "getNewestPodcasts" => empty("newestPodcasts", "episode"),
        "getInternetRadioStations" => empty("internetRadioStations", "internetRadioStation"),
        "getShares" => empty("shares", "share"),
        "getChatMessages" => empty("chatMessages", "chatMessage"),
        "getVideos" => empty("videos", "video"),
        "getLyrics" => out.write_object("lyrics", |out| out.write_element_value("")),
        "getLyricsBySongId" => {
            call.require_song("id")?;
            empty("lyricsList", "structuredLyrics");
        }
        "getSonicSimilarTracks" => {
            call.require_song("id")?;
            out.write_empty_list("sonicMatch");
        }
        "findSonicPath" => {
            call.require_song("startSongId").and(call.require_song("endSongId"))?;
            out.write_empty_list("sonicMatch");
        }
        "getPodcastEpisode" => return not_found("id", "podcast episode"),
        "getVideoInfo" | "getCaptions" | "hls" | "hls.m3u8" => return not_found("id", "video"),
        "getAvatar" => return not_found("username", "avatar"),
        _ => return Err(unsupported_method_error(method)),
    }
    Ok(())
}

fn unsupported_method_error(method: &str) -> SubsonicError {
    SubsonicError::forbidden(match method {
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
            return SubsonicError::other("djdns does not transcode. Use stream");
        }
        _ => return SubsonicError::other("This method is not supported"),
    })
}
