//! A caller's identity in the app that the deployment serves (docs/decisions/0065-users-and-devices.md).

use conclave_crypto::{AgentName, PrincipalId, UserId};
use conclave_grpc_web::Status;

use crate::grpc_status::wrong_user;

/// A caller's login status in the app, as established by a token's claim or by the app's own `authenticate`
/// function.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginStatus {
    /// The deployment does not use logins.
    NotOffered,
    /// The deployment uses logins, but the caller is not logged in.
    Absent,
    /// The caller is logged in as this user.
    User(UserId),
    /// The app vouches for the caller as one of its own programs, with this name.
    Program(AgentName),
}

impl LoginStatus {
    /// Returns the logged-in user, if any.
    #[must_use]
    pub const fn user(&self) -> Option<&UserId> {
        match self {
            Self::User(user) => Some(user),
            _ => None,
        }
    }

    /// Checks that the caller is logged in as `owner`, the user to whom a device belongs. The device's key
    /// alone is not enough, because it remains in the browser after a logout.
    ///
    /// # Errors
    /// UNAUTHENTICATED if the caller is not logged in as a user, or PERMISSION_DENIED if it is logged in as a
    /// different user.
    pub fn check_owns_device(&self, owner: PrincipalId) -> Result<(), Status> {
        match self.user() {
            Some(user) if user.principal_id() == owner => Ok(()),
            Some(_) => Err(wrong_user()),
            None => Err(Status::unauthenticated(
                "calls from a device require its user's login",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::*;
    use crate::{Caller, CallerId};

    #[test]
    fn a_logged_in_user_is_charged_to_the_same_account_regardless_of_token_and_address() {
        let long = "é".repeat(128);
        for (user, text) in [
            ("dana@example.org", "user:dana@example.org"),
            (&long, &format!("user:{long}")),
        ] {
            for (subject, address) in [("one", 1), ("two", 2)] {
                let address = CallerId::address([192, 0, 2, address].into());
                let caller = Caller::with_token(vec![("sub".into(), subject.into())], address)
                    .with_login(LoginStatus::User(user.parse().unwrap()));
                let account = caller.account().expect("an account");
                assert_eq!(text.parse().as_ref(), Ok(account));
                assert_eq!(account.as_str().parse().as_ref(), Ok(account));
            }
        }
    }

    #[test]
    fn check_owns_device_accepts_only_the_login_of_the_user_who_owns_the_device() {
        let dana: UserId = "dana".parse().unwrap();
        for (login, expected) in [
            (LoginStatus::User(dana.clone()), None),
            (
                LoginStatus::User("Dana".parse().unwrap()),
                Some(Code::PermissionDenied),
            ),
            (
                LoginStatus::Program("dana".parse().unwrap()),
                Some(Code::Unauthenticated),
            ),
            (LoginStatus::Absent, Some(Code::Unauthenticated)),
            (LoginStatus::NotOffered, Some(Code::Unauthenticated)),
        ] {
            let rejection = login.check_owns_device(dana.principal_id()).err();
            assert_eq!(rejection.map(|status| status.code), expected, "{login:?}");
        }
    }
}
