//! The end of a story: a change of the host or the album is lost, and its retry has to have the result of its [`Intent`].

use serde_json::Value;

use super::{
    intents::{FOLDER, Intent, World},
    machines::key_name,
    model::TYPES,
    story::Story,
};
use crate::changes::club::{items, song_file, text};

#[derive(Clone, Copy, PartialEq)]
enum Loss {
    Rival,
    /// A rival follows, because a rejected proposal cannot be retried while it is open.
    Rejection,
    Expiry,
    /// The change builds on another member's proposal, which is rejected.
    Parent,
}

/// One member's intent, and what happens to it.
struct Episode<'s> {
    story: &'s mut Story,
    author: usize,
    /// What has to be served.
    world: World,
    /// The album's id, if the episode is about the album.
    album: Option<String>,
    /// The newest number in a name, a title or a song.
    number: usize,
}

/// All members have to be online.
pub fn lose_and_retry(story: &mut Story) {
    let author = story.random.below(story.members);
    let mut episode =
        Episode { story, author, world: World::at_founding(), album: None, number: 3 };
    if episode.story.random.percent(35) {
        episode.list_album();
    }

    let (intent, mut id) = episode.propose_and_lose();
    while let Some(again) = episode.retry(&intent, &id) {
        if episode.number >= 6 || episode.story.random.percent(75) {
            episode.pass(author, &again);
            break;
        }
        episode.pass_rival(&again);
        id = again;
    }
    episode.world = episode.world.with(&intent);
    episode.check(&intent);
}

impl Episode<'_> {
    fn list_album(&mut self) {
        for number in 1..=self.number {
            let (file, audio) = song_file(FOLDER, number);
            self.story.machines.write(&file, &audio);
            self.world.songs.insert(number);
        }
        let id = self.run(0, &format!("track add {FOLDER} --page ourclub"));
        self.pass(0, &id);
        self.album = Some(text(&self.read_albums()[0]["id"]));
    }

    fn draw_intent(&mut self, world: &World) -> Intent {
        self.number += 1;
        let number = self.number;
        let random = &mut self.story.random;
        if self.album.is_some() {
            let songs = Vec::from_iter(world.songs.iter().copied());
            return match random.below(3) {
                0 if songs.len() > 1 => Intent::RemoveSong(*random.pick(&songs)),
                1 => Intent::Retitle(format!("Red{number}")),
                _ => Intent::AddSong(number),
            };
        }

        let rtype = *random.pick(&TYPES);
        let values = Vec::from_iter(world.values.iter().cloned());
        match random.below(6) {
            0 if values.len() > 1 => Intent::Remove(random.pick(&values).clone()),
            1 | 2 => Intent::Rename(format!("pc{number}")),
            3 => Intent::Add((rtype, self.story.new_value(rtype))),
            _ => Intent::Set((rtype, self.story.new_value(rtype))),
        }
    }

    /// Types the command for an intent, as a member who sees this world.
    fn propose(&mut self, member: usize, intent: &Intent, world: &World) -> String {
        let name = &world.name;
        let album = self.album.as_deref().unwrap_or_default();
        let line = match intent {
            Intent::Set((rtype, data)) => format!("set --page ourclub {name} {rtype} {data}"),
            Intent::Add((rtype, data)) => format!("add --page ourclub {name} {rtype} {data}"),
            Intent::Remove((rtype, data)) => format!("delete --page ourclub {name} {rtype} {data}"),
            Intent::Delete(_) => format!("delete --page ourclub {name}"),
            Intent::Rename(new) => format!("names rename {name}.ourclub {new}"),
            Intent::Alias(alias) => format!("set --page ourclub {alias} CNAME {name}.ourclub"),
            Intent::Retitle(title) => format!("track edit {album} --title {title}"),
            Intent::RemoveSong(number) => format!("track edit {album} --remove song{number}"),
            Intent::AddSong(number) => {
                let (file, audio) = song_file(FOLDER, *number);
                self.story.machines.write(&file, &audio);
                format!("track add {file} --page ourclub")
            }
        };
        self.run(member, &line)
    }

    /// Returns the author's intent, and her failed proposal.
    fn propose_and_lose(&mut self) -> (Intent, String) {
        // Without a clock, a change is final before its voters can turn against it.
        let has_clock = self.story.machines.has_clock();
        let loss = match self.story.random.below(6) {
            0 => Loss::Rejection,
            1 if has_clock => Loss::Expiry,
            2 | 3 if has_clock || self.album.is_some() => Loss::Parent,
            _ => Loss::Rival,
        };

        let mut seen = self.world.clone();
        let mut parent = None;
        if loss == Loss::Parent {
            self.story.machines.seal();
            let other = self.story.other(self.author);
            let intent = self.draw_intent(&seen);
            let id = self.propose(other, &intent, &seen);
            // Only music builds on a proposal that still needs votes.
            if self.album.is_none() {
                self.pass(other, &id);
            }
            seen = seen.with(&intent);
            parent = Some((other, id));
        }

        let intent = if self.album.is_none() && self.story.random.percent(10) {
            Intent::Delete(seen.values.clone())
        } else {
            self.draw_intent(&seen)
        };
        let id = self.propose(self.author, &intent, &seen);

        match (loss, parent) {
            (_, Some((other, parent))) => self.reject(other, &parent),
            (Loss::Expiry, _) => self.expire(),
            (Loss::Rejection, _) => self.reject(self.author, &id),
            _ => {}
        }
        if matches!(loss, Loss::Rival | Loss::Rejection) || self.story.random.percent(40) {
            let old = self.world.name.clone();
            self.pass_rival(&id);
            if loss == Loss::Rival {
                self.check_news_of_rename(&intent, &old);
            }
        }
        if self.album.is_none() && self.story.random.percent(25) {
            let alias = Intent::Alias(format!("tv{}", self.number));
            let other = self.story.other(self.author);
            self.make_change(other, &alias);
        }
        (intent, id)
    }

    /// A machine does not seal after a single jump of a month.
    fn expire(&mut self) {
        for _ in 0..2 {
            self.story.machines.let_days_pass(16);
            self.story.machines.seal();
        }
    }

    /// Another member changes the host or the album, without regard to this proposal.
    fn pass_rival(&mut self, id: &str) {
        let rival = self.story.other(self.author);
        if self.album.is_some() {
            // It may have ended.
            let _ = self.story.act(rival, &format!("vote ourclub {id} --reject --yes"));
        }

        let intent = self.draw_intent(&self.world.clone());
        self.make_change(rival, &intent);
        if self.story.random.percent(50) {
            self.story.machines.seal();
        }
    }

    fn make_change(&mut self, member: usize, intent: &Intent) {
        let id = self.propose(member, intent, &self.world.clone());
        self.pass(member, &id);
        self.world = self.world.with(intent);
    }

    fn check_news_of_rename(&mut self, intent: &Intent, old: &str) {
        if self.world.name != old {
            let line = format!("inbox --as {}", key_name(self.author));
            let inbox = self.story.machines.attempt(self.author, &line).stdout;
            let inbox = String::from_utf8(inbox).unwrap();
            let rename = format!("to rename {old}.ourclub to {}.ourclub", self.world.name);
            assert!(inbox.contains(&rename), "{intent:?} has not lost {rename}:\n{inbox}");
        }
    }

    /// Returns the new proposal, unless nothing is left of the intent.
    fn retry(&mut self, intent: &Intent, id: &str) -> Option<String> {
        let line = format!("retry {id} --yes");
        if self.world.with(intent) == self.world {
            let result = self.story.act(self.author, &line).unwrap_or_default();
            let is_proposed = result["state"] == "open" || !items(&result["changes"]).is_empty();
            assert!(!is_proposed, "nothing is left of {intent:?}, but it is proposed: {result}");
            return None;
        }

        let again = self.run(self.author, &line);
        let inbox = self.story.ask(self.author, "inbox").unwrap();
        let is_reported = items(&inbox["setbacks"]).iter().any(|setback| setback["id"] == id);
        assert!(!is_reported, "{id} is still reported after its retry");
        Some(again)
    }

    /// Runs a command that has to make a proposal, and returns the id on which members vote.
    fn run(&mut self, member: usize, line: &str) -> String {
        let result = self.story.act(member, line).unwrap();
        let result = result.get("operation").unwrap_or(&result);
        let ids = [&result["batches"][0], &result["id"], &result["operations"][0]];
        let id = text(ids.into_iter().find(|id| id.is_string()).unwrap());
        self.story.machines.remark(&id[..8]);
        self.story.printed.entry(id.clone()).or_default();
        id
    }

    /// Just enough members approve, and the episode's author is not among them.
    fn pass(&mut self, proposer: usize, id: &str) {
        let mut voters = self.story.online();
        voters.retain(|voter| ![proposer, self.author].contains(voter));
        for voter in voters.into_iter().take(self.story.voters - 1) {
            self.story.act(voter, &format!("vote ourclub {id} --yes")).unwrap();
        }
    }

    /// All other members reject a proposal.
    fn reject(&mut self, proposer: usize, id: &str) {
        for voter in (0..self.story.members).filter(|voter| *voter != proposer) {
            self.story.act(voter, &format!("vote ourclub {id} --reject --yes")).unwrap();
        }
    }

    fn read_albums(&mut self) -> Vec<Value> {
        let list = self.story.machines.attempt(self.author, "track list --json").stdout;
        items(&serde_json::from_slice::<Value>(&list).unwrap()["albums"]).to_vec()
    }

    fn check(&mut self, intent: &Intent) {
        if self.album.is_none() {
            let mut served = self.story.records(self.author);
            served.retain(|[name, ..]| World::covers(name));
            return assert_eq!(served, self.world.records(), "after the retry of {intent:?}");
        }

        let describe = |album: &Value| {
            let songs = items(&album["tracks"]).iter().map(|track| text(&track["title"]));
            (text(&album["title"]), songs.collect::<Vec<String>>())
        };
        let albums = Vec::from_iter(self.read_albums().iter().map(describe));
        assert_eq!(albums, self.world.albums(), "after the retry of {intent:?}");
    }
}
