//! Decides which of a user's devices are active, and what a lookup reveals about them.

use conclave_crypto::{AgentId, UserId, user::device_name};
use conclave_proto::conclave::registry::v1::{Device, User, device::State};

use crate::failure::Failure;

/// The maximum number of a user's devices that count as active at the same time.
pub const ACTIVE_DEVICES_MAX: usize = 5;

/// How long a device counts as active after its user last opened the app on it, in milliseconds: 30 days.
pub const ACTIVE_MS: u64 = 30 * 86_400_000;

/// The maximum number of non-retired devices that a lookup returns, and likewise of retired ones. This keeps
/// a user with many devices from making lookups expensive for others.
pub const LISTED_DEVICES_MAX: u32 = 100;

/// What the Registry stores about a device. Times are milliseconds since the Unix epoch.
pub(crate) struct StoredDevice {
    pub(crate) agent: AgentId,
    pub(crate) registered_ms: u64,
    pub(crate) opened_ms: u64,
    pub(crate) retired_ms: Option<u64>,
}

impl StoredDevice {
    fn to_wire(&self, state: State, is_for_owner: bool) -> Device {
        Device {
            agent_name: device_name(self.agent).to_string(),
            agent_id: self.agent.to_string(),
            state: state.into(),
            registered_ms: self.registered_ms,
            opened_ms: if is_for_owner { self.opened_ms } else { 0 },
            retired_ms: self.retired_ms.unwrap_or(0),
        }
    }
}

/// Builds the lookup response for an agent that has no user. If the agent is a device whose user was
/// `erased`, it is still listed, so that peers learn that it is retired.
pub(crate) fn response_without_user(erased: Option<StoredDevice>) -> User {
    User {
        devices: Vec::from_iter(erased.map(|device| device.to_wire(State::Retired, false))),
        ..User::default()
    }
}

/// The devices of one user that a lookup returns.
pub(crate) struct DeviceList {
    /// The listed devices. Those that are not retired come first, starting with the most recently opened.
    devices: Vec<StoredDevice>,
    has_more: bool,
}

impl DeviceList {
    /// Builds the list from the devices `in_use`, most recently opened first, and the `retired` ones, most
    /// recently retired first. Both are truncated to the limit, but the device that was `asked` for is always
    /// included.
    pub(crate) fn new(
        in_use: Vec<StoredDevice>,
        retired: Vec<StoredDevice>,
        asked: Option<StoredDevice>,
    ) -> Self {
        let max = LISTED_DEVICES_MAX as usize;
        let has_more = in_use.len().max(retired.len()) > max;
        let mut devices = Vec::from_iter(in_use.into_iter().take(max).chain(retired.into_iter().take(max)));
        let missing = asked.filter(|asked| devices.iter().all(|listed| listed.agent != asked.agent));
        devices.extend(missing);
        Self { devices, has_more }
    }

    /// Converts the list into the lookup response for `reader`. The times at which devices were last opened
    /// are only included if `reader` is `user`.
    pub(crate) fn into_wire(
        self,
        user: &UserId,
        reader: Option<&UserId>,
        now_ms: u64,
        is_suspended: impl Fn(AgentId) -> Result<bool, Failure>,
    ) -> Result<User, Failure> {
        let mut slots = 0..ACTIVE_DEVICES_MAX;
        let mut devices = Vec::new();
        for device in self.devices {
            let is_reachable = now_ms < device.opened_ms + ACTIVE_MS;
            let state = match device.retired_ms {
                Some(_) => State::Retired,
                None if is_suspended(device.agent)? => State::Suspended,
                None if is_reachable && slots.next().is_some() => State::Active,
                None => State::Idle,
            };
            devices.push(device.to_wire(state, reader == Some(user)));
        }
        devices.sort_by_key(|device| (device.state() == State::Retired, device.state));
        Ok(User {
            user_id: (!devices.is_empty()).then(|| user.to_string()),
            devices,
            has_more: self.has_more,
        })
    }
}
