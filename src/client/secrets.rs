//! Secrets with which routers and other programs update a claimed name (U2).

use super::{Client, ClientError, Name, RecordType, Result};
use crate::control::{
    request::{Answer, Request},
    secrets::{NewSecret, SecretAnswer, SecretRequest, UpdateSecret},
};

impl Client {
    /// Creates a secret that may change records of these types at `name` and below it, by RFC 2136 or dyndns2.
    /// Without types it may change all types.
    ///
    /// # Errors
    /// If this machine has claimed neither the name nor a name above it, or updates cannot change one of the types.
    pub fn create_secret(&mut self, name: &Name, types: &[RecordType]) -> Result<NewSecret> {
        match self
            .ask_secrets(SecretRequest::Create { name: name.clone(), types: types.to_vec() })?
        {
            SecretAnswer::Created(new) => Ok(*new),
            SecretAnswer::Secrets(_) => Err(ClientError::UnexpectedResponse),
        }
    }

    /// The secrets of this node, in the order of their ids.
    ///
    /// # Errors
    /// If the node cannot be reached, or cannot read its secrets.
    pub fn secrets(&mut self) -> Result<Vec<UpdateSecret>> {
        self.ask_for_list(SecretRequest::List)
    }

    /// Revokes a secret. The records that were set with it stay.
    ///
    /// # Errors
    /// If no secret has this id.
    pub fn revoke_secret(&mut self, id: &str) -> Result<UpdateSecret> {
        let revoked = self.ask_for_list(SecretRequest::Revoke { id: id.to_owned() })?.pop();
        revoked.ok_or(ClientError::UnexpectedResponse)
    }

    fn ask_for_list(&mut self, request: SecretRequest) -> Result<Vec<UpdateSecret>> {
        match self.ask_secrets(request)? {
            SecretAnswer::Secrets(secrets) => Ok(secrets),
            SecretAnswer::Created(_) => Err(ClientError::UnexpectedResponse),
        }
    }

    fn ask_secrets(&mut self, request: SecretRequest) -> Result<SecretAnswer> {
        match self.ask(Request::Secret(request)) {
            Ok(Answer::Secret(answer)) => Ok(answer),
            Ok(_) => Err(ClientError::UnexpectedResponse),
            Err(error) => Err(self.explain_old_daemon(error, "does not take dynamic updates")),
        }
    }
}
