// The support page. It needs `<Conclave>` in a layout above it, and gets all of its data from the evidence route.
import type { ReactNode } from "react";
import { DealRecords } from "@/components/deal_records";

export default async function SupportPage({ params }: { params: Promise<{ dealId: string }> }): Promise<ReactNode> {
  return <DealRecords dealId={(await params).dealId} />;
}
