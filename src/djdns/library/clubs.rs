//! The documented methods for clubs and their people.

use super::Client;
use crate::client::{
    AddMachineOptions, AdmitOptions, Admitted, Applicant, Attendance, ClientError, DelegateOptions,
    FoundOptions, FoundedPage, FoundingState, HostOptions, Id, JoinRequest, KeyRef, MemberMachines,
    Name, PresenceUpdate, Proposal, ProposeOptions, PublicKey, RemoveMachineOptions,
    RemovedMachine, Result,
};

impl Client {
    /// Returns the user's pages with their participants, and who is online or was last heard.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn attendance(&mut self) -> Result<Attendance> {
        self.0.attendance().map_err(ClientError::into_variant)
    }

    /// Founds a page, trusts it for its name, hosts it on this node, and returns the invitation.
    ///
    /// The friends call [`Client::join`], and the founder confirms them with [`Client::admit`]. The founder decides alone
    /// until all friends are admitted and host the page. Then all participants have equal power, and the page has the
    /// default parameters. While the page is being founded, another call only returns the invitation.
    ///
    /// ```
    /// use djdns::client::{Client, FoundOptions, FoundingState, Name, Options};
    ///
    /// # let dir = tempfile::tempdir()?;
    /// # let mut client = Client::new(Options::default().data_dir(dir.path().join("data")).key_dir(dir.path().join("keys")));
    /// let founded = client.found(&Name::parse("ourclub")?, 4, &FoundOptions::default())?;
    /// assert!(founded.invitation.line.starts_with("DJDNS:OURCLUB/"));
    /// assert!(matches!(client.founding_state("ourclub")?, FoundingState::Open { places: 4, .. }));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`ClientError::NameInUse`] if this machine already uses another page of this name, or if `friends` is not between
    /// 1 and 100. [`ClientError::WouldReplacePublicNames`] for a name such as `com`, without [`FoundOptions::yes`].
    pub fn found(
        &mut self,
        name: &Name,
        friends: u32,
        options: &FoundOptions,
    ) -> Result<FoundedPage> {
        self.0.found(name, friends, options).map_err(ClientError::into_variant)
    }

    /// The people who requested to join a page, and whom the user has not approved yet.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn applicants(&mut self, page: &str) -> Result<Vec<Applicant>> {
        self.0.applicants(page).map_err(ClientError::into_variant)
    }

    /// The [`Client::applicants`], and the people who ask to [replace a lost key](Applicant::lost_key). Admitting such a person
    /// hands over a member's vote, so check in person first.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn applicants_and_returning(&mut self, page: &str) -> Result<Vec<Applicant>> {
        self.0.applicants_and_returning(page).map_err(ClientError::into_variant)
    }

    /// How far the founding of a page has come.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn founding_state(&mut self, page: &str) -> Result<FoundingState> {
        self.0.founding_state(page).map_err(ClientError::into_variant)
    }

    /// Proposes and approves these [applicants](Client::applicants), or approves the proposals that other participants made.
    ///
    /// A founder's approval is enough. With the last expected friend, or with [`AdmitOptions::done`], this also proposes
    /// the end of the founding. After the founding, up to 2,000 applicants become one [batch](Admitted::batch).
    /// Each of them takes one of the user's slots.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], or if the page is being founded and there are more applicants than places.
    pub fn admit(
        &mut self,
        page: &str,
        applicants: &[Applicant],
        options: &AdmitOptions,
    ) -> Result<Admitted> {
        self.0.admit(page, applicants, options).map_err(ClientError::into_variant)
    }

    /// Waits until the participants have admitted the user, and then hosts the page on this node, as [`Client::host`] does.
    ///
    /// This may take days. If the program ends before that, the request stays valid, and [`Client::host`] completes it later.
    ///
    /// # Errors
    /// If the request is refused or expires, or the daemon stops.
    pub fn wait_for_admission(
        &mut self,
        page: Id,
        request: &JoinRequest,
    ) -> Result<PresenceUpdate> {
        self.0.wait_for_admission(page, request).map_err(ClientError::into_variant)
    }

    /// The pages that have admitted the user after [`Client::join`] or [`Client::accept_page`], and that still need [`Client::host`].
    ///
    /// This is cheap, and sends no request if the user has no open request to join.
    ///
    /// # Errors
    /// If a daemon runs and cannot be reached.
    pub fn pages_to_host(&mut self) -> Result<Vec<Name>> {
        self.0.pages_to_host().map_err(ClientError::into_variant)
    }

    /// The user's machines in one club, or in all clubs of the user. There is one list for each key that is a member.
    ///
    /// # Errors
    /// If the page is not here, or the keys cannot be read.
    pub fn machines(
        &mut self,
        page: Option<&str>,
        key: Option<&str>,
    ) -> Result<Vec<MemberMachines>> {
        self.0.machines(page, key).map_err(ClientError::into_variant)
    }

    /// Lists this machine as one of the member's machines, or renames it. It then opens the club's services and gets requests
    /// to join. The sealing stays where it is, and no vote is needed.
    ///
    /// A new machine that replaces a machine which is gone for good calls [`Client::remove_machine`] with `is_lost` for the old
    /// machine next; [`Client::machines`] lists the candidates. If the old machine is the sealing machine, [`Client::host`] with
    /// `old_node_lost` does all of that in one step: it lists this machine, takes over the sealing, and removes the old machine.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], if the name is invalid or taken, or if the member has five machines.
    pub fn add_this_machine(
        &mut self,
        page: &str,
        options: &AddMachineOptions,
    ) -> Result<MemberMachines> {
        self.0.add_this_machine(page, options).map_err(ClientError::into_variant)
    }

    /// Removes one of the member's machines. If that machine seals, this machine takes over.
    ///
    /// This revokes no key: the identity key on the removed machine still votes, and can add the machine again.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], if the member has no such machine, or if it is this machine and it seals.
    pub fn remove_machine(
        &mut self,
        page: &str,
        node: PublicKey,
        options: &RemoveMachineOptions,
    ) -> Result<RemovedMachine> {
        self.0.remove_machine(page, node, options).map_err(ClientError::into_variant)
    }

    /// Proposes to remove a member from a page. `name` is the name that the user or the member has chosen, or the first
    /// letters of the member's key.
    ///
    /// # Errors
    /// If no member has this name, or several do. Otherwise as [`Client::propose`].
    pub fn remove_member(
        &mut self,
        page: &str,
        name: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        self.0.remove_member(page, name, options).map_err(ClientError::into_variant)
    }

    /// Chooses the node that seals a page for a participant. Notes say what else is needed before changes become final.
    ///
    /// This machine becomes or stays one of the participant's machines, also if another node seals. A lent seat returns, unless
    /// the options have only a new name. The first call of a newcomer who has chosen to lend makes that loan instead.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], or if the previous node may already have voted on the next seal. With `old_node_lost`, if
    /// that node still signs, and [`ClientError::NoConsent`] if it runs without signing an overdue seal.
    pub fn host(&mut self, page: &str, options: &HostOptions) -> Result<PresenceUpdate> {
        self.0.host(page, options).map_err(ClientError::into_variant)
    }

    /// Withdraws the choice of [`Client::host`]. After the next seal, no node signs for the participant.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], if no node is chosen, or if the replacement of a lost node is not sealed yet.
    pub fn unhost(&mut self, page: &str, key: Option<&str>) -> Result<PresenceUpdate> {
        self.0.unhost(page, key).map_err(ClientError::into_variant)
    }

    /// Lends a participant's vote to delegates. Each has a share in basis points (100 are 1 %); the rest abstains.
    ///
    /// An empty list takes the vote back at once, and a lent seat with the next seal.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], if the shares or the end are invalid, or if there is no vote to take back. With
    /// [`DelegateOptions::seat`] also if the delegate has no usable node, or if the loan needs consent and gets none.
    pub fn delegate(
        &mut self,
        page: &str,
        to: &[(KeyRef, u16)],
        options: &DelegateOptions,
    ) -> Result<PresenceUpdate> {
        self.0.delegate(page, to, options).map_err(ClientError::into_variant)
    }

    /// Signs the user's settings again where another machine of the user has replaced them without knowing them: the list of
    /// machines, the sealing node, the name and the lent vote. It also takes a lent seat back after the end of its loan, and
    /// takes the place of a lost machine in the pages that still list it.
    ///
    /// Without `may_ask`, no passphrase is requested. Returns the pages that are left for that reason.
    ///
    /// # Errors
    /// If a key cannot be read, or the node refuses the merged settings.
    pub fn merge_machines(&mut self, may_ask: bool) -> Result<Vec<Name>> {
        self.0.merge_machines(may_ask).map_err(ClientError::into_variant)
    }
}
