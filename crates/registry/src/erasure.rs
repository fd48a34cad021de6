//! Erases a user: retires all of their devices, then removes the user id from every row.
//!
//! The devices' agent cards and rows are kept, so that the devices remain retired. A card contains only a
//! hash of the user id.

use conclave_crypto::{AgentName, UserId};
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::{Sql, Value};

use crate::{
    Registry, device_list::LISTED_DEVICES_MAX, devices::user_id_blob, failure::Failure, to_milliseconds,
};

/// One page of a user's device names, in alphabetical order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DevicePage {
    /// At most [`LISTED_DEVICES_MAX`] names.
    pub names: Vec<String>,
    /// The cursor for the next page, if there is one.
    pub next: Option<String>,
}

/// The result of erasing a user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErasureResult {
    /// The number of devices from which the user id was removed.
    pub devices: u64,
    /// Whether the user was suspended. Erasure lifts the suspension, because its row contains the user id.
    pub was_suspended: bool,
}

impl<S: Sql> Registry<S> {
    /// Permanently retires all of the user's devices, and returns the page of device names that follows
    /// `after`, including devices that were already retired.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn retire_user(
        &self,
        user: &UserId,
        after: Option<&AgentName>,
        now_ns: u64,
    ) -> Result<DevicePage, Status> {
        self.in_transaction(|| {
            self.sql.execute(
                "UPDATE device SET retired_ms = ? WHERE user_id = ? AND retired_ms IS NULL",
                &[Value::integer(to_milliseconds(now_ns))?, user_id_blob(user)],
            )?;
            // Fetch one extra row to detect whether there are more.
            let rows = self.sql.query(
                "SELECT agent_name FROM device INDEXED BY device_by_user
                 WHERE user_id = ? AND agent_name > ? ORDER BY agent_name LIMIT ?",
                &[
                    user_id_blob(user),
                    after.map_or("", AgentName::as_str).into(),
                    (LISTED_DEVICES_MAX + 1).into(),
                ],
            )?;
            let page = rows.iter().take(LISTED_DEVICES_MAX as usize);
            let names = page
                .map(|row| row.text(0).map(str::to_owned))
                .collect::<Result<Vec<_>, _>>()?;
            let next = names.last().filter(|_| rows.len() > names.len()).cloned();
            Ok(DevicePage { names, next })
        })
    }

    /// Removes the id of `user` from every row. The same id can register new devices afterwards.
    ///
    /// `listed` is the number of devices that [`Self::retire_user`] returned to the caller.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` if the user has a device that is not retired or was not listed, and `INTERNAL`
    /// if storage fails.
    pub fn erase_user(&self, user: &UserId, listed: u32) -> Result<ErasureResult, Status> {
        let id = [user_id_blob(user)];
        let caller = CallerId::user(user);
        self.in_transaction(|| {
            // Fail if the user still has a device that is not retired. Retiring it here would hide it from
            // the caller, who must also erase that device's conversations.
            if self.row_exists("SELECT 1 FROM device WHERE user_id = ? AND retired_ms IS NULL LIMIT 1", &id)? {
                return Err(Failure(Status::failed_precondition(
                    "the user has a device that is not retired; end the user's login, and erase the user again",
                )));
            }
            // The user may have added a device and retired it between the calls to `retire_user` and
            // `erase_user`.
            if self.row_exists("SELECT 1 FROM device WHERE user_id = ? LIMIT 1 OFFSET ?", &[user_id_blob(user), listed.into()])? {
                return Err(Failure(Status::failed_precondition(
                    "the user added a device during the erasure; end the user's login, and erase the user \
                     again",
                )));
            }
            let devices = self.sql.query("UPDATE device SET user_id = x'', opened_ms = 0 WHERE user_id = ? RETURNING 1", &id)?;
            self.erase_token_buckets(caller.as_str())?;
            Ok(ErasureResult {
                devices: devices.len() as u64,
                was_suspended: self.resume_caller(&caller).map_err(Failure)?,
            })
        })
    }

    /// Returns those of `names` that are devices of erased users. A name that was never registered is not
    /// one of them.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn erased_devices(&self, names: &[AgentName]) -> Result<Vec<String>, Status> {
        let query = "SELECT 1 FROM device WHERE agent_name = ? AND user_id = x''";
        let mut erased = Vec::new();
        for name in names {
            if self.row_exists(query, &[name.as_str().into()])? {
                erased.push(name.to_string());
            }
        }
        Ok(erased)
    }
}
