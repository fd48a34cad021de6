//! Tests the Worker's cache of GetSigner.

use std::rc::Rc;

use conclave_proto::{
    Rpc as _,
    conclave::registry::v1::{GetSignerRequest, registry_service::GetSigner},
};
use conclave_topiclog::{Backend, CallContext, platform::ObjectName};

use super::{
    client::call,
    world::{CallFate, Worker, World},
};

/// Calls GetSigner, and returns how often the Registry has been asked for it.
fn call_get_signer(world: &World, backend: &Rc<Backend<Worker>>) -> usize {
    let _ = world.run(call::<GetSigner>(
        backend,
        &GetSignerRequest {},
        CallContext::operator(),
    ));
    world.call_count(ObjectName::Registry, GetSigner::PATH)
}

#[test]
fn the_registry_is_asked_once_in_ten_seconds_and_a_failure_is_not_kept() {
    let world = World::new(1);
    let backend = world.client();
    world.on_call(|_, _| CallFate::LoseRequest);
    assert_eq!(call_get_signer(&world, &backend), 1);
    world.clear_faults();
    assert_eq!(call_get_signer(&world, &backend), 2);
    world.advance_ms(9_999);
    assert_eq!(call_get_signer(&world, &backend), 2);
    world.advance_ms(1);
    assert_eq!(call_get_signer(&world, &backend), 3);
    world.set_clock_ns(world.now_ns() - 1);
    assert_eq!(call_get_signer(&world, &backend), 4);
}

#[test]
fn an_answer_from_before_a_change_of_keys_is_not_kept() {
    let world = World::new(1);
    let backend = world.client();
    world.on_call(|_, _| CallFate::HoldResponse);
    let early = world.start(call::<GetSigner>(
        &backend,
        &GetSignerRequest {},
        CallContext::operator(),
    ));
    world.settle();
    world.clear_faults();
    // A rotation and a restore end with this.
    let changed = Rc::clone(&backend);
    world.run(async move { changed.refresh_access_list().await });
    world.release_responses();
    world.settle();
    assert!(early.take().expect("answered").is_ok());
    assert_eq!(call_get_signer(&world, &backend), 2);
}
