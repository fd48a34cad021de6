//! Who sent a request, and who is charged for it (RATE-001 to RATE-003).

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    str::FromStr,
    sync::Arc,
};

use conclave_crypto::{AgentId, AgentName, EncodedAgentCard, UserId, base64url};
use sha2::{Digest as _, Sha256};

use crate::Login;

/// The longest name, issuer or subject that appears unchanged in a [`CallerId`], in bytes.
const PART_BYTES_MAX: usize = 64;
/// Begins a part that was replaced by its hash.
const HASH_MARK: char = '~';

/// How a caller was identified. Callers of different kinds never share a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallerKind {
    /// By an API key.
    ApiKey,
    /// By the subject of a token, or by a [`Login`].
    Jwt,
    /// By an agent's proof.
    Agent,
    /// By its network address.
    Ip,
}

impl CallerKind {
    /// Every kind.
    pub const ALL: [Self; 4] = [Self::ApiKey, Self::Jwt, Self::Agent, Self::Ip];

    /// The name in metrics and in the text of a [`CallerId`].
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

/// One caller that limits count.
///
/// Its text has at most 140 visible ASCII characters: `api_key:app`, `jwt:<issuer>#<subject>`, `user:<user id>`,
/// `program:<name>`, `agent:agt_…`, `ip:192.0.2.1`, `ip:2001:db8::/64`, or `api_key:app@192.0.2.1` for the users of a key
/// at one address. A long or unusual issuer, subject or user id appears as `~` and its hash.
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

    /// The holder of the API key with this name.
    #[must_use]
    pub fn api_key(name: &str) -> Self {
        Self::new(CallerKind::ApiKey, &shorten(name))
    }

    /// The subject of a token. `issuer` is empty if the token names none.
    #[must_use]
    pub fn jwt(issuer: &str, subject: &str) -> Self {
        Self::new(CallerKind::Jwt, &[shorten(issuer), shorten(subject)].join("#"))
    }

    /// A `user` or a `program` of the app. Each has the limits of a token's subject.
    fn of_app(role: &str, part: &str) -> Self {
        Self {
            kind: CallerKind::Jwt,
            text: format!("{role}:{part}").into(),
        }
    }

    /// A user of the app, with all its devices.
    #[must_use]
    pub fn user(user: &UserId) -> Self {
        Self::of_app("user", &shorten(user.as_str()))
    }

    /// A program for which the app vouches.
    #[must_use]
    pub fn program(name: &AgentName) -> Self {
        Self::of_app("program", name.as_str())
    }

    /// A registered agent.
    #[must_use]
    pub fn agent(agent: AgentId) -> Self {
        Self::new(CallerKind::Agent, &agent)
    }

    /// Everybody in the [network](network_of) of `address`.
    #[must_use]
    pub fn address(address: IpAddr) -> Self {
        match network_of(address) {
            IpAddr::V4(address) => Self::new(CallerKind::Ip, &address),
            IpAddr::V6(network) => Self::new(CallerKind::Ip, &format_args!("{network}/64")),
        }
    }

    /// The users of this API key at `address`. A caller of another kind stays as it is.
    fn at(self, address: &Self) -> Self {
        match (self.kind, address.text.strip_prefix("ip:")) {
            (CallerKind::ApiKey, Some(address)) => Self {
                kind: self.kind,
                text: format!("{self}@{address}").into(),
            },
            _ => self,
        }
    }

    /// The two parts of `api_key:app@192.0.2.1`.
    fn key_and_address(&self) -> Option<(Self, &str)> {
        let (name, address) = self.text.strip_prefix("api_key:")?.split_once('@')?;
        Some((Self::new(CallerKind::ApiKey, &name), address))
    }

    /// The API key at all addresses, if this caller is its users at one.
    #[must_use]
    pub fn whole_key(&self) -> Option<Self> {
        self.key_and_address().map(|(key, _)| key)
    }

    /// The /48 network around an IPv6 caller, such as `ip:2001:db8::/48`. One customer may own all of it.
    #[must_use]
    pub fn site(&self) -> Option<Self> {
        let rest = self.text.strip_suffix("/64")?;
        match self.key_and_address() {
            Some((key, address)) => Some(key.at(&Self::site_of(address.strip_suffix("/64")?)?)),
            None => Self::site_of(rest.strip_prefix("ip:")?),
        }
    }

    /// The [site](Self::site), or else this caller. Use it for a limit that has only one count for each caller.
    #[must_use]
    pub fn whole_site(&self) -> Self {
        self.site().unwrap_or_else(|| self.clone())
    }

    /// Each name by which an operator can mean this caller: its own, its site's and its API key's.
    pub fn names(&self) -> impl Iterator<Item = Self> + use<> {
        [Some(self.clone()), self.site(), self.whole_key()]
            .into_iter()
            .flatten()
    }

    fn parse_address(text: &str) -> Option<Self> {
        match text.split_once('/') {
            Some((site, "48")) => Self::site_of(site),
            Some((network, "64")) => network.parse().ok().map(IpAddr::V6).map(Self::address),
            _ => text.parse().ok().map(Self::address),
        }
    }

    fn site_of(address: &str) -> Option<Self> {
        let site = Ipv6Addr::from_bits(address.parse::<Ipv6Addr>().ok()?.to_bits() & (u128::MAX << 80));
        Some(Self::new(CallerKind::Ip, &format_args!("{site}/48")))
    }

    /// How the caller was identified.
    #[must_use]
    pub const fn kind(&self) -> CallerKind {
        self.kind
    }

    /// The text form.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

/// The address that `address` counts as. IPv6 counts by its first 64 bits, because one customer usually owns the rest.
#[must_use]
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

fn is_short_and_plain(part: &str) -> bool {
    part.len() <= PART_BYTES_MAX && part.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#')
}

fn shorten(part: &str) -> String {
    if is_short_and_plain(part) && !part.starts_with(HASH_MARK) {
        return part.to_owned();
    }
    format!("{HASH_MARK}{}", base64url::encode(&Sha256::digest(part)))
}

/// Reads a part that an operator wrote either in full or as its hash.
fn read_part(part: &str) -> String {
    if is_short_and_plain(part) {
        return part.to_owned();
    }
    shorten(part)
}

impl fmt::Display for CallerId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

/// A text does not name a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a caller is api_key:<name>, api_key:<name>@<address>, jwt:<issuer>#<subject>, user:<user id>, \
     program:<name>, agent:<agent id> or ip:<address>"
)]
pub struct CallerIdError;

impl FromStr for CallerId {
    type Err = CallerIdError;

    fn from_str(text: &str) -> Result<Self, CallerIdError> {
        let id = match text.split_once(':') {
            Some(("api_key", name)) if !name.is_empty() && !name.starts_with('@') => {
                let key = |name| Self::new(CallerKind::ApiKey, &read_part(name));
                match name.split_once('@') {
                    Some((name, address)) => {
                        Self::parse_address(address).map(|address| key(name).at(&address))
                    }
                    None => Some(key(name)),
                }
            }
            Some(("jwt", name)) => name.split_once('#').map(|(issuer, subject)| {
                Self::new(
                    CallerKind::Jwt,
                    &[read_part(issuer), read_part(subject)].join("#"),
                )
            }),
            Some((role @ ("user" | "program"), name)) if !name.is_empty() => {
                Some(Self::of_app(role, &read_part(name)))
            }
            Some(("agent", agent)) => agent.parse().ok().map(Self::agent),
            Some(("ip", address)) => Self::parse_address(address),
            _ => None,
        };
        id.ok_or(CallerIdError)
    }
}

/// The sender of a request. It has no default, so that nobody becomes the operator by mistake.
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
        login: Login,
        is_guest: bool,
    },
}

impl Caller {
    /// The operator, or the deployment itself. It is never charged, limited or suspended.
    #[must_use]
    pub const fn operator() -> Self {
        Self {
            role: Role::Operator,
            agent: None,
            card: None,
        }
    }

    /// A client that has shown no credential. Its address is its account.
    #[must_use]
    pub fn anonymous(address: CallerId) -> Self {
        Self::with_account(address.clone(), Some(address))
    }

    /// A client that is charged as `account`. An API key is charged at each address apart: all users of an app may share
    /// the key, and one of them must not use up the others' limits.
    #[must_use]
    pub fn with_account(account: CallerId, address: Option<CallerId>) -> Self {
        let account = match &address {
            Some(address) => account.at(address),
            None => account,
        };
        Self::client(account, address, Vec::new())
    }

    /// A client with a verified token that has these string `claims`. Its account is the token's subject, or else its
    /// address.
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
            login: Login::NotOffered,
            is_guest: false,
        };
        Self {
            role,
            agent: None,
            card: None,
        }
    }

    /// Adds the client's `login`. A user is one account, whatever its tokens, devices and addresses. So is a program, which
    /// has no address: it may run in the deployment's own Worker.
    #[must_use]
    pub fn with_login(mut self, login: Login) -> Self {
        if let Role::Client {
            account,
            address,
            login: own,
            ..
        } = &mut self.role
        {
            match &login {
                Login::User(user) => *account = CallerId::user(user),
                Login::Program(name) => (*account, *address) = (CallerId::program(name), None),
                Login::NotOffered | Login::Absent => {}
            }
            *own = login;
        }
        self
    }

    /// Makes this client a [guest](Self::is_guest).
    #[must_use]
    pub fn into_guest(mut self) -> Self {
        if let Role::Client { is_guest, .. } = &mut self.role {
            *is_guest = true;
        }
        self
    }

    /// Whether the client has shown no login or credential, where others may have one. Guests are free to create, so all
    /// of them share a part of each [`Pool`](crate::Pool).
    #[must_use]
    pub const fn is_guest(&self) -> bool {
        matches!(self.role, Role::Client { is_guest: true, .. })
    }

    /// Who the caller is to the app. The operator is never a user.
    #[must_use]
    pub const fn login(&self) -> &Login {
        match &self.role {
            Role::Operator => &Login::NotOffered,
            Role::Client { login, .. } => login,
        }
    }

    /// Whether this is [the operator](Self::operator).
    #[must_use]
    pub const fn is_operator(&self) -> bool {
        matches!(self.role, Role::Operator)
    }

    /// Records that the request has a valid proof of `agent`.
    pub fn set_proven_agent(&mut self, agent: AgentId) {
        self.agent = Some(agent);
    }

    /// The agent whose proof came with the request.
    #[must_use]
    pub const fn agent(&self) -> Option<AgentId> {
        self.agent
    }

    /// Keeps the card of the request's proof, for a call that needs it.
    pub fn set_card(&mut self, card: EncodedAgentCard) {
        self.card = Some(Arc::new(card));
    }

    /// The card from [`Caller::set_card`].
    #[must_use]
    pub fn card(&self) -> Option<&EncodedAgentCard> {
        self.card.as_deref()
    }

    /// The request's login, or else its API key at its address, or else its token's subject, or else its address.
    /// `None` for the operator.
    #[must_use]
    pub const fn account(&self) -> Option<&CallerId> {
        match &self.role {
            Role::Operator => None,
            Role::Client { account, .. } => Some(account),
        }
    }

    /// The request's address. `None` for the operator, and for a program of the app.
    #[must_use]
    pub const fn address(&self) -> Option<&CallerId> {
        match &self.role {
            Role::Operator => None,
            Role::Client { address, .. } => address.as_ref(),
        }
    }

    /// The names and values of the string claims in the request's verified token.
    #[must_use]
    pub fn claims(&self) -> &[(String, String)] {
        match &self.role {
            Role::Operator => &[],
            Role::Client { claims, .. } => claims,
        }
    }

    /// The callers that are charged: the account, then the agent. Where anybody can register, an agent alone is no limit.
    pub fn charged(&self) -> impl Iterator<Item = CallerId> + use<> {
        let agent = self.account().and(self.agent).map(CallerId::agent);
        self.account().cloned().into_iter().chain(agent)
    }
}

#[cfg(test)]
mod tests;
