// Receives the witnesses' deliveries and notices. The body is not read until the sender has been authenticated.
import { type Delivery, type Notice, verifyToken } from "@/lib/conclave/protocol";
import { saveDelivery, saveNotice } from "@/lib/database";

export async function POST(request: Request): Promise<Response> {
  if (!(await verifyToken(process.env.WORKER_SECRET, "records", request))) return new Response(null, { status: 401 });
  const body = (await request.json()) as Delivery | Notice;
  await (body.kind === "notice" ? saveNotice(body) : saveDelivery(body));
  return new Response(null, { status: 204 });
}
