//! What `check --broker-log` has read (A10), and what repeated at the end of a log that is no longer current (F6).

use super::repeats;
use crate::causes::cause::NextStep;
use crate::causes::cause::WithStep;
use crate::facts::{ClientFact, SymptomFact};
use crate::findings::Severity;
use crate::findings::finding::Finding;
use crate::remedies::client_remedy;
use crate::rules::Rule;
use crate::rules::broker::admission::denials;
use rmqtop_model::logs::client_errors::repeating;
use rmqtop_model::{ErrorReason, FailedBoot, GivenLog, Model, Moment, NodeState};

pub(super) fn findings(model: &Model, now: Moment) -> Vec<Finding> {
    if model.given_logs.is_empty() {
        return Vec::new();
    }
    let past = |title: SymptomFact| Finding::new(Rule::F6, Severity::Info, model.subject(), title);
    let mut found = vec![coverage(model)];
    found.extend(
        model
            .given_logs
            .iter()
            .flat_map(|log| &log.failed_boots)
            .map(|boot| failed_boot(model, boot, now)),
    );
    let ongoing = model.ongoing_denials(now);
    for ended in Model::denials_in(model.ends_of_given_logs()) {
        if ongoing
            .iter()
            .all(|known| known.denial.reason != ended.denial.reason)
        {
            let known = denials::explain(model, &ended, now);
            let title = SymptomFact::PastEntry {
                ago: ended.age,
                times: ended.denial.count,
                entry: ended.denial.line.clone(),
            };
            found.push(past(title).causes(known.into_iter().flat_map(|known| known.causes)));
        }
    }
    let current = model.all_client_errors(now).unwrap_or_default();
    for error in repeating(&model.ends_of_given_logs(), now) {
        let ago = now.wall.duration_since(error.last).unsigned_abs();
        if current
            .iter()
            .any(|known| known.latest.words == error.latest.words)
        {
            continue;
        }
        if error.is_harmful {
            let step = client_remedy::advice(&error, &model.aim);
            let error = Box::new(error);
            found.push(past(SymptomFact::PastErrors { ago, error }).step(step));
        } else if error.reason == ErrorReason::Remark {
            let cause = repeats::cause(model, &error.latest.words);
            let title = SymptomFact::PastEntry {
                ago,
                times: error.count,
                entry: error.latest.words,
            };
            found.push(past(title).causes([cause]));
        }
    }
    found
}

fn coverage(model: &Model) -> Finding {
    let sum = |figure: fn(&GivenLog) -> usize| model.given_logs.iter().map(figure).sum::<usize>();
    let understood = sum(|log| log.understood);
    let partial = sum(|log| log.partial);
    let empty = sum(|log| usize::from(log.understood == 0));
    let (severity, title) = match model.ends_of_given_logs().iter().map(|log| log.delay).min() {
        None => (Severity::Unknown, SymptomFact::GivenLogEmpty),
        Some(_) if partial * 2 > understood => (
            Severity::Unknown,
            SymptomFact::GivenLogFiltered {
                partial,
                understood,
            },
        ),
        Some(ago) => (
            Severity::Info,
            SymptomFact::GivenLogRead {
                ago,
                understood,
                entries: understood + sum(|log| log.foreign),
            },
        ),
    };
    Finding::new(Rule::A10, severity, model.subject(), title)
        .evidence((empty > 0 && understood > 0).then_some(SymptomFact::EmptyFiles { files: empty }))
        .causes(
            (severity == Severity::Unknown)
                .then(|| NextStep::from("give the broker's log unfiltered, and for a longer time")),
        )
}

fn failed_boot(model: &Model, boot: &FailedBoot, now: Moment) -> Finding {
    let is_over = model
        .nodes(now)
        .iter()
        .all(|node| node.state == NodeState::Running);
    let severity = if is_over {
        Severity::Info
    } else {
        Severity::Critical
    };
    let cause = ClientFact::FailedBoot {
        reason: boot.cause.clone().unwrap_or_default(),
    }
    .then(
        boot.remedy
            .clone()
            .unwrap_or_else(|| "remove the cause of that error".to_owned()),
    );
    let title = SymptomFact::GivenLogFailedBoot {
        boot_title: boot.title.clone(),
    };
    Finding::new(Rule::A11, severity, model.subject(), title)
        .case(boot.host.clone().unwrap_or_default())
        .causes([cause])
}
