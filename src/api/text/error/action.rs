//! The sentences of [`ActionError`], and the commands in the client's other results.

use djdns_base::util::{
    message::{Message, Step, message, step, to_message},
    plural::{format_count, format_percent},
};
use djdns_governance::founding::FRIENDS_MAX;
use djdns_page::{entry::EntryRefusal, name::Name};

use crate::{
    error::action::{ActionError, ExhaustedSlots, FinalityEstimate, SlotIncreaseProposal},
    files::SERVICE_DATA_DIR,
    petition::PetitionState,
    problem::steps::RemedyPlace,
    proposal::ProposalState,
    text,
    text::{
        display_domain,
        error::peer::describe_peers_off,
        shell_word::{quote_full_name, quote_page_name, shell_quote},
        steps,
    },
};

/// How other processes name the holder of a lock.
pub const WATCHER_LOCK_HOLDER: &str = "djdns watch";
pub const UNINSTALLER_LOCK_HOLDER: &str = "djdns uninstall";

const REVERT_CONFLICT_MESSAGE: &str =
    "nothing was proposed, because later changes touched the same records";

to_message!(ActionError);

impl ActionError {
    pub fn message(&self) -> Message {
        use ActionError::*;
        match self {
            NoData { dir, exists } => {
                let (state, does) = if *exists {
                    ("is empty", "sets it up")
                } else {
                    ("does not exist", "creates it")
                };
                let dir = dir.display();
                message!("the data directory {dir} {state}")
                    .step(step!(["djdns found"] ", " ["djdns join"] " or " ["djdns serve"] " {does}"))
            }
            DataDirGone { dir, marker } => {
                message!("the data directory has lost its node, so its disk may not be mounted")
                    .cause(format!("{} was in use, and is missing, empty or new now", dir.display()))
                    .step("Mount the disk, and try again")
                    .joined(". ")
                    .step(step!("If the data is lost, run " ["djdns restore FILE"]))
                    .step(format!("To begin with an empty node, delete {}", marker.display()))
                    .joined(". ")
            }
            DataDirUnusable { cause, remedy } => {
                message!("the data directory cannot be used").cause(cause).step(remedy.clone())
            }
            ServiceDenied { user } => {
                message!("you have no permission to use the system service, which is this machine's djdns")
                    .cause("Only the group `djdns` may use it")
                    .step(step!(
                        "Run "
                        ["sudo usermod -aG djdns {}", user.as_ref().map_or_else(|| "$USER".to_owned(), shell_quote)]
                        ", and log in again"
                    ))
                    .joined(". ")
                    .step(step!("Or start a separate node of your own: " ["djdns serve --background"]))
            }
            ServiceFilesDenied { own_dir } => {
                let own = own_dir
                    .as_ref()
                    .map(|dir| step!(
                        "For a separate node of your own, add "
                        ["--data-dir {}", shell_quote(dir.display())]
                    ));
                message!("you have no permission for the files of the system service, which this command needs")
                    .step(step!("Run the command with sudo and " ["--data-dir {SERVICE_DATA_DIR}"]))
                    .step(own)
            }
            DaemonNotStarted { cause } => message!("cannot start the daemon").then(cause),
            DaemonNotEnded => message!("the daemon was asked to stop, but has not ended yet")
                .step(step!("Check with " ["djdns status"])),
            NoDaemonForLog => message!("the daemon has stopped")
                .step(step!("Run " ["djdns logs -f"] " again after it restarts"))
                .joined(". "),
            NoDaemonForBeacon => message!("the long form needs the addresses that only a running daemon knows")
                .step(steps::start_daemon_with("Start the daemon with ")),
            NoDaemonForJoin => message!("no daemon runs, and only the daemon can fetch the page")
                .step(step!(
                    "Run this command again with "
                    {"--start-daemon"}
                    ", or start it with "
                    ["djdns serve"]
                )),
            NoAddress { are_peers_off } => {
                let fact = message!("the long form needs an address at which other nodes reach this node");
                if *are_peers_off {
                    fact.then(message!("There is none, because ").because(describe_peers_off()))
                } else {
                    fact.cause("There is none, because no address has been found")
                        .step(step!("See " ["djdns status --details"]))
                        .joined(". ")
                }
            }
            NoNodeKey => message!("this node has no usable key, so it cannot seal")
                .step(steps::see_status())
                .joined(". "),
            IncompleteBackup { kept, written } => {
                message!("{} was not replaced, because it may have what is damaged or missing here", kept.display())
                    .cause(format!("The new backup is {}", written.display()))
                    .step(steps::status_shows("how to repair the damage"))
                    .joined(". ")
            }
            DamagedDataInBackup { written } => {
                message!("the backup is incomplete, because some of this machine's data is damaged or missing")
                    .cause(format!(
                        "The rest was written to {}",
                        if written.as_os_str() == "-" { "standard output".into() } else { written.to_string_lossy() }
                    ))
                    .step(steps::status_shows("how to repair the damage"))
                    .joined(". ")
            }
            DamagedMusicInBackup { files } => {
                message!(
                    "the backup has {}, which a restore will skip",
                    format_count(*files, "damaged music file")
                ).step(
                    step!(["djdns track verify"] " lists the damaged music")
                        .action(RemedyPlace::Music),
                )
            }

            NotAKey { text } => message!("`{text}` is not a key")
                .step(step!(
                    "Give did:key:z6Mk…, the name of one of your keys (see "
                    ["djdns key list"]
                    "), or a demonstration key such as demo:alice"
                ))
                .step(step!(
                    "Other people print their key with "
                    ["djdns key show"]
                    ", and "
                    ["djdns key name NAME did:key:z6Mk…"]
                    " lets you use a name for it"
                )),
            DemoNameInRealPage { name } => message!("no key on this machine has the name `{name}`")
                .step(step!(
                    ["djdns key new {name}"]
                    " creates your own key, and "
                    ["djdns key name {name} KEY"]
                    " names another person's key."
                ))
                .step(format!("For the demonstration's key, with which anyone can sign, write `demo:{name}`")),
            UnknownKeyPrefix { prefix } => message!("no known key begins with `{prefix}`")
                .step("Give the whole key")
                .step(step!(
                    "Its owner sees it with "
                    ["djdns key show"]
                    ", and "
                    ["djdns peers"]
                    " lists node keys"
                ))
                .joined(". "),
            UnconfirmedName { person, keys } => match &keys[..] {
                [key] => message!("{key} calls itself `{person}`")
                    .step(step!(
                        "If that is the person you mean, confirm it once: "
                        ["djdns key name {} {key}", shell_quote(person)]
                    )),
                _ => message!("{} participants call themselves `{person}`: {}", keys.len(), keys.join(", "))
                    .step(step!(
                        "Ask the person you mean for the key that "
                        ["djdns key show"]
                        " prints on their machine"
                    ))
                    .step(step!("Then confirm it once: " ["djdns key name {} KEY", shell_quote(person)])),
            },
            PersonNameTaken { person, key } => {
                message!("`{person}` is already your name for {key}")
                    .step(step!("Choose another name, or run " ["djdns key name {person} --forget"] " first"))
            }
            PersonAsNode { key } => message!("{key} is the key of a person, not of a node")
                .step(step!("Run " ["djdns peers"] " on the other machine: its first line has the node key")),
            OldNodeSigns { name } => message!(
                "your old machine still runs and signs for you in {}, so it is not lost",
                display_domain(name)
            )
            .cause("A second machine that signs for you can fork the page")
            .step(step!(
                "Run "
                ["djdns host {}", shell_quote(name)]
                ", which moves your seat with the next final change"
            ))
            .step("If the old machine has not signed that change after some minutes, call it lost again"),
            NodeMayHaveVoted { name, node } => {
                message!(
                    "the node {node} that you named before may have voted on the next final change of {}",
                    display_domain(name)
                )
                .cause("A second vote for you can fork the page")
                .step(step!(
                    "Try again after that change, or run "
                    ["djdns host {} --old-node-lost", shell_quote(name)]
                    " if that node never runs again"
                ))
            }
            LostKeyNeeded { page, lost } => {
                message!(
                    "{} cannot replace your key, because that needs the vote of the lost key too",
                    quote_page_name(page)
                )
                .step("Look for your recovery code, or for a backup of your key")
                .step(step!(
                    "Otherwise another member renews the club with its names, and invites you again: "
                    ["djdns page renew {} --without {}", quote_page_name(page), lost.stub().trim_end_matches('…')]
                ))
            }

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
            NotFounder { page } => message!(
                "{} is being founded, and only its founder can admit people now",
                quote_page_name(page)
            ),
            FoundingAlreadyEnding { page } => {
                message!("the founding of {} is already ending", quote_page_name(page))
                    .step(steps::status_shows("what it waits for"))
                    .step("If you are removing a friend, try again once that is final")
                    .joined(". ")
            }
            FoundingTakesNoFriends { page } => {
                message!(
                    "the founding of {} is ending, so no more friends can be admitted now",
                    quote_page_name(page)
                )
                .step("Try again once it has ended, which often takes a minute")
                .step(steps::status_shows("what it waits for"))
                .joined(". ")
            }
            TooFewPlaces { page, applicants, places } => {
                message!(
                    "{} to join {}, but it has {} left",
                    format_count(*applicants, "request"),
                    quote_page_name(page),
                    format_count(*places, "place")
                )
                .cause("Anyone who has the invitation can send a request")
                .step(step!("Name the people that you know: " ["djdns admit {} NAME…", quote_page_name(page)]))
                .joined(". ")
            }
            InvitationToDemonstration { page } => {
                message!("{} is a demonstration page", display_domain(page))
                    .cause("Its keys are public, so it never leaves this machine")
                    .joined(". ")
                    .step(
                        step!("Found your own page with " ["djdns found"])
                            .action(RemedyPlace::Joining),
                    )
            }
            InvitationWithoutHost { page } => {
                message!("no node hosts {}, so requests to join would reach no participant", display_domain(page))
                    .step(step!("A participant has to run " ["djdns host {}", shell_quote(page)] " first"))
            }
            PageIdAsInvitation { page, id } => message!("this is not an invitation, but a page id")
                .step(step!(
                    "To trust that page: "
                    ["djdns page join {} {id}", shell_quote(page.as_deref().unwrap_or("NAME"))]
                ))
                .joined(". "),
            BeaconAsInvitation { code } => {
                message!("this is not an invitation, but the beacon of a node")
                    .step(
                        step!("To connect to it: " ["djdns connect {code}"])
                            .action(RemedyPlace::Connecting),
                    )
                    .joined(". ")
            }
            JoinRequestExpired { page } => {
                message!("your request to join {} has expired", display_domain(page)).step(join_again())
            }
            AdmissionFailed { page } => {
                message!("the proposal to admit you to {} has failed", display_domain(page)).step(join_again())
            }
            OnlyParticipant { name, page } => {
                message!("you are the only participant of {}, so you cannot leave", display_domain(name))
                    .cause("A page without participants could never change")
                    .step(step!(
                        "Add another participant first, or remove the page from this machine with "
                        ["djdns page forget {} --yes", shell_quote(page)]
                    ))
            }

            UnknownPagePrefix { digits } => {
                message!("no page on this machine has an id that begins with `{digits}`")
                    .step(step!("See " ["djdns page list"] ", or give all 64 digits"))
            }
            OtherPageInBundle { page, name, id } => {
                message!("the bundle has the page {} ({}), not `{page}`", display_domain(name), id.short()).step(
                    step!("To import it, run " ["djdns page carry FILE"])
                        .action(RemedyPlace::PageFile),
                )
            }
            LostKeyNotParticipant { page, key } => {
                message!("{key} is not a participant of {}", display_domain(page))
                    .step(steps::list_members(page))
            }
            RenewalWithoutParticipants { page } => message!("no participant would be left")
                .step(step!(
                    "To found a page with new participants, run "
                    ["djdns page create {}", shell_quote(page)]
                )),
            RenewalNotNeeded { page, lost } => {
                message!(
                    "the page needs no renewal: the other participants have enough votes to remove the lost keys"
                )
                .cause("The page then keeps its id")
                .step(step!("Run " ["djdns propose {} participant remove {lost}", shell_quote(page)]))
                .joined(". ")
            }
            NotClaimed { name } => message!("this machine has not claimed {}", display_domain(name))
                .step(step!(["djdns name list"] " shows the claimed names"))
                .step("If another machine has claimed it, release it there")
                .step(suggest_freeing_name(name))
                .joined(". "),
            ClaimBelowDemonstration { name } => {
                message!("{} is not below a page that could grant it", display_domain(name))
                    .step("Claim a name such as `home.ourclub`")
                    .step(suggest_claiming_page(name))
                    .joined(". ")
            }
            ClaimWithoutParent { name, cause } => cause
                .clone()
                .cause("Only a name directly below a page can be claimed")
                .step(suggest_claiming_page(name))
                .joined(". "),

            InvalidEntry { name, owner, cause: cause @ EntryRefusal::CnameNotAlone } => {
                message!("invalid entry at `{owner}`: {cause}")
                    .step(step!(
                        "First delete the other records: "
                        ["djdns delete {}", quote_full_name(owner, name)]
                    ))
            }
            InvalidEntry { owner, cause, .. } => message!("invalid entry at `{owner}`: {cause}"),
            ZoneFileRelinks { owner } => {
                message!("the file links `{owner}` to a different subpage than the page does")
                    .step(step!("To change the link, use " ["djdns propose PAGE relink"]))
            }
            ZoneFileDisplaces { owner, rtype } => {
                message!("the file makes `{owner}` an alias, but the page has a {rtype} record there")
                    .cause("An alias allows no other records")
                    .step(format!("remove it from the file, or delete the {rtype} record first"))
                    .joined(": ")
            }
            ZoneFileFillsLink { owner } => {
                message!("the file has records at `{owner}`, where the page links a subpage")
                    .cause("A link allows no other records")
                    .step("remove them from the file, or `unlink` the subpage first")
                    .joined(": ")
            }
            NotAnAcceptance { code } => message!("`{code}` is not an acceptance code")
                .step(step!("expected accept:… from " ["djdns page accept"]))
                .joined(": "),
            RevertOverwrites { newest: None, .. } => REVERT_CONFLICT_MESSAGE.into(),
            RevertOverwrites { page, newest: Some(newest) } => {
                message!("{REVERT_CONFLICT_MESSAGE}")
                    .step(step!(
                        "To undo the later changes first, run "
                        ["djdns propose {} revert {newest}", shell_quote(page)]
                    ))
            }
            SeveralClubs { pages } => message!("you are in several clubs: {}", pages.join(", "))
                .step(step!(
                    "Write the club's name after the first word of the command, as in "
                    ["djdns people {} lending", pages.first().map_or("CLUB", String::as_str)]
                    " or "
                    ["djdns invite {}", pages.first().map_or("CLUB", String::as_str)]
                )),
            IncompleteRequest { page, request } => {
                message!(
                    "the request {} is incomplete: some of its names have not arrived, or do not belong to it",
                    request.short()
                )
                .step(step!(
                    "Wait for them, or refuse it with "
                    ["djdns requests {} {} --refuse --reason TEXT", page.short(), request.short()]
                ))
            }
            PetitionOfOtherPage { petition, its_page, name, id } => {
                message!(
                    "the request {} is for the page {} ({}), not for {} ({})",
                    petition.short(),
                    display_domain(&its_page.0),
                    its_page.1.short(),
                    display_domain(name),
                    id.short()
                )
                .step(step!(
                    "To propose it there: "
                    ["djdns propose {} --from-request {}", its_page.1.short(), petition.short()]
                ))
            }
            PetitionDecided { page, state, open_proposal } => {
                let vote = open_proposal.map(|id| {
                    step!("To vote on it: " ["djdns vote {} {}", shell_quote(page), id.short()])
                        .action(RemedyPlace::Inbox)
                });
                message!("the request is already {}", state.as_str()).step(vote).joined(". ")
            }
            VoteOnPetition { page, petition, state, is_withdrawn, proposal, proposal_state } => {
                let page = shell_quote(page);
                let petition = petition.short();
                let rest = match (proposal.map(|id| id.short()), *proposal_state) {
                    (None, _) if *state == PetitionState::Waiting => {
                        message!("which no participant has proposed yet").step(
                            step!("To propose it: " ["djdns propose {page} --from-request {petition}"])
                                .action(RemedyPlace::Inbox),
                        )
                    }
                    (None, _) if *is_withdrawn => message!("which its author has withdrawn"),
                    (None, _) => message!("not a proposal")
                        .cause(format!("Its state is: {}", state.as_str()))
                        .joined(". "),
                    (Some(id), None) => message!("proposed as operation {id}"),
                    (Some(id), Some(state))
                        if state == ProposalState::Sealed || state.has_lapsed() =>
                    {
                        message!("proposed as operation {id}, which is {}", text::proposal::state_label(state))
                    }
                    (Some(id), Some(_)) => message!("proposed as operation {id}").step(
                        step!("Vote on the operation: " ["djdns vote {page} {id}"])
                            .action(RemedyPlace::Inbox),
                    ),
                };
                message!("`{petition}` is a request, ").because(rest)
            }
        }
    }
}

fn join_again() -> Step {
    step!("Run " ["djdns join"] " again to send a new request").action(RemedyPlace::Joining)
}

/// How to free a name that a lost machine has claimed.
fn suggest_freeing_name(name: &Name) -> Option<Step> {
    let parent = name.parent().filter(|parent| !parent.is_root())?;
    let label = name.relative_to(&parent).ok()?;
    Some(step!(
        "If that machine is lost, participants can free the name with "
        ["djdns propose {} unlink {}", quote_page_name(&parent), shell_quote(&label)]
    ))
}

fn suggest_claiming_page(name: &Name) -> Step {
    step!("For a page of your own: " ["djdns name claim --page {}", quote_page_name(name)])
}

/// The command with which a participant chooses a node: here with the key `own`, or else on the participant's machine.
pub fn host_command(page: &str, own: Option<&str>, node: &str) -> String {
    let option = own.map_or_else(|| format!("--node {node}"), |own| format!("--as {own}"));
    format!("djdns host {} {option}", shell_quote(page))
}

impl SlotIncreaseProposal {
    /// `lead` has the words before the command.
    pub fn step(&self, lead: &str) -> Step {
        let needed = format_percent(self.needed_bp);
        step!(
            "{lead}"
            ["djdns propose {} params open_operations_max={}", shell_quote(&self.page), self.slots]
            ", which needs {needed} of the votes"
        )
    }
}

to_message!(ExhaustedSlots);

impl ExhaustedSlots {
    pub fn message(&self) -> Message {
        let ExhaustedSlots { name, slots, reserved, occupied, sealing, has_open, more } = self;
        let states: Vec<String> =
            occupied.iter().map(|(state, count)| format!("{count} {}", state.as_str())).collect();
        let states = states.join(", ");
        let name = display_domain(name);
        let all = if *reserved == 0 { "all".into() } else { format!("all but {reserved}") };
        let mut message = message!(
            "{all} of your {slots} slots on {name} are taken by earlier changes ({states})"
        );
        if *reserved > 0 {
            message = message
                .cause("The last slot is reserved for changes of participants and parameters");
        }

        let proposals = step!(["djdns proposals {}", shell_quote(&more.page)])
            .action(RemedyPlace::Proposals(more.page.clone()));
        if let Some(sealing) = sealing {
            message = message.cause(format!(
                "Changes with enough votes become final {}",
                describe_finality(sealing)
            ));
        }
        if let Some(FinalityEstimate::AfterSignatures { .. }) = sealing {
            message =
                message.step(proposals.clone().and(" shows the missing signatures")).joined(": ");
        }
        if *has_open {
            message = message
                .cause("Open changes wait for votes")
                .step(step!("see ").and(proposals))
                .joined(": ");
        }

        let who = if *reserved == 0 { "Another participant" } else { "You" };
        message.step(more.step(&format!("{who} can propose more slots: ")))
    }
}

fn describe_finality(estimate: &FinalityEstimate) -> String {
    match estimate {
        FinalityEstimate::Alone { seconds } => format!("within {seconds} s"),
        FinalityEstimate::WhileOnline { seconds, shares, quorum } => format!(
            "within {seconds} s while the machines of {} are on",
            shares.describe_as_members(*quorum)
        ),
        FinalityEstimate::AfterSignatures { shares, quorum } => {
            format!("once the machines of {} have signed", shares.describe_as_members(*quorum))
        }
    }
}
