use everview_core::Rng;

use super::*;
use crate::model::route::tests::some_route;
use crate::model::share::text_from_bytes;

fn some_place(rng: &mut Rng) -> Place {
    let setup: Vec<u8> = (0..rng.below(4)).flat_map(|_| rng.next_u64().to_le_bytes()).collect();
    let digest = Digest::of(&setup).to_string();
    let seen = (rng.below(2) == 0).then(|| SeenDigest { position: rng.next_u64(), digest });
    let route = if rng.below(8) == 0 { Route::default() } else { some_route(rng) };
    let place = Place { route, setup: text_from_bytes(&setup), seen, signature: None };
    if rng.below(2) == 0 { place.signed("secret") } else { place }
}

#[test]
fn every_place_is_read_back_from_its_text() {
    let mut rng = Rng::new(11);
    for _ in 0..2_000 {
        let place = some_place(&mut rng);
        let text = place.to_string();
        assert_eq!(Place::from(text.as_str()), place, "{text}");
    }
}

#[test]
fn another_browser_receives_all_of_a_place() {
    let mut rng = Rng::new(12);
    for _ in 0..500 {
        let place = some_place(&mut rng);
        assert_eq!(place.clone().received_by("other"), Place { signature: None, ..place });
    }
}

#[test]
fn a_link_of_an_earlier_release_is_a_place_with_only_a_route() {
    let text = "#/views/orders?src=file:orders.ndjson&at=3&fork=1";
    assert_eq!(Place::from(text), Place::from(Route::from(text)));
    assert_eq!(Place::from(text).signed("secret").to_string(), text);
}

#[test]
fn a_browsers_own_url_leads_to_its_stored_work() {
    let reloaded = |text: &str| Place::from(text).signed("secret").received_by("secret");
    assert_eq!(reloaded("#/?src=file:a.csv&seen=3:ab&with=AAAA").to_string(), "#/?src=file:a.csv");
    let what_if = reloaded("#/?src=sim:1&fork=1&seen=3:ab&with=AAAA");
    assert_eq!(what_if.seen, None);
    assert!(what_if.to_link().is_own && what_if.setup == "AAAA");
}

#[test]
fn a_digest_is_compared_only_at_its_position() {
    let at_end = Place::from("#/?seen=10:ab");
    assert_eq!(at_end.position(), Some(10));
    assert!(at_end.expected().is_some());
    let edited = Place::from("#/?seen=10:ab&at=4");
    assert_eq!(edited.position(), Some(4));
    assert_eq!(edited.expected(), None);
}
