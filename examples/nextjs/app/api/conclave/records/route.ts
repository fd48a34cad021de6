// Receives the witnesses' deliveries. The body is not read until the sender has been authenticated.
import { type Delivery, verifyToken } from "@/lib/conclave/protocol";
import { saveDelivery } from "@/lib/database";

export async function POST(request: Request): Promise<Response> {
  if (!(await verifyToken(process.env.WORKER_SECRET, "records", request))) return new Response(null, { status: 401 });
  await saveDelivery((await request.json()) as Delivery);
  return new Response(null, { status: 204 });
}
