//! Tests of the Subsonic API with a small shelf.

use std::sync::Arc;

use hyper::body::Bytes;

use md5::{Digest, Md5};

use super::*;
use crate::{
    http::music::gateway::{Content, PeerRow, Peering, Reading, Source},
    id::Id,
    music::library::Shelf,
    page::{
        entry::{Rdata, RecordSet, RecordSets},
        name::{Name, Owner},
        rdata::{Album, Track},
        record::RecordType,
    },
};

struct Sample(Arc<Shelf>);

struct Bits(Vec<u8>);

impl Source for Bits {
    fn read(&self, at: u64, most: usize) -> Reading<'_> {
        let from = at as usize;
        let part = self.0[from..(from + most).min(self.0.len())].to_vec();
        Box::pin(async move { Ok(Bytes::from(part)) })
    }
}

impl Library for Sample {
    fn shelf(&self) -> Arc<Shelf> {
        self.0.clone()
    }

    fn me(&self) -> PeerRow {
        PeerRow { peer_id: "me".into(), host: "127.0.0.1".into(), port: 1, available_tracks: 2 }
    }

    fn peers(&self) -> Peering<'_> {
        Box::pin(async { Vec::new() })
    }

    fn open(&self, track: &Track) -> Option<Box<dyn Source>> {
        Some(Box::new(Bits(vec![7; track.size as usize])))
    }

    fn password(&self) -> Option<String> {
        Some("sesame".to_owned())
    }
}

fn sample() -> Sample {
    let page = Name::parse("music.ct").unwrap();
    let owner = Owner::parse("best", &page).unwrap();
    let track = |title: &str, media_type: &str| Track {
        title: title.to_owned(),
        artist: "Zoë & \"Co\"".to_owned(),
        album: "Best".to_owned(),
        duration: 61,
        content: Id::hash(&[title.as_bytes()]),
        size: 100,
        media_type: media_type.to_owned(),
        created: 1_000_000_000,
        root: Id::ZERO,
    };
    let tracks = [
        track("One <b>", "audio/flac"),
        track("Two\u{1}", "audio/mpeg"),
        track("pic", "image/png"),
    ];
    let album = Album {
        title: "Best".to_owned(),
        artist: "Zoë & \"Co\"".to_owned(),
        date: "1999-05".to_owned(),
        cover: Some(tracks[2].content),
        tracks: vec![tracks[1].content, tracks[0].content],
    };
    let mut rdata: Vec<Rdata> = tracks.iter().map(|track| Rdata(track.to_rdata().into())).collect();
    rdata.sort();
    let sets = vec![
        RecordSet { rtype: RecordType::TRACK, ttl: 60, rdata },
        RecordSet {
            rtype: RecordType::ALBUM,
            ttl: 60,
            rdata: vec![Rdata(album.to_rdata().into())],
        },
    ];
    let sets = RecordSets::admit(sets, &owner, &page).unwrap();
    Sample(Arc::new(Shelf::new([(&page, &owner, &sets)].into_iter())))
}

const SIGNED: &str = "u=djdns&p=sesame&";

fn ask(method: &str, query: &str) -> String {
    let query = Query::read(query.as_bytes());
    match answer(method, &query, &HeaderMap::new(), &sample()).into_body() {
        Content::Whole(bytes) => String::from_utf8(bytes.to_vec()).unwrap(),
        Content::Stream(_) | Content::Head(_) => "a stream".to_owned(),
    }
}

#[test]
fn players_sign_in_in_each_way() {
    let token = data_encoding::HEXLOWER.encode(&Md5::digest(b"sesamec19b2d"));
    let check = |query: &str, expect: &str| {
        let said = ask("ping", query);
        assert!(said.contains(expect), "{query}: {said}");
    };
    check(&format!("u=djdns&t={token}&s=c19b2d"), "status=\"ok\"");
    check("u=djdns&p=sesame", "status=\"ok\"");
    check("u=djdns&p=enc:736573616d65", "status=\"ok\"");
    check("apiKey=sesame", "status=\"ok\"");
    check(&format!("u=djdns&t={token}&s=other"), "code=\"40\"");
    check("u=root&p=sesame", "code=\"40\"");
    check("u=djdns&p=", "code=\"40\"");
    check("apiKey=sesam", "code=\"44\"");
    check("apiKey=sesame&u=djdns", "code=\"43\"");
    check("", "code=\"10\"");
    assert!(
        ask("getAlbumList2", "").contains("failed") && ask("stream", "id=00").contains("failed")
    );
    assert!(ask("getOpenSubsonicExtensions", "f=json").contains("\"versions\":[1]"));
}

#[test]
fn text_stays_text_in_xml_and_json() {
    let xml = ask("search3", &format!("{SIGNED}query="));
    assert!(
        xml.contains("title=\"One &lt;b&gt;\"") && xml.contains("title=\"Two\u{fffd}\""),
        "{xml}"
    );
    assert!(xml.contains("artist=\"Zoë &amp; &quot;Co&quot;\""), "{xml}");
    let json = ask("search3", &format!("{SIGNED}query=%22%22&f=json"));
    let read: serde_json::Value = serde_json::from_str(&json).unwrap();
    let songs = &read["subsonic-response"]["searchResult3"]["song"];
    assert_eq!((&songs[0]["title"], &songs[0]["track"]), (&"Two\u{1}".into(), &1.into()));
    assert_eq!((&songs[1]["suffix"], &songs[1]["year"]), (&"flac".into(), &1999.into()));
    assert_eq!(songs.as_array().unwrap().len(), 2);
}

#[test]
fn each_id_leads_on() {
    let get = |method: &str, id: &str| {
        let answer = ask(method, &format!("{SIGNED}f=json&id={id}"));
        serde_json::from_str::<serde_json::Value>(&answer).unwrap()["subsonic-response"].clone()
    };
    let id = |value: &serde_json::Value| value["id"].as_str().unwrap().to_owned();
    let artist = id(&get("getArtists", "")["artists"]["index"][0]["artist"][0]);
    let album = id(&get("getArtist", &artist)["artist"]["album"][0]);
    let song = get("getAlbum", &album)["album"]["song"][1].clone();
    assert_eq!(song["title"], "One <b>");
    assert_eq!(get("getSong", &id(&song))["song"], song);
    let list = id(&get("getPlaylists", "")["playlists"]["playlist"][0]);
    assert_eq!(get("getPlaylist", &list)["playlist"]["entry"][1], song);
    assert_eq!(ask("stream", &format!("{SIGNED}id={}", id(&song))), "a stream");
    assert_eq!(
        ask("getCoverArt", &format!("{SIGNED}id={}", song["coverArt"].as_str().unwrap())),
        "a stream"
    );
    let folder = &get("getMusicDirectory", &artist)["directory"]["child"][0];
    assert_eq!((id(folder), &folder["isDir"]), (album.clone(), &true.into()));
    assert_eq!(get("getMusicDirectory", &album)["directory"]["child"][1], song);
    assert_eq!(get("getIndexes", "")["indexes"]["index"][0]["artist"][0]["id"], artist.as_str());
    assert_eq!(get("getRandomSongs", "")["randomSongs"]["song"].as_array().unwrap().len(), 2);
    assert_eq!(get("getAlbum", "zz")["error"]["code"], 70);
    assert_eq!(get("getAlbum", &"0".repeat(64))["error"]["code"], 70);
    assert_eq!(get("deletePlaylist", &list)["error"]["code"], 0);
}
