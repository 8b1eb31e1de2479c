//! Tests of the synchronisation of several nodes, over a simulated network that delays and loses messages.

mod arrival;
mod bounds;
mod early;
mod liars;
mod people;
mod places;
mod reaching;
mod readers;
mod shelf;
mod stalls;
mod stories;
mod strangers;
mod town;
mod turnover;
