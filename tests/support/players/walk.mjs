// Walks the whole library by folders with the npm package subsonic-api, and prints the rows of library.py as JSON.
//
//   node walk.mjs PACKAGE-FOLDER URL API-KEY
import assert from "node:assert/strict";
import { createHash } from "node:crypto";

const [folder, url, apiKey] = process.argv.slice(2);
const { default: SubsonicAPI } = await import(`${folder}/lib/index.js`);
const api = new SubsonicAPI({ url, auth: { apiKey } });

const names = (items) => items.map((item) => item.name);
const ids = (items) => items.map((item) => item.id);

async function pages(request) {
  const items = [];
  for (let page; (page = await request(7, items.length)).length; ) items.push(...page);
  return items;
}

const albums = new Map();
for (const artist of (await api.getIndexes()).indexes.index.flatMap((index) => index.artist)) {
  assert.equal((await api.getArtistInfo({ id: artist.id })).status, "ok");
  for (const album of (await api.getMusicDirectory({ id: artist.id })).directory.child) albums.set(album.id, album);
}

const rows = [];
const songs = [];
for (const album of albums.values()) {
  assert.ok(album.isDir);
  assert.equal((await api.getAlbumInfo({ id: album.id })).status, "ok");
  for (const song of (await api.getMusicDirectory({ id: album.id })).directory.child) {
    const file = Buffer.from(await (await api.download({ id: song.id })).arrayBuffer());
    assert.equal(file.length, song.size);
    const hash = createHash("sha256").update(file).digest("hex");
    rows.push([album.title, names(album.artists), album.year, song.discNumber, song.track, song.title, names(song.artists), names(song.genres), hash]);
    songs.push(song.id);
  }
}

const listed = await pages(async (size, offset) => (await api.getAlbumList({ type: "newest", size, offset })).albumList.album);
assert.deepEqual(ids(listed).sort(), [...albums.keys()].sort());
const found = await pages(async (songCount, songOffset) => (await api.search2({ query: '""', songCount, songOffset })).searchResult2.song);
assert.deepEqual(ids(found).sort(), [...songs].sort());

const { id } = (await api.createPlaylist({ name: "New", songId: songs.slice(0, 3) })).playlist;
await api.updatePlaylist({ playlistId: id, name: "From JavaScript", comment: "a\nb", songIndexToRemove: [0, 2], songIdToAdd: [songs[9]] });
const { playlist } = await api.getPlaylist({ id });
assert.deepEqual([playlist.name, playlist.comment, ids(playlist.entry)], ["From JavaScript", "a\nb", [songs[1], songs[9]]]);
await api.star({ id: songs.slice(8, 10) });
await api.unstar({ id: songs[8] });
const starred = ids((await api.getStarred()).starred.song);
assert.ok(starred.includes(songs[9]) && !starred.includes(songs[8]));

console.log(JSON.stringify(rows));
