//! Tests of the order in which requests begin.

use std::collections::VecDeque;

use djdns_base::key::SecretKey;

use super::*;
use crate::limits::public::PUBLIC_CONNECTIONS_MAX;

/// A schedule, with its open requests in the order in which they began.
struct Run {
    schedule: RequestScheduler,
    open: VecDeque<RequestId>,
    refused: Vec<RequestId>,
}

impl Run {
    fn new(connections: usize) -> Run {
        Run {
            schedule: RequestScheduler::new(connections),
            open: VecDeque::new(),
            refused: Vec::new(),
        }
    }

    fn note(&mut self, decisions: AdmissionDecisions) {
        self.open.extend(decisions.begun);
        self.refused.extend(decisions.refused);
    }

    fn send(
        &mut self,
        client: RequestSender,
        target: &RequestTarget,
        count: usize,
    ) -> Vec<RequestId> {
        let mut numbers = Vec::new();
        for _ in 0..count {
            let (number, decisions) =
                self.schedule.add_request(RequestFlow { client, target: target.clone() }, 1);
            self.note(decisions);
            numbers.push(number);
        }
        numbers
    }

    /// Sends requests whose responses become event streams.
    fn listen(
        &mut self,
        client: RequestSender,
        target: &RequestTarget,
        count: usize,
    ) -> Vec<RequestId> {
        let mut numbers = Vec::new();
        for _ in 0..count {
            let number = self.send(client, target, 1)[0];
            let decisions = self.schedule.set_busy(number, false);
            self.note(decisions);
            numbers.push(number);
        }
        numbers
    }

    fn finish_oldest(&mut self) -> Option<RequestId> {
        let number = self.open.pop_front()?;
        let decisions = self.schedule.finish_request(number);
        self.note(decisions);
        Some(number)
    }

    fn open_among(&self, numbers: &[RequestId]) -> usize {
        numbers.iter().filter(|number| self.open.contains(number)).count()
    }

    fn begins_at_once(&mut self, client: RequestSender, target: &RequestTarget) -> bool {
        let numbers = self.send(client, target, 1);
        self.open_among(&numbers) == 1
    }
}

fn guest(number: u8) -> RequestSender {
    RequestSender::Guest([192, 0, 2, number].into())
}

fn member() -> RequestSender {
    RequestSender::Member(SecretKey::from_seed(&[1; 32]).public())
}

fn site() -> RequestTarget {
    RequestTarget::Site(Arc::new(Name::parse("www.club").unwrap()))
}

fn service(name: &str, is_upload: bool) -> RequestTarget {
    let name = Arc::new(Name::parse(name).unwrap());
    RequestTarget::Service { name, machine: RawKey([7; 32]), is_upload }
}

#[test]
fn twenty_albums_load_without_a_refusal() {
    for target in [site(), service("photos.club", false)] {
        for addresses in [1, 20] {
            let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
            for phone in 0..20 {
                run.send(guest(phone % addresses), &target, 200);
            }
            assert!(run.open.len() <= PUBLIC_TURNS_MAX.all);

            assert_eq!(std::iter::from_fn(|| run.finish_oldest()).count(), 4000);
            assert!(run.refused.is_empty());
            let RequestScheduler { requests, flows, counts, .. } = run.schedule;
            assert!(requests.is_empty() && flows.is_empty() && counts.is_empty());
        }
    }
}

#[test]
fn a_late_phone_gets_an_equal_share() {
    let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
    let albums: Vec<_> = (0..10).map(|phone| run.send(guest(phone), &site(), 200)).collect();
    assert!(run.open_among(&albums[0]) > 4 * run.open_among(&albums[9]));

    for _ in 0..400 {
        run.finish_oldest();
    }
    assert!(run.open_among(&albums[0]).abs_diff(run.open_among(&albums[9])) <= 1);
}

#[test]
fn event_streams_delay_no_other_request() {
    for client in [guest(1), member()] {
        let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
        let chat = service("chat.club", false);
        let streams = run.listen(client, &chat, 200);
        assert_eq!(run.open_among(&streams), 200);

        for target in [chat, site(), service("wiki.club", false)] {
            for sender in [guest(1), guest(2), member()] {
                assert!(run.begins_at_once(sender, &target));
            }
        }
    }
}

#[test]
fn a_full_service_leaves_its_machine_usable() {
    let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
    let chat = service("chat.club", false);
    for number in 0..100 {
        run.listen(guest(number), &chat, 5);
    }

    assert!(!run.begins_at_once(guest(200), &chat));
    assert!(run.begins_at_once(guest(200), &service("wiki.club", false)));
    assert!(run.begins_at_once(member(), &chat));
}

#[test]
fn uploads_do_not_hold_up_other_requests() {
    let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
    let uploads = run.listen(guest(1), &service("files.club", true), 100);

    assert!(run.open_among(&uploads) < PUBLIC_MACHINE_UPLOADS_MAX.guests);
    assert!(run.begins_at_once(guest(1), &service("files.club", false)));
    assert!(run.begins_at_once(guest(2), &service("files.club", true)));
}

#[test]
fn a_flood_loses_only_its_own_requests() {
    let mut run = Run::new(1024);
    let albums = [run.send(guest(1), &site(), 100), run.send(member(), &site(), 400)].concat();
    let flood = run.send(guest(2), &site(), 2000);
    let late = run.send(guest(3), &site(), 100);

    assert!(run.refused.len() > 1500);
    assert!(run.refused.iter().all(|number| flood.contains(number)));
    assert!(albums.iter().chain(&late).all(|number| run.schedule.requests.contains_key(number)));
    assert!(run.schedule.requests.len() < 1024);
}

#[test]
fn many_addresses_do_not_shut_members_out() {
    let mut run = Run::new(1024);
    for number in 0..=255 {
        run.send(guest(number), &site(), 8);
        run.send(guest(number), &RequestTarget::Check, 8);
    }
    assert!(run.begins_at_once(
        RequestSender::MemberAddress([192, 0, 2, 1].into()),
        &RequestTarget::Check
    ));

    let album = run.send(member(), &site(), 200);
    assert!(run.open_among(&album) >= PUBLIC_FLOW_OPEN_MIN);
    assert!(album.iter().all(|number| !run.refused.contains(number)));
}

#[test]
fn long_heads_take_more_places() {
    let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
    run.send(guest(1), &site(), 100);
    let flow = RequestFlow { client: guest(1), target: site() };

    let (number, decisions) = run.schedule.add_request(flow, PUBLIC_CLIENT_WAITING_MAX);
    assert_eq!(decisions.refused, [number]);
}

#[test]
fn only_a_stuck_flow_gives_up_waiting() {
    let mut run = Run::new(PUBLIC_CONNECTIONS_MAX);
    let album = run.send(guest(1), &site(), 200);
    let flood = run.send(guest(2), &site(), 1000);
    let streams = run.listen(guest(3), &service("chat.club", false), 300);
    assert!(run.schedule.should_keep_waiting(album[199]));
    assert!(!run.schedule.should_keep_waiting(flood[999]));
    assert!(!run.schedule.should_keep_waiting(streams[299]));

    for number in &flood[..100] {
        run.schedule.finish_request(*number);
    }
    assert!(run.schedule.should_keep_waiting(flood[998]));
}

#[test]
fn a_response_yields_only_to_a_starved_client() {
    let mut run = Run::new(1024);
    let of_guest = run.send(guest(0), &site(), 200)[0];
    let of_member = run.send(member(), &site(), 200)[0];
    assert!(!run.schedule.is_blocking_others(of_guest));

    for number in 1..100 {
        run.send(guest(number), &site(), 4);
    }
    assert!(run.schedule.is_blocking_others(of_guest));
    assert!(!run.schedule.is_blocking_others(of_member));
}
