using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "baseline", worker = .baseline),
    (name = "relay", worker = .relay),
    (name = "state", disk = (writable = true)),
  ],
  sockets = [(name = "http", http = (), service = "baseline"), (name = "relay", http = (), service = "relay")],
);

const baseline :Workerd.Worker = (
  modules = [(name = "baseline.js", esModule = embed "baseline.js")],
  compatibilityDate = "2026-11-17",
  compatibilityFlags = ["no_web_socket_compression"],
  durableObjectStorage = (localDisk = "state"),
  durableObjectNamespaces = [(className = "Baseline", uniqueKey = "baseline", enableSql = true)],
  bindings = [(name = "BASELINE", durableObjectNamespace = "Baseline")],
);

const relay :Workerd.Worker = (
  modules = [(name = "relay.js", esModule = embed "relay.js")],
  compatibilityDate = "2026-11-17",
  compatibilityFlags = ["no_web_socket_compression"],
  durableObjectStorage = (localDisk = "state"),
  durableObjectNamespaces = [(className = "Shard", uniqueKey = "relay", enableSql = true)],
  bindings = [(name = "SHARD", durableObjectNamespace = "Shard")],
);
