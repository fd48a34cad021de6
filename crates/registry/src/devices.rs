//! Stores users' devices: who owns each, when the app was last opened on it, and whether it is retired
//! (docs/decisions/0065-users-and-devices.md). `device_list` decides which of them are active.

use conclave_crypto::{AgentCard, AgentId, AgentName, UserId, agent_proof, user::device_name};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::User;
use conclave_sql::{Sql, SqlError, Value};

use crate::{
    Registry,
    device_list::{self, DeviceList, LISTED_DEVICES_MAX, StoredDevice},
    failure::Failure,
    request::{UserLookupKey, VerifiedSender},
    to_milliseconds,
};

/// The table of devices, with one permanent row each. `user_id` is a blob because it may contain a zero byte,
/// and is empty once the user has been erased.
pub(crate) const TABLE: &str = "CREATE TABLE device (
        agent_name TEXT NOT NULL PRIMARY KEY,
        agent_id BLOB NOT NULL,
        user_id BLOB NOT NULL,
        registered_ms INTEGER NOT NULL,
        opened_ms INTEGER NOT NULL,
        retired_ms INTEGER
    ) WITHOUT ROWID";
pub(crate) const BY_USER: &str = "CREATE INDEX device_by_user ON device (user_id, retired_ms, opened_ms)";
pub(crate) const BY_RETIREMENT: &str =
    "CREATE INDEX device_by_retirement ON device (retired_ms) WHERE retired_ms IS NOT NULL";

/// The internal method that checks whether an agent is a retired device. It takes the 16-byte agent id and
/// returns a single byte, 1 if so and 0 otherwise. It is not an RPC path, so only the Worker can call it.
pub const IS_RETIRED_METHOD: &str = "is-retired";

/// The maximum number of retired devices in the access list, which every Worker isolate keeps in memory. A
/// device that does not fit is rejected when it next presents a new proof.
pub const RECENTLY_RETIRED_MAX: u32 = 1_000;

/// How long a retired device stays in the access list: slightly longer than a Worker isolate can cache its
/// proof.
const RECENTLY_RETIRED_MS: u64 = (agent_proof::LIFETIME_SECONDS + 5 * agent_proof::LEEWAY_SECONDS) * 1_000;

/// How long after a device's last-opened time is stored that further reports from it are ignored, in
/// milliseconds, to save database writes. Applies only if the user has not used another device in between.
const REOPENED_MS: u64 = 3_600_000;

impl<S: Sql> Registry<S> {
    /// Records the card's agent as a device of `user` and marks it as just opened. Must be called inside a
    /// transaction.
    pub(crate) fn add_device(
        &self,
        card: &AgentCard,
        user: &UserId,
        registered_ms: u64,
        now_ns: u64,
    ) -> Result<(), Failure> {
        let now_ms = to_milliseconds(now_ns);
        Ok(self.sql.execute(
            "INSERT INTO device (agent_name, agent_id, user_id, registered_ms, opened_ms) VALUES (?, ?, ?, ?, ?)",
            &[
                card.agent_name().as_str().into(),
                card.agent_id().as_bytes().as_slice().into(),
                user_id_blob(user),
                Value::integer(registered_ms)?,
                Value::integer(monotonic_last_opened_ms(self.last_opened_device(user)?.as_ref(), now_ms))?,
            ],
        )?)
    }

    /// Records that the user has just opened the app on the sending device, which makes it the user's most
    /// recently used one. A retired device is left unchanged.
    pub(crate) fn record_app_opened(&self, sender: &VerifiedSender, now_ns: u64) -> Result<(), Status> {
        let agent = sender.require_agent()?;
        let user = sender.require_user()?;
        let name = device_name(agent);
        let now_ms = to_milliseconds(now_ns);
        self.in_transaction(|| {
            if let Some(card) = &sender.card
                && self.device_owner(&name)?.is_none()
            {
                self.readmit_device(card, agent, user, now_ns)?;
            }
            self.require_device(&name, Some(user))?;
            let last = self.last_opened_device(user)?;
            let is_repeat =
                |last: &StoredDevice| last.agent == agent && now_ms < last.opened_ms + REOPENED_MS;
            if !last.as_ref().is_some_and(is_repeat) {
                self.sql.execute(
                    "UPDATE device SET opened_ms = ? WHERE agent_name = ? AND retired_ms IS NULL",
                    &[
                        Value::integer(monotonic_last_opened_ms(last.as_ref(), now_ms))?,
                        name.as_str().into(),
                    ],
                )?;
            }
            Ok(())
        })
    }

    /// Permanently retires the device `name`. Returns `false` if it was already retired. If `owner` is given,
    /// the device must belong to that user; the operator passes `None`.
    ///
    /// # Errors
    /// `NOT_FOUND` if there is no such device, and `INTERNAL` if storage fails.
    pub fn retire_device(
        &self,
        name: &AgentName,
        owner: Option<&UserId>,
        now_ns: u64,
    ) -> Result<bool, Status> {
        self.in_transaction(|| {
            self.require_device(name, owner)?;
            self.row_exists(
                "UPDATE device SET retired_ms = ? WHERE agent_name = ? AND retired_ms IS NULL RETURNING 1",
                &[Value::integer(to_milliseconds(now_ns))?, name.as_str().into()],
            )
        })
    }

    /// Returns the devices of `user`, including the details that only that user may see.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn user_devices(&self, user: &UserId, now_ns: u64) -> Result<User, Status> {
        self.lookup_user(&UserLookupKey::UserId(user.clone()), Some(user), now_ns)
    }

    /// Looks up a user and their devices, limited to what `reader` may see.
    pub(crate) fn lookup_user(
        &self,
        key: &UserLookupKey,
        reader: Option<&UserId>,
        now_ns: u64,
    ) -> Result<User, Status> {
        let (user, asked) = match key {
            UserLookupKey::UserId(user) => (user.clone(), None),
            UserLookupKey::Device(name) => match (self.device_owner(name)?, self.device(name)?) {
                (Some(user), asked) => (user, asked),
                (None, erased) => return Ok(device_list::response_without_user(erased)),
            },
        };
        // Fetch one extra row to detect whether there are more.
        let of_user = [user_id_blob(&user), Value::from(LISTED_DEVICES_MAX + 1)];
        let list = DeviceList::new(
            self.query_devices(
                "user_id = ? AND retired_ms IS NULL ORDER BY opened_ms DESC LIMIT ?",
                &of_user,
            )?,
            self.query_devices(
                "user_id = ? AND retired_ms IS NOT NULL ORDER BY retired_ms DESC LIMIT ?",
                &of_user,
            )?,
            asked,
        );
        let is_suspended = |agent| self.is_agent_suspended(agent, &device_name(agent), Some(&user));
        Ok(list.into_wire(&user, reader, to_milliseconds(now_ns), is_suspended)?)
    }

    pub(crate) fn is_retired(&self, agent: AgentId) -> Result<bool, Failure> {
        self.row_exists(
            "SELECT 1 FROM device WHERE agent_name = ? AND retired_ms IS NOT NULL",
            &[device_name(agent).as_str().into()],
        )
    }

    /// Returns the retired devices whose proofs may still be cached in a Worker isolate, most recently
    /// retired first.
    pub(crate) fn recently_retired_devices(&self, now_ns: u64) -> Result<Vec<AgentId>, Failure> {
        let since_ms = to_milliseconds(now_ns).saturating_sub(RECENTLY_RETIRED_MS);
        let devices = self.query_devices(
            "retired_ms > ? ORDER BY retired_ms DESC LIMIT ?",
            &[Value::integer(since_ms)?, RECENTLY_RETIRED_MAX.into()],
        )?;
        Ok(devices.iter().map(|device| device.agent).collect())
    }

    fn last_opened_device(&self, user: &UserId) -> Result<Option<StoredDevice>, Failure> {
        let condition = "user_id = ? AND retired_ms IS NULL ORDER BY opened_ms DESC LIMIT 1";
        Ok(self.query_devices(condition, &[user_id_blob(user)])?.pop())
    }

    pub(crate) fn device(&self, name: &AgentName) -> Result<Option<StoredDevice>, Failure> {
        Ok(self
            .query_devices("agent_name = ?", &[name.as_str().into()])?
            .pop())
    }

    /// Returns the user who owns the device `name`, or `None` if `name` is not a device or its user has been
    /// erased.
    pub(crate) fn device_owner(&self, name: &AgentName) -> Result<Option<UserId>, Failure> {
        let statement = "SELECT user_id FROM device WHERE agent_name = ? AND user_id != x''";
        let rows = self.sql.query(statement, &[name.as_str().into()])?;
        let Some(row) = rows.first() else { return Ok(None) };
        let user = str::from_utf8(&row.blob(0)?)
            .ok()
            .and_then(|text| text.parse().ok());
        user.map(Some)
            .ok_or_else(|| Failure(Status::internal("a stored user id is corrupt")))
    }

    fn require_device(&self, name: &AgentName, owner: Option<&UserId>) -> Result<(), Failure> {
        let problem = match owner {
            Some(_) if self.device_owner(name)?.as_ref() != owner => "is not a device of the calling user",
            None if self.device(name)?.is_none() => "is not a device",
            _ => return Ok(()),
        };
        Err(Failure(Status::not_found(format!("{name} {problem}"))))
    }

    fn query_devices(&self, condition: &str, parameters: &[Value]) -> Result<Vec<StoredDevice>, Failure> {
        let statement =
            format!("SELECT agent_id, registered_ms, opened_ms, retired_ms FROM device WHERE {condition}");
        let rows = self.sql.query(&statement, parameters)?;
        let devices = rows.iter().map(|row| {
            Ok(StoredDevice {
                agent: AgentId::from_bytes(row.array(0)?),
                registered_ms: row.unsigned(1)?,
                opened_ms: row.unsigned(2)?,
                retired_ms: row.optional_unsigned(3)?,
            })
        });
        Ok(devices.collect::<Result<_, SqlError>>()?)
    }
}

/// Returns the last-opened time to store for a device. It is always later than that of `last`, the user's
/// most recently used device, even if the clock has stalled or moved backwards.
fn monotonic_last_opened_ms(last: Option<&StoredDevice>, now_ms: u64) -> u64 {
    last.map_or(now_ms, |last| now_ms.max(last.opened_ms + 1))
}

pub(crate) fn user_id_blob(user: &UserId) -> Value {
    user.as_str().as_bytes().into()
}
