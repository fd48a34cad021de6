// Keeps everything that must outlive the witnesses in an R2 bucket. Each deal has `deal.json`, `agreement.json`,
// `records/NAME` and `files/SHA256` under `deals/ID/`, and each user has one object per deal under `users/USER/`.
import type { ConversationRecord } from "@conclave/client/cloudflare";
import type { Agreement, Deal, DealView } from "../rules/types.ts";

const userPrefix = (user: string) => `users/${encodeURIComponent(user)}/`;

export class Archive {
  constructor(private readonly bucket: R2Bucket) {}

  async addToLists({ id, title, users }: Deal): Promise<void> {
    for (const user of users) await this.bucket.put(userPrefix(user) + id, "", { customMetadata: { id, title } });
  }

  async saveRecord(id: string, { name, address, file, files }: ConversationRecord, signal: AbortSignal): Promise<void> {
    for (const { sha256, blob } of files) await this.bucket.put(`deals/${id}/files/${sha256}`, blob);
    // A call that has timed out must not overwrite a later record.
    signal.throwIfAborted();
    await this.bucket.put(`deals/${id}/records/${name}`, file, { customMetadata: { address } });
  }

  saveDeal = (deal: Deal) => this.bucket.put(`deals/${deal.id}/deal.json`, JSON.stringify(deal));
  saveAgreement = (id: string, data: Agreement) => this.bucket.put(`deals/${id}/agreement.json`, JSON.stringify(data));
  readDeal = async (id: string) => (await this.bucket.get(`deals/${id}/deal.json`))?.json<Deal>();
  readAgreement = async (id: string) => (await this.bucket.get(`deals/${id}/agreement.json`))?.json<Agreement>();
  readFile = async (id: string, path: string) => (await this.bucket.get(`deals/${id}/${path}`))?.body;
  listDeals = async (user: string) => (await this.#list(userPrefix(user))).map((object) => object.customMetadata);

  async view(deal: Deal): Promise<DealView> {
    const view: DealView = { ...deal, records: [], files: [], agreement: await this.readAgreement(deal.id) };
    for (const { key, uploaded, customMetadata: { address } = {} } of await this.#list(`deals/${deal.id}/`)) {
      const path = key.slice(`deals/${deal.id}/`.length);
      if (path.startsWith("records/")) view.records.push({ path, address, storedAt: uploaded.getTime() });
      if (path.startsWith("files/")) view.files.push(path.slice("files/".length));
    }
    view.records.sort((a, b) => a.storedAt - b.storedAt);
    return view;
  }

  /** Deletes only the user's list, because each of their deals is also the other party's evidence. */
  async eraseUser(user: string): Promise<void> {
    for (const { key } of await this.#list(userPrefix(user))) await this.bucket.delete(key);
  }

  /** Deletes `deal.json` last, so that a deletion that fails halfway can be repeated. */
  async deleteDeal({ id, users }: Deal): Promise<void> {
    for (const { key } of await this.#list(`deals/${id}/`))
      if (!key.endsWith("/deal.json")) await this.bucket.delete(key);
    await this.bucket.delete(users.map((user) => userPrefix(user) + id));
    await this.bucket.delete(`deals/${id}/deal.json`);
  }

  async #list(prefix: string, cursor?: string): Promise<R2Object[]> {
    const page = await this.bucket.list({ prefix, cursor, include: ["customMetadata"] });
    return page.truncated ? [...page.objects, ...(await this.#list(prefix, page.cursor))] : page.objects;
  }
}
