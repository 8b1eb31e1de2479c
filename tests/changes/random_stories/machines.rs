//! What a story needs of the machines on which it is played.

use std::{process::Output, time::Duration};

use crate::changes::club::PEOPLE;

/// A person is her place in [`PEOPLE`], or one of these two. They have no vote.
pub const ZOE: usize = PEOPLE.len();
pub const JOB: usize = ZOE + 1;

/// The name of a person's key.
pub fn key_name(person: usize) -> &'static str {
    match person {
        ZOE => "zoe",
        JOB => "job",
        member => PEOPLE[member],
    }
}

/// The machines of `ourclub`. The machines that are online are in sync after [`Machines::sync`].
pub trait Machines {
    /// Founds the page with a zone file and `min_voters`.
    fn found(members: usize, voters: usize, zone: &str) -> Self
    where
        Self: Sized;

    /// The most members that a story has.
    fn members_max() -> usize
    where
        Self: Sized;

    /// Runs a command on the machine that a person uses now.
    fn attempt(&mut self, person: usize, line: &str) -> Output;

    /// Writes a file that all commands can read.
    fn write(&mut self, file: &str, text: &str);

    /// Adds a comment to the last command of the story.
    fn remark(&mut self, text: &str);

    fn sync(&mut self);

    /// Waits until a member who is online has this request.
    fn deliver(&mut self, request: &str);

    /// Takes a member's machine offline. She can still use it.
    fn leave(&mut self, member: usize);

    /// Syncs a member's machine with the others. [`Machines::rejoin`] has to follow.
    fn come_back(&mut self, member: usize);

    /// Ends a member's absence, after she has read the news on her own machine.
    fn rejoin(&mut self, member: usize);

    /// Gives the machines the time to begin a seal.
    fn begin_seal(&mut self);

    /// Makes a seal, if enough machines are online.
    fn seal(&mut self);

    /// Whether [`Machines::let_days_pass`] does anything.
    fn has_clock(&self) -> bool;

    fn let_days_pass(&mut self, days: i64);

    /// Describes the commands that print something else with the compared program, on the machine that a person uses.
    fn find_differences(&self, _person: usize, _lines: &[String]) -> Vec<String> {
        Vec::new()
    }

    /// How long the news of a decision may take to reach a requester.
    fn news_delay(&self) -> Duration;
}
