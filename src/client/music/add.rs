//! Stores music, and proposes its records.

use std::{
    collections::BTreeSet,
    fs::File,
    io::Read,
    path::{Path, PathBuf},
};

use super::{
    catalog::minutes,
    files::{self, TaggedFile, album_folder},
    listing,
    requests::{content, done},
    tags::{self, Tags},
};
use crate::{
    client::{
        Client, ClientError, ProposeOptions, ProposedBatch, Result, participant, propose::apply,
    },
    content::tree::Digester,
    control::content::{ContentAnswer, ContentRequest, Stored},
    demo,
    id::Id,
    limits::{CONTENT_BYTES_MAX, CONTENT_PIECE_BYTES, ENTRY_BYTES_MAX},
    page::{
        entry::Rdata,
        rdata::{self, Album, Style, Track},
        record::RecordType,
        zonefile::TTL_DEFAULT,
    },
    system,
};

/// Bytes of the tracks in one entry (choice: other records fit in the same entry).
const TRACKS_BYTES_MAX: usize = ENTRY_BYTES_MAX * 3 / 4;
/// Bytes that are sent to the node in one request.
const PART_BYTES: usize = 4 * CONTENT_PIECE_BYTES;

/// An album as it is proposed, or a part of a long one.
pub struct Prepared {
    /// The name at which it stands, if that is free.
    pub label: String,
    pub album: Album,
    pub tracks: Vec<Track>,
    pub cover: Option<Track>,
}

/// Options of [`Client::add_music`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct AddOptions {
    /// The signing key and the proposer's vote.
    pub propose: ProposeOptions,
    /// Only compares. Nothing is stored or proposed, and no key is unlocked.
    pub dry_run: bool,
}

impl Client {
    /// Stores music files, and proposes to list them in a page. Folders are searched, and notes name the tracks.
    ///
    /// Returns `None` if the page already lists all of them. Albums without a free slot are stored but not proposed:
    /// see [`ProposedBatch::left_out`].
    ///
    /// # Errors
    /// If a file cannot be read or is not music. Otherwise as [`Client::propose`].
    pub fn add_music(
        &mut self,
        page: &str,
        paths: &[PathBuf],
        options: &AddOptions,
    ) -> Result<Option<ProposedBatch>> {
        // First, because it may ask for a passphrase, and no connection should be open meanwhile.
        let key = match options.dry_run {
            true => None,
            false => Some(participant::signer(self, page, options.propose.key.as_deref())?),
        };
        let prepared = prepare(self, paths, options.dry_run)?;
        let author = match &key {
            Some(key) => key.public(),
            None => demo::key(demo::NAMES[0]).ok_or(ClientError::UnexpectedResponse)?.public(),
        };
        let (name, difference) = listing::compare(self, page, &author, prepared)?;
        if difference.entries.is_empty() {
            self.note(format!("{name} already lists all of this music"));
            return Ok(None);
        }
        apply::offer(self, page, &name, difference, key.as_ref(), &options.propose).map(Some)
    }

    /// Stores and serves music files without proposing them. Returns their records as lines of a zone file.
    ///
    /// # Errors
    /// If a file cannot be read or is not music.
    pub fn store_music(&mut self, paths: &[PathBuf]) -> Result<Vec<String>> {
        Ok(prepare(self, paths, false)?.iter().flat_map(lines).collect())
    }
}

/// Finds, stores and describes the albums at these paths.
fn prepare(client: &mut Client, paths: &[PathBuf], dry_run: bool) -> Result<Vec<Prepared>> {
    let albums = files::collect(client, paths)?;
    let mut prepared = Vec::new();
    for (n, files) in albums.iter().enumerate() {
        prepared.extend(describe(client, files, dry_run, (n + 1, albums.len()))?);
    }
    Ok(prepared)
}

/// Stores the files of an album, and describes it.
fn describe(
    client: &mut Client,
    files: &[TaggedFile],
    dry_run: bool,
    (number, count): (usize, usize),
) -> Result<Vec<Prepared>> {
    let Some(first) = files.first() else { return Ok(Vec::new()) };
    let any = |text: &dyn Fn(&Tags) -> &str| {
        let texts = files.iter().map(|file| text(&file.tags));
        texts.into_iter().find(|text| !text.is_empty()).unwrap_or_default().to_owned()
    };
    let artists: BTreeSet<&str> = files.iter().map(|file| file.tags.artist.as_str()).collect();
    let artist = match any(&|tags| &tags.album_artist) {
        artist if !artist.is_empty() => artist,
        _ if artists.len() == 1 => first.tags.artist.clone(),
        _ => "Various artists".to_owned(),
    };
    let (title, date) = (first.tags.album.clone(), any(&|tags| &tags.date));
    let shown: Vec<&str> =
        [title.as_str(), &artist, &date].into_iter().filter(|text| !text.is_empty()).collect();
    let shown = if shown.is_empty() { "Single tracks".to_owned() } else { shown.join(", ") };
    client.note(if count > 1 { format!("{shown} ({number} of {count})") } else { shown });
    let created = system::now();
    let mut tracks = Vec::new();
    for (n, file) in files.iter().enumerate() {
        let Tags { title, artist, album, duration, media_type, .. } = &file.tags;
        client.note(format!("  {:2} {title} ({})", n + 1, minutes(*duration)));
        let Stored { content, size, root } = store_file(client, &file.path, dry_run)?;
        tracks.push(Track {
            title: title.clone(),
            artist: artist.clone(),
            album: album.clone(),
            duration: *duration,
            content,
            size,
            media_type: (*media_type).to_owned(),
            created,
            root,
        });
    }
    let cover = match picture(client, files) {
        Some(bytes) => Some(cover(client, &bytes, &title, created, dry_run)?),
        None => None,
    };
    let label = label(&artist, &title, &first.tags.title);
    let parts = split(tracks);
    let count = parts.len();
    let part = |(n, tracks): (usize, Vec<Track>)| Prepared {
        label: if n == 0 { label.clone() } else { format!("{label}-part-{}", n + 1) },
        album: Album {
            title: if count == 1 {
                title.clone()
            } else {
                format!("{title} ({} of {count})", n + 1)
            },
            artist: artist.clone(),
            date: date.clone(),
            cover: cover.as_ref().map(|cover| cover.content),
            tracks: tracks.iter().map(|track| track.content).collect(),
        },
        tracks,
        cover: cover.clone(),
    };
    Ok(parts.into_iter().enumerate().map(part).collect())
}

/// Divides the tracks of a long album, so that each part fits into an entry.
fn split(tracks: Vec<Track>) -> Vec<Vec<Track>> {
    let (mut parts, mut bytes) = (vec![Vec::new()], 0);
    for track in tracks {
        // Its record, and its hash in that of the album.
        let length = track.to_rdata().len() + 65;
        if bytes + length > TRACKS_BYTES_MAX {
            parts.push(Vec::new());
            bytes = 0;
        }
        bytes += length;
        parts.last_mut().into_iter().for_each(|part| part.push(track.clone()));
    }
    parts
}

/// The picture of an album: from its tags, or from its folder.
fn picture(client: &Client, files: &[TaggedFile]) -> Option<Vec<u8>> {
    if let Some(picture) =
        files.iter().filter(|file| file.tags.has_picture).find_map(|file| tags::picture(&file.path))
    {
        return Some(picture);
    }
    let path = &files.first()?.path;
    let folders: BTreeSet<PathBuf> =
        path.parent().map(Path::to_owned).into_iter().chain([album_folder(path)]).collect();
    folders.iter().rev().find_map(|folder| tags::picture_in(folder, &|why| client.note(why)))
}

fn cover(
    client: &mut Client,
    bytes: &[u8],
    title: &str,
    created: u64,
    dry_run: bool,
) -> Result<Track> {
    let stored = store(client, bytes, &mut |_| {}, bytes.len() as u64, dry_run)?;
    Ok(Track {
        title: tags::plain(&format!("Cover of {title}")),
        artist: String::new(),
        album: String::new(),
        duration: 0,
        content: stored.content,
        size: stored.size,
        media_type: tags::picture_type(bytes).unwrap_or("image/jpeg").to_owned(),
        created,
        root: stored.root,
    })
}

fn store_file(client: &mut Client, path: &Path, dry_run: bool) -> Result<Stored> {
    let failed = |error: std::io::Error| ClientError::file("read", path, &error);
    let file = File::open(path).map_err(failed)?;
    let size = file.metadata().map_err(failed)?.len();
    if size > CONTENT_BYTES_MAX {
        let (path, most) = (path.display(), CONTENT_BYTES_MAX >> 30);
        return Err(ClientError::refused(format!(
            "{path} is too large\nThe limit for a track is {most} GiB"
        )));
    }
    let mut progress = client.progress();
    let label = if dry_run { "hashing" } else { "storing" };
    store(client, file, &mut |done| progress.tell(label, done, size), size, dry_run)
}

/// Sends bytes to the node, or only hashes them.
fn store(
    client: &mut Client,
    mut from: impl Read,
    tell: &mut dyn FnMut(u64),
    size: u64,
    dry_run: bool,
) -> Result<Stored> {
    let mut digester = Digester::default();
    if !dry_run {
        done(client, ContentRequest::Add)?;
    }
    let mut at = 0;
    loop {
        let mut part = Vec::with_capacity(PART_BYTES.min(size as usize + 1));
        let read = from.by_ref().take(PART_BYTES as u64).read_to_end(&mut part);
        read.map_err(|error| {
            ClientError::refused(format!("reading the music file failed after {at} bytes: {error}"))
        })?;
        if part.is_empty() {
            break;
        }
        at += part.len() as u64;
        match dry_run {
            true => digester.update(&part),
            false => done(client, ContentRequest::Part(Rdata(part.into())))?,
        }
        tell(at);
    }
    if at != size {
        return Err(ClientError::refused(format!(
            "a file changed from {size} to {at} bytes while it was read. Nothing was proposed"
        )));
    }
    if dry_run {
        let digested =
            digester.finish().ok_or_else(|| ClientError::refused("the file is empty"))?;
        let (size, root) = (digested.tree.size(), digested.tree.root());
        return Ok(Stored { content: digested.content, size, root });
    }
    match content(client, ContentRequest::Finish)? {
        ContentAnswer::Stored(stored) => Ok(stored),
        _ => Err(ClientError::UnexpectedResponse),
    }
}

/// The name at which an album stands in its page: `john-coltrane-blue-train`.
fn label(artist: &str, album: &str, track: &str) -> String {
    let text = format!("{artist} {}", if album.is_empty() { track } else { album });
    let mut label = String::new();
    for c in text.to_lowercase().chars() {
        match c {
            c if c.is_ascii_alphanumeric() => label.push(c),
            _ if label.ends_with('-') || label.is_empty() => {}
            _ => label.push('-'),
        }
    }
    label.truncate(40);
    let label = label.trim_matches('-');
    // Other scripts leave nothing readable.
    match label.len() {
        0..3 => format!("album-{}", &Id::hash(&[text.as_bytes()]).to_string()[..8]),
        _ => label.to_owned(),
    }
}

/// The records as lines of a zone file.
fn lines(prepared: &Prepared) -> Vec<String> {
    let tracks = prepared.tracks.iter().chain(&prepared.cover).map(Track::to_rdata);
    let records = tracks.map(|data| (RecordType::TRACK, data));
    let records = records.chain([(RecordType::ALBUM, prepared.album.to_rdata())]);
    let line = |(rtype, data): (RecordType, Vec<u8>)| {
        let mut text = format!("{} {TTL_DEFAULT} {rtype}", prepared.label);
        rdata::write_text(rtype, &data, Style::Mnemonic, &mut text);
        text
    };
    records.map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn albums_get_readable_labels() {
        assert_eq!(label("John Coltrane", "Blue Train!", "x"), "john-coltrane-blue-train");
        assert_eq!(label("", "", "Song"), "song");
        assert!(label("", "東京", "x").starts_with("album-"));
        assert!(label(&"a b".repeat(100), "", "x").len() <= 40);
    }
}
