//! The everyday view of proposals, batches and requests: the sentence, the votes by name, and the state.
//!
//! With `--details`, and for a daemon that is too old to describe changes, commands print tables instead.

use super::diff_line;
use crate::{
    cli::{
        context::Context,
        output::{Paint, Style, clean},
        sentences,
    },
    client::{review::Reviews, signing::Acquaintances, text::short},
    control::{
        report::{BatchReport, OperationReport, PetitionReport},
        shell_word::typed_page,
        states::{OperationState, state_text},
    },
    limits::REVIEW_PARTS_MAX,
    system,
    text::{
        change::{diff, quoted},
        review::{Review, standing},
        sentence::{Reader, Word, words},
    },
    time::left,
};

pub struct Cards<'a> {
    pub known: &'a Acquaintances,
    pub reviews: &'a Reviews,
    pub style: Style,
}

impl Cards<'_> {
    /// A card for each item. `None` if an item has no review.
    pub fn all(
        &self,
        page: &str,
        batches: &[BatchReport],
        operations: &[OperationReport],
        petitions: &[PetitionReport],
    ) -> Option<String> {
        let batches = batches.iter().map(|batch| self.batch(page, batch));
        let operations = operations.iter().map(|operation| self.operation(operation));
        let petitions = petitions.iter().map(|petition| self.petition(petition));
        batches.chain(operations).chain(petitions).collect()
    }

    pub fn operation(&self, operation: &OperationReport) -> Option<String> {
        let review = self.reviews.get(&operation.id)?;
        let mut out = self.change(review);
        if let Some(warning) = warning(operation, review, self.known) {
            out += &self.lines(Paint::Notice, &format!("Warning: {warning}"));
        }
        for rival in &operation.excludes {
            let (author, id) = (self.known.short(&rival.author), short(&rival.id));
            let conflict = format!(
                "This conflicts with {author}'s proposal {id}. Only one of them can become final."
            );
            out += &self.lines(Paint::Notice, &conflict);
        }
        Some(out + &self.lines(Paint::Dim, &state(operation)))
    }

    fn batch(&self, page: &str, batch: &BatchReport) -> Option<String> {
        let (mut out, id) = (self.change(self.reviews.get(&batch.id)?), short(&batch.id));
        if batch.operations > REVIEW_PARTS_MAX {
            let all = format!(
                "To list every change: `djdns proposals {} --batch {id}`",
                typed_page(page)
            );
            out += &self.lines(Paint::Dim, &all);
        }
        let state = if let [(only, _)] = &batch.states[..]
            && let Some(state) = OperationState::parse(only)
        {
            standing::state(state, batch.seconds_left)
        } else {
            let states = batch.states.iter().map(|(word, n)| format!("{n} {}", state_text(word)));
            format!("has changes in several states: {}", states.collect::<Vec<_>>().join(", "))
        };
        Some(out + &self.lines(Paint::Dim, &format!("{id} {state}")))
    }

    fn petition(&self, petition: &PetitionReport) -> Option<String> {
        let mut out = self.change(self.reviews.get(&petition.id)?);
        if !petition.words.is_empty() {
            out += &self.remark(&petition.author, &petition.words);
        }
        let (id, left) = (short(&petition.id), left(petition.seconds_left));
        Some(out + &self.lines(Paint::Dim, &format!("{id} is a request, and expires in {left}")))
    }

    /// The sentence with its notes, the files of a site, and the votes.
    fn change(&self, review: &Review) -> String {
        let mut out = sentences::paragraph(review, self.known, self.style);
        for line in review.diffs.iter().flat_map(|diff| &diff.site).flat_map(diff::site_files) {
            let line = diff_line(line.to_string().trim_start(), self.style);
            out += &format!("  {line}\n");
        }
        let Some(votes) = &review.votes else { return out };
        out += &self.lines(Paint::Plain, &with_reader(self.known, |reader| votes.line(reader)));
        let voters = votes.agreed.named.iter().chain(&votes.against.named);
        for voter in voters.filter(|voter| !voter.reason.is_empty()) {
            out += &self.remark(&voter.key, &voter.reason);
        }
        out
    }

    /// What a person wrote with a vote or a request.
    fn remark(&self, key: &str, text: &str) -> String {
        let remark = words![Word::Person(key.to_owned()), ": ", quoted(text)];
        self.lines(Paint::Plain, &sentences::line(&remark, self.known))
    }

    fn lines(&self, paint: Paint, text: &str) -> String {
        clean(text).lines().map(|line| format!("  {}\n", self.style.paint(paint, line))).collect()
    }
}

/// Makes a text with the names that the user knows.
pub fn with_reader<T>(known: &Acquaintances, make: impl FnOnce(Reader<'_>) -> T) -> T {
    make(Reader { name: &|key| known.short(key), own: None })
}

/// The id of a proposal and its state.
pub fn state(operation: &OperationReport) -> String {
    let words = match OperationState::parse(&operation.state) {
        Some(state @ OperationState::Faulty) => {
            format!("{}: {}", standing::state(state, None), operation.reason)
        }
        Some(state) => standing::state(state, operation.seconds_left),
        None => format!("is {}: {}", operation.state, operation.reason),
    };
    format!("{} {words}", short(&operation.id))
}

/// How a proposal would make it harder for changes to become final.
pub fn warning(
    operation: &OperationReport,
    review: &Review,
    known: &Acquaintances,
) -> Option<String> {
    match &review.quorum_warning {
        Some(warning) => {
            Some(with_reader(known, |reader| standing::warning(warning, reader).to_string()))
        }
        None => (!operation.warning.is_empty()).then(|| known.named(&operation.warning)),
    }
}

/// Why the accepted changes among these are not final yet, if there is a known reason.
pub fn delay(
    context: &mut Context,
    page: &str,
    batches: &[BatchReport],
    operations: &[OperationReport],
    known: &Acquaintances,
) -> Option<String> {
    let states = batches.iter().flat_map(|batch| &batch.states).map(|(state, _)| state);
    let states = states.chain(operations.iter().map(|operation| &operation.state));
    states
        .filter_map(|state| OperationState::parse(state))
        .find(|state| matches!(state, OperationState::Ratified | OperationState::Passed))?;
    let machines = context.machines_of(page)?;
    let seal = &machines.seal;
    let why = with_reader(known, |reader| {
        match (&seal.obstacle_data, seal.obstacle.as_ref().or(seal.delay.as_ref())) {
            (Some(obstacle), _) => Some(standing::obstacle(obstacle, reader).to_string()),
            (None, Some(sentence)) => Some(known.named(sentence)),
            (None, None) if seal.awaited.is_empty() => None,
            (None, None) => standing::signatures(&machines.page, seal, system::now(), reader),
        }
    });
    why.map(|why| clean(&why))
}
