//! The call that answers the question after a copied data directory (S5).

use crate::{
    api::{
        copied_home::{CopiedHomeAnswer, CopiedHomeRequest},
        internal::{InternalAnswer, InternalRequest},
    },
    control::calls::declare_calls,
};

declare_calls! {
    internal;
    answer_copy(request: CopiedHomeRequest) -> CopiedHomeAnswer = InternalRequest::Copy(request), InternalAnswer::Copy(answer) => answer;
}
