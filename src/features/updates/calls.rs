//! The calls about claimed names, and the secrets that update them.

use super::api::{NewSecret, SecretAnswer, SecretRequest, UpdateSecret};
use crate::{
    api::calls::declare_calls,
    control::{
        names::{ClaimReport, NameRequest, Scope},
        request::{Answer, Request},
    },
    page::{name::Name, record::RecordType},
};

declare_calls! {
    within Request::Name, Answer::Claims;
    claim(name: Name, parent: Option<String>) -> ClaimReport = NameRequest::Claim { name, parent }, mut claims => claims.pop()?;
    claims() -> Vec<ClaimReport> = NameRequest::List, claims => claims;
    release(name: Name) -> ClaimReport = NameRequest::Release { name }, mut claims => claims.pop()?;
    follow(name: Name, scope: Option<Scope>) -> ClaimReport = NameRequest::Follow { name, scope }, mut claims => claims.pop()?;
}

declare_calls! {
    within Request::Secret, Answer::Secret;
    create_secret(name: Name, types: Vec<RecordType>) -> NewSecret
        = SecretRequest::Create { name, types }, SecretAnswer::Created(secret) => *secret;
    secrets() -> Vec<UpdateSecret> = SecretRequest::List, SecretAnswer::Secrets(secrets) => secrets;
    revoke_secret(id: &str) -> UpdateSecret
        = SecretRequest::Revoke { id: id.into() }, SecretAnswer::Secrets(mut secrets) => secrets.pop()?;
}
