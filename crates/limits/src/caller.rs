//! Identifies who sent a request and who is charged for it (RATE-001 to RATE-003).

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    str::FromStr,
    sync::Arc,
};

use conclave_crypto::{AgentId, AgentName, EncodedAgentCard, UserId, base64url};
use sha2::{Digest as _, Sha256};

use crate::LoginStatus;

/// Maximum length of a name, issuer or subject that appears verbatim in a [`CallerId`], in bytes. Longer ones
/// are replaced by their hash.
const PART_BYTES_MAX: usize = 64;
/// The prefix that marks a part of a caller id as having been replaced by its hash.
const HASH_MARK: char = '~';

/// How a caller was identified. Callers of different kinds never share a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallerKind {
    /// Identified by an API key.
    ApiKey,
    /// Identified by a token's subject, or by a [`LoginStatus`].
    Jwt,
    /// Identified by an agent's signed proof of identity.
    Agent,
    /// Identified by IP address.
    Ip,
}

impl CallerKind {
    /// All caller kinds.
    pub const ALL: [Self; 4] = [Self::ApiKey, Self::Jwt, Self::Agent, Self::Ip];

    /// Returns the name used for this kind in metrics and in the text form of a [`CallerId`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ApiKey => "api_key",
            Self::Jwt => "jwt",
            Self::Agent => "agent",
            Self::Ip => "ip",
        }
    }
}

/// The identity against which a caller's usage is counted.
///
/// The text form is at most 140 visible ASCII characters: `api_key:app`, `jwt:<issuer>#<subject>`,
/// `user:<user id>`, `program:<name>`, `agent:agt_…`, `ip:192.0.2.1`, `ip:2001:db8::/64`, or
/// `api_key:app@192.0.2.1` for the users of an API key at one IP address. An issuer, subject or user id that
/// is long or contains unusual characters appears as `~` followed by its hash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallerId {
    kind: CallerKind,
    text: Arc<str>,
}

impl CallerId {
    fn new(kind: CallerKind, name: &dyn fmt::Display) -> Self {
        let text = format!("{}:{name}", kind.name()).into();
        Self { kind, text }
    }

    /// Returns the id for the holder of the API key called `name`.
    #[must_use]
    pub fn api_key(name: &str) -> Self {
        Self::new(CallerKind::ApiKey, &hash_unless_plain(name))
    }

    /// Returns the id for a token's subject. Pass an empty `issuer` if the token has none.
    #[must_use]
    pub fn jwt(issuer: &str, subject: &str) -> Self {
        Self::new(
            CallerKind::Jwt,
            &[hash_unless_plain(issuer), hash_unless_plain(subject)].join("#"),
        )
    }

    /// Returns the id for one of the app's users or programs, where `role` is `user` or `program`. Both get
    /// the same limits as a token's subject.
    fn app_user_or_program(role: &str, part: &str) -> Self {
        Self {
            kind: CallerKind::Jwt,
            text: format!("{role}:{part}").into(),
        }
    }

    /// Returns the id for a user of the app, shared by all of the user's devices.
    #[must_use]
    pub fn user(user: &UserId) -> Self {
        Self::app_user_or_program("user", &hash_unless_plain(user.as_str()))
    }

    /// Returns the id for a program that the app vouches for.
    #[must_use]
    pub fn program(name: &AgentName) -> Self {
        Self::app_user_or_program("program", name.as_str())
    }

    /// Returns the id for a registered agent.
    #[must_use]
    pub fn agent(agent: AgentId) -> Self {
        Self::new(CallerKind::Agent, &agent)
    }

    /// Returns the id shared by all callers in the [network](rate_limit_network) of `address`.
    #[must_use]
    pub fn address(address: IpAddr) -> Self {
        match rate_limit_network(address) {
            IpAddr::V4(address) => Self::new(CallerKind::Ip, &address),
            IpAddr::V6(network) => Self::new(CallerKind::Ip, &format_args!("{network}/64")),
        }
    }

    /// Narrows an API key's id to the key's users at `address`. Ids of other kinds are returned unchanged.
    fn with_address(self, address: &Self) -> Self {
        match (self.kind, address.text.strip_prefix("ip:")) {
            (CallerKind::ApiKey, Some(address)) => Self {
                kind: self.kind,
                text: format!("{self}@{address}").into(),
            },
            _ => self,
        }
    }

    /// Splits an id such as `api_key:app@192.0.2.1` into the API key's id and the address. Returns `None` for
    /// any other form.
    fn split_key_and_address(&self) -> Option<(Self, &str)> {
        let (name, address) = self.text.strip_prefix("api_key:")?.split_once('@')?;
        Some((Self::new(CallerKind::ApiKey, &name), address))
    }

    /// If this id is an API key at one address, returns the id of that key across all addresses.
    #[must_use]
    pub fn api_key_id(&self) -> Option<Self> {
        self.split_key_and_address().map(|(key, _)| key)
    }

    /// Returns the id of an IPv6 caller's *site*: the enclosing /48 network, such as `ip:2001:db8::/48`, all
    /// of which may belong to one customer. Returns `None` for other callers.
    #[must_use]
    pub fn ipv6_site(&self) -> Option<Self> {
        let rest = self.text.strip_suffix("/64")?;
        match self.split_key_and_address() {
            Some((key, address)) => {
                Some(key.with_address(&Self::parse_ipv6_site(address.strip_suffix("/64")?)?))
            }
            None => Self::parse_ipv6_site(rest.strip_prefix("ip:")?),
        }
    }

    /// Returns the id of this caller's [site](Self::ipv6_site) (its IPv6 /48 network) if it has one, or this
    /// id otherwise. Use it for limits that keep only one counter per caller.
    #[must_use]
    pub fn ipv6_site_or_self(&self) -> Self {
        self.ipv6_site().unwrap_or_else(|| self.clone())
    }

    /// Returns every id by which an operator can refer to this caller: its own, its IPv6 site's and its API
    /// key's.
    pub fn aliases(&self) -> impl Iterator<Item = Self> + use<> {
        [Some(self.clone()), self.ipv6_site(), self.api_key_id()]
            .into_iter()
            .flatten()
    }

    fn parse_address(text: &str) -> Option<Self> {
        match text.split_once('/') {
            Some((site, "48")) => Self::parse_ipv6_site(site),
            Some((network, "64")) => network.parse().ok().map(IpAddr::V6).map(Self::address),
            _ => text.parse().ok().map(Self::address),
        }
    }

    fn parse_ipv6_site(address: &str) -> Option<Self> {
        let site = Ipv6Addr::from_bits(address.parse::<Ipv6Addr>().ok()?.to_bits() & (u128::MAX << 80));
        Some(Self::new(CallerKind::Ip, &format_args!("{site}/48")))
    }

    /// Returns how the caller was identified.
    #[must_use]
    pub const fn kind(&self) -> CallerKind {
        self.kind
    }

    /// Returns the text form of the id, such as `ip:192.0.2.1`.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

/// Returns the address under which `address` is rate limited. An IPv6 address is truncated to its /64 prefix,
/// because one customer usually controls that whole network.
#[must_use]
pub fn rate_limit_network(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

fn is_short_and_plain(part: &str) -> bool {
    part.len() <= PART_BYTES_MAX && part.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#')
}

fn hash_unless_plain(part: &str) -> String {
    if is_short_and_plain(part) && !part.starts_with(HASH_MARK) {
        return part.to_owned();
    }
    format!("{HASH_MARK}{}", base64url::encode(&Sha256::digest(part)))
}

/// Normalises a part of a caller id that an operator wrote either in full or in its hashed form.
fn normalize_id_part(part: &str) -> String {
    if is_short_and_plain(part) {
        return part.to_owned();
    }
    hash_unless_plain(part)
}

impl fmt::Display for CallerId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

/// The error for text that is not a valid caller id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a caller must be api_key:<name>, api_key:<name>@<address>, jwt:<issuer>#<subject>, user:<user id>, \
     program:<name>, agent:<agent id> or ip:<address>"
)]
pub struct CallerIdError;

impl FromStr for CallerId {
    type Err = CallerIdError;

    fn from_str(text: &str) -> Result<Self, CallerIdError> {
        let id = match text.split_once(':') {
            Some(("api_key", name)) if !name.is_empty() && !name.starts_with('@') => {
                let key = |name| Self::new(CallerKind::ApiKey, &normalize_id_part(name));
                match name.split_once('@') {
                    Some((name, address)) => {
                        Self::parse_address(address).map(|address| key(name).with_address(&address))
                    }
                    None => Some(key(name)),
                }
            }
            Some(("jwt", name)) => name.split_once('#').map(|(issuer, subject)| {
                Self::new(
                    CallerKind::Jwt,
                    &[normalize_id_part(issuer), normalize_id_part(subject)].join("#"),
                )
            }),
            Some((role @ ("user" | "program"), name)) if !name.is_empty() => {
                Some(Self::app_user_or_program(role, &normalize_id_part(name)))
            }
            Some(("agent", agent)) => agent.parse().ok().map(Self::agent),
            Some(("ip", address)) => Self::parse_address(address),
            _ => None,
        };
        id.ok_or(CallerIdError)
    }
}

/// The sender of a request. Deliberately has no `Default`, so that a request cannot be treated as the
/// operator's by mistake.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    role: Role,
    agent: Option<AgentId>,
    card: Option<Arc<EncodedAgentCard>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Role {
    Operator,
    Client {
        account: CallerId,
        address: Option<CallerId>,
        claims: Vec<(String, String)>,
        login: LoginStatus,
        is_guest: bool,
    },
}

impl Caller {
    /// Returns the caller that represents the operator or the deployment itself, and is never charged,
    /// limited or suspended.
    #[must_use]
    pub const fn operator() -> Self {
        Self {
            role: Role::Operator,
            agent: None,
            card: None,
        }
    }

    /// Creates a client that has presented no credential, and whose usage is therefore charged to its IP
    /// address.
    #[must_use]
    pub fn anonymous(address: CallerId) -> Self {
        Self::with_account(address.clone(), Some(address))
    }

    /// Creates a client whose usage is charged to `account`. An API key is charged separately at each
    /// address, because all users of an app may share the key and one of them must not exhaust the limits for
    /// the rest.
    #[must_use]
    pub fn with_account(account: CallerId, address: Option<CallerId>) -> Self {
        let account = match &address {
            Some(address) => account.with_address(address),
            None => account,
        };
        Self::client(account, address, Vec::new())
    }

    /// Creates a client from the string `claims` of a verified token. Its usage is charged to the token's
    /// subject, or to `address` if there is no subject.
    #[must_use]
    pub fn with_token(claims: Vec<(String, String)>, address: CallerId) -> Self {
        let claim = |name: &str| {
            let found = claims.iter().find(|(claim, _)| claim == name);
            found.map_or("", |(_, value)| value.as_str())
        };
        let account = match claim("sub") {
            "" => address.clone(),
            subject => CallerId::jwt(claim("iss"), subject),
        };
        Self::client(account, Some(address), claims)
    }

    fn client(account: CallerId, address: Option<CallerId>, claims: Vec<(String, String)>) -> Self {
        let role = Role::Client {
            account,
            address,
            claims,
            login: LoginStatus::NotOffered,
            is_guest: false,
        };
        Self {
            role,
            agent: None,
            card: None,
        }
    }

    /// Attaches the client's `login`. A logged-in user is charged as one account across all tokens, devices
    /// and addresses. So is one of the app's own programs, whose IP address is discarded because the program
    /// may run in the deployment's own Worker.
    #[must_use]
    pub fn with_login(mut self, login: LoginStatus) -> Self {
        if let Role::Client {
            account,
            address,
            login: own,
            ..
        } = &mut self.role
        {
            match &login {
                LoginStatus::User(user) => *account = CallerId::user(user),
                LoginStatus::Program(name) => (*account, *address) = (CallerId::program(name), None),
                LoginStatus::NotOffered | LoginStatus::Absent => {}
            }
            *own = login;
        }
        self
    }

    /// Marks this client as a [guest](Self::is_guest).
    #[must_use]
    pub fn into_guest(mut self) -> Self {
        if let Role::Client { is_guest, .. } = &mut self.role {
            *is_guest = true;
        }
        self
    }

    /// Returns whether the client is a guest: it has presented no login or credential, in a deployment where
    /// other callers may have one. Guest identities cost nothing to create, so all guests together are
    /// limited to a part of each [`LeasePool`](crate::LeasePool).
    #[must_use]
    pub const fn is_guest(&self) -> bool {
        matches!(self.role, Role::Client { is_guest: true, .. })
    }

    /// Returns the caller's login status in the app. The operator is never a user.
    #[must_use]
    pub const fn login(&self) -> &LoginStatus {
        match &self.role {
            Role::Operator => &LoginStatus::NotOffered,
            Role::Client { login, .. } => login,
        }
    }

    /// Whether this is [the operator](Self::operator).
    #[must_use]
    pub const fn is_operator(&self) -> bool {
        matches!(self.role, Role::Operator)
    }

    /// Records that the request carries a valid proof of identity from `agent`.
    pub fn set_proven_agent(&mut self, agent: AgentId) {
        self.agent = Some(agent);
    }

    /// Returns the agent that proved its identity in this request, if any.
    #[must_use]
    pub const fn agent(&self) -> Option<AgentId> {
        self.agent
    }

    /// Stores the agent card from the request's proof of identity, for the calls that need it.
    pub fn set_card(&mut self, card: EncodedAgentCard) {
        self.card = Some(Arc::new(card));
    }

    /// Returns the agent card stored by [`Caller::set_card`], if any.
    #[must_use]
    pub fn card(&self) -> Option<&EncodedAgentCard> {
        self.card.as_deref()
    }

    /// Returns the account that the request is charged to, or `None` for the operator. In order of
    /// precedence, this is the request's login, its API key at its address, its token's subject, or its
    /// address.
    #[must_use]
    pub const fn account(&self) -> Option<&CallerId> {
        match &self.role {
            Role::Operator => None,
            Role::Client { account, .. } => Some(account),
        }
    }

    /// Returns the id of the request's IP address, or `None` for the operator and for the app's programs.
    #[must_use]
    pub const fn address(&self) -> Option<&CallerId> {
        match &self.role {
            Role::Operator => None,
            Role::Client { address, .. } => address.as_ref(),
        }
    }

    /// Returns the names and values of the string claims in the request's verified token.
    #[must_use]
    pub fn claims(&self) -> &[(String, String)] {
        match &self.role {
            Role::Operator => &[],
            Role::Client { claims, .. } => claims,
        }
    }

    /// Returns the ids that the request is charged to: the account, then the proven agent, if any. The
    /// account is always included, because a caller could otherwise evade its limits by registering more
    /// agents.
    pub fn charged_ids(&self) -> impl Iterator<Item = CallerId> + use<> {
        let agent = self.account().and(self.agent).map(CallerId::agent);
        self.account().cloned().into_iter().chain(agent)
    }
}

#[cfg(test)]
mod tests;
