//! Erases a user: retires all devices, and then removes the id from every row.
//!
//! The devices' cards and rows stay, so that they remain retired. A card has only a hash of the id.

use conclave_crypto::{AgentName, UserId};
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::{Sql, Value};

use crate::{Registry, device_list::LISTED_DEVICES_MAX, devices::blob, failure::Failure, milliseconds};

/// One page of the names of a user's devices, in alphabetical order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DevicePage {
    /// At most [`LISTED_DEVICES_MAX`] names.
    pub names: Vec<String>,
    /// The cursor for the next page, if there is one.
    pub next: Option<String>,
}

/// What one erasure has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Erased {
    /// How many devices have lost their user's id.
    pub devices: u64,
    /// Whether the user was suspended. A suspension has the id, so it has ended.
    pub was_suspended: bool,
}

impl<S: Sql> Registry<S> {
    /// Retires all devices of `user` for ever. Lists them from `after` on, including those that were retired before.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn retire_user(
        &self,
        user: &UserId,
        after: Option<&AgentName>,
        now_ns: u64,
    ) -> Result<DevicePage, Status> {
        self.write(|| {
            self.sql.execute(
                "UPDATE device SET retired_ms = ? WHERE user_id = ? AND retired_ms IS NULL",
                &[Value::integer(milliseconds(now_ns))?, blob(user)],
            )?;
            // One extra row shows whether there are more.
            let rows = self.sql.query(
                "SELECT agent_name FROM device INDEXED BY device_by_user
                 WHERE user_id = ? AND agent_name > ? ORDER BY agent_name LIMIT ?",
                &[
                    blob(user),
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
    /// `listed` is the number of devices that the caller got from [`Self::retire_user`].
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` if the user has a device that is not retired or not listed, and `INTERNAL` if storage fails.
    pub fn erase_user(&self, user: &UserId, listed: u32) -> Result<Erased, Status> {
        let id = [blob(user)];
        let caller = CallerId::user(user);
        self.write(|| {
            // Retiring it here would hide it from the caller, who must erase its conversations too.
            if self.exists("SELECT 1 FROM device WHERE user_id = ? AND retired_ms IS NULL LIMIT 1", &id)? {
                return Err(Failure(Status::failed_precondition(
                    "the user has a device that is not retired; end the user's login, and erase the user again",
                )));
            }
            // The user can add a device and retire it herself, between the caller's two calls.
            if self.exists("SELECT 1 FROM device WHERE user_id = ? LIMIT 1 OFFSET ?", &[blob(user), listed.into()])? {
                return Err(Failure(Status::failed_precondition(
                    "the user has added a device meanwhile; end the user's login, and erase the user again",
                )));
            }
            let devices = self.sql.query("UPDATE device SET user_id = x'', opened_ms = 0 WHERE user_id = ? RETURNING 1", &id)?;
            self.erase_charges(caller.as_str())?;
            Ok(Erased {
                devices: devices.len() as u64,
                was_suspended: self.resume_caller(&caller).map_err(Failure)?,
            })
        })
    }
}
