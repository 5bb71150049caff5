//! A refusal for side effects leads to the plan that accepts them.

use crate::screens::healthy;
use rmqtop_console::Effect;
use rmqtop_runbooks::conditions::checks::ALL;
use rmqtop_runbooks::{Consent, Verdict};
use rmqtop_testkit::plans::{answered, asked, refusal};
use rmqtop_testkit::stage::Stage;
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
