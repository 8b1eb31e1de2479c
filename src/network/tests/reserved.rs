//! The places that are reserved for preferred nodes (N7).

use super::*;

/// A node with two places in each direction, which prefers the node 9.
fn small_node() -> Node {
    let bounds = Bounds { inbound: 2, outbound: 2, ..Bounds::default() };
    node_with(
        1,
        NodeSettings { bounds, preferred: Some(secret(9).public()), ..NodeSettings::default() },
    )
}

/// N7 accepts: a preferred node, while strangers hold all inbound places.
/// N7 refuses: another stranger.
#[tokio::test]
async fn a_preferred_node_gets_into_a_full_node() {
    let full = small_node();
    let strangers = [node(2), node(3)];
    let late = node(4);
    let friend = node(9);
    for stranger in &strangers {
        stranger.connect(&full).await;
    }
    let error = late.network.connect(&[full.address()], None).await.unwrap_err().to_string();
    assert!(error.contains("accepts no more connections for now"), "{error}");
    friend.connect(&full).await;
    assert_eq!(friend.ask(&full.key, b"ehello", 10).await, Ok(b"hello".to_vec()));
    assert_eq!(full.network.peers().len(), 3);
}

/// N7 accepts: a call to a preferred node, while a stranger and an unanswered call hold all outbound places.
/// N7 refuses: a call to another stranger.
#[tokio::test]
async fn a_full_node_calls_a_preferred_node() {
    let full = small_node();
    let stranger = node(2);
    let late = node(3);
    let friend = node(9);
    full.connect(&stranger).await;
    let silent = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let network = full.network.clone();
    let address = silent.local_addr().unwrap();
    tokio::spawn(async move { network.connect(&[address], None).await });
    timeout(SURELY, silent.recv(&mut [0; 2048])).await.expect("the call begins").unwrap();
    let refused = full.network.connect(&[late.address()], Some(late.key)).await;
    assert_eq!(refused, Err(ConnectError::Full(2)));
    full.connect(&friend).await;
    assert_eq!(full.ask(&friend.key, b"ehello", 10).await, Ok(b"hello".to_vec()));
}
