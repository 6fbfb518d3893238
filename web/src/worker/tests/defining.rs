//! Definitions that are wrong.

use everview_protocol::session::{Reply, Request};

use super::{file, orders, page, reply};

#[test]
fn definitions_that_are_wrong_leave_the_views_as_they_are() {
    let mut session = file(&orders(4));
    let Reply::Definitions(before) = reply(&mut session, Request::Definitions) else { panic!() };
    for wrong in ["[views.x", "[views.x]\nsql = \"SELECT nothing FROM orders\""] {
        let answer = reply(&mut session, Request::Define { text: wrong.into() });
        assert!(matches!(answer, Reply::Invalid(_)), "{answer:?}");
    }
    assert_eq!(reply(&mut session, Request::Definitions), Reply::Definitions(before));
    assert_eq!(page(&mut session, "orders", None, "").total, 2);
}

#[test]
fn a_field_without_its_path_is_explained_and_a_misspelt_one_is_found() {
    let mut session = file(&orders(4));
    let text = |field: &str| {
        format!(
            "[views.x]\nkey = \"subject\"\n[views.x.on.OrderPlaced]\nset = {{ c = \"{field}\" }}\n"
        )
    };
    let bare = reply(&mut session, Request::Define { text: text("customer") });
    let Reply::Invalid(reason) = bare else { panic!("{bare:?}") };
    assert!(reason.ends_with("no `customer`. Did you mean `data.customer`?"), "{reason}");
    assert_eq!(reply(&mut session, Request::Define { text: text("data.custmer") }), Reply::Done);
    let Reply::Misspelt(names) = reply(&mut session, Request::Misspelt) else { panic!() };
    assert!(
        names[0].ends_with("no event has `data.custmer`; there is `data.customer`"),
        "{names:?}"
    );
}
