//! Tests of the port mapping against a scripted router on loopback, with SSDP and SOAP.

use std::net::UdpSocket;

use super::{testing::*, *};

fn map_by_upnp(socket: SocketAddr, routers: Routers) -> Mapping {
    // Only PCP needs the secret.
    let settings = MappingSettings { routers, port: None, secret: [0; 32], ticks: || 0 };
    let v4 = Some(MappingTarget { inside: socket, router: None });
    Mapping::start(settings, MappingTargets { v4, v6: None })
}

/// The address of the mapped socket, which need not exist.
fn socket() -> SocketAddr {
    "127.0.0.1:31415".parse().unwrap()
}

async fn state_with(manner: Manner) -> (State, Router) {
    let router = router(manner).await;
    let mut mapping = map_by_upnp(socket(), router.routers.clone());
    // The router may have answered already.
    let state = match mapping.state() {
        State::Asking => mapping.changed().await,
        state => state,
    };
    mapping.give_back().await;
    (state, router)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mapping_is_created_renewed_and_deleted() {
    let router = router(Manner::Kind).await;
    let mut mapping = map_by_upnp(socket(), router.routers.clone());
    assert_eq!(mapping.changed().await, State::At("203.0.113.7:31415".parse().unwrap()));
    let asked = |action: &str| {
        let asked = router.asked.lock().unwrap();
        asked.iter().filter(|(a, port)| a == action && port == "31415").count()
    };
    while asked("AddPortMapping") < 3 {
        tokio::task::yield_now().await;
    }
    assert_eq!(mapping.state(), State::At("203.0.113.7:31415".parse().unwrap()));
    mapping.give_back().await;
    assert_eq!(asked("DeletePortMapping"), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_taken_port_is_replaced_by_another() {
    let (state, router) = state_with(Manner::Taken).await;
    assert_eq!(state, State::At(format!("203.0.113.7:{OTHER_PORT}").parse().unwrap()));
    let last = router.asked.lock().unwrap().last().cloned();
    assert_eq!(last, Some(("DeletePortMapping".to_owned(), OTHER_PORT.to_string())));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failures_of_a_router_are_reported() {
    let check = async |manner: Manner, expect: &str| {
        let State::None(why) = state_with(manner).await.0 else { panic!("the port was mapped") };
        assert!(why.to_string().contains(expect), "{why}");
    };
    check(Manner::Refusing, "refuses").await;
    check(Manner::Behind, "private address 192.168.7.1").await;
    check(Manner::Silent, "no router").await;
    check(Manner::Endless, "no router").await;
    check(Manner::Rubbish, "no router").await;
    let silent = UdpSocket::bind("127.0.0.1:0").unwrap();
    let mut routers = router(Manner::Kind).await.routers;
    routers.search_at = silent.local_addr().unwrap();
    let mut mapping = map_by_upnp(socket(), routers);
    assert_eq!(mapping.changed().await, State::None(NoMapping::NoRouter));
}
