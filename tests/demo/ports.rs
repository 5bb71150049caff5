//! Runs greet the ports that clients use, before and after they change members or the clients' path.

use crate::begin;
use crate::routes::typed;
use crate::runs::{confirmation, node};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use rmqtop_cli::Demo;
use rmqtop_connections::{Answered, Knock, OverNetwork};
use rmqtop_executor::{Engine, RunHandle};
use rmqtop_model::{
    ClientPort, ClientProtocol, GreetingFault, Mode, Offer, PortOwner, PortReply, Vantage,
};
use rmqtop_runbooks::{Plan, RunEventKind, RunOutcome, Step, Verdict};
use rmqtop_simulator::{Release, Scenario};
use rmqtop_testkit::planning::Planning;
use rstest::rstest;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// Replaces the simulator's reply, or leaves it as it is. An empty reply never arrives.
type Fault = fn(&ClientPort, &Vantage) -> Option<PortReply>;

#[derive(Debug)]
struct Faulty {
    simulated: Arc<dyn Knock>,
    fault: Mutex<Fault>,
}

impl Faulty {
    fn set(&self, fault: Fault) {
        *self.fault.lock().unwrap() = fault;
    }
}

impl Knock for Faulty {
    fn knock(&self, at: SocketAddr, answered: Answered) -> BoxFuture<'static, bool> {
        self.simulated.knock(at, answered)
    }

    fn greet<'a>(&'a self, port: &'a ClientPort, from: &'a Vantage) -> BoxFuture<'a, PortReply> {
        let fault = *self.fault.lock().unwrap();
        let Some(reply) = fault(port, from) else {
            return self.simulated.greet(port, from);
        };
        async move {
            if reply == PortReply::default() {
                std::future::pending::<()>().await;
            }
            reply
        }
        .boxed()
    }
}

async fn healthy() -> (Demo, Engine, Arc<Faulty>) {
    let demo = begin(Scenario::Healthy, Release::R43).await;
    let knock = Arc::new(Faulty {
        simulated: demo.simulation.knock(),
        fault: Mutex::new(|_, _| None),
    });
    let mut engine = demo.engine().without_statistics_lag();
    engine.knock = knock.clone();
    (demo, engine, knock)
}

fn silent() -> PortReply {
    GreetingFault::Silent("no answer".into()).into()
}

fn only_external() -> PortReply {
    let mechanism = Offer::Mechanism("EXTERNAL".into());
    PortReply {
        offers: [Offer::Greeting, Offer::Plain, mechanism].into(),
        fault: None,
    }
}

fn is_standby(port: &ClientPort) -> bool {
    matches!(&port.owner, PortOwner::Balancer(host) if host.as_str() == "rabbit-node2")
}

fn start(engine: &Engine, plan: Plan) -> RunHandle {
    let confirmation = confirmation(&plan);
    engine.start(plan, &Mode::Operate, &confirmation).unwrap()
}

/// The outcome, and how many brokers were started.
async fn finish(mut handle: RunHandle) -> (RunOutcome, usize) {
    let mut starts = 0;
    while let Some(event) = handle.next().await {
        if let RunEventKind::Sending { step, .. } = event.what {
            starts += usize::from(handle.record.plan.steps[step].id.starts_with("start-node"));
        }
    }
    (handle.ended().await.unwrap(), starts)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rolling_restart_stops_at_the_first_member_that_got_worse() {
    let (_demo, engine, knock) = healthy().await;
    let plan = engine.plan(&typed("rolling-restart")).await.unwrap();
    knock.set(|port, _| matches!(port.owner, PortOwner::Member(_)).then(only_external));
    let handle = start(&engine, plan);
    let run = handle.record.run.clone();
    let (outcome, starts) = finish(handle).await;
    assert!(matches!(outcome, RunOutcome::Failed { .. }), "{outcome}");
    assert_eq!(starts, 1);

    let offer = engine.offer_rest(&run).await.unwrap();
    assert!(offer.resumption().unwrap().shuts_clients_out());
    let record = offer.review().unwrap().record.clone();
    let confirmation = confirmation(&record.plan);
    let resumed = engine.resume(record, &Mode::Operate, &confirmation);
    assert_eq!(finish(resumed.unwrap()).await, (RunOutcome::Done, 2));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_that_starts_must_offer_the_logins_of_the_others() {
    let (_demo, engine, knock) = healthy().await;
    let stop = typed("stop-app rabbit@rabbit-node3");
    let plan = engine.plan(&stop).await.unwrap();
    assert_eq!(finish(start(&engine, plan)).await.0, RunOutcome::Done);
    let plan = engine.plan(&typed("start-app rabbit@rabbit-node3")).await;
    knock.set(|port, _| (port.owner == PortOwner::Member(node(2))).then(only_external));
    let (outcome, _) = finish(start(&engine, plan.unwrap())).await;
    assert!(matches!(outcome, RunOutcome::Failed { .. }), "{outcome}");
}

#[rstest]
#[case("vip-move")]
#[case("service rabbit-node1 keepalived stop")]
#[case("rolling-restart --reboot")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_vip_does_not_move_to_a_standby_that_does_not_answer(#[case] line: &str) {
    let (_demo, engine, knock) = healthy().await;
    knock.set(|port, _| is_standby(port).then(silent));
    let refusal = engine.plan(&typed(line)).await.unwrap_err();
    let failed = refusal.preflight.iter();
    let failed = failed.filter(|check| check.verdict == Verdict::Failed);
    let ids: Vec<&str> = failed.map(|check| check.id.as_str()).collect();
    assert_eq!(ids, ["P170"], "{refusal}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_seen_before_a_run_but_not_after_it_is_unknown() {
    let (_demo, engine, knock) = healthy().await;
    let plan = engine.plan(&typed("vip-move")).await.unwrap();
    knock.set(|_, _| Some(GreetingFault::Untried("no connection".into()).into()));
    let (outcome, _) = finish(start(&engine, plan)).await;
    assert!(matches!(outcome, RunOutcome::Unknown { .. }), "{outcome}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_filtered_port_is_greeted_from_another_host_and_never_awaited() {
    let (_demo, engine, knock) = healthy().await;
    let action = typed("stop-app rabbit@rabbit-node3");
    let usual = engine.plan(&action).await.unwrap();
    knock.set(|_, from| (*from == Vantage::Here).then(PortReply::default));
    let plan = engine.plan(&action).await.unwrap();
    let tests = plan.steps.last().and_then(Step::port_tests).unwrap();
    let is_vip = |owner: &PortOwner| matches!(owner, PortOwner::Vip(_));
    assert!(tests.iter().any(|test| is_vip(&test.port.owner)));
    assert!(tests.iter().all(|test| !test.from.contains(&Vantage::Here)));

    knock.set(|_, _| Some(PortReply::default()));
    let blind = engine.plan(&action).await.unwrap();
    let verdicts = |plan: &Plan| Vec::from_iter(plan.preflight.iter().map(|check| check.verdict));
    assert_eq!(verdicts(&blind), verdicts(&usual));
    assert_eq!(blind.blast_radius().len(), usual.blast_radius().len() + 1);
    assert_eq!(finish(start(&engine, blind)).await.0, RunOutcome::Done);
}

/// The replies are those of RabbitMQ 4.3, some of them shortened.
#[rstest]
#[case::amqp_1_0(ClientProtocol::Amqp10, &[&b"AMQP\x03\x01\x00\x00\x00\x00\x004\x02\x01\x00\x00\x00S@\xc0'\x01\xe0$\x03\xb3\x00\x00\x00\x05PLAIN\x00\x00\x00\x08AMQPLAIN\x00\x00\x00\tANONYMOUS"[..]], Some(3))]
#[case::without_amqp_1_0(ClientProtocol::Amqp10, &[&b"AMQP\x00\x00\x09\x01"[..]], None)]
#[case::mqtt(ClientProtocol::Mqtt, &[&b"\x20\x02\x00\x02"[..]], Some(0))]
#[case::stomp(ClientProtocol::Stomp, &[&b"ERROR\nmessage:Version mismatch\n\n\x00"[..]], Some(0))]
#[case::stream(ClientProtocol::Stream, &[&b"\x00\x00\x00\x0e\x80\x11\x00\x01\x00\x00\x00\x01\x00\x01\x00\x00\x00\x00"[..], &b"\x00\x00\x00\x1f\x80\x12\x00\x01\x00\x00\x00\x02\x00\x01\x00\x00\x00\x02\x00\x08AMQPLAIN\x00\x05PLAIN"[..]], Some(2))]
#[case::haproxy_without_servers(ClientProtocol::Amqp091, &[], None)]
#[case::haproxy_without_web_servers(ClientProtocol::WebSocket, &[&b"HTTP/1.1 503 Service Unavailable\r\n\r\n"[..]], None)]
#[case::another_service(ClientProtocol::Stream, &[&b"SSH-2.0-OpenSSH\r\n"[..]], None)]
#[tokio::test]
async fn only_a_reply_in_the_protocol_is_a_greeting(
    #[case] protocol: ClientProtocol,
    #[case] replies: &[&[u8]],
    #[case] mechanisms: Option<usize>,
) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = ClientPort {
        owner: PortOwner::Member(node(0)),
        address: "127.0.0.1".to_owned(),
        number: listener.local_addr().unwrap().port(),
        protocol,
        leads_to: None,
        has_tls: false,
        is_proxied: false,
    };
    let serve = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        for reply in replies {
            assert_ne!(stream.read(&mut [0; 256]).await.unwrap(), 0);
            stream.write_all(reply).await.unwrap();
        }
    };
    let knock = OverNetwork::default();
    let (reply, ()) = tokio::join!(knock.greet(&port, &Vantage::Here), serve);
    let offers = reply.offers.iter();
    let offered = offers.filter(|offer| matches!(offer, Offer::Mechanism(_)));
    assert_eq!(reply.works().then(|| offered.count()), mechanisms);
    assert!(reply.is_answer(), "{reply:?}");
}
