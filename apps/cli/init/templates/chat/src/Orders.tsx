// Lists the user's orders. They come from the app's own route, so every device shows all of them.

import { markHidden, type UserAddress } from "@conclave/client";
import { isOrderPending, type OrderPage } from "@conclave/client/app";
import { useEndpoint } from "@conclave/client/react";
import { fingerprintOf } from "@conclave/client/verify";
import { useCallback, useEffect, useState } from "react";
import { ASSISTANT } from "./cards.tsx";
import { ReceiptLink, StatusBadge } from "./order_parts.tsx";
import { Time } from "./parts.tsx";

/** How often the list is reloaded while an order is in progress. */
const POLL_MS = 10_000;

export function Orders({ user }: { user: UserAddress }) {
  // The id of the last order on each of the newer pages.
  const [cursors, setCursors] = useState<string[]>([]);
  const { page, hasFailed, reload } = useOrderPage(user, cursors.at(-1));
  const { orders = [], hasMore = false } = page ?? {};
  if (orders.length === 0 && cursors.length === 0 && !hasFailed) return null;

  return (
    <section className="card orders" aria-labelledby="orders">
      <h2 id="orders">Your orders</h2>
      <ul>
        {orders.map(({ id, description, approvedAt, status, reason, hasReceipt }) => (
          <li key={id}>
            <p dir="auto">{description}</p>
            <small>
              <Time at={approvedAt || undefined} />
              {reason && " · "}
              <bdi>{markHidden(reason)}</bdi>
            </small>
            <div className="row">
              <StatusBadge status={status} />
              {hasReceipt && <ReceiptLink id={id} />}
            </div>
          </li>
        ))}
      </ul>
      {hasFailed && (
        <div role="alert" className="row">
          Your orders could not be loaded. <button onClick={reload}>Try again</button>
        </div>
      )}
      {(hasMore || cursors.length > 0) && (
        <div className="row">
          <button disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Newer
          </button>
          <button disabled={!hasMore} onClick={() => setCursors([...new Set([...cursors, orders.at(-1)!.id])])}>
            Older
          </button>
        </div>
      )}
      <p className="quiet">
        A receipt proves your approval, not the outcome. Save the ones that you may need. Anyone can{" "}
        <a href="/conclave/verify/" target="_blank">
          check a receipt
        </a>{" "}
        against this server's fingerprint, so keep that too: <Fingerprint />
      </p>
    </section>
  );
}

/** Shows the fingerprint of the Registry key that this device trusts, which the verify page asks for. */
function Fingerprint() {
  const endpoint = useEndpoint();
  const [fingerprint, setFingerprint] = useState<string>();
  useEffect(() => void endpoint?.registryKey().then(fingerprintOf).then(setFingerprint, console.warn), [endpoint]);
  return fingerprint ? <code translate="no">{fingerprint}</code> : "…";
}

/**
 * Loads the page of orders that precede the order `before`. It reloads the page when the assistant posts, when the
 * window regains focus, and periodically while an order is in progress.
 */
function useOrderPage(user: UserAddress, before: string | undefined) {
  const endpoint = useEndpoint();
  const [state, setState] = useState<{ page?: OrderPage; hasFailed: boolean }>({ hasFailed: false });
  const [reloads, setReloads] = useState(0);
  const reload = useCallback(() => setReloads((count) => count + 1), []);

  useEffect(() => {
    let isCurrent = true;
    fetchOrders(user, before).then(
      (page) => isCurrent && setState({ page, hasFailed: false }),
      (error) => {
        console.warn("The orders could not be loaded", error);
        if (isCurrent) setState(({ page }) => ({ page, hasFailed: true }));
      },
    );
    return () => void (isCurrent = false);
  }, [user, before, reloads]);

  useEffect(() => {
    if (!state.page?.orders.some(({ status }) => isOrderPending(status))) return;
    const timer = setTimeout(reload, POLL_MS);
    return () => clearTimeout(timer);
  }, [state, reload]);

  useEffect(() => {
    const unmounted = new AbortController();
    const { signal } = unmounted;
    async function reloadOnPosts() {
      for await (const event of endpoint?.events({ signal }) ?? [])
        if (event.kind === "post" && event.stage === "certified" && event.author === ASSISTANT) reload();
    }
    reloadOnPosts().catch(console.warn);
    window.addEventListener("focus", reload, { signal });
    return () => unmounted.abort();
  }, [endpoint, reload]);

  return { ...state, reload };
}

async function fetchOrders(user: UserAddress, before = ""): Promise<OrderPage> {
  const response = await fetch(`/api/orders?${new URLSearchParams({ user, before })}`);
  if (!response.ok) throw new Error(`the server responded with status ${response.status}`);
  return response.json();
}
