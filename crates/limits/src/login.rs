//! Who a caller is to the app that the deployment serves (docs/decisions/0065-users-in-the-registry.md).

use conclave_crypto::{AgentName, PrincipalId, UserId};
use conclave_grpc_web::Status;

use crate::status::other_user;

/// What a token's claim, or the app's own `authenticate`, says about a caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Login {
    /// The deployment has no users.
    NotOffered,
    /// The deployment has users, and the caller is none of them.
    Absent,
    /// The caller is this user.
    User(UserId),
    /// The app vouches that the caller is its program with this name.
    Program(AgentName),
}

impl Login {
    /// The user, if the caller is one.
    #[must_use]
    pub const fn user(&self) -> Option<&UserId> {
        match self {
            Self::User(user) => Some(user),
            _ => None,
        }
    }

    /// Checks that the caller may use a device of the user `owner`. A key that stays in a browser after a logout is
    /// not enough.
    ///
    /// # Errors
    /// UNAUTHENTICATED if the caller is no user, and PERMISSION_DENIED if it is another.
    pub fn check_owns_device(&self, owner: PrincipalId) -> Result<(), Status> {
        match self.user() {
            Some(user) if user.principal_id() == owner => Ok(()),
            Some(_) => Err(other_user()),
            None => Err(Status::unauthenticated(
                "a device is served only with its user's login",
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
    fn a_user_is_one_account_with_every_token_and_address() {
        let long = "é".repeat(128);
        for (user, text) in [
            ("dana@example.org", "user:dana@example.org"),
            (&long, &format!("user:{long}")),
        ] {
            for (subject, address) in [("one", 1), ("two", 2)] {
                let address = CallerId::address([192, 0, 2, address].into());
                let caller = Caller::with_token(vec![("sub".into(), subject.into())], address)
                    .with_login(Login::User(user.parse().unwrap()));
                let account = caller.account().expect("an account");
                assert_eq!(text.parse().as_ref(), Ok(account));
                assert_eq!(account.as_str().parse().as_ref(), Ok(account));
            }
        }
    }

    #[test]
    fn a_device_is_served_only_with_the_login_of_its_user() {
        let dana: UserId = "dana".parse().unwrap();
        for (login, expected) in [
            (Login::User(dana.clone()), None),
            (Login::User("Dana".parse().unwrap()), Some(Code::PermissionDenied)),
            (
                Login::Program("dana".parse().unwrap()),
                Some(Code::Unauthenticated),
            ),
            (Login::Absent, Some(Code::Unauthenticated)),
            (Login::NotOffered, Some(Code::Unauthenticated)),
        ] {
            let refusal = login.check_owns_device(dana.principal_id()).err();
            assert_eq!(refusal.map(|status| status.code), expected, "{login:?}");
        }
    }
}
