//! Checks how the simulated cluster evolves as time passes.

use super::{Event, Life, PeerView, Release, Size, Unit, World};
use rstest::rstest;
use std::time::Duration;

const SMALL: Size = Size {
    queues: 16,
    clients: 9,
};

fn scheduled(release: Release) -> World {
    let mut world = World::new(release, SMALL, 42);
    let at = Duration::from_secs;
    world.schedule([
        (at(3), Event::BrokerDies(1)),
        (at(9), Event::HostGone(0)),
        (at(5), Event::ServiceStarts(1)),
    ]);
    world
}

#[rstest]
#[case(Release::R310)]
#[case(Release::R40)]
#[case(Release::R43)]
fn result_is_independent_of_the_step_size(#[case] release: Release) {
    let (mut once, mut often) = (scheduled(release), scheduled(release));
    once.step(Duration::from_secs(20));
    for ms in (0..=20_000).step_by(37) {
        often.step(Duration::from_millis(ms));
    }
    often.step(Duration::from_secs(20));
    assert_eq!(format!("{once:?}"), format!("{often:?}"));
}

#[test]
fn different_seeds_give_different_runs() {
    let mut worlds = [1, 2].map(|seed| World::new(Release::R43, SMALL, seed));
    for world in &mut worlds {
        world.step(Duration::from_secs(5));
    }
    let depths = worlds.map(|world| {
        let depths = world.queues().iter().map(|queue| queue.messages);
        depths.collect::<Vec<u64>>()
    });
    assert_ne!(depths[0], depths[1]);
}

/// Clients of a crashed broker reconnect, and stay where they are when it is back.
#[test]
fn clients_reconnect_and_do_not_fail_back() {
    let mut world = World::new(Release::R43, SMALL, 1);
    assert_eq!(
        (0..3).map(|at| world.connections(at)).collect::<Vec<_>>(),
        [3, 3, 3]
    );
    world.happen(&Event::BrokerDies(2));
    world.pass(Duration::from_secs(8));
    let after: Vec<usize> = (0..3).map(|at| world.connections(at)).collect();
    assert_eq!((after.iter().sum::<usize>(), after[2]), (9, 0));
    assert!(!world.unserved().is_zero());
    world.happen(&Event::ServiceStarts(2));
    world.pass(Duration::from_secs(8));
    assert_eq!(world.connections(2), 0);
    assert_eq!(world.sees(0, 2), Some(PeerView::Running));
}

/// An alarm on one member blocks every publisher, and the queues drain.
#[test]
fn an_alarm_blocks_publishers_everywhere() {
    let mut world = World::new(Release::R43, SMALL, 1);
    world.pass(Duration::from_secs(2));
    assert!(world.traffic().published > 0.0);
    world.happen(&Event::Memory(2, super::MEMORY_LIMIT + 1));
    world.pass(Duration::from_secs(2));
    assert!(world.traffic().published == 0.0 && world.traffic().delivered > 0.0);
    world.pass(Duration::from_secs(300));
    assert!(world.traffic().delivered < 1.0, "{:?}", world.traffic());
    world.happen(&Event::Memory(2, 140_000_000));
    world.pass(Duration::from_secs(2));
    assert!(world.traffic().published > 0.0);
}

/// Consumers take about 20 messages a second.
#[test]
fn a_restarted_mirror_is_in_sync_once_the_older_messages_are_consumed() {
    let mut world = World::new(Release::R310, SMALL, 1);
    let copies = |world: &World| (world.queues[1].replicas.len(), world.queues[1].synced.len());
    world.queues[1].messages = 1000;
    for event in [Event::ServiceStops(2), Event::ServiceStarts(2)] {
        world.happen(&event);
        world.pass(Duration::from_secs(10));
    }
    assert_eq!(copies(&world), (3, 2));
    world.pass(Duration::from_secs(90));
    assert_eq!(copies(&world), (3, 3));
    assert!(world.queues[1].messages > 0);
}

/// The VIP and its clients fail over when HAProxy fails, and fail back when it recovers.
#[test]
fn the_vip_follows_haproxy() {
    let mut world = World::new(Release::R40, SMALL, 1);
    for (unit, holder) in [(Unit::Failed, 1), (Unit::Active, 0)] {
        world.happen(&Event::Haproxy(0, unit));
        world.pass(Duration::from_secs(6));
        assert_eq!(world.holders().collect::<Vec<_>>(), [holder]);
        let landed = world
            .clients()
            .iter()
            .filter(|client| client.broker().is_some());
        assert_eq!(landed.count(), 9);
    }
}

/// On Mnesia the member that stopped first waits for the one that stopped last; on Khepri for a
/// majority.
#[rstest]
#[case(Release::R310, [false, false, true])]
#[case(Release::R43, [false, true, true])]
fn a_member_that_starts_alone_waits(#[case] release: Release, #[case] runs: [bool; 3]) {
    let mut world = World::new(release, SMALL, 1);
    for at in 0..3 {
        world.happen(&Event::ServiceStops(at));
        world.pass(Duration::from_secs(3));
    }
    // Start them in the order in which they stopped.
    for (at, runs) in runs.into_iter().enumerate() {
        world.happen(&Event::ServiceStarts(at));
        world.pass(Duration::from_secs(5));
        let life = world.host(at).map(|host| host.broker.life);
        assert_eq!(life == Some(Life::Running), runs, "{at}: {life:?}");
    }
}
