//! A refusal for side effects leads to the plan that accepts them.

use super::plans::{asked, refusal};
use super::screens::healthy;
use super::stage::Stage;
use crate::plans::answered;
use rmqtop::app::effect::Effect;
use rmqtop::runbook::checks::ALL;
use rmqtop::runbook::loss::Consent;
use rmqtop::runbook::plan::Verdict;
use rstest::rstest;

#[rstest]
#[case("P104", true)]
#[case("P6", false)]
fn only_a_loss_can_be_accepted(#[case] failed: &str, #[case] is_offered: bool) {
    let mut stage = Stage::on(&healthy());
    stage.types("astop-cluster");
    let ticket = asked(&stage.press("enter")).ticket;
    let check = ALL.iter().find(|it| it.id == failed).unwrap();
    let mut refusal = refusal();
    refusal.preflight = vec![check.came_to(Verdict::Failed, Vec::new())];
    let answer = Err(refusal);
    stage.update(answered(ticket, answer));
    assert_eq!(
        stage.text(80, 24).contains("A accepts the loss"),
        is_offered
    );
    let effects = stage.press("shift-a");
    let accepts = matches!(effects.as_slice(), [Effect::Plan { attested, .. }] if *attested == Consent::Given.into());
    assert_eq!(accepts, is_offered);
}
