//! The calls about the secrets that update claimed names.

use super::api::{NewSecret, SecretAnswer, SecretRequest, UpdateSecret};
use crate::{
    api::request::{Answer, Request},
    control::calls::declare_calls,
    page::{name::Name, record::RecordType},
};

declare_calls! {
    within Request::Secret, Answer::Secret;
    create_secret(name: Name, types: Vec<RecordType>) -> NewSecret
        = SecretRequest::Create { name, types }, SecretAnswer::Created(secret) => *secret;
    secrets() -> Vec<UpdateSecret> = SecretRequest::List, SecretAnswer::Secrets(secrets) => secrets;
    revoke_secret(id: &str) -> UpdateSecret
        = SecretRequest::Revoke { id: id.into() }, SecretAnswer::Secrets(mut secrets) => secrets.pop()?;
}
