//! The calls about stored content: music, and the attachments of tasks.

use super::api::{
    copies::{CopiesAnswer, CopiesRequest, ForgetResult, KeepResult, LastCopyPolicy},
    *,
};
use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        request::{Answer, Request},
    },
    control::calls::declare_calls,
    id::Id,
    key::RawKey,
    page::{
        entry::Rdata,
        name::{Name, Owner},
    },
};

declare_calls! {
    within Request::Content, Answer::Content;
    albums(page: Option<&str>) -> (Albums, Vec<AlbumDetails>)
        = ContentRequest::AlbumDetails { page: page.map(str::to_owned) },
        ContentAnswer::AlbumDetails(albums, details) => (albums, details);
    proposed(page: &str, user: RawKey, after: Option<Owner>) -> ProposedMusic
        = ContentRequest::Proposed { page: page.into(), user, after }, ContentAnswer::Proposed(part) => part;
    player() -> Player = ContentRequest::Player, ContentAnswer::Player(player) => player;
    begin_file() -> () = ContentRequest::Add, ContentAnswer::Done => ();
    append(bytes: Rdata) -> () = ContentRequest::Part(bytes), ContentAnswer::Done => ();
    finish_file() -> Stored = ContentRequest::Finish, ContentAnswer::Stored(stored) => stored;
    /// Replies with the file's hashes after its last part.
    import_part(file: u64, is_first: bool, is_last: bool, bytes: Rdata) -> Option<Stored>
        = ContentRequest::Import(ImportRequest::Part { file, is_first, is_last, bytes }),
        ContentAnswer::Done => None, ContentAnswer::Stored(stored) => Some(stored);
    commit_import(files: u64) -> () = ContentRequest::Import(ImportRequest::Commit { files }), ContentAnswer::Done => ();
    fetch(content: Id) -> Fetched = ContentRequest::Fetch { content, pin: false }, ContentAnswer::Fetched(fetched) => fetched;
    read(content: Id, at: u64) -> Rdata = ContentRequest::Read { content, at }, ContentAnswer::Bytes(bytes) => bytes;
    verify(content: Id) -> bool = ContentRequest::Verify { content }, ContentAnswer::Verified(is_correct) => is_correct;
    pin(content: Id, pin: bool) -> () = ContentRequest::Pin { content, pin }, ContentAnswer::Done => ();
}

declare_calls! {
    internal;
    forget_all(contents: Vec<Id>, last: LastCopyPolicy) -> ForgetResult = InternalRequest::Copies(CopiesRequest::Forget { contents, last }),
        InternalAnswer::Copies(CopiesAnswer::Forgotten(forgotten)) => forgotten;
    choose_copies(page: &str, copies: Option<usize>, bytes_max: Option<u64>, last: LastCopyPolicy) -> KeepResult
        = InternalRequest::Copies(CopiesRequest::Keep { page: page.into(), copies, bytes_max, last }),
        InternalAnswer::Copies(CopiesAnswer::Kept(result)) => result;
    missing() -> Vec<(Name, usize)> = InternalRequest::Copies(CopiesRequest::Missing),
        InternalAnswer::Copies(CopiesAnswer::Missing(pages)) => pages;
}
