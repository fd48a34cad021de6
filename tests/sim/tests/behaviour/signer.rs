//! Tests how the Worker caches GetSigner responses.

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

/// Calls GetSigner, and returns the total number of GetSigner calls made to the Registry so far.
fn call_get_signer(world: &World, backend: &Rc<Backend<Worker>>) -> usize {
    let _ = world.run(call::<GetSigner>(
        backend,
        &GetSignerRequest {},
        CallContext::operator(),
    ));
    world.call_count(ObjectName::Registry, GetSigner::PATH)
}

#[test]
fn get_signer_caches_a_response_for_ten_seconds_but_does_not_cache_failures() {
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
fn get_signer_does_not_cache_a_response_that_predates_a_key_change() {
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
    // Simulate a key rotation or a restore, both of which finish by refreshing the access list.
    let changed = Rc::clone(&backend);
    world.run(async move { changed.refresh_access_list().await });
    world.release_responses();
    world.settle();
    assert!(early.take().expect("answered").is_ok());
    assert_eq!(call_get_signer(&world, &backend), 2);
}
