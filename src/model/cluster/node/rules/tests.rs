//! Checks the table row by row: the evidence, and the resulting state and basis.

use super::judge;
use crate::cluster::node::{
    BrokerService, MemberEvidence, NodeState, Response, SilentHosts, StateRule,
};
use crate::hosts::services::UnitState;
use crate::hosts::services::UnitState::{Activating, Active, Failed, Inactive};
use rstest::rstest;
use std::time::Duration;

/// The evidence, built step by step.
#[derive(Default, Clone)]
struct Seen(MemberEvidence);

impl Seen {
    fn own(mut self) -> Self {
        self.0.own_runs = true;
        self
    }

    fn up(mut self) -> Self {
        self.0.up = vec!["a".to_owned()];
        self
    }

    fn denied(mut self) -> Self {
        self.0.down = vec!["b".to_owned()];
        self
    }

    fn disputed(mut self) -> Self {
        self.0.disputed = true;
        self.up().denied()
    }

    fn door(mut self, door: Response) -> Self {
        self.0.door = door;
        self
    }

    fn mute(mut self, seconds: u64) -> Self {
        self.0.mute_for = Some(Duration::from_secs(seconds));
        self.door(Response::Mute)
    }

    fn silent(mut self, silence: SilentHosts) -> Self {
        self.0.silence = silence;
        self.door(Response::Silent)
    }

    fn heard(mut self) -> Self {
        self.0.heard = true;
        self
    }

    fn vouched(mut self) -> Self {
        self.0.vouched = true;
        self.up()
    }

    fn served(mut self) -> Self {
        self.0.served_by = vec!["lb".to_owned()];
        self
    }

    fn shunned(mut self) -> Self {
        self.0.shunned_by = vec!["lb".to_owned()];
        self
    }

    fn tool(mut self) -> Self {
        self.0.tool_runs = true;
        self
    }

    /// What its host reports: the unit, whether an Erlang VM runs, whether its AMQP port listens.
    fn host(mut self, unit: UnitState, [runtime, listens]: [bool; 2]) -> Self {
        self.0.service = Some(BrokerService {
            unit: Some(unit),
            runtime: Some(runtime),
            listens: Some(listens),
            ..BrokerService::default()
        });
        self
    }

    /// Its container engine started it this long ago.
    fn contained(mut self, seconds: u64) -> Self {
        let service = self.0.service.get_or_insert_default();
        service.is_container = true;
        service.since = Some(Duration::from_secs(seconds));
        self
    }

    fn restarted(mut self, restarts: u32) -> Self {
        self.0.service.get_or_insert_default().restarts = restarts;
        self
    }

    /// Two restarts were observed, the last one just now.
    fn looped(mut self) -> Self {
        self.0.service.get_or_insert_default().in_loop = true;
        self.restarted(3)
    }
}

fn nothing() -> Seen {
    Seen::default()
}

fn refused() -> Seen {
    nothing().door(Response::Refused)
}

#[rstest]
#[case::its_own_word_stands_above_others(nothing().own().denied(), NodeState::Running, StateRule::OwnWord)]
#[case::an_answer_between_two_ends_of_a_loop(
    nothing().own().host(Active, [true, true]).looped(), NodeState::Restarting, StateRule::Restarts)]
#[case::restarted_once_and_well_since(
    nothing().own().host(Active, [true, true]).restarted(1), NodeState::Running, StateRule::OwnWord)]
#[case::activating_after_an_end(
    nothing().up().host(Activating, [true, false]).restarted(1), NodeState::Restarting, StateRule::Restarts)]
#[case::a_loop_of_one_that_is_not_listed(
    refused().host(Activating, [false, false]).restarted(9), NodeState::Restarting, StateRule::Restarts)]
#[case::boots(refused().denied().host(Activating, [true, false]), NodeState::Starting, StateRule::Boots)]
#[case::boots_and_nobody_can_be_asked(
    refused().host(Activating, [true, false]), NodeState::Starting, StateRule::Boots)]
#[case::a_container_does_not_tell_when_it_is_ready(
    refused().denied().host(Active, [true, false]).contained(20), NodeState::Starting, StateRule::Boots)]
#[case::a_container_with_a_stopped_app(
    refused().denied().host(Active, [true, false]).contained(90),
    NodeState::AppStopped, StateRule::AppStopped)]
#[case::mute_although_others_see_it(nothing().up().mute(10), NodeState::Hung, StateRule::Mute)]
#[case::mute_with_its_process(
    nothing().mute(10).host(Active, [true, true]), NodeState::Hung, StateRule::Mute)]
#[case::something_else_is_mute_there(
    nothing().denied().mute(10).host(Inactive, [false, false]), NodeState::Down, StateRule::NoRuntime)]
#[case::slow_for_a_moment(nothing().up().mute(4), NodeState::Running, StateRule::Peers)]
#[case::mute_at_one_look_and_denied(nothing().denied().mute(4), NodeState::Hung, StateRule::Mute)]
#[case::its_peers_disagree(nothing().disputed(), NodeState::Unknown, StateRule::Disputed)]
#[case::app_stopped(
    refused().denied().host(Active, [true, false]), NodeState::AppStopped, StateRule::AppStopped)]
#[case::app_stopped_behind_a_filtered_port(
    nothing().denied().door(Response::Silent).host(Active, [true, false]),
    NodeState::AppStopped, StateRule::AppStopped)]
#[case::denied_but_it_speaks(
    nothing().denied().door(Response::Speaks).host(Active, [true, true]),
    NodeState::NotRunning, StateRule::PeersAlone)]
#[case::stopped(refused().denied().host(Inactive, [false, false]), NodeState::Down, StateRule::NoRuntime)]
#[case::failed(refused().denied().host(Failed, [false, false]), NodeState::Down, StateRule::NoRuntime)]
#[case::only_the_way_from_here(
    nothing().vouched().silent(SilentHosts::Host).heard(), NodeState::Running, StateRule::Peers)]
#[case::dead_host(nothing().denied().silent(SilentHosts::Host), NodeState::Unreachable, StateRule::SilentHost)]
#[case::no_ssh(refused().denied(), NodeState::NotRunning, StateRule::PeersAlone)]
#[case::no_ssh_and_a_check_that_still_passed(
    refused().denied().served(), NodeState::NotRunning, StateRule::PeersAlone)]
#[case::gone_silent_before_others_noticed(
    nothing().up().silent(SilentHosts::Host).served().heard(), NodeState::Unreachable, StateRule::SilentHost)]
#[case::cut_off_from_here_only(
    nothing().up().silent(SilentHosts::Host).served(), NodeState::Running, StateRule::Peers)]
#[case::its_plugin_is_off(refused().up(), NodeState::Running, StateRule::Peers)]
#[case::the_tool_knows(refused().tool(), NodeState::Running, StateRule::OwnTool)]
#[case::the_tool_may_be_older_than_a_peer(refused().tool().denied(), NodeState::NotRunning, StateRule::PeersAlone)]
#[case::it_has_users_of_its_own(
    nothing().door(Response::OtherUsers), NodeState::Running, StateRule::OtherUsers)]
#[case::stopped_and_nobody_can_be_asked(
    refused().shunned().host(Inactive, [false, false]), NodeState::Down, StateRule::NoRuntime)]
#[case::stopped_just_now_and_a_check_that_passed_before(
    refused().served().host(Inactive, [false, false]), NodeState::Down, StateRule::NoRuntime)]
#[case::epmd_forgot_it_and_clients_are_served(
    refused().served().host(Active, [false, true]), NodeState::Unknown, StateRule::Serves)]
#[case::app_stopped_and_nobody_can_be_asked(
    refused().shunned().host(Active, [true, false]), NodeState::AppStopped, StateRule::AppStopped)]
#[case::plugin_off_everywhere(
    refused().served().host(Active, [true, true]), NodeState::Unknown, StateRule::Serves)]
#[case::plugin_off_everywhere_without_balancers(
    refused().host(Active, [true, true]), NodeState::Unknown, StateRule::Serves)]
#[case::plugin_off_everywhere_without_ssh(refused().served(), NodeState::Unknown, StateRule::Serves)]
#[case::no_load_balancer_reaches_it(refused().shunned(), NodeState::Unknown, StateRule::Shunned)]
#[case::a_port_that_is_refused_says_nothing_more(
    refused(),
    NodeState::Unknown,
    StateRule::Undecided
)]
#[case::tls_fails(nothing().door(Response::Speaks), NodeState::Unknown, StateRule::Undecided)]
#[case::nothing_answers_from_here(
    nothing().silent(SilentHosts::Everything), NodeState::Unknown, StateRule::NothingAnswers)]
#[case::nothing_is_known(nothing(), NodeState::Unknown, StateRule::Undecided)]
fn the_first_matching_row_decides(
    #[case] seen: Seen,
    #[case] state: NodeState,
    #[case] rule: StateRule,
) {
    assert_eq!(judge(&seen.0), (state, rule));
}
