//! The documented methods for names.

use djdns_base::util::plural::to_strings;
use djdns_client::{local_names, propose::everyday::EditAction};

use super::Client;
use crate::client::{
    Claim, ClaimOptions, ClaimedName, ClientError, Explanation, LocalChanges, LocalNameList,
    LocalOptions, Name, NameList, NamesOptions, RecordType, Release, ReleaseOptions, Resolution,
    Result, Scope, ZoneFile,
};

impl Client {
    /// Resolves a name as the daemon does. A name that does not exist is no error: see [`Resolution::code`].
    ///
    /// # Errors
    /// If records cannot have the type, or the node cannot be reached.
    pub fn resolve(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.0.resolve(name, rtype).map_err(ClientError::into_variant)
    }

    /// Resolves a name from the pages on this machine, without querying upstream resolvers or peers.
    ///
    /// # Errors
    /// As [`Client::resolve`].
    pub fn resolve_offline(&mut self, name: &Name, rtype: RecordType) -> Result<Resolution> {
        self.0.resolve_offline(name, rtype).map_err(ClientError::into_variant)
    }

    /// Explains the answer for a name: its page, whether it is final, and which votes are missing.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn explain(&mut self, name: &Name) -> Result<Explanation> {
        self.0.explain(name).map_err(ClientError::into_variant)
    }

    /// Lists the names of a page with their records, as `djdns names` does.
    ///
    /// # Errors
    /// If the page is not on this machine, or the node cannot be reached.
    pub fn names(&mut self, page: &str, options: &NamesOptions) -> Result<NameList> {
        self.0.names(page, options).map_err(ClientError::into_variant)
    }

    /// Lists the local names of the settings and of a short hosts file, as `djdns names --local` does.
    ///
    /// # Errors
    /// If the configuration cannot be read.
    pub fn local_names(&mut self, options: &NamesOptions) -> Result<LocalNameList> {
        local_names::list(&mut self.0, options).map_err(ClientError::into_variant)
    }

    /// Makes a local name point to a value, as `djdns set --local` does. See [`Client::set`] for `value`.
    ///
    /// It needs no key and no page. The name is saved in the configuration, and a running daemon answers it when this returns.
    ///
    /// ```
    /// use djdns::client::{Client, LocalOptions, Name, NamesOptions, Options};
    ///
    /// # let dir = tempfile::tempdir()?;
    /// # let mut options = Options::default().data_dir(dir.path().join("data"));
    /// # options.config_file = Some(dir.path().join("djdns.toml"));
    /// # std::fs::write(dir.path().join("djdns.toml"), "hosts = false")?;
    /// let mut client = Client::new(options);
    /// client.set_local(&Name::parse("nas.lan")?, &["192.168.1.20"], &LocalOptions::default())?;
    ///
    /// let list = client.local_names(&NamesOptions::default())?;
    /// assert_eq!(list.names[0].records[0].data, "192.168.1.20");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the name cannot have the value, or the configuration cannot be changed.
    pub fn set_local(
        &mut self,
        name: &Name,
        value: &[&str],
        options: &LocalOptions,
    ) -> Result<LocalChanges> {
        local_names::edit(&mut self.0, name, EditAction::Set, &to_strings(value), options)
            .map_err(ClientError::into_variant)
    }

    /// Adds a value to a local name and keeps its other values, as `djdns add --local` does.
    ///
    /// # Errors
    /// As [`Client::set_local`].
    pub fn add_local(
        &mut self,
        name: &Name,
        value: &[&str],
        options: &LocalOptions,
    ) -> Result<LocalChanges> {
        local_names::edit(&mut self.0, name, EditAction::Add, &to_strings(value), options)
            .map_err(ClientError::into_variant)
    }

    /// Deletes a value of a local name, or the records of a type. An empty `value` deletes the name. A missing value is no error.
    ///
    /// # Errors
    /// If the value cannot be read, or the configuration cannot be changed.
    pub fn delete_local(
        &mut self,
        name: &Name,
        value: &[&str],
        options: &LocalOptions,
    ) -> Result<LocalChanges> {
        local_names::edit(
            &mut self.0,
            name,
            EditAction::DeleteIfPresent,
            &to_strings(value),
            options,
        )
        .map_err(ClientError::into_variant)
    }

    /// Deletes a local name, and all local names below it.
    ///
    /// # Errors
    /// If the name is the root, or the configuration cannot be changed.
    pub fn delete_local_below(
        &mut self,
        name: &Name,
        options: &LocalOptions,
    ) -> Result<LocalChanges> {
        local_names::delete_below(&mut self.0, name, options).map_err(ClientError::into_variant)
    }

    /// Adds the names of a hosts file, or of the settings of Pi-hole, dnsmasq or Unbound, as local names.
    ///
    /// Each line that is left out gets a warning.
    ///
    /// # Errors
    /// If the file has another format or an error, or the configuration cannot be changed.
    pub fn import_local(
        &mut self,
        file: &ZoneFile,
        options: &LocalOptions,
    ) -> Result<LocalChanges> {
        local_names::import(&mut self.0, &file.path, &file.text, options)
            .map_err(ClientError::into_variant)
    }

    /// Claims a name directly below a page: founds a subpage with a new name key, and requests the link to it.
    ///
    /// A participant proposes the link, and any other user sends a petition. Records that the name has move into the
    /// subpage. Another call repeats only the missing steps, and moves the page to this node after a restore.
    ///
    /// ```
    /// use djdns::client::{ClaimOptions, ClaimState, Client, Name, NewPage, Options};
    ///
    /// # let dir = tempfile::tempdir()?;
    /// # let mut client = Client::new(Options::default().data_dir(dir.path().join("data")).key_dir(dir.path().join("keys")));
    /// let (ann, ben) = (client.new_key("ann", None)?, client.new_key("ben", None)?);
    /// client.create_page(&NewPage::new(Name::parse("ourclub")?).participant(ann.key, 1).participant(ben.key, 1))?;
    ///
    /// let mut options = ClaimOptions::default();
    /// options.key = Some("ann".to_owned());
    /// let claim = client.claim_name(&Name::parse("home.ourclub")?, &options)?;
    /// assert_eq!(claim.claimed.state, ClaimState::Waiting);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the page above is not on this machine, or the name is taken.
    pub fn claim_name(&mut self, name: &Name, options: &ClaimOptions) -> Result<Claim> {
        self.0.claim_name(name, options).map_err(ClientError::into_variant)
    }

    /// Founds a page whose only participant is a new name key, and trusts it for its name on this machine.
    ///
    /// # Errors
    /// If the name comes from another page.
    pub fn claim_page(&mut self, name: &Name) -> Result<ClaimedName> {
        self.0.claim_page(name).map_err(ClientError::into_variant)
    }

    /// Lists the names that this machine has claimed.
    ///
    /// # Errors
    /// If the node cannot be reached, or cannot read its name keys.
    pub fn claimed_names(&mut self) -> Result<Vec<ClaimedName>> {
        self.0.claimed_names().map_err(ClientError::into_variant)
    }

    /// Lets the A and AAAA records of a claimed name, or of a name below it, follow this machine's addresses.
    ///
    /// `None` stops that, and leaves the records as they are. Only a running daemon changes records.
    ///
    /// # Errors
    /// If the name is not claimed, or cannot have addresses.
    pub fn follow_name(&mut self, name: &Name, scope: Option<Scope>) -> Result<ClaimedName> {
        self.0.follow_name(name, scope).map_err(ClientError::into_variant)
    }

    /// As [`Client::follow_name`], for the addresses of one network interface, such as a VPN's.
    ///
    /// While the interface is absent or has no address, the records stay.
    ///
    /// # Errors
    /// If the name is not claimed, or cannot have addresses.
    pub fn follow_interface(&mut self, name: &Name, interface: &str) -> Result<ClaimedName> {
        self.0.follow_interface(name, interface).map_err(ClientError::into_variant)
    }

    /// Gives up a claimed name: deletes its name key, and the records of a subpage.
    ///
    /// A participant of the page above also proposes to remove the link, or withdraws the open claim.
    ///
    /// # Errors
    /// [`ClientError::OnlyCopy`] if neither `force` nor the user allows it, or if the name is not claimed.
    pub fn release_name(&mut self, name: &Name, options: &ReleaseOptions) -> Result<Release> {
        self.0.release_name(name, options).map_err(ClientError::into_variant)
    }
}
