//! Unit tests that need all features.

mod calls;
mod command_line;
mod guesses;
mod help;
mod names;
