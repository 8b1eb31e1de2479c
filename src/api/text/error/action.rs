//! The sentences of [`ActionError`], and the commands in the client's other results.

use std::fmt::{self, Display, Formatter};

use djdns_base::util::plural::{format_count, format_percent};
use djdns_governance::founding::FRIENDS_MAX;
use djdns_page::{entry::EntryRefusal, name::Name};

use crate::{
    error::action::{ActionError, ExhaustedSlots, FinalityEstimate, SlotIncreaseProposal},
    files::SERVICE_DATA_DIR,
    petition::PetitionState,
    proposal::ProposalState,
    report::peers::PEERS_OFF_MESSAGE,
    text,
    text::shell_word::{quote_full_name, quote_page_name, shell_quote},
};

/// How other processes name the holder of a lock.
pub const WATCHER_LOCK_HOLDER: &str = "djdns watch";
pub const UNINSTALLER_LOCK_HOLDER: &str = "djdns uninstall";

const JOIN_AGAIN_HINT: &str = "Run `djdns join` again to send a new request";
const REVERT_CONFLICT_MESSAGE: &str =
    "nothing was proposed, because later changes touched the same records";

impl Display for ActionError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use ActionError::*;
        f.write_str(&match self {
            NoData { dir, exists } => {
                let (state, does) = if *exists {
                    ("is empty", "sets it up")
                } else {
                    ("does not exist", "creates it")
                };
                let dir = dir.display();
                format!(
                    "the data directory {dir} {state}\n`djdns found`, `djdns join` or `djdns serve` {does}"
                )
            }
            DataDirGone { dir, marker } => format!(
                "the data directory has lost its node, so its disk may not be mounted\n\
                 {} was in use, and is missing, empty or new now. Mount the disk, and try again\n\
                 If the data is lost, run `djdns restore FILE`. To begin with an empty node, delete {}",
                dir.display(),
                marker.display()
            ),
            DataDirUnusable { cause, advice } => {
                let advice =
                    advice.iter().flat_map(|advice| ["\n", advice.as_str()]).collect::<String>();
                format!("the data directory cannot be used\n{cause}{advice}")
            }
            ServiceDenied { user } => format!(
                "you have no permission to use the system service, which is this machine's djdns\n\
                 Only the group `djdns` may use it. Run `sudo usermod -aG djdns {}`, and log in again\n\
                 Or start a separate node of your own: `djdns serve --background`",
                user.as_ref().map_or_else(|| "$USER".to_owned(), shell_quote)
            ),
            ServiceFilesDenied { own_dir } => {
                let own = own_dir.as_ref().map(|dir| {
                    format!("\nFor a separate node of your own, add `--data-dir {}`", shell_quote(dir.display()))
                });
                format!(
                    "you have no permission for the files of the system service, which this command needs\n\
                     Run the command with sudo and `--data-dir {SERVICE_DATA_DIR}`{}",
                    own.unwrap_or_default()
                )
            }
            DaemonNotStarted { cause } => format!("cannot start the daemon\n{cause}"),
            DaemonNotEnded => {
                "the daemon was asked to stop, but has not ended yet\nCheck with `djdns status`".into()
            }
            NoDaemonForLog => {
                "the daemon has stopped. Run `djdns logs -f` again after it restarts".into()
            }
            NoDaemonForBeacon => {
                "the long form needs the addresses that only a running daemon knows\n\
                 Start the daemon with `djdns serve`".into()
            }
            NoDaemonForJoin => {
                "no daemon runs, and only the daemon can fetch the page\n\
                 Run this command again with --start-daemon, or start it with `djdns serve`".into()
            }
            NoAddress { are_peers_off } => format!(
                "the long form needs an address at which other nodes reach this node\n\
                 There is none, because {}",
                if *are_peers_off {
                    PEERS_OFF_MESSAGE
                } else {
                    "no address has been found. See `djdns status --details`"
                }
            ),
            NoNodeKey => {
                "this node has no usable key, so it cannot seal. See `djdns status`".into()
            }
            IncompleteBackup { kept, written } => format!(
                "{} was not replaced, because it may have what is damaged or missing here\n\
                 The new backup is {}. `djdns status` shows how to repair the damage",
                kept.display(),
                written.display()
            ),
            DamagedDataInBackup { written } => format!(
                "the backup is incomplete, because some of this machine's data is damaged or missing\n\
                 The rest was written to {}. `djdns status` shows how to repair the damage",
                if written.as_os_str() == "-" { "standard output".into() } else { written.to_string_lossy() }
            ),
            DamagedMusicInBackup { files } => format!(
                "the backup has {}, which `djdns restore` will skip\n\
                 `djdns track verify` lists the damaged music",
                format_count(*files, "damaged music file")
            ),

            NotAKey { text } => format!(
                "`{text}` is not a key\n\
                 Give did:key:z6Mk…, the name of one of your keys (see `djdns key list`), or \
                 a demonstration key such as demo:alice\n\
                 Other people print their key with `djdns key show`, and \
                 `djdns key name NAME did:key:z6Mk…` lets you use a name for it"
            ),
            DemoNameInRealPage { name } => format!(
                "no key on this machine has the name `{name}`\n\
                 `djdns key new {name}` creates your own key, and `djdns key name {name} KEY` names another person's key.\n\
                 For the demonstration's key, with which anyone can sign, write `demo:{name}`"
            ),
            UnknownKeyPrefix { prefix } => format!(
                "no known key begins with `{prefix}`\n\
                 Give the whole key. Its owner sees it with `djdns key show`, and `djdns peers` lists node keys"
            ),
            UnconfirmedName { person, keys } => match &keys[..] {
                [key] => format!(
                    "{key} calls itself `{person}`\n\
                     If that is the person you mean, confirm it once: `djdns key name {} {key}`",
                    shell_quote(person)
                ),
                _ => format!(
                    "{} participants call themselves `{person}`: {}\n\
                     Ask the person you mean for the key that `djdns key show` prints on their machine\n\
                     Then confirm it once: `djdns key name {} KEY`",
                    keys.len(),
                    keys.join(", "),
                    shell_quote(person)
                ),
            },
            PersonNameTaken { person, key } => format!(
                "`{person}` is already your name for {key}\n\
                 Choose another name, or run `djdns key name {person} --forget` first"
            ),
            PersonAsNode { key } => format!(
                "{key} is the key of a person, not of a node\n\
                 Run `djdns peers` on the other machine: its first line has the node key"
            ),
            OldNodeSigns { name } => format!(
                "your old machine still runs and signs for you in {0}, so it is not lost\n\
                 A second machine that signs for you can fork the page\n\
                 Run `djdns host {0}`, which moves your seat with the next final change\n\
                 If the old machine has not signed that change after some minutes, call it lost again",
                shell_quote(name)
            ),
            NodeMayHaveVoted { name, node } => format!(
                "the node {node} that you named before may have voted on the next final change of {0}\n\
                 A second vote for you can fork the page\n\
                 Try again after that change, or run `djdns host {0} --old-node-lost` if that \
                 node never runs again",
                shell_quote(name)
            ),
            LostKeyNeeded { page, lost } => format!(
                "{0} cannot replace your key, because that needs the vote of the lost key too\n\
                 Look for your recovery code, or for a backup of your key\n\
                 Otherwise another member renews the club with its names, and invites you again: \
                 `djdns page renew {0} --without {1}`",
                quote_page_name(page),
                lost.stub().trim_end_matches('…')
            ),

            FriendsOutOfRange { friends } => {
                message!("a page is founded with 1 to {FRIENDS_MAX} friends, not {friends}")
                    .step(step!("With " {"--alone"} " you are the only member"))
                    .step(step!(["djdns page create"] " founds a page with any list of participants"))
                    .joined(". ")
            }
            NoFriendAdmitted { page } => {
                message!("no friend is admitted yet, so the founding cannot end").step(
                    step!(["djdns admit {}", quote_page_name(page)] " shows who has requested to join")
                        .action(RemedyPlace::Inbox),
                )
            }
            NotFounding { page } => message!(
                "--done has no effect, because {} is not being founded",
                quote_page_name(page)
            ),
            NotFounding { page } => {
                format!("{} is not being founded, so --done has no effect", quote_page_name(page))
            }
            NotFounder { page } => format!(
                "{} is being founded, and only its founder can admit people now",
                quote_page_name(page)
            ),
            FoundingAlreadyEnding { page } => format!(
                "the founding of {} is already ending\n\
                 `djdns status` shows what it waits for. If you are removing a friend, try again once that is final",
                quote_page_name(page)
            ),
            FoundingTakesNoFriends { page } => format!(
                "the founding of {} is ending, so no more friends can be admitted now\n\
                 Try again once it has ended, which often takes a minute. `djdns status` shows what it waits for",
                quote_page_name(page)
            ),
            TooFewPlaces { page, applicants, places } => format!(
                "{1} to join {0}, but it has {2} left\n\
                 Anyone who has the invitation can send a request. Name the people that you know: `djdns admit {0} NAME…`",
                quote_page_name(page),
                format_count(*applicants, "request"),
                format_count(*places, "place")
            ),
            InvitationToDemonstration { page } => format!(
                "{page} is a demonstration page. Its keys are public, so it never leaves this machine\n\
                 Found your own page with `djdns found`"
            ),
            InvitationWithoutHost { page } => format!(
                "no node hosts {page}, so requests to join would reach no participant\n\
                 A participant has to run `djdns host {}` first",
                shell_quote(page)
            ),
            PageIdAsInvitation { page, id } => format!(
                "this is not an invitation, but a page id. To trust that page: `djdns page join {} {id}`",
                shell_quote(page.as_deref().unwrap_or("NAME"))
            ),
            BeaconAsInvitation { code } => format!(
                "this is not an invitation, but the beacon of a node. To connect to it: `djdns connect {code}`"
            ),
            JoinRequestExpired { page } => {
                format!("your request to join {page} has expired\n{JOIN_AGAIN_HINT}")
            }
            AdmissionFailed { page } => {
                format!("the proposal to admit you to {page} has failed\n{JOIN_AGAIN_HINT}")
            }
            OnlyParticipant { name, page } => format!(
                "you are the only participant of {name}, so you cannot leave\n\
                 A page without participants could never change\n\
                 Add another participant first, or remove the page from this machine with `djdns page forget {} --yes`",
                shell_quote(page)
            ),

            UnknownPagePrefix { digits } => format!(
                "no page on this machine has an id that begins with `{digits}`\n\
                 See `djdns page list`, or give all 64 digits"
            ),
            OtherPageInBundle { page, name, id } => format!(
                "the bundle has the page {name} ({id}), not `{page}`\n\
                 To import it, run `djdns page carry FILE`"
            ),
            LostKeyNotParticipant { page, key } => format!(
                "{key} is not a participant of {page}\n`djdns page participants {}` lists all participants",
                shell_quote(page)
            ),
            RenewalWithoutParticipants { page } => format!(
                "no participant would be left\n\
                 To found a page with new participants, run `djdns page create {}`",
                shell_quote(page)
            ),
            RenewalNotNeeded { page, lost } => format!(
                "the page needs no renewal: the other participants have enough votes to remove the lost keys\n\
                 The page then keeps its id. Run `djdns propose {} participant remove {lost}`",
                shell_quote(page)
            ),
            NotClaimed { name } => format!(
                "this machine has not claimed {name}\n`djdns name list` shows the claimed names\n{}",
                suggest_releasing_name(name)
            ),
            ClaimBelowDemonstration { name } => format!(
                "{name} is not below a page that could grant it\nClaim a name such as `home.ourclub`. {}",
                suggest_claiming_page(name)
            ),
            ClaimWithoutParent { name, cause } => format!(
                "{cause}\nOnly a name directly below a page can be claimed. {}",
                suggest_claiming_page(name)
            ),

            InvalidEntry { name, owner, cause: cause @ EntryRefusal::CnameNotAlone } => format!(
                "invalid entry at `{owner}`: {cause}\n\
                 First delete the other records: `djdns delete {}`", quote_full_name(owner, name)
            ),
            InvalidEntry { owner, cause, .. } => format!("invalid entry at `{owner}`: {cause}"),
            ZoneFileRelinks { owner } => format!(
                "the file links `{owner}` to a different subpage than the page does\n\
                 To change the link, use `djdns propose PAGE relink`"
            ),
            ZoneFileDisplaces { owner, rtype } => format!(
                "the file makes `{owner}` an alias, but the page has a {rtype} record there\n\
                 An alias allows no other records: remove it from the file, or delete the {rtype} record first"
            ),
            ZoneFileFillsLink { owner } => format!(
                "the file has records at `{owner}`, where the page links a subpage\n\
                 A link allows no other records: remove them from the file, or `unlink` the subpage first"
            ),
            NotAnAcceptance { code } => format!(
                "`{code}` is not an acceptance code: expected accept:… from `djdns page accept`"
            ),
            RevertOverwrites { newest: None, .. } => REVERT_CONFLICT_MESSAGE.into(),
            RevertOverwrites { page, newest: Some(newest) } => format!(
                "{REVERT_CONFLICT_MESSAGE}\nTo undo the later changes first, run `djdns propose {} revert {newest}`",
                shell_quote(page)
            ),
            SeveralClubs { pages } => format!(
                "you are in several clubs: {0}\n\
                 Write the club's name after the first word of the command, as in `djdns people {1} lending` or `djdns invite {1}`",
                pages.join(", "),
                pages.first().map_or("CLUB", String::as_str)
            ),
            IncompleteRequest { page, request } => format!(
                "the request {0} is incomplete: some of its names have not arrived, or do not belong to it\n\
                 Wait for them, or refuse it with `djdns requests {1} {0} --refuse --reason TEXT`",
                request.short(),
                page.short()
            ),
            PetitionOfOtherPage { petition, its_page, name, id } => format!(
                "the request {0} is for the page {3} ({1}), not for {name} ({2})\n\
                 To propose it there: `djdns propose {1} --from-request {0}`",
                petition.short(),
                its_page.1.short(),
                id.short(),
                its_page.0
            ),
            PetitionDecided { page, state, open_proposal } => {
                let vote = open_proposal.map(|id| {
                    format!(". To vote on it: `djdns vote {} {}`", shell_quote(page), id.short())
                });
                format!("the request is already {}{}", state.as_str(), vote.unwrap_or_default())
            }
            VoteOnPetition { page, petition, state, is_withdrawn, proposal, proposal_state } => {
                let page = shell_quote(page);
                let petition = petition.short();
                let rest = match (proposal.map(|id| id.short()), *proposal_state) {
                    (None, _) if *state == PetitionState::Waiting => format!(
                        "which no participant has proposed yet\n\
                         To propose it: `djdns propose {page} --from-request {petition}`"
                    ),
                    (None, _) if *is_withdrawn => "which its author has withdrawn".to_owned(),
                    (None, _) => format!("not a proposal. Its state is: {}", state.as_str()),
                    (Some(id), None) => format!("proposed as operation {id}"),
                    (Some(id), Some(state))
                        if state == ProposalState::Sealed || state.has_lapsed() =>
                    {
                        format!(
                            "proposed as operation {id}, which is {}",
                            text::proposal::state_label(state)
                        )
                    }
                    (Some(id), Some(_)) => format!(
                        "proposed as operation {id}\nVote on the operation: `djdns vote {page} {id}`"
                    ),
                };
                format!("`{petition}` is a request, {rest}")
            }
        })
    }
}

/// How to free a name that another machine has claimed.
fn suggest_releasing_name(name: &Name) -> String {
    let there = "If another machine has claimed it, release it there";
    if let Some(parent) = name.parent().filter(|parent| !parent.is_root())
        && let Ok(label) = name.relative_to(&parent)
    {
        return format!(
            "{there}. If that machine is lost, participants can free the name with `djdns propose {} unlink {}`",
            quote_page_name(&parent),
            shell_quote(&label)
        );
    }
    there.to_owned()
}

fn suggest_claiming_page(name: &Name) -> String {
    format!("For a page of your own: `djdns name claim --page {}`", quote_page_name(name))
}

/// How to copy a page before it is deleted.
pub fn suggest_exporting_copy(page: &str) -> String {
    format!("Keep a copy with `djdns page export {} --format bundle -o FILE`", shell_quote(page))
}

/// The command with which a participant chooses a node: here with the key `own`, or else on the participant's machine.
pub fn host_command(page: &str, own: Option<&str>, node: &str) -> String {
    let option = own.map_or_else(|| format!("--node {node}"), |own| format!("--as {own}"));
    format!("djdns host {} {option}", shell_quote(page))
}

impl Display for SlotIncreaseProposal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let page = shell_quote(&self.page);
        let slots = self.slots;
        let needed = format_percent(self.needed_bp);
        write!(
            f,
            "`djdns propose {page} params open_operations_max={slots}`, which needs {needed} of the votes"
        )
    }
}

impl Display for ExhaustedSlots {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let ExhaustedSlots { name, slots, reserved, occupied, sealing, has_open, more } = self;
        let states: Vec<String> =
            occupied.iter().map(|(state, count)| format!("{count} {}", state.as_str())).collect();
        let states = states.join(", ");
        let page = shell_quote(&more.page);
        let all = if *reserved == 0 { "all".into() } else { format!("all but {reserved}") };
        writeln!(
            f,
            "{all} of your {slots} slots on {name} are taken by earlier changes ({states})"
        )?;
        if *reserved > 0 {
            writeln!(f, "The last slot is reserved for changes of participants and parameters")?;
        }
        if let Some(sealing) = sealing {
            let when = match sealing {
                FinalityEstimate::Alone { seconds } => format!("within {seconds} s"),
                FinalityEstimate::WhileOnline { seconds, shares, quorum } => format!(
                    "within {seconds} s while the machines of {} are on",
                    shares.describe_as_members(*quorum)
                ),
                FinalityEstimate::AfterSignatures { shares, quorum } => format!(
                    "once the machines of {} have signed: `djdns proposals {page}` shows the missing signatures",
                    shares.describe_as_members(*quorum)
                ),
            };
            writeln!(f, "Changes with enough votes become final {when}")?;
        }
        if *has_open {
            writeln!(f, "Open changes wait for votes: see `djdns proposals {page}`")?;
        }
        let who = if *reserved == 0 { "Another participant" } else { "You" };
        write!(f, "{who} can propose more slots: {more}")
    }
}
