//! `djdns track get`: fetches content, and writes it to files.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader},
    path::{Path, PathBuf},
};

use djdns_base::{
    id::{Id, sha256::Hasher},
    util::message::message,
};
use djdns_cli::{
    context::CommandContext,
    out::{OutputDestination, OutputPlace, is_stdout_path},
    output,
};
use djdns_client::{ClientError, Result};

use crate::{
    api::Download,
    client::{Selection, Track, catalog::find_music, read_track},
};

/// Where a track is written.
enum Destination {
    /// Only into the data directory.
    Store,
    Stdout,
    /// The file that the user has named, which may be replaced.
    Named(PathBuf, OutputPlace),
    /// A free name in the folder that the user has named.
    New(PathBuf),
    /// This file already has the track's bytes.
    Equal(PathBuf),
}

/// Fetches a track or album, and writes it to `output` if that is given. `yes` replaces a named file without a question.
pub(crate) fn run(
    context: &mut CommandContext,
    name: &str,
    output: Option<PathBuf>,
    yes: bool,
) -> Result<()> {
    let Selection { tracks, is_album, .. } = find_music(context, name)?;
    let is_stdout = output.as_deref().is_some_and(is_stdout_path);
    if is_album && is_stdout {
        return Err(ClientError::invalid(
            message!("an album cannot be written to standard output")
                .step("Name a folder")
                .joined(". "),
        ));
    }

    // All destinations are checked first, so that a refusal leaves no half album.
    let mut destinations = Vec::new();
    for track in &tracks {
        destinations.push(match &output {
            None => Destination::Store,
            Some(_) if is_stdout => Destination::Stdout,
            Some(folder) if is_album || folder.is_dir() => destination_in_folder(folder, track)?,
            Some(file) => destination_for_named_file(context, file, track, yes)?,
        });
    }
    if is_album && let Some(folder) = &output {
        fs::create_dir_all(folder)
            .map_err(|error| ClientError::from_file_error("made", folder, &error))?;
    }

    let mut all = Vec::new();
    for (track, destination) in tracks.iter().zip(&destinations) {
        all.push(fetch_track(context, track, destination)?);
    }
    if context.json && !is_stdout { output::print_json(&all) } else { Ok(()) }
}

fn fetch_track(
    context: &mut CommandContext,
    track: &Track,
    destination: &Destination,
) -> Result<Download> {
    let fetched = crate::client::fetch_track(context, track)?;
    for (peer, count) in &fetched.faulty_peers {
        context
            .show_note(format!("{peer} sent {count} corrupt pieces, which were downloaded again"));
    }

    let out = match destination {
        Destination::Store | Destination::Equal(_) => None,
        Destination::Stdout => Some(OutputDestination::Stdout),
        Destination::Named(_, place) => Some(place.open()?),
        Destination::New(path) => Some(OutputDestination::create_new(path)?),
    };
    if let Some(mut out) = out {
        read_track(context, track, &fetched, &mut |bytes| out.write(bytes))?;
        out.finish()?;
    }

    let title = &track.title;
    match destination {
        Destination::Stdout => {}
        Destination::Store => {
            context.show_note(format!("{title} is on this machine, and players can open it"));
        }
        Destination::Named(path, _) | Destination::New(path) => {
            context.show_note(format!("{title} is written to {}", path.display()));
        }
        Destination::Equal(path) => {
            context.show_note(format!("{title} is already in {}", path.display()));
        }
    }
    Ok(fetched)
}

/// The place of a track in a folder. The track's title gives the name, so a file with that name is never replaced.
fn destination_in_folder(folder: &Path, track: &Track) -> Result<Destination> {
    let path = folder.join(&track.file_name);
    if path.symlink_metadata().is_err() {
        return Ok(Destination::New(path));
    }
    if file_matches_track(&path, track) {
        return Ok(Destination::Equal(path));
    }

    Err(ClientError::refused(
        message!(
            "nothing was written, because the folder has another file with the name of a track"
        )
        .step(format!("Move {} away, or name another folder", path.display())),
    ))
}

/// The file that the user has named. Losing other contents needs consent.
fn destination_for_named_file(
    context: &mut CommandContext,
    path: &Path,
    track: &Track,
    yes: bool,
) -> Result<Destination> {
    let place = OutputPlace::check(context, Some(path), &|_| file_matches_track(path, track), yes)?;
    Ok(Destination::Named(path.to_owned(), place))
}

/// Whether a path leads to a regular file with the bytes of a track.
fn file_matches_track(path: &Path, track: &Track) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.len() == track.size)
        && hash_file(path).is_ok_and(|hash| hash == track.hash)
}

fn hash_file(path: &Path) -> io::Result<Id> {
    let mut file = BufReader::new(File::open(path)?);
    let mut hasher = Hasher::default();
    loop {
        let bytes = file.fill_buf()?;
        if bytes.is_empty() {
            return Ok(hasher.finish());
        }
        hasher.update(bytes);
        let length = bytes.len();
        file.consume(length);
    }
}
