//! `djdns track get`: fetches content, and writes it to files.

use std::{fs, path::PathBuf};

use crate::{
    cli::{context::Context, out::Out, output},
    client::{ClientError, Result},
    features::music::{api::Fetched, client::Selection},
};

/// Fetches a track or album, and writes it to `output` if that is given.
pub fn run(context: &mut Context, name: &str, output: Option<PathBuf>) -> Result<()> {
    let Selection { tracks, is_album, .. } = context.find_music(name)?;
    let is_stdout = output.as_ref().is_some_and(|path| path.as_os_str() == "-");
    if is_album && is_stdout {
        return Err(ClientError::invalid(
            "an album cannot be written to standard output. Name a folder",
        ));
    }
    let folder = output.as_ref().filter(|path| !is_stdout && (is_album || path.is_dir()));
    if let Some(folder) = folder {
        fs::create_dir_all(folder).map_err(|error| ClientError::file("made", folder, &error))?;
    }
    let mut all = Vec::new();
    for track in &tracks {
        let fetched = context.fetch_track(track)?;
        for (peer, count) in &fetched.faulty_peers {
            context
                .note(format!("{peer} sent {count} corrupt pieces, which were downloaded again"));
        }
        let path = match (&output, folder) {
            (_, Some(folder)) => Some(folder.join(&track.file_name)),
            (output, None) => output.clone(),
        };
        match path {
            Some(path) => {
                let mut out = Out::open(Some(&path))?;
                context.read_track(track, &fetched, &mut |bytes| out.write(bytes))?;
                out.finish()?;
                if !is_stdout {
                    context.note(format!("{} is written to {}", track.title, path.display()));
                }
            }
            None => {
                context
                    .note(format!("{} is on this machine, and players can open it", track.title));
            }
        }
        all.push(Fetched { size: fetched.size, liars: fetched.faulty_peers });
    }
    if context.json && !is_stdout { output::print_json(&all) } else { Ok(()) }
}
