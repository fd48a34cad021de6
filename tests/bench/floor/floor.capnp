using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "floor", worker = .floor),
    (name = "relay", worker = .relay),
    (name = "state", disk = (writable = true)),
  ],
  sockets = [(name = "http", http = (), service = "floor"), (name = "relay", http = (), service = "relay")],
);

const floor :Workerd.Worker = (
  modules = [(name = "floor.js", esModule = embed "floor.js")],
  compatibilityDate = "2026-11-17",
  compatibilityFlags = ["no_web_socket_compression"],
  durableObjectStorage = (localDisk = "state"),
  durableObjectNamespaces = [(className = "Floor", uniqueKey = "floor", enableSql = true)],
  bindings = [(name = "FLOOR", durableObjectNamespace = "Floor")],
);

const relay :Workerd.Worker = (
  modules = [(name = "relay.js", esModule = embed "relay.js")],
  compatibilityDate = "2026-11-17",
  compatibilityFlags = ["no_web_socket_compression"],
  durableObjectStorage = (localDisk = "state"),
  durableObjectNamespaces = [(className = "Shard", uniqueKey = "relay", enableSql = true)],
  bindings = [(name = "SHARD", durableObjectNamespace = "Shard")],
);
