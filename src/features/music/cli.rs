//! `djdns track`: the music that pages list.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    path::PathBuf,
};

use crate::api::Download;
use clap::{Args, Subcommand};
use djdns_api::{draft::PageSelector, grants::StoredAccess, text::steps};
use djdns_base::util::{
    message::{Message, message, step},
    plural::{singular_or_plural, size},
};
use djdns_cli::{
    args,
    context::CommandContext,
    json::contract::prints,
    output,
    propose::{ProposerArgs, batch, batch::ProposedBatchJson},
    secret_output::SecretOutput,
};
use djdns_client::{Client, ClientError, Result, secrets::SecretKind};
use djdns_daemon::certificate::machine_addresses;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    api::copies::{KeepResult, LastCopyPolicy},
    client::{AddOptions, PlayerLogin, Verification},
};
use crate::{
    client::{
        add::store_music,
        copies::{forget_music_with_prompt, keep_music_with_prompt},
        music_player, pin_music,
        unlist::{correct_album, unlist_music},
        verify_music,
    },
    correction::AlbumCorrection,
};

pub(crate) mod get;
mod list;

#[derive(Serialize, JsonSchema)]
pub(crate) struct KeepJson {
    page: String,
    copies: usize,
    /// In bytes.
    max_size: u64,
}

/// The advice for albums that did not fit.
const RUN_AGAIN_ADVICE: &str =
    "run this again when the other albums are final, or after a vote for more slots";

/// Share and play the music that pages list.
///
/// A page lists albums and tracks, as its members decide. The files are downloaded from all nodes that have
/// them, and each piece is verified. `djdns track player` shows how to connect a music player.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns track list music.ct")]
pub(crate) struct TrackCommand {
    #[command(subcommand)]
    what: TrackSubcommand,
}

#[derive(Subcommand)]
enum TrackSubcommand {
    /// Store an album or a file, and propose to list it in a page.
    ///
    /// Titles, artists, order and pictures come from the tags of the files: MP3, FLAC, Ogg, Opus, M4A, AAC, WAV, AIFF, APE,
    /// WavPack and Musepack. Music in other formats is left out, and the command then exits with 1. Every
    /// file is stored once, and served to other nodes from then on.
    ///
    /// A disc or a single file can be added later, and joins its album. A file replaces the track with its disc and
    /// number. That needs a yes on a terminal, or --yes.
    #[command(after_help = "EXAMPLE\n  djdns track add Album --page music.ct --as alice")]
    #[command(add = prints::<ProposedBatchJson>().or::<()>("if all is listed already").or::<Vec<String>>("with --no-propose"))]
    Add {
        /// Folders, which are searched for music, or single files
        #[arg(required = true, value_name = "ALBUM")]
        paths: Vec<PathBuf>,
        /// The page that will list the music: its name, or the first digits of its id [default: your only club]
        #[arg(long, value_name = "PAGE", value_parser = args::parse_page_selector)]
        page: Option<PageSelector>,
        /// Store and serve the files, and print their records instead
        #[arg(long)]
        no_propose: bool,
        /// Show what would be proposed, and store nothing
        #[arg(long, conflicts_with = "no_propose")]
        dry_run: bool,
        /// Do not ask before replacing listed tracks
        #[arg(long, conflicts_with = "no_propose")]
        yes: bool,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    /// List albums and their tracks.
    #[command(after_help = "EXAMPLE\n  djdns track list music.ct")]
    #[command(add = prints::<list::CatalogJson>())]
    List {
        /// Only the albums of this page
        #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
        page: Option<PageSelector>,
    },
    /// Fetch a track or an album from all peers that have it.
    ///
    /// An interrupted download resumes. Without --output the music is only stored in djdns, where players can open it.
    #[command(after_help = "EXAMPLE\n  djdns track get \"Blue Train\" -o BlueTrain.wav")]
    #[command(add = prints::<Vec<Download>>())]
    Get {
        #[command(flatten)]
        which: TrackOrAlbumArg,
        /// Also write it to this file, or its files into this folder. No file in a folder is replaced
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
        /// Do not ask before the file of --output is replaced
        #[arg(long)]
        yes: bool,
    },
    /// Check stored tracks against their hashes.
    #[command(after_help = "EXAMPLE\n  djdns track verify")]
    #[command(add = prints::<VerifyJson>())]
    Verify {
        /// Title, or the first digits of a hash [default: all tracks on this machine]
        #[arg(value_name = "NAME|HASH")]
        name: Option<String>,
    },
    /// Remove a track or an album from this machine.
    ///
    /// A machine that keeps the page's music takes no copy of it again, until `djdns track get` fetches it.
    #[command(after_help = "EXAMPLE\n  djdns track forget \"Blue Train\"")]
    #[command(add = prints::<Vec<String>>())]
    Forget {
        #[command(flatten)]
        which: TrackOrAlbumArg,
        /// Do not ask before deleting a last copy
        #[arg(long)]
        yes: bool,
    },
    /// Protect a track or an album from deletion when disk space is needed.
    #[command(after_help = "EXAMPLE\n  djdns track pin \"Blue Train\"")]
    #[command(add = prints::<Vec<String>>())]
    Pin {
        #[command(flatten)]
        which: TrackOrAlbumArg,
        /// Allow its deletion when disk space is needed
        #[arg(long)]
        off: bool,
    },
    /// Propose to correct an album: withdraw tracks, renumber, or change the title.
    ///
    /// All changes are one proposal. Stars and playlists keep their songs. Name a track by its number or its title.
    #[command(after_help = "EXAMPLE\n  djdns track edit Album --remove 2 --renumber --as alice")]
    #[command(group(clap::ArgGroup::new("correction").required(true).multiple(true)))]
    #[command(add = prints::<ProposedBatchJson>())]
    Edit {
        /// The album's title, or the first digits of its id
        album: String,
        /// The new title
        #[arg(long, value_name = "TEXT", group = "correction")]
        title: Option<String>,
        /// Withdraw this track; may be repeated
        #[arg(long, value_name = "TRACK", group = "correction")]
        remove: Vec<String>,
        /// Put these tracks first on their discs, such as 3,1,2, and renumber
        #[arg(long, value_name = "TRACKS", value_delimiter = ',', group = "correction")]
        order: Vec<String>,
        /// Number the tracks of each disc from 1, without gaps
        #[arg(long, group = "correction")]
        renumber: bool,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    /// Propose to remove an album or a track from its page.
    ///
    /// The files stay on this machine until `djdns track forget`.
    #[command(after_help = "EXAMPLE\n  djdns track unlist Album --as alice")]
    #[command(add = prints::<ProposedBatchJson>())]
    Unlist {
        #[command(flatten)]
        which: TrackOrAlbumArg,
        #[command(flatten)]
        casting: ProposerArgs,
    },
    /// Help to keep copies of all the music that a page lists.
    ///
    /// While this node runs, it downloads the tracks that have too few copies among the connected nodes. A host of a page
    /// does that by default, with 3 copies and 2G.
    ///
    /// An omitted option stays as you last set it. Copies beyond a lower limit are deleted at once. Last copies need a yes on a terminal, or --yes.
    #[command(after_help = "EXAMPLE\n  djdns track keep music.ct --copies 3 --max-size 50G")]
    #[command(add = prints::<KeepJson>())]
    Keep {
        /// The page: its name, or the first digits of its id
        #[arg(value_name = "PAGE", value_parser = args::parse_page_selector)]
        page: PageSelector,
        /// The number of copies on all nodes together; 0 stops keeping copies [default: 3]
        #[arg(long, value_name = "N")]
        copies: Option<usize>,
        /// The most disk space that this node uses for the copies, such as 50G [default: 20G]
        #[arg(long, value_name = "S", value_parser = args::size)]
        max_size: Option<u64>,
        /// Delete last copies beyond the limit too, without asking
        #[arg(long)]
        yes: bool,
    },
    /// Show how players sign in, by Subsonic or by a playlist.
    #[command(after_help = "EXAMPLE\n  djdns track player")]
    #[command(add = prints::<PlayerJson>())]
    Player,
}

/// A track or an album.
#[derive(Args)]
struct TrackOrAlbumArg {
    /// Title of a track or album, optionally with its artist, or the first digits of a hash
    #[arg(value_name = "NAME|HASH")]
    name: String,
}

impl TrackCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        match self.what {
            TrackSubcommand::Add { paths, page, no_propose, dry_run, yes, casting } => {
                if no_propose && (page.is_some() || casting.has_any_option()) {
                    context.show_note("note: --page, --as, --no-vote and --reason have no effect with --no-propose");
                }
                if no_propose {
                    return store_and_print_records(context, &paths);
                }

                let page = context.resolve_only_page(page).map_err(|_| {
                    ClientError::invalid(message!("the page is missing").step(step!(
                        "Name it with "
                        {"--page"}
                        ", or only store the files with "
                        {"--no-propose"}
                    )))
                })?;
                add_music(
                    context,
                    &page,
                    &paths,
                    &AddOptions {
                        propose: casting.options(),
                        dry_run,
                        yes,
                        ..AddOptions::default()
                    },
                )
            }
            TrackSubcommand::List { page } => list::run(context, page.as_deref()),
            TrackSubcommand::Get { which, output, yes } => {
                get::run(context, &which.name, output, yes)
            }
            TrackSubcommand::Verify { name } => verify_tracks(context, name.as_deref()),
            TrackSubcommand::Forget { which, yes } => {
                let tracks = forget_music_with_prompt(context, &which.name, yes)?;
                print_changed_tracks(context, &tracks, "is removed from this machine")
            }
            TrackSubcommand::Pin { which, off } => {
                let tracks = pin_music(context, &which.name, !off)?;
                print_changed_tracks(
                    context,
                    &tracks,
                    if off {
                        "may be deleted when disk space is needed"
                    } else {
                        "is pinned, and stays when disk space is needed"
                    },
                )
            }
            TrackSubcommand::Edit { album, title, remove, order, renumber, casting } => {
                let correction = AlbumCorrection { title, remove, order, renumber };
                let proposed = correct_album(context, &album, &correction, &casting.options())?;
                if proposed.changes.is_empty() && !context.json {
                    context.show_note("the album is like that already. Nothing to propose");
                    return Ok(());
                }
                batch::show(context, &proposed, false)
            }
            TrackSubcommand::Unlist { which, casting } => {
                let proposed = unlist_music(context, &which.name, &casting.options())?;
                batch::show(context, &proposed, false)
            }
            TrackSubcommand::Keep { page, copies, max_size, yes } => {
                configure_copies(context, page, copies, max_size, yes)
            }
            TrackSubcommand::Player => print_player_login(context),
        }
    }
}

fn add_music(
    context: &mut CommandContext,
    page: &str,
    paths: &[PathBuf],
    options: &AddOptions,
) -> Result<()> {
    let proposed = crate::client::add::add_music(context, page, paths, options)?;
    if options.dry_run {
        context.warn_of_omissions();
    }
    let Some(proposed) = proposed else {
        return if context.json { output::print_json(&()) } else { Ok(()) };
    };

    let left = proposed.groups_left_out;
    if left > 0 && !options.dry_run {
        context.report_omission(
            message!(
                "{left} {} not proposed, because you have no free slots",
                singular_or_plural(left, "album is", "albums are")
            )
            .cause("The files are stored")
            .step(RUN_AGAIN_ADVICE)
            .joined("; "),
        );
    }
    batch::show(context, &proposed, options.dry_run)
}

/// Stores files, and prints their records.
fn store_and_print_records(context: &mut CommandContext, paths: &[PathBuf]) -> Result<()> {
    let lines = store_music(context, paths)?;
    match context.json {
        true => output::print_json(&lines),
        false => output::print(&(lines.join("\n") + "\n")),
    }
}

/// Says what happened to each track.
fn print_changed_tracks(
    context: &CommandContext,
    tracks: &[super::client::Track],
    how: &str,
) -> Result<()> {
    tracks.iter().for_each(|track| context.show_note(format!("{} {how}", track.title)));
    if context.json { output::print_json(&content_hashes(tracks)) } else { Ok(()) }
}

fn content_hashes(tracks: &[super::client::Track]) -> Vec<String> {
    tracks.iter().map(|track| track.hash.to_string()).collect()
}

/// The result of `track verify` for programs.
#[derive(Serialize, JsonSchema)]
pub(crate) struct VerifyJson {
    correct: Vec<String>,
    damaged: Vec<String>,
}

fn verify_tracks(context: &mut CommandContext, name: Option<&str>) -> Result<()> {
    let Verification { correct, damaged } = verify_music(context, name)?;
    let checked =
        VerifyJson { correct: content_hashes(&correct), damaged: content_hashes(&damaged) };
    let titles = damaged.iter().zip(&checked.damaged);
    let titles: Vec<String> =
        titles.map(|(track, hash)| format!("{} ({})", track.title, &hash[..12])).collect();
    if context.json {
        output::print_json(&checked)?;
    }
    if !titles.is_empty() {
        return Err(ClientError::refused(
            message!("these tracks are damaged on disk: {}", titles.join(", "))
                .step(step!(["djdns track get"] " downloads the damaged pieces again")),
        ));
    }
    if context.json {
        return Ok(());
    }
    let are = singular_or_plural(checked.correct.len(), "track is", "tracks are");
    output::print(&format!("{} {are} correct\n", checked.correct.len()))
}

fn configure_copies(
    context: &mut CommandContext,
    page: PageSelector,
    copies: Option<usize>,
    max_size: Option<u64>,
    yes: bool,
) -> Result<()> {
    let policy = if yes { LastCopyPolicy::Delete } else { LastCopyPolicy::Stop };
    let KeepResult { copies, bytes_max, freed, .. } =
        keep_music_with_prompt(context, &page, copies, max_size, policy)?;
    if context.json {
        let kept = KeepJson { page, copies, max_size: bytes_max };
        return output::print_json(&kept);
    }

    if freed > 0 {
        context.show_note(format!("deleted {} of copies", size(freed)));
    }
    let limit = if bytes_max == u64::MAX { "none".to_owned() } else { size(bytes_max) };
    context.show_note(match copies {
        0 => message!("this node no longer keeps copies of the music of {page} for other nodes"),
        copies => Message::default()
            .step(step!(
                "this node helps to keep {copies} copies of the music of {page} while "
                ["djdns serve"]
                " runs"
            ))
            .cause(format!("Size limit: {limit}"))
            .step(step!(["djdns track list {page}"] " shows which tracks are on this machine"))
            .joined(". "),
    });
    Ok(())
}

/// The result of `track player` for programs.
#[derive(Serialize, JsonSchema)]
pub(crate) struct PlayerJson {
    #[serde(flatten)]
    login: PlayerLogin,
    /// The servers for players on other devices.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    servers: Vec<String>,
    /// The server for players with the password of a pass.
    #[serde(skip_serializing_if = "Option::is_none")]
    gateway: Option<String>,
}

/// What `djdns track player` needs to know of a later feature that serves players.
pub trait PlayerServer: Sync {
    /// The URL at which this node serves players on the internet, if it does.
    fn public_server(&self, _client: &mut Client) -> Result<Option<String>> {
        Ok(None)
    }
}

fn print_player_login(context: &mut CommandContext) -> Result<()> {
    let gateway = if context.daemon_runs()? {
        context.ask_features(<dyn PlayerServer>::public_server)?
    } else {
        None
    };
    let PlayerLogin { address, user, password } = music_player(context)?;
    context.note_unconfirmed(&|access| *access == StoredAccess::PlayerPassword)?;
    let url = |address: SocketAddr| format!("http://{address}");
    let servers: Vec<String> =
        address.into_iter().flat_map(addresses_for_other_devices).map(url).collect();
    let out = SecretOutput::open(SecretKind::PlayerPassword);
    if context.json {
        let login = PlayerLogin { address, user, password };
        return out.print_json(&PlayerJson { login, servers, gateway });
    }
    if address.is_none() && gateway.is_none() {
        return Err(ClientError::refused(
            message!("the server for music players is not running")
                .step(steps::start_daemon_with("Start "))
                .step(step!("If the address is in use, choose another with "["--content"]))
                .joined(". "),
        ));
    }
    let mut lines = Vec::new();
    if let Some(server) =
        servers.first().cloned().or(address.map(address_for_this_machine).map(url))
    {
        lines.push(format!("Subsonic players: server {server}, user {user}, password {password}"));
        let query = crate::http::access::format_password_query(&password);
        lines.push(format!("other players open a playlist: {server}/playlist/PAGE.m3u8{query}"));
    }
    if let [_, more @ ..] = &servers[..]
        && !more.is_empty()
    {
        lines.push(format!("the same server on other networks: {}", more.join(", ")));
    }
    if let Some(gateway) = &gateway {
        lines.push(format!(
            "phones, from anywhere: server {gateway}, user {user}, password on that page with a pass from `djdns gateway pass`"
        ));
    }
    out.print(&(lines.join("\n") + "\n"))?;
    if servers.is_empty() && gateway.is_none() {
        let port = address.map_or(0, |address| address.port());
        context.show_note(
            message!("only this machine can use this address")
                .step(step!(
                    "For devices on your network, list them in `allow` in the configuration, and start the daemon with "
                    ["--content 0.0.0.0:{port}"]
                ))
                .step(step!("If your club has a gateway, a phone can use it: see " ["djdns gateway pass --help"])),
        );
    }
    Ok(())
}

/// The addresses at which other devices reach a listener.
fn addresses_for_other_devices(listener: SocketAddr) -> Vec<SocketAddr> {
    let addresses = match listener.ip() {
        all if all.is_unspecified() => machine_addresses(all),
        own if own.to_canonical().is_loopback() => Vec::new(),
        one => vec![one],
    };
    addresses.into_iter().map(|address| SocketAddr::new(address, listener.port())).collect()
}

/// The address at which this machine reaches a listener.
fn address_for_this_machine(mut listener: SocketAddr) -> SocketAddr {
    match listener.ip() {
        IpAddr::V4(Ipv4Addr::UNSPECIFIED) => listener.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(Ipv6Addr::UNSPECIFIED) => listener.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    listener
}
