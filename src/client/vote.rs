//! Casts ballots.

use std::collections::HashSet;

use super::{
    Batch, Client, ClientError, Proposal, Result, SignOptions, parse, participant, signing,
    text::short,
};
use crate::{
    api::calls,
    control::{
        report::PetitionReport,
        request::FailureKind,
        shell_word::typed,
        states::{OperationState, PetitionState, state_text},
    },
    governance::ballot::Choice,
    id::Id,
    key::SecretKey,
    text::review::standing,
};

/// The proposals and batches of a vote, with their new vote counts.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Tally {
    /// The proposals that the vote named.
    pub proposals: Vec<Proposal>,
    /// The batches that the vote named.
    pub batches: Vec<Batch>,
}

impl Client {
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
        let key = participant::signer(self, page, options.key.as_deref())?;
        self.vote_with(page, ids, choice, options.reason.as_deref().unwrap_or_default(), &key)
    }

    /// [`Client::vote`] with an unlocked key.
    pub(crate) fn vote_with(
        &mut self,
        page: &str,
        ids: &[impl AsRef<str>],
        choice: Choice,
        reason: &str,
        key: &SecretKey,
    ) -> Result<Tally> {
        let prefixes =
            ids.iter().map(|id| parse::prefix(id.as_ref()).map_err(ClientError::invalid));
        let prefixes: Vec<String> = prefixes.collect::<Result<_>>()?;
        if prefixes.is_empty() {
            return Err(ClientError::invalid("a vote needs the id of a proposal"));
        }
        let targets: Vec<Id> = prefixes
            .iter()
            .map(|prefix| find(self, page, prefix, prefixes.len() == 1))
            .collect::<Result<_>>()?;
        signing::cast(self, page, key, &targets, choice, reason)?;
        let (mut tally, mut seen) = (Tally::default(), HashSet::new());
        for (prefix, _) in prefixes.iter().zip(targets).filter(|(_, id)| seen.insert(*id)) {
            let named = signing::named(self, page, prefix)?;
            match named.batch {
                Some(batch) => tally.batches.push(Batch::of(batch)?),
                None => {
                    for operation in named.operations {
                        tally.proposals.push(Proposal::of(operation)?);
                    }
                }
            }
        }
        Ok(tally)
    }
}

/// The id that the ballot names: that of an operation, or that of a batch for all its operations.
///
/// If it `is_only` in the ballot, an operation that has ended is refused here, in plainer words than the node's.
fn find(client: &mut Client, page: &str, prefix: &str, is_only: bool) -> Result<Id> {
    let named = match signing::named(client, page, prefix) {
        Err(ClientError::Failed(failure)) if failure.kind == FailureKind::NotFound => {
            return Err(match client.call(calls::petition(prefix)) {
                Ok((petition, _)) => ClientError::not_found(instead_of(&petition)),
                _ => failure.into(),
            });
        }
        named => named?,
    };
    if let (None, [ended]) = (&named.batch, &named.operations[..])
        && is_only
        && ended.height.is_some()
        && let Some(state) = OperationState::parse(&ended.state)
    {
        let (id, state) = (short(&ended.id), standing::state(state, None));
        return Err(ClientError::refused(format!("the proposal {id} is closed: it {state}")));
    }
    let batch = named.batch.as_ref().map(|batch| &batch.id);
    let id = batch.or(named.operations.first().map(|operation| &operation.id));
    id.and_then(|id| Id::from_hex(id))
        .ok_or_else(|| ClientError::not_found(format!("no operation has the id `{prefix}`")))
}

/// Names the operation to vote on instead of this petition, or says why there is none.
fn instead_of(petition: &PetitionReport) -> String {
    use OperationState::{Dropped, Expired, Sealed, Superseded};
    let (id, page) = (short(&petition.id), typed(&petition.page));
    let Some(operation) = petition.operation.as_deref().map(short) else {
        return match PetitionState::parse(&petition.state) {
            Some(PetitionState::Waiting) => format!(
                "`{id}` is a petition, which no participant has proposed yet\nTo propose it: `djdns propose \
                 {page} --from-request {id}`"
            ),
            _ => format!("`{id}` is a petition, not a proposal. Its state is: {}", petition.state),
        };
    };
    let proposed = format!("`{id}` is a petition, proposed as operation {operation}");
    match petition.operation_state.as_deref() {
        None => proposed,
        Some(state) => match OperationState::parse(state) {
            Some(Sealed | Superseded | Expired | Dropped) => {
                format!("{proposed}, which is {}", state_text(state))
            }
            _ => format!("{proposed}\nVote on the operation: `djdns vote {page} {operation}`"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::petition::tests::petition;

    #[test]
    fn a_petition_leads_to_its_operation() {
        let check = |state: &str, operation: Option<&str>, expect: &str| {
            let operation_state = operation.map(str::to_owned);
            let said = instead_of(&PetitionReport { operation_state, ..petition(1, state) });
            assert!(said.starts_with("`01010101` is a petition, "), "{said}");
            assert!(said.ends_with(expect), "{said}");
        };
        let proposed = "proposed as operation abababab";
        check(
            "taken up",
            Some("open"),
            &format!("{proposed}\nVote on the operation: `djdns vote ff.ct. abababab`"),
        );
        check("taken up", Some("sealed"), &format!("{proposed}, which is final"));
        check("taken up", None, proposed);
        check("waiting", None, "`djdns propose ff.ct. --from-request 01010101`");
        check("refused", None, "not a proposal. Its state is: refused");
    }
}
