//! The calls that read, add, follow and remove pages.

use std::{collections::BTreeSet, ops::Range};

use djdns_base::{
    id::Id,
    key::{RawKey, Signature},
};
use djdns_page::{
    entry::Rdata,
    name::{Name, Owner},
};

use crate::{
    control::call::declare_calls,
    excerpt::{ExcerptQuery, HistoryQuery, PageExcerpt},
    history::HistoryRows,
    page::{BundlePart, JoinProgress, PageEntriesChunk, WishChange},
    report::{
        FieldReport, FollowReport, ForgetReport, ForkChoiceReport, ImportReport, PageReport,
        PageSummary, VerifyReport, history::AuditRow, peers::OfferedPage,
        replacement::ReplacementComparison,
    },
};

declare_calls! {
    /// All stored pages.
    ListPages -> Vec<PageSummary>;
    /// The pages in which one of these keys takes part.
    ListPagesOfKeys { keys: Vec<RawKey> } -> BTreeSet<Id>;

    /// One page and its participants.
    ReadPage { page: String } -> PageReport;
    /// Some of a page's participants and names.
    ReadExcerpt { query: ExcerptQuery } -> Box<PageExcerpt>;
    /// Pages that connected peers have and this node lacks, in which these keys take part. Each key has its mandate (N10).
    ListOfferedPages { keys: Vec<(RawKey, Signature)> } -> Vec<OfferedPage>;
    /// A part of a page's history, newest first.
    ReadHistory { page: String, query: HistoryQuery } -> HistoryRows;
    /// The rows of a page's audit log from the number `first` on that were stored at these times, oldest first, and where the next part begins.
    ReadAuditLog { page: String, first: u64, times: Range<u64> } -> (Vec<AuditRow>, Option<u64>);
    /// The number of statements and seals in a page's log that were made on this machine.
    CountOwnStatements { page: String } -> usize;
    /// Checks the checksums and the state root of a page's log. With `full` also every entry and signature.
    VerifyPage { page: String, full: bool } -> VerifyReport;
    /// Which newest seal the nodes of a page attest (T6).
    ReadAttestations { page: String } -> FieldReport;
    /// A page's entries after `after` in canonical order (RFC 4034 section 6.1), and whether more follow. Without a height,
    /// it reads the ratified content.
    ReadContents { page: String, height: Option<u64>, after: Option<Owner> } -> (PageEntriesChunk, bool);
    /// A part of a page's bundle. `from` is 0, or the place that the last reply named.
    ExportBundle { page: String, from: u64 } -> BundlePart;
    /// The same without the history below the newest seal. All parts are read on one connection.
    ExportSnapshot { page: String, from: u64 } -> BundlePart;

    /// The next part of a page to create or import on this connection. `said` has statements and seals with their kinds.
    StagePage { genesis: Option<Rdata>, entries: Vec<Rdata>, said: Vec<(u8, Rdata)> } -> ();
    /// Imports the staged bundle: a new page, or an extension of a stored page (N8).
    ImportStagedPage -> ImportReport;
    /// Creates the staged page. Its genesis has no state root yet.
    FoundStagedPage -> PageSummary;

    /// Trusts a page for a name and all names below it (T2). Replies with `None` if the page is stored here.
    TrustPage { name: Name, page: Id } -> Option<JoinProgress>;
    /// Compares a page with the page that a name comes from now. It fetches the page, but does not trust it (T2).
    /// Replies with `None` if the page would replace no other page.
    ComparePage { name: Name, page: Id } -> Option<ReplacementComparison>;
    /// Trusts a page after a comparison with `current`. Fails if the name comes from a third page by now.
    ReplacePage { name: Name, page: Id, current: Id } -> ();
    /// Changes how a page is followed (N8).
    FollowPage { page: String, change: WishChange } -> FollowReport;
    /// Sets whether a page keeps its whole history, or returns to the default (N13). Replies with the result.
    KeepHistory { page: String, is_whole: Option<bool> } -> bool;
    /// Chooses a seal of a forked page by the first digits of its id (T4).
    ChooseSeal { page: String, seal: String } -> ForkChoiceReport;
    /// Confirms that no other node has later changes of a page (S5). Replies whether the node had been waiting.
    ConfirmPage { page: String } -> bool;
    /// Removes a page.
    ForgetPage { page: String, untrust: bool } -> ForgetReport;
}
