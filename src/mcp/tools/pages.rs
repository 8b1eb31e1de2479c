//! Tools that read names, pages and proposals, and that propose changes of names.

use djdns_api::{
    change::{SiteChange, SiteExternalHosts},
    item::VotableItem,
    light::LightCopyReport,
    lookup::AnswerRecord,
    proposal::vote_target_ids,
    report::Member,
    review::FinalChange,
    text::{
        problem::{json::ProblemJson, summarize_health},
        proposal::choice_label,
    },
};
use djdns_base::util::message::{message, step};
use djdns_client::{
    Change, ClientError, Id, Name, NewRecord, Page, Proposal, RecordType, Result, pages::export,
    parse, review::ReviewsById, signing::KeyNames, timeline,
};
use serde_json::{Value, json};

use super::{
    Tool, ToolCall, ToolEffect, ToolParameter, ToolParameterType, optional_parameter,
    records::{RecordCursor, first_part},
    required_parameter,
};
use crate::limits::{MCP_RESULT_BYTES_MAX, MCP_ROWS_MAX};

const NAME_PARAMETER: ToolParameter =
    required_parameter("name", ToolParameterType::Text, "A domain name, such as www.ourclub");
const PAGE_PARAMETER: ToolParameter = required_parameter(
    "page",
    ToolParameterType::Text,
    "The page's name, or the first digits of its id",
);

pub(crate) const TOOLS: &[Tool] = &[
    Tool {
        name: "resolve_name",
        description: "Look up the DNS records of a name, in pages or on the internet. `status` says whether the answer \
            comes from a page, and whether it is final there.",
        effect: ToolEffect::Reads,
        parameters: &[
            NAME_PARAMETER,
            optional_parameter(
                "type",
                ToolParameterType::Text,
                "The record type, such as AAAA, TXT or MX. Default: A",
            ),
        ],
        run: resolve,
    },
    Tool {
        name: "explain_name",
        description: "Explain why a name is answered as it is: its page, who set or removed it and why, whether it is \
            final, and which votes are missing.",
        effect: ToolEffect::Reads,
        parameters: &[NAME_PARAMETER],
        run: explain,
    },
    Tool {
        name: "list_pages",
        description: "List the pages on this machine. Names in a light copy resolve, but its page cannot be read or changed.",
        effect: ToolEffect::Reads,
        parameters: &[optional_parameter(
            "offset",
            ToolParameterType::Number(u32::MAX as u64),
            "Skip this many pages",
        )],
        run: list_pages,
    },
    Tool {
        name: "list_problems",
        description: "List what needs attention on this machine. Each problem has a code, a cause, and steps with their \
            commands. Leave these steps to the user.",
        effect: ToolEffect::Reads,
        parameters: &[],
        run: list_problems,
    },
    Tool {
        name: "read_page",
        description: "Read a page's participants and records. If the result has `next`, pass it as `after` for more records. \
            A record with `data_continues` has more data in the next row.",
        effect: ToolEffect::Reads,
        parameters: &[
            PAGE_PARAMETER,
            optional_parameter(
                "after",
                ToolParameterType::Text,
                "The `next` of the previous result",
            ),
        ],
        run: read_page,
    },
    Tool {
        name: "list_proposals",
        description: "List the proposed changes of a page, with their votes.",
        effect: ToolEffect::Reads,
        parameters: &[
            PAGE_PARAMETER,
            optional_parameter(
                "include_ended",
                ToolParameterType::Flag,
                "Also list the proposals that have ended",
            ),
            optional_parameter(
                "batch",
                ToolParameterType::Text,
                "List the proposals of the batch with this id instead",
            ),
            optional_parameter(
                "offset",
                ToolParameterType::Number(u32::MAX as u64),
                "Skip this many proposals",
            ),
        ],
        run: list_proposals,
    },
    Tool {
        name: "propose_change",
        description: "Propose a change of a name in the user's name, without a vote. Nothing changes until enough \
            participants approve it themselves.",
        effect: ToolEffect::Proposes,
        parameters: &[
            PAGE_PARAMETER,
            required_parameter(
                "action",
                ToolParameterType::OneOf(&["set", "add", "delete"]),
                "set replaces the name's records of this type, add keeps them, delete removes them",
            ),
            required_parameter(
                "name",
                ToolParameterType::Text,
                "The name within the page, such as www, or @ for the page itself",
            ),
            optional_parameter(
                "type",
                ToolParameterType::Text,
                "The record type. Without it, delete removes all records of the name",
            ),
            optional_parameter(
                "data",
                ToolParameterType::Text,
                "The record's data as in a zone file, such as 192.0.2.1 or `10 mail`. A TXT text needs no quotes",
            ),
            optional_parameter(
                "ttl",
                ToolParameterType::Number(i32::MAX as u64),
                "The time to live in seconds",
            ),
        ],
        run: propose,
    },
];

impl ToolCall<'_> {
    fn name_argument(&self) -> Result<Name> {
        parse::parse_name(self.required_argument("name")).map_err(ClientError::invalid)
    }

    fn page_argument(&self) -> Result<String> {
        parse::parse_page_selector(self.required_argument("page")).map_err(ClientError::invalid)
    }

    fn record_type_argument(&self) -> Result<Option<RecordType>> {
        self.text_argument("type")
            .map(|text| text.parse().map_err(ClientError::invalid))
            .transpose()
    }

    fn offset_argument(&self) -> usize {
        self.number_argument("offset").and_then(|offset| offset.try_into().ok()).unwrap_or(0)
    }
}

fn resolve(call: &mut ToolCall) -> Result<Value> {
    let name = call.name_argument()?;
    let rtype = call.record_type_argument()?.unwrap_or(RecordType::A);
    let lookup = call.client.look_up(&name, rtype, false)?;
    let record = |answer: &AnswerRecord| json!({ "name": answer.name.to_string(), "type": answer.rtype.to_string(), "ttl": answer.ttl, "data": answer.data });
    let records: Vec<Value> = lookup.records.iter().map(record).collect();
    Ok(json!({
        "code": lookup.code.to_string(),
        "status": lookup.status_word(),
        "is_fresh": lookup.is_fresh,
        "page": lookup.pages.last().map(|page| page.name.to_string()),
        "untrusted": { "records": records, "notes": lookup.note_texts() },
    }))
}

fn explain(call: &mut ToolCall) -> Result<Value> {
    let name = call.name_argument()?;
    let explanation = call.client.fetch_explanation(&name)?;
    let people = KeyNames::load_with_key_suffixes(&mut call.client);
    let reasons = explanation.sentences(people.people());
    let proposals =
        explanation.operations.iter().take(MCP_ROWS_MAX).map(|proposal| proposal.id.to_string());

    let mut changes = Vec::new();
    for last in timeline::fetch_last_changes(&mut call.client, &explanation) {
        let Some(FinalChange { review, time, replaced_keys, .. }) = last.row else { continue };
        let people = people.with_replaced_keys(&replaced_keys);
        let mut lines = review.lines(people.reader());
        if let Some(votes) = &review.votes {
            lines.push(votes.line(people.reader()));
            lines
                .extend(votes.describe_reasons().iter().map(|reason| reason.line(people.reader())));
        }
        changes.push(json!({ "id": review.id.to_string(), "time": time.0, "description": lines }));
    }

    Ok(json!({
        "status": explanation.status.protocol_label(),
        "page": explanation.page.map(|page| page.name.to_string()),
        "proposals": proposals.collect::<Vec<_>>(),
        "untrusted": { "reasons": reasons, "last_changes": changes },
    }))
}

fn page_to_json(page: &Page) -> Value {
    json!({
        "name": page.name.to_string(),
        "id": page.id.to_string(),
        "names": page.entries,
        "participants": page.participants,
        "open_proposals": page.open_proposals,
        "resolves": page.is_linked,
        "may_be_outdated": page.is_stale,
        "is_demonstration": page.is_demonstration,
        "is_light_copy": false,
    })
}

/// A light copy cannot count its names, participants and proposals.
fn light_copy_to_json(LightCopyReport { summary: copy, .. }: &LightCopyReport) -> Value {
    json!({
        "name": copy.name,
        "id": copy.page_id,
        "resolves": copy.linked,
        "may_be_outdated": copy.stale,
        "is_demonstration": false,
        "is_light_copy": true,
    })
}

/// The first rows, as far as their JSON has at most `bytes_max`. The first row is always among them, so that a reader gets on.
fn take_rows_within(rows: impl Iterator<Item = Value>, bytes_max: usize) -> Vec<Value> {
    let mut bytes = 0;
    let fitting = rows.take(MCP_ROWS_MAX).enumerate().take_while(|(position, row)| {
        bytes += row.to_string().len() + 1;
        *position == 0 || bytes <= bytes_max
    });
    fitting.map(|(_, row)| row).collect()
}

fn list_pages(call: &mut ToolCall) -> Result<Value> {
    let pages = call.client.pages()?;
    let copies = call.client.light_copy_reports(None)?;
    let all = pages.iter().map(page_to_json).chain(copies.iter().map(light_copy_to_json));
    let shown = take_rows_within(all.skip(call.offset_argument()), MCP_RESULT_BYTES_MAX);
    Ok(json!({ "pages": shown, "total": pages.len() + copies.len() }))
}

fn list_problems(call: &mut ToolCall) -> Result<Value> {
    let problems = call.client.user_status()?.0.node.problems;
    let all = problems.iter().map(|problem| json!(ProblemJson::from(problem)));
    Ok(json!({
        "health": summarize_health(&problems),
        "total": problems.len(),
        // A message can have the names that other people have chosen.
        "untrusted": { "problems": take_rows_within(all, MCP_RESULT_BYTES_MAX) },
    }))
}

fn read_page(call: &mut ToolCall) -> Result<Value> {
    let selector = call.page_argument()?;
    let after = call.text_argument("after");
    let info = call.client.page_info(&selector)?;
    let page = Page::from_summary(info.summary.clone());
    let start = after.map_or_default(RecordCursor::parse);
    let (records, last_name) =
        export::fetch_records_after(&mut call.client, &page, start.after.as_deref(), MCP_ROWS_MAX)?;

    let people = KeyNames::load_with_key_suffixes(&mut call.client);
    let participants = info.roster.iter().take(if after.is_none() { MCP_ROWS_MAX } else { 0 });
    let to_json = |participant: &Member| {
        let key = participant.key;
        json!({ "key": key, "name": people.name(&key), "power": participant.power })
    };
    let participants: Vec<Value> = participants.map(to_json).collect();

    let free = MCP_RESULT_BYTES_MAX.saturating_sub(json!(participants).to_string().len());
    let part = first_part(&records, &start, free);
    Ok(json!({
        "page": page_to_json(&page),
        "next": part.rest.map(|cursor| cursor.to_string()).or(last_name),
        "untrusted": { "participants": participants, "records": part.rows },
    }))
}

/// The effect of a proposal or a batch, in the sentences of `djdns inbox`.
fn describe_proposal(id: Id, reviews: &ReviewsById, people: &KeyNames) -> Option<Vec<String>> {
    let reader = people.reader();
    reviews.get(id).map(|review| review.lines(reader))
}

/// The other hosts that this node has found in the files of each proposed site.
fn site_external_hosts(id: Id, reviews: &ReviewsById) -> Vec<Value> {
    let diffs = reviews.get(id).into_iter().flat_map(|review| &review.diffs);
    let sites = diffs.filter_map(|diff| match diff.site.as_ref()? {
        SiteChange::Published { hosts: SiteExternalHosts::Found(hosts), .. } => Some(json!(hosts)),
        SiteChange::Published { .. } => Some(json!("not known")),
        SiteChange::Removed => None,
    });
    sites.collect()
}

fn proposal_to_json(proposal: &Proposal, reviews: &ReviewsById, people: &KeyNames) -> Value {
    let summary = describe_proposal(proposal.id, reviews, people);
    let votes = proposal.votes.iter().take(MCP_ROWS_MAX).map(|ballot| {
        json!({ "voter": people.display_name(&ballot.voter), "choice": choice_label(ballot.choice), "reason": ballot.reason })
    });
    json!({
        "id": proposal.id.to_string(),
        "request": proposal.request,
        "state": proposal.state.as_str(),
        "votes_needed": proposal.votes_needed,
        "untrusted": {
            "author": people.display_name(&proposal.author),
            "requester": proposal.requester.map(|key| people.display_name(&key)),
            "summary": summary.unwrap_or_else(|| vec![proposal.subject.named(people.people())]),
            "records": proposal.diff.iter().take(MCP_ROWS_MAX).collect::<Vec<_>>(),
            "other_hosts": site_external_hosts(proposal.id, reviews),
            "warning": proposal.warning,
            "votes": votes.collect::<Vec<_>>(),
        },
    })
}

fn list_proposals(call: &mut ToolCall) -> Result<Value> {
    let page = call.page_argument()?;
    let offset = call.offset_argument();
    let all = call.flag_argument("include_ended");
    let mut list = match call.text_argument("batch") {
        Some(id) => {
            let mut list = call.client.batch(&page, id)?;
            list.proposals.drain(..offset.min(list.proposals.len()));
            list
        }
        None => call.client.list_proposals_from_offset(&page, all, offset)?,
    };
    let (listed_proposals, listed_batches) = (list.more + list.proposals.len(), list.batches.len());
    list.proposals.truncate(MCP_ROWS_MAX);
    let people = KeyNames::load_with_key_suffixes(&mut call.client);
    list.batches.truncate(MCP_ROWS_MAX);
    let reviews =
        call.client.fetch_reviews(&page, vote_target_ids(&list.batches, &list.proposals))?;
    let batches = list.batches.iter().map(|batch| {
        json!({
            "id": batch.id.to_string(),
            "request": batch.request,
            "proposals": batch.size(),
            "votes_needed": batch.votes_needed,
            "is_offered": VotableItem::Batch(batch).awaits_votes(),
            "conflicts_with": batch.rivals.iter().map(|rival| rival.listed_id().to_string()).collect::<Vec<_>>(),
            "untrusted": {
                "author": people.display_name(&batch.author),
                "requester": batch.requester.map(|key| people.display_name(&key)),
                "summary": describe_proposal(batch.id, &reviews, &people),
                "other_hosts": site_external_hosts(batch.id, &reviews),
            },
        })
    });
    let batches = take_rows_within(batches, MCP_RESULT_BYTES_MAX / 2);
    let proposals =
        list.proposals.iter().map(|proposal| proposal_to_json(proposal, &reviews, &people));
    let proposals = take_rows_within(
        proposals,
        MCP_RESULT_BYTES_MAX.saturating_sub(json!(batches).to_string().len()),
    );
    Ok(json!({
        "page": list.page,
        "more": listed_proposals - proposals.len(),
        "more_batches": listed_batches - batches.len(),
        "batches": batches,
        "proposals": proposals,
    }))
}

fn propose(call: &mut ToolCall) -> Result<Value> {
    let key = call.toolbox.proposer.as_ref();
    let key = key.ok_or_else(|| {
        ClientError::refused(
            message!("the server has no key for proposals")
                .step(step!("Start it with " {"--propose-as"})),
        )
    })?;
    let page = call.page_argument()?;
    let name = call.required_argument("name");
    let rtype = call.record_type_argument()?;
    let ttl = call.number_argument("ttl").and_then(|seconds| seconds.try_into().ok());
    let record = |rtype, data| NewRecord { ttl, ..NewRecord::new(name, rtype, data) };
    let change = match (call.required_argument("action"), rtype, call.text_argument("data")) {
        ("set", Some(rtype), Some(data)) => Change::Set(record(rtype, data)),
        ("add", Some(rtype), Some(data)) => Change::Add(record(rtype, data)),
        ("delete", _, None) => Change::Delete { name: name.to_owned(), rtype },
        ("delete", _, Some(_)) => {
            return Err(ClientError::invalid(
                "delete removes all records of a type, so it takes no `data`",
            ));
        }
        _ => return Err(ClientError::invalid("set and add need a `type` and `data`")),
    };
    let proposed = call.client.propose_without_vote(&page, &change, key)?;
    let reviews = call.client.fetch_reviews(&page, [proposed.id])?;
    let mut result =
        proposal_to_json(&proposed, &reviews, &KeyNames::load_with_key_suffixes(&mut call.client));
    result["next_step"] = "People vote on it in the console, or with `djdns inbox`.".into();
    Ok(result)
}
