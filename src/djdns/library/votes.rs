//! The documented methods for proposals, votes and requests.

use std::path::Path;

use super::Client;
use crate::client::{
    ApplyOptions, Change, Choice, ClientError, Inbox, Name, Petition, PetitionList, Proposal,
    ProposalList, ProposeOptions, ProposedBatch, RequestOptions, Result, Reverted, SetOptions,
    SignOptions, Submitted, Tally,
};

impl Client {
    /// Returns the inbox of one key, or by default the inboxes of the user's keys. Needs no passphrase.
    ///
    /// Empty inboxes are left out. If all are empty, the first is returned.
    ///
    /// # Errors
    /// If the key is unknown, or the user has no key.
    pub fn inbox(&mut self, key: Option<&str>) -> Result<Vec<Inbox>> {
        self.0.inbox(key).map_err(ClientError::into_variant)
    }

    /// Sends a petition for a change of names to a page in which the key is not a participant.
    ///
    /// The petition includes the key's undecided requests for the name, and withdraws them. If the change only takes them
    /// back, the result is a withdrawn petition.
    ///
    /// # Errors
    /// [`ClientError::AlreadyParticipant`], [`ClientError::Unchanged`], or if the change is not a valid `Set`, `Add`,
    /// `Delete`, `Link`, `Relink` or `Unlink`.
    pub fn request(
        &mut self,
        page: &str,
        change: &Change,
        options: &RequestOptions,
    ) -> Result<Petition> {
        self.0.request(page, change, options).map_err(ClientError::into_variant)
    }

    /// Refuses a petition, as a participant of its page. `id` is its id, or the first six or more digits.
    ///
    /// # Errors
    /// If the reason is empty, the petition is unknown or decided, or the key is not a participant.
    pub fn refuse_petition(
        &mut self,
        id: &str,
        reason: &str,
        key: Option<&str>,
    ) -> Result<Petition> {
        self.0.refuse_petition(id, reason, key).map_err(ClientError::into_variant)
    }

    /// Lists the waiting petitions to a page. With `all`, also the decided and expired petitions.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn petitions(&mut self, page: &str, all: bool) -> Result<PetitionList> {
        self.0.petitions(page, all).map_err(ClientError::into_variant)
    }

    /// Lists the petitions that were made on this machine.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn own_petitions(&mut self) -> Result<Vec<Petition>> {
        self.0.own_petitions().map_err(ClientError::into_variant)
    }

    /// Finds a petition by its id, or the first six or more digits.
    ///
    /// # Errors
    /// If this node has no such petition.
    pub fn petition(&mut self, id: &str) -> Result<Petition> {
        self.0.petition(id).map_err(ClientError::into_variant)
    }

    /// Lists the open proposals of a page. With `all`, also the proposals that have ended.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn proposals(&mut self, page: &str, all: bool) -> Result<ProposalList> {
        self.0.proposals(page, all).map_err(ClientError::into_variant)
    }

    /// Lists one batch and its proposals. `id` is the batch's id, or its first six or more digits.
    ///
    /// # Errors
    /// If the page has no such batch.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        self.0.batch(page, id).map_err(ClientError::into_variant)
    }

    /// Proposes a change of a page. If an equal proposal is open, approves and returns that proposal instead.
    ///
    /// A change of a name includes the author's open changes of that name, and withdraws them. If nothing is left to change, the
    /// result is the withdrawn proposal. A name that this machine has claimed changes at once.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], [`ClientError::NoFreeSlot`], [`ClientError::Unchanged`], or if the change is
    /// invalid.
    pub fn propose(
        &mut self,
        page: &str,
        change: &Change,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        self.0.propose(page, change, options).map_err(ClientError::into_variant)
    }

    /// Proposes exactly what a petition requests. `id` is the petition's id, or its first six or more digits.
    ///
    /// The record of the name's owner changes in the same batch, and [`Client::vote`] on the returned proposal covers it. For a
    /// request of several names, the proposal is the change of the first name, and [`Client::proposals`] lists the batch.
    ///
    /// # Errors
    /// If the petition is unknown, already decided, or for another page. Otherwise as [`Client::propose`].
    pub fn propose_petition(
        &mut self,
        page: &str,
        id: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        self.0.propose_petition(page, id, options).map_err(ClientError::into_variant)
    }

    /// Proposes to remove the signing participant from a page, and approves that.
    ///
    /// # Errors
    /// If the page has no other participant. Otherwise as [`Client::propose`].
    pub fn leave(&mut self, page: &str, options: &SignOptions) -> Result<Proposal> {
        self.0.leave(page, options).map_err(ClientError::into_variant)
    }

    /// Compares a page with the text of a zone file (RFC 1035), and proposes the differences as a batch.
    ///
    /// `file` names the text in messages; it is not read. Deleting names and undoing the work of other members or machines need
    /// consent, by [`ApplyOptions::yes`] or from the [`Ui`](crate::client::Ui). The batch replaces the author's open changes from earlier zone files, and her open
    /// changes of the names at which the text differs from the served records.
    ///
    /// Records of djdns's own types, and names that were granted to their owners, stay unless the text is an export. A hosts file
    /// only adds records.
    ///
    /// # Errors
    /// [`ClientError::NoConsent`]. If the text is invalid, has no records of the page, or changes a link. Otherwise as [`Client::propose`].
    pub fn apply_zone(
        &mut self,
        page: &str,
        file: &Path,
        zone: &[u8],
        options: &ApplyOptions,
    ) -> Result<ProposedBatch> {
        self.0.apply_zone(page, file, zone, options).map_err(ClientError::into_variant)
    }

    /// Makes a whole name point to a value, as `djdns set` does. The value replaces the name's values of the same kind.
    ///
    /// `value` has addresses, such as `["192.0.2.1", "2001:db8::1"]`, or one name, which makes an alias, or at a reverse name
    /// a PTR record. Or it has a record type with its data, such as `["MX", "10", "mail.example.org"]`. A member proposes the change and votes for it. Any other key sends a
    /// request to the members.
    ///
    /// # Errors
    /// If the name is in none of this machine's pages, if the value is invalid or could never be served, or if the page refuses
    /// the change.
    pub fn set(&mut self, name: &Name, value: &[&str], options: &SetOptions) -> Result<Submitted> {
        self.0.set(name, value, options).map_err(ClientError::into_variant)
    }

    /// Adds a value to a name and keeps the name's other values, as `djdns add` does. See [`Client::set`] for `value`.
    ///
    /// # Errors
    /// As [`Client::set`].
    pub fn add(&mut self, name: &Name, value: &[&str], options: &SetOptions) -> Result<Submitted> {
        self.0.add(name, value, options).map_err(ClientError::into_variant)
    }

    /// Deletes a value of a name, as `djdns delete` does. The names below the name stay.
    ///
    /// `value` is as for [`Client::set`]. A record type alone deletes all records of that type, and an empty `value` deletes all
    /// records of the name.
    ///
    /// # Errors
    /// As [`Client::set`], and if the name has no such record.
    pub fn delete(
        &mut self,
        name: &Name,
        value: &[&str],
        options: &ProposeOptions,
    ) -> Result<Submitted> {
        self.0.delete(name, value, options).map_err(ClientError::into_variant)
    }

    /// Proposes the opposite of a proposal or batch that took effect. `id` is its id, or the first six or more digits.
    ///
    /// `id` may also be a version of a site. The served version is then undone, and an earlier version is brought back.
    ///
    /// Records that were changed again later stay as they are. Notes list them.
    ///
    /// # Errors
    /// If nothing can be undone, or the change was not a change of names. Otherwise as [`Client::propose`].
    pub fn revert(&mut self, page: &str, id: &str, options: &ProposeOptions) -> Result<Reverted> {
        self.0.revert(page, id, options).map_err(ClientError::into_variant)
    }

    /// Votes on proposals and batches. Each of `ids` is an id, or its first six or more digits.
    ///
    /// The vote replaces the key's earlier vote on the same proposals.
    ///
    /// # Errors
    /// [`ClientError::NotParticipant`], or if an id is unknown. Then no vote is cast.
    pub fn vote(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        options: &SignOptions,
    ) -> Result<Tally> {
        self.0.vote(page, ids, choice, options).map_err(ClientError::into_variant)
    }
}
